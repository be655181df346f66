package publish

import (
	"context"
	"time"

	"github.com/tesd/tesd/cmd/tesd/internal/release/checkout"
	"github.com/tesd/tesd/cmd/tesd/internal/release/git"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan"
)

// A delivery is the way in which a release reaches the remote repository. It is a [localDelivery], a [pushDelivery] or a
// [mergedDelivery].
type delivery interface {
	// fetch brings the clone up to date with the remote, and returns what the remote has. It can return nil.
	fetch(ctx context.Context) (*git.Remote, error)

	// reachesRemote reports whether the remote gets the commit and the tags without the help of the user.
	reachesRemote() bool

	// decide returns what the run releases. Its error is [errDone] if that is up to the job of another commit.
	decide(ctx context.Context, p planner, s *situation) (*decision, error)

	// edits returns the files of the release commit. date is that of the new entries in the changelogs.
	edits(ctx context.Context, d *decision, date time.Time) (checkout.Edits, error)

	// check returns an error if the delivery is certain to fail.
	check(ctx context.Context) error

	// findCommit returns the commit that an earlier run of the release has delivered, or "".
	findCommit(ctx context.Context, d *decision) (string, error)

	// sendCommit delivers a release commit, and returns the one to release. That differs if another run was faster.
	sendCommit(ctx context.Context, d *decision, r *reservation, commit string) (string, error)

	// sendFinished delivers the commit of a finished release, if the remote branch lacks it and can still take it.
	sendFinished(ctx context.Context, commit string) error

	// checkNotLost asks the remote again, and returns an error if its branch has lost a commit of HEAD.
	checkNotLost(ctx context.Context) error

	// sendMark tells later runs that the uploads of a release have started, or how they have ended.
	sendMark(ctx context.Context, t plan.Trace) error

	// sendTags delivers the tags of one commit, and reports whether the remote or the forge lacked any of them.
	sendTags(ctx context.Context, tags []checkout.TaggedVersion) (changed bool, err error)
}

// A localDelivery leaves the commit and the tags in the clone, for the user to push.
type localDelivery struct{ checkout *checkout.Checkout }

func (localDelivery) fetch(context.Context) (*git.Remote, error)            { return nil, nil }
func (localDelivery) reachesRemote() bool                                   { return false }
func (localDelivery) check(context.Context) error                           { return nil }
func (localDelivery) sendFinished(context.Context, string) error            { return nil }
func (localDelivery) checkNotLost(context.Context) error                    { return nil }
func (localDelivery) findCommit(context.Context, *decision) (string, error) { return "", nil }

func (localDelivery) decide(ctx context.Context, p planner, s *situation) (*decision, error) {
	return p.decide(ctx, s)
}

// needsReleaseCommit is false if there is nothing to release, or if an earlier run has made HEAD the commit to release.
func (d *decision) needsReleaseCommit() bool {
	headIsReleaseCommit := d.head() != d.source() || d.releasesSource()
	return len(d.Releases) > 0 && !headIsReleaseCommit
}

// edits returns the files of the release commit.
func (local localDelivery) edits(ctx context.Context, d *decision, date time.Time) (checkout.Edits, error) {
	if !d.needsReleaseCommit() {
		return checkout.Edits{}, nil
	}
	return local.checkout.Edits(ctx, d.Plan, plan.ForCommit, date)
}

func (localDelivery) sendCommit(_ context.Context, _ *decision, _ *reservation, commit string) (string, error) {
	return commit, nil
}

// sendMark writes the mark in the clone. A release commit already shows which versions are used, so it gets a mark only
// to state an outcome. Otherwise the versions would stay in use after the user has reset the unpushed commit.
func (local localDelivery) sendMark(ctx context.Context, t plan.Trace) error {
	if isReleaseCommit := t.Commit != t.Source; isReleaseCommit && t.Outcome == "" {
		return nil
	}
	return local.checkout.Mark(ctx, t)
}

func (localDelivery) sendTags(context.Context, []checkout.TaggedVersion) (bool, error) {
	return false, nil
}
