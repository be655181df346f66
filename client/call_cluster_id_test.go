package client_test

import (
	"net/http"
	"strings"
	"testing"

	"github.com/tesd/tesd/client"
)

// hosts routes each request to the node with its host name.
type hosts map[string]node

func (h hosts) RoundTrip(r *http.Request) (*http.Response, error) { return h[r.URL.Host](r) }

// TestClusterIDChanges checks that a client that has used cluster a refuses a response from cluster b while another
// endpoint still serves a. If none does, the cluster was restored, and the client carries on.
func TestClusterIDChanges(t *testing.T) {
	a, b := answer(200, `{"success":true}`, "Tes-Cluster: a"), answer(200, `{"success":true}`, "Tes-Cluster: b")
	unready := answer(503, `{"error":{"code":"NOT_READY","outcome":"not_applied"}}`, "Tes-Cluster: b")
	for _, tc := range []struct {
		name       string
		n1, n2, n3 node
		refused    bool
	}{
		{name: "a node starts a second cluster", n1: b, n2: a, n3: a, refused: true},
		{name: "failover to another cluster", n1: dead, n2: b, n3: a, refused: true},
		{name: "the other cluster does not serve", n1: unready, n2: a, n3: a, refused: false},
		{name: "restored", n1: b, n2: b, n3: dead, refused: false},
	} {
		t.Run(tc.name, func(t *testing.T) {
			// The first bump teaches the client the id a.
			nodes := hosts{"n1": a}
			c := newClient(t, []string{"http://n1", "http://n2", "http://n3"}, client.WithHTTPClient(&http.Client{Transport: nodes}))
			if _, err := c.BumpAll(t.Context(), client.BumpRequest{Scope: client.Patch}); err != nil {
				t.Fatal(err)
			}

			// Then the endpoints change.
			nodes["n1"], nodes["n2"], nodes["n3"] = tc.n1, tc.n2, tc.n3
			for range 2 {
				_, err := c.BumpAll(t.Context(), client.BumpRequest{Scope: client.Patch})
				if (err != nil) != tc.refused || tc.refused && !strings.Contains(err.Error(), "different clusters") {
					t.Errorf("got %v, want refused = %v", err, tc.refused)
				}
			}
			_, err := c.FinishRelease(t.Context(), &client.ReserveResponse{Reservation: 1}, client.CommitRequest{}, client.ReleaseOptions{}, nil)
			if (err != nil) != tc.refused {
				t.Errorf("finishing a release: got %v, want refused = %v", err, tc.refused)
			}
		})
	}
}
