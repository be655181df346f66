package publish

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/tesd/tesd/cmd/tesd/internal/release/checkout"
	"github.com/tesd/tesd/cmd/tesd/internal/release/git"
	"github.com/tesd/tesd/cmd/tesd/internal/release/history"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan"
	"github.com/tesd/tesd/cmd/tesd/internal/release/publish/forge"
	"github.com/tesd/tesd/internal/text/phrase"
)

// A pushDelivery pushes the release commit before the first upload, and the tags after the last.
type pushDelivery struct {
	localDelivery
	branch *remoteBranch
	forge  forge.Forge   // nil if there is none
	wait   time.Duration // for the rate limits of the forge
}

func (p *pushDelivery) fetch(ctx context.Context) (*git.Remote, error) { return p.branch.fetch(ctx) }

func (*pushDelivery) reachesRemote() bool { return true }

// decide plans the release only if the remote branch still wants it. The run ends if the branch has lost HEAD. If the branch
// has moved on, the job of its tip takes over, unless this run has no new release commit to push.
func (p *pushDelivery) decide(ctx context.Context, planner planner, s *situation) (*decision, error) {
	if err := p.branch.checkNotLost(ctx, s.arguments.NamePackages()); err != nil {
		return nil, err
	}
	// A canceled run leaves the commits before the reverted one to the job of the tip, so that job has to start.
	if s.state == history.StateCanceled && !s.arguments.NamePackages() {
		canceled := describeCanceled(p.branch.name, s.history.Canceled)
		if err := p.branch.checkTipStartsJob(ctx, fmt.Sprintf("%s. The branch ends in commit %.7s", canceled, p.branch.remote.Tip)); err != nil {
			return nil, &finalError{err}
		}
	}
	canPush, err := p.branch.canFastForwardTo(ctx, s.head())
	if err != nil {
		return nil, err
	}
	// A release that is over can still get its tags and a late upload, wherever the branch is.
	if s.state.IsOver() || canPush {
		return planner.decide(ctx, s)
	}
	// A finished release of HEAD with other arguments can be completed too, if this run plans nothing further.
	// Anything else, even a mistake that prevents a plan, is a matter for the job of the tip.
	if s.history.Finished != nil {
		d, err := planner.decide(ctx, s)
		if errors.Is(err, git.ErrFailed) {
			return nil, err
		}
		if err == nil && d.onlyCompletesHead() {
			return d, nil
		}
	}
	// The branch may have moved on because an earlier run of this release has pushed its commit.
	if s.state == history.StateContinued {
		commit, err := p.pushedCommit(ctx, s, s.earlier.Names())
		if err != nil {
			return nil, err
		}
		if commit != "" {
			return planner.decide(ctx, s)
		}
	}
	if err := p.checkTipIsNotOwn(ctx, s); err != nil {
		return nil, err
	}
	return nil, p.branch.leaveToTip(ctx, s.arguments.NamePackages())
}

// checkTipIsNotOwn returns an error if the tip of the remote branch is a release commit of this run's source and
// command. The run cannot continue that release, because some of its versions were freed. It cannot leave the release
// to the tip's job either, because no other job comes after such a commit.
func (p *pushDelivery) checkTipIsNotOwn(ctx context.Context, s *situation) error {
	tip := p.branch.remote.Tip
	traces, err := p.checkout.ReleasesOnTop(ctx, s.source(), tip)
	if slices.ContainsFunc(traces, func(t plan.Trace) bool { return t.Commit == tip && t.Command == s.arguments.Command }) {
		return plan.Conflictf("%s ends in commit %.7s, whose release has failed and cannot be continued.\nPull, and run the command again.", p.branch.name, tip)
	}
	return err
}

// pushedCommit returns the commit of a release with the given versions if the remote branch contains one, and otherwise "".
func (p *pushDelivery) pushedCommit(ctx context.Context, s *situation, versions []string) (string, error) {
	if s.releasesSource() {
		isPushed, err := p.branch.contains(ctx, s.source())
		if err != nil {
			return "", err
		}
		if isPushed {
			return s.source(), nil
		}
	}
	return findReleaseCommit(ctx, p.checkout, s.source(), p.branch.remote.Tip, versions)
}

