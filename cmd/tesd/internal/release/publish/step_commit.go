package publish

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cmd/tesd/internal/release/checkout"
	"github.com/tesd/tesd/cmd/tesd/internal/release/git"
	"github.com/tesd/tesd/cmd/tesd/internal/release/history"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan"
	"github.com/tesd/tesd/internal/text/phrase"
	"github.com/tesd/tesd/internal/wire"
)

// makeCommit makes HEAD the commit that is released. It prefers the commit of an earlier run, and otherwise makes one if a
// file changes. A rerun must arrive at the tree from which the earlier run has uploaded.
func (a *attempt) makeCommit(ctx context.Context) error {
	d := a.decision
	existing, err := a.existingCommit(ctx)
	switch {
	case err != nil:
		return err
	case existing != "":
		err = a.moveTo(ctx, existing)
	case a.work.edits.Needed:
		err = a.buildCommit(ctx)
	default:
		a.commit, err = d.head(), checkPrepared(ctx, a.checkout.Repo, d)
	}
	if err != nil || d.state == history.StateNew {
		return err
	}
	return a.checkTree(ctx, cmp.Or(d.earlier.Commit, d.source()), d.earlier.Tree)
}

// existingCommit returns the release commit that an earlier run has made, so that a rerun tags the same commit. The remote
// branch decides, or else a tag, or else the cluster. The result is "" if the run is to stay on HEAD or make its own commit.
func (a *attempt) existingCommit(ctx context.Context) (string, error) {
	d := a.decision
	if d.state == history.StateNew {
		return "", nil
	}
	if commit, err := a.delivery.findCommit(ctx, d); commit != "" || err != nil {
		return commit, err
	}
	if d.head() != d.source() { // HEAD is the release commit
		return "", nil
	}
	// The tags may have been pushed without the branch. But tags are not protected as branches are, so they may choose the
	// commit only if the cluster confirms that there was a release.
	for _, r := range d.Releases {
		if tag, ok := d.project.Tags.ByName[r.Tag()]; ok && d.earlier.IsReserved() {
			return findReleaseCommit(ctx, a.checkout, d.source(), tag.Commit, d.earlier.Names())
		}
	}
	if d.earlier.Commit == "" {
		return "", nil
	}
	return a.checkout.Repo.Resolve(ctx, d.earlier.Commit)
}

// findReleaseCommit returns the commit on top of source that has written the given versions, if tip contains one.
func findReleaseCommit(ctx context.Context, c *checkout.Checkout, source, tip string, versions []string) (string, error) {
	traces, err := c.ReleasesOnTop(ctx, source, tip)
	for _, t := range traces {
		if t.Lists(versions) {
			return t.Commit, err
		}
	}
	return "", err
}

// moveTo checks out the release commit of another run.
func (a *attempt) moveTo(ctx context.Context, commit string) error {
	if head := a.decision.head(); head != a.decision.source() && head != commit {
		a.checkout.Logf("replacing the release commit %.7s with %.7s, which another run has pushed", head, commit)
	}
	a.commit = commit
	if err := a.checkout.Repo.MoveTo(ctx, commit); err != nil {
		return err
	}
	return a.stage.followHead(ctx)
}

// dropCommit takes back a release commit that this run has made, but cannot release, and what it has built from it.
func (a *attempt) dropCommit(ctx context.Context) error {
	if err := a.stage.undo(ctx); err != nil {
		a.reservation.keepsVersions = true // the commit stays, as if the run had been killed
		return err
	}
	return a.checkout.Repo.MoveTo(context.WithoutCancel(ctx), a.decision.head())
}

// buildCommit writes the files, runs prepare, and commits. Changelogs and the commit have the date of the reservation, so
// that all runs of a release create the same objects.
func (a *attempt) buildCommit(ctx context.Context) (err error) {
	c, d, r := a.checkout, a.decision, a.reservation
	edits := a.work.edits
	isRerunOnLaterDay := r.date().UTC().Format(time.DateOnly) != a.planner.now.UTC().Format(time.DateOnly)
	if isRerunOnLaterDay {
		if edits, err = a.delivery.edits(ctx, d, r.date()); err != nil {
			return err
		}
	}
	err = a.checkout.UndoLog().Commit(ctx, d.source(), edits, a.commands().prepare(ctx), func() (err error) {
		if err := checkPrepared(ctx, c.Repo, d); err != nil {
			return err
		}
		if edits.Optional {
			if changes, err := c.Repo.Status(ctx); err != nil || len(changes) == 0 { // prepare has changed nothing either
				a.commit = d.source()
				return err
			}
		}
		a.commit, err = c.Repo.At(r.date()).CommitAll(ctx, c.CommitMessage(d.Plan, r.number()))
		return err
	})
	if err != nil || a.commit == d.source() {
		return err
	}
	return listOtherFiles(ctx, c, edits, git.Commit{ID: a.commit, Parents: []string{d.source()}})
}

