package plan

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/tesd/tesd/internal/release/config"
	"github.com/tesd/tesd/internal/release/plan/intent"
	"github.com/tesd/tesd/internal/version"
)

// A Request is what a run asks for.
type Request struct {
	Arguments
	NextFree bool      // skips the versions of other commits instead of failing
	Now      time.Time // for calendar versions

	// Pinned has the versions of an earlier run that this one repeats, by package. It is nil for a first run.
	Pinned map[*Package]version.Version
}

// Bases says where all packages of a project stand.
type Bases struct {
	*Project
	Request
	List []*Base // in the order of Project.Packages
}

// Of returns the base of a package.
func (bs *Bases) Of(p *Package) *Base { return bs.List[p.index] }

// named returns the base of the package with an id.
func (bs *Bases) named(id string) *Base { return bs.Of(bs.byID[id]) }

// MayBeMarked reports whether [Locate] needs the version that the changelog of a package marks as planned. Otherwise the
// manifest and the tags say whether a version awaits its release.
func (pr *Project) MayBeMarked(p *Package) bool {
	if p.TagsOnly || p.Untagged || pr.Config.Packages[p.ID].Baseline.Version != "" {
		return true
	}
	tagged := slices.ContainsFunc(p.Tags, func(t ReleaseTag) bool { return pr.Ancestry.Contains(t.Commit) })
	return !tagged || IsDevelopment(p.Parse(p.Version))
}

// Locate finds the base of each package. For a rerun, that is the base which the first run saw. marked has the planned
// version in the changelog of each package for which [Project.MayBeMarked] holds.
func Locate(pr *Project, r Request, marked map[*Package]string) (*Bases, error) {
	if err := pr.checkClone(); err != nil {
		return nil, err
	}
	bs := &Bases{Project: pr, Request: r, List: make([]*Base, len(pr.Packages))}
	for i, p := range pr.Packages {
		l := locator{Project: pr, b: &Base{Package: p}, pinned: r.Pinned[p], preid: r.Preid, arguments: r.intents[p]}
		if v, err := p.Versioning.Parse(marked[p]); err == nil && p.CheckVersion(v.String()) == nil {
			l.planned = v
		}
		if err := l.locate(); err != nil {
			return nil, err
		}
		bs.List[i] = l.b
	}
	return bs, nil
}

// A locator finds the base of one package.
type locator struct {
	*Project
	b         *Base
	pinned    version.Version // zero unless an earlier run has released or reserved the package
	planned   version.Version // zero unless the changelog marks a version
	preid     string
	arguments []intent.Intent
}

func (l *locator) locate() (err error) {
	b := l.b
	if b.Declared, err = b.Versioning.Parse(b.Version); err != nil {
		return fmt.Errorf("%s: %w", b.Manifest, err)
	}
	b.Standing.Version = b.Version
	l.addTags()
	if b.TagsOnly {
		unreleased := version.Max(l.planned, l.lastFailed())
		b.Declared = orElse(version.Max(b.Last, unreleased), b.Declared)
		b.Standing.Version = b.Declared.String()
	}
	l.addLedger()
	l.addDeclared()
	if err := l.addBaseline(); err != nil {
		return err
	}
	slices.SortStableFunc(b.Past, func(x, y *PastRelease) int { return x.Version.Compare(y.Version) })
	l.findPending()
	l.findOrigin()
	return nil
}

// lastFailed returns the highest version of a failed release whose commit HEAD contains. That commit has removed the
// changesets, so without a version in the manifest nothing else shows that the package is still due. It is no longer due
// once the package has a higher release, a release contains that commit, or somebody has reverted that commit.
func (l *locator) lastFailed() (failed version.Version) {
	for _, a := range l.b.History {
		written := l.Ancestry.ReleaseCommit(l.b.Package, a.Version)
		if !a.Is(Abandoned) || written == nil || a.Version.Compare(l.b.Last) <= 0 {
			continue
		}
		if !l.isInRelease(written) && !l.Ancestry.isReverted(written) {
			failed = version.Max(failed, a.Version)
		}
	}
	return failed
}

// isInRelease reports whether a release of the package contains a commit, whether or not that release has its tag.
func (l *locator) isInRelease(c *Commit) bool {
	var released []*Commit
	for _, r := range l.b.Past {
		released = append(released, r.Commit)
	}
	for _, a := range l.b.History {
		isRepeated := !l.pinned.IsZero() && a.Version.Compare(l.pinned) == 0
		if a.Is(Released) && !isRepeated {
			released = append(released, l.Ancestry.Get(a.Ref))
		}
	}
	contains := l.Ancestry.descent([]*Commit{c})
	return slices.ContainsFunc(released, func(release *Commit) bool { return release != nil && contains(release, c) })
}

