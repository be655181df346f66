package publish

import (
	"context"
	"slices"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/release/checkout"
	"github.com/tesd/tesd/cmd/tesd/internal/release/git"
	"github.com/tesd/tesd/cmd/tesd/internal/release/history"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan"
	"github.com/tesd/tesd/internal/text/phrase"
)

// A job can die between its uploads and its tags. This file lets a later job create those tags, or warn that it cannot.

// createMissingTags tags the versions of earlier releases, if the clone has a commit with the tree that was uploaded. A
// tag that cannot be created is only a warning, so that an old release never blocks a new one.
func createMissingTags(ctx context.Context, c *checkout.Checkout, s *situation, remote *git.Remote) (created []checkout.TaggedVersion, _ error) {
	for _, r := range s.history.Releases {
		due := slices.DeleteFunc(s.missingTags(r), func(t checkout.TaggedVersion) bool {
			_, isNameTaken := s.project.Tags.ByName[t.Tag] // by a tag that the settings ignore
			return isNameTaken || !s.isTagDue(t, remote)
		})
		if len(due) == 0 {
			continue
		}
		commit, err := uploadedCommit(ctx, c.Repo, s.project, r)
		if err != nil {
			return nil, err
		}
		if commit == "" {
			continue
		}
		var names []string
		for i := range due {
			due[i].Commit = commit
			names = append(names, due[i].Tag)
		}
		if err := c.CreateTags(ctx, due, r.Time); err != nil {
			c.Warnf("cannot create the missing tags of %s: %v", r, err)
			continue
		}
		c.Logf("created the missing tags of %s: %s", r, phrase.List(slices.Compact(names)))
		created = append(created, due...)
	}
	return created, nil
}

// missingTags returns the released versions of an earlier release that lack their tags, sorted by package.
func (s *situation) missingTags(r *history.Release) (missing []checkout.TaggedVersion) {
	for p, v := range r.Versions {
		if p.LacksTag(v) && s.isToCatchUp(p, v) {
			missing = append(missing, checkout.TaggedVersion{Package: p, Version: v.String(), Tag: p.TagFormat.Tag(v.String())})
		}
	}
	slices.SortFunc(missing, func(a, b checkout.TaggedVersion) int { return strings.Compare(a.Package.ID, b.Package.ID) })
	return missing
}

// isTagDue reports whether a missing tag should be created. If v1.1.0 is missing although v1.2.0 exists, the job of 1.2.0
// would have created it, so somebody has probably deleted it on purpose. That does not hold for a version that is still
// unrecorded, because no job has seen its upload yet.
func (s *situation) isTagDue(t checkout.TaggedVersion, remote *git.Remote) bool {
	v := t.Package.Parse(t.Version)
	return t.Package.History.Get(v).NeedsRecording() || v.Compare(s.lastTag(t.Package, remote)) > 0
}

// uploadedCommit returns a commit that has the tree from which a release has uploaded, or "" if the clone has none. Only
// such a commit may get the tags.
func uploadedCommit(ctx context.Context, repo *git.Repo, pr *plan.Project, r *history.Release) (string, error) {
	if r.Tree == "" || !r.IsReserved() { // only the cluster knows what was uploaded
		return "", nil
	}
	// The release commit on this branch can come from another run than the one that the cluster knows.
	if written := r.CommitIn(&pr.Ancestry); written != nil {
		tree, err := repo.Tree(ctx, written.ID)
		if err != nil {
			return "", err
		}
		if tree == r.Tree {
			return written.ID, nil
		}
	}
	// If the branch has lost the source, only a commit of the branch will do. A tag would bring back what somebody has removed.
	if !pr.Ancestry.Contains(r.Source) {
		return repo.CommitWithTree(ctx, r.Tree)
	}
	if tree, err := repo.Tree(ctx, r.Commit); err != nil || tree != r.Tree {
		return "", err
	}
	return r.Commit, nil
}

// warnOfMissingTags names the versions of earlier releases that lack tags, unless [createMissingTags] can create those.
func warnOfMissingTags(ctx context.Context, c *checkout.Checkout, s *situation) error {
	ancestry := &s.project.Ancestry
	if ancestry.Shallow { // it may hide the tags
		return nil
	}
	for _, r := range s.history.Releases {
		missing := s.missingTags(r)
		if len(missing) == 0 || r.Command == "" { // without a command, "tesd publish" has not made the release
			continue
		}
		commit, err := uploadedCommit(ctx, c.Repo, s.project, r)
		if err != nil {
			return err
		}
		canCreate := commit != ""
		var names []string
		for _, t := range missing {
			if s.deservesWarning(t, canCreate) {
				names = append(names, t.Package.ID+"@"+t.Version)
			}
		}
		switch {
		case len(names) == 0:
		case ancestry.Contains(r.Source):
			c.Warnf(`tags of the release at commit %.7s are missing (%s). Fetch them, or repeat its "tesd publish" there and push them`,
				commitToRepeat(r, ancestry), phrase.List(names))
		default:
			c.Warnf("a failed release has uploaded %s from commit %.7s, which %s no longer has. No commit of the branch has the same files, so there is no tag",
				strings.Join(names, ", "), r.Commit, r.Branch) // in full, because this warning comes only once
		}
	}
	return nil
}

// commitToRepeat returns the commit on which the user should rerun a release. That is the release commit if it is still
// on top of its source, because only then does a run recognize it. Otherwise it is the source.
func commitToRepeat(r *history.Release, ancestry *plan.Ancestry) string {
	if written := r.CommitIn(ancestry); written != nil && slices.Equal(written.Parents, []string{r.Source}) {
		return written.ID
	}
	return r.Source
}

// deservesWarning reports whether the user should hear of a missing tag. canCreate says whether the clone has its commit.
func (s *situation) deservesWarning(t checkout.TaggedVersion, canCreate bool) bool {
	v := t.Package.Parse(t.Version)
	a := t.Package.History.Get(v)
	switch {
	case t.Package.IgnoredTags.Has(v): // it exists, but does not count
		return false
	case a.Orphaned && !a.NeedsRecording(): // the run that has recorded it has warned, and nothing can be done
		return false
	case s.isTagDue(t, nil):
		return !canCreate
	}
	return !v.IsPrerelease() // somebody has deleted the tag, which is usual only for a pre-release
}
