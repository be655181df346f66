package plan

import (
	"slices"

	"github.com/tesd/tesd/cmd/tesd/internal/release/plan/intent"
	"github.com/tesd/tesd/cmd/tesd/internal/release/workspace"
	"github.com/tesd/tesd/internal/version"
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
// real one: the 0.0.0 of a package without a version becomes 0.1.0, and 0.2.0.dev0 becomes 0.2.0.
func firstMove(member, dependent *Base) *move {
	m := &move{cause: dependent, why: "new, and needed by " + dependent.ID}
	canReleaseInitial := !member.TagsOnly && version.HasPrereleases(member.Versioning)
	switch {
	case member.Declared.Compare(member.initial()) == 0 && !canReleaseInitial:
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
	needed := p.unreleasedDependencies(b, p.movedIn)
	if needed == nil {
		return nil
	}
	since := p.newSince(b)
	mayBePublished := func(member *Base) bool {
		if member.Ecosystem == workspace.Go && member.TagsOnly { // its tags are its releases, if the clone has them
			return p.mayHideTags()
		}
		if since == nil {
			return true
		}
		_, existed := p.changes.Old[since.ID+":"+member.Manifest]
		return existed
	}
	return slices.DeleteFunc(needed, mayBePublished)
}

// unreleasedDependencies returns the public members without any release that a public package needs at run time,
// directly or through each other. It skips those that have moved in, whose index has a release.
func (bs *Bases) unreleasedDependencies(b *Base, movedIn map[*Base]bool) (found []*Base) {
	if b.Private {
		return nil
	}
	seen := map[*Base]bool{b: true}
	for queue := []*Base{b}; len(queue) > 0; queue = queue[1:] {
		for _, d := range queue[0].Dependencies {
			on := bs.target(d)
			if movedIn[on] && d.MayMeanPublished() {
				continue
			}
			if !seen[on] && !on.Private && on.neverReleased() && d.NeedsUnreleased(nil) {
				seen[on] = true
				queue = append(queue, on)
				found = append(found, on)
			}
		}
	}
	return found
}

// findMovedIn returns the members with a placeholder that the last release of a dependent has taken
// from the index. If app@1.0.0 required icons ^3.2.0 before icons was in this repository, then
// icons is published, and must not start again at 0.1.0.
func (bs *Bases) findMovedIn(changes Changes) map[*Base]bool {
	movedIn := make(map[*Base]bool)
	for b, d := range bs.mayHaveMovedIn {
		at := b.lastCommit().ID + ":"
		_, memberExisted := changes.Old[at+d.On.Manifest]
		dependentWasPrivate := b.Private || workspace.DeclaresPrivate(b.Manifest, changes.Old[at+b.Manifest])
		if memberExisted || dependentWasPrivate {
			continue // the release may have used the copy in the checkout
		}
		downloads := func(file string) bool { return d.WasDownloadedIn(file, changes.Old[at+file]) }
		if downloads(b.Manifest) || downloads(d.File()) {
			movedIn[bs.target(d)] = true
		}
	}
	return movedIn
}

// mayHaveMovedIn yields each dependency of a released package on a member that has a placeholder
// and no known release.
func (bs *Bases) mayHaveMovedIn(yield func(*Base, *workspace.Dependency) bool) {
	for _, b := range bs.List {
		for _, d := range b.Dependencies {
			isCandidate := d.On.KeepsPlaceholder() && bs.target(d).neverReleased() && b.lastCommit() != nil
			if isCandidate && !yield(b, d) {
				return
			}
		}
	}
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
	for b, d := range bs.mayHaveMovedIn {
		at := b.lastCommit().ID + ":"
		names = append(names, at+d.On.Manifest, at+b.Manifest, at+d.File())
	}
	for _, b := range bs.List {
		needed := bs.unreleasedDependencies(b, nil)
		if needed == nil {
			continue
		}
		if since := bs.newSince(b); since != nil {
			for _, member := range needed {
				names = append(names, since.ID+":"+member.Manifest)
			}
		}
	}
	return names
}
