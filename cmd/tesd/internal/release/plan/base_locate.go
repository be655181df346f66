package plan

import (
	"cmp"
	"fmt"
	"path"
	"slices"

	"github.com/tesd/tesd/cmd/tesd/internal/release/config"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan/intent"
	"github.com/tesd/tesd/cmd/tesd/internal/release/workspace"
	"github.com/tesd/tesd/internal/version"
)

// Bases says where all packages of a project stand.
type Bases struct {
	*Project
	Request
	List []*Base // in the order of Project.Packages
}

// Of returns the base of a package.
func (bs *Bases) Of(p *Package) *Base { return bs.List[p.index] }

// target returns the base of the package that a dependency refers to.
func (bs *Bases) target(d *workspace.Dependency) *Base { return bs.Of(bs.byID[d.On.ID]) }

// NeedsPlannedVersion reports whether [Locate] must be told which version is planned for a package.
// Usually it need not: if the last tag is v1.0.0 and the manifest has 1.1.0, 1.1.0 is plainly due.
func (pr *Project) NeedsPlannedVersion(p *Package) bool {
	if p.TagsOnly || p.Untagged || pr.Config.Packages[p.ID].Baseline.Version != "" {
		return true
	}
	return !pr.containsTagOf(p) || IsDevelopment(p.Parse(p.Version))
}

// containsTagOf reports whether HEAD contains a release tag of a package.
func (pr *Project) containsTagOf(p *Package) bool {
	return slices.ContainsFunc(p.Tags, func(t ReleaseTag) bool { return pr.Ancestry.Contains(t.Commit) })
}

// Locate finds the base of each package: its past releases, and whether the version in its files still awaits its release.
// For a rerun, that is the base which the first run saw.
//
// Manifests and tags cannot always show that a version awaits its release. So planned has the
// version of the [Proposal] or of a release commit for each package for which
// [Project.NeedsPlannedVersion] holds.
func Locate(pr *Project, r Request, planned map[*Package]string) (*Bases, error) {
	if err := pr.checkClone(); err != nil {
		return nil, err
	}
	bs := &Bases{Project: pr, Request: r, List: make([]*Base, len(pr.Packages))}
	for i, p := range pr.Packages {
		bs.List[i] = &Base{Package: p}
		l := locator{Bases: bs, base: bs.List[i], pinned: r.Pinned[p], planned: parsePlanned(p, planned[p])}
		if err := l.locate(); err != nil {
			return nil, err
		}
	}
	return bs, nil
}

// parsePlanned parses a planned version. It returns zero if the text is empty, or if the package
// cannot have that version. A retracted version with its tag awaits no release either.
func parsePlanned(p *Package, text string) version.Version {
	v, err := p.Versioning.Parse(text)
	if err != nil || p.CheckVersion(v.String()) != nil || (p.IsRetracted(v) && p.IgnoredTags.Has(v)) {
		return version.Version{}
	}
	return v
}

// A locator fills in the base of one package.
type locator struct {
	*Bases
	base    *Base
	pinned  version.Version // what the run that is being repeated has given the package, or zero
	planned version.Version // see [Locate]; can be zero
}

// locate fills in the base. It collects the past releases from tags, allocations, the manifest and the baseline. It
// then decides whether the declared version is pending, and whether the last release is a candidate.
func (l *locator) locate() (err error) {
	b := l.base
	if b.Declared, err = b.parseDeclared(); err != nil {
		return fmt.Errorf("%s: %w", b.Manifest, err)
	}
	b.Standing.Version = b.Version
	l.addTags()
	if b.TagsOnly { // the manifest has at most a placeholder
		unreleased := version.Max(l.planned, l.lastFailed())
		b.Declared = orElse(version.Max(b.Last, unreleased), b.Declared)
		b.Standing.Version = b.Declared.String()
	}
	b.taken = l.Taken[b.ID].Compare(b.Declared) == 0
	l.addAllocations()
	if !b.taken { // its tag on another branch does not come from a squash
		l.addDeclared()
	}
	if err := l.addBaseline(); err != nil {
		return err
	}
	l.addPredecessor()
	slices.SortStableFunc(b.Past, func(x, y *PastRelease) int { return x.Version.Compare(y.Version) })

	if b.knowsLastRelease() || b.Last.Compare(b.Declared) >= 0 {
		b.Standing.Released = b.Last.String()
	}
	if b.taken || l.awaitsRelease() {
		b.failed = b.taken || l.hasFailed()
		b.raised = !b.failed
	}
	if b.Last.IsPrerelease() {
		isByTesd := b.History.Get(b.Last).command() != "" || l.releaseCommit(b.Last) != nil
		isSquashed := l.HasStrayPrerelease(b.Package, b.Last) && !IsDevelopment(b.Last) // a nightly build can tag 1.3.0-dev
		b.lastIsCandidate = isByTesd || isSquashed
	}
	return nil
}

