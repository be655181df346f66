package plan

import (
	"maps"
	"slices"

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
	p.findMergedFinals()
	for _, b := range p.List {
		isNamed := p.Arguments.intents[b.Package] != nil
		unchanged[b] = !isNamed && !p.changedSinceCandidate[b] && !p.mergedFinal[b] && p.lastCandidate(b) != nil
	}
	return unchanged
}

// findMergedFinals finds the packages whose last final release has reached this branch after their last pre-release, as
// when main is merged into beta. Its changes no longer count by themselves, but the users of the pre-release lack them.
func (p *planner) findMergedFinals() {
	finals := make(map[*Base]*Commit)
	for _, b := range p.List {
		if p.lastCandidate(b) == nil {
			continue
		}
		last := b.LastFinal()
		for _, r := range b.Past {
			if r.Version.Compare(last) == 0 && r.Commit != nil {
				finals[b] = r.Commit
			}
		}
	}
	contains := p.History.descent(slices.Collect(maps.Values(finals)))
	p.mergedFinal = make(map[*Base]bool)
	for b, final := range finals {
		p.mergedFinal[b] = !contains(p.lastCandidate(b), final)
	}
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
