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

func TestClusterIDChanges(t *testing.T) {
	a, b := answer(200, `{"success":true}`, "Tes-Cluster: a"), answer(200, `{"success":true}`, "Tes-Cluster: b")
	unready := answer(503, `{"error":{"code":"NOT_READY","outcome":"not_applied"}}`, "Tes-Cluster: b")
	for _, tc := range []struct {
		name       string
		n1, n2, n3 node
		refused    bool
	}{
		{"a node starts a second cluster", b, a, a, true},
		{"failover to another cluster", dead, b, a, true},
		{"the other cluster does not serve", unready, a, a, false},
		{"restored", b, b, dead, false},
	} {
		t.Run(tc.name, func(t *testing.T) {
			nodes := hosts{"n1": a}
			c := newClient(t, []string{"http://n1", "http://n2", "http://n3"}, client.WithHTTPClient(&http.Client{Transport: nodes}))
			if _, err := c.Bump(t.Context(), client.BumpRequest{Scope: client.Patch}); err != nil {
				t.Fatal(err)
			}
			nodes["n1"], nodes["n2"], nodes["n3"] = tc.n1, tc.n2, tc.n3
			for range 2 {
				_, err := c.Bump(t.Context(), client.BumpRequest{Scope: client.Patch})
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
