package publish

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/release/checkout"
	"github.com/tesd/tesd/cmd/tesd/internal/release/git"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan"
	"github.com/tesd/tesd/cmd/tesd/internal/release/publish/forge"
	"github.com/tesd/tesd/cmd/tesd/internal/release/publish/upload"
	"github.com/tesd/tesd/internal/text/phrase"
)

// treeTrailer names the tree that tesd has written, so that a later run can tell whether a person has changed it.
const treeTrailer = "Tesd-Tree: "

// propose opens, updates or closes the release pull request if HEAD is the tip of the branch. It returns the URL of the
// pull request that is open afterwards.
func (p *proposer) propose(ctx context.Context) (url string, err error) {
	open, err := p.forge.FindPullRequest(ctx, p.branches, forge.Opened)
	if err != nil {
		return "", err
	}
	if base, err := p.branch.fetch(ctx); err != nil {
		return "", err
	} else if base.Tip != p.head {
		return "", p.leaveProposalToTip(ctx)
	}
	old, err := p.Repo.ReadRemote(ctx, p.branches.Head)
	if err != nil {
		return "", err
	}
	isEdited, err := p.isEdited(ctx, old.Tip)
	if err != nil {
		return "", err
	}
	if open != nil && isEdited {
		p.Logf("the release pull request has been edited, so it is not updated. Merge it, or close it to get a new one")
		return open.URL, nil
	}
	if p.given.WithoutFlags != nil {
		p.Logf("a flag lifts no refusal of a proposal, because the job of the merge may lack it; use its setting or its variable")
	}
	next, err := p.commitProposal(ctx)
	switch {
	case err != nil:
		return "", err
	case next == nil && open == nil:
		return "", nil
	case next == nil:
		p.Logf("closing the release pull request, because there is nothing to release: %s", open.URL)
		return "", p.forge.ClosePullRequest(ctx, open.Number)
	}
	isEmpty, err := p.Repo.SameTree(ctx, next.commit, p.head)
	if err != nil {
		return "", err
	}
	if err := p.pushProposal(ctx, old.Tip, next.commit); err != nil {
		return "", err
	}
	return p.savePullRequest(ctx, open, next, isEmpty)
}

// pushProposal replaces the tip of the release branch with a commit, unless that tip has the same files and contains HEAD.
// Another push would then only dismiss the reviews.
func (p *proposer) pushProposal(ctx context.Context, tip, commit string) error {
	hasSameFiles, err := p.Repo.SameTree(ctx, tip, commit)
	if err != nil {
		return err
	}
	if hasSameFiles {
		if isCurrent, err := p.Repo.Contains(ctx, tip, p.head); isCurrent || err != nil {
			return err
		}
	}
	return p.Repo.ReplaceBranch(ctx, p.branches.Head, tip, commit)
}

// leaveProposalToTip returns an error unless the job of the branch's tip will propose what this run was asked to.
func (p *proposer) leaveProposalToTip(ctx context.Context) error {
	behind := fmt.Sprintf("HEAD is not the tip of %s at %s", p.branches.Base, p.Repo.RemoteName())
	if len(p.options.Args) > 0 {
		return plan.Conflictf("%s, and the job of that commit does not know the arguments.\nPull or push, and run the command again.", behind)
	}
	behind += ", so the release pull request is left to the job of that commit"
	if err := p.branch.checkTipStartsJob(ctx, behind); err != nil {
		return err
	}
	p.Logf("%s", behind)
	return nil
}

// isEdited reports whether the tip of the release branch has other files than tesd has written. An update would
// then destroy the work of a person.
func (p *proposer) isEdited(ctx context.Context, tip string) (bool, error) {
	if tip == "" {
		return false, nil
	}
	tree, err := p.Repo.Tree(ctx, tip)
	if err != nil {
		return false, err
	}
	if tree == "" { // somebody has replaced the commit before it was fetched
		return true, nil
	}
	isEdited := true
	err = p.Repo.Log(ctx, tip, 1, func(g git.Commit) { isEdited = !strings.Contains(g.Message, treeTrailer+tree) })
	return isEdited, err
}

// A proposal is the next release, as its pull request has it.
type proposal struct {
	*decision
	commit string
}

