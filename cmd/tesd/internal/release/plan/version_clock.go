package plan

import (
	"errors"
	"fmt"
	"slices"

	"github.com/tesd/tesd/cmd/tesd/internal/release/plan/intent"
	"github.com/tesd/tesd/internal/text/phrase"
	"github.com/tesd/tesd/internal/version"
)

// In other schemes, a version says how old its code is: a fix of 1.0.0 is 1.0.1, which is plainly
// below 2.0.0. A calendar version says only when it was released. With today's date, a fix of
// 2025.11.0 would replace 2025.12.0 as the latest release, although it lacks that release's changes.
//
// So old code counts without the clock, and its fix is 2025.11.1. The rules for backports and for
// outdated clones then apply as in any scheme. This file decides which code is old.

// step returns the step that a set of packages takes for a level.
func (p *planner) step(set []*Base, level intent.Level) version.Step {
	step := version.Step{Scope: level.Scope(), Time: p.Now.UnixMilli()}
	if step.Scope == version.Patch && slices.ContainsFunc(set, p.maintainsBuilds) {
		step.Scope = version.Next
	}
	if slices.ContainsFunc(set, p.maintainsPeriod) || slices.ContainsFunc(set, p.isBehind) {
		step.Time = 0
	}
	return step
}

// today returns the calendar version that follows v at the time of the run.
func (r Request) today(v version.Version) (version.Version, error) {
	return v.Increment(version.Step{Scope: version.Next, Time: r.Now.UnixMilli()})
}

// mayStopClock reports whether a package has calendar versions, and the run is for final ones.
func (bs *Bases) mayStopClock(b *Base) bool {
	return version.IsCalendar(b.Versioning) && bs.Preid == "" && !bs.IsSnapshot
}

// maintainsPeriod reports whether the branch names a line that has the last release of a package,
// but not today's version. In January 2026, that holds for 2025.11.x and 2025.x, but not for 2026.x.
func (p *planner) maintainsPeriod(b *Base) bool {
	line, ok := lineOfBranch(p.Branch.Name)
	if !ok || !p.mayStopClock(b) || !line.Contains(b.Last) {
		return false
	}
	today, err := p.today(b.Last)
	return err == nil && !line.Contains(today)
}

// isBehind reports whether HEAD lacks work of the default branch that the highest release of a
// package has. Lacking the tag is not enough: a release branch that is never merged back leaves the
// next one without it, and so does the merge commit that git-flow tags. But a release commit on the
// default branch counts as work.
//
// If the clone lacks the release, or its history is incomplete, only the cluster can tell. A release
// that the default branch or this branch has made is then taken to have such work.
func (p *Plan) isBehind(b *Base) bool {
	bs := p.Bases
	release, ok := bs.releaseAhead(b)
	if !ok {
		return false
	}
	if p.changes.Ahead[release.Commit] {
		return true
	}
	if canGitTell := b.Tags.Has(release.Version) && !bs.Ancestry.Shallow; canGitTell {
		return false
	}
	a := b.History.Get(release.Version)
	return a.isFrom(bs.Branch.Name) || a.isFrom(bs.Branch.DefaultNames...)
}

// isFrom reports whether one of the branches is known to have released a version.
func (a *Allocation) isFrom(branches ...string) bool {
	return a != nil && a.Branch != "" && slices.Contains(branches, a.Branch)
}

// releaseAhead returns the highest final release of a package, if the clock may stop and the branch
// has not reached that version. Without a tag, the result has no name, and may have no commit.
func (bs *Bases) releaseAhead(b *Base) (release ReleaseTag, ok bool) {
	if !bs.mayStopClock(b) {
		return release, false
	}
	highest := b.HighestFinal()
	for _, a := range b.Elsewhere {
		if !bs.Branch.IsDefault && !b.History.Get(a.Version).Is(Reverted) { // as for a backport
			highest = version.Max(highest, a.Version)
		}
	}
	reached := version.Max(b.current(), bs.nextFreeStart([]*Base{b}))
	if highest.Compare(reached) <= 0 {
		return release, false
	}
	if tag, isTagged := b.Tags.Find(highest); isTagged {
		return tag, true
	}
	return ReleaseTag{Tag: Tag{Commit: b.Allocation(highest).Ref}, Version: highest}, true
}

