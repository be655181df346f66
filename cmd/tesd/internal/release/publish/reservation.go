package publish

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cmd/tesd/internal/release/history"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan"
	"github.com/tesd/tesd/internal/wire"
)

// slowCommit is how long a run tries to commit its reservation before it says so.
const slowCommit = 5 * time.Second

// A reservation has the versions of a run. Its methods are safe for concurrent uploads.
type reservation struct {
	registry *registry
	logf     func(format string, args ...any)
	response client.ReserveResponse
	hasClaim bool // the cluster keeps its tree and its uploads

	lease         *client.Run // nil if the release was over before this run, and after finish
	keepsVersions bool        // somebody may have seen the versions, so a failure no longer frees them

	// committedByOther is set if another run has committed the reservation, before this one or meanwhile. This run then uploads
	// nothing more, and goes on to the tags.
	committedByOther atomic.Bool
}

func (r *reservation) number() uint64 { return r.response.Reservation }

// date returns the date for the changelogs, the commit and the tags, so that all runs create the same objects.
func (r *reservation) date() time.Time { return time.UnixMilli(r.response.Timestamp) }

// progress reads what the runs have reported by now. It is empty without a claim.
func (r *reservation) progress(ctx context.Context) (*client.ReleaseState, error) {
	if !r.hasClaim {
		return &client.ReleaseState{}, nil
	}
	now, err := r.registry.client.VerifyReservation(ctx, r.number(), r.response.TransactionID)
	if err != nil {
		return nil, err
	}
	return now.Release, nil
}

// confirm renews the lease, so that no other release of the branch can start before the next step ends.
func (r *reservation) confirm(ctx context.Context) error {
	if r.committedByOther.Load() {
		return nil
	}
	return r.explainEnd(ctx, r.lease.Confirm(ctx))
}

// awaitTurn waits while another run of the release has an older lease, so that only one of them uploads. A run whose
// lease has expired is last in line when it joins again.
func (r *reservation) awaitTurn(ctx context.Context) error {
	for pause := minPoll; ; pause = min(2*pause, maxPoll) {
		if err := r.confirm(ctx); err != nil || r.committedByOther.Load() {
			return err
		}
		if first, err := r.lease.IsFirst(ctx); first || err != nil {
			return err
		}
		r.logf("waiting for the run that is uploading reservation %d; if that job has died, its lease will expire", r.number())
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(pause):
		}
	}
}

// report tells the cluster the tree of the release, and uploads if there are any. An upload is reported even if the release
// has ended meanwhile, because the index has the package either way.
func (r *reservation) report(ctx context.Context, progress client.ProgressRequest) error {
	if r.committedByOther.Load() && progress.Uploads == nil {
		return nil
	}
	return r.explainEnd(ctx, r.lease.Report(ctx, progress))
}

// explainEnd replaces the error "the reservation has ended" with its cause, and returns any other error as it is. It
// returns nil if a concurrent run has committed the reservation, because this run can then go on to the tags.
func (r *reservation) explainEnd(ctx context.Context, err error) error {
	if !wire.HasCode(err, client.CodeReservationEnded) {
		return err
	}
	now, readErr := r.registry.client.Reservation(ctx, r.number())
	switch {
	case readErr != nil:
		return err
	case now.State == history.ReservationCommitted:
		r.committedByOther.Store(true)
		r.logf("a concurrent run has released reservation %d", r.number())
		return nil
	case now.Release != nil && now.Release.SupersededBy != 0:
		return &finalError{plan.Conflictf("this run has lost its lease, and reservation %d has superseded reservation %d.\n"+
			"That release includes what this one has not finished.", now.Release.SupersededBy, r.number())}
	}
	return &finalError{plan.Conflictf("somebody has freed the versions of reservation %d. Record those that are published, and run the command again.", r.number())}
}

// A finalError says why a rerun would not help. It reaches the user without the usual advice to retry.
type finalError struct{ error }

func (e *finalError) Unwrap() error { return e.error }

// finish commits the reservation, so that its versions count as released. A restoring run has no lease, and nothing to commit.
func (r *reservation) finish(ctx context.Context, d *decision) error {
	lease := r.lease
	if lease == nil {
		return nil
	}
	r.lease = nil // so that giveUp does not end it a second time
	defer time.AfterFunc(slowCommit, func() {
		r.logf("the cluster has not committed reservation %d yet; trying for %v", r.number(), client.DefaultPatience)
	}).Stop()
	_, err := lease.Finish(ctx, client.CommitRequest{Ref: d.source(), Reason: d.summary()}, client.ReleaseOptions{}, nil)
	return r.explainEnd(ctx, err)
}

// giveUp ends the run's lease after a step has failed, and frees the versions if nobody can have seen them. It returns
// the error for the user: a [*client.ReleaseError], which advises a rerun, unless the failure is a [finalError].
func (r *reservation) giveUp(ctx context.Context, step string, failed error) error {
	if r.lease == nil {
		return failed
	}
	if !errors.Is(failed, errDone) { // otherwise nothing has failed, and another job takes over
		failed = inStep(step, "", failed)
	}
	reported := failed
	if !r.keepsVersions { // no upload has started, so even a run that was interrupted frees its versions
		ctx = context.WithoutCancel(ctx)
		reported = harmlessError{failed}
	}
	_, err := r.lease.Finish(ctx, client.CommitRequest{}, client.ReleaseOptions{Reuse: !r.keepsVersions}, reported)
	if e, ok := errors.AsType[*client.ReleaseError](err); ok {
		e.Err = failed // without the harmlessError
	}
	if _, ok := errors.AsType[*finalError](failed); ok {
		return failed
	}
	return err
}

// A harmlessError hides from [errors.Is] that a run was interrupted, which the client would take for a possible upload.
type harmlessError struct{ error }

func (e harmlessError) As(target any) bool { return errors.As(e.error, target) }

// inStep wraps an error with the step and the package (or "") that the cluster stores for a failed release. An error
// that already names a step keeps that one, which is the more precise.
func inStep(step, id string, err error) error {
	if _, ok := errors.AsType[*client.StepError](err); ok || err == nil {
		return err
	}
	return &client.StepError{Step: step, EntityID: id, Err: err}
}
