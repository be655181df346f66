package archive_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cluster"
	"github.com/tesd/tesd/cmd/tesd/internal/archive"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/httpapi"
	"github.com/tesd/tesd/internal/test/clustertest"
	"github.com/tesd/tesd/internal/test/testenv"
)

func TestMain(m *testing.M) {
	testenv.KeepFilesInMemory()
	testenv.CollectLessGarbage()
	testenv.Run(m)
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func quiet(string, ...any) {}

func wantError(tb testing.TB, err, class error, text string) {
	tb.Helper()
	if err == nil || class != nil && !errors.Is(err, class) || !strings.Contains(err.Error(), text) {
		tb.Fatalf("got the error %v, want %v with %q", err, class, text)
	}
}

func handler(tb testing.TB, node httpapi.Node) http.Handler {
	api := must(httpapi.New(httpapi.Config{
		Node: node, DefaultRegistry: client.DefaultRegistry, AlarmTimeout: time.Minute, Log: hclog.NewNullLogger(), MaxConnections: 1,
	}))
	tb.Cleanup(api.Close)
	return api.Handler()
}

func backupOf(view fsm.View) *bytes.Buffer {
	var b bytes.Buffer
	must(view.WriteTo(&b))
	return &b
}

func system(registry string, op fsm.Op) fsm.Command {
	return fsm.Command{Registry: registry, Actor: fsm.System.Actor, Grant: fsm.System.Grant, Op: op}
}

func entity(id, scheme, version string) fsm.Entity {
	return fsm.Entity{ID: id, Type: fsm.TypeComponent, UpdateStrategy: fsm.Independent, Scheme: scheme, CurrentVersion: version}
}

// A site is a cluster and its follower in virtual time. The cluster can be replaced, and its endpoints stay the same.
type site struct {
	*clustertest.Cluster
	t           *testing.T
	dir         string
	historyKeep uint64
	token       string                // of the clients that are made from now on
	configure   func(*cluster.Config) // changes the nodes that start from now on; may be nil

	baseEvery, keep time.Duration
	stopFollower    func() error

	mu          sync.Mutex
	routes      map[string]http.Handler                         // of the nodes that respond
	gate        func(*http.Request)                             // may delay a request; may be nil
	proxy       func(*http.Request, *httptest.ResponseRecorder) // may change a response; may be nil
	followerLog string
}

func newSite(t *testing.T) *site {
	s := &site{t: t, dir: filepath.Join(t.TempDir(), "backup"), baseEvery: time.Hour, routes: make(map[string]http.Handler)}
	s.stopFollower = func() error { return nil }
	t.Cleanup(func() { s.stopFollower() })
	return s
}

// prepareCluster makes a cluster that takes a snapshot after a few entries, and keeps little of its log.
func (s *site) prepareCluster(size int) {
	s.Cluster = clustertest.Prepare(s.t, size, func(c *cluster.Config) {
		c.HistoryKeep, c.SnapshotBytes, c.TrailingLogs = s.historyKeep, 32<<10, 4
		c.SigningKey, c.NextSigningKey = bytes.Repeat([]byte("a"), 32), bytes.Repeat([]byte("b"), 32)
		c.Timing.Commit = 50 * time.Millisecond // fewer messages make virtual time cheaper
		if s.configure != nil {
			s.configure(c)
		}
	})
}

// restore gives the first node of a prepared cluster a state.
func (s *site) restore(view fsm.View) fsm.View {
	var peers []cluster.Peer
	for _, n := range s.Nodes {
		peers = append(peers, cluster.Peer{ID: n.ID, Address: n.ID + ":9000"})
	}
	n := s.Nodes[0]
	m := must(fsm.Restore(backupOf(view)))
	m.SkipRevisions(time.Now().UnixMilli())
	return must(cluster.Restore(&cluster.Storage{Log: n.Log, Stable: n.Store, Snapshots: n.Snapshots}, n.ID, peers, m))
}

// startAll starts the nodes that do not run.
func (s *site) startAll() {
	for _, n := range s.Nodes {
		if !n.Running() {
			s.Start(n)
		}
		s.setRoutes(n, handler(s.t, n.Current()))
	}
	s.Ready()
}

func (s *site) setRoutes(n *clustertest.Node, routes http.Handler) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.routes[n.ID] = routes
}

func (s *site) crash(nodes ...*clustertest.Node) {
	for _, n := range nodes {
		s.setRoutes(n, nil)
	}
	s.Crash(nodes...)
}

// RoundTrip answers a request without a network.
func (s *site) RoundTrip(r *http.Request) (*http.Response, error) {
	s.passGate(r)
	s.mu.Lock()
	routes := s.routes[r.URL.Host]
	s.mu.Unlock()
	if routes == nil {
		return nil, syscall.ECONNREFUSED
	}
	r = r.Clone(r.Context())
	r.Body = http.NoBody
	w := httptest.NewRecorder()
	routes.ServeHTTP(w, r)
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.routes[r.URL.Host] == nil {
		return nil, syscall.ECONNRESET
	}
	if s.proxy != nil {
		s.proxy(r, w)
	}
	return w.Result(), nil
}

func (s *site) setProxy(proxy func(*http.Request, *httptest.ResponseRecorder)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.proxy = proxy
}

// hold delays the matching requests before they reach a node, until release is called. A later
// call replaces the rule, but releases nothing.
func (s *site) hold(matches func(*http.Request) bool) (release func()) {
	open := make(chan struct{})
	s.mu.Lock()
	defer s.mu.Unlock()
	s.gate = func(r *http.Request) {
		if matches(r) {
			<-open
		}
	}
	return sync.OnceFunc(func() { close(open) })
}

func (s *site) passGate(r *http.Request) {
	s.mu.Lock()
	gate := s.gate
	s.mu.Unlock()
	if gate != nil {
		gate(r)
	}
}

func (s *site) client() *client.Client {
	options := []client.Option{client.WithHTTPClient(&http.Client{Transport: s})}
	if s.token != "" {
		options = append(options, client.WithToken(s.token))
	}
	return must(client.New([]string{"https://n1", "https://n2", "https://n3"}, options...))
}

func (s *site) follower() *archive.Follower {
	tell := func(format string, args ...any) {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.followerLog += fmt.Sprintf(format+"\n", args...)
	}
	return &archive.Follower{Dir: s.dir, Client: s.client(), BaseEvery: s.baseEvery, Keep: s.keep, Tell: tell, Warn: tell}
}

// restartFollower stops the follower if it runs, and starts a new one.
func (s *site) restartFollower() {
	check(s.stopFollower())
	ctx, cancel := context.WithCancel(s.t.Context())
	ended, f := make(chan error, 1), s.follower()
	go func() { ended <- f.Follow(ctx) }()
	s.stopFollower = sync.OnceValue(func() error {
		cancel()
		return <-ended
	})
}

// advanceTime lets time pass, and returns while the follower waits.
func advanceTime(d time.Duration) {
	<-time.After(d)
	synctest.Wait()
}
