package publish

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/tesd/tesd/internal/phrase"
	"github.com/tesd/tesd/internal/release/plan"
	"github.com/tesd/tesd/internal/release/publish/forge"
)

// releaseBranchPrefix starts the name of the branch of a release pull request. The name of its target follows.
const releaseBranchPrefix = "tesd/release/"

// A proposer is a job that releases through pull requests.
type proposer struct {
	*checkout
	runner   Runner
	journal  journal
	forge    forge.Forge
	branches forge.Branches
	head     string
}

// PublishByPullRequest publishes the release pull request that was merged last, unless that is done. Then it opens, updates
// or closes the next one. It commits nothing to the current branch.
func PublishByPullRequest(ctx context.Context, o Options, runner Runner) (*Result, error) {
	o.Push = true
	c, err := findRepository(ctx, o)
	if err != nil {
		return nil, err
	}
	p := &proposer{checkout: c, runner: runner, journal: journal{repo: c.repo, logf: c.Logf}}
	if err := p.connect(ctx); err != nil {
		return nil, err
	}
	merge, err := p.unpublishedMerge(ctx)
	if err != nil {
		return nil, err
	}
	result, err := p.publishMerge(ctx, merge)
	if err != nil {
		// If the release cannot succeed, only a pull request with the later commits can replace it.
		if hasLaterCommits := merge != "" && merge != p.head; hasLaterCommits && ctx.Err() == nil {
			_, next := p.propose(ctx)
			return nil, errors.Join(err, next)
		}
		return nil, err
	}
	if len(result.Releases) > 0 && len(o.Args) > 0 {
		return result, nil // the arguments have asked for this release, and not for another one
	}
	if result.PullRequest, err = p.propose(ctx); err != nil && len(result.Releases) > 0 {
		p.Logf("released %s, but the next pull request has failed", phrase.List(result.Releases))
	}
	return result, err
}

// connect finds the branch and the forge.
func (p *proposer) connect(ctx context.Context) error {
	unlock, err := p.journal.begin(ctx)
	if err != nil {
		return err
	}
	defer unlock()
	if p.head, err = p.repo.Resolve(ctx, "HEAD"); err != nil {
		return err
	}
	branch, err := p.repo.Branch(ctx, p.head, p.config.DefaultBranch)
	switch {
	case err != nil:
		return err
	case branch.Name == "":
		return errors.New(`--pull-request needs a branch, but HEAD is detached and the CI system names none; run "git switch -C BRANCH" first`)
	case strings.HasPrefix(branch.Name, releaseBranchPrefix):
		return plan.Conflictf("%s is the branch of a release pull request; run the command on the branch that it targets", branch.Name)
	}
	p.branches = forge.Branches{Head: releaseBranchPrefix + branch.Name, Base: branch.Name}
	if p.forge, err = p.openForge(ctx); errors.Is(err, forge.ErrUnavailable) {
		return fmt.Errorf("--pull-request needs a forge, but %w", err)
	}
	return err
}

// unpublishedMerge returns the commit that has merged the last release pull request, if HEAD contains that commit and its
// release is not done. Otherwise it returns "".
func (p *proposer) unpublishedMerge(ctx context.Context) (string, error) {
	merged, err := p.forge.FindPullRequest(ctx, p.branches, forge.Merged)
	if err != nil || merged == nil {
		return "", err
	}
	if _, err := p.repo.ReadRemote(ctx, p.branches.Base); err != nil { // another job may have pushed the tags
		return "", err
	}
	pr, err := p.readProject(ctx)
	if err != nil {
		return "", err
	}
	merge := pr.History.Get(merged.Commit)
	switch {
	case merge == nil && pr.History.Shallow:
		return "", plan.ShallowError("the merge of the last release pull request")
	case merge == nil, isPublished(pr, merge):
		return "", nil
	}
	return merge.ID, nil
}

// isPublished reports whether the release of a merge has ended, or a later commit has been released.
func isPublished(pr *plan.Project, merge *plan.Commit) bool {
	last := lastTaggedCommit(pr)
	if last != nil && last != merge && last.Follows(merge) {
		return true
	}
	released := last == merge
	for _, pkg := range pr.Packages {
		for _, a := range pkg.Ledger {
			if a.Ref != merge.ID || !a.HasReservation() {
				continue
			}
			// Only the plan of the merge has the late notes for a missing tag.
			lacksTag := a.Is(plan.Released) && !pkg.Untagged && !pkg.Tags.Has(a.Version)
			if a.Is(plan.Reserved) || a.Is(plan.Abandoned) || lacksTag {
				return false
			}
			released = true
		}
	}
	return released
}

// publishMerge publishes the versions in the files of a merge. Without a merge, it only finishes earlier releases.
func (p *proposer) publishMerge(ctx context.Context, merge string) (_ *Result, err error) {
	if merge != "" && merge != p.head {
		p.Logf("checking out commit %.7s, which has merged the release pull request; ignored files stay as they are, so build with --build", merge)
		back, visitErr := p.repo.Visit(ctx, merge)
		if visitErr != nil {
			return nil, visitErr
		}
		defer func() { err = errors.Join(err, back()) }()
	}
	o := p.Options
	o.Args = nil
	c, err := findRepository(ctx, o) // with the settings of that commit
	if err != nil {
		return nil, err
	}
	c.repo = c.repo.OnBranch(p.branches.Base)
	j := newJob(c, p.runner)
	j.forge, j.byPullRequest, j.merged = p.forge, true, merge != ""
	return j.publish(ctx, c)
}

// solveMerged plans the release of a merged pull request: the versions that the files have, and no others.
func (p *publisher) solveMerged(ctx context.Context) error {
	if !p.merged {
		p.rerun, p.finished = nil, false
		return nil
	}
	if err := p.solve(ctx); err != nil {
		return err
	}
	p.Releases = slices.DeleteFunc(p.Releases, func(r *plan.Release) bool {
		hasNoFile := r.Base.TagsOnly && r.Base.Changelog.Path == ""
		return !r.WasPending() && !hasNoFile
	})
	for _, r := range p.Releases {
		if r.WasPending() && r.New.Compare(r.Base.Declared) != 0 {
			p.checkout.Logf("%s@%s is not released, because the merged commit needs %s; the next release pull request replaces the merged one",
				r.EntityID, r.Base.Declared, r.NewVersion)
			p.Releases = []*plan.Release{}
			break
		}
	}
	return nil
}