// CommitsAhead returns the commits of the releases that may show the code of HEAD to be old. Only a
// complete history can show that. The value says whether the default branch is known to have made
// the release, which matters if the clone has fetched the tag, but not that branch.
func (bs *Bases) CommitsAhead() (isOfDefault map[string]bool) {
	isOfDefault = make(map[string]bool)
	for _, b := range bs.List {
		release, ok := bs.releaseAhead(b)
		if ok && release.Commit != "" && !bs.Ancestry.Shallow {
			a := b.History.Get(release.Version)
			isOfDefault[release.Commit] = isOfDefault[release.Commit] || a.isFrom(bs.Branch.DefaultNames...)
		}
	}
	return isOfDefault
}

// datedVersion returns the version for a set of packages, after it has chosen the date to count from.
func (s *solver) datedVersion(set []*Base) (version.Version, error) {
	if s.IsSnapshot && version.IsCalendar(set[0].Versioning) {
		return s.snapshotVersion(set)
	}
	step := s.step(set, intent.Patch)
	v, err := s.nextVersion(set, step.Time)
	if step.Time != 0 {
		return v, err
	}
	if errors.Is(err, version.ErrPeriodUsed) {
		return v, s.noOlderVersionError(set)
	}
	isHighest := err == nil && !slices.ContainsFunc(set, func(b *Base) bool {
		release, _ := s.releaseAhead(b)
		return v.Compare(release.Version) < 0
	})
	if isHighest && !slices.ContainsFunc(set, s.maintainsPeriod) { // as after --next-free; the date hides nothing
		return s.nextVersion(set, s.Now.UnixMilli())
	}
	return v, err
}

// snapshotVersion returns the first free calendar version from today on. A snapshot does not take
// that version, which only shows which dependents need a snapshot too.
func (s *solver) snapshotVersion(set []*Base) (v version.Version, err error) {
	const longestPeriod = 366 // days
	for days := range longestPeriod + 1 {
		v, err = s.nextVersion(set, s.Now.AddDate(0, 0, days).UnixMilli())
		if _, isTaken := errors.AsType[*ConflictError](err); !isTaken {
			break
		}
	}
	return v, err
}

// noOlderVersionError explains that old code has no version to count to, as in a format without MICRO.
func (s *solver) noOlderVersionError(set []*Base) error {
	name := "name a version with " + phrase.ShellQuote(set[0].ID+"=VERSION")
	for _, b := range set {
		release, isAhead := s.releaseAhead(b)
		if !isAhead || s.maintainsPeriod(b) { // merging that release would take the branch out of its line
			continue
		}
		catchUp := pullAdvice
		if _, err := s.today(release.Version); err != nil {
			catchUp = "It has used up the current period, so merge it and release in the next one"
		} else if release.Name != "" && !s.needsPull(b, release.Version) {
			catchUp = fmt.Sprintf(`To merge that release, run "%s"`, phrase.ShellCommand("git", "merge", release.Name))
		}
		return Conflictf("this branch lacks the release %s@%s, so today's date would put older code above it, "+
			"and no earlier period has a next version.\n%s. To release this code as it is, %s.",
			b, release.Version, catchUp, name)
	}
	return Conflictf("today's date is outside the line of the branch %s, and the period of %s@%s has no next version.\n"+
		"Release from another branch, or %s.", s.Branch.Name, set[0], set[0].Last, name)
}

// warnOfOldDate explains a calendar version of an earlier period, unless a person or the name of
// the branch has asked for it. The branch may have newer code than the release that it lacks.
func (ch *checker) warnOfOldDate(r *Release) {
	b := r.Base
	if !r.Backport || ch.Branch.IsDefault || ch.Pinned != nil || !ch.isBehind(b) {
		return
	}
	line, namesLine := lineOfBranch(ch.Branch.Name)
	if r.isStated || namesLine && line.Contains(r.New) {
		return
	}
	release, _ := ch.releaseAhead(b)
	ch.Warnings.add("%s keeps an old date, because this branch lacks the release %s@%s. "+
		"That is right for a hotfix. For today's date, merge that release first", r, b, release.Version)
}

// checkDates refuses today's date if the branch lacks a higher release, and neither the default
// branch nor the cluster can show which code is older.
func (ch *checker) checkDates() {
	if ch.Branch.HasDefault {
		return
	}
	var lacking []string
	for _, r := range ch.run.Releases {
		release, isAhead := ch.releaseAhead(r.Base)
		if isAhead && r.Base.History.Get(release.Version) == nil && !r.isStated && r.New.Compare(release.Version) > 0 {
			lacking = append(lacking, r.EntityID+"@"+release.Version.String())
		}
	}
	if lacking != nil {
		ch.refuse("this branch lacks %s, and this clone cannot tell whether today's date would put older code above that.\n"+
			"Fetch the default branch, or state each version with an argument of the form PACKAGE=VERSION.", phrase.AllOf(lacking))
	}
}
