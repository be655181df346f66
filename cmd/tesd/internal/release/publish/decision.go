package publish

import (
	"context"
	"fmt"

	"github.com/tesd/tesd/cmd/tesd/internal/release/git"
	"github.com/tesd/tesd/cmd/tesd/internal/release/history"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan"
	"github.com/tesd/tesd/internal/text/phrase"
	"github.com/tesd/tesd/internal/version"
)

// A situation is the findings of a command, and how the command relates to the earlier releases of HEAD. Nobody changes
// it. If a concurrent run commits the reservation afterwards, [reservation.committedByOther] says so.
type situation struct {
	*findings
	state   history.State
	earlier *history.Release // the release that the run repeats; nil for a new or canceled run
}

// classify returns the situation of a run with the arguments of the findings.
func (f *findings) classify(run history.Run) *situation {
	run.Command = f.arguments.Command
	state, earlier := f.history.Classify(run)
	return &situation{findings: f, state: state, earlier: earlier}
}

// next returns the situation of a command that plans the next release, whatever earlier runs have done with HEAD. Such a
// command, like "tesd plan --write", is about a commit that does not exist yet.
func (f *findings) next() *situation { return &situation{findings: f, state: history.StateNew} }

// source returns the commit from which the release is planned. It is the parent of HEAD if HEAD is the release commit.
func (s *situation) source() string {
	if s.earlier != nil {
		return s.earlier.Source
	}
	return s.head()
}

// releasesSource reports whether an earlier run has found that the release needs no commit of its own.
func (s *situation) releasesSource() bool {
	return s.earlier != nil && s.earlier.Commit == s.earlier.Source
}

// repeats reports whether a version of a package belongs to the release that the run repeats.
func (s *situation) repeats(p *plan.Package, v version.Version) bool {
	return s.earlier != nil && s.earlier.Versions[p].Compare(v) == 0
}

// mayHaveUploaded reports whether an earlier run may have uploaded a version of this release. A version in the index is
// then no conflict, and a failure of this run must not free the versions.
func (s *situation) mayHaveUploaded() bool {
	return s.state != history.StateNew || s.history.HasOldMark
}

// rivals returns the releases of other runs on this branch that a new release would wait for or supersede. A run that
// repeats a release does neither, so it has no rivals.
func (s *situation) rivals() []*history.Release {
	branch := s.project.Branch.Name
	if branch == "" || s.state != history.StateNew {
		return nil
	}
	var rivals []*history.Release
	for _, r := range s.history.Releases {
		hasEnded := r.Status == history.Committed || r.Status == history.Superseded // a freed one keeps its uploads
		if r.Branch == branch && !hasEnded {
			rivals = append(rivals, r)
		}
	}
	return rivals
}

// A decision is the plan for a situation. Nobody changes it either.
type decision struct {
	*situation
	*plan.Plan

	// hasLateNotes is set if the plan can have notes that the changelogs lack, because a merge is published as it is.
	hasLateNotes bool
}

// runningRival returns a running release of the branch that has a package of the plan, or nil.
func (d *decision) runningRival() *history.Release {
	for _, other := range d.rivals() {
		if other.Status == history.Running && other.Overlaps(d.Plan) {
			return other
		}
	}
	return nil
}

// releaseNothing returns the decision to release nothing. The run still catches up with earlier releases.
func (s *situation) releaseNothing() *decision { return &decision{situation: s, Plan: plan.Nothing()} }

// released returns the part of the plan that gets tags. Of a superseded release, that is only what it has uploaded,
// because a later release has taken over the rest.
func (d *decision) released() *plan.Plan {
	return d.Only(func(r *plan.Release) bool {
		return d.state != history.StateSuperseded || d.earlier.Digests[r.EntityID] != ""
	})
}

// onlyCompletesHead reports whether HEAD is released, with whatever arguments, and the run plans no further release.
func (d *decision) onlyCompletesHead() bool {
	isReleased := d.state == history.StateFinished || d.history.Finished != nil
	return isReleased && len(d.Releases) == 0
}

func (d *decision) packageIDs() []string {
	return mapSlice(d.Releases, func(r *plan.Release) string { return r.EntityID })
}

// decide makes the plan for a situation, and prints its warnings. A rerun gets the versions of the release that it repeats.
func (p planner) decide(ctx context.Context, s *situation) (*decision, error) {
	if s.state == history.StateFinished {
		p.checkout.Logf("this commit is already released, as %s", phrase.List(s.earlier.Names()))
		return s.releaseNothing(), nil
	}
	if s.state == history.StateCanceled {
		canceled := describeCanceled(s.project.Branch.Name, s.history.Canceled)
		if s.arguments.NamePackages() { // no later job knows these arguments, so the user must not take this for a success
			return nil, &finalError{plan.Conflictf("%s.\nTo release what the branch has now, pull, and run the command again.", canceled)}
		}
		p.checkout.Logf("%s", canceled)
		return s.releaseNothing(), nil
	}
	request := plan.Request{
		Arguments: s.arguments, NextFree: p.nextFree, Taken: p.taken,
		Unchecked: p.unchecked, IsMerge: p.isMerge, IsSnapshot: p.isSnapshot, OnlyPlans: p.onlyPlans, Now: p.now,
		ExpectsUploads: p.uploads || p.onlyPlans && p.checkout.Config.Publish.Upload,
	}
	if s.earlier != nil {
		request.Pinned = s.earlier.Versions
	}
	made, err := p.checkout.MakePlan(ctx, s.project, request)
	if err != nil {
		return nil, err
	}
	if s.state == history.StateNew {
		if err := p.checkFiles(made); err != nil {
			return nil, err
		}
	}
	if err := s.checkManifests(); err != nil && !p.onlyPlans {
		return nil, err
	}
	p.checkout.Warn(made.Warnings)
	for _, remark := range made.Remarks {
		p.checkout.Logf("%s", remark)
	}
	if err := warnOfMissingTags(ctx, p.checkout, s); err != nil {
		return nil, err
	}
	return &decision{situation: s, Plan: made}, nil
}

func describeCanceled(branch, commit string) string {
	return fmt.Sprintf("%s has reverted commit %.7s, so its release is canceled", branch, commit)
}

// decideNext reads the checkout, and plans the next release; see [findings.next].
func (p planner) decideNext(ctx context.Context, remote *git.Remote) (*decision, error) {
	found, err := p.read(ctx, remote)
	if err != nil {
		return nil, err
	}
	return p.decide(ctx, found.next())
}
