package publish

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cmd/tesd/internal/release/history"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/text/phrase"
)

// The pause between two looks at a release that a run waits for doubles from minPoll up to maxPoll.
const (
	minPoll = 50 * time.Millisecond
	maxPoll = time.Second
)

// decide plans the release. If a running release of the branch is in the way, it waits for that release to end.
func (a *attempt) decide(ctx context.Context) error {
	s := a.situation
	if a.onlyCatchesUp {
		a.decision = s.releaseNothing()
		return nil
	}
	d, err := a.delivery.decide(ctx, a.planner, s)
	if err == nil { // check early, because a running release can be the cause, and resolveConflict then waits for it
		err = checkFresh(ctx, a.checkout.Repo, d)
	}
	if _, isFinal := errors.AsType[*finalError](err); isFinal {
		return err
	}
	if _, ok := errors.AsType[*plan.ConflictError](err); ok {
		return a.resolveConflict(ctx, err)
	} else if err != nil {
		return err
	}
	if err := a.allocator.checkOwners(ctx, s.project, d.packageIDs()); err != nil {
		return err
	}
	if other := d.runningRival(); other != nil {
		return a.await(ctx, other)
	}
	a.decision = d
	return nil
}

// resolveConflict looks for the cause of a conflict in the plan, such as a version that is taken. If a package belongs
// to another repository, that is the real error. If a release of the branch is running, the run waits for it. If the
// remote has changed since it was read, the run plans again. Otherwise the conflict stands.
func (a *attempt) resolveConflict(ctx context.Context, conflict error) error {
	s := a.situation
	if err := a.allocator.checkOwners(ctx, s.project, idsOf(s.project.Packages)); err != nil {
		return err
	}
	for _, other := range s.rivals() {
		if other.Status == history.Running {
			return a.await(ctx, other)
		}
	}
	if now, err := a.delivery.fetch(ctx); err == nil && now.HasChangedSince(a.remote) {
		return errPlanAgain
	}
	return conflict
}

// await waits for a running release to end, and then returns [errPlanAgain]. At the deadline it returns a conflict.
func (a *attempt) await(ctx context.Context, other *history.Release) error {
	a.unlock() // the other run may be in this work tree
	versions := phrase.List(mapSlice(other.Reservation.Reserved, func(c client.Change) string { return c.EntityID + "@" + *c.NewVersion }))
	origin := originOf(other.Reservation)
	for pause := minPoll; ; pause = min(2*pause, maxPoll) {
		open, err := a.allocator.isOpen(ctx, other)
		left := time.Until(a.deadline)
		switch {
		case errors.Is(err, client.ErrUnavailable) && left > 0: // the cluster may come back in time
		case err != nil:
			return err
		case !open:
			return errPlanAgain
		case left <= 0:
			verb := "is"
			if len(other.Reservation.Reserved) > 1 {
				verb = "are"
			}
			return plan.Conflictf("%s %s reserved by another release of %s (%s).\n"+
				"Wait for it with --wait DURATION, or pull when it has ended. "+
				`Run "tesd abandon %d" if its job has died, or wait until its lease expires.`,
				versions, verb, other.Branch, origin, other.Number())
		}
		if pause == minPoll {
			a.checkout.Logf("waiting for the release of %s (%s)", versions, origin)
		}
		a.attempts = 0 // waiting is no lost race, so it does not count toward maxAttempts
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(min(pause, left)):
		}
	}
}

func idsOf(packages []*plan.Package) []string {
	return mapSlice(packages, func(p *plan.Package) string { return p.ID })
}

// mapSlice returns the result of f for each item.
func mapSlice[T, R any](items []T, f func(T) R) (results []R) {
	for _, item := range items {
		results = append(results, f(item))
	}
	return results
}

// originOf names the reservation, the commit and the actor of a release, for a message.
func originOf(r *client.Reservation) string {
	text := fmt.Sprintf("reservation %d, commit %.7s", r.Reservation, r.Release.Source.Commit)
	if r.Actor != "" && r.Actor != fsm.Anonymous {
		text += ", by " + r.Actor
	}
	return text
}
