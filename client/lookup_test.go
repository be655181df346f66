package client_test

import (
	"context"
	"io"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/internal/dial"
	"github.com/tesd/tesd/internal/test/dnstest"
)

// TestSlowLookups checks that a bump and a watch wait for a slow lookup if they must, but not while
// another endpoint answers. The node has no leader for its first second, so the client has to come
// back to it after it has tried the others.
func TestSlowLookups(t *testing.T) {
	delays := map[string]time.Duration{"slow": 5 * time.Second, "slower": 12 * time.Second, "hung": time.Minute}
	dnstest.Install(t, func(label string) { <-time.After(delays[label]) })
	calls := map[string]func(context.Context, *client.Client) error{
		"bump": func(ctx context.Context, c *client.Client) error {
			_, err := c.BumpAll(ctx, client.BumpRequest{Scope: client.Patch})
			return err
		},
		"watch": func(ctx context.Context, c *client.Client) error {
			for _, err := range c.Watch(ctx, client.WatchOptions{}) {
				return err
			}
			return io.EOF
		},
	}
	for _, test := range []struct {
		name      string
		endpoints []string
		within    time.Duration
	}{
		{name: "a dead first name server", endpoints: []string{"http://slow.a.test", "http://slow.b.test"}, within: 6 * time.Second},
		{name: "longer than a handshake may take", endpoints: []string{"http://slower.test"}, within: 25 * time.Second},
		{name: "the first lookup hangs", endpoints: []string{"http://hung.test", "http://quick.test"}, within: 2 * time.Second},
		{name: "the last lookup hangs", endpoints: []string{"http://quick.test", "http://hung.test"}, within: 2 * time.Second},
	} {
		for name, call := range calls {
			t.Run(test.name+"/"+name, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					c := clientBehindDNS(t, test.endpoints, leaderlessFor(time.Second))
					ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
					defer cancel()
					began := time.Now()

					err := call(ctx, c)

					if took := time.Since(began); err != nil || took > test.within {
						t.Errorf("got %v after %v, want a success within %v", err, took, test.within)
					}
					<-time.After(2 * time.Minute) // until all lookups have ended
				})
			})
		}
	}
}

// TestLostDNSQuery checks that a query without an answer delays a call by only a second.
func TestLostDNSQuery(t *testing.T) {
	var queries atomic.Int32
	dnstest.Install(t, func(string) {
		if queries.Add(1) == 1 {
			<-time.After(time.Minute)
		}
	})
	synctest.Test(t, func(t *testing.T) {
		c := clientBehindDNS(t, []string{"http://tesd.test"}, leaderlessFor(0))
		began := time.Now()

		_, err := c.BumpAll(t.Context(), client.BumpRequest{Scope: client.Patch})

		if took := time.Since(began); err != nil || took != time.Second {
			t.Errorf("got %v after %v, want a success after 1s", err, took)
		}
		<-time.After(time.Minute) // until all lookups have ended
	})
}

// TestCallsShareRepeatedQueries checks that many waiting calls do not flood a slow name server.
func TestCallsShareRepeatedQueries(t *testing.T) {
	var queries atomic.Int32
	dnstest.Install(t, func(string) {
		queries.Add(1)
		<-time.After(3500 * time.Millisecond)
	})
	synctest.Test(t, func(t *testing.T) {
		c := clientBehindDNS(t, []string{"http://tesd.test"}, leaderlessFor(0))

		var calls sync.WaitGroup
		for range 20 {
			calls.Go(func() {
				if _, err := c.BumpAll(t.Context(), client.BumpRequest{Scope: client.Patch}); err != nil {
					t.Error(err)
				}
			})
		}
		calls.Wait()

		<-time.After(time.Minute) // until all lookups have ended
		if got := queries.Load(); got != 4 {
			t.Errorf("the name server got %d queries, want the first and three repeats", got)
		}
	})
}

// leaderlessFor returns a node that refuses requests for a while, and then serves bumps and watches.
func leaderlessFor(d time.Duration) http.HandlerFunc {
	elected := time.Now().Add(d)
	return func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Tes-Request-Id", "r1")
		switch {
		case time.Now().Before(elected):
			w.WriteHeader(http.StatusServiceUnavailable)
			io.WriteString(w, `{"error":{"code":"NO_LEADER","message":"no leader","outcome":"not_applied"}}`)
		case r.URL.Path == "/version/ws":
			socketThen(answerPings)(w, r, 1)
		default:
			io.WriteString(w, `{"success":true,"revision":1}`)
		}
	}
}

// clientBehindDNS returns a client that uses the default resolver, and reaches a node in memory.
func clientBehindDNS(t *testing.T, endpoints []string, node http.Handler) *client.Client {
	network := serveInMemory(t, "127.0.0.1:80", node)
	d := dial.Dialer{
		Lookup: new(dial.Resolver).Lookup,
		Connect: func(ctx context.Context, address string) (net.Conn, error) {
			return network.Dial(ctx, "user", address)
		},
	}
	transport := &http.Transport{DialContext: func(ctx context.Context, _, address string) (net.Conn, error) {
		return d.Dial(ctx, address)
	}}
	t.Cleanup(transport.CloseIdleConnections)
	return newClient(t, endpoints, client.WithHTTPClient(&http.Client{Transport: transport}))
}
