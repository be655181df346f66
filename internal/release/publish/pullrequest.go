package publish

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/tesd/tesd/internal/phrase"
	"github.com/tesd/tesd/internal/release/checkout"
	"github.com/tesd/tesd/internal/release/checkout/git"
	"github.com/tesd/tesd/internal/release/plan"
	"github.com/tesd/tesd/internal/release/publish/forge"
)

// releaseBranchPrefix starts the name of the branch of a release pull request. The name of its target follows.
const releaseBranchPrefix = "tesd/release/"

// A proposer is a job that releases through pull requests.
type proposer struct {
	*checkout.Checkout
	options  Options
	ledger   ledger
	runner   Runner
	branch   git.Branch
	forge    forge.Forge
	branches forge.Branches
	head     string
}

// PublishByPullRequest publishes the release pull request that was merged last, unless that is done. Then it opens, updates
// or closes the next one. It commits nothing to the current branch.
func PublishByPullRequest(ctx context.Context, o Options, runner Runner) (*Result, error) {
	p, err := newProposer(ctx, o, runner)
	if err != nil {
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

// newProposer finds the branch, the forge and the ledger.
func newProposer(ctx context.Context, o Options, runner Runner) (*proposer, error) {
	c, err := checkout.OpenRepository(ctx, o.Options)
	if err != nil {
		return nil, err
	}
	unlock, err := c.Journal().Begin(ctx)
	if err != nil {
		return nil, err
	}
	defer unlock()
	p := &proposer{Checkout: c, options: o, runner: runner}
	if p.head, p.branch, err = findBranch(ctx, c, "--pull-request"); err != nil {
		return nil, err
	}
	if strings.HasPrefix(p.branch.Name, releaseBranchPrefix) {
		return nil, plan.Conflictf("%s is the branch of a release pull request; run the command on the branch that it targets", p.branch.Name)
	}
	p.branches = forge.Branches{Head: releaseBranchPrefix + p.branch.Name, Base: p.branch.Name}
	if p.forge, err = openForge(ctx, c); errors.Is(err, forge.ErrUnavailable) {
		return nil, fmt.Errorf("--pull-request needs a forge, but %w", err)
	} else if err != nil {
		return nil, err
	}
	p.ledger, err = openLedger(ctx, c, o)
	return p, err
}

func (p *proposer) planner() planner { return newPlanner(p.Checkout, p.options, p.ledger) }

// unpublishedMerge returns the commit that has merged the last release pull request, if HEAD contains that commit and its
// release is not done. Otherwise it returns "".
func (p *proposer) unpublishedMerge(ctx context.Context) (string, error) {
	merged, err := p.forge.FindPullRequest(ctx, p.branches, forge.Merged)
	if err != nil || merged == nil {
		return "", err
	}
	remote, err := p.Repo.ReadRemote(ctx, p.branches.Base) // another job may have pushed the tags
	if err != nil {
		return "", err
	}
	s, err := p.planner().readProject(ctx, remote)
	if err != nil {
		return "", err
	}
	pr := s.project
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
	last := pr.LastTaggedCommit()
	if last != nil && last != merge && last.Follows(merge) {
		return true
	}
	released := last == merge
	for _, pkg := range pr.Packages {
		for _, a := range pkg.Ledger {
			if a.Ref != merge.ID || !a.IsByTesd() {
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
		back, visitErr := p.Repo.Visit(ctx, merge)
		if visitErr != nil {
			return nil, visitErr
		}
		defer func() { err = errors.Join(err, back()) }()
	}
	o := p.options
	o.Args = nil
	c, err := checkout.OpenRepository(ctx, o.Options) // with the settings of that commit
	if err != nil {
		return nil, err
	}
	c.Repo = c.Repo.OnBranch(p.branches.Base)
	push := &pushDelivery{localDelivery: localDelivery{c}, branch: p.branch, forge: p.forge}
	return newRun(c, o, p.ledger, mergedDelivery{pushDelivery: push, isDue: merge != ""}, p.runner).publish(ctx)
}
