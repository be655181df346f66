package plan

import (
	"cmp"
	"slices"

	"github.com/tesd/tesd/cmd/tesd/internal/release/config"
	"github.com/tesd/tesd/internal/text/phrase"
	"github.com/tesd/tesd/internal/version"
)

// A version is withdrawn if it was released and then taken back. Package history gives such a version the state
// [Reverted]. This file has the consequences for the next version.

// Disowns reports whether "ignore-tags" names the tag of a version in full, and the files no longer have that version.
func (p *Package) Disowns(v version.Version) bool { return p.disowned.Has(v) }

// IsBelowWithdrawn reports whether a higher final version was withdrawn, as when 1.4.1 follows a withdrawn 2.0.0. The
// index may still take the withdrawn one for the latest, so the upload has to say that 1.4.1 is.
func (r *Release) IsBelowWithdrawn() bool {
	isAbove := func(v version.Version) bool { return !v.IsPrerelease() && v.Compare(r.New) > 0 }
	for _, a := range r.Base.History {
		if a.Is(Reverted) && isAbove(a.Version) {
			return true
		}
	}
	return slices.ContainsFunc(r.Base.disowned, func(tag ReleaseTag) bool { return isAbove(tag.Version) })
}

// sameLine reports whether a range such as ^a accepts versions like b. Below 1.0, each minor version is a line.
func sameLine(a, b version.Version) bool {
	return a.Part(0) == b.Part(0) && (a.Part(0) > 0 || a.Part(1) == b.Part(1))
}

// nextLine returns the first version of the line after that of v.
func nextLine(v version.Version) (version.Version, error) {
	if v.Part(0) == 0 {
		return v.Increment(version.Step{Scope: version.Minor})
	}
	return v.Increment(version.Step{Scope: version.Major})
}

// startsLine reports whether v is the first version of its line, as 2.0.0 and 0.3.0 are.
func startsLine(v version.Version) bool { return v.Part(2) == 0 && (v.Part(0) == 0 || v.Part(1) == 0) }

// A withdrawal is a final version that closes its line.
type withdrawal struct {
	version    version.Version
	isDoubtful bool // only its reverted commit shows it, so its release may have failed
}

func (w withdrawal) String() string {
	if w.isDoubtful {
		return w.version.String() + ", which may have been released"
	}
	return "the withdrawn " + w.version.String()
}

// skipWithdrawnLines returns v, unless v starts a new line in which one of the packages has withdrawn a final version.
// Then it returns the start of the next line, and the withdrawal that it has skipped.
//
// For example, a breaking change after 1.4.0 and a withdrawn 2.0.0 gets 3.0.0. Users who still require ^2.0.0 would
// take a 2.0.1 for a harmless patch. With --preid, v is the final version, so the beta is 3.0.0-beta.0.
func skipWithdrawnLines(set []*Base, v version.Version) (next version.Version, skipped withdrawal) {
	if v.IsPrerelease() {
		return v, skipped
	}
	current := currentFinal(set)
	for v.HasLines() && !sameLine(current, v) {
		withdrawn := withdrawnInLine(set, v)
		isInUse := slices.ContainsFunc(set, func(b *Base) bool { return b.hasFinalInLine(v) })
		following, err := nextLine(v)
		if withdrawn.version.IsZero() || isInUse || err != nil {
			break
		}
		v = following
		skipped = withdrawn
	}
	return v, skipped
}

// currentFinal returns the highest final version that some packages have reached, which says in which line they are. A
// pending version does not count, because it may be the one that has to skip a line.
func currentFinal(set []*Base) (current version.Version) {
	for _, b := range set {
		current = version.Max(current, b.LastFinal())
		if from := b.countsFrom(); !from.IsPrerelease() && !b.isPending() {
			current = version.Max(current, from)
		}
	}
	return current
}

// checkLineIsNotShared returns a [*ConflictError] if the final version v enters a line that has both a withdrawn
// version and a release of another branch. Say that 2.0.0 is withdrawn, main has 2.1.0, and 1.x makes a breaking
// change. Stepping over 2.0.0 would give it 2.0.1, in the middle of main's line.
func (bs *Bases) checkLineIsNotShared(set []*Base, v version.Version) error {
	isFinal := bs.Preid == "" && !v.IsPrerelease()
	if !isFinal || bs.NextFree || !v.HasLines() || sameLine(currentFinal(set), v) {
		return nil
	}
	i := slices.IndexFunc(set, func(b *Base) bool { return b.hasFinalInLine(v) })
	withdrawn := withdrawnInLine(set, v)
	if i < 0 || withdrawn.version.IsZero() {
		return nil
	}
	if b := set[i]; b.isRelease(b.History.Get(v)) || b.hasStandingTag(v) {
		return nil // v itself is released, which is the plainer conflict
	}
	return Conflictf("%s@%s would enter a line that has a release of another branch, and %s.\nPull that release, or name a version for this branch with %s.",
		set[i], v, withdrawn, phrase.ShellQuote(set[i].ID+"=VERSION"))
}

