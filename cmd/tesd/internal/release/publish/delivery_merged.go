package publish

import (
	"cmp"
	"context"
	"time"

	"github.com/tesd/tesd/cmd/tesd/internal/release/checkout"
	"github.com/tesd/tesd/cmd/tesd/internal/release/history"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan"
)

// A mergedDelivery publishes the merge of a release pull request as it is. It commits nothing, and pushes only tags.
type mergedDelivery struct{ *pushDelivery }

// decide plans the versions that the pull request has written, and no others, because nobody has
// reviewed others. If one of them is too low, or needs the rest of the plan, nothing is released.
func (m mergedDelivery) decide(ctx context.Context, p planner, s *situation) (*decision, error) {
	if s.state == history.StateNew && s.project.Proposal == nil {
		m.checkout.Warnf("commit %.7s is not released, because it lacks %s; "+
			"the next release pull request replaces the merged one", s.head(), plan.ProposalFile)
		return s.releaseNothing(), nil
	}
	p.isMerge = true
	d, err := p.decide(ctx, s)
	if err != nil {
		return nil, err
	}
	merged, tooLow := d.Written()
	if reason := cmp.Or(tooLow, d.Outdated); reason != nil {
		m.checkout.Warnf("%v; the next release pull request replaces the merged one", reason)
		return s.releaseNothing(), nil
	}
	notesComeFromCommits := s.project.Changesets == nil // a late changeset waits for the next release instead
	return &decision{situation: s, Plan: merged, hasLateNotes: notesComeFromCommits}, nil
}

func (m mergedDelivery) edits(_ context.Context, d *decision, _ time.Time) (checkout.Edits, error) {
	m.checkout.WarnOfMissingSections(d.Plan)
	return checkout.Edits{}, nil
}

func (mergedDelivery) findCommit(context.Context, *decision) (string, error) { return "", nil }

// sendCommit ends the run if the remote branch has lost or reverted the merge during the build.
func (m mergedDelivery) sendCommit(ctx context.Context, d *decision, _ *reservation, commit string) (string, error) {
	if err := m.sendFinished(ctx, commit); err != nil || d.state.IsOver() {
		return commit, err
	}
	canceled, err := m.checkout.CanceledCommit(ctx, d.project, m.branch.remote.Tip)
	if err != nil || canceled == "" {
		return commit, err
	}
	m.checkout.Logf("%s", describeCanceled(m.branch.name, canceled))
	return "", &finalError{errDone}
}

// sendFinished only checks that the remote branch still has the merge.
func (m mergedDelivery) sendFinished(ctx context.Context, _ string) error {
	if _, err := m.fetch(ctx); err != nil {
		return err
	}
	return m.branch.checkNotLost(ctx, false)
}
