package plan

import (
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/release/plan/intent"
	"github.com/tesd/tesd/internal/version"
)

// Changesets and commits keep counting until the final release, which needs their levels and their notes. So they alone
// would give a package a new pre-release in every run. This file finds the packages that need none.

// lastCandidate returns the commit of a package's last release, if the request asks for the pre-release that follows
// it. For example, --preid rc follows 1.1.0-rc.0, but not 1.1.0-beta.3. Otherwise it returns nil.
func (bs *Bases) lastCandidate(b *Base) *Commit {
	if bs.Preid == "" || !b.Last.IsPrerelease() || b.isPending() {
		return nil
	}
	step, _ := b.Versioning.Adapt(version.Step{Scope: version.Prerelease, Preid: bs.Preid}) // the solver reports an error
	requested, requestedErr := b.Last.Increment(step)
	next, nextErr := b.Last.Increment(version.Step{Scope: version.Prerelease}) // keeps the name of the last one
	if requestedErr != nil || nextErr != nil || requested.Compare(next) != 0 {
		return nil
	}
	return b.lastCommit()
}

// isUnchangedCandidate reports whether the last pre-release of a package already has all its changes. A second run with
// --preid rc then makes no 1.1.0-rc.1, unless an argument, the group or a dependency moves the package.
func (p *planner) isUnchangedCandidate(b *Base) bool {
	isNamed := p.Arguments.intents[b.Package] != nil
	return p.lastCandidate(b) != nil && !isNamed && !p.changedSinceCandidate[b] && !p.mergedFinal[b]
}

// mergedFinals returns the packages whose last final release has reached this branch after their last pre-release. Say
// that main, with 1.0.1, is merged into beta after 1.1.0-beta.0. The fix is released and no longer counts by itself,
// but the users of the pre-release lack it.
func (bs *Bases) mergedFinals() map[*Base]bool {
	finals := make(map[*Base]*Commit)
	for _, b := range bs.List {
		if bs.lastCandidate(b) == nil {
			continue
		}
		last := b.LastFinal()
		for _, r := range b.Past {
			if r.Commit != nil && r.Version.Compare(last) == 0 {
				finals[b] = r.Commit
			}
		}
	}
	contains := bs.Ancestry.containment(slices.Collect(maps.Values(finals)))
	merged := make(map[*Base]bool)
	for b, final := range finals {
		merged[b] = !contains(bs.lastCandidate(b), final)
	}
	return merged
}

// candidateHas reports whether the last pre-release of a package had a changeset with the same level and summary. Such
// a changeset stays for the final release, but is no reason for another pre-release.
func (p *planner) candidateHas(s *changeset, b *Base) bool {
	candidate := p.lastCandidate(b)
	if candidate == nil {
		return false
	}
	old := p.changesetAt(candidate.ID, s)
	return old != nil && old.Summary == s.Summary && p.levelsOf(old)[b] == s.levels[b]
}

// CandidateDiffs returns the diffs from the last pre-releases to HEAD, which show what became of their changesets.
func (bs *Bases) CandidateDiffs() (diffs []Diff) {
	for _, b := range bs.List {
		candidate := bs.lastCandidate(b)
		if candidate == nil {
			continue
		}
		if d := (Diff{From: candidate.ID, To: bs.Ancestry.Head()}); !slices.Contains(diffs, d) {
			diffs = append(diffs, d)
		}
	}
	return diffs
}

// changesetsOfCandidates names, as COMMIT:PATH, the changesets of the last pre-releases that have since been edited or
// deleted. Their old content shows whether a change was taken back; see [planner.findRetractions].
func (c *Changes) changesetsOfCandidates() (names []string) {
	for d, files := range c.SinceCandidates {
		for _, f := range files {
			if f.Status != Added && intent.MayBeChangeset(path.Base(f.Path)) {
				names = append(names, d.From+":"+f.Path)
			}
		}
	}
	return names
}

// findRetractions adds the intent of a patch to a package whose last pre-release had a changeset that is now gone, or
// that no longer asks for its release. The change was probably reverted, so users need a new pre-release without it.
func (p *planner) findRetractions() {
	current := make(map[string]map[*Base]intent.Level) // by path
	for _, s := range p.changesets {
		current[s.Path] = s.levels
	}
	for _, name := range p.changes.changesetsOfCandidates() {
		commit, file, _ := strings.Cut(name, ":")
		old := intent.ParseChangeset(file, p.changes.Old[name])
		if old == nil {
			continue
		}
		for b, level := range p.levelsOf(old) {
			isRetracted := level != intent.None && current[file][b] == intent.None
			if candidate := p.lastCandidate(b); isRetracted && candidate != nil && candidate.ID == commit {
				p.changedSinceCandidate[b] = true
				p.intents[b] = append(p.intents[b], intent.Intent{Level: intent.Patch})
			}
		}
	}
}
