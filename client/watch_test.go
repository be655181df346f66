package client_test

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gorilla/websocket"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/client/clienttest"
	"github.com/tesd/tesd/internal/test/memnet"
)

// serverAtRevision1 returns a server with one entity, and a function that bumps it n times.
func serverAtRevision1(t *testing.T) (*clienttest.Server, func(int)) {
	t.Helper()
	srv := clienttest.New(t)
	srv.Seed(client.Entity{ID: "global:shop", Type: "global", CurrentVersion: "1.0.0", UpdateStrategy: "independent", DisplayName: "Shop"})
	c := srv.Client()
	return srv, func(n int) {
		t.Helper()
		for range n {
			if _, err := c.Bump(t.Context(), client.BumpRequest{Scope: client.Patch, EntityID: "global:shop"}); err != nil {
				t.Fatal(err)
			}
		}
	}
}

// TestWatch checks that a watch yields past and then new transactions in order, and reports its progress. With Now, it yields only
// new ones.
func TestWatch(t *testing.T) {
	srv, bumpTimes := serverAtRevision1(t)
	bumpTimes(2)

	// The registry is at revision 3. Revisions 4 and 5 are made during the watch.
	var progress atomic.Uint64
	next := uint64(1)
	for e, err := range srv.Client().Watch(t.Context(), client.WatchOptions{
		Verifier: &client.Verifier{}, Progress: func(revision uint64) { progress.Store(revision) },
	}) {
		if err != nil || e.Revision != next || e.Payload == "" {
			t.Fatalf("got %+v, %v; want revision %d", e, err, next)
		}
		if next == 3 {
			bumpTimes(2)
		}
		if next++; next > 5 {
			break
		}
	}
	if progress.Load() != 4 { // the loop ended in the last event
		t.Errorf("progress is %d, want 4", progress.Load())
	}
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	go func() { // so that there are new transactions whenever the watch starts
		for c := srv.Client(); ctx.Err() == nil; {
			c.Bump(ctx, client.BumpRequest{Scope: client.Minor, EntityID: "global:shop"})
		}
	}()
	last, count := uint64(5), 0
	for e, err := range srv.Client().Watch(ctx, client.WatchOptions{Now: true, Trouble: func(err error) { t.Error(err) }}) {
		if err != nil {
			if !errors.Is(err, context.Canceled) {
				t.Errorf("the watch ended with %v", err)
			}
			break
		}
		if count++; e.Revision <= last || count > 1 && e.Revision != last+1 {
			t.Errorf("revision %[2]d came after revision %[1]d", last, e.Revision)
		}
		if last = e.Revision; count == 3 {
			cancel()
		}
	}
}

// TestWatchEnds checks that a watch ends with the matching error if retrying cannot help. The registry has only revision 1.
func TestWatchEnds(t *testing.T) {
	srv, _ := serverAtRevision1(t)
	end := func(c *client.Client, o client.WatchOptions) error {
		for _, err := range c.Watch(t.Context(), o) {
			return err
		}
		return nil
	}
	gap, ok := errors.AsType[*client.GapError](end(srv.Client(), client.WatchOptions{Since: 9}))
	if !ok || gap.Code != client.CodeRevisionAhead || gap.Revision != 9 || !errors.Is(gap, client.ErrGap) {
		t.Errorf("after a revision that does not exist: %v", gap)
	}
	if err := end(srv.Client(), client.WatchOptions{ClusterID: "another"}); !errors.Is(err, client.ErrGap) {
		t.Errorf("with another cluster: %v", err)
	}
	if err := end(srv.Client(), client.WatchOptions{Verifier: &client.Verifier{Key: []byte("not the key")}}); !errors.Is(err, client.ErrVerification) {
		t.Errorf("with another key: %v", err)
	}
	if err := end(srv.Client(client.WithRegistry("nope")), client.WatchOptions{}); !errors.Is(err, client.ErrNotFound) {
		t.Errorf("without the registry: %v", err)
	}
	if err := end(srv.Client(), client.WatchOptions{Type: "car"}); !errors.Is(err, client.ErrInvalid) {
		t.Errorf("with an unknown type: %v", err)
	}
}

