package plan

import (
	"slices"

	"github.com/tesd/tesd/cmd/tesd/internal/release/plan/intent"
	"github.com/tesd/tesd/cmd/tesd/internal/release/workspace"
)

// startNewMembers moves the new members of the workspace that the moving packages need, and reports whether there were
// any. If app@1.1.0 needs icons@0.1.0, which was never published, nobody could install app without that release.
func (s *solver) startNewMembers() bool {
	before := len(s.moves)
	for _, b := range s.List {
		if s.moves[b] != nil {
			for _, member := range s.newMembers(b) {
				s.start(member, firstMove(member, b))
			}
		}
	}
	return len(s.moves) > before
}

// firstMove returns the move of a new member that a dependent needs. It gets its declared version, unless that is no
// real one: 0.0.0 becomes 0.1.0, and 0.2.0.dev0 becomes 0.2.0.
func firstMove(member, dependent *Base) *move {
	m := &move{cause: dependent, why: "new, and needed by " + dependent.ID}
	switch {
	case member.Declared.Compare(member.initial()) == 0:
		m.level = intent.Minor
	case IsDevelopment(member.Declared):
		m.level = intent.Patch
	default:
		m.exact = member.Declared
	}
	return m
}

// newMembers returns the members that a package needs, and that are known to be unpublished. A member without tags may
// have been published without tesd, so its manifest must also be newer than the package's last release.
func (p *planner) newMembers(b *Base) []*Base {
	needed := p.unreleasedDependencies(b)
	if needed == nil {
		return nil
	}
	since := p.newSince(b)
	mayBePublished := func(member *Base) bool {
		if member.Ecosystem == workspace.Go && member.TagsOnly { // its tags are its releases, if the clone has them
			return p.mayHideTags()
		}
		if since == nil || p.wasNamedBefore(member) {
			return true
		}
		_, existed := p.changes.Old[since.ID+":"+member.Manifest]
		return existed
	}
	return slices.DeleteFunc(needed, mayBePublished)
}

// unreleasedDependencies returns the public members without any release that a public package needs at run time,
// directly or through each other.
func (bs *Bases) unreleasedDependencies(b *Base) (found []*Base) {
	if b.Private {
		return nil
	}
	seen := map[*Base]bool{b: true}
	for queue := []*Base{b}; len(queue) > 0; queue = queue[1:] {
		for _, d := range queue[0].Dependencies {
			on := bs.target(d)
			if !seen[on] && !on.Private && on.neverReleased() && d.MeansCheckout() {
				seen[on] = true
				queue = append(queue, on)
				found = append(found, on)
			}
		}
	}
	return found
}

// wasNamedBefore reports whether a released manifest mentions a member with a placeholder. If
// app@1.0.0 required icons before icons was in this repository, then icons is published, and must
// not start again at 0.1.0. A wrong yes does no harm, because [Plan.CheckNeeds] then refuses.
func (p *planner) wasNamedBefore(member *Base) bool {
	return slices.ContainsFunc(p.manifestsOfDependents(member), func(name string) bool {
		return member.IsMentionedIn(p.changes.Old[name])
	})
}

// manifestsOfDependents names the manifests that the dependents of a member with a placeholder had
// at their last releases, as COMMIT:PATH.
func (bs *Bases) manifestsOfDependents(member *Base) (names []string) {
	if !member.KeepsPlaceholder() {
		return nil
	}
	for _, b := range bs.List {
		for _, d := range b.Dependencies {
			if last := b.lastCommit(); last != nil && bs.target(d) == member {
				names = append(names, last.ID+":"+b.Manifest, last.ID+":"+d.Source().File.Path)
			}
		}
	}
	return names
}

// newSince returns the commit after which a member counts as new to a package, or nil if that is unknown. It is the
// commit of the package's last release or, if the package has none, that of the latest release of any package.
func (bs *Bases) newSince(b *Base) (latest *Commit) {
	if b.Past != nil {
		return b.lastCommit()
	}
	for _, other := range bs.List {
		if c := other.lastCommit(); c != nil && (latest == nil || c.Follows(latest)) {
			latest = c
		}
	}
	return latest
}

// oldManifestsOfNewMembers names the files from earlier commits that [planner.newMembers] looks for, as COMMIT:PATH.
func (bs *Bases) oldManifestsOfNewMembers() (names []string) {
	for _, b := range bs.List {
		needed := bs.unreleasedDependencies(b)
		if needed == nil {
			continue
		}
		if since := bs.newSince(b); since != nil {
			for _, member := range needed {
				names = append(names, since.ID+":"+member.Manifest)
				names = append(names, bs.manifestsOfDependents(member)...)
			}
		}
	}
	return names
}
