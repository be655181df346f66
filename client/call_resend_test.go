package client_test

import (
	"errors"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/tesd/tesd/client"
)

// serveInTurn starts a real server whose requests meet the given nodes one after the other. The
// last node repeats. If a node returns an error, the request gets no response.
func serveInTurn(t *testing.T, http2 bool, nodes ...node) *httptest.Server {
	var requests atomic.Int32
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		io.Copy(io.Discard, r.Body)
		next := nodes[min(int(requests.Add(1)), len(nodes))-1]
		resp, err := next(r)
		if err != nil {
			panic(http.ErrAbortHandler)
		}
		maps.Copy(w.Header(), resp.Header)
		w.WriteHeader(resp.StatusCode)
		io.Copy(w, resp.Body)
	}))
	server.EnableHTTP2 = http2
	server.StartTLS()
	t.Cleanup(server.Close)
	return server
}

// A retryingTransport sends a request once more after an error.
type retryingTransport struct{ next http.RoundTripper }

func (t retryingTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	if resp, err := t.next.RoundTrip(r); err == nil {
		return resp, nil
	}
	again := r.Clone(r.Context())
	again.Body, _ = r.GetBody()
	return t.next.RoundTrip(again)
}

// TestHiddenResend checks that the refusal of a copy, which the transport has sent by itself, does
// not count as proof that the original was not applied.
func TestHiddenResend(t *testing.T) {
	const unknown, rejected = client.OutcomeUnknown, client.OutcomeRejected
	redirect := notTesd(307, "", "Location: /elsewhere")
	for _, test := range []struct {
		name                         string
		nodes                        []node
		http2, retrying, clusterWide bool
		want                         client.Outcome
	}{
		{name: "one copy", nodes: []node{forbidden}, want: rejected},
		{name: "one copy over HTTP/2", nodes: []node{forbidden}, http2: true, want: rejected},
		{name: "a redirect", nodes: []node{redirect, forbidden}, want: rejected},
		{name: "the copy is forbidden", nodes: []node{broken, forbidden}, want: unknown},
		{name: "the copy finds no leader", nodes: []node{broken, noLeader, forbidden}, want: unknown},
		{name: "a proxy refuses the copy", nodes: []node{broken, notTesd(403, "")}, want: unknown},
		{name: "the copy is redirected", nodes: []node{broken, redirect, forbidden}, want: unknown},
		{name: "the refusal settles both", nodes: []node{broken, conflict}, want: rejected},
		{name: "a later refusal settles both", nodes: []node{broken, noLeader, conflict}, want: rejected},
		{name: "own retry over HTTP/2", nodes: []node{broken, forbidden}, retrying: true, http2: true, want: unknown},
		{name: "own retry without a key", nodes: []node{broken, conflict}, retrying: true, clusterWide: true, want: unknown},
	} {
		t.Run(test.name, func(t *testing.T) {
			server := serveInTurn(t, test.http2, append([]node{done}, test.nodes...)...)
			h := *server.Client()
			if test.retrying {
				h.Transport = retryingTransport{h.Transport}
			}
			c := newClient(t, []string{server.URL}, client.WithHTTPClient(&h))
			_, err := bump(t, c) // opens the connection that the next write reuses
			if err != nil {
				t.Fatal(err)
			}

			if test.clusterWide {
				_, err = c.TransferLeadership(t.Context(), client.TransferRequest{})
			} else {
				_, err = bump(t, c)
			}

			failed, ok := errors.AsType[*client.Error](err)
			if !ok {
				t.Fatalf("the write returned %v, want a refusal", err)
			}
			if failed.Outcome != test.want {
				t.Errorf("the outcome of %q is %s, want %s", err, failed.Outcome, test.want)
			}
		})
	}
}

// TestClusterChangeIsNotRepeated checks that the client sends a change of the cluster again only if
// it was certainly not applied. Such a change has no idempotency key.
func TestClusterChangeIsNotRepeated(t *testing.T) {
	for name, test := range map[string]struct {
		first        node
		wantRepeated bool
	}{
		"the connection breaks":     {first: broken},
		"the node runs out of time": {first: outOfTime},
		"the connection is refused": {first: dead, wantRepeated: true},
		"there is no leader":        {first: noLeader, wantRepeated: true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c, s := scriptedClient(t, twoEndpoints, test.first, done)

				_, err := c.RemoveNode(t.Context(), "n3")

				failed, ok := errors.AsType[*client.Error](err)
				if test.wantRepeated {
					if err != nil || len(s.attempts) != 2 {
						t.Errorf("got %v after %d attempts, want success after two", err, len(s.attempts))
					}
				} else if !ok || failed.Outcome != client.OutcomeUnknown || len(s.attempts) != 1 {
					t.Errorf("got %v after %d attempts, want an unknown outcome after one", err, len(s.attempts))
				}
			})
		})
	}
}
