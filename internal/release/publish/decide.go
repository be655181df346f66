package publish

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/internal/phrase"
	"github.com/tesd/tesd/internal/release/plan"
)

// The pause between two looks at a release that a run waits for doubles from minPoll up to maxPoll.
const (
	minPoll = 50 * time.Millisecond
	maxPoll = time.Second
)

// decide plans the release. If a running release of the branch is in the way, it waits for that release to end.
func (p *publisher) decide(ctx context.Context) error {
	solve := p.solve
	if p.byPullRequest {
		solve = p.solveMerged
	}
	err := solve(ctx)
	if err == nil {
		err = p.checkFresh()
	}
	_, conflict := errors.AsType[*plan.ConflictError](err)
	if err != nil && !conflict {
		return err
	}
	// Any package can be the cause of a conflict.
	if err := p.owners.check(ctx, p.project, p.packageIDs(conflict)); err != nil {
		return err
	}
	for _, other := range p.unfinishedReleases() {
		if p.isRunning(other) && (conflict || p.overlaps(other)) {
			return p.await(ctx, other)
		}
	}
	if conflict && p.remoteHasChanged(ctx) {
		return errPlanAgain
	}
	return err
}

// packageIDs returns the ids of the packages that move, or of all packages.
func (p *Plan) packageIDs(all bool) (ids []string) {
	if all {
		for _, pkg := range p.project.Packages {
			ids = append(ids, pkg.ID)
		}
		return ids
	}
	for _, r := range p.Releases {
		ids = append(ids, r.EntityID)
	}
	return ids
}

// unfinishedReleases returns the releases of other runs on this branch that are running, or that have failed and were not
// superseded. A run that continues its own release does not care about them.
func (p *publisher) unfinishedReleases() (found []*client.Reservation) {
	branch, all := p.project.Branch.Name, p.checkout.reservations
	if branch == "" || p.rerun != nil {
		return nil
	}
	for _, number := range slices.Sorted(maps.Keys(all)) {
		r := all[number]
		if r.Release == nil || r.Release.Source.Branch != branch {
			continue
		}
		if failed := r.State == plan.Abandoned && r.Release.SupersededBy == 0; failed || p.isRunning(r) {
			found = append(found, r)
		}
	}
	return found
}

// isRunning reports whether a release is open, or still was when the ledger was read.
func (p *Plan) isRunning(r *client.Reservation) bool {
	return r.State == stateOpen || slices.ContainsFunc(r.Reserved, func(change client.Change) bool {
		pkg := p.project.Package(change.EntityID)
		return pkg != nil && pkg.Ledger.Get(pkg.Parse(*change.NewVersion)).Is(plan.Reserved)
	})
}

// overlaps reports whether a reservation has one of the packages of the plan.
func (p *Plan) overlaps(r *client.Reservation) bool {
	reserved := make(map[string]bool)
	for _, change := range r.Reserved {
		reserved[change.EntityID] = true
	}
	return slices.ContainsFunc(p.Releases, func(own *plan.Release) bool { return reserved[own.EntityID] })
}

// await returns errPlanAgain when a release is no longer open, or a conflict at the deadline.
func (p *publisher) await(ctx context.Context, other *client.Reservation) error {
	c, source := p.checkout, other.Release.Source
	p.unlock() // the other run may be in this work tree
	for pause := minPoll; ; pause = min(2*pause, maxPoll) {
		now, err := c.Client.Reservation(ctx, other.Reservation)
		left := time.Until(p.deadline)
		switch {
		case errors.Is(err, client.ErrUnavailable) && left > 0:
		case err != nil:
			return err
		case now.State != stateOpen:
			return errPlanAgain
		case left <= 0:
			return plan.Conflictf("%s is reserved by another release of %s (%s).\n"+
				"Wait for it with --wait DURATION, or pull when it has ended. If its job has died, it ends when its lease expires, or with \"tesd abandon %d\".",
				listChanges(other.Reserved), source.Branch, describe(other), other.Reservation)
		}
		if pause == minPoll {
			c.Logf("waiting for the release of %s (%s)", listChanges(other.Reserved), describe(other))
		}
		p.attempts = 0
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(min(pause, left)):
		}
	}
}

func listChanges(changes []client.Change) string {
	var names []string
	for _, change := range changes {
		names = append(names, change.EntityID+"@"+*change.NewVersion)
	}
	return phrase.List(names)
}

// describe says where a release comes from.
func describe(r *client.Reservation) string {
	text := fmt.Sprintf("reservation %d, commit %.7s", r.Reservation, r.Release.Source.Commit)
	if r.Actor != "" {
		text += ", by " + r.Actor
	}
	return text
}
