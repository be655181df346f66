package publish

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/tesd/tesd/internal/release/plan"
)

// errMovedOn means that the remote branch has got another commit while the run held a reservation.
var errMovedOn = errors.New("the remote branch has moved on")

// readRemote finds the branch of HEAD. With Push, it also fetches that branch and the tags.
func (p *publisher) readRemote(ctx context.Context) error {
	c := p.checkout
	if p.branch.Name == "" {
		head, err := c.repo.Resolve(ctx, "HEAD")
		if err != nil {
			return err
		}
		if p.branch, err = c.repo.Branch(ctx, head, c.config.DefaultBranch); err != nil {
			return err
		}
	}
	if !c.Push {
		return nil
	}
	if p.branch.Name == "" {
		return errors.New(`--push needs a branch, but HEAD is detached and the CI system names none; run "git switch -C BRANCH" first`)
	}
	remote, err := c.repo.ReadRemote(ctx, p.branch.Name)
	if err != nil {
		return fmt.Errorf("reading the remote \"origin\" for --push: %w", err)
	}
	p.remote = remote
	return nil
}

// remoteHasChanged reads the remote again, and reports whether the branch or the number of tags has changed.
func (p *publisher) remoteHasChanged(ctx context.Context) bool {
	old := p.remote
	if old == nil || p.readRemote(ctx) != nil {
		return false
	}
	return p.remote.Tip != old.Tip || len(p.remote.Tags) != len(old.Tags)
}

// canPush reports whether a commit can be pushed without force.
func (p *publisher) canPush(ctx context.Context, commit string) bool {
	return p.remote.Tip == "" || p.remote.Tip == commit || p.checkout.repo.Contains(ctx, commit, p.remote.Tip)
}

// isPushed reports whether the remote branch contains a commit.
func (p *publisher) isPushed(ctx context.Context, commit string) bool {
	return p.remote.Tip == commit || p.remote.Tip != "" && p.checkout.repo.Contains(ctx, p.remote.Tip, commit)
}

// pushedCommit returns the release commit of a reservation if the remote branch contains one, and otherwise "".
func (p *publisher) pushedCommit(ctx context.Context, reservation uint64) (string, error) {
	if p.remote.Tip == "" || p.remote.Tip == p.source {
		return "", nil
	}
	// After the merge of a pull request, the source itself is the release commit.
	if p.earlierState().Commit == p.source && p.isPushed(ctx, p.source) {
		return p.source, nil
	}
	return p.findReleaseCommit(ctx, p.remote.Tip, reservation)
}

// followRemote ends the run if the remote branch has moved on without the commit of its release. The tags of a release
// that is committed can be pushed in any case.
func (p *publisher) followRemote(ctx context.Context) error {
	pushesCommit := p.remote != nil && !p.byPullRequest && !p.onlyRestores()
	if !pushesCommit || p.canPush(ctx, p.project.History.Head()) {
		return nil
	}
	if p.rerun != nil {
		if commit, err := p.pushedCommit(ctx, p.rerun.number()); commit != "" || err != nil {
			return err
		}
	}
	return p.leaveToNewerCommit()
}

// leaveToNewerCommit ends a run whose branch has moved on. The job of the newer commit does not know this run's arguments.
func (p *publisher) leaveToNewerCommit() error {
	moved := fmt.Sprintf("%s has moved on to commit %.7s at origin, so this run has uploaded nothing", p.branch.Name, p.remote.Tip)
	if p.request.NamePackages() {
		return plan.Conflictf("%s.\nPull, and run the command again.", moved)
	}
	p.checkout.Logf("%s; the job of that commit will release its changes", moved)
	p.Plan.Plan = &plan.Plan{Releases: []*plan.Release{}}
	return errDone
}

// pushCommit pushes the release commit. If another run of the release was faster, this run continues with that commit.
func (p *publisher) pushCommit(ctx context.Context) error {
	if p.remote == nil || p.isPushed(ctx, p.releaseCommit) {
		return nil
	}
	if err := p.confirm(ctx); err != nil {
		return errors.Join(err, p.dropCommit(ctx))
	}
	rejected := p.checkout.repo.PushBranch(ctx, p.branch.Name, p.releaseCommit)
	if rejected == nil {
		return nil
	}
	if err := p.readRemote(ctx); err != nil {
		p.keepsVersions = true // the push may have arrived, and a rerun then needs the reservation to recognize the commit
		return errors.Join(rejected, p.dropCommit(ctx))
	}
	if p.isPushed(ctx, p.releaseCommit) { // only the response was lost, or another run has pushed the same commit
		return nil
	}
	switch commit, err := p.pushedCommit(ctx, p.reserved.Reservation); {
	case err != nil:
		return err
	case commit != "":
		return p.moveTo(ctx, commit)
	case p.canPush(ctx, p.releaseCommit):
		return errors.Join(rejected, p.dropCommit(ctx))
	case p.released.Load():
		p.checkout.Logf("%s has moved on at origin without the release commit; the next release will catch up with it", p.branch.Name)
		return nil
	}
	if err := p.dropCommit(ctx); err != nil {
		return err
	}
	return errMovedOn
}

// pushTags pushes the tags that the remote lacks. It tries twice, because a concurrent run may push some of them too.
func (p *publisher) pushTags(ctx context.Context) error {
	if p.remote == nil {
		return nil
	}
	err := p.pushMissingTags(ctx)
	if err != nil && p.readRemote(ctx) == nil {
		err = p.pushMissingTags(ctx)
	}
	if err != nil {
		return fmt.Errorf("the versions are released, but their tags are not pushed; the next run will push them: %w", err)
	}
	return nil
}

func (p *publisher) pushMissingTags(ctx context.Context) error {
	var missing []string
	for _, t := range p.tagged {
		if p.remote.Tags[t.Tag] != t.Commit {
			missing = append(missing, t.Tag)
		}
	}
	slices.Sort(missing)
	if err := p.checkout.repo.PushTags(ctx, slices.Compact(missing)); err != nil {
		return err
	}
	for _, t := range p.tagged {
		p.remote.Tags[t.Tag] = t.Commit
	}
	return nil
}
