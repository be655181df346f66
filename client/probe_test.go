package client_test

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/client/clienttest"
)

// delayed responds to probes and to other requests after the given times.
func delayed(probe, request time.Duration) node {
	return func(r *http.Request) (*http.Response, error) {
		wait := request
		if r.URL.Path == "/livez" {
			wait = probe
		}
		select {
		case <-time.After(wait):
			return done(r)
		case <-r.Context().Done():
			return nil, r.Context().Err()
		}
	}
}

func TestStalledEndpoint(t *testing.T) {
	small := func(t *testing.T, c *client.Client) error { _, err := bump(t, c); return err }
	large := func(t *testing.T, c *client.Client) error {
		_, err := c.Migrate(t.Context(), client.MigrateRequest{Source: strings.Repeat("x", 1<<20)})
		return err
	}
	member := func(t *testing.T, c *client.Client) error { _, err := c.RemoveNode(t.Context(), "n4"); return err }
	const short, long = 500 * time.Millisecond, 1500 * time.Millisecond
	busy, far := delayed(0, long), delayed(short, long)
	for _, test := range []struct {
		name       string
		call       func(*testing.T, *client.Client) error
		n1, others node
		sentTo     string
		within     time.Duration
		want       error
	}{
		{"paused", small, hang, done, "n1 n2", short, nil},
		{"large body", large, hang, done, "n2", short, nil},
		{"membership change", member, hang, done, "n2", short, nil},
		{"busy cluster", small, busy, busy, "n1", long, nil},
		{"slow link", small, far, far, "n1", long, nil},
		{"the others are down", small, far, dead, "n1", long, nil},
		{"the others are not tesd", small, far, stranger(200, ""), "n1", long, nil},
		{"stored refusal", small, hang, conflict, "n1 n2", short, client.ErrConflict},
		{"busy branch", small, hang, refuse(409, client.CodeBranchBusy, client.OutcomeRejected), "n1 n2", short, client.ErrUnknownOutcome},
		{"other repository", small, hang, refuse(409, client.CodeOtherRepository, client.OutcomeRejected), "n1 n2", short, client.ErrUnknownOutcome},
		{"frozen registry", small, hang, refuse(409, client.CodeRegistryFrozen, client.OutcomeRejected), "n1 n2", short, client.ErrUnknownOutcome},
	} {
		t.Run(test.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var sentTo []string
				keys := make(map[string]bool)
				record := func(r *http.Request) (*http.Response, error) {
					if r.URL.Path != "/livez" {
						sentTo, keys[r.Header.Get("Idempotency-Key")] = append(sentTo, r.URL.Host), true
					}
					return hosts{"n1": test.n1, "n2": test.others, "n3": test.others}.RoundTrip(r)
				}
				c := newClient(t, []string{"http://n1", "http://n2", "http://n3"}, client.WithTimeout(2*time.Second),
					client.WithHTTPClient(&http.Client{Transport: hosts{"n1": record, "n2": record, "n3": record}}))
				start := time.Now()
				if err := test.call(t, c); test.want != nil {
					checkClass(t, err, test.want)
				} else if err != nil {
					t.Error(err)
				}
				if took := time.Since(start); strings.Join(sentTo, " ") != test.sentTo || len(keys) != 1 || took > test.within {
					t.Errorf("sent to %v with %d keys in %v, want %s with one key within %v", sentTo, len(keys), took, test.sentTo, test.within)
				}
			})
		})
	}
}

func TestWatchLeavesStalledEndpoint(t *testing.T) {
	paused := httptest.NewUnstartedServer(nil) // listens, but never accepts
	defer paused.Close()
	s := clienttest.New(t)
	if _, err := s.Client().Put(t.Context(), client.Entity{ID: "a", Type: "component", UpdateStrategy: "independent", DisplayName: "A", CurrentVersion: "1.0.0"}); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 9*time.Second) // less than the handshake timeout
	defer cancel()
	for event, err := range newClient(t, []string{paused.Listener.Addr().String(), s.URL}).Watch(ctx, client.WatchOptions{}) {
		if err != nil || event.Revision != 1 {
			t.Errorf("got revision %d, %v", event.Revision, err)
		}
		break
	}
}
