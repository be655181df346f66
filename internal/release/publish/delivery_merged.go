package publish

import (
	"context"
	"time"

	"github.com/tesd/tesd/internal/release/checkout"
	"github.com/tesd/tesd/internal/release/plan"
)

// A mergedDelivery publishes the merge of a release pull request as it is. It commits nothing, and pushes only tags.
type mergedDelivery struct{ *pushDelivery }

// decide plans the versions that the pull request has written, and no others, because nobody has reviewed others. A package
// with its version only in tags, and no changelog, counts as written. If the merge needs a higher version than its files have, as
// when a feature has landed since the pull request was updated, nothing is released.
func (m mergedDelivery) decide(ctx context.Context, p planner, s *situation) (*decision, error) {
	d, err := p.decide(ctx, s)
	if err != nil {
		return nil, err
	}
	merged := d.Only(func(r *plan.Release) bool {
		hasNoFile := r.Base.TagsOnly && r.Base.Changelog.Path == ""
		return r.WasPending() || hasNoFile
	})
	for _, r := range merged.Releases {
		if r.WasPending() && r.New.Compare(r.Base.Declared) != 0 {
			m.checkout.Logf("%s@%s is not released, because the merged commit needs %s; the next release pull request replaces the merged one",
				r.EntityID, r.Base.Declared, r.NewVersion)
			return s.releaseNothing(), nil
		}
	}
	notesComeFromCommits := s.project.Changesets == nil // a late changeset waits for the next release instead
	return &decision{situation: s, Plan: merged, hasLateNotes: notesComeFromCommits}, nil
}

func (mergedDelivery) edits(context.Context, *decision, time.Time) (checkout.Edits, error) {
	return checkout.Edits{}, nil
}

func (mergedDelivery) findCommit(context.Context, *decision) (string, error) { return "", nil }

func (m mergedDelivery) sendCommit(ctx context.Context, _ *decision, _ *reservation, commit string) (string, error) {
	return commit, m.sendFinished(ctx, commit)
}

// sendFinished only checks that the remote branch still has the merge.
func (m mergedDelivery) sendFinished(ctx context.Context, _ string) error {
	if _, err := m.fetch(ctx); err != nil {
		return err
	}
	return m.branch.checkNotLost(ctx, false)
}
