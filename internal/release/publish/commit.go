package publish

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/internal/phrase"
	"github.com/tesd/tesd/internal/release/checkout/git"
	"github.com/tesd/tesd/internal/release/config"
	"github.com/tesd/tesd/internal/release/plan"
	"github.com/tesd/tesd/internal/version"
)

// commit makes HEAD the release commit.
func (p *publisher) commit(ctx context.Context) error {
	state := p.earlierState()
	commit, err := p.existingCommit(ctx, state)
	switch {
	case err != nil:
		return err
	case commit != "":
		err = p.moveTo(ctx, commit)
	case p.needsCommit:
		err = p.buildCommit(ctx)
	default:
		p.useCommit(ctx, p.project.History.Head())
	}
	if err != nil {
		return err
	}
	return p.checkTree(ctx, state)
}

// existingCommit returns the release commit that another run has made, or "" if the clone has none to prefer to its own.
func (p *publisher) existingCommit(ctx context.Context, state *client.ReleaseState) (string, error) {
	if p.rerun == nil {
		return "", nil
	}
	if p.remote != nil {
		if err := p.readRemote(ctx); err != nil { // the cluster was read later than the remote
			return "", err
		}
		if commit, err := p.pushedCommit(ctx, p.reserved.Reservation); commit != "" || err != nil {
			return commit, err
		}
	}
	if p.project.History.Head() != p.source {
		return "", nil
	}
	for _, r := range p.Releases { // the tags may have been pushed without the branch
		if tag, ok := p.project.Tags.ByName[r.Tag()]; ok {
			return p.findReleaseCommit(ctx, tag.Commit, p.reserved.Reservation)
		}
	}
	if state.Commit != "" && p.checkout.repo.Tree(ctx, state.Commit) == state.Tree {
		return state.Commit, nil
	}
	return "", nil
}

// findReleaseCommit returns the release commit of a reservation among the commits from the source up to tip, or "".
func (p *publisher) findReleaseCommit(ctx context.Context, tip string, reservation uint64) (commit string, err error) {
	err = p.checkout.repo.Log(ctx, p.source+".."+tip, -1, func(g git.Commit) {
		if n, _ := parseCommitMessage(g.Message); p.checkout.isReservation(n, reservation) && slices.Equal(g.Parents, []string{p.source}) {
			commit = g.ID
		}
	})
	return commit, err
}

// moveTo checks out the release commit of another run.
func (p *publisher) moveTo(ctx context.Context, commit string) error {
	if head := p.project.History.Head(); head != p.source && head != commit {
		p.checkout.Logf("replacing the release commit %.7s with %.7s, which another run has pushed", head, commit)
	}
	if err := p.checkout.repo.MoveTo(ctx, commit); err != nil {
		return err
	}
	p.useCommit(ctx, commit)
	return nil
}

func (p *publisher) useCommit(ctx context.Context, commit string) {
	p.releaseCommit, p.tree = commit, p.checkout.repo.Tree(context.WithoutCancel(ctx), commit)
}

// dropCommit takes back a release commit that this run has made, but cannot release.
func (p *publisher) dropCommit(ctx context.Context) error {
	return p.checkout.repo.MoveTo(context.WithoutCancel(ctx), p.project.History.Head())
}

// buildCommit writes the files, runs prepare, and commits. Changelogs and the commit have the date of the reservation, so
// that all runs of a release create the same objects.
func (p *publisher) buildCommit(ctx context.Context) (err error) {
	c, reserved := p.checkout, time.UnixMilli(p.reserved.Timestamp)
	if reserved.UTC().Format(time.DateOnly) != c.Now.UTC().Format(time.DateOnly) {
		c.Now = reserved
		if p.files, _, err = p.edits(ctx, plan.ForCommit); err != nil {
			return err
		}
	}
	message := commitMessage(c.config.CommitMessage, p.Releases, p.reserved.Reservation)
	if c.Offline {
		message += commandTrailer + string(p.command) + "\n"
	}
	var commit string
	err = p.journal.transact(ctx, p.source, p.files, func() (err error) {
		if err := p.prepare(ctx); err != nil {
			return err
		}
		commit, err = c.repo.At(reserved).CommitAll(ctx, message)
		return err
	})
	if err != nil {
		return err
	}
	p.useCommit(ctx, commit)
	return p.listOtherFiles(ctx)
}

// prepare runs the script of the settings, and checks that the manifests still have the new versions.
func (p *publisher) prepare(ctx context.Context) error {
	c := p.checkout
	if c.config.Prepare == "" {
		return nil
	}
	if err := p.runner.Prepare(ctx, c.root, c.config.Prepare, p.prepareEnv(), p.reserved); err != nil {
		return err
	}
	prepared, err := c.readWorkspace(p.project.Config, p.project.Entities)
	if err != nil {
		return fmt.Errorf("after prepare of %s: %w", config.FileName, err)
	}
	found := make(map[string]string)
	for _, pkg := range prepared.Packages {
		found[pkg.ID] = pkg.Version
	}
	for _, r := range p.Releases {
		text, ok := found[r.EntityID]
		if ok && !r.Base.TagsOnly && version.Adopt(r.Base.Versioning, text).Compare(r.New) != 0 {
			return fmt.Errorf("prepare of %s has changed the version in %s from %s to %s", config.FileName, r.Base.Manifest, r.NewVersion, text)
		}
	}
	return nil
}

// listOtherFiles names the files of the new commit that prepare, a hook or a person has changed.
func (p *publisher) listOtherFiles(ctx context.Context) error {
	own := make(map[string]bool)
	for _, f := range p.files {
		own[f.Path] = true
	}
	var others []string
	err := p.checkout.repo.ChangedFiles(ctx, []git.Commit{{ID: p.releaseCommit, Parents: []string{p.source}}}, func(_, path string) {
		if !own[path] {
			others = append(others, path)
		}
	})
	if others != nil {
		p.checkout.Logf("the release commit also has changes that tesd did not write: %s", phrase.List(others))
	}
	return err
}

// fixTree makes the tree of the release commit the only one that the release can upload.
func (p *publisher) fixTree(ctx context.Context) error {
	p.keepsVersions = true
	err := p.report(ctx, nil)
	if !hasCode(err, client.CodeTreeMismatch) && !p.released.Load() {
		return err
	}
	state, readErr := p.state(ctx)
	if readErr != nil {
		return readErr
	}
	return p.checkTree(ctx, state)
}

// checkTree returns an error if the release already has another tree than that of this run's commit.
func (p *publisher) checkTree(ctx context.Context, state *client.ReleaseState) error {
	if state.Tree == "" || state.Tree == p.tree {
		return nil
	}
	return errors.Join(&endedError{plan.Conflictf("reservation %d is published from commit %.7s, but this run has built other files, probably in prepare.\n"+
		"Run the command in a clone that has that commit, or add a commit to release the next versions. With --push, every rerun finds the commit.",
		p.reserved.Reservation, state.Commit)}, p.dropCommit(ctx))
}
