package main

import (
	"net/http/httptest"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/httpapi"
	"github.com/tesd/tesd/internal/node/solo"
)

// newNodeAtLevel starts an empty node that stays at a feature level, and returns its URL.
func newNodeAtLevel(tb testing.TB, level uint64, now func() time.Time) string {
	node := solo.New(solo.Config{NodeID: "n1", Key: []byte(fakeKey), Now: now})
	node.Apply(fsm.Entry{Commands: []fsm.Command{
		{Op: fsm.Genesis{ClusterID: "0123456789abcdef", RegistryID: client.DefaultRegistry, KeyID: client.KeyID([]byte(fakeKey))}},
		{Op: fsm.Upgrade{Level: level}},
	}})
	api, err := httpapi.New(httpapi.Config{
		Node: node, DefaultRegistry: client.DefaultRegistry, AlarmTimeout: time.Minute, Log: hclog.NewNullLogger(), Now: now,
	})
	if err != nil {
		tb.Fatal(err)
	}
	web := httptest.NewServer(api.Handler())
	tb.Cleanup(web.Close)
	return web.URL
}