// TestWatchOfAnotherRegistry checks that a watch with a verifier rejects correctly signed events of another registry. The client
// asks for "other", and a proxy sends it to the default registry.
func TestWatchOfAnotherRegistry(t *testing.T) {
	srv, _ := serverAtRevision1(t)
	target, err := url.Parse(srv.URL)
	if err != nil {
		t.Fatal(err)
	}
	liar := httptest.NewServer(&httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) {
		r.SetURL(target)
		r.Out.URL.Path = "/version/ws"
	}})
	defer liar.Close()
	c, err := client.New([]string{liar.URL}, client.WithRegistry("other"))
	if err != nil {
		t.Fatal(err)
	}
	for e, err := range c.Watch(t.Context(), client.WatchOptions{Verifier: &client.Verifier{}}) {
		if !errors.Is(err, client.ErrVerification) || !strings.Contains(err.Error(), "registry") {
			t.Errorf("got %+v, %v", e, err)
		}
		break
	}
}

// TestWatchReconnects checks that a watch yields all 20 revisions in order although its connections are refused, cut and closed,
// and that it reports each kind of failure to Trouble.
func TestWatchReconnects(t *testing.T) {
	srv, bumpTimes := serverAtRevision1(t)
	bumpTimes(19)
	// A proxy forwards a few messages and then ends the connection.
	var connections atomic.Int64
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		n := connections.Add(1)
		if n%4 == 2 {
			http.Error(w, "no leader", http.StatusServiceUnavailable)
			return
		}
		up, _, err := (&websocket.Dialer{Subprotocols: []string{"tes-subproto-v1"}}).Dial(strings.Replace(srv.URL, "http", "ws", 1)+r.URL.String(), nil)
		if err != nil {
			t.Error(err)
			return
		}
		defer up.Close()
		down, err := (&websocket.Upgrader{Subprotocols: []string{"tes-subproto-v1"}}).Upgrade(w, r, nil)
		if err != nil {
			t.Error(err)
			return
		}
		defer down.Close()
		for range 4 {
			kind, text, err := up.ReadMessage()
			if err != nil || down.WriteMessage(kind, text) != nil {
				return
			}
		}
		if n%4 == 3 {
			down.WriteControl(websocket.CloseMessage, websocket.FormatCloseMessage(websocket.CloseServiceRestart, ""), time.Now().Add(time.Second))
		}
	}))
	defer proxy.Close()
	dead := httptest.NewServer(nil)
	dead.Close()
	c, err := client.New([]string{proxy.URL, dead.URL})
	if err != nil {
		t.Fatal(err)
	}
	var troubles []string
	next := uint64(1)
	for e, err := range c.Watch(t.Context(), client.WatchOptions{
		Verifier: &client.Verifier{}, Trouble: func(err error) { troubles = append(troubles, err.Error()) },
	}) {
		if err != nil || e.Revision != next {
			t.Fatalf("got %+v, %v; want revision %d", e, err, next)
		}
		if next++; next > 20 {
			break
		}
	}
	all := strings.Join(troubles, "\n")
	for _, want := range []string{"refused", "503", strconv.Itoa(websocket.CloseServiceRestart), dead.URL, proxy.URL} {
		if !strings.Contains(all, want) {
			t.Errorf("the reported failures do not contain %s:\n%s", want, all)
		}
	}
}

// TestWatchBacksOff watches nodes that end each connection after the hello. The watch must wait between connections.
func TestWatchBacksOff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := memnet.New()
		defer n.Close()
		l, err := n.Listen("n1:80")
		if err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		var connections atomic.Int64
		server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if connections.Add(1) > 10_000 { // otherwise a watch without waits would never end
				cancel()
			}
			ws, err := (&websocket.Upgrader{Subprotocols: []string{"tes-subproto-v1"}}).Upgrade(w, r, nil)
			if err != nil {
				return
			}
			ws.WriteMessage(websocket.TextMessage, []byte(`{"type":"hello","clusterId":"c","revision":0,"heartbeatMs":30000}`))
			ws.Close()
		})}
		go server.Serve(l)
		defer server.Close()
		transport := &http.Transport{DialContext: func(ctx context.Context, _, address string) (net.Conn, error) {
			return n.Dial(ctx, "user", address)
		}}
		c, err := client.New([]string{"http://n1:80", "http://n1:80/", "http://n1:80//"}, client.WithHTTPClient(&http.Client{Transport: transport}))
		if err != nil {
			t.Fatal(err)
		}
		for range c.Watch(ctx, client.WatchOptions{}) {
		}
		if n := connections.Load(); n < 60 || n > 1000 {
			t.Errorf("%d connections in a minute, want a few per second", n)
		}
	})
}

