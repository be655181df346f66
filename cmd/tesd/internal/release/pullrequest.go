package release

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/forge"
	"github.com/tesd/tesd/cmd/tesd/internal/git"
	"github.com/tesd/tesd/cmd/tesd/internal/phrase"
	"github.com/tesd/tesd/cmd/tesd/internal/plan"
	"github.com/tesd/tesd/cmd/tesd/internal/workspace"
)

const (
	// releaseBranchPrefix starts the name of the branch of a release pull request. The name of its target follows.
	releaseBranchPrefix = "tesd/release/"

	// treeTrailer names the tree that tesd has written, so that a later run can tell whether a person has changed it.
	treeTrailer = "Tesd-Tree: "
)

// skipMarker matches the texts with which a commit message turns off the pipeline that would publish the release.
var skipMarker = regexp.MustCompile(`(?i) ?(\[(skip[ -](ci|actions)|(ci|actions)[ -]skip|no ci)\]|\*\*\*NO_CI\*\*\*)`)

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
	p := &proposer{checkout: c, runner: runner, journal: journal{c.repo, c.Logf}}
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
	result.PullRequest, err = p.propose(ctx)
	return result, err
}

// connect finds the branch and the forge.
func (p *proposer) connect(ctx context.Context) error {
	unlock, err := p.journal.begin(ctx)
	if err != nil {
		return err
	}
	defer unlock()
	if err := p.repo.Log(ctx, "HEAD", 1, func(g git.Commit) { p.head = g.ID }); err != nil {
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
			if a.Is(plan.Reserved) || a.Is(plan.Abandoned) {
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

// propose opens, updates or closes the release pull request if HEAD is the tip of the branch. It returns the URL of the
// pull request that is open afterwards.
func (p *proposer) propose(ctx context.Context) (url string, err error) {
	open, err := p.forge.FindPullRequest(ctx, p.branches, forge.Opened)
	if err != nil {
		return "", err
	}
	if base, err := p.repo.ReadRemote(ctx, p.branches.Base); err != nil {
		return "", err
	} else if base.Tip != p.head {
		p.Logf("HEAD is not the tip of %s at origin, so the release pull request is left to the job of that commit", p.branches.Base)
		return "", nil
	}
	old, err := p.repo.ReadRemote(ctx, p.branches.Head)
	if err != nil {
		return "", err
	}
	if open != nil && p.isEdited(ctx, old.Tip) {
		p.Logf("the release pull request has been edited, so it is not updated. Merge it, or close it to get a new one: %s", open.URL)
		return open.URL, nil
	}
	next, commit, err := p.commitProposal(ctx)
	switch {
	case err != nil:
		return "", err
	case commit == "" && open == nil:
		return "", nil
	case commit == "":
		p.Logf("closing the release pull request, because there is nothing to release: %s", open.URL)
		return "", p.forge.ClosePullRequest(ctx, open.Number)
	}
	// Another push of the same files would only dismiss the reviews.
	if isCurrent := p.repo.Tree(ctx, old.Tip) == p.repo.Tree(ctx, commit) && p.repo.Contains(ctx, old.Tip, p.head); !isCurrent {
		if err := p.repo.ReplaceBranch(ctx, p.branches.Head, old.Tip, commit); err != nil {
			return "", err
		}
	}
	return p.describeProposal(ctx, open, next)
}

// isEdited reports whether the tip of the release branch has other files than tesd has written.
func (p *proposer) isEdited(ctx context.Context, tip string) bool {
	edited := false
	if tip != "" {
		tree := p.repo.Tree(ctx, tip)
		edited = true // also if the commit cannot be read
		p.repo.Log(ctx, tip, 1, func(g git.Commit) { edited = !strings.Contains(g.Message, treeTrailer+tree) })
	}
	return edited
}

// commitProposal commits the next release on top of HEAD, and then returns to HEAD. The commit is "" if nothing is due.
func (p *proposer) commitProposal(ctx context.Context) (next *Plan, commit string, err error) {
	unlock, err := p.journal.begin(ctx)
	if err != nil {
		return nil, "", err
	}
	defer unlock()
	if next, err = p.plan(ctx, neverRepeat); err != nil || len(next.Releases) == 0 {
		return next, "", err
	}
	// A pre-release keeps its changesets, which would ask for the next one at once.
	if last := lastTaggedCommit(next.project); p.Preid != "" && last != nil && last.ID == p.head {
		return next, "", nil
	}
	files, _, err := next.edits(ctx, plan.ForPullRequest)
	if err = cmp.Or(next.checkBranch(), next.checkFresh(), next.checkTags(), err, p.requireClean(ctx), p.repo.CheckWritable(ctx)); err != nil {
		return nil, "", err
	}
	back, err := p.repo.Visit(ctx, p.head)
	if err != nil {
		return nil, "", err
	}
	commit, err = p.commitFiles(ctx, next, files)
	return next, commit, errors.Join(err, back())
}

func (p *proposer) commitFiles(ctx context.Context, next *Plan, files []workspace.FileEdit) (commit string, err error) {
	err = p.journal.transact(ctx, p.head, files, func() (err error) {
		if p.config.Prepare != "" {
			if err := p.runner.Prepare(ctx, p.root, p.config.Prepare, next.prepareEnv(), nil); err != nil {
				return err
			}
		}
		commit, err = p.repo.CommitAll(ctx, p.title(next))
		return err
	})
	if err != nil {
		return "", err
	}
	return p.repo.Reword(ctx, p.title(next)+"\n\n"+treeTrailer+p.repo.Tree(ctx, commit)) // hooks may have changed the tree
}

// title returns the subject of the commit, which is also the title of the pull request.
func (p *proposer) title(next *Plan) string {
	subject, _, _ := strings.Cut(commitMessage(p.config.CommitMessage, next.Releases, 0), "\n")
	return strings.TrimSpace(skipMarker.ReplaceAllString(subject, ""))
}

// describeProposal updates the open pull request, or else opens one. It returns the URL.
func (p *proposer) describeProposal(ctx context.Context, open *forge.PullRequest, next *Plan) (url string, err error) {
	body := "Merge this pull request to release these versions.\n\n" + skipMarker.ReplaceAllString(next.Markdown(), "")
	verb := "updated"
	if open != nil {
		err = p.forge.UpdatePullRequest(ctx, open.Number, p.title(next), body)
	} else {
		verb = "opened"
		open, err = p.forge.CreatePullRequest(ctx, p.branches, p.title(next), body)
	}
	if err != nil {
		return "", fmt.Errorf("%s is pushed, but its pull request is not %s; run the command again: %w", p.branches.Head, verb, err)
	}
	p.Logf("%s the release pull request for %s: %s", verb, phrase.List(next.Releases), open.URL)
	return open.URL, nil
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
