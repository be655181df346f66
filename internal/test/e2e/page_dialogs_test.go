package e2e_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"

	"github.com/chromedp/chromedp/kb"
	"github.com/tesd/tesd/client"
)

// freesOnlyWhatItShowed checks that a dialog does not free the versions of a job that has run again
// since it opened, whether that job is still running or has failed once more.
func (s site) freesOnlyWhatItShowed() {
	ctx := s.t.Context()
	fail := func(run *client.Run) {
		failure := errors.New("refused")
		if _, err := run.Finish(ctx, client.CommitRequest{}, client.ReleaseOptions{}, failure); !errors.Is(err, failure) {
			s.t.Fatal(err)
		}
	}
	rerun := func() *client.Run {
		failed, err := s.api.Reservation(ctx, 2)
		s.must(failed, err)
		run, err := s.api.JoinRun(ctx, failed, client.JoinRequest{})
		s.must(run, err)
		return run
	}
	claim := client.Claim{Source: client.Source{Branch: "main", Commit: "abc123"}, Basis: 1}
	run, err := s.api.StartRun(ctx, client.BumpRequest{EntityID: "cli", Scope: client.Minor}, claim)
	s.must(run, err)
	fail(run)
	p := s.open("release?reservation=2", nil)
	askToFree := func() {
		p.want(".title .tag", "failed")
		p.click("main", "Abandon")
		p.click("dialog[open]", "I have checked")
	}

	askToFree()
	p.checkOnPhoneAndDesktop()
	run = rerun()
	p.click("dialog[open]", "Abandon")
	p.want(".notice", "This release has changed in the meantime: its state is now “running”. Nothing was applied. Review it before you try again.")
	p.until(`!$("dialog[open]") && document.activeElement.matches(".notice")`)
	p.want(".title .tag", "running")
	p.checkOnPhoneAndDesktop()

	fail(run)
	askToFree()
	fail(rerun())
	p.click("dialog[open]", "Abandon")
	p.wantPart(".notice", "This release has changed in the meantime. Nothing was applied.")

	// A change of something else is no reason to ask again.
	askToFree()
	s.tesd("bump", "patch", "platform")
	p.click("dialog[open]", "Abandon")
	p.want(".title .tag", "freed")
}

// endsOnlyWhatItShowed checks that a reservation is protected even from a change that overtakes the
// request. The proxy holds the page's write until another command has run.
func (s site) endsOnlyWhatItShowed() {
	for _, test := range []struct{ verb, theirs, state string }{
		{verb: "Abandon", theirs: "commit", state: "committed"},
		{verb: "Commit", theirs: "abandon", state: "abandoned"},
	} {
		reserved, err := s.api.Reserve(s.t.Context(), client.BumpRequest{EntityID: "cli", Scope: client.Minor})
		s.must(reserved, err)
		number := fmt.Sprint(reserved.Revision)
		held, proceed := context.WithCancel(s.t.Context())
		p := s.open("release?reservation="+number, func(w http.ResponseWriter, r *http.Request, node http.Handler) {
			if isPageWrite(r) {
				<-held.Done()
			}
			node.ServeHTTP(w, r)
		})

		p.click("main", test.verb)
		p.click("dialog[open]", test.verb)
		p.until(`sessionStorage.getItem("unconfirmed-write")`)
		p.press(kb.Escape) // it is too late for that
		p.wantPart("dialog[open] button:disabled", "Cancel")
		s.tesd(test.theirs, number)
		proceed()

		p.wantPart(".notice", "its state is now “"+test.state+"”. Nothing was applied.")
		p.want(".title .tag", test.state)
	}
}

// revokesOnlyWhatItShowed checks that a dialog spares a new token that has the name of the one it asked about.
func (s site) revokesOnlyWhatItShowed() {
	s.cluster.Run("token", "create", "rotated", "--allow", "read")
	p := s.open("access", nil)
	p.click("[id='token:rotated']", "Revoke")
	s.must(s.api.RevokeToken(s.t.Context(), "rotated"))
	s.cluster.Run("token", "create", "rotated", "--allow", "backup")

	p.click("dialog[open]", "Revoke")

	p.wantPart(".notice", "The token rotated was replaced in the meantime. Nothing was applied.")
	p.wantPart("[id='token:rotated']", "backup")
}
