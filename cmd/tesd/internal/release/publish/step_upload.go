package publish

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cmd/tesd/internal/release/history"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan"
	"github.com/tesd/tesd/cmd/tesd/internal/release/publish/upload"
	"github.com/tesd/tesd/internal/text/phrase"
)

// upload lets the uploader publish the release commit.
func (a *attempt) upload(ctx context.Context) error {
	defer a.unlock()
	if a.reservation.committedByOther.Load() {
		return a.stage.leave(ctx)
	}
	progress, err := a.progress(ctx)
	if err != nil {
		return err
	}
	t := &reservationTracker{decision: a.decision, reservation: a.reservation, uploader: a.uploader, progress: progress}
	u := uploads{releases: a.decision.Releases, tracker: t, uncommitted: a.stage.hasEdits()}

	// The command may call tesd, which needs the lock. But if the work tree has edits, it stays locked, because another run
	// would undo them.
	if !u.uncommitted {
		if err := a.stage.restorePlaceholders(ctx); err != nil {
			return err
		}
		a.unlock()
	}
	return errors.Join(a.uploader.upload(ctx, u), a.stage.leave(ctx))
}

// A reservationTracker is the [tracker] of a run that holds a lease. It keeps its record in the cluster, so that a rerun
// skips what is uploaded, and a later release tags it.
type reservationTracker struct {
	decision    *decision
	reservation *reservation
	uploader    uploader
	progress    client.ProgressRequest // without uploads
}

// track skips the upload if the same command has uploaded all the releases, or if a person has recorded them. Just before
// the upload, it renews the lease, so that no other release of the branch can start meanwhile.
func (t *reservationTracker) track(ctx context.Context, releases []*plan.Release, send sendFunc) error {
	r := t.reservation
	if earlier := t.decision.earlier; earlier != nil && t.hasUploaded(earlier.Digests, releases) {
		r.logf("skipping %s, which an earlier run has uploaded", phrase.List(releases))
		return nil
	}
	renew := r.confirm
	if t.uploader.takesTurns() {
		renew = r.awaitTurn
	}
	if err := renew(ctx); err != nil || r.committedByOther.Load() {
		return err
	}
	current, isPublished, err := t.refresh(ctx, releases)
	if err != nil {
		return err
	}
	if isPublished {
		r.logf("skipping %s, which is already published", phrase.List(releases))
		return nil
	}

	// If this run has lost its lease for a while, another run may have uploaded meanwhile.
	hasRejoined := r.lease.Rejoined()
	reserved := r.response
	reserved.Replayed = reserved.Replayed || hasRejoined
	err = send(Job{Reserved: &reserved, Releases: current}, t.decision.mayHaveUploaded() || hasRejoined)
	if err != nil && len(releases) == 1 { // the record of the failure can name the package
		return inStep("upload", releases[0].EntityID, err)
	} else if err != nil {
		return err
	}
	return r.report(ctx, t.reportOf(releases))
}

// reportOf returns the report that some releases are uploaded. It leaves out a version that a person has recorded, because
// the reservation lacks it.
func (t *reservationTracker) reportOf(releases []*plan.Release) client.ProgressRequest {
	progress := t.progress
	for _, r := range releases {
		if !r.Base.History.Get(r.New).IsRecorded() {
			progress.Uploads = append(progress.Uploads, client.Upload{EntityID: r.EntityID, Version: r.NewVersion, Command: t.digestOf(r)})
		}
	}
	return progress
}

func (t *reservationTracker) digestOf(r *plan.Release) string {
	return commandDigest(t.reservation.response.TransactionID, commandOf(t.uploader, r))
}

// commandDigest hides a command, which can contain secrets. The salt is the id of the reservation.
func commandDigest(reservationID, command string) string {
	mac := hmac.New(sha256.New, []byte(reservationID))
	mac.Write([]byte(command))
	return fmt.Sprintf("%x", mac.Sum(nil))
}

// hasUploaded reports whether the commands of this run are those that have uploaded all the releases. Another command
// may have sent them to another index.
func (t *reservationTracker) hasUploaded(digests map[string]string, releases []*plan.Release) bool {
	return !slices.ContainsFunc(releases, func(r *plan.Release) bool { return digests[r.EntityID] != t.digestOf(r) })
}

// refresh reads the cluster again, because earlier uploads can have taken long. It returns copies of the releases whose
// fields Current and Backport are up to date, and reports whether others have published all of them since the plan.
// The plan's view is no substitute, because an outdated Backport would move "latest" back.
func (t *reservationTracker) refresh(ctx context.Context, releases []*plan.Release) (current []*plan.Release, isPublished bool, _ error) {
	now, err := t.reservation.registry.readAgain(ctx, releases)
	if err != nil {
		return nil, false, err
	}
	allReleased, allUploaded := true, true
	for _, r := range releases {
		current = append(current, r.AsOf(now))
		a := now.Histories[r.EntityID].Get(r.New)
		allReleased = allReleased && a.Is(plan.Released)
		allUploaded = allUploaded && a != nil && a.Uploaded
	}
	if allReleased || !allUploaded { // a released version counts as published, whoever has uploaded it
		return current, allReleased, nil
	}
	// A concurrent run has uploaded them, which counts only if it has the same command.
	progress, err := t.reservation.progress(ctx)
	if err != nil {
		return nil, false, err
	}
	return current, t.hasUploaded(history.DigestsOf(progress), releases), nil
}

// checkCommand returns an error if another run has committed the release without running this run's command. The user
// would otherwise believe that the command has published the packages.
func (a *attempt) checkCommand(ctx context.Context) error {
	r := a.reservation
	if !r.committedByOther.Load() || !r.hasClaim || a.restoresWithoutUploads() {
		return nil
	}
	now, err := r.registry.client.Reservation(ctx, r.number())
	if err != nil {
		return err
	}
	uploads := history.DigestsOf(now.Release)
	for _, own := range a.decision.released().Releases {
		command := commandOf(a.uploader, own)
		reported, isReported := uploads[own.EntityID]
		// If only some packages lack a report, a person has finished those. If all do, no command has run.
		wasFinishedByHand := !isReported && len(uploads) > 0
		if command == "" || reported == commandDigest(r.response.TransactionID, command) || wasFinishedByHand {
			continue
		}
		return plan.Conflictf("%s was published with another command (%s). Its commit and tags are restored, but this command did not run.\n"+
			"If the packages are missing from their index, upload them from this commit without tesd, or release a new version.\n%s.",
			own, originOf(now), upload.DistTagAdvice)
	}
	return nil
}