// add adds a past release, unless the earlier run that is being repeated came before it.
func (l *locator) add(r *PastRelease) {
	if l.pinned.IsZero() || r.Version.Compare(l.pinned) < 0 {
		l.b.Past, l.b.Last = append(l.b.Past, r), version.Max(l.b.Last, r.Version)
	}
}

// addTags adds the tags that HEAD contains. With "count-tags: all", the default branch also gets the highest final tag of
// another branch, unless tesd made that release.
func (l *locator) addTags() {
	for _, tag := range l.b.Tags {
		if commit := l.Ancestry.Get(tag.Commit); commit != nil {
			l.add(&PastRelease{Version: tag.Version, Commit: commit})
		}
	}
	if l.Config.CountTags != config.AllTags || !l.Branch.ContainsDefault {
		return
	}
	if elsewhere := l.TagsElsewhere(l.b.Package); elsewhere != nil {
		l.add(&PastRelease{Version: elsewhere[0].Version})
	}
}

// TagsElsewhere returns the final tags on other branches that are above every final tag that HEAD contains or that tesd
// has reserved. The highest comes first.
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

// addLedger adds the releases that the cluster knows, and that belong to this branch although HEAD lacks their tags.
func (l *locator) addLedger() {
	var (
		b                   = l.b
		tagged, taggedFinal = b.Last, b.LastFinal()
		older               PastRelease // the highest final release below the version of the files
	)
	for _, a := range b.History {
		v := a.Version
		if !b.isRelease(a) || v.Compare(taggedFinal) <= 0 || v.Compare(tagged) == 0 {
			continue
		}
		source, written, order := l.Ancestry.Get(a.Ref), l.Ancestry.ReleaseCommit(b.Package, v), v.Compare(b.Declared)
		leadsToDeclared := v.Final().Compare(b.Declared) == 0
		switch {
		case written != nil: // the tag was not pushed, or the commit was rebased
			l.add(&PastRelease{Version: v, Commit: cmp.Or(source, written)})
		case order < 0 && !leadsToDeclared:
			// A release from another branch counts only if this branch has no final tag to count from.
			counts := source != nil || taggedFinal.IsZero() && !l.isPlaceholder(a)
			if counts && !v.IsPrerelease() && v.Compare(older.Version) > 0 {
				older = PastRelease{Version: v, Commit: source}
			}
		case l.branchedBefore(a, tagged), l.isPreviewElsewhere(a):
		case source != nil && a.Command != "":
			l.add(&PastRelease{Version: v, Commit: source, unpushed: a.Command})
		case order == 0 && (a.Command == "" || l.Ancestry.Shallow): // otherwise another branch has published the same version
			l.add(&PastRelease{Version: v, Commit: source})
		}
	}
	if older.Commit != nil || older.Version.Compare(b.LastFinal()) > 0 {
		l.add(&older)
	}
}

// isPlaceholder reports whether an allocation is only the 0.0.0 with which the first release of a package has created its
// entity, on a branch that is ahead of this one.
func (l *locator) isPlaceholder(a *Allocation) bool {
	v := a.Version
	if a.Ref != "" || v.Part(0)+v.Part(1)+v.Part(2) > 0 || l.b.History.Get(l.b.Declared) != nil {
		return false
	}
	for _, other := range l.b.History {
		if other.IsByTesd() && other.Version.Compare(l.b.Declared) > 0 {
			return true
		}
	}
	return false
}

// branchedBefore reports whether HEAD is a maintenance branch that starts at the tag of the version tagged, while a later
// minor or major release has that very commit as its source. Such a release is on another branch, and not unpushed.
func (l *locator) branchedBefore(later *Allocation, tagged version.Version) bool {
	fork, ok := l.b.Tags.Find(tagged)
	if !ok || l.Branch.IsDefault || fork.Commit != later.Ref || !l.b.Tags.Has(later.Version) {
		return false
	}
	return later.Version.Compare(l.b.Declared) > 0 && tagged.StepTo(later.Version) != version.Patch
}

// isPreviewElsewhere reports whether a version is a pre-release of another branch, and this run is for final versions. If
// HEAD lacks its release commit, the packages that only moved along with such a pre-release need no final release.
func (l *locator) isPreviewElsewhere(a *Allocation) bool {
	otherBranch := a.Branch != "" && a.Branch != l.Branch.Name
	return otherBranch && a.Version.IsPrerelease() && l.preid == ""
}

