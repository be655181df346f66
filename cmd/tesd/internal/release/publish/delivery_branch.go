package publish

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/tesd/tesd/cmd/tesd/internal/lazyregexp"
	"github.com/tesd/tesd/cmd/tesd/internal/release/checkout"
	"github.com/tesd/tesd/cmd/tesd/internal/release/git"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan"
	"github.com/tesd/tesd/internal/text/phrase"
)

// skipDirective matches the texts with which a commit message turns off the pipeline that would publish the release.
var skipDirective = lazyregexp.New(`(?i) ?(\[(skip[ -](ci|actions)|(ci|actions)[ -]skip|no ci)\]|\*\*\*NO_CI\*\*\*)`)

// A remoteBranch is the branch of HEAD at the remote. It decides what is released.
type remoteBranch struct {
	repo *git.Repo
	logf func(format string, args ...any)
	name string

	remote *git.Remote // as of the last fetch
	seen   []string    // the tips that the branch is known to have had
}

// findRemoteBranch finds the branch of HEAD, without asking the remote yet. flag is the one that needs a branch.
func findRemoteBranch(ctx context.Context, c *checkout.Checkout, o Options, flag string) (*remoteBranch, error) {
	b, err := c.Branch(ctx)
	if err != nil {
		return nil, err
	}
	if b.Name == "" {
		return nil, fmt.Errorf(`%s needs a branch, but HEAD is detached and the CI system names none; switch to it, or create it with "git switch -c BRANCH"`, flag)
	}
	if err := checkUpstream(o, b.Name, b.Upstream); err != nil {
		return nil, err
	}
	return &remoteBranch{repo: c.Repo, logf: c.Logf, name: b.Name, seen: []string{b.Fetched, b.Triggered}}, nil
}

// checkUpstream returns an error if a branch tracks another remote than origin, and nobody has said
// which of the two gets the release. One of them may be a fork, or a public mirror.
func checkUpstream(o Options, branch, upstream string) error {
	const local = "." // it tracks another branch of the clone
	if o.Remote != "" || upstream == "" || upstream == local || upstream == git.DefaultRemote {
		return nil
	}
	return plan.Conflictf("%s tracks the remote %s, but the release would go to %s.\nChoose with --remote %s or --remote %[3]s, or set publish.remote.",
		branch, upstream, git.DefaultRemote, phrase.ShellQuote(upstream))
}

func (b *remoteBranch) fetch(ctx context.Context) (*git.Remote, error) {
	remote, err := b.repo.ReadRemote(ctx, b.name)
	if err != nil {
		return nil, fmt.Errorf("reading the remote %q: %w", b.repo.RemoteName(), err)
	}
	b.remote = remote
	if !slices.Contains(b.seen, remote.Tip) {
		b.seen = append(b.seen, remote.Tip)
	}
	return remote, nil
}

func (b *remoteBranch) contains(ctx context.Context, commit string) (bool, error) {
	switch b.remote.Tip {
	case commit:
		return true, nil
	case "":
		return false, nil
	}
	return b.repo.Contains(ctx, b.remote.Tip, commit)
}

// canFastForwardTo reports whether a commit can be pushed without force.
func (b *remoteBranch) canFastForwardTo(ctx context.Context, commit string) (bool, error) {
	tip := b.remote.Tip
	if tip == "" || tip == commit {
		return true, nil
	}
	return b.repo.Contains(ctx, commit, tip)
}

// push fast-forwards the branch to a commit, unless the branch has changed since the last fetch.
func (b *remoteBranch) push(ctx context.Context, commit string) error {
	return b.repo.ReplaceBranch(ctx, b.name, b.remote.Tip, commit)
}

// lostCommit returns a commit of HEAD that the branch once had, and that a force-push or a deletion has removed. It
// returns "" if there is none. A push would bring such a commit back.
func (b *remoteBranch) lostCommit(ctx context.Context) (string, error) {
	for _, old := range b.seen {
		if old == "" || old == b.remote.Tip {
			continue
		}
		shared, err := b.repo.MergeBases(ctx, old)
		if err != nil && !errors.Is(err, git.ErrNoMergeBase) {
			return "", err
		}
		for _, commit := range shared {
			isKept, err := b.contains(ctx, commit)
			if err != nil {
				return "", err
			}
			if !isKept {
				return commit, nil
			}
		}
	}
	return "", nil
}

// checkNotLost ends the run if the remote branch has lost a commit of HEAD, because what has left the branch must not
// be released. It returns nil otherwise. For namesPackages, see [remoteBranch.endRun].
func (b *remoteBranch) checkNotLost(ctx context.Context, namesPackages bool) error {
	lost, err := b.lostCommit(ctx)
	if err != nil || lost == "" {
		return err
	}
	wasReset, err := b.canFastForwardTo(ctx, lost)
	if err != nil {
		return err
	}
	if !wasReset { // the branch was rewritten, and its new tip has a job of its own
		rewritten := fmt.Sprintf("%s was rewritten at %s, and has commit %.7s instead of %.7s, so this run has uploaded nothing", b.name, b.repo.RemoteName(), b.remote.Tip, lost)
		return b.endRun(ctx, rewritten, "the job of the new commit will release what the branch has now", namesPackages)
	}
	return &finalError{plan.Conflictf("%s no longer has commit %.7s at %s, because the branch was reset or deleted, so this run has pushed and uploaded nothing.\n"+
		"To release that commit all the same, push it first.", b.name, lost, b.repo.RemoteName())}
}

// leaveToTip ends a run whose remote branch has newer commits; see [remoteBranch.endRun].
func (b *remoteBranch) leaveToTip(ctx context.Context, namesPackages bool) error {
	moved := fmt.Sprintf("%s has moved on to commit %.7s at %s, so this run has uploaded nothing", b.name, b.remote.Tip, b.repo.RemoteName())
	return b.endRun(ctx, moved, "the job of that commit will release its changes", namesPackages)
}

// endRun returns [errDone], a success, if the job of the branch's tip will release instead of this run. It returns a
// conflict if no such job starts, or if this run's arguments name packages, which that job would not know. moved tells
// the user what has happened, and outlook what happens next.
func (b *remoteBranch) endRun(ctx context.Context, moved, outlook string, namesPackages bool) error {
	if namesPackages {
		return &finalError{plan.Conflictf("%s.\nPull, and run the command again.", moved)}
	}
	if err := b.checkTipStartsJob(ctx, moved); err != nil {
		return &finalError{err}
	}
	b.logf("%s; %s", moved, outlook)
	return &finalError{errDone}
}

// checkTipStartsJob returns an error that starts with summary if the tip says "[skip ci]" or the like, because a run
// cannot leave its work to a job that never starts. A release commit may say so: its job has taken all earlier changes.
func (b *remoteBranch) checkTipStartsJob(ctx context.Context, summary string) error {
	if b.remote.Tip == "" {
		return nil
	}
	var tip git.Commit
	if err := b.repo.Log(ctx, b.remote.Tip, 1, func(g git.Commit) { tip = g }); err != nil {
		return err
	}
	directive := skipDirective.FindStringSubmatch(tip.Message)
	if directive == nil || checkout.IsReleaseCommit(tip) {
		return nil
	}
	return plan.Conflictf("%s.\nThat commit says %s, so no job will start for it. Start the pipeline of %s by hand, or push another commit.", summary, directive[1], b.name)
}
