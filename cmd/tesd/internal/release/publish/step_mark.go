package publish

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/tesd/tesd/cmd/tesd/internal/release/git"
	"github.com/tesd/tesd/cmd/tesd/internal/release/history"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan"
)

// A mark is a git ref that tells jobs without the cluster what the commit and the tags of a release cannot. A run writes it
// up to twice, and package history reads it:
//
//	when              if                                                 it says
//
//	before uploading  the release has no commit, or has uploads          these versions are used
//	                  it has a pre-release, but gets no tags             the same, even after a squash of its branch
//	                  it has uploads, but gets no tags                   also that the uploads have started
//	afterwards        no tags show the end, or they would mislead        that the release is finished
//
// Without a push, the first mark is left out if a release commit already says the same; see [localDelivery.sendMark].

// markStart leaves a trace of the release in git before the first upload, so that no later job takes its versions. A
// release commit is such a trace too, but a force-push can remove it.
//
// A remote may refuse refs that it does not know. That is only a warning, unless nothing else would show that the versions
// are used. The release then gets an empty commit. If it cannot have one, it goes on only after a known kind of refusal,
// because a rerun would be refused too. Any other failure ends the run, because a rerun may succeed.
func (a *attempt) markStart(ctx context.Context) error {
	d := a.decision
	hasCommit := a.commit != d.source()
	uploads := hasUploads(a.uploader, d.Plan)
	// Without uploads, no index keeps a version whose commit is removed. But a squash keeps a pre-release in the files, and
	// without a tag it would look raised by hand.
	hasPrerelease := slices.ContainsFunc(d.Releases, func(r *plan.Release) bool { return r.New.IsPrerelease() })
	commitSuffices := hasCommit && !uploads && (d.createsTags() || !hasPrerelease)
	if a.reservation.committedByOther.Load() || commitSuffices {
		return nil
	}
	outcome := ""
	if uploads && !d.createsTags() { // no missing tag would show that the uploads have failed
		outcome = plan.Started
	}
	err := a.stage.hideEdits(ctx, func() error { return a.delivery.sendMark(ctx, a.trace(outcome)) })
	if err == nil || ctx.Err() != nil {
		return ctx.Err()
	}
	isOnlyRecord := !hasCommit && uploads && !a.allocator.isDurable()
	if isOnlyRecord && a.work.edits.Optional {
		return a.commitInsteadOfMark(ctx, err)
	}
	if isOnlyRecord && !errors.Is(err, git.ErrRefused) {
		return fmt.Errorf("cannot mark this release, so this run uploads nothing: %w", err)
	}
	a.checkout.Warnf("cannot mark this release, so a job without the cluster may not know that its versions are used: %v", err)
	return nil
}

// commitInsteadOfMark delivers an empty release commit as the trace of a release whose mark the remote has refused.
func (a *attempt) commitInsteadOfMark(ctx context.Context, refusal error) (err error) {
	c, r := a.checkout, a.reservation
	c.Logf("cannot mark this release, so it gets an empty commit: %v", refusal)
	if a.commit, err = c.Repo.At(r.date()).CommitNothing(ctx, c.CommitMessage(a.decision.Plan, r.number())); err != nil {
		return err
	}
	if err := a.stage.followHead(ctx); err != nil {
		return err
	}
	return a.sendCommit(ctx)
}

// markEnd says in the mark that the release is finished, and whether this run has had uploads. A new release without
// uploads may have no mark, so the undo log of the clone notes that instead. A failure is only a warning, because the versions
// are released by now.
func (a *attempt) markEnd(ctx context.Context) error {
	d := a.decision
	if d.state == history.StateNew && !hasUploads(a.uploader, d.Plan) {
		a.checkout.UndoLog().NoteNoUpload(a.commit) // without the note, a later --upload says that it cannot tell
	}
	if !d.needsEndMark(a.uploader) {
		return nil
	}
	if err := a.delivery.sendMark(context.WithoutCancel(ctx), a.trace(plan.Finished)); err != nil {
		a.checkout.Warnf("cannot mark this release as finished, so a later job may release its packages again: %v", err)
	}
	return nil
}

// needsEndMark reports whether later jobs need a mark to learn how the release has ended. Usually its tags tell them.
func (d *decision) needsEndMark(u uploader) bool {
	uploadsWithoutTags := hasUploads(u, d.Plan) && !d.createsTags()
	switch d.state {
	case history.StateNew:
		return uploadsWithoutTags
	case history.StateContinued:
		clusterMayHaveFailure := d.earlier.IsOnlyInGit() // a cluster that this run does not see would never learn of the end
		markMaySayStarted := !d.createsTags()
		markMaySayUploaded := d.dropsUploads(u) // which would prevent a late upload
		return clusterMayHaveFailure || markMaySayStarted || markMaySayUploaded
	case history.StateRestoring:
		// This run has uploaded nothing, so it can only pass on that the cluster has all uploads.
		lacksUpload := func(r *plan.Release) bool { return commandOf(u, r) != "" && !d.earlier.IsUploaded(r.Base.Package) }
		return uploadsWithoutTags && !slices.ContainsFunc(d.Releases, lacksUpload)
	}
	return false
}

// createsTags reports whether at least one of the released packages gets a tag.
func (d *decision) createsTags() bool {
	return slices.ContainsFunc(d.released().Releases, func(r *plan.Release) bool { return r.Tag() != "" })
}

// trace returns what the mark of the release says.
func (a *attempt) trace(outcome string) plan.Trace {
	d, r := a.decision, a.reservation
	return plan.Trace{
		Commit: a.commit, Source: d.source(), Command: d.arguments.Command,
		Reservation: r.number(), Time: r.date().Unix(), Versions: d.Names(), Outcome: outcome,
		HasUploads: hasUploads(a.uploader, d.Plan), RanWithoutRecord: d.earlier.IsOnlyInGit(),
	}
}
