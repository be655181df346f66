package plan

import (
	"maps"
	"slices"

	"github.com/tesd/tesd/internal/release/plan/changelog"
	"github.com/tesd/tesd/internal/release/plan/intent"
)

// releaseOf returns the past release of a package that has already consumed a changeset, which a revert or a merge has
// since restored. It returns nil if there is none, or if the commit that first added the changeset was reverted.
func (p *planner) releaseOf(s *changeset, b *Base) *PastRelease {
	events := p.changes.Lives[s.Path]
	for i, e := range events {
		if !e.Deleted || !p.consumesChangesets(e.Commit, b) {
			continue
		}
		old := intent.ParseChangeset(s.Path, p.changes.Old[e.Commit.Diff().From+":"+s.Path])
		if old == nil || old.Summary != s.Summary || !maps.Equal(p.levelsOf(old), s.levels) {
			continue
		}
		isReverted := func(added Event) bool { return p.Ancestry.isRevertedAfter(added.Commit, e.Commit) }
		if slices.ContainsFunc(events[i+1:], isReverted) {
			return nil
		}
		contains := p.Ancestry.descent([]*Commit{e.Commit})
		for _, r := range b.Past {
			has := p.Ancestry.ReleaseCommit(b.Package, r.Version) == e.Commit || r.Commit != nil && contains(r.Commit, e.Commit)
			if has && !r.Version.IsPrerelease() {
				return r
			}
		}
	}
	return nil
}

// consumesChangesets reports whether a commit that deletes changesets turns them into a version of a package. Otherwise
// it withdraws them.
func (p *planner) consumesChangesets(c *Commit, b *Base) bool {
	if c.Reservation != 0 {
		return true
	}
	return c.Intent.Reverts == nil && slices.ContainsFunc(p.changes.Files[c.Diff()], func(f FileChange) bool {
		return f.Path == b.Changelog.Path || f.Path == b.versionFile() && b.Changelog.Path == ""
	})
}

// addedBy returns the commit that added a changeset, or nil if it is not committed. hidden is set if a shallow clone
// cannot tell.
func (p *planner) addedBy(s *changeset) (c *Commit, hidden bool) {
	events := p.changes.Lives[s.Path]
	if len(events) == 0 || events[0].Deleted {
		return nil, false
	}
	// The revert of a release restores a changeset, but its note still belongs to the commit that made the change.
	for len(events) > 2 && events[1].Deleted && !events[2].Deleted && !events[2].Commit.Truncated {
		old := intent.ParseChangeset(s.Path, p.changes.Old[events[1].Commit.Diff().From+":"+s.Path])
		if old == nil || old.Summary != s.Summary {
			break
		}
		events = events[2:]
	}
	return events[0].Commit, events[0].Commit.Truncated
}

// checkDepth returns an error if a shallow clone may hide something about a changeset that would change the plan.
func (p *planner) checkDepth(s *changeset) error {
	if !p.Ancestry.Shallow || p.NamePackages() {
		return nil
	}
	if _, hidden := p.addedBy(s); hidden && p.Config.Repository != "" && !p.Config.Infers() {
		return ShallowError("the commit that added " + s.Path + ", to which its note links")
	}
	if slices.ContainsFunc(p.changes.Lives[s.Path], func(e Event) bool { return e.Deleted }) || s.Summary == "" {
		return nil
	}
	for b, level := range s.levels {
		listed := len(changelog.Lacking(p.changes.Published[b.Package], []changelog.Note{s.Intent(level).Note})) == 0
		written := p.Ancestry.ReleaseCommit(b.Package, b.Last)
		revertedRelease := b.Last.Compare(b.Declared) > 0 && written != nil && written.Truncated
		if listed && !b.candidate || revertedRelease {
			return ShallowError("that " + s.Path + " is already released")
		}
	}
	return nil
}
