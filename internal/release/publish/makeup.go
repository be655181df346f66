package publish

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/internal/phrase"
	"github.com/tesd/tesd/internal/release/checkout"
	"github.com/tesd/tesd/internal/release/checkout/git"
	"github.com/tesd/tesd/internal/release/checkout/workspace"
	"github.com/tesd/tesd/internal/release/plan"
	"github.com/tesd/tesd/internal/release/publish/upload"
)

// This file makes up for a forgotten --upload. That an index lacks a version is not reason enough to upload it: a command
// may have sent the package elsewhere, or somebody may have withdrawn it. So tesd must know that nothing was uploaded.

// An uploadHistory says whether a finished release has had a package manager or a command.
type uploadHistory int

const (
	uploadsUnknown uploadHistory = iota
	hadUploads
	hadNoUploads
)

// uploadHistoryOf asks the cluster, the marks and the journal about a finished release.
func uploadHistoryOf(c *checkout.Checkout, s *situation, r *knownRelease) uploadHistory {
	if len(r.uploads) > 0 {
		return hadUploads
	}
	history := uploadsUnknown
	for _, mark := range s.marksOf(r) {
		if mark.HasUploads {
			return hadUploads
		}
		history = hadNoUploads
	}
	// A person can commit a release whose command has failed, but only tesd gives its command line as the reason.
	finishedByTesd := r.isReserved() && !r.isLegacy() && isPublish(r.reservation.Reason)
	if finishedByTesd || c.Journal().HadNoUpload(r.commit) {
		return hadNoUploads
	}
	return history
}

// finishedRelease returns the last committed release of HEAD, with whatever arguments, or nil.
func (s *situation) finishedRelease(headTree string) *knownRelease {
	history := &s.project.History
	for _, r := range slices.Backward(s.releases) {
		isOfHead := r.source == s.head() || r.hasWrittenHead(history)
		if isOfHead && r.status == statusCommitted && !r.isAmended(history, headTree) && r.isWrittenAndTagged(history) {
			return r
		}
	}
	return nil
}

// marksOf returns the marks of a release.
func (s *situation) marksOf(r *knownRelease) []plan.Trace {
	return slices.DeleteFunc(slices.Clone(s.project.Marks), func(mark plan.Trace) bool { return mark.Source != r.source || mark.Command != r.command })
}

// isReverted reports whether somebody has withdrawn a release, in the cluster or on the remote branch.
func (s *situation) isReverted(ctx context.Context, repo *git.Repo, r *knownRelease) (reverted bool, err error) {
	for p, v := range r.versions {
		reverted = reverted || p.Ledger.Get(v).Is(plan.Reverted)
	}
	if reverted || s.tip == "" {
		return reverted, nil
	}
	err = repo.Log(ctx, s.head()+".."+s.tip, -1, func(later git.Commit) {
		reverted = reverted || strings.Contains(later.Message, "reverts commit "+s.head())
	})
	return reverted, err
}

// managersToMakeUp returns the uploader of a run if it is to make up for a forgotten upload, and otherwise nil.
func managersToMakeUp(o Options, u uploader) *packageManagers {
	if managers, ok := u.(*packageManagers); ok && o.MakeUp {
		return managers
	}
	return nil
}

// A backlog is a release that was finished without an upload.
type backlog struct {
	*decision
	missing  []*upload.Package // what the indexes lack, or may lack in part
	scripted []*upload.Package // the packages with a command of their own, whose index tesd cannot ask
}

// findBacklog returns the release of HEAD if it was finished without an upload, and if an index may lack a part of it.
// Otherwise it returns nil.
func findBacklog(ctx context.Context, p planner, m *packageManagers, s *situation) (*backlog, error) {
	c := p.checkout
	if s.head() == "" {
		return nil, nil
	}
	r := s.finishedRelease(c.Repo.Tree(ctx, s.head()))
	if r == nil {
		return nil, nil
	}
	history := uploadHistoryOf(c, s, r)
	if history == hadUploads {
		return nil, nil
	}
	if reverted, err := s.isReverted(ctx, c.Repo, r); reverted || err != nil {
		return nil, err
	}
	d, err := p.decide(ctx, s.asRestoring(r))
	if err != nil {
		return nil, err
	}
	if err := m.openBatch(m.uploadsOf(d.Plan)); err != nil {
		return nil, err
	}
	b := &backlog{decision: d}
	unanswered := b.lookUp(ctx, m.batch, history)
	switch {
	case history == uploadsUnknown && b.missing != nil:
		return nil, plan.Conflictf("the index lacks %s, but tesd cannot tell whether this release has had an upload or a command, so nothing was uploaded.\n"+
			"Run the command in the clone that has made the release, or upload the packages from this commit without tesd.", phrase.List(b.missing))
	case history == uploadsUnknown && unanswered != nil: // probably the ordinary rerun of a job that has uploaded everything
		c.Logf("cannot tell whether this release was uploaded, so nothing is uploaded now: %v", unanswered)
		return nil, nil
	case unanswered != nil:
		return nil, plan.Conflictf("this commit was released without an upload, but tesd cannot tell what the index lacks, so nothing was uploaded.\n%v", unanswered)
	case history == uploadsUnknown, b.missing == nil && b.scripted == nil:
		return nil, nil
	case b.missing != nil:
		c.Logf("this commit was released without an upload; making up for that with %s", phrase.List(b.missing))
	}
	return b, nil
}

