package e2e_test

import (
	"fmt"
	"strings"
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

// freesNoVersionOfAJob checks that the page lists a failed "tesd release", and cannot free the
// version of a running job. If nobody holds a reservation, the user must confirm that no job is
// running.
func (s site) freesNoVersionOfAJob() {
	s.cluster.Run("release", "--registry", "jobs", "minor", "charts", "--", "false") // revisions 2 and 3
	p := s.open("releases", nil)
	p.want(".card .tag", "failed")
	s.visit(p, "release?reservation=2")
	p.click("main", "Abandon")
	p.wantPart("dialog[open]", "I have checked that no job is running and nothing was published")
	p.click("dialog[open]", "Cancel")

	reserved, err := s.api.Reserve(s.t.Context(), client.BumpRequest{EntityID: "cli", Scope: client.Major})
	s.must(reserved, err)
	s.visit(p, fmt.Sprint("release?reservation=", reserved.Reservation))
	p.click("main", "Abandon")
	p.click("dialog[open]", "I have checked that no job is running and nothing was published")
	s.must(s.api.JoinRun(s.t.Context(), &client.Reservation{Reservation: reserved.Reservation}, client.JoinRequest{}))
	p.click("dialog[open]", "Abandon")
	p.wantPart(".notice", "its state is now “running”. Nothing was applied.")

	p.click("main", "Commit")
	p.wantPart("dialog[open]", "Its job is still running. The versions become current at once.")
	p.click("dialog[open]", "Cancel")

	p.click("main", "Abandon")
	p.want("dialog[open] label:has(:disabled)", "Its versions cannot be reused while its job is running")
	p.checkOnPhoneAndDesktop()
	p.click("dialog[open]", "Abandon")
	p.want(".title .tag, .happened", "abandoned", "It was abandoned, but its job is still running.")
	p.wantNone(".verdict button")
	s.visit(p, "releases")
	p.wantPart(".cards", "It was abandoned, but its job is still running.")
}

// showsThatAJobHasGone checks that the reservation of a killed job does not look like one that never
// had a job.
func (s site) showsThatAJobHasGone() {
	reserved, err := s.api.Reserve(s.t.Context(), client.BumpRequest{EntityID: "cli", Scope: client.Major})
	s.must(reserved, err)
	p := s.open(fmt.Sprint("release?reservation=", reserved.Reservation), nil)
	p.want(".title .tag", "reserved")

	// This job never renews its lease.
	join := fmt.Sprintf("%s/registries/%s/version/reservations/%d/join", s.cluster.Nodes[0].URL, reserved.RegistryID, reserved.Reservation)
	resp, err := s.cluster.HTTP().Post(join, "application/json", strings.NewReader(`{"run": "killed", "leaseMillis": 1000}`))
	s.must(resp, err)
	resp.Body.Close()

	p.want(".title .tag", "interrupted")
	p.wantPart(".happened", "Its job has gone without a result.")
	p.want(".verdict button", "Commit", "Abandon")
	p.checkOnPhoneAndDesktop()
}
