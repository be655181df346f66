package client_test

import (
	"context"
	"errors"
	"io"
	"net/http"
	"path"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/client/clienttest"
)

// releaseShop releases a version of shop that contains one component. All calls use the same key.
func releaseShop(ctx context.Context, c *client.Client, component string, publish func() error) error {
	req := client.BumpRequest{EntityID: "shop", Scope: client.Minor, Ref: "c", Contents: &[]client.EntityVersion{{EntityID: component, Version: "1.0.0"}}}
	_, err := c.Release(ctx, req, client.ReleaseOptions{Key: "job"}, func(context.Context, *client.ReserveResponse) error { return publish() })
	return err
}

// TestReleaseCommitsItsOwnContents checks that a release ends with the contents of the run that commits it. The test lets a second
// run with the same key replace the contents while the first is publishing. The first run releases shop with the component auth,
// and the second with web.
func TestReleaseCommitsItsOwnContents(t *testing.T) {
	s := clienttest.New(t)
	var entities []client.Entity
	for _, id := range []string{"shop", "auth", "web"} {
		entities = append(entities, client.Entity{ID: id, CurrentVersion: "1.0.0", Type: "component", UpdateStrategy: "independent"})
	}
	s.Seed(entities...)
	c := s.Client()
	wantContained := func(component, state string) {
		t.Helper()
		for page, err := range c.Containing(t.Context(), client.ReleasesOptions{State: state}, []string{component + "@1.x"}) {
			if err != nil || len(page.Releases) != 1 {
				t.Errorf("the search for %s among %s versions gave %+v, %v; want shop 1.1.0", component, state, page, err)
			}
		}
	}
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	err := releaseShop(ctx, c, "auth", func() error {
		if err := releaseShop(ctx, c, "web", func() error { return io.EOF }); !errors.Is(err, io.EOF) {
			t.Errorf("the second run ended with %v, want the error of its function", err)
		}
		wantContained("web", "reserved")
		cancel() // the commit survives this, so the contents must too
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	wantContained("auth", "released")
}

// TestReleaseStoresContentsBeforeCommit checks that a published release stores its contents and then commits. It waits out an
// outage of up to ten minutes (DefaultPatience), and still commits if the cluster refuses the contents for good. It writes nothing
// to another job's reservation that has the same number.
func TestReleaseStoresContentsBeforeCommit(t *testing.T) {
	const reserved = `{"success":true,"reservation":7,"transactionId":"ours","reserved":[{"entityId":"shop","newVersion":"1.1.0"}]}`
	full := refuse(507, client.CodeStateFull, client.OutcomeNotApplied)
	for name, c := range map[string]struct {
		id       string        // that reservation 7 has by then
		refusal  node          // of the contents
		duration time.Duration // of the refusal
		want     string        // the writes that succeed
		wantErr  error
	}{
		"another job has the number after a restore": {id: "theirs", wantErr: client.ErrNotFound},
		"the outage ends":             {id: "ours", refusal: noLeader, duration: time.Minute, want: "contents commit"},
		"the outage lasts":            {id: "ours", refusal: noLeader, duration: time.Hour, wantErr: client.ErrUnavailable},
		"the contents were corrected": {id: "ours", refusal: conflict, duration: time.Hour, want: "commit"},
		"the cluster is full":         {id: "ours", refusal: full, duration: time.Hour, want: "commit"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				start := time.Now()
				var writes []string
				cl, _ := scriptedClient(t, oneEndpoint, answer(200, reserved), func(r *http.Request) (*http.Response, error) {
					route := path.Base(r.URL.Path)
					id := r.Header.Get("Tes-Reservation-Id")
					switch {
					case r.Method == http.MethodGet:
						return answer(200, `{"reservation":7,"transactionId":"`+c.id+`"}`)(r)
					case route == "join" || route == "renew":
						return done(r)
					case id != "" && id != c.id:
						return refuse(404, client.CodeReservationNotFound, client.OutcomeRejected)(r)
					case route == "contents" && time.Since(start) < c.duration:
						return c.refusal(r)
					}
					writes = append(writes, route)
					return done(r)
				})
				err := releaseShop(t.Context(), cl, "auth", func() error { return nil })
				if got := strings.Join(writes, " "); got != c.want || !errors.Is(err, c.wantErr) {
					t.Errorf("the release wrote %q and returned %v; want %q and %v", got, err, c.want, c.wantErr)
				}
			})
		})
	}
}
