package publish

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cmd/tesd/internal/release/history"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan"
	"github.com/tesd/tesd/cmd/tesd/internal/release/publish/upload"
	"github.com/tesd/tesd/cmd/tesd/internal/release/workspace"
	"github.com/tesd/tesd/internal/text/phrase"
)

// A lateUpload makes up for a forgotten --upload. It uploads the finished release of HEAD, and needs no reservation,
// because the versions and their contents are fixed by then. [history.Release.Uploads] says whether an upload was forgotten.
type lateUpload struct {
	release  *history.Release
	plan     *plan.Plan        // with the versions of the release
	missing  []*upload.Package // what the indexes lack, or may lack in part
	scripted []*upload.Package // the packages with a command of their own, whose index tesd cannot ask
}

// A lateError is the failure of a late upload. The release itself is complete, so the run still has a result.
type lateError struct{ error }

func (e *lateError) Unwrap() error { return e.error }

// uploadLate is the last step. It makes a late upload if the run has had no uploads of its own. That is so if it had
// nothing to release, or has only restored a release that lacks its uploads.
func (a *attempt) uploadLate(ctx context.Context) error {
	if a.lateUploader == nil || a.decision == nil {
		return nil
	}
	if hadOwnUploads := len(a.decision.Releases) > 0 && !a.restoresWithoutUploads(); hadOwnUploads {
		return nil
	}
	if err := a.findAndUploadLate(ctx); err != nil {
		return &lateError{err}
	}
	return nil
}

// restoresWithoutUploads reports whether the run restores a release that its last step may upload late.
func (a *attempt) restoresWithoutUploads() bool {
	d := a.decision
	if a.lateUploader == nil || d.state != history.StateRestoring {
		return false
	}
	return d.earlier.Uploads(historyUploader(a.uploader)) != history.UploadsDone
}

// findAndUploadLate uploads what the indexes lack of the finished release of HEAD. It returns an error for packages
// with an upload command of their own, because tesd cannot ask their index whether they are published.
func (a *attempt) findAndUploadLate(ctx context.Context) error {
	a.unlock() // only some of the earlier steps keep the lock
	if err := a.lock(ctx); err != nil {
		return err
	}
	defer a.unlock()
	s := a.situation
	if hasChangedClone := a.commit != "" || a.tagged != nil; hasChangedClone { // the release of HEAD may be finished only now
		found, err := a.planner.read(ctx, a.remote)
		if err != nil {
			return err
		}
		s = found.next()
	}
	late, err := a.findLateUpload(ctx, a.planner, s)
	if late == nil {
		return err
	}
	if late.missing != nil {
		if err := a.sendLate(ctx, s.findings, late); err != nil {
			return err
		}
	}
	return late.scriptedError()
}

// scriptedError returns the error for the packages with an upload command of their own, or nil if there are none.
func (late *lateUpload) scriptedError() error {
	if late.scripted == nil {
		return nil
	}
	return plan.Conflictf("this commit was released without an upload, but tesd cannot tell whether %s is published, because it has an upload command of its own.\n"+
		"If it is not, run that command yourself.\n%s.", phrase.List(late.scripted), upload.DistTagAdvice)
}

// findLateUpload returns what is left to upload of the release of HEAD, if that was finished without an upload and is neither
// withdrawn nor canceled. Otherwise it returns nil. If tesd cannot be sure, it uploads nothing, and says so if something may
// be missing.
func (t tools) findLateUpload(ctx context.Context, p planner, s *situation) (*lateUpload, error) {
	c, m, r := p.checkout, t.lateUploader, s.history.Finished
	if m == nil || r == nil {
		return nil, nil
	}
	known := r.Uploads(historyUploader(m))
	if known == history.UploadsDone || r.IsWithdrawn() || s.history.Canceled != "" {
		return nil, nil
	}
	// The warnings of this plan are not printed, because they are about versions that are released by now.
	request := plan.Request{
		Arguments: plan.Arguments{Command: r.Command}, Pinned: r.Versions, Now: p.now,
		ExpectsUploads: true, Unchecked: p.unchecked,
	}
	made, err := c.MakePlan(ctx, s.project, request)
	if err != nil {
		return nil, err
	}
	if err := m.open(ctx, t.newChecker(made, upload.State{Phase: upload.Released})); err != nil {
		return nil, err
	}
	late := &lateUpload{release: r, plan: made}
	for _, p := range m.batch.Packages {
		p.SkipsUpload = r.IsUploaded(s.project.Package(p.ID))
	}
	unanswered := m.batch.Locate(ctx)
	if unanswered == nil {
		unanswered = late.addListings(m.batch.LookUp(ctx), known)
	} else if known != history.UploadsUnknown {
		return nil, unanswered
	}
	if known == history.UploadsUnknown {
		if late.missing != nil {
			return nil, plan.Conflictf("the index lacks %s, but tesd cannot tell whether this release has had an upload or a command, so nothing was uploaded.\n"+
				"Run the command in the clone that has made the release, or upload the packages from this commit without tesd.\n%s.",
				phrase.List(late.missing), upload.DistTagAdvice)
		}
		if unanswered != nil { // probably the ordinary rerun of a job that has uploaded everything
			c.Warnf("cannot tell whether this release was uploaded, so nothing is uploaded now: %v", unanswered)
		}
		return nil, nil
	}
	switch {
	case unanswered != nil:
		return nil, plan.Conflictf("this commit was released without an upload, but tesd cannot tell what the index lacks, so nothing was uploaded.\n%v", unanswered)
	case late.missing != nil:
		c.Logf("this commit was released without an upload; making up for that with %s", phrase.List(late.missing))
	case late.scripted == nil:
		return nil, nil
	}
	return late, nil
}