// addDeclared adds the version of the files if the cluster does not know it, but git shows that it is released: it has a
// tag on another branch, or a release commit although the package gets no tags.
func (l *locator) addDeclared() {
	b := l.b
	if b.History.Get(b.Declared) != nil || b.Declared.Compare(b.Last) <= 0 {
		return
	}
	written := l.Ancestry.ReleaseCommit(b.Package, b.Declared)
	if b.Tags.Has(b.Declared) || b.Untagged && !b.Registered && written != nil {
		l.add(&PastRelease{Version: b.Declared, Commit: written})
	}
}

// addBaseline applies the setting "baseline".
func (l *locator) addBaseline() error {
	b, setting := l.b, l.Config.Packages[l.b.ID].Baseline
	if setting == (config.Baseline{}) {
		return nil
	}
	position := l.Config.Position("packages", b.ID, "baseline")
	r := &PastRelease{}
	if setting.Version != "" {
		var err error
		if r.Version, err = b.Versioning.Parse(setting.Version); err != nil {
			return fmt.Errorf("%s: the baseline of %s: %w", position, b, err)
		}
	}
	// The baseline has served its purpose once a release at least as high has a known commit.
	if slices.ContainsFunc(b.Past, func(known *PastRelease) bool { return known.Commit != nil && known.Version.Compare(r.Version) >= 0 }) {
		return nil
	}
	if setting.Commit != "" {
		if r.Commit = l.Ancestry.find(setting.Commit); r.Commit == nil && !l.Ancestry.Shallow {
			return fmt.Errorf("%s: HEAD does not contain commit %s, the baseline of %s; name a commit of this branch, or remove the baseline", position, setting.Commit, b)
		}
	}
	b.start = r.Commit
	if !r.Version.IsZero() && !l.isUnpublished(r.Version) {
		b.Baseline = r
		l.add(r)
	}
	return nil
}

// isUnpublished reports whether something contradicts the baseline's claim that a version was published without tesd.
func (l *locator) isUnpublished(v version.Version) bool {
	asked := slices.ContainsFunc(l.arguments, func(i intent.Intent) bool { return i.Exact == v.String() })
	return asked || v.Compare(l.planned) == 0 || !l.ReleasedOutsideTesd(l.b.Package, v)
}

// findPending notes whether the version of the files awaits its release.
func (l *locator) findPending() {
	b := l.b
	// The old tags of a package that no longer gets any do not show that its version was raised.
	tagsAreOutdated := b.Untagged && b.Tags != nil && !b.History.Get(b.Last).IsByTesd()
	released := !b.Last.IsZero() && !tagsAreOutdated
	if released || b.Last.Compare(b.Declared) >= 0 {
		b.Standing.Released = b.Last.String()
	}
	if b.Excluded || b.Declared.Compare(b.Last) <= 0 || b.History.Get(b.Declared).Is(Reverted) {
		return
	}
	written := l.Ancestry.ReleaseCommit(b.Package, b.Declared) != nil
	raised := released && !IsDevelopment(b.Declared)
	if raised || written || l.planned.Compare(b.Declared) == 0 {
		b.pending = b.Declared
		abandoned := b.History.Get(b.Declared).Is(Abandoned)
		// A first release that has failed is simply released again, unless that would repeat a pre-release.
		wasAttempted := written || abandoned
		wouldRepeatPrerelease := abandoned && b.Declared.IsPrerelease()
		b.failed = released && wasAttempted || wouldRepeatPrerelease
	}
}

// findOrigin sets the version that a scope counts from, and notes which unfinished releases the next one completes.
func (l *locator) findOrigin() {
	b := l.b
	var unfinished []Command
	if b.Last.IsPrerelease() {
		command := b.History.Get(b.Last).command()
		b.candidate = command != "" || l.Ancestry.ReleaseCommit(b.Package, b.Last) != nil
		unfinished = append(unfinished, command)
	}
	if b.failed {
		unfinished = append(unfinished, b.History.Get(b.Declared).command())
	}
	for _, r := range b.unpushed() {
		unfinished = append(unfinished, r.unpushed)
	}
	b.byArgument = slices.ContainsFunc(unfinished, Command.namesPackages)
	b.from = version.Max(b.Declared, b.Last)
	isCandidate := b.candidate || b.previewsAfterWithdrawal()
	if b.failed || isCandidate && b.pending.IsZero() {
		b.floor = b.from.Final()
		b.from = orElse(b.LastFinal(), orElse(b.Last, b.from))
	}
	for _, a := range b.History { // the index has these versions, so a lower one would look like a backport
		if a.Orphaned && !a.Version.IsPrerelease() {
			b.floor = version.Max(b.floor, a.Version)
		}
	}
}
