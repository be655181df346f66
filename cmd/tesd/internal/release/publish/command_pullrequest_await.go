package publish

import (
	"context"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/release/checkout"
	"github.com/tesd/tesd/cmd/tesd/internal/release/git"
	"github.com/tesd/tesd/cmd/tesd/internal/release/publish/forge"
)

// awaitMerged returns the release pull request that was merged last, or nil.
//
// A forge first pushes a merge, which starts a job, and only then records it. A job in between would
// find nothing to release, and propose the same versions again. So the job waits.
func (p *proposer) awaitMerged(ctx context.Context) (merged *forge.PullRequest, err error) {
	var pending *pendingMerge
	err = p.forge.Await(ctx, "finish the merge of the release pull request", func() (lags bool, err error) {
		// The questions follow the order of the states, so that a change between two hides nothing.
		pending, err = p.findPendingMerge(ctx)
		if err != nil {
			return false, err
		}
		merged, err = p.forge.FindPullRequest(ctx, p.branches, forge.Merged)
		if pending != nil && merged != nil && merged.Number >= pending.Number {
			pending = nil
		}
		return pending != nil && err == nil, err
	})
	if err != nil || pending == nil {
		return merged, err
	}
	return merged, p.giveUpOn(ctx, pending)
}

// A pendingMerge is a pull request for whose merge a job waits.
type pendingMerge struct {
	*forge.PullRequest
	isLocked bool
}

// giveUpOn returns an error if the forge has locked the pull request, or HEAD cites its number.
// Otherwise it only warns, because HEAD may be a merge by hand or a cherry-picked hotfix.
func (p *proposer) giveUpOn(ctx context.Context, pending *pendingMerge) error {
	reference := regexp.MustCompile(`(\B#|!)\d+\b`) // "(#12)" or GitLab's "acme/ui!12"
	var cited []string
	err := p.Repo.Log(ctx, p.head, 1, func(g git.Commit) { cited = reference.FindAllString(g.Message, -1) })
	if err != nil {
		return err
	}
	if pending.isLocked || slices.Contains(cited, fmt.Sprint(pending.Sign, pending.Number)) {
		return fmt.Errorf("nothing is released, because the forge has not finished the merge of %s.\n"+
			"Run the command again once the forge shows it as merged. If it was merged without the forge, "+
			"close it first, and then merge the next release pull request", pending.URL)
	}
	p.Warnf("%s is not released, because the forge does not show it as merged, although HEAD looks like its merge. "+
		"Merge it on the forge, or run the command again once it is shown as merged", pending.URL)
	return nil
}

// findPendingMerge returns a release pull request that HEAD seems to merge, although the forge does
// not list it as merged. It returns nil if there is none.
func (p *proposer) findPendingMerge(ctx context.Context) (*pendingMerge, error) {
	state := forge.Opened
	pull, err := p.forge.FindPullRequest(ctx, p.branches, state)
	if pull == nil && err == nil {
		state = forge.Merging
		pull, err = p.forge.FindPullRequest(ctx, p.branches, state)
	}
	if pull == nil || err != nil {
		return nil, err
	}
	proposal, err := p.Repo.ReadRemote(ctx, p.branches.Head)
	if err != nil {
		return nil, fmt.Errorf("reading the remote %q: %w", p.Repo.RemoteName(), err)
	}
	if slices.Contains(slices.Collect(maps.Values(proposal.Tags)), p.head) {
		return nil, nil // somebody has released HEAD without the pull request
	}
	if proposal.Tip != p.head {
		if isBase, err := p.Repo.Contains(ctx, proposal.Tip, p.head); isBase || err != nil {
			return nil, err
		}
	}
	merges, err := p.headMerges(ctx, pull, state, proposal.Tip)
	switch {
	case err != nil:
		return nil, err
	case merges:
		return &pendingMerge{PullRequest: pull, isLocked: state == forge.Merging}, nil
	case state == forge.Merging:
		p.Warnf("the forge is still merging %s, so this job may not release it. "+
			"If no job does, run the job of the newest commit again once the forge shows it as merged", pull.URL)
	}
	return nil, nil
}

// headMerges reports whether HEAD merges a pull request whose branch ends at tip. A squash or a
// rebase is recognized by its files, together with the title, the number or the state of the pull
// request. The files alone prove nothing, because the commit that restores a reverted release has
// them too. If the branch is deleted, tip is "", and only the message can tell.
func (p *proposer) headMerges(ctx context.Context, pull *forge.PullRequest, state forge.State, tip string) (bool, error) {
	var head git.Commit
	err := p.Repo.Log(ctx, p.head, 1, func(g git.Commit) { head = g })
	if err != nil || len(head.Parents) == 0 || checkout.IsReleaseCommit(head) {
		return false, err
	}
	if tip == p.head || slices.Contains(head.Parents[1:], tip) {
		return true, nil
	}
	if state == forge.Merging { // other commits may have followed the merge
		if contains, err := p.Repo.Contains(ctx, p.head, tip); contains || err != nil {
			return contains, err
		}
	}
	subject, _, _ := strings.Cut(head.Message, "\n")
	title, hasNumber := strings.CutSuffix(subject, fmt.Sprintf(" (#%d)", pull.Number))
	switch {
	case title == pull.Title && (hasNumber || tip == ""):
		return true, nil
	case tip == "":
		return state == forge.Merging && strings.Contains(subject, p.branches.Head), nil
	case title == pull.Title, state == forge.Merging:
		return p.changesFilesOf(ctx, head, tip)
	case hasNumber:
		return p.Repo.SameTree(ctx, tip, p.head)
	}
	return false, nil
}

// changesFilesOf reports whether a commit has the tree of tip, or changes every file that tip does.
func (p *proposer) changesFilesOf(ctx context.Context, commit git.Commit, tip string) (bool, error) {
	if has, err := p.Repo.Has(ctx, tip); !has || err != nil { // another job may have replaced it
		return false, err
	}
	if isSame, err := p.Repo.SameTree(ctx, tip, commit.ID); isSame || err != nil {
		return isSame, err
	}
	var proposal git.Commit
	if err := p.Repo.Log(ctx, tip, 1, func(g git.Commit) { proposal = g }); err != nil {
		return false, err
	}
	files := make(map[string][]string) // by commit
	err := p.Repo.ChangedFiles(ctx, []git.Commit{commit, proposal}, func(id, path string) { files[id] = append(files[id], path) })
	isUnchanged := func(path string) bool { return !slices.Contains(files[commit.ID], path) }
	return files[tip] != nil && !slices.ContainsFunc(files[tip], isUnchanged), err
}