// lookUp fills in the lists of the backlog. Its error says which indexes have not answered.
func (b *backlog) lookUp(ctx context.Context, batch *upload.Batch, history uploadHistory) error {
	var errs []error
	for _, listing := range batch.LookUp(ctx) {
		switch p := listing.Package; {
		case p.Script != "":
			b.scripted = append(b.scripted, p)
		case listing.Err != nil:
			errs = append(errs, fmt.Errorf("%s: %w", p, listing.Err))
		case listing.Missing, history == hadNoUploads && slices.ContainsFunc(p.Artifacts, hasSeveralFiles):
			b.missing = append(b.missing, p)
		}
	}
	return errors.Join(errs...)
}

// hasSeveralFiles reports whether an index can list the version of an artifact although it lacks one of its files.
func hasSeveralFiles(a workspace.Artifact) bool { return a.Ecosystem == workspace.Python }

// leavesUploadsToMakeUp reports whether the run restores a release for whose uploads [attempt.makeUp] is responsible.
func (a *attempt) leavesUploadsToMakeUp() bool {
	d := a.decision
	return a.lateUploader != nil && d.state == stateRestoring && uploadHistoryOf(a.checkout, d.situation, d.earlier) != hadUploads
}

// makeUp uploads the backlog, if the run has had nothing else to upload.
func (a *attempt) makeUp(ctx context.Context) error {
	if a.lateUploader == nil || a.decision == nil {
		return nil
	}
	if len(a.decision.Releases) > 0 && !a.leavesUploadsToMakeUp() {
		return nil
	}
	if err := a.lock(ctx); err != nil {
		return err
	}
	defer a.unlock()
	s := a.situation
	if hasChangedClone := a.commit != "" || a.tagged != nil; hasChangedClone {
		var err error
		if s, err = a.planner.read(ctx, a.remote); err != nil {
			return err
		}
	}
	b, err := findBacklog(ctx, a.planner, a.lateUploader, s)
	if b == nil {
		return err
	}
	if b.missing != nil {
		if err := a.uploadBacklog(ctx, b); err != nil {
			return err
		}
	}
	if b.scripted != nil {
		return plan.Conflictf("this commit was released without an upload, but tesd cannot tell whether %s is published, because it has an upload command of its own.\n"+
			"If it is not, run that command yourself.", phrase.List(b.scripted))
	}
	return nil
}

// uploadBacklog builds and packs the whole release, because a package may need the build of another one, and uploads what
// is missing. It notes nothing until all of that is uploaded, so that the next run makes up for the rest.
func (a *attempt) uploadBacklog(ctx context.Context, b *backlog) error {
	c, m := a.checkout, a.lateUploader
	if err := errors.Join(c.RequireClean(ctx), m.Check(ctx, c.Root, b.Releases), m.batch.Check(ctx)); err != nil {
		return err
	}
	commands := unreserved(c, m, b.Plan)
	s := &stage{checkout: c}
	if _, err := s.build(ctx, commands, b.head()); err != nil {
		return errors.Join(err, s.undo(ctx))
	}
	var uploaded atomic.Int64
	err := m.batch.Each(ctx, func(p *upload.Package) error {
		if !slices.Contains(b.missing, p) {
			return nil
		}
		// An earlier attempt may have uploaded some of the files.
		err := m.send(ctx, p, commands.releaseOf(p), upload.Options{Rerun: true, Uncommitted: s.hasEdits(), Run: commands.runFor(p)})
		if err == nil {
			uploaded.Add(1)
		}
		return errors.Join(err, m.batch.Finish(ctx, p))
	})
	err = errors.Join(err, s.leave(ctx))
	if int(uploaded.Load()) == len(b.missing) { // even if a hook has failed afterwards
		a.noteBacklog(ctx, b)
	}
	return err
}

// noteBacklog tells the result, and all that [uploadHistoryOf] asks, that a release has had its uploads.
func (a *attempt) noteBacklog(ctx context.Context, b *backlog) {
	uploaded := b.Only(func(r *plan.Release) bool {
		return slices.ContainsFunc(b.missing, func(p *upload.Package) bool { return p.ID == r.EntityID })
	})
	a.hasMadeUp = true
	if len(a.decision.Releases) == 0 { // otherwise the run reports the versions as its own
		for _, r := range uploaded.Releases {
			a.completed = append(a.completed, Version{r.EntityID, r.NewVersion})
		}
	}
	errs := []error{a.ledger.addUploads(ctx, b.earlier, uploaded, a.uploader), a.checkout.Journal().NoteNoUpload("")}
	for _, mark := range b.marksOf(b.earlier) {
		mark.HasUploads = true
		errs = append(errs, a.delivery.sendMark(ctx, mark))
	}
	if err := errors.Join(errs...); err != nil {
		a.checkout.Logf("the packages are uploaded, but that cannot be recorded: %v", err)
	}
}

func (l *clusterLedger) addUploads(ctx context.Context, r *knownRelease, uploaded *plan.Plan, runner Runner) error {
	if !r.isReserved() || r.isLegacy() {
		return nil
	}
	progress := client.ProgressRequest{Commit: r.commit, Tree: r.tree}
	for _, own := range uploaded.Releases {
		command := commandDigest(r.reservation.TransactionID, runner.Command(own))
		progress.Uploads = append(progress.Uploads, client.Upload{EntityID: own.EntityID, Version: own.NewVersion, Command: command})
	}
	return l.client.ReportUploads(ctx, r.reservation, progress)
}
