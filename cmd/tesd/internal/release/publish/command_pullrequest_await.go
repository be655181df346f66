package publish

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/release/git"
	"github.com/tesd/tesd/cmd/tesd/internal/release/publish/forge"
)

// awaitMerged returns the release pull request that was merged last, or nil.
//
// A forge first pushes a merge, which starts a job, and only then records it. A job in between would
// find nothing to release, and propose the same versions again. So the job waits, and fails if the
// forge takes too long.
func (p *proposer) awaitMerged(ctx context.Context) (merged *forge.PullRequest, err error) {
	err = p.forge.Await(ctx, "finish the merge of the release pull request", func() (bool, error) {
		// The questions follow the order of the states, so that a change between two hides nothing.
		pending, err := p.findPendingMerge(ctx)
		if err != nil {
			return false, err
		}
		merged, err = p.forge.FindPullRequest(ctx, p.branches, forge.Merged)
		if err != nil || pending == nil || merged != nil && merged.Number >= pending.Number {
			return false, err
		}
		return true, fmt.Errorf("nothing is released, because the forge has not finished the merge of %s.\n"+
			"Run the command again once the forge shows it as merged. If it was merged without the forge, "+
			"close it first, and then merge the next release pull request", pending.URL)
	})
	return merged, err
}

// findPendingMerge returns a release pull request that HEAD seems to merge, although the forge does
// not list it as merged. It returns nil if there is none.
func (p *proposer) findPendingMerge(ctx context.Context) (*forge.PullRequest, error) {
	open, err := p.forge.FindPullRequest(ctx, p.branches, forge.Opened)
	if err != nil {
		return nil, err
	}
	if open == nil {
		return p.forge.FindPullRequest(ctx, p.branches, forge.Merging)
	}
	proposal, err := p.Repo.ReadRemote(ctx, p.branches.Head)
	if err != nil {
		return nil, fmt.Errorf("reading the remote %q: %w", p.Repo.RemoteName(), err)
	}
	if slices.Contains(slices.Collect(maps.Values(proposal.Tags)), p.head) {
		return nil, nil // somebody has released HEAD without the pull request
	}
	if merges, err := p.headMerges(ctx, open, proposal.Tip); !merges || err != nil {
		return nil, err
	}
	return open, nil
}

// headMerges reports whether HEAD merges a pull request whose branch ends at tip. A squash or a
// rebase is recognized by the title of the pull request, or by its number and its files. The files
// alone prove nothing, because the commit that restores a reverted release has them too.
func (p *proposer) headMerges(ctx context.Context, pull *forge.PullRequest, tip string) (bool, error) {
	var head git.Commit
	if err := p.Repo.Log(ctx, p.head, 1, func(g git.Commit) { head = g }); err != nil || len(head.Parents) == 0 {
		return false, err
	}
	if tip == p.head || slices.Contains(head.Parents[1:], tip) {
		return true, nil
	}
	if isBase, err := p.Repo.Contains(ctx, tip, p.head); isBase || err != nil {
		return false, err
	}
	subject, _, _ := strings.Cut(head.Message, "\n")
	title, hasNumber := strings.CutSuffix(subject, fmt.Sprintf(" (#%d)", pull.Number))
	if title == pull.Title {
		return true, nil
	}
	if !hasNumber {
		return false, nil
	}
	return p.Repo.SameTree(ctx, tip, p.head)
}
