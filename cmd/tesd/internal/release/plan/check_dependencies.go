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

// Refusals returns the reasons for which a new release must not start, or nil. A public release may
// need a version of a member that is unpublished, or newly need a private member or a pre-release.
func (p *Plan) Refusals() error { return errors.Join(p.refusals...) }

// movesOfRun returns the moves that the run really releases.
func (p *planner) movesOfRun() map[*Base]*move {
	if !p.IsMerge {
		return p.moves
	}
	moves := make(map[*Base]*move)
	written, _ := p.Written() // empty after an error
	for _, r := range written.Releases {
		moves[r.Base] = p.moves[r.Base]
	}
	return moves
}

// checkRequirements checks that users can install what a run releases. Each requirement of a public
// release on a public member, except those for development, must be met by a version that is
// released or that this run releases. A plan ensures that only if it is carried out in full. If it
// proposes core 2.0.0 and ui with ^2.0.0, a person can still lower core to 1.1.0, or take it out.
//
// tesd does not ask the index, so it stops only a new run, and only if it knows all releases of the
// member. For a range that no known version meets, the first row that applies decides:
//
//	the range                                     if certain      otherwise
//	is for a member that the plan leaves out      refuse          see below
//	would be met by the whole plan                Plan.Outdated   see below
//	is ahead, and the notes show its proposal     refuse          warn
//	is ahead, like a pin of an untagged snapshot  warn            warn
//
// A range is ahead if it starts above the last release. The last row spares peers, members without
// a release, and versions that another tool may have published: the one in the files, and lower
// ones if tesd does not release the member. An older pin passes too, because it may predate the
// tags. The pull request that replaces an outdated one has the whole plan, so it cannot be outdated
// for the same reason.
func (p *planner) checkRequirements(r *Release, run map[*Base]*move) {
	if r.Private || run[r.Base] == nil {
		return
	}
	for _, d := range r.Base.Dependencies {
		on := p.target(d)
		switch m := run[on]; {
		case d.Kind == workspace.Dev, on.Private:
		case m == nil:
			p.checkRange(r, d, on.current().String())
			p.warnOfPrereleaseDependency(r, d)
		case !p.IsMerge && d.MovesAt(on.Standing):
		case d.Excludes(m.version.String()):
			p.checkRange(r, d, m.version.String())
		}
	}
	p.refusals = append(p.refusals, r.Unmet...)
}

// checkRange judges a range that only an earlier release can meet. After the run, the member that
// it refers to has the version current.
func (p *planner) checkRange(r *Release, d *workspace.Dependency, current string) {
	on := p.target(d)
	released := on.ReleasedVersions()
	isUnreleased := d.NeedsUnreleased(released)
	isAhead := d.IsAhead(on.Last.String(), released)
	keepsPlaceholder := p.IsMerge && d.IsGoPlaceholder() && on.Standing.Released != ""
	if !isUnreleased && !isAhead && !keepsPlaceholder {
		return
	}
	planned := p.moves[on]
	isMetByPlan := planned != nil && (d.MovesAt(on.Standing) || !d.Excludes(planned.version.String()))
	isCertain := p.knowsAllReleases(on) || slices.Contains(p.newMembers(r.Base), on)
	mayStop := isCertain && p.Pinned == nil
	proposed := p.changes.Replaced[r.Base.Package].DependencyVersion(on.ID)
	isForProposal := isAhead && proposed != "" && !d.Excludes(proposed)
	mayBeForeign := !d.Excludes(current) || on.Excluded && !d.IsAhead(current, released)
	isSpared := d.Kind == workspace.Peer || on.Last.IsZero() || mayBeForeign
	switch {
	case mayStop && isUnreleased && planned == nil:
		r.Unmet = append(r.Unmet, p.uninstallableError(r, d))
	case mayStop && (isMetByPlan || keepsPlaceholder):
		p.Outdated = fmt.Errorf("%s is not released, because %s needs a version of %s "+
			"that the merged commit does not release", r, d.Position(), on)
	case mayStop && isForProposal:
		r.Unmet = append(r.Unmet, unmetError(r, d, current))
	case isForProposal, isAhead && !isSpared:
		p.warnOfRange(d, "%v", unmetError(r, d, current))
	default:
		return
	}
	p.reported[d.Source()] = true
}