// addListings fills late.missing and late.scripted from the answers of the indexes. Its error says which gave none.
func (late *lateUpload) addListings(listings []upload.Listing, known history.Uploads) error {
	// A Python index lists a version as soon as it has one of its files, so its answer does not show that all have arrived.
	hasSeveralFiles := func(a workspace.Artifact) bool { return a.Ecosystem == workspace.Python }
	var unanswered []error
	for _, listing := range listings {
		p := listing.Package
		mayLackFiles := known == history.UploadsForgotten && slices.ContainsFunc(p.Artifacts, hasSeveralFiles)
		switch {
		case p.SkipsUpload: // if the index lacks it, somebody has removed it on purpose
		case p.Script != "":
			late.scripted = append(late.scripted, p)
		case listing.Err != nil:
			unanswered = append(unanswered, fmt.Errorf("%s: %w", p, listing.Err))
		case listing.Missing, mayLackFiles:
			late.missing = append(late.missing, p)
		}
	}
	return errors.Join(unanswered...)
}

// checkLateUpload returns an error if a late upload is certain to fail, or if npm would misread it.
func (t tools) checkLateUpload(ctx context.Context, late *lateUpload) error {
	if err := late.checkFiles(); err != nil {
		return err
	}
	for _, r := range late.plan.Releases {
		isMissing := slices.ContainsFunc(late.missing, func(p *upload.Package) bool { return p.ID == r.EntityID })
		if isMissing && r.Misread != nil {
			return r.Misread
		}
	}
	if err := t.checkReleases(ctx, late.plan.Releases); err != nil {
		return err
	}
	// What the index has must still prove to be this release's, if a missing package needs it.
	var needed []string
	for _, p := range slices.Backward(t.lateUploader.batch.Packages) {
		matters := slices.Contains(late.missing, p) || slices.Contains(needed, p.ID)
		if matters {
			needed = append(needed, p.Needs...)
		}
		p.SkipsUpload = p.SkipsUpload || !matters
	}
	return t.lateUploader.checker.checkBeforeBuild(ctx)
}

// sendLate builds and packs the whole release, because a package may need the build of another one, and uploads what is
// missing.
func (a *attempt) sendLate(ctx context.Context, found *findings, late *lateUpload) error {
	leftovers, err := a.checkout.RequireCleanExcept(ctx, found.isLeftover)
	if err != nil {
		return err
	}
	if err := a.checkLateUpload(ctx, late); err != nil {
		return err
	}
	commands := a.unreserved(late.plan)
	commands.source = late.release.Source
	s := &stage{checkout: a.checkout, aside: leftovers}
	if _, err = s.build(ctx, commands, found.head()); err == nil {
		err = a.delivery.checkNotLost(ctx)
	}
	if err != nil {
		return errors.Join(err, s.undo(ctx))
	}
	t := &lateTracker{run: a.run, late: late, reserved: commands.reserved}
	err = a.uploader.upload(ctx, uploads{releases: late.plan.Releases, tracker: t, uncommitted: s.hasEdits()})
	err = errors.Join(err, s.leave(ctx))
	if int(t.uploaded.Load()) == len(late.missing) { // even if a hook has failed afterwards
		a.noteLateUpload(ctx, late)
	}
	return err
}

// A lateTracker is the [tracker] of a late upload.
type lateTracker struct {
	run      *run
	late     *lateUpload
	reserved *client.ReserveResponse
	uploaded atomic.Int64
}

// track uploads a package if its index lacks it. The release is committed, so it is only a warning if the cluster does not
// take the report.
func (t *lateTracker) track(ctx context.Context, releases []*plan.Release, send sendFunc) error {
	r := releases[0] // package managers upload one at a time
	if !slices.ContainsFunc(t.late.missing, func(p *upload.Package) bool { return p.ID == r.EntityID }) {
		return nil
	}
	const isRerun = true // an earlier late upload may have sent some of the files
	if err := send(Job{Reserved: t.reserved, Releases: releases}, isRerun); err != nil {
		return err
	}
	t.uploaded.Add(1)
	if err := t.run.allocator.addUpload(ctx, t.late.release, r, commandOf(t.run.uploader, r)); err != nil {
		t.run.checkout.Warnf("%s is uploaded, but the cluster has not recorded that: %v", r, err)
	}
	return nil
}

// noteLateUpload notes in the result, the undo log and the marks that a release has now had its uploads, so that the next
// run does not upload it again.
func (a *attempt) noteLateUpload(ctx context.Context, late *lateUpload) {
	a.uploadedLate = late.plan
	if isRestored := len(a.decision.Releases) > 0; !isRestored { // otherwise the result has the versions anyway
		for _, r := range late.plan.Releases {
			if v := (Version{r.EntityID, r.NewVersion}); !slices.Contains(a.completed, v) {
				a.completed = append(a.completed, v)
			}
		}
	}
	errs := []error{a.checkout.UndoLog().NoteNoUpload("")}
	for _, mark := range late.release.Marks {
		mark.Outcome = plan.Finished
		mark.HasUploads = true
		errs = append(errs, a.delivery.sendMark(ctx, mark))
	}
	if err := errors.Join(errs...); err != nil {
		a.checkout.Warnf("the packages are uploaded, but git has not recorded that: %v", err)
	}
}