// edits leaves out a release commit that would change no file, because a protected branch would refuse it. The mark is
// then the trace of the release. If the settings have "prepare", only running that script shows whether a file changes.
func (p *pushDelivery) edits(ctx context.Context, d *decision, date time.Time) (checkout.Edits, error) {
	edits, err := p.localDelivery.edits(ctx, d, date)
	if edits.Needed && len(edits.Files) == 0 {
		edits.Optional = true
		edits.Needed = p.checkout.Config.Prepares()
	}
	return edits, err
}

// check finds the forge for the pages of the releases. A repository that has none can still be pushed.
func (p *pushDelivery) check(ctx context.Context) (err error) {
	if p.forge != nil || !p.wantsPages() {
		return nil
	}
	if p.forge, err = openForge(ctx, p.checkout, p.wait); errors.Is(err, forge.ErrUnavailable) {
		if !errors.Is(err, forge.ErrNoForge) { // there is a forge, so the user may expect pages
			p.checkout.Warnf("creating no releases on a forge, because %v. If you want none, set forge-releases to false", err)
		}
		return nil
	}
	return err
}

// findCommit returns the release commit that an earlier run has pushed, or "". It fetches again, because the cluster
// was read after the remote, and may know of a run that has pushed in between.
func (p *pushDelivery) findCommit(ctx context.Context, d *decision) (string, error) {
	if _, err := p.fetch(ctx); err != nil {
		return "", err
	}
	return p.pushedCommit(ctx, d.situation, d.earlier.Names())
}

// sendCommit pushes the release commit. If the remote refuses because the branch has changed meanwhile, it decides again.
func (p *pushDelivery) sendCommit(ctx context.Context, d *decision, r *reservation, commit string) (string, error) {
	b := p.branch
	if commit == d.source() { // there may be nothing to push, and then no push would notice that the branch has changed
		if _, err := b.fetch(ctx); err != nil {
			return "", err
		}
	}
	for {
		if settled, err := p.settledCommit(ctx, d, r, commit); settled != "" || err != nil {
			return settled, err
		}
		if err := r.confirm(ctx); err != nil {
			return "", err
		}
		before := b.remote.Tip
		rejected := b.push(ctx, commit)
		if rejected == nil {
			return commit, nil
		}
		if _, err := b.fetch(ctx); err != nil {
			r.keepsVersions = true // the push may have arrived, and a rerun then needs the reservation to recognize the commit
			return "", rejected
		}
		if b.remote.Tip == before { // no other push explains the refusal
			return "", fmt.Errorf("%w\nIf %s is protected, release with --pull-request instead of --push", rejected, b.name)
		}
	}
}

// settledCommit returns the commit to release if the remote branch needs no push for it. It returns "" if commit has to be
// pushed, and an error if the run has to end.
func (p *pushDelivery) settledCommit(ctx context.Context, d *decision, r *reservation, commit string) (string, error) {
	b := p.branch
	if err := b.checkNotLost(ctx, d.arguments.NamePackages()); err != nil {
		return "", err
	}
	if b.remote.Tip == commit {
		return commit, nil
	}
	if canPush, err := b.canFastForwardTo(ctx, commit); canPush || err != nil {
		return "", err
	}
	isPushed, err := b.contains(ctx, commit)
	if err != nil {
		return "", err
	}
	// The branch has moved on, so the job of its tip takes over, with three exceptions.
	hasStarted := commit != d.source() || d.state != history.StateNew // the source alone does not show a release
	if hasStarted && isPushed {                                       // the branch has the commit of this release
		return commit, nil
	}
	if other, err := p.pushedCommit(ctx, d.situation, d.Names()); other != "" || err != nil { // it has that of another run
		return other, err
	}
	if r.committedByOther.Load() { // the versions are released, and need their tags
		p.warnOfLeftCommit()
		return commit, nil
	}
	return "", b.leaveToTip(ctx, d.arguments.NamePackages())
}

// sendFinished pushes a commit that a run without --push has left in this clone.
func (p *pushDelivery) sendFinished(ctx context.Context, commit string) error {
	if isPushed, err := p.branch.contains(ctx, commit); isPushed || err != nil {
		return err
	}
	canPush, err := p.branch.canFastForwardTo(ctx, commit)
	if err != nil {
		return err
	}
	if canPush {
		return p.branch.push(ctx, commit)
	}
	p.warnOfLeftCommit()
	return nil
}

