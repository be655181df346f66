package publish

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"slices"

	"github.com/tesd/tesd/internal/phrase"
	"github.com/tesd/tesd/internal/release/plan"
)

// check computes the edits, and checks everything that can be checked without a reservation.
func (p *publisher) check(ctx context.Context) (err error) {
	c := p.checkout
	if len(p.Releases) > 0 && p.source == p.project.History.Head() && !p.byPullRequest {
		if p.files, p.needsCommit, err = p.edits(ctx, plan.ForCommit); err != nil {
			return err
		}
	}
	if err := p.checkClean(ctx); err != nil || len(p.Releases) == 0 {
		return err
	}
	err = cmp.Or(p.checkMerged(ctx), p.checkBranch(), p.checkFresh(), p.checkInstallable(), p.checkNotOvertaken(ctx), p.checkTags(), c.repo.CheckWritable(ctx))
	if err != nil {
		return err
	}
	if _, err := p.placeholderEdits(); err != nil {
		return err
	}
	return p.runner.Check(ctx, c.root, p.Releases)
}

// checkClean returns an error if the work tree has uncommitted changes. The command of an earlier run may have left
// untracked files behind, so a rerun that makes no commit accepts those, and sets them aside while it uploads.
func (p *publisher) checkClean(ctx context.Context) error {
	changes, err := p.checkout.repo.Status(ctx)
	if err != nil {
		return err
	}
	var dirty []string
	acceptsUntracked := p.rerun != nil && !p.needsCommit
	for _, change := range changes {
		if acceptsUntracked && change.Untracked && !p.project.Changesets.Contains(change.Path) {
			p.untracked = append(p.untracked, change.Path)
		} else {
			dirty = append(dirty, change.Path)
		}
	}
	return dirtyError(dirty)
}

// requireClean returns an error if the work tree has any uncommitted change.
func (c *checkout) requireClean(ctx context.Context) error {
	changes, err := c.repo.Status(ctx)
	var dirty []string
	for _, change := range changes {
		dirty = append(dirty, change.Path)
	}
	return cmp.Or(err, dirtyError(dirty))
}

func dirtyError(paths []string) error {
	if paths == nil {
		return nil
	}
	return fmt.Errorf("the work tree is not clean; commit, ignore or remove these uncommitted changes: %s", phrase.List(paths))
}

// checkMerged returns an error if the job of a pull request would publish a final version of code that is not merged.
func (p *publisher) checkMerged(ctx context.Context) error {
	repo := p.checkout.repo
	target := cmp.Or(repo.Getenv("GITHUB_BASE_REF"), repo.Getenv("CI_MERGE_REQUEST_TARGET_BRANCH_NAME"), repo.Getenv("CI_EXTERNAL_PULL_REQUEST_TARGET_BRANCH_NAME"))
	i := slices.IndexFunc(p.Releases, func(r *plan.Release) bool { return !r.New.IsPrerelease() })
	if target == "" || i < 0 || repo.OriginContains(ctx, target, p.source) {
		return nil
	}
	return plan.Conflictf("this is the job of a pull request, and %s does not contain its commit, so it cannot publish the final version %s.\n"+
		"Pass --snapshot or --preid, or publish from %[1]s after the merge.", target, p.Releases[i])
}

// checkNotOvertaken returns an error if the plan would supersede the failed release of a later commit. The cluster cannot
// tell which of two commits is the later one.
func (p *publisher) checkNotOvertaken(ctx context.Context) error {
	if p.rerun != nil {
		return nil
	}
	c, own := p.checkout, p.checkout.latestRun(p.project, p.command)
	for _, other := range p.unfinishedReleases() {
		source := other.Release.Source
		if !p.overlaps(other) || p.project.History.Contains(source.Commit) {
			continue
		}
		replacedOwn := own != nil && own.isSuperseded()
		if replacedOwn || c.repo.OriginContains(ctx, source.Branch, source.Commit) {
			return plan.Conflictf("a later commit of %s, %.7s, has started to release these packages (reservation %d).\nPull it, and run the command there.",
				source.Branch, source.Commit, other.Reservation)
		}
	}
	return nil
}

// checkTags returns an error if git would refuse a tag.
func (p *Plan) checkTags() error {
	tags, folders := p.project.Tags.ByName, make(map[string]string)
	for name := range tags {
		for dir := path.Dir(name); dir != "."; dir = path.Dir(dir) {
			folders[dir] = name
		}
	}
	for _, r := range p.Releases {
		name := r.Tag()
		if name == "" || p.rerun != nil {
			continue
		}
		if !plan.ValidTag(name) {
			return fmt.Errorf("git does not allow the tag %q of %s", name, r.EntityID)
		}
		for dir := name; dir != "."; dir = path.Dir(dir) {
			if other := cmp.Or(tags[dir].Name, folders[name]); other != "" {
				return plan.Conflictf("cannot create tag %s, because tag %s exists", name, other)
			}
		}
	}
	return nil
}