// parseDeclared returns the version in the manifest. A Python manifest has the same text for
// 1.5.0-b.0 and 1.5.0-beta.0, so a tag or the history says which one is meant.
func (p *Package) parseDeclared() (version.Version, error) {
	declared, err := p.ParseDeclared(p.Versioning, p.Version)
	isKnown := p.Tags.Has(declared) || p.History.Get(declared) != nil
	if err != nil || isKnown || p.Ecosystem != workspace.Python || !declared.IsPrerelease() {
		return declared, err
	}
	var meant version.Version
	for _, tag := range p.Tags {
		if p.Declares(tag.Version) {
			meant = tag.Version
		}
	}
	for _, a := range p.History {
		if p.Declares(a.Version) {
			meant = version.Max(meant, a.Version)
		}
	}
	return orElse(meant, declared), nil
}

// releaseCommit returns the commit in which tesd wrote a version of the package, or nil if HEAD contains none.
func (l *locator) releaseCommit(v version.Version) *Commit {
	return l.Ancestry.ReleaseCommit(l.base.Package, v)
}

// add adds a past release. A rerun of 1.1.0 leaves out 1.1.0 and all above it, because the first run did not see them.
func (l *locator) add(r *PastRelease) {
	if !l.pinned.IsZero() && r.Version.Compare(l.pinned) >= 0 {
		return
	}
	b := l.base
	b.Past = append(b.Past, r)
	b.Last = version.Max(b.Last, r.Version)
	if !r.Version.IsPrerelease() {
		b.lastFinal = version.Max(b.lastFinal, r.Version)
	}
}

// addTags adds the releases whose tags HEAD contains. "count-tags: all" is for projects that tag on release branches.
// The default branch then also counts from the highest of those tags, such as a v2.0.0 that was never merged back.
func (l *locator) addTags() {
	for _, tag := range l.base.Tags {
		if commit := l.Ancestry.Get(tag.Commit); commit != nil {
			l.add(&PastRelease{Version: tag.Version, Commit: commit})
		}
	}
	if l.Config.CountTags != config.AllTags || !l.Branch.ContainsDefault {
		return
	}
	if elsewhere := l.TagsElsewhere(l.base.Package); elsewhere != nil {
		l.add(&PastRelease{Version: elsewhere[0].Version})
	}
}

// TagsElsewhere returns the final tags on other branches that are ahead of this one, highest first. Some projects never
// merge their releases back, and "count-tags: all" makes them count from such a tag. The list ends at a tag that HEAD
// contains, or at a release of tesd, because the branch of that release has to be merged as usual.
func (pr *Project) TagsElsewhere(p *Package) (tags []ReleaseTag) {
	for _, tag := range slices.Backward(p.Tags) {
		if tag.Version.IsPrerelease() {
			continue
		}
		if pr.Ancestry.Contains(tag.Commit) || p.History.Get(tag.Version).IsByTesd() {
			break
		}
		tags = append(tags, tag)
	}
	return tags
}

