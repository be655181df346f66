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

// TestStalledEndpoint checks that the client soon leaves a first endpoint that hangs, but stays with one that is only
// slow. It tells them apart by probing /livez, and sends every attempt with the same idempotency key.
func TestStalledEndpoint(t *testing.T) {
	small := func(t *testing.T, c *client.Client) error { _, err := bump(t, c); return err }
	large := func(t *testing.T, c *client.Client) error {
		_, err := c.Migrate(t.Context(), client.MigrateRequest{Source: strings.Repeat("x", 1<<20)})
		return err
	}
	member := func(t *testing.T, c *client.Client) error { _, err := c.RemoveNode(t.Context(), "n4"); return err }
	const short, long = 500 * time.Millisecond, 1500 * time.Millisecond
	busy := delayed(0, long)    // answers a probe at once, and a request late
	far := delayed(short, long) // answers both late
	for _, test := range []struct {
		name       string
		call       func(*testing.T, *client.Client) error
		n1, others node
		sentTo     string
		within     time.Duration
		want       error
	}{
		{name: "paused", call: small, n1: hang, others: done, sentTo: "n1 n2", within: short, want: nil},
		// These two are sent only after a probe, so n1 never gets them.
		{name: "large body", call: large, n1: hang, others: done, sentTo: "n2", within: short, want: nil},
		{name: "membership change", call: member, n1: hang, others: done, sentTo: "n2", within: short, want: nil},
		{name: "busy cluster", call: small, n1: busy, others: busy, sentTo: "n1", within: long, want: nil},
		{name: "slow link", call: small, n1: far, others: far, sentTo: "n1", within: long, want: nil},
		{name: "the others are down", call: small, n1: far, others: dead, sentTo: "n1", within: long, want: nil},
		{name: "the others are not tesd", call: small, n1: far, others: notTesd(200, ""), sentTo: "n1", within: long, want: nil},

		// n1 may have applied the write. Only a refusal that the cluster stores under the key proves that it has not.
		// A version conflict is stored. The other three are not, because their cause can end.
		{name: "stored refusal", call: small, n1: hang, others: conflict, sentTo: "n1 n2", within: short, want: client.ErrConflict},
		{
			name: "busy branch", call: small, n1: hang,
			others: refuse(409, client.CodeBranchBusy, client.OutcomeRejected), sentTo: "n1 n2", within: short,
			want: client.ErrUnknownOutcome,
		},
		{
			name: "other repository", call: small, n1: hang,
			others: refuse(409, client.CodeOtherRepository, client.OutcomeRejected), sentTo: "n1 n2", within: short,
			want: client.ErrUnknownOutcome,
		},
		{
			name: "frozen registry", call: small, n1: hang,
			others: refuse(409, client.CodeRegistryFrozen, client.OutcomeRejected), sentTo: "n1 n2", within: short,
			want: client.ErrUnknownOutcome,
		},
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

// TestWatchLeavesStalledEndpoint checks that a watch moves on from an endpoint that never responds, without waiting for
// the handshake to time out.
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
