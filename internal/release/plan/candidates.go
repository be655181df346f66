package plan

import (
	"github.com/tesd/tesd/internal/release/plan/intent"
	"github.com/tesd/tesd/internal/version"
)

// Changesets and commits keep counting until the final release, because that release needs their levels and their notes.
// So they alone would give a package a new pre-release in every run. This file finds the packages that need none.

// lastCandidate returns the commit of a package's last release, if the request asks for the pre-release that follows it.
// For example, --preid rc follows 1.1.0-rc.0, but not 1.1.0-beta.3. Otherwise it returns nil.
func (bs *Bases) lastCandidate(b *Base) *Commit {
	if bs.Preid == "" || !b.Last.IsPrerelease() || !b.pending.IsZero() {
		return nil
	}
	step, _ := b.Versioning.Adapt(version.Step{Scope: version.Prerelease, Preid: bs.Preid}) // the solver reports an error
	named, namedErr := b.Last.Increment(step)
	next, nextErr := b.Last.Increment(version.Step{Scope: version.Prerelease})
	if namedErr != nil || nextErr != nil || named.Compare(next) != 0 {
		return nil
	}
	return b.Past[len(b.Past)-1].Commit
}

// unchangedCandidates returns the packages whose intents are all in their last pre-release. They move only if their group
// or a dependency moves them.
func (p *planner) unchangedCandidates() map[*Base]bool {
	unchanged := make(map[*Base]bool)
	for _, b := range p.List {
		isNamed := p.Arguments.intents[b.Package] != nil
		unchanged[b] = !isNamed && !p.changedSinceCandidate[b] && p.lastCandidate(b) != nil
	}
	return unchanged
}

// candidateHas reports whether the last pre-release of a package had a changeset with the same level and summary.
func (p *planner) candidateHas(s *changeset, b *Base) bool {
	candidate := p.lastCandidate(b)
	if candidate == nil {
		return false
	}
	old := intent.ParseChangeset(s.Path, p.changes.Old[candidate.ID+":"+s.Path])
	return old != nil && old.Summary == s.Summary && p.levelsOf(old)[b] == s.levels[b]
}