// addAllocations adds the allocated versions that this branch has released, although HEAD lacks their tags. The
// allocations come from all branches, so each needs a sign that it is ours, such as its release commit or its source.
// Of those below the declared version, the highest final one is enough to show where the package stands.
func (l *locator) addAllocations() {
	b := l.base
	lastTag, lastFinalTag := b.Last, b.LastFinal()
	var older PastRelease // the highest final release below the declared version
	for _, a := range b.History {
		v, source := a.Version, l.Ancestry.Get(a.Ref)
		isCoveredByTags := v.Compare(lastFinalTag) <= 0 || v.Compare(lastTag) == 0
		if !b.isRelease(a) || isCoveredByTags {
			continue
		}
		isOlder := v.Compare(b.Declared) < 0 && v.Final().Compare(b.Declared) != 0 // not a candidate of it
		switch written := l.releaseCommit(v); {
		case written != nil: // the tag was not pushed, or the commit was rebased
			l.add(&PastRelease{Version: v, Commit: cmp.Or(source, written)})
		case a.Copy != "":
			l.add(&PastRelease{Version: v, Commit: l.Ancestry.Get(a.Copy)})
		case isOlder:
			standsInForTag := lastFinalTag.IsZero() && !l.isPlaceholder(a) // even if another branch has released it
			if (source != nil || standsInForTag) && !v.IsPrerelease() && v.Compare(older.Version) > 0 {
				older = PastRelease{Version: v, Commit: source}
			}
		case !l.isAfterFork(a, lastTag) && !l.isPrereleaseElsewhere(a):
			l.addUnwritten(a)
		}
	}
	if older.Commit != nil || older.Version.Compare(b.LastFinal()) > 0 {
		l.add(&older)
	}
}

// addUnwritten adds a release of which HEAD has neither the tag nor a release commit, if it belongs to this branch. It
// does if "tesd publish" has made it from a commit of HEAD, but has failed to push. It also does if it is the declared
// version, unless another branch has published it. A shallow clone cannot tell that, and accepts it.
func (l *locator) addUnwritten(a *Allocation) {
	source := l.Ancestry.Get(a.Ref)
	isDeclared := a.Version.Compare(l.base.Declared) == 0
	if source != nil && a.Command != "" {
		l.add(&PastRelease{Version: a.Version, Commit: source, unpushed: a.Command})
	} else if isDeclared && (a.Command == "" || l.Ancestry.Shallow) { // without a command, it was bumped or recorded
		l.add(&PastRelease{Version: a.Version, Commit: source})
	}
}

// isPlaceholder reports whether an allocation is only the 0.0.0 with which another branch has created the entity for
// a higher first release. If 0.0.0 counted as a release here, a declared 1.0.0 would look raised.
func (l *locator) isPlaceholder(a *Allocation) bool {
	b := l.base
	isInitial := hasOnlyZeros(a.Version) || a.Version.Compare(b.initial()) == 0
	if a.Ref != "" || !isInitial || b.History.Get(b.Declared) != nil {
		return false
	}
	for _, other := range b.History {
		if other.IsByTesd() && other.Version.Compare(b.Declared) > 0 {
			return true
		}
	}
	return false
}

// isAfterFork reports whether the default branch has made a release from the very commit at which this maintenance
// branch starts. Say that 1.0.x starts at v1.0.0, and "tesd publish minor" has made 1.1.0 from that commit. HEAD then
// contains the source of 1.1.0, but must not take it for an unpushed release of its own.
func (l *locator) isAfterFork(a *Allocation, lastTag version.Version) bool {
	fork, ok := l.base.Tags.Find(lastTag)
	if !ok || l.Branch.IsDefault || fork.Commit != a.Ref || !l.base.Tags.Has(a.Version) {
		return false
	}
	mayBeOurs := lastTag.StepTo(a.Version) == version.Patch
	if version.IsCalendar(l.base.Versioning) || l.maintainsBuilds(l.base) { // there, main's step can be a patch too
		mayBeOurs = a.isFrom(l.Branch.Name)
	}
	return a.Version.Compare(l.base.Declared) > 0 && !mayBeOurs
}

