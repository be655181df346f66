package plan

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/tesd/tesd/internal/release/plan/intent"
	"github.com/tesd/tesd/internal/release/workspace"
	"github.com/tesd/tesd/internal/version"
)

// This file makes sure that users can install what a plan releases.

// releasedVersions returns the versions of a package that any branch has released.
func (b *Base) releasedVersions() (versions []string) {
	for _, r := range b.Past {
		versions = append(versions, r.Version.String())
	}
	for _, tag := range b.Tags {
		versions = append(versions, tag.Version.String())
	}
	for _, a := range b.History {
		if b.isRelease(a) {
			versions = append(versions, a.Version.String())
		}
	}
	return versions
}

// neverReleased reports whether neither git nor the cluster knows of a release of a package.
func (b *Base) neverReleased() bool {
	return b.Past == nil && b.Tags == nil && b.HighestFinal().IsZero()
}

// needsFirstRelease returns the public package that a dependency needs at run time and that was never released, or nil.
func (bs *Bases) needsFirstRelease(d *workspace.Dependency) *Base {
	if on := bs.named(d.On.ID); !on.Private && on.neverReleased() && d.NeedsUnreleased(nil) {
		return on
	}
	return nil
}

// lastReleaseCommit returns the commit of the last release of a package. For a package without one, it returns that of
// the latest release of any package. The result can be nil.
func (bs *Bases) lastReleaseCommit(b *Base) (latest *Commit) {
	if b.Past != nil {
		return b.Past[len(b.Past)-1].Commit
	}
	for _, other := range bs.List {
		if other.Past == nil {
			continue
		}
		if c := other.Past[len(other.Past)-1].Commit; c != nil && (latest == nil || c.Follows(latest)) {
			latest = c
		}
	}
	return latest
}

// oldManifestsOfNewMembers names the files that show whether a member without releases is newer than the last release of
// a package that needs it, directly or not.
func (bs *Bases) oldManifestsOfNewMembers() (names []string) {
	for _, b := range bs.List {
		needed := bs.firstReleasesFor(b)
		if needed == nil {
			continue
		}
		if c := bs.lastReleaseCommit(b); c != nil {
			for _, on := range needed {
				names = append(names, c.ID+":"+on.Manifest)
			}
		}
	}
	return names
}

// firstReleasesFor returns the members without releases that a public package needs, directly or through each other.
func (bs *Bases) firstReleasesFor(b *Base) []*Base {
	if b.Private {
		return nil
	}
	queue, seen := []*Base{b}, map[*Base]bool{b: true}
	for i := 0; i < len(queue); i++ {
		for _, d := range queue[i].Dependencies {
			if on := bs.needsFirstRelease(d); on != nil && !seen[on] {
				queue, seen[on] = append(queue, on), true
			}
		}
	}
	if len(queue) == 1 {
		return nil
	}
	return queue[1:]
}

// newMembers returns the members that a package needs and that are known to be unpublished. An older member without tags
// may have been published without tesd, unless it is a Go module, whose tags are its releases.
func (bs *Bases) newMembers(b *Base, old OldFiles) []*Base {
	needed := bs.firstReleasesFor(b)
	if needed == nil {
		return nil
	}
	c := bs.lastReleaseCommit(b)
	return slices.DeleteFunc(needed, func(on *Base) bool {
		if on.Ecosystem == workspace.Go && on.TagsOnly {
			return bs.Ancestry.Shallow || bs.Clone.NoTags
		} else if c == nil {
			return true
		}
		_, existed := old[c.ID+":"+on.Manifest]
		return existed
	})
}

// firstMove returns the move of a new member that a released package needs.
func firstMove(b, dependent *Base) *move {
	m := &move{cause: dependent, why: "new, and needed by " + dependent.ID, exact: b.Declared}
	if noVersionYet := b.Declared.Compare(b.Parse("0.0.0")) == 0; noVersionYet && b.TagsOnly {
		return &move{cause: m.cause, why: m.why, level: intent.Minor}
	} else if IsDevelopment(b.Declared) {
		return &move{cause: m.cause, why: m.why, level: intent.Patch}
	}
	return m
}

