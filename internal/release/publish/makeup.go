package publish

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/internal/phrase"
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
func (a *attempt) uploadHistoryOf(s *situation, r *knownRelease) uploadHistory {
	if len(r.uploads) > 0 {
		return hadUploads
	}
	history := uploadsUnknown
	for _, mark := range s.project.Marks {
		if mark.Source != r.source || mark.Command != r.command {
			continue
		}
		if mark.HasUploads {
			return hadUploads
		}
		history = hadNoUploads
	}
	// A person can commit a release whose command has failed, but only tesd gives its command line as the reason.
	finishedByTesd := r.isReserved() && !r.isLegacy() && isPublish(r.reservation.Reason)
	if finishedByTesd || a.checkout.Journal().IsBareRelease(r.commit) {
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

// makeUp uploads what the indexes lack of the release of HEAD, if the run has had nothing else to upload.
func (a *attempt) makeUp(ctx context.Context) error {
	managers, ok := a.uploader.(*packageManagers)
	if d := a.decision; !ok || !a.makesUp || d == nil || len(d.Releases) > 0 && d.state != stateRestoring {
		return nil
	}
	if err := a.lock(ctx); err != nil {
		return err
	}
	defer a.unlock()
	s, err := a.situationOfHead(ctx)
	if err != nil || s.head() == "" {
		return err
	}
	r := s.finishedRelease(a.checkout.Repo.Tree(ctx, s.head()))
	if r == nil || r.isReverted() {
		return nil
	}
	history := a.uploadHistoryOf(s, r)
	if history == hadUploads {
		return nil
	}
	d, err := a.planner.decide(ctx, s.asRestoring(r))
	if err != nil {
		return err
	}
	missing, unknown, err := managers.lookUp(ctx, d.Plan)
	switch {
	case err != nil:
		return err
	case history == uploadsUnknown && missing != nil:
		return plan.Conflictf("the index lacks %s, but tesd cannot tell whether a command has published this release, so nothing was uploaded.\n"+
			"Run the command in the clone that has made the release, or upload the packages from this commit without tesd.", phrase.List(missing))
	case history == uploadsUnknown:
		return nil
	case unknown != nil:
		return plan.Conflictf("this commit was released without an upload, but tesd cannot tell what the index lacks, so nothing was uploaded.\n"+
			"%s\nRun the command again once the index answers, or upload the packages from this commit without tesd.", strings.Join(unknown, "\n"))
	case missing == nil:
		return nil
	}
	return a.uploadMissing(ctx, managers, d, missing)
}

// situationOfHead returns the situation of the attempt, or reads it again if the attempt has moved HEAD or created tags.
func (a *attempt) situationOfHead(ctx context.Context) (*situation, error) {
	if a.commit == "" && a.tagged == nil {
		return a.situation, nil
	}
	return a.planner.read(ctx, a.remote)
}

// isReverted reports whether somebody has withdrawn a version of the release.
func (r *knownRelease) isReverted() bool {
	for p, v := range r.versions {
		if p.Ledger.Get(v).Is(plan.Reverted) {
			return true
		}
	}
	return false
}

// uploadMissing builds and packs a finished release, and uploads some of its packages.
func (a *attempt) uploadMissing(ctx context.Context, m *packageManagers, d *decision, missing []*upload.Package) error {
	c := a.checkout
	if err := errors.Join(c.RequireClean(ctx), m.Check(ctx, c.Root, d.Releases), m.batch.Check(ctx)); err != nil {
		return err
	}
	c.Logf("this commit was released without an upload, so the index lacks %s", phrase.List(missing))
	commands := unreserved(c, m, d.Plan)
	s := &stage{journal: commands.journal}
	err := s.enter(commands, d.head(), nil)
	if err == nil {
		_, err = commands.buildAndPack(ctx, m, s.hasEdits())
	}
	if err != nil {
		return errors.Join(err, s.undo(ctx))
	}
	uploaded := d.Only(func(r *plan.Release) bool {
		return slices.ContainsFunc(missing, func(p *upload.Package) bool { return p.ID == r.EntityID })
	})
	err = m.batch.Each(ctx, func(p *upload.Package) error {
		i := slices.IndexFunc(uploaded.Releases, func(r *plan.Release) bool { return r.EntityID == p.ID })
		if i < 0 {
			return nil
		}
		return m.send(ctx, p, upload.Options{Backport: uploaded.Releases[i].Backport, Uncommitted: s.hasEdits(), Run: commands.runFor(p)})
	})
	if err = errors.Join(err, s.leave(ctx)); err != nil {
		return err // the cluster learns nothing yet, so that the next run makes up for the rest
	}
	a.hasMadeUp = true
	for _, r := range uploaded.Releases {
		if len(a.decision.Releases) == 0 { // otherwise the run reports the versions as its own
			a.completed = append(a.completed, Version{r.EntityID, r.NewVersion})
		}
	}
	if err := a.ledger.addUploads(ctx, d.earlier, uploaded, m); err != nil {
		c.Logf("the packages are uploaded, but the cluster does not know that: %v", err)
	}
	return nil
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