// isPrereleaseElsewhere reports whether another branch has made a pre-release, while this run is for final versions. If
// the 1.0.1-beta.0 of a side branch counted on main, main would release 1.0.1 even without a change.
func (l *locator) isPrereleaseElsewhere(a *Allocation) bool {
	isOtherBranch := a.Branch != "" && a.Branch != l.Branch.Name
	return isOtherBranch && a.Version.IsPrerelease() && l.Preid == ""
}

// addDeclared adds the declared version to the past releases if only git shows that it was released. It would otherwise
// look pending, and be released again. The proof is a tag or a mark on another branch, as after a squash merge.
//
// For a package that gets no tags, its release commit is the proof, unless the cluster knows the package. That cluster
// lacks the version, so the release may have failed, and somebody may have freed the version for another try.
//
// A pre-release in the history counts too, whichever branch has released it. A squash brings 1.1.0-rc.0 into the files
// of main without its commits. If another branch has released the declared final version, that is a conflict instead.
func (l *locator) addDeclared() {
	b := l.base
	if b.Declared.Compare(b.Last) <= 0 {
		return
	}
	written := l.releaseCommit(b.Declared)
	commitIsProof := b.Untagged && !b.Registered && written != nil
	isReleased := b.Tags.Has(b.Declared) || b.Elsewhere.Get(b.Declared) != nil || commitIsProof
	if a := b.History.Get(b.Declared); a != nil {
		isReleased = b.Declared.IsPrerelease() && b.isRelease(a) && !a.Orphaned
	}
	if isReleased {
		l.add(&PastRelease{Version: b.Declared, Commit: written})
	}
}

// HasStrayPrerelease reports whether v is a pre-release whose tag is on another branch. If the files have such a
// version, that branch was squashed into this one. A shallow clone cannot tell where a tag is.
func (pr *Project) HasStrayPrerelease(p *Package, v version.Version) bool {
	tag, isTagged := p.Tags.Find(v)
	isStray := isTagged && !pr.Ancestry.Contains(tag.Commit) && !pr.Ancestry.Shallow
	return isStray && v.IsPrerelease()
}

// addBaseline applies the setting "baseline", which names a release that was made without tesd and has no tag. The
// setting is ignored once a release at least as high has a known commit, so that nobody has to remove it.
func (l *locator) addBaseline() (err error) {
	b, setting := l.base, l.Config.Packages[l.base.ID].Baseline
	if setting == (config.Baseline{}) {
		return nil
	}
	position := l.Config.Position("packages", b.ID, "baseline")
	baseline := &PastRelease{}
	if setting.Version != "" {
		if baseline.Version, err = b.Versioning.Parse(setting.Version); err != nil {
			return fmt.Errorf("%s: the baseline of %s: %w", position, b, err)
		}
	}
	replacesIt := func(r *PastRelease) bool { return r.Commit != nil && r.Version.Compare(baseline.Version) >= 0 }
	if slices.ContainsFunc(b.Past, replacesIt) {
		return nil
	}
	if setting.Commit != "" {
		if baseline.Commit = l.Ancestry.find(setting.Commit); baseline.Commit == nil && !l.Ancestry.Shallow {
			return fmt.Errorf("%s: HEAD does not contain commit %s, the baseline of %s; "+
				"name a commit of this branch, or remove the baseline", position, setting.Commit, b)
		}
	}
	b.baselineCommit = baseline.Commit
	if !baseline.Version.IsZero() && !l.isOursToRelease(baseline.Version) {
		b.Baseline = baseline
		l.add(baseline)
	}
	return nil
}

// addPredecessor finds the release from which a Go module with a path such as /v2 continues. Its commits count from
// there, unless it is a copy in the folder v2, which no release of version 1 has contained.
func (l *locator) addPredecessor() {
	b := l.base
	if b.Ecosystem != workspace.Go || b.Declared.Part(0) < 2 {
		return
	}
	for _, tag := range l.Tags.seriesOf(b.TagPrefix) {
		commit := l.Ancestry.Get(tag.Commit)
		isLower := tag.Version.Part(0) < b.Declared.Part(0) && !tag.Version.IsPrerelease()
		if !isLower || commit == nil || l.IgnoresTag(tag.Name) || b.selfRetractions.withdraw(tag.Version) {
			continue
		}
		b.Predecessor = tag.Version
		if isCopy := path.Base(b.Dir) == fmt.Sprint("v", b.Declared.Part(0)); !isCopy {
			b.baselineCommit = cmp.Or(b.baselineCommit, commit)
		}
		return
	}
}

