package httpapi

import (
	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/wire"
)

// A release is a reservation with a claim. This file has the routes of its runs, its details and its owners.

func parseJoin(in *input) (_ fsm.Op, dryRun bool) {
	number, r := parseCheckedReservation(in), body[client.JoinRequest](in)
	lease := fsm.Lease{Run: r.Run, Millis: r.LeaseMillis}
	return fsm.Join{Reservation: number, Lease: lease, URL: jobURL(r.URL)}, false
}

// jobURL returns the URL of a CI job without its credentials.
func jobURL(url string) string { return client.Details{URL: url}.Sanitized().URL }

func parseRenew(in *input) (_ fsm.Op, dryRun bool) {
	number, r := parseCheckedReservation(in), body[client.RenewRequest](in)
	return fsm.Renew{Reservation: number, Run: r.Run}, false
}

func parseProgress(in *input) (_ fsm.Op, dryRun bool) {
	number, r := parseCheckedReservation(in), listBody[client.ProgressRequest](in)
	op := fsm.Progress{Reservation: number, Commit: r.Commit, Tree: r.Tree}
	for _, u := range r.Uploads {
		op.Uploads = append(op.Uploads, fsm.Upload(u))
	}
	return op, false
}

func parseDescribe(in *input) (_ fsm.Op, dryRun bool) {
	var op fsm.Describe
	for _, v := range listBody[client.DescribeRequest](in).Versions {
		op.Versions = append(op.Versions, wire.Described(v))
	}
	return op, false
}

// continueRelease serves a join, a renewal, a progress report or a describe. They change no version, so they do not count as bumps.
func (c *call) continueRelease(cmd command) (*response, error) {
	done, err := c.execute(cmd.Command, fsm.VerbBump)
	if err != nil {
		return nil, c.explainMissingReservation(err)
	}
	c.setRevision(done.Revision)
	c.hideOthers(cmd.Command, &done)
	return &response{body: done.JSON(nil)}, nil
}

// releaseOf returns the state of a release as clients see it, or nil if the reservation is not a release.
func releaseOf(v *fsm.Reservation) *client.ReleaseState {
	r := v.Release
	if r == nil {
		return nil
	}
	state := &client.ReleaseState{
		Source: client.Source(r.Source), Arguments: r.Arguments, Commit: r.Commit, Tree: r.Tree,
		SupersededBy: r.SupersededBy, Runs: v.Runs, Status: client.ReleaseStatus(v.Status), URL: v.Outcome.URL,
	}
	if failure := v.Outcome.Failure; failure != (fsm.Failure{}) {
		state.Failure = new(client.Failure(failure))
	}
	for _, u := range v.Uploads {
		state.Uploads = append(state.Uploads, client.Upload(u))
	}
	return state
}

// owners lists the entities of a registry, grouped by the repository that owns them. A registry that does not exist has none.
func (c *call) owners(view fsm.View) (*response, error) {
	var resp client.OwnersResponse
	r, ok := view.Registry(c.registry)
	if !ok {
		return jsonResponse(resp)
	}
	resp.Revision = r.Revision()
	positions := make(map[fsm.Owner]int)
	for id, owner := range r.Owners() {
		i, listed := positions[owner]
		if !listed {
			i = len(resp.Owners)
			positions[owner] = i
			resp.Owners = append(resp.Owners, client.Owner{Repository: owner.Repository, Commit: owner.Commit, Revision: owner.Revision})
		}
		resp.Owners[i].Entities = append(resp.Owners[i].Entities, id)
	}
	return jsonResponse(resp)
}
