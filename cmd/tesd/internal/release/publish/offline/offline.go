// Package offline runs a temporary registry inside the process, so that "tesd publish" works without a cluster.
package offline

import (
	"crypto/rand"
	"encoding/hex"
	"net"
	"net/http"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/httpapi"
	"github.com/tesd/tesd/internal/node/solo"
)

// Start starts an empty registry, and returns its URL. It listens on loopback, so that the commands of a release can call
// tesd themselves.
func Start() (url string, stop func() error, err error) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return "", nil, err
	}
	id := make([]byte, 16)
	rand.Read(id)
	node := solo.New(solo.Config{
		NodeID: "offline", HTTPAddress: listener.Addr().String(), Now: time.Now,
		ClusterID: hex.EncodeToString(id), Registry: client.DefaultRegistry, Key: []byte(rand.Text() + rand.Text()),
	})
	api, err := httpapi.New(httpapi.Config{
		Node: node, DefaultRegistry: client.DefaultRegistry, Log: hclog.NewNullLogger(),
		AlarmTimeout: time.Hour, MaxConnections: 100,
	})
	if err != nil {
		listener.Close()
		return "", nil, err
	}
	server := &http.Server{Handler: api.Handler()}
	go server.Serve(listener)
	return "http://" + listener.Addr().String(), server.Close, nil
}