// listOtherFiles tells the user which files of a new commit prepare, a hook or a person has changed, rather than tesd.
func listOtherFiles(ctx context.Context, c *checkout.Checkout, edits checkout.Edits, commit git.Commit) error {
	own := make(map[string]bool)
	for _, f := range edits.Files {
		own[f.Path] = true
	}
	var others []string
	err := c.Repo.ChangedFiles(ctx, []git.Commit{commit}, func(_, path string) {
		if !own[path] {
			others = append(others, path)
		}
	})
	if others != nil {
		c.Logf("the release commit also has changes that tesd did not write: %s", phrase.List(others))
	}
	return err
}

// sendCommit delivers the release commit, and takes it back if that fails. If another run of the release was faster,
// this run continues with that run's commit, and builds again if the files differ.
func (a *attempt) sendCommit(ctx context.Context) error {
	var sent string
	err := a.stage.hideEdits(ctx, func() (err error) {
		sent, err = a.delivery.sendCommit(ctx, a.decision, a.reservation, a.commit)
		return err
	})
	if errors.Is(err, errDone) { // errDone counts as success, so an error of dropCommit must replace it
		return cmp.Or(a.dropCommit(ctx), err)
	} else if err != nil {
		return errors.Join(err, a.dropCommit(ctx))
	}
	a.reservation.keepsVersions = true // somebody may have seen the commit
	if sent == a.commit {
		return nil
	}
	hasSameFiles, err := a.checkout.Repo.SameTree(ctx, sent, a.commit)
	if err != nil {
		return err
	}
	if hasSameFiles {
		return a.moveTo(ctx, sent)
	}
	if err := a.stage.undo(ctx); err != nil {
		return err
	}
	if err := a.moveTo(ctx, sent); err != nil {
		return err
	}
	return a.build(ctx) // the archives have other files than that commit
}

// progress returns the report that says from which commit and tree this run uploads.
func (a *attempt) progress(ctx context.Context) (client.ProgressRequest, error) {
	tree, err := a.checkout.Repo.Tree(context.WithoutCancel(ctx), a.commit)
	return client.ProgressRequest{Commit: a.commit, Tree: tree}, err
}

// fixTree makes the tree of the release commit the only one that the release can upload. The cluster keeps the first tree
// that a run reports. If another run was first, this run can go on only with the same tree, or a version would get two contents.
func (a *attempt) fixTree(ctx context.Context) error {
	r := a.reservation
	own, err := a.progress(ctx)
	if err != nil {
		return err
	}
	err = r.report(ctx, own)
	otherRunWasFirst := wire.HasCode(err, client.CodeTreeMismatch) || r.committedByOther.Load()
	if !otherRunWasFirst {
		return err
	}
	fixed, err := r.progress(ctx)
	if err != nil {
		return err
	}
	return a.checkTree(ctx, fixed.Commit, fixed.Tree)
}

// checkTree takes back this run's commit and returns an error if its files differ from the tree that another run has
// fixed, because a version would then get two contents. tree is empty if no run has fixed one.
func (a *attempt) checkTree(ctx context.Context, commit, tree string) error {
	if tree == "" {
		return nil
	}
	if own, err := a.progress(ctx); err != nil || own.Tree == tree {
		return err
	}
	mismatch := plan.Conflictf("reservation %d is published from commit %.7s, but this run has built other files, "+
		"probably in prepare or because tesd was upgraded.\n"+
		"Run the command in a clone that has that commit, or add a commit to release the next versions. With --push, every rerun finds the commit.",
		a.reservation.number(), commit)
	return errors.Join(&finalError{mismatch}, a.dropCommit(ctx))
}
