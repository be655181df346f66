package httpapi_test

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/httpapi"
)

// A slowNode takes a millisecond for each write, so that requests overlap.
type slowNode struct{ httpapi.Node }

func (n slowNode) Propose(ctx context.Context, c fsm.Command) (fsm.Result, error) {
	<-time.After(time.Millisecond)
	return n.Node.Propose(ctx, c)
}

// TestFairShare checks in virtual time that a token is paced only while one with far fewer clients is writing. A paced token
// gets 200 requests per second (minShare).
func TestFairShare(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := &harness{t: t, node: newFakeNode(keepAll)}
		newServer := func() *httpapi.Server {
			s, err := httpapi.New(httpapi.Config{Node: slowNode{h.node}, DefaultRegistry: defaultRegistry, AlarmTimeout: time.Minute, Log: &silent{}})
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(s.Close)
			return s
		}
		// Like two nodes, the servers share their state, but do not see each other's requests.
		first, second := newServer(), newServer()

		// send lets several clients make some requests each, and returns the time that takes, rounded to half a second.
		send := func(s *httpapi.Server, clients, each int, token, route, body string) time.Duration {
			start := time.Now()
			var all sync.WaitGroup
			for range clients {
				all.Go(func() {
					for range each {
						r, w := httptest.NewRequest("POST", "http://n1/version/"+route, strings.NewReader(body)), httptest.NewRecorder()
						r.Header = http.Header{"Content-Type": {"application/json"}, "Authorization": {"Bearer " + token}}
						if s.Handler().ServeHTTP(w, r); w.Code != http.StatusOK {
							t.Errorf("status %d: %s", w.Code, w.Body)
						}
					}
				})
			}
			all.Wait()
			return time.Since(start).Round(500 * time.Millisecond)
		}
		h.grant("rival", "bump")
		h.grant("noisy", "bump")
		h.grant("quiet", "bump", "write")
		send(first, 1, 1, "quiet", "migrate", `{"source":"test","entities":`+example()+`}`)
		for i, step := range []struct {
			clients, each int
			token         string
			want          time.Duration
		}{
			// Tokens with similar numbers of clients do not slow each other.
			{clients: 10, each: 20, token: "noisy", want: 0},
			{clients: 8, each: 20, token: "rival", want: 0},
			{clients: 10, each: 20, token: "noisy", want: 0},

			// Once a token with one client has written, the other two are paced.
			{clients: 1, each: 200, token: "quiet", want: 0},
			{clients: 10, each: 20, token: "noisy", want: time.Second},
			{clients: 8, each: 100, token: "rival", want: time.Second}, // until the quiet token has been idle for two seconds
		} {
			if got := send(first, step.clients, step.each, step.token, "bump", bumpMain); got != step.want {
				t.Errorf("step %d took %v, want %v", i, got, step.want)
			}
		}

		// A node also protects a token that has only written through another node.
		h.grant("distant", "bump")
		send(second, 1, 1, "distant", "bump", bumpMain)
		if got := send(first, 10, 20, "noisy", "bump", bumpMain); got != time.Second {
			t.Errorf("after a write through another node, the noisy token took %v, want %v", got, time.Second)
		}
	})
}