// unmetError explains that a range is ahead of its package, and names the ways out.
func unmetError(r *Release, d *workspace.Dependency, current string) error {
	advice := "Make the range accept " + current
	if !d.Excludes(current) {
		advice = fmt.Sprintf("Publish %s=%s", d.On.ID, current)
	}
	return fmt.Errorf("%s: %s needs %s %s, which neither this run nor a known release provides. "+
		"%s, or tag the version that it needs if that is published",
		d.Source().Position(), r, d.On.ID, d.Source().Text, advice)
}

// warnOfRange adds a warning about the range of d, unless that range has been reported.
func (p *planner) warnOfRange(d *workspace.Dependency, format string, args ...any) {
	if !p.reported[d.Source()] {
		p.Warnings.add(format, args...)
	}
	p.reported[d.Source()] = true
}

// warnOfPrereleaseDependency warns if a dependency that the run leaves out stays a pre-release
// while its dependent becomes final.
func (p *planner) warnOfPrereleaseDependency(r *Release, d *workspace.Dependency) {
	switch on := p.target(d); {
	case !on.Declared.IsPrerelease(): // the usual case needs no parsing
	case on.Last.IsZero(): // see [planner.warnOfMissingMembers]
	case p.reported[d.Source()]:
	case r.Base.Tags == nil && p.moves[on] == nil: // nothing shows what was released before tesd
	case on.Excluded, p.held[on], !d.TiedAt(on.Standing): // no argument would help
	case r.Old.IsPrerelease() && !r.New.IsPrerelease():
		p.Warnings.add("%s depends on the pre-release %s@%s. To release both, pass %[2]s=%[4]s too",
			r, on, on.Declared, on.Declared.Final())
	}
}

// knowsAllReleases reports whether a version of a package that tesd does not know as released is certainly unpublished.
// Only then is it safe to refuse the release of a dependent that needs such a version.
func (p *planner) knowsAllReleases(b *Base) bool {
	switch {
	case p.mayHideTags():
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
	if p.waits(on) {
		advice = fmt.Sprintf("%s has no pre-releases, so first release its final version in a run without a preid", on)
	}
	if on.Excluded {
		advice = p.excludedBy(on.Package) + " leaves it out. " +
			"Let tesd release it, tag the version if it is published, or remove the dependency"
	}
	return fmt.Errorf("%s: nobody could install %s, because it needs a version of %s that is not released.\n%s",
		d.Position(), r, on, advice)
}

// warnOfPins reports the ranges that a release leaves behind. pnpm can take a sibling from the index unless its range
// starts with "workspace:". A plain ^1.0.0 then stays when the sibling gets 2.0.0, which its author may not expect.
//
// A merge leaves ^1.0.0 behind too, if a person has raised the proposed 1.1.0 to 2.0.0. In Go, that
// matters only to a module that is released, because a requirement is just a lower bound.
func (p *planner) warnOfPins(run map[*Base]*move) {
	for _, b := range p.List {
		mayStay := b.Ecosystem == workspace.Go && run[b] == nil
		for _, d := range b.Dependencies {
			on := p.target(d)
			switch m := run[on]; {
			case m == nil, d.Kind == workspace.Dev, b.Private:
			case d.StaysBehind(m.version.String()):
				p.Warnings.add(`%s: %s stays at %s %s, because the lock file takes that from the package index. `+
					`To move it with each release, write "workspace:%[4]s"`, d.Position(), b, d.On.ID, d.Range)
			case !p.IsMerge, p.Outdated != nil, on.Private, !b.IsDistributed(), mayStay:
			case run[b] == nil && !d.Excludes(m.version.Final().String()): // it only skips a pre-release
			case d.MovesAt(on.Standing) && d.Excludes(m.version.String()):
				p.warnOfRange(d, "%s: %s stays at %s %s, because a merge is released as it is. "+
					"Make the range accept %s", d.Source().Position(), b, on, d.Source().Text, m.version)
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
			if r.Private || m == nil || d.Kind == workspace.Dev || p.reported[d.Source()] {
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
				p.warnOfRange(d, "%s will require the new major version %s of its peer %s, which can break its users. "+
					"Give %s a breaking change too, or widen the range at %s", r, m.version, peer, r.Base, d.Position())
			}
		}
	}
}