func (p *pushDelivery) warnOfLeftCommit() {
	b := p.branch
	p.checkout.Warnf("%s has moved on at %s without the release commit; the next release will catch up with it", b.name, b.repo.RemoteName())
}

// checkNotLost fetches, and returns an error if the branch has lost a commit of HEAD. The error is never [errDone],
// because the job of another commit would not make this run's late upload.
func (p *pushDelivery) checkNotLost(ctx context.Context) error {
	if _, err := p.fetch(ctx); err != nil {
		return err
	}
	return p.branch.checkNotLost(ctx, true)
}

// sendMark also marks a release commit, because the mark stays if a force-push removes the commit.
func (p *pushDelivery) sendMark(ctx context.Context, t plan.Trace) error {
	if err := p.checkout.Mark(ctx, t); err != nil {
		return err
	}
	return p.checkout.Repo.PushMark(ctx, t.Commit)
}

// sendTags pushes the tags that the remote lacks, and creates the pages that the forge lacks. If the remote refuses
// some tags, the others still get their pages.
func (p *pushDelivery) sendTags(ctx context.Context, tags []checkout.TaggedVersion) (changed bool, err error) {
	missing := p.missingTags(tags)
	changed = missing != nil
	pushErr := p.pushTags(ctx, tags)
	if err := p.keepDrafts(ctx, missing); err != nil {
		return false, errors.Join(pushErr, err)
	}
	if pushErr != nil {
		refused := p.unpushedTagsError(tags, pushErr)
		_, err := p.createPages(ctx, slices.DeleteFunc(slices.Clone(tags), p.lacksTag))
		return false, errors.Join(refused, err)
	}
	created, err := p.createPages(ctx, tags)
	return changed || created, err
}

// unpushedTagsError says how the missing tags of one commit can reach the remote. After a refusal, only a tag by hand always
// works: if the mark was refused too, a rerun without a cluster cannot tell that the uploads are its own.
func (p *pushDelivery) unpushedTagsError(tags []checkout.TaggedVersion, cause error) error {
	missing := p.missingTags(tags)
	problem := fmt.Sprintf("the versions are released, but the tags %s are not pushed", phrase.List(missing))
	if !errors.Is(cause, git.ErrRefused) {
		return fmt.Errorf("%s; run the command again to push them: %w", problem, cause)
	}
	if !p.branch.remote.Lacks(missing[0]) {
		return fmt.Errorf("%s: %w\nThe remote has %s at another commit. "+
			"Never replace the tag of a Go module: retract that version, and release a higher one. "+
			"If any other tag is a mistake, delete it there first", problem, cause, missing[0])
	}
	push := phrase.ShellCommand("git", "push", p.checkout.Repo.RemoteName(), tags[0].Commit+":refs/tags/"+missing[0])
	return fmt.Errorf("%s: %w\nA job can only push them once the rule is lifted, or with a stronger token in %s.\n"+
		"You can also push each tag yourself, without its notes, as in: %s", problem, cause, forge.TokenVariable, push)
}

func (p *pushDelivery) lacksTag(t checkout.TaggedVersion) bool {
	return p.branch.remote.Tags[t.Tag] != t.Commit
}

func (p *pushDelivery) missingTags(tags []checkout.TaggedVersion) (names []string) {
	for _, t := range tags {
		if p.lacksTag(t) {
			names = append(names, t.Tag)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// pushTags tries twice, because a concurrent run may push some of the tags too.
func (p *pushDelivery) pushTags(ctx context.Context, tags []checkout.TaggedVersion) error {
	err := p.checkout.Repo.PushTags(ctx, p.missingTags(tags))
	if err != nil {
		if _, fetchErr := p.fetch(ctx); fetchErr == nil {
			err = p.checkout.Repo.PushTags(ctx, p.missingTags(tags))
		}
	}
	if err != nil {
		return err
	}
	for _, t := range tags {
		p.branch.remote.Tags[t.Tag] = t.Commit
	}
	return nil
}