// CheckInstallable returns an error if a public release needs, at run time, a version of a public member that is known to
// be unpublished and that the plan does not release.
func (p *Plan) CheckInstallable() error { return errors.Join(p.uninstallable...) }

// checkDependencies finds the dependencies that users of the releases could not install, or would not expect.
func (p *planner) checkDependencies() {
	for _, r := range p.Releases {
		if r.Private {
			continue
		}
		isNew, reported := p.newMembers(r.Base, p.changes.Old), make(map[*Base]bool)
		for _, d := range r.Base.Dependencies {
			on := p.named(d.On.ID)
			if p.moves[on] != nil || on.Private || d.Kind == workspace.Dev || reported[on] {
				continue
			}
			reported[on] = true
			switch missing := d.NeedsUnreleased(on.releasedVersions()); {
			case missing && (slices.Contains(isNew, on) || p.lacksVersion(on)):
				p.uninstallable = append(p.uninstallable, p.missingError(r, d, on))
			case r.Base.Tags == nil, on.Excluded, p.held[on], !d.TiedAt(on.Standing): // without tags, nothing shows what was released before tesd
			case on.Declared.IsPrerelease() && r.Old.IsPrerelease() && !r.New.IsPrerelease():
				p.Warnings.add("%s depends on the pre-release %s@%s. To release both, pass %[2]s=%[4]s too", r, on, on.Declared, on.Declared.Final())
			case on.Last.IsZero():
				p.Warnings.add("%s is a dependency of this release, but has no release tag. If it is new, first publish %[1]s=%s", on, on.Declared)
			default:
				reported[on] = false
			}
		}
	}
}

// lacksVersion reports whether the known releases of a member are all that users can get. An excluded member may be
// published by other means.
func (p *planner) lacksVersion(b *Base) bool {
	if p.Ancestry.Shallow || p.Clone.NoTags || b.neverReleased() {
		return false
	}
	return b.History.Get(b.Declared).Is(Abandoned) || b.Ecosystem == workspace.Go || !b.Excluded && !b.Untagged
}

func (p *planner) missingError(r *Release, d *workspace.Dependency, on *Base) error {
	advice := fmt.Sprintf("Release it too, with an argument such as %s=patch, or depend on a released version", on)
	if on.Excluded {
		advice = fmt.Sprintf("%s leaves it out. Let tesd release it, tag the version if it is published, or remove the dependency", p.excludedBy(on.Package))
	}
	return fmt.Errorf("%s: nobody could install %s, because it needs a version of %s that is not released.\n%s", d.Position(), r, on, advice)
}

// warnOfPins reports the ranges that a release leaves behind, because the lock file takes the package from its index.
func (p *planner) warnOfPins() {
	for _, b := range p.List {
		for _, d := range b.Dependencies {
			m := p.moves[p.named(d.On.ID)]
			if m != nil && d.Kind != workspace.Dev && !b.Private && d.StaysBehind(m.version.String()) {
				p.Warnings.add(`%s: %s stays at %s %s, because the lock file takes that from the package index. To move it with each release, write "workspace:%[4]s"`,
					d.Position(), b, d.On.ID, d.Range)
			}
		}
	}
}

// warnOfPeers reports the releases that look compatible, but whose users must upgrade a peer to a new major version.
func (p *planner) warnOfPeers() {
	for _, r := range p.Releases {
		last := r.Base.LastFinal()
		if r.Private || last.IsZero() || !sameLine(last, r.New) {
			continue
		}
		for _, d := range r.Base.Dependencies {
			peer := p.named(d.On.ID)
			m := p.moves[peer]
			if d.Kind != workspace.Peer || m == nil || sameLine(version.Max(peer.Last, peer.Declared), m.version) {
				continue
			}
			keepsAlternatives := strings.Contains(d.Range, "||")
			if d.TiedAt(peer.Standing) && !d.AcceptsAt(peer.Standing, m.version.String()) && !keepsAlternatives {
				p.Warnings.add("%s will require the new major version %s of its peer %s, which can break its users. Give %s a breaking change too, or widen the range at %s",
					r, m.version, peer, r.Base, d.Position())
			}
		}
	}
}
