package plan

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/release/config"
	"github.com/tesd/tesd/cmd/tesd/internal/release/workspace"
	"github.com/tesd/tesd/internal/text/phrase"
)

// ReleasedVersions returns the versions of a package that any branch has released.
func (b *Base) ReleasedVersions() (versions []string) {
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

// Refusals returns the reasons for which a new release must not start, or nil. A public release may need a version of a
// member that is unpublished, or newly need a private member.
func (p *Plan) Refusals() error { return errors.Join(p.refusals...) }

// checkDependencies looks at the public dependencies of a public release that the plan does not release too. If users
// certainly could not install one, it keeps an error for [Plan.Refusals]. It only warns if a dependency seems
// to have no release, or stays a pre-release while its dependent becomes final.
func (p *planner) checkDependencies(r *Release) {
	if r.Private {
		return
	}
	newMembers := p.newMembers(r.Base)
	done := make(map[*Base]bool) // a manifest can name a dependency several times
	for _, d := range r.Base.Dependencies {
		on := p.target(d)
		if p.moves[on] != nil || on.Private || d.Kind == workspace.Dev || done[on] {
			continue
		}
		switch {
		case d.NeedsUnreleased(on.ReleasedVersions()) && (slices.Contains(newMembers, on) || p.knowsAllReleases(on)):
			p.refusals = append(p.refusals, p.uninstallableError(r, d))
		case r.Base.Tags == nil: // without tags, nothing shows what was released before tesd
		case on.Excluded, p.held[on], !d.TiedAt(on.Standing): // no argument would help
		case on.Declared.IsPrerelease() && r.Old.IsPrerelease() && !r.New.IsPrerelease():
			p.Warnings.add("%s depends on the pre-release %s@%s. To release both, pass %[2]s=%[4]s too",
				r, on, on.Declared, on.Declared.Final())
		case on.Last.IsZero():
			p.Warnings.add("%s is a dependency of this release, but has no release tag. "+
				"If it is new, first publish %[1]s=%s", on, on.Declared)
		default:
			continue
		}
		done[on] = true
	}
}

// knowsAllReleases reports whether a version of a package that tesd does not know as released is certainly unpublished.
// Only then is it safe to refuse the release of a dependent that needs such a version.
func (p *planner) knowsAllReleases(b *Base) bool {
	switch {
	case p.Ancestry.Shallow, p.Clone.NoTags: // the clone may hide tags
		return false
	case b.neverReleased(): // it may have been published without tesd and without tags
		return false
	case b.Ecosystem == workspace.Go: // a Go module is published by its tag, whoever makes that
		return true
	case b.History.Get(b.Declared).Is(Abandoned): // the failed release shows that tesd is what publishes it
		return true
	}
	mayBePublishedUnseen := b.Excluded || b.Untagged // by another tool, or without leaving a tag
	return !mayBePublishedUnseen
}

// uninstallableError explains that a release needs an unreleased version of a dependency, and names the ways out.
func (p *planner) uninstallableError(r *Release, d *workspace.Dependency) error {
	on := p.target(d)
	advice := fmt.Sprintf("Release the version that it needs first, with the argument %s=VERSION, or depend on a released version", on)
	if on.Excluded {
		advice = p.excludedBy(on.Package) + " leaves it out. " +
			"Let tesd release it, tag the version if it is published, or remove the dependency"
	}
	return fmt.Errorf("%s: nobody could install %s, because it needs a version of %s that is not released.\n%s",
		d.Position(), r, on, advice)
}

// warnOfPins reports the ranges that a release leaves behind. pnpm can take a sibling from the index unless its range
// starts with "workspace:". A plain ^1.0.0 then stays when the sibling gets 2.0.0, which its author may not expect.
func (p *planner) warnOfPins() {
	for _, b := range p.List {
		for _, d := range b.Dependencies {
			m := p.moves[p.target(d)]
			if m != nil && d.Kind != workspace.Dev && !b.Private && d.StaysBehind(m.version.String()) {
				p.Warnings.add(`%s: %s stays at %s %s, because the lock file takes that from the package index. `+
					`To move it with each release, write "workspace:%[4]s"`, d.Position(), b, d.On.ID, d.Range)
			}
		}
	}
}

// warnOfStuckRequirements reports the Go modules that are tagged together with a sibling, but go on requiring an older version
// of it. Within go.work, such a module compiles against the new code. Its users get the old code, and a tag cannot be repaired.
func (p *planner) warnOfStuckRequirements() {
	var stuck []string
	for _, r := range p.Releases {
		for _, d := range r.Base.Dependencies {
			on := p.target(d)
			m := p.moves[on]
			if r.Private || m == nil || d.Kind == workspace.Dev {
				continue
			}
			if d.IsStuckAt(on.Standing) && !d.AcceptsAt(on.Standing, m.version.String()) {
				stuck = append(stuck, fmt.Sprintf("%s (%s %s)", d.Position(), on, d.Range))
			}
		}
	}
	if stuck == nil {
		return
	}
	advice := "require the last release of each sibling"
	if p.Config.GoRequirements != config.Move {
		advice += `, and set "go-requirements: move" in ` + config.FileName
	}
	p.Warnings.add("the released modules will still require older siblings, so they may not compile for their users: %s. "+
		"To let tesd move these requirements, %s", phrase.List(stuck), advice)
}

// warnOfPeers reports the releases that look compatible, but whose users must upgrade a peer to a new major version. An
// example is a plugin that gets 1.0.1 only because its range for the peer core moves from ^1.0.0 to ^2.0.0.
func (p *planner) warnOfPeers() {
	for _, r := range p.Releases {
		last := r.Base.LastFinal()
		looksCompatible := !last.IsZero() && sameLine(last, r.New)
		if r.Private || !looksCompatible {
			continue
		}
		for _, d := range r.Base.Dependencies {
			peer := p.target(d)
			m := p.moves[peer]
			if d.Kind != workspace.Peer || m == nil || sameLine(peer.current(), m.version) {
				continue
			}
			keepsAlternatives := strings.Contains(d.Range, "||") // users can then stay with an older major version
			if d.TiedAt(peer.Standing) && !d.AcceptsAt(peer.Standing, m.version.String()) && !keepsAlternatives {
				p.Warnings.add("%s will require the new major version %s of its peer %s, which can break its users. "+
					"Give %s a breaking change too, or widen the range at %s", r, m.version, peer, r.Base, d.Position())
			}
		}
	}
}