// commitProposal commits the next release on top of HEAD, rehearses its merge, and then returns to
// HEAD. It returns nil if nothing is due.
func (p *proposer) commitProposal(ctx context.Context) (*proposal, error) {
	unlock, err := p.UndoLog().Begin(ctx)
	if err != nil {
		return nil, err
	}
	defer unlock()
	d, err := p.planner().decideNext(ctx, p.branch.remote)
	if err != nil || len(d.Releases) == 0 {
		return nil, err
	}
	edits, err := p.Edits(ctx, d.Plan, plan.ForPullRequest, p.options.Now)
	if err = cmp.Or(runChecks(ctx, p.Checkout, d, forProposal), err, p.RequireClean(ctx)); err != nil {
		return nil, err
	}
	t := newTools(p.Checkout, p.options, p.runner)
	if err := t.checkUploads(ctx, d, upload.State{Phase: upload.Proposed}); err != nil {
		return nil, err
	}
	back, err := p.Repo.Visit(ctx, p.head)
	if err != nil {
		return nil, err
	}
	commit, err := p.commitFiles(ctx, d, edits)
	if err != nil {
		return nil, errors.Join(err, back())
	}
	next := &proposal{decision: d, commit: commit}
	if err := p.rehearseMerge(ctx, next); err != nil {
		return nil, errors.Join(fmt.Errorf("proposed nothing, because the merge would not release it: %w", err), back())
	}
	return next, back()
}

// commitFiles commits the files of the next release, and then adds [treeTrailer] to the message. It removes texts such
// as "[skip ci]" from the message, because the merge must start the job that publishes.
func (p *proposer) commitFiles(ctx context.Context, next *decision, edits checkout.Edits) (commit string, err error) {
	subject := p.title(next) + "\n\n"
	body := strings.TrimSpace(skipDirective.ReplaceAllString(p.CommitBody(next.Plan), ""))
	prepare := newTools(p.Checkout, p.options, p.runner).unreserved(next.Plan).prepare(ctx)
	err = p.UndoLog().Commit(ctx, p.head, edits, prepare, func() (err error) {
		commit, err = p.Repo.CommitAll(ctx, subject+body)
		return err
	})
	if err != nil {
		return "", err
	}
	tree, err := p.Repo.Tree(ctx, commit) // hooks may have changed it
	if err != nil {
		return "", err
	}
	return p.Repo.Reword(ctx, subject+checkout.AddTrailers(body, treeTrailer+tree))
}

// title returns the subject of the commit, which is also the title of the pull request.
func (p *proposer) title(next *decision) string {
	return strings.TrimSpace(skipDirective.ReplaceAllString(p.CommitSubject(next.Plan), ""))
}

// savePullRequest updates the open pull request, or opens one, and returns its URL. isEmpty is set if no file changes.
func (p *proposer) savePullRequest(ctx context.Context, open *forge.PullRequest, next *proposal, isEmpty bool) (url string, err error) {
	body := "Merge this pull request to release these versions."
	if isEmpty {
		body += " It changes no file, because the branch already has them, but its merge chooses the commit that is released."
	}
	body = skipDirective.ReplaceAllString(body+"\n\n"+next.Markdown(), "")
	verb := "updated"
	if open != nil {
		err = p.forge.UpdatePullRequest(ctx, open, p.title(next.decision), body)
	} else {
		verb = "opened"
		open, err = p.openPullRequest(ctx, p.title(next.decision), body)
	}
	if err != nil {
		return "", fmt.Errorf("%s is pushed, but its pull request is not %s; %s: %w", p.branches.Head, verb, forge.Remedy(err), err)
	}
	p.Logf("%s the release pull request for %s", verb, phrase.List(next.Releases))
	return open.URL, nil
}

// openPullRequest opens the release pull request. A request can fail after it has had its effect,
// and another job can be faster, so a pull request that exists after a failure is used instead.
func (p *proposer) openPullRequest(ctx context.Context, title, body string) (*forge.PullRequest, error) {
	created, err := p.forge.CreatePullRequest(ctx, p.branches, title, body)
	if err == nil {
		return created, nil
	}
	open, findErr := p.forge.FindPullRequest(ctx, p.branches, forge.Opened)
	if open == nil {
		return nil, errors.Join(err, findErr)
	}
	return open, p.forge.UpdatePullRequest(ctx, open, title, body)
}
