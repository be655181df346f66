package e2e_test

import (
	"testing"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/internal/test/e2e"
)

// TestPageFollowsAJob checks that an open page shows the job of a reservation, although its lease
// begins without a transaction.
func TestPageFollowsAJob(t *testing.T) {
	t.Parallel()
	browser := newBrowser(t)
	c := e2e.NewOn(t, make([]*e2e.Host, 1), binary)
	apps := newPublisher(t, c, "apps")
	apps.publish("shop", "1.0.0", client.Details{})
	reserved, err := apps.api.Reserve(t.Context(), client.BumpRequest{EntityID: "shop", Scope: client.Minor})
	apps.must(reserved, err)
	p := newTab(t, browser, c.Nodes[0].URL)
	p.want(".card .tag", "reserved")

	reservation := &client.Reservation{Reservation: reserved.Reservation}
	run, err := apps.api.JoinRun(t.Context(), reservation, client.JoinRequest{})
	apps.must(run, err)
	p.want(".card .tag", "running")

	_, err = run.Finish(t.Context(), client.CommitRequest{}, client.ReleaseOptions{}, client.ErrMaybePublished)
	t.Log(err)
	p.want(".card .tag", "failed")
	p.wantPart(".card", "Its job has failed.")
}
