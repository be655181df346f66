package publish

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/tesd/tesd/internal/release/checkout"
	"github.com/tesd/tesd/internal/release/checkout/git"
	"github.com/tesd/tesd/internal/release/plan"
	"github.com/tesd/tesd/internal/release/publish/forge"
)

// A pushDelivery pushes the release commit before the first upload, and the tags after the last.
type pushDelivery struct {
	localDelivery
	branch git.Branch  // as it was before the first fetch
	remote *git.Remote // as of the last fetch
	forge  forge.Forge // nil if there is none
}

// findBranch returns HEAD and its branch. flag is the one that needs a branch.
func findBranch(ctx context.Context, c *checkout.Checkout, flag string) (head string, b git.Branch, err error) {
	if head, err = c.Repo.Resolve(ctx, "HEAD"); err != nil {
		return "", b, err
	}
	if b, err = c.Repo.Branch(ctx, head, c.Config.DefaultBranch); err == nil && b.Name == "" {
		err = fmt.Errorf(`%s needs a branch, but HEAD is detached and the CI system names none; run "git switch -C BRANCH" first`, flag)
	}
	return head, b, err
}

func (p *pushDelivery) fetch(ctx context.Context) (*git.Remote, error) {
	remote, err := p.checkout.Repo.ReadRemote(ctx, p.branch.Name)
	if err != nil {
		return nil, fmt.Errorf("reading the remote \"origin\" for --push: %w", err)
	}
	p.remote = remote
	return remote, nil
}

// canPush reports whether a commit can be pushed without force.
func (p *pushDelivery) canPush(ctx context.Context, commit string) bool {
	return p.remote.Tip == "" || p.remote.Tip == commit || p.checkout.Repo.Contains(ctx, commit, p.remote.Tip)
}

// isPushed reports whether the remote branch contains a commit.
func (p *pushDelivery) isPushed(ctx context.Context, commit string) bool {
	return p.remote.Tip == commit || p.remote.Tip != "" && p.checkout.Repo.Contains(ctx, p.remote.Tip, commit)
}

// pushedCommit returns the commit of a release with the given versions if the remote branch contains one, and otherwise "".
func (p *pushDelivery) pushedCommit(ctx context.Context, s *situation, versions []string) (string, error) {
	source := s.source()
	if hasNoCommit := s.earlier != nil && s.earlier.commit == source; hasNoCommit && p.isPushed(ctx, source) {
		return source, nil
	}
	return findReleaseCommit(ctx, p.checkout, source, p.remote.Tip, versions)
}

// decide ends the run if the remote branch has moved on without the commit of its release. The tags of a release that is
// over can be pushed in any case.
func (p *pushDelivery) decide(ctx context.Context, planner planner, s *situation) (*decision, error) {
	if s.state.isOver() || p.canPush(ctx, s.head()) {
		return planner.decide(ctx, s)
	}
	if s.state == stateContinued {
		if commit, err := p.pushedCommit(ctx, s, s.earlier.names()); err != nil {
			return nil, err
		} else if commit != "" {
			return planner.decide(ctx, s)
		}
	}
	return nil, p.leaveToNewerCommit(s)
}

// leaveToNewerCommit ends a run whose branch has moved on. The job of the newer commit does not know this run's arguments.
func (p *pushDelivery) leaveToNewerCommit(s *situation) error {
	moved := fmt.Sprintf("%s has moved on to commit %.7s at origin, so this run has uploaded nothing", p.branch.Name, p.remote.Tip)
	if s.arguments.NamePackages() {
		return &finalError{plan.Conflictf("%s.\nPull, and run the command again.", moved)}
	}
	p.checkout.Logf("%s; the job of that commit will release its changes", moved)
	return &finalError{errDone}
}

func (p *pushDelivery) findCommit(ctx context.Context, d *decision) (string, error) {
	if _, err := p.fetch(ctx); err != nil { // the cluster was read later than the remote
		return "", err
	}
	return p.pushedCommit(ctx, d.situation, d.earlier.names())
}

func (p *pushDelivery) sendCommit(ctx context.Context, d *decision, r *reservation, commit string) (string, error) {
	if p.isPushed(ctx, commit) {
		return commit, nil
	}
	if d.state == stateFinished { // an earlier run without --push has left the commit in this clone
		if !p.canPush(ctx, commit) {
			return commit, nil
		}
		return commit, p.checkout.Repo.PushBranch(ctx, p.branch.Name, commit)
	}
	if err := r.confirm(ctx); err != nil {
		return "", err
	}
	rejected := p.checkout.Repo.PushBranch(ctx, p.branch.Name, commit)
	if rejected == nil {
		return commit, nil
	}
	if _, err := p.fetch(ctx); err != nil {
		r.keepsVersions = true // the push may have arrived, and a rerun then needs the reservation to recognize the commit
		return "", rejected
	}
	if p.isPushed(ctx, commit) { // only the response was lost, or another run has pushed the same commit
		return commit, nil
	}
	switch other, err := p.pushedCommit(ctx, d.situation, d.Names()); {
	case err != nil, other != "":
		return other, err
	case p.canPush(ctx, commit):
		return "", rejected
	case r.committed.Load():
		p.checkout.Logf("%s has moved on at origin without the release commit; the next release will catch up with it", p.branch.Name)
		return commit, nil
	}
	return "", p.leaveToNewerCommit(d.situation)
}

func (p *pushDelivery) sendMark(ctx context.Context, t plan.Trace) error {
	if t.Commit != t.Source {
		return nil
	}
	if err := p.checkout.Mark(ctx, t); err != nil {
		return err
	}
	return p.checkout.Repo.PushMark(ctx, t.Commit)
}

// sendTags pushes the tags that the remote lacks, and creates their pages. It tries twice to push, because a concurrent run
// may push some of the tags too.
func (p *pushDelivery) sendTags(ctx context.Context, tags []checkout.TaggedVersion) error {
	err := p.pushMissingTags(ctx, tags)
	if err != nil {
		if _, fetchErr := p.fetch(ctx); fetchErr == nil {
			err = p.pushMissingTags(ctx, tags)
		}
	}
	if err != nil {
		return fmt.Errorf("the versions are released, but their tags are not pushed; the next run will push them: %w", err)
	}
	if err := p.createPages(ctx, tags); err != nil {
		return fmt.Errorf("the versions are released and pushed, but the forge lacks their releases; run the command again: %w", err)
	}
	return nil
}

func (p *pushDelivery) pushMissingTags(ctx context.Context, tags []checkout.TaggedVersion) error {
	var missing []string
	for _, t := range tags {
		if p.remote.Tags[t.Tag] != t.Commit {
			missing = append(missing, t.Tag)
		}
	}
	slices.Sort(missing)
	if err := p.checkout.Repo.PushTags(ctx, slices.Compact(missing)); err != nil {
		return err
	}
	for _, t := range tags {
		p.remote.Tags[t.Tag] = t.Commit
	}
	return nil
}

// check finds the forge for the pages of the releases. A repository that has none can still be pushed.
func (p *pushDelivery) check(ctx context.Context) (err error) {
	if p.forge != nil || !p.wantsPages() {
		return nil
	}
	if p.forge, err = openForge(ctx, p.checkout); errors.Is(err, forge.ErrUnavailable) {
		p.checkout.Logf("creating no releases on a forge, because %v", err)
		return nil
	}
	return err
}
