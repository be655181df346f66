package journal_test

import (
	"bytes"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cluster"
	"github.com/tesd/tesd/cmd/tesd/internal/journal"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/httpapi"
	"github.com/tesd/tesd/internal/test/testenv"
)

func TestMain(m *testing.M) {
	testenv.KeepFilesInMemory()
	testenv.CollectLessGarbage()
	testenv.Run(m)
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// A transport answers requests without a network.
type transport func(*http.Request) (*http.Response, error)

func (t transport) RoundTrip(r *http.Request) (*http.Response, error) { return t(r) }

func (t transport) client(endpoints ...string) *client.Client {
	if endpoints == nil {
		endpoints = []string{"https://n1"}
	}
	return must(client.New(endpoints, client.WithHTTPClient(&http.Client{Transport: t})))
}

func handler(tb testing.TB, node httpapi.Node) http.Handler {
	api := must(httpapi.New(httpapi.Config{
		Node: node, DefaultRegistry: client.DefaultRegistry, AlarmTimeout: time.Minute, Log: hclog.NewNullLogger(), MaxConnections: 1,
	}))
	tb.Cleanup(api.Close)
	return api.Handler()
}

// serve returns the routes of a node.
func serve(tb testing.TB, node httpapi.Node) transport {
	routes := handler(tb, node)
	return func(r *http.Request) (*http.Response, error) {
		if r.Body == nil {
			r.Body = http.NoBody
		}
		w := httptest.NewRecorder()
		routes.ServeHTTP(w, r)
		return w.Result(), nil
	}
}

func backupOf(view fsm.View) []byte {
	var b bytes.Buffer
	must(view.WriteTo(&b))
	return b.Bytes()
}

// restore does what "tesd restore --journal" does to a backup. It panics if no node could read the result.
func restore(backup, lines []byte, keys ...[]byte) (fsm.View, *journal.Replayed, error) {
	m := must(fsm.Restore(bytes.NewReader(backup)))
	m.FreezeAll(time.Now().UnixMilli(), cluster.RestoredReason)
	replayed, err := journal.Replay(m, bytes.NewReader(lines), keys...)
	if err != nil {
		return fsm.View{}, nil, err
	}
	m.FreezeAll(0, cluster.RestoredReason)
	read := must(fsm.Restore(bytes.NewReader(backupOf(m.View()))))
	if read.StateHash() != m.StateHash() {
		panic("the restored state changes when it is written and read")
	}
	return read.View(), replayed, nil
}
