// Package clienttest provides an in-process, in-memory tesd server for testing programs that use package client.
//
//	func TestRelease(t *testing.T) {
//		srv := clienttest.New(t)
//		srv.Seed(client.Entity{ID: "global:shop", CurrentVersion: "1.4.2"})
//
//		release(srv.Client()) // the code to test
//
//		if got := srv.Version("global:shop"); got != "1.5.0" {
//			t.Errorf("the shop is at %s, want 1.5.0", got)
//		}
//	}
//
// A [Server] runs tesd's own state machine and HTTP server, so every route, error, header, receipt and idempotency
// key works as in a cluster. It is the only node and the leader of its cluster, and the membership cannot change.
// It imports the server's dependencies. To keep them out of your go.mod, put these tests into a module of their own.
//
// # Failures
//
// To test what a registry refuses, such as a version conflict, bring the registry into that state. To test failures
// of the cluster, use [Server.FailNext], which refuses the next requests, [Server.LoseAnswers], which applies writes
// but loses the responses, and [Server.Close], which stops the server.
//
// Clients retry. A client from [Server.Client] treats the server as three nodes, so it gets past one or two failures
// at once. After three failures, and after each [client.CodeTooManyRequests], it waits in real time for as long as the
// server asks: one second without a leader. With a shorter timeout it returns an error at once. So this tests a call that
// fails:
//
//	srv.FailNext(clienttest.Always, client.CodeNoLeader)
//	c := srv.Client(client.WithTimeout(900 * time.Millisecond)) // its calls return client.ErrUnavailable
//
// And this tests a write that is applied although its response is lost:
//
//	srv.LoseAnswers(1)
//	srv.FailNext(clienttest.Always, client.CodeNoLeader)
//	c := srv.Client(client.WithTimeout(900 * time.Millisecond)) // its first write returns client.ErrUnknownOutcome
//
// A server listens on a real port, so it does not work in a testing/synctest bubble.
package clienttest

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"sync"
	"testing"
	"time"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/httpapi"
	"github.com/tesd/tesd/internal/node/solo"
)

// clusterID is the same for all servers, so that each run has the same transaction ids.
const clusterID = "7465736400000000636c69656e747465"

// A Server is a tesd server for tests. It is safe for concurrent use, but like [testing.T.FailNow], methods that can fail
// the test must be called from the test's goroutine.
type Server struct {
	// URL is the base URL of the server, on a free port of the loopback interface.
	URL string

	tb        testing.TB
	node      *node
	web       *httptest.Server
	transport *http.Transport
	closing   sync.Once
}

type settings struct {
	now func() time.Time
}

// An Option changes how [New] creates a server.
type Option func(*settings)

// WithClock sets the clock for timestamps, calendar versions and idle registries. The default is time.Now. It must be
// safe for concurrent use.
func WithClock(now func() time.Time) Option {
	return func(s *settings) { s.now = now }
}

// New starts a server whose default registry, [client.DefaultRegistry], has no entities. It stops when the test ends.
func New(tb testing.TB, options ...Option) *Server {
	tb.Helper()
	set := settings{now: time.Now}
	for _, option := range options {
		option(&set)
	}
	web := httptest.NewUnstartedServer(nil)
	s := &Server{tb: tb, web: web, transport: &http.Transport{}}
	s.node = &node{Node: solo.New(solo.Config{
		NodeID: "n1", HTTPAddress: web.Listener.Addr().String(), Now: set.now,
		ClusterID: clusterID, Registry: client.DefaultRegistry, Key: s.SigningKey(),
	})}
	api, err := httpapi.New(httpapi.Config{
		Node: s.node, DefaultRegistry: client.DefaultRegistry, AlarmTimeout: 5 * time.Minute, Log: log{tb}, Now: set.now, MaxConnections: 100,
	})
	if err != nil {
		tb.Fatalf("clienttest: creating a server: %v", err)
	}
	web.Config.Handler = api.Handler()
	web.Start()
	tb.Cleanup(s.Close)
	s.URL = web.URL
	return s
}

// Client returns a client that treats the server as a three-node cluster. Its connections close with the server, unless
// an option sets an [http.Client]. An invalid option fails the test.
func (s *Server) Client(options ...client.Option) *client.Client {
	s.tb.Helper()
	options = append([]client.Option{client.WithHTTPClient(&http.Client{Transport: s.transport})}, options...)
	c, err := client.New([]string{s.URL, s.URL, s.URL}, options...)
	if err != nil {
		s.tb.Fatalf("clienttest: %v", err)
	}
	return c
}

// Close stops the server as a crash would: requests in flight are aborted, and new connections are refused. It is
// idempotent, and is called when the test ends.
func (s *Server) Close() {
	s.closing.Do(func() {
		s.web.CloseClientConnections()
		s.web.Close()
		s.transport.CloseIdleConnections()
	})
}

// SigningKey returns the key that signs the receipts, for a [client.Verifier].
func (s *Server) SigningKey() []byte { return []byte("the signing key of a server for tests") }

// Seed imports entities into the default registry as revision 1. It fails the test if they are invalid, or if the
// registry already has transactions.
func (s *Server) Seed(entities ...client.Entity) {
	s.tb.Helper()
	defer s.node.resume(s.node.pause()) // failures are meant for the requests of the test
	resp, err := s.Client().Migrate(context.Background(), client.MigrateRequest{Source: "clienttest", Entities: entities})
	if err != nil {
		s.tb.Fatalf("clienttest: seeding: %v%s", err, faults(err))
	}
	if !resp.Migrated {
		s.tb.Fatalf("clienttest: seeding: the registry is already at revision %d; put entities with a client", resp.Revision)
	}
}

// faults lists the validation errors, one per line.
func faults(err error) string {
	refused, ok := errors.AsType[*client.Error](err)
	if !ok {
		return ""
	}
	list := ""
	for _, d := range refused.Details {
		list += "\n\t" + d.Path + ": " + d.Message
	}
	if refused.Validation != nil {
		for _, f := range refused.Validation.Errors {
			list += "\n\t" + f.EntityID + ": " + f.Message
		}
	}
	return list
}

// Version returns the current version of an entity in the default registry. It fails the test if there is none.
func (s *Server) Version(id string) string {
	s.tb.Helper()
	r, _ := s.node.View().Registry(client.DefaultRegistry)
	entity, ok := r.Entity(id)
	if !ok {
		s.tb.Fatalf("clienttest: the registry has no entity %q", id)
	}
	return entity.CurrentVersion
}

// log writes the server's internal errors to the test log.
type log struct{ tb testing.TB }

func (log) IsInfo() bool        { return false }
func (log) Info(string, ...any) {}
func (log) Warn(string, ...any) {}

func (l log) Error(message string, args ...any) {
	l.tb.Helper()
	l.tb.Logf("tesd: %s %v", message, args)
}