// isOursToRelease reports whether an argument such as ui=1.0.0 asks for a version, a pull request has planned it, or
// tesd has already tried to release it. Each contradicts a baseline that calls the version published.
func (l *locator) isOursToRelease(v version.Version) bool {
	p := l.base.Package
	isAskedFor := slices.ContainsFunc(l.Arguments.intents[p], func(i intent.Intent) bool { return i.Exact == v.String() })
	return isAskedFor || v.Compare(l.planned) == 0 || !l.ReleasedOutsideTesd(p, v)
}

// knowsLastRelease reports whether the package has a release, and Last can be trusted to be the latest. It cannot if
// the package no longer gets tags: an old v1.0.0 then does not show whether the declared 1.4.0 was published.
func (b *Base) knowsLastRelease() bool {
	tagsAreOutdated := b.Untagged && b.Tags != nil && !b.History.Get(b.Last).IsByTesd()
	return !b.Last.IsZero() && !tagsAreOutdated
}

// awaitsRelease reports whether the declared version is pending. 1.1.0 is if the last release is 1.0.0, but 1.1.0.dev0
// is not. Without an earlier release, only a release commit or a proposal can show it.
func (l *locator) awaitsRelease() bool {
	b := l.base
	if b.Excluded || b.Declared.Compare(b.Last) <= 0 || b.History.Get(b.Declared).Is(Reverted) {
		return false
	}
	isAboveRelease := b.knowsLastRelease() && !IsDevelopment(b.Declared)
	return isAboveRelease || l.releaseCommit(b.Declared) != nil || l.planned.Compare(b.Declared) == 0
}

// hasFailed reports whether the pending version is left over from a failed release, so that the next version counts
// from the last release again. If there is none, a failed 1.0.0 is treated as raised, and is asked for as it is. A
// failed 1.0.0-rc.0 is not, because the package would then stay at pre-releases.
func (l *locator) hasFailed() bool {
	b := l.base
	isAbandoned := b.History.Get(b.Declared).Is(Abandoned)
	if !b.knowsLastRelease() {
		return isAbandoned && b.Declared.IsPrerelease()
	}
	return isAbandoned || l.releaseCommit(b.Declared) != nil // a freed version has only its release commit
}

// lastFailed returns the highest failed version above the last tag whose release commit HEAD contains. That commit has
// removed the changesets, so for a package without a version in its manifest, nothing else shows that a release is
// missing. None is missing if a later release contains that commit, or if somebody has reverted it.
func (l *locator) lastFailed() (failed version.Version) {
	for _, a := range l.base.History {
		written := l.releaseCommit(a.Version)
		if !a.Is(Abandoned) || written == nil || a.Version.Compare(l.base.Last) <= 0 {
			continue
		}
		if !l.isInRelease(written) && !l.Ancestry.isReverted(written) {
			failed = version.Max(failed, a.Version)
		}
	}
	return failed
}

// isInRelease reports whether a release of the package contains a commit, whether or not that release has its tag. The
// release that this run repeats does not count, because the first run did not see it.
func (l *locator) isInRelease(c *Commit) bool {
	var released []*Commit
	for _, r := range l.base.Past {
		released = append(released, r.Commit)
	}
	for _, a := range l.base.History {
		if a.Is(Released) && a.Version.Compare(l.pinned) != 0 {
			released = append(released, l.Ancestry.Get(a.Ref))
		}
	}
	contains := l.Ancestry.containment([]*Commit{c})
	return slices.ContainsFunc(released, func(release *Commit) bool { return release != nil && contains(release, c) })
}
