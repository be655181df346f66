package publish

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/internal/phrase"
	"github.com/tesd/tesd/internal/release/plan"
)

// slowCommit is how long a run tries to commit its reservation before it says so.
const slowCommit = 5 * time.Second

// A hold is the part of one run in a reservation: a [*client.Run], or a [legacyHold].
type hold interface {
	Confirm(ctx context.Context) error
	Report(ctx context.Context, req client.ProgressRequest) error
	Finish(ctx context.Context, req client.CommitRequest, o client.ReleaseOptions, failed error) (*client.BumpResponse, error)
}

// reserve reserves the versions of the plan, or joins the run that has.
func (p *publisher) reserve(ctx context.Context) (err error) {
	switch {
	case len(p.Releases) == 0:
		return errDone
	case p.onlyRestores():
		p.restore(p.rerun.Reservation)
	case p.rerun != nil:
		err = p.join(ctx)
	default:
		err = p.start(ctx)
	}
	if lostRace(err) {
		return errors.Join(errPlanAgain, err)
	}
	return err
}

// lostRace reports whether the cluster has refused a request because of a change that the plan did not know.
func lostRace(err error) bool {
	codes := []client.Code{
		client.CodeVersionTaken, client.CodeBranchBusy, client.CodePlanOutdated, client.CodeOtherRepository,
		client.CodeReservationEnded, client.CodeReverted, client.CodeIdempotencyKeyReused,
	}
	return slices.ContainsFunc(codes, func(code client.Code) bool { return hasCode(err, code) })
}

// start makes a new reservation.
func (p *publisher) start(ctx context.Context) error {
	c := p.checkout
	if err := p.register(ctx); err != nil {
		return err
	}
	repeated, err := p.wasAbandoned(ctx)
	if err != nil {
		return err
	}
	source := p.owners.source(p.project)
	if source == nil {
		return p.startLegacy(ctx, repeated)
	}
	claim := client.Claim{Source: *source, Arguments: string(p.command), Basis: p.owners.Revision, LeaseMillis: uint64(c.Lease.Milliseconds())}
	run, err := c.Client.StartRun(ctx, p.bump(), claim)
	if err != nil {
		return err
	}
	p.take(run, run.Reserved)
	p.reserved.Replayed = repeated || p.marked
	return nil
}

// join continues the reservation of another run.
func (p *publisher) join(ctx context.Context) error {
	if p.rerun.Release == nil {
		return p.joinLegacy(ctx)
	}
	run, err := p.checkout.Client.JoinRun(ctx, p.rerun.Reservation, client.JoinRequest{LeaseMillis: uint64(p.checkout.Lease.Milliseconds())})
	if err != nil {
		p.ended[p.rerun.number()] = hasCode(err, client.CodeReservationEnded)
		return err
	}
	p.take(run, run.Reserved)
	return nil
}

// take notes the reservation that the run holds.
func (p *publisher) take(h hold, reserved client.ReserveResponse) {
	reserved.Reserved = p.changes()
	p.journal.release = reserved.TransactionID
	if p.hold, p.reserved = h, &reserved; reserved.Replayed {
		p.checkout.Logf("continuing reservation %d, which has %s", reserved.Reservation, phrase.List(p.Releases))
	} else {
		p.checkout.Logf("reservation %d has %s", reserved.Reservation, phrase.List(p.Releases))
	}
}

// restore notes a reservation that was committed before this run.
func (p *publisher) restore(r *client.Reservation) {
	p.reserved = &client.ReserveResponse{Reservation: r.Reservation, TransactionID: r.TransactionID, Timestamp: r.Since, Reserved: p.changes(), Replayed: true}
	if r.Since == 0 { // it has expired
		p.reserved.Timestamp = p.checkout.Now.UnixMilli()
	}
	p.released.Store(true)
	state := "is already released"
	if r.Release != nil && r.Release.SupersededBy != 0 {
		state = "was superseded after some of its uploads"
	}
	p.checkout.Logf("reservation %d %s; restoring its commit and tags without running the command", r.Reservation, state)
}

// bump returns the request that reserves the plan.
func (p *Plan) bump() client.BumpRequest {
	var targets []client.Target
	for _, r := range p.releasesByID() {
		targets = append(targets, client.Target{EntityID: r.EntityID, Version: r.NewVersion, From: startOf(r).String()})
	}
	return client.BumpRequest{Targets: &targets, Cascade: new(false), Ref: p.source}
}

