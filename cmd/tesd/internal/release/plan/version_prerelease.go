package plan

import (
	"slices"

	"github.com/tesd/tesd/cmd/tesd/internal/release/config"
	"github.com/tesd/tesd/cmd/tesd/internal/release/workspace"
	"github.com/tesd/tesd/internal/text/phrase"
	"github.com/tesd/tesd/internal/version"
)

// Not every scheme has pre-releases. This file decides what a run for pre-releases does with the
// packages of such a scheme.

// A prereleaseRole says what a run for pre-releases does with a package that has a reason to move.
type prereleaseRole int

const (
	getsPrerelease    prereleaseRole = iota
	waitsForPromotion                // users would take its final version for a stable release
	getsFinal                        // no user depends on it, as with a private site or a build number
)

// prereleaseRole returns the role of a package. The packages that share a version share their role.
func (p *Package) prereleaseRole() prereleaseRole {
	set := SoleGroup([]*Package{p})
	lacksPrereleases := func(member *Package) bool { return !member.Excluded && !version.HasPrereleases(member.Versioning) }
	hasUsers := func(member *Package) bool {
		isBuildNumber := member.Ecosystem == "" && member.Versioning == version.Counter{}
		return !member.Private && !member.Excluded && !isBuildNumber
	}
	switch {
	case !slices.ContainsFunc(set, lacksPrereleases):
		return getsPrerelease
	case slices.ContainsFunc(set, hasUsers):
		return waitsForPromotion
	}
	return getsFinal
}

// waits reports whether this run leaves a package to the promotion. A rerun already has its versions.
func (bs *Bases) waits(b *Base) bool {
	isForPrereleases := bs.Preid != "" && bs.Pinned == nil
	return isForPrereleases && !b.Excluded && b.prereleaseRole() == waitsForPromotion
}

// hasPublicPrereleases reports whether any public package can have a pre-release.
func (pr *Project) hasPublicPrereleases() bool {
	return slices.ContainsFunc(pr.Packages, func(p *Package) bool {
		return !p.Private && !p.Excluded && p.prereleaseRole() == getsPrerelease
	})
}

// leaveToPromotion holds back the packages that would have moved in a run for pre-releases, but
// must wait. It returns an error if the run would then miss its purpose.
func (p *planner) leaveToPromotion(waiting map[*Base]bool) error {
	for _, b := range p.List {
		if !waiting[b] {
			continue
		}
		const refusal = "%s cannot have a pre-release, because %s.\n"
		if p.Arguments.intents[b.Package] != nil {
			return Usagef(refusal+"Leave it out of the arguments, or release its final version in a run without a preid.",
				b, b.whyNoPrerelease())
		}
		if !p.hasPublicPrereleases() {
			return Usagef(refusal+"No public package of this repository can have one. "+
				"Release final versions in a run without a preid, such as one on the default branch.", b, b.whyNoPrerelease())
		}
		p.held[b] = true
		p.Warnings.add("%s is left out of this pre-release, because %s. The next final release will include its changes",
			b, b.whyNoPrerelease())
	}
	return nil
}

// whyNoPrerelease names the scheme that keeps a package from having pre-releases.
func (p *Package) whyNoPrerelease() string {
	for _, member := range SoleGroup([]*Package{p}) {
		if version.HasPrereleases(p.Versioning) && !version.HasPrereleases(member.Versioning) {
			return "it shares a version with " + member.ID + ", whose scheme has no pre-releases"
		}
	}
	return "its scheme " + p.Versioning.String() + " has no pre-releases"
}

// missedPrerelease reports whether a dependent has waited for the promotion of the package on,
// while a run for pre-releases has moved its range. Its users still have the old range.
func (d dependent) missedPrerelease(on *Base) bool {
	return d.prereleaseRole() == waitsForPromotion && !d.dependency.AcceptsAt(on.Standing, on.LastFinal().String())
}

// warnOfFinalUploads reports the packages that a run for pre-releases uploads with a final version.
func (ch *checker) warnOfFinalUploads() {
	if ch.Preid == "" {
		return
	}
	var uploaded []*Release
	for _, r := range ch.Releases {
		command := ch.Config.Packages[r.EntityID].Upload
		if !r.New.IsPrerelease() && command != "" && command != config.Off {
			uploaded = append(uploaded, r)
		}
	}
	if uploaded != nil {
		ch.Warnings.add("this run is for pre-releases, but an upload command gets the final version %s, whose scheme has none. "+
			"If that must not reach users, make the command check the branch", phrase.List(uploaded))
	}
}

// CouldBePrerelease reports whether --preid would turn the plan into one of pre-releases, without
// a refusal and without any final version.
func (p *Plan) CouldBePrerelease() bool {
	isPlanned := make(map[string]bool)
	hasPrerelease := false
	for _, r := range p.Releases {
		isPlanned[r.EntityID] = true
		role := r.Base.prereleaseRole()
		isNamed := p.Bases.Arguments.intents[r.Base.Package] != nil
		if role == getsFinal || role == waitsForPromotion && (isNamed || !p.Bases.hasPublicPrereleases()) {
			return false
		}
		hasPrerelease = hasPrerelease || role == getsPrerelease
	}
	mayFollow := func(d *workspace.Dependency) bool { return isPlanned[d.On.ID] && d.Kind != workspace.Dev }
	return hasPrerelease && !slices.ContainsFunc(p.Bases.List, func(b *Base) bool { // few ranges accept a pre-release
		return !b.Excluded && b.prereleaseRole() == getsFinal && slices.ContainsFunc(b.Dependencies, mayFollow)
	})
}

// orPreid adds --preid to some advice, if that would work.
func (p *Plan) orPreid(advice string) string {
	if p.CouldBePrerelease() {
		return advice + ", or pass --preid for a pre-release"
	}
	return advice
}