// withdrawnInLine returns the highest final version in the line of v that one of the packages has withdrawn.
func withdrawnInLine(set []*Base, v version.Version) (highest withdrawal) {
	consider := func(w withdrawal) {
		if !w.version.IsPrerelease() && sameLine(w.version, v) && w.version.Compare(highest.version) > 0 {
			highest = w
		}
	}
	for _, b := range set {
		// A clone without the marks has only the tags. One inside a line, such as v2.5.0, may never have been a release.
		for _, tag := range b.disownedInHead {
			if startsLine(tag.Version) {
				consider(withdrawal{version: tag.Version})
			}
		}
		for _, tag := range b.retracted {
			if b.selfRetractions.withdraw(tag.Version) {
				consider(withdrawal{version: tag.Version})
			}
		}
		for _, a := range b.History {
			if a.Is(Reverted) {
				isTagged := b.disowned.Has(a.Version) || b.retracted.Has(a.Version)
				consider(withdrawal{version: a.Version, isDoubtful: !a.IsInCluster() && !isTagged})
			}
		}
	}
	return highest
}

// hasFinalInLine reports whether any branch has a final release in the line of v that is not withdrawn. A branch that
// reaches such a line is behind, and must get a conflict instead of a still higher version.
func (p *Package) hasFinalInLine(v version.Version) bool {
	isInLine := func(other version.Version) bool { return !other.IsPrerelease() && sameLine(other, v) }
	for _, a := range p.History {
		if p.isRelease(a) && isInLine(a.Version) {
			return true
		}
	}
	return slices.ContainsFunc(p.Tags, func(tag ReleaseTag) bool { return isInLine(tag.Version) && p.hasStandingTag(tag.Version) })
}

// hasStandingTag reports whether a version has a tag, and is not withdrawn.
func (p *Package) hasStandingTag(v version.Version) bool {
	return p.Tags.Has(v) && !p.History.Get(v).Is(Reverted)
}

// warnOfWithdrawals reports the withdrawals that are only half done. A complete one reverts the commit that wrote the
// version, and adds its tag to "ignore-tags". If either is missing, the withdrawn version still counts.
func (ch *checker) warnOfWithdrawals() {
	for _, b := range ch.List {
		current := b.current()
		tag, isTagged := b.Tags.Find(current)
		switch {
		case b.Excluded:
		case isTagged && ch.IgnoresTag(tag.Name):
			ch.Warnings.add("%s: the tag %s still counts, because %s has that version. To withdraw it, revert the commit that wrote it; otherwise remove the entry",
				ch.Config.Position("ignore-tags"), tag.Name, b.versionFile())
		case isTagged && b.selfRetractions.withdraw(current):
			ch.Warnings.add("%s@%s is withdrawn, but the next version counts from it, because %s has it. To go back, write the last good version there",
				b, current, b.versionFile())
		case !b.History.Get(current).Is(Reverted): // it is not withdrawn
		case isTagged:
			ch.Warnings.add("%s@%s is withdrawn, but the next version counts from its tag. To go back, add %s to ignore-tags in %s", b, current, tag.Name, config.FileName)
		case !b.TagsOnly:
			ch.Warnings.add("%s@%s is withdrawn, but the next version counts from it, because %s has it. To go back, revert the commit that wrote it", b, current, b.versionFile())
		}
	}
}

// warnOfUnreverted reports a release that is withdrawn in git, but that the cluster still shows to everybody as
// released. It names only the newest, because the cluster reverts an older one only after that.
func (ch *checker) warnOfUnreverted() {
	var newest *Allocation
	var name string
	byAge := func(a, b *Allocation) int {
		return cmp.Or(cmp.Compare(a.Revision, b.Revision), a.Version.Compare(b.Version))
	}
	for _, b := range ch.List {
		for _, a := range b.History {
			// The cluster would not revert a version after the release that has retracted it.
			if !a.isWithdrawnOnlyInGit() || a.Version.Compare(b.Last) <= 0 || b.selfRetractions.withdraw(a.Version) {
				continue
			}
			if newest == nil || byAge(a, newest) > 0 {
				newest = a
				name = b.ID + "@" + a.Version.String()
			}
		}
	}
	if newest != nil {
		ch.Warnings.add(`%s ignores the tag of %s, but the registry lists it as released; run "%s"`,
			config.FileName, name, phrase.Tesd("revert", []string{name}, "--rest"))
	}
}

// warnOfPartialWithdrawals reports a tag that was forgotten in "ignore-tags". Say that a@2.0.0 and b@1.0.1 were
// released together, their commit is reverted, and only a@2.0.0 is listed. b@1.0.1 then stays the last release of b,
// although it may require the withdrawn a@2.0.0.
func (ch *checker) warnOfPartialWithdrawals() {
	withdrawn := make(map[string]string) // the name of a tag, by its commit
	for _, b := range ch.List {
		for _, tag := range b.disownedInHead {
			withdrawn[tag.Commit] = tag.Name
		}
	}
	for _, b := range ch.List {
		tag, isTagged := b.Tags.Find(b.Last)
		wentBack := !b.Excluded && b.Declared.Compare(b.Last) < 0
		isReported := b.History.Get(b.Last).Is(Reverted) // by warnOfWithdrawals
		if other := withdrawn[tag.Commit]; isTagged && other != "" && wentBack && !isReported {
			ch.Warnings.add("the tag %s still counts, although it was released together with the withdrawn %s. Add it to ignore-tags in %s", tag.Name, other, config.FileName)
		}
	}
}