func (p *Plan) releasesByID() []*plan.Release {
	return slices.SortedFunc(slices.Values(p.Releases), func(a, b *plan.Release) int { return strings.Compare(a.EntityID, b.EntityID) })
}

// wasAbandoned reports whether an earlier run of this commit has failed. If it freed its versions, the ledger has no trace
// of it.
func (p *publisher) wasAbandoned(ctx context.Context) (bool, error) {
	for r, err := range p.checkout.Client.Reservations(ctx, client.ReservationOptions{EntityID: p.Releases[0].EntityID, State: plan.Abandoned}) {
		if err != nil {
			return false, err
		}
		command := r.Reason
		if r.Release != nil {
			command = r.Release.Arguments
		}
		if r.Ref == p.source && command == string(p.command) {
			return true, nil
		}
	}
	return false, nil
}

// changes returns the releases as the command sees them: dependencies first, and with the old versions of this branch.
func (p *Plan) changes() (changes []client.Change) {
	for _, r := range p.Releases {
		changes = append(changes, client.Change{EntityID: r.EntityID, DisplayName: r.EntityID, OldVersion: &r.OldVersion, NewVersion: &r.NewVersion, Cause: r.Cause})
	}
	return changes
}

// state reads what the cluster now knows about the release. It is empty for a legacy reservation.
func (p *publisher) state(ctx context.Context) (*client.ReleaseState, error) {
	if p.isLegacy() {
		return &client.ReleaseState{}, nil
	}
	r, err := p.checkout.Client.VerifyReservation(ctx, p.reserved.Reservation, p.reserved.TransactionID)
	if err != nil {
		return nil, err
	}
	return r.Release, nil
}

// confirm renews the lease, so that no other release of the branch can start before the next step ends.
func (p *publisher) confirm(ctx context.Context) error {
	if p.released.Load() {
		return nil
	}
	return p.unlessCommitted(ctx, p.hold.Confirm(ctx))
}

// report tells the cluster the tree of the release, and uploads if there are any.
func (p *publisher) report(ctx context.Context, uploads []client.Upload) error {
	if p.released.Load() {
		return nil
	}
	return p.unlessCommitted(ctx, p.hold.Report(ctx, client.ProgressRequest{Commit: p.releaseCommit, Tree: p.tree, Uploads: uploads}))
}

// unlessCommitted returns the error of a request about the reservation, unless a concurrent run has committed it.
func (p *publisher) unlessCommitted(ctx context.Context, err error) error {
	if !hasCode(err, client.CodeReservationEnded) {
		return err
	}
	r, readErr := p.checkout.Client.Reservation(ctx, p.reserved.Reservation)
	switch {
	case readErr != nil:
		return err
	case r.State == stateCommitted:
		p.released.Store(true)
		p.checkout.Logf("a concurrent run has released reservation %d", r.Reservation)
		return nil
	case r.Release != nil && r.Release.SupersededBy != 0:
		return &endedError{plan.Conflictf("this run has lost its lease, and reservation %d has superseded reservation %d.\n"+
			"That release includes what this one has not finished.", r.Release.SupersededBy, r.Reservation)}
	}
	return &endedError{plan.Conflictf("somebody has freed the versions of reservation %d. Record those that are published, and run the command again.", r.Reservation)}
}

// An endedError says why no run can continue a reservation.
type endedError struct{ error }

func (e *endedError) Unwrap() error { return e.error }

// finish commits the reservation.
func (p *publisher) finish(ctx context.Context) error {
	h := p.hold
	if p.hold = nil; h == nil {
		return nil
	}
	defer time.AfterFunc(slowCommit, func() {
		p.checkout.Logf("the cluster has not committed reservation %d yet; trying for %v", p.reserved.Reservation, client.DefaultPatience)
	}).Stop()
	_, err := h.Finish(ctx, client.CommitRequest{Ref: p.source, Reason: p.summary()}, client.ReleaseOptions{}, nil)
	return p.unlessCommitted(ctx, err)
}

// giveUp ends the run's part in the reservation after a step has failed, and returns the error for the user.
func (p *publisher) giveUp(ctx context.Context, failed error) error {
	err := failed
	if p.hold != nil {
		_, err = p.hold.Finish(ctx, client.CommitRequest{}, client.ReleaseOptions{Reuse: !p.keepsVersions}, failed)
	}
	if _, ok := errors.AsType[*endedError](failed); ok {
		return failed
	}
	if errors.Is(failed, errMovedOn) {
		return p.leaveToNewerCommit()
	}
	return err
}
