package clienttest_test

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/client/clienttest"
)

const (
	shop = "global:shop"
	cart = "component:cart"
)

// entities returns a shop, and a cart that is linked to it.
func entities() []client.Entity {
	return []client.Entity{
		{ID: cart, Type: "component", CurrentVersion: "0.3.0", UpdateStrategy: "linked-to-parent", ParentVersionID: shop, DisplayName: "Cart"},
		{ID: shop, Type: "global", CurrentVersion: "1.4.2", UpdateStrategy: "independent", DisplayName: "Shop"},
	}
}

func startShop(t *testing.T, options ...clienttest.Option) *clienttest.Server {
	t.Helper()
	srv := clienttest.New(t, options...)
	srv.Seed(entities()...)
	return srv
}

func bumpShopMinor(t *testing.T, c *client.Client, options ...client.WriteOption) (*client.BumpResponse, error) {
	t.Helper()
	return c.Bump(t.Context(), client.BumpRequest{Scope: client.Minor, EntityID: shop}, options...)
}

// TestLikeCluster checks that the test server cascades, replays, refuses and signs as a cluster does. It starts at revision 1,
// with shop 1.4.2 and its linked child cart 0.3.0.
func TestLikeCluster(t *testing.T) {
	srv := startShop(t)
	c := srv.Client()
	resp, err := bumpShopMinor(t, c, client.IdempotencyKey("k"))
	if err != nil {
		t.Fatal(err)
	}
	if resp.Revision != 2 || len(resp.Changes) != 2 || srv.Version(shop) != "1.5.0" || srv.Version(cart) != "0.4.0" {
		t.Errorf("the response is %+v, the shop at %s and the cart at %s", resp, srv.Version(shop), srv.Version(cart))
	}
	again, err := bumpShopMinor(t, c, client.IdempotencyKey("k"))
	if err != nil || !again.Replayed || again.TransactionID != resp.TransactionID {
		t.Errorf("the repeat returned %+v, %v", again, err)
	}
	_, err = c.Bump(t.Context(), client.BumpRequest{Scope: client.Patch, EntityID: shop, ExpectedVersion: "1.4.2"})
	if !errors.Is(err, client.ErrConflict) {
		t.Errorf("a bump of another version: %v", err)
	}
	if _, err := c.Delete(t.Context(), shop); !errors.Is(err, client.ErrConflict) {
		t.Errorf("a delete of a parent: %v", err)
	}
	history, err := c.History(t.Context(), client.HistoryOptions{Receipts: true})
	if err != nil {
		t.Fatal(err)
	}
	done, err := client.Verifier{Key: srv.SigningKey()}.VerifyHistory(history.Events)
	if err != nil || done.Receipts != 2 || !done.Complete || !done.Signatures {
		t.Errorf("verified %+v, %v", done, err)
	}
	other := srv.Client(client.WithRegistry("other"))
	if _, err := other.Migrate(t.Context(), client.MigrateRequest{Source: "s", Entities: entities()}); err != nil {
		t.Errorf("another registry: %v", err)
	}
}

// TestNodeRoutes checks that the test server presents itself as a healthy cluster of one node, which cannot be removed.
func TestNodeRoutes(t *testing.T) {
	srv := startShop(t)
	c := srv.Client()
	if _, err := c.Ready(t.Context()); err != nil {
		t.Error(err)
	}
	if health, err := c.Health(t.Context()); err != nil || health.Role != "leader" || health.Lifecycle != "RUNNING" || health.Revision != 1 {
		t.Errorf("health is %+v, %v", health, err)
	}
	state, err := c.Cluster(t.Context())
	if err != nil || len(state.Nodes) != 1 || "http://"+*state.Nodes[0].HTTPAddress != srv.URL {
		t.Errorf("cluster is %+v, %v", state, err)
	}
	if _, err := c.RemoveNode(t.Context(), "n1"); !errors.Is(err, client.ErrConflict) {
		t.Errorf("removing a node: %v", err)
	}
	resp, err := http.Get(srv.URL + "/livez")
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	if body, err := io.ReadAll(resp.Body); err != nil || string(body) != `{"status":"ok"}` {
		t.Errorf("livez returned %s, %v", body, err)
	}
}