// TestWatchWithoutWebSockets checks that a watch falls back to server-sent events behind a proxy that does not pass WebSockets on,
// as nginx does by default. Past and new events, Now and ErrGap all still work.
func TestWatchWithoutWebSockets(t *testing.T) {
	srv, bumpTimes := serverAtRevision1(t)
	bumpTimes(2)
	target, err := url.Parse(srv.URL)
	if err != nil {
		t.Fatal(err)
	}
	proxy := httptest.NewServer(&httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) {
		r.SetURL(target)
		r.Out.Header.Del("Upgrade")
		r.Out.Header.Del("Connection")
	}})
	defer proxy.Close()
	c, err := client.New([]string{proxy.URL})
	if err != nil {
		t.Fatal(err)
	}

	// The registry is at revision 3. Revision 4 is made during this watch, and 5 during the next.
	next := uint64(1)
	for e, err := range c.Watch(t.Context(), client.WatchOptions{Verifier: &client.Verifier{}, Trouble: func(err error) { t.Error(err) }}) {
		if err != nil || e.Revision != next {
			t.Fatalf("got %+v, %v; want revision %d", e, err, next)
		}
		if next == 3 {
			bumpTimes(1)
		}
		if next++; next > 4 {
			break
		}
	}
	started := false
	for e, err := range c.Watch(t.Context(), client.WatchOptions{Now: true, Progress: func(revision uint64) {
		if !started {
			started = true
			bumpTimes(1)
		}
	}}) {
		if err != nil || e.Revision != 5 {
			t.Errorf("from now on: %+v, %v", e, err)
		}
		break
	}
	for _, err := range c.Watch(t.Context(), client.WatchOptions{Since: 99}) {
		if !errors.Is(err, client.ErrGap) {
			t.Errorf("after a revision that does not exist: %v", err)
		}
		break
	}
}

// TestWatchOfOtherServers checks that a watch gives up once every endpoint has turned out not to be tesd, and quotes the page's
// title. A 502 does not show that, since a gateway sends it while no node is up. So each of the two endpoints is asked twice.
func TestWatchOfOtherServers(t *testing.T) {
	var requests atomic.Int64
	page := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if requests.Add(1) <= 2 {
			w.WriteHeader(http.StatusBadGateway)
		}
		io.WriteString(w, "<title>Intranet</title>")
	}))
	defer page.Close()
	c, err := client.New([]string{page.URL, page.URL + "/b"})
	if err != nil {
		t.Fatal(err)
	}
	for _, err := range c.Watch(t.Context(), client.WatchOptions{}) {
		if err == nil || !strings.Contains(err.Error(), "Intranet") || requests.Load() != 4 {
			t.Errorf("after %d requests: %v", requests.Load(), err)
		}
		break
	}
}

// TestNewVersionsComeOnce checks that a watcher gets each new version once, also a hotfix and a release that was overtaken.
func TestNewVersionsComeOnce(t *testing.T) {
	srv := clienttest.New(t)
	srv.Seed(client.Entity{ID: "app", CurrentVersion: "1.0.0"})
	c, ctx := srv.Client(), t.Context()
	must := func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	reserved, err := c.Reserve(ctx, client.BumpRequest{Scope: client.Minor, EntityID: "app"})
	must(reserved, err)
	must(c.Bump(ctx, client.BumpRequest{Scope: client.Major, EntityID: "app"}))
	must(c.Commit(ctx, reserved.Reservation, client.CommitRequest{}))
	must(c.Bump(ctx, client.BumpRequest{Scope: client.Patch, EntityID: "app", From: "1.0.x"}))
	must(c.Put(ctx, client.Entity{ID: "app", Description: "edited"}))
	batch, err := c.Batch(ctx, client.BatchRequest{Requests: []client.BumpRequest{{Scope: client.Patch, EntityID: "app"}}})
	must(batch, err)
	must(c.Revert(ctx, client.RevertRequest{Revision: batch.Revision}))

	var got []string
	for event, err := range c.Events(ctx, client.HistoryOptions{All: true}) {
		must(event, err)
		for _, v := range event.NewVersions() {
			got = append(got, *v.NewVersion)
		}
	}
	if want := []string{"2.0.0", "1.1.0", "1.0.1", "2.0.1"}; !slices.Equal(got, want) {
		t.Errorf("the new versions are %v, want %v", got, want)
	}
}
