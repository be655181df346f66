package plan

import (
	"slices"

	"github.com/tesd/tesd/cmd/tesd/internal/release/workspace"
	"github.com/tesd/tesd/internal/version"
)

// A Base says where a package stands on the branch of HEAD, before the plan. It does not change after [Locate].
type Base struct {
	*Package

	// Declared is the version in the manifest. If the package has its version only in tags, Declared is the highest
	// version that was released, that a pull request has planned, or whose release has failed.
	Declared version.Version

	// Declared is pending if it still awaits its release. That has one of two reasons:
	raised bool // a person or a release pull request has written it, so it is released as it is
	failed bool // its release has failed, so the next release takes its place

	taken bool // it has failed because another branch has released it; see [Request.Taken]

	Past            []*PastRelease  // the releases of this branch, lowest first
	Last            version.Version // the highest of Past; zero if there is none
	lastFinal       version.Version
	lastIsCandidate bool // Last is a pre-release that tesd has made, or that a squash has brought in

	// These come from the setting "baseline". Without it, baselineCommit is that of the Predecessor, or nil.
	Baseline       *PastRelease // the release among Past that only the setting knows of
	baselineCommit *Commit      // where commits start to count if no release has a known commit

	// Predecessor is the last release of a Go module under the path of a lower major version, or zero.
	Predecessor version.Version

	Standing workspace.Standing // Declared and Last, in the form in which ranges are compared with them
}

// A PastRelease is a release on the branch of HEAD.
type PastRelease struct {
	Version version.Version
	Commit  *Commit // nil if unknown

	// A release is unpushed if neither its tag nor its release commit has reached this branch, so that only the cluster
	// or a [Trace] shows it. This field then has its command, and Commit is its source.
	unpushed Command
}

// LastFinal returns the highest past release that is not a pre-release.
func (b *Base) LastFinal() version.Version { return b.lastFinal }

// ReleasedVersions returns the versions of a package that any branch has released, lowest first.
func (b *Base) ReleasedVersions() (texts []string) {
	var versions []version.Version
	for _, r := range b.Past {
		versions = append(versions, r.Version)
	}
	for _, tag := range b.Tags {
		versions = append(versions, tag.Version)
	}
	for _, a := range b.History {
		if b.isRelease(a) {
			versions = append(versions, a.Version)
		}
	}
	slices.SortFunc(versions, version.Version.Compare)
	for _, v := range versions {
		texts = append(texts, v.String())
	}
	return slices.Compact(texts)
}

// lastCommit returns the commit of the last release, or nil if that is unknown or there is no release.
func (b *Base) lastCommit() *Commit {
	if len(b.Past) == 0 {
		return nil
	}
	return b.Past[len(b.Past)-1].Commit
}

// unpushed returns the releases whose commit never reached this branch, lowest first.
func (b *Base) unpushed() (releases []*PastRelease) {
	for _, r := range b.Past {
		if r.unpushed != "" {
			releases = append(releases, r)
		}
	}
	return releases
}

// isPending reports whether the declared version awaits its release.
func (b *Base) isPending() bool { return b.raised || b.failed }

// current returns the higher of Declared and Last. The manifest lags behind after a release that was not pushed.
func (b *Base) current() version.Version { return version.Max(b.Declared, b.Last) }

// countsChangesAgain reports whether the current version was derived from changes that still await a final release.
// That is so after a failed release and after a candidate, unless somebody has raised the version since.
func (b *Base) countsChangesAgain() bool {
	if b.isPending() {
		return b.failed
	}
	return b.lastIsCandidate
}

// countsFrom returns the version to which the next release applies its level. If a feature has led from 1.0.0 to a
// failed 1.1.0, that is 1.0.0. Counting from 1.1.0 would apply the same feature twice, and give 1.2.0.
func (b *Base) countsFrom() version.Version {
	if b.hasForeignDevelopment() {
		return orElse(b.Last, b.initial())
	}
	if b.countsChangesAgain() {
		return orElse(b.LastFinal(), orElse(b.Last, b.Declared))
	}
	return b.current()
}

// hasForeignDevelopment reports whether the manifest has a development version from which its scheme
// cannot count, such as 25.1.dev0 for a calendar. Its final version is only a [Base.minimum].
func (b *Base) hasForeignDevelopment() bool {
	return b.Declared.IsPrerelease() && !b.InScheme(b.Declared)
}

// minimum returns the lowest version that the next release may get from its level, or zero for no limit. After
// 2.0.0-rc.0 or a failed 2.0.0, that is 2.0.0, even if only a fix is left. A version that was uploaded from a lost
// commit is a limit too, because the index has it, and a lower one would look like a backport.
func (b *Base) minimum() (v version.Version) {
	if b.countsChangesAgain() || b.hasForeignDevelopment() {
		v = b.current().Final()
	}
	for _, a := range b.History {
		if a.Orphaned && !a.Version.IsPrerelease() {
			v = version.Max(v, a.Version)
		}
	}
	return v
}

// completesArguments reports whether the next release completes a pre-release, a failed release or an unpushed release
// that an argument such as "ui=minor" has asked for. Its notes must then list the same commits as that release did.
func (b *Base) completesArguments() bool {
	wasAskedFor := func(v version.Version) bool { return b.History.Get(v).command().namesPackages() }
	completesPrerelease := b.Last.IsPrerelease() && wasAskedFor(b.Last)
	completesFailed := b.failed && wasAskedFor(b.Declared)
	completesUnpushed := slices.ContainsFunc(b.Past, func(r *PastRelease) bool { return r.unpushed.namesPackages() })
	return completesPrerelease || completesFailed || completesUnpushed
}

// Replaced returns the unreleased version whose section in the changelog the next release takes over, or "". That is
// a pending version, or a failed one that the manifest still has, such as 1.1.0 below an unpushed 1.1.1-rc.0.
func (b *Base) Replaced() string {
	hasFailedVersion := b.History.Get(b.Declared).Is(Abandoned) && b.Declared.Compare(b.LastFinal()) > 0
	if b.isPending() || hasFailedVersion {
		return b.Declared.String()
	}
	return ""
}

// neverReleased reports whether neither git nor the cluster knows of a release of the package, on any branch. It may
// still have been published by hand.
func (b *Base) neverReleased() bool {
	return b.Past == nil && b.Tags == nil && b.HighestFinal().IsZero()
}

// IsDevelopment reports whether a version stands for the time between releases, as 1.3.0.dev0 and 1.3.0-SNAPSHOT do.
func IsDevelopment(v version.Version) bool {
	_, found := workspace.CutDevelopment(v.String())
	return found
}

// InScheme reports whether the package's scheme allows a version. A development version in the
// manifest need not be one; see [workspace.ParseDeclared].
func (p *Package) InScheme(v version.Version) bool {
	_, err := p.Versioning.Parse(v.String())
	return err == nil
}

// initial returns the version that stands for no release in the package's scheme, such as 0.0.0,
// or 1970.1.0 for a calendar.
func (p *Package) initial() version.Version {
	return version.Adopt(p.Versioning, version.Initial(p.Versioning))
}

// hasOnlyZeros reports whether v is 0.0.0 or one of its pre-releases.
func hasOnlyZeros(v version.Version) bool { return v.Part(0) == 0 && v.Part(1) == 0 && v.Part(2) == 0 }

// orElse returns v, or fallback if v is zero.
func orElse(v, fallback version.Version) version.Version {
	if v.IsZero() {
		return fallback
	}
	return v
}