// TestWithClock checks that the given clock decides the timestamps, and when an idle registry counts as TERMINATED.
func TestWithClock(t *testing.T) {
	var now atomic.Int64
	now.Store(1_000_000)
	srv := startShop(t, clienttest.WithClock(func() time.Time { return time.UnixMilli(now.Load()) }))
	c := srv.Client()
	now.Add(60_000)
	if resp, err := bumpShopMinor(t, c); err != nil || resp.Timestamp != 1_060_000 {
		t.Errorf("got %+v, %v", resp, err)
	}
	now.Add(time.Hour.Milliseconds())
	if health, err := c.Health(t.Context()); err != nil || health.Lifecycle != "TERMINATED" {
		t.Errorf("after an hour health is %+v, %v", health, err)
	}
}

// TestClose checks that a closed server refuses connections, can be closed again, and still reports its versions.
func TestClose(t *testing.T) {
	srv := startShop(t)
	c := srv.Client(client.WithTimeout(50 * time.Millisecond))
	srv.Close()
	srv.Close()
	if _, err := bumpShopMinor(t, c); !errors.Is(err, client.ErrUnavailable) {
		t.Errorf("after Close a bump returned %v", err)
	}
	if _, err := http.Get(srv.URL); err == nil || !strings.Contains(err.Error(), "refused") {
		t.Errorf("after Close a connection returned %v", err)
	}
	if got := srv.Version(shop); got != "1.4.2" { // as it was seeded
		t.Errorf("the shop is at %s", got)
	}
}

// TestFatal checks that misusing the server fails the test at once, with a message that names the mistake.
func TestFatal(t *testing.T) {
	const seeded, empty = true, false // how the server starts
	tests := map[string]struct {
		use  func(*clienttest.Server)
		want []string
	}{
		"no such entity": {func(srv *clienttest.Server) { srv.Version("nope") }, []string{`"nope"`}},
		"seeded twice":   {func(srv *clienttest.Server) { srv.Seed(entities()...) }, []string{"at revision 1"}},
		"a code of the registry": {
			func(srv *clienttest.Server) { srv.FailNext(1, client.CodeVersionConflict) }, []string{"VERSION_CONFLICT"},
		},
		"a client with a wrong registry": {func(srv *clienttest.Server) { srv.Client(client.WithRegistry("-")) }, []string{`registry "-"`}},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) { checkFatal(t, seeded, test.use, test.want) })
	}
	t.Run("seeded with faults", func(t *testing.T) {
		checkFatal(t, empty, func(srv *clienttest.Server) {
			broken := entities()
			broken[0].Type = "cart"
			srv.Seed(broken...)
		}, []string{"seeding", "entities[0].type"})
	})
	t.Run("seeded with an invalid registry", func(t *testing.T) {
		// The cart comes without its parent, the shop.
		checkFatal(t, empty, func(srv *clienttest.Server) { srv.Seed(entities()[0]) }, []string{"seeding", cart, shop})
	})
}

// checkFatal checks that use ends the test of its server with a message that contains all of want.
func checkFatal(t *testing.T, seeded bool, use func(*clienttest.Server), want []string) {
	t.Helper()
	tb := &ended{TB: t}
	done := make(chan struct{})
	go func() {
		defer close(done)
		srv := clienttest.New(tb)
		if seeded {
			srv.Seed(entities()...)
		}
		use(srv)
	}()
	<-done
	if tb.fatal == "" {
		t.Error("the test did not end")
	}
	for _, part := range want {
		if !strings.Contains(tb.fatal, part) {
			t.Errorf("the test ended with %q, which does not contain %s", tb.fatal, part)
		}
	}
}

// ended records the message of Fatalf and ends only the goroutine.
type ended struct {
	testing.TB
	fatal string
}

func (e *ended) Fatalf(format string, args ...any) {
	e.fatal = fmt.Sprintf(format, args...)
	runtime.Goexit()
}
