package plan

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/release/plan/intent"
	"github.com/tesd/tesd/cmd/tesd/internal/release/workspace"
	"github.com/tesd/tesd/internal/text/phrase"
	"github.com/tesd/tesd/internal/version"
)

// nextVersion returns the version for a set of packages that share one. It takes their exact version or counts one,
// skips what is taken, and applies --preid. For example, 1.0.0 counts to 1.1.0, skips to 1.1.1, and gives 1.1.1-rc.0.
//
// date is the time in Unix milliseconds for calendar versions. With 0, they stay in their period.
func (s *solver) nextVersion(set []*Base, date int64) (version.Version, error) {
	from := maxVersion(s.members(set[0].VersionGroup), (*Base).countsFrom)
	want, err := s.combineMoves(set, from)
	if err != nil {
		return version.Version{}, err
	}
	v, step := want.exact, s.step(set, want.level)
	step.Time = date
	yieldsToNextFree := !want.named && v.Compare(s.nextFreeStart(set)) < 0 // only an argument may stay below that
	if v.IsZero() || yieldsToNextFree {
		if v, err = s.count(set, from, step); err != nil {
			return v, err
		}
	}
	v, err = s.firstFree(set, v, step, want.named)
	if err != nil || s.Preid == "" || v.IsPrerelease() {
		return v, err
	}
	if v, err = s.prereleaseOf(set, v); err != nil {
		return v, Usagef("%s: --preid %s: %v", set[0], s.Preid, err)
	}
	return s.firstFree(set, v, step, false)
}

// nextFreeStart returns the release above which --next-free puts the default branch, or zero. If another branch has
// released 2.0.0, a fix on main then becomes 2.0.1 instead of 1.0.1. A hotfix on another branch may stay below it.
func (bs *Bases) nextFreeStart(set []*Base) version.Version {
	if !bs.NextFree || !bs.Branch.IsDefault {
		return version.Version{}
	}
	return maxVersion(set, (*Base).HighestFinal)
}

// combineMoves returns the highest level and the highest exact version that any package of a set asks for. An argument
// wins over other exact versions. from is the version that their group counts from.
func (s *solver) combineMoves(set []*Base, from version.Version) (want move, err error) {
	for _, b := range set {
		m := s.moves[b]
		switch order := m.exact.Compare(want.exact); {
		case m.named && want.named && order != 0:
			return want, Usagef("%s share a version, which cannot be both %s and %s", phrase.List(set), want.exact, m.exact)
		case m.named, !want.named && order > 0:
			want.exact, want.named = m.exact, m.named
		}
		want.level = max(want.level, s.remainingLevel(b, from))
	}
	return want, nil
}

// remainingLevel returns the level that a package adds to the version from, which its group counts from. Say that a
// feature of b took the group to 1.1.0, and only a was uploaded. The feature is still unreleased, but 1.1.0 has already
// taken the step for it. So only a patch remains, and the group gets 1.1.1 instead of 1.2.0.
func (s *solver) remainingLevel(b *Base, from version.Version) intent.Level {
	level := s.moves[b].level
	last, missed := b.LastFinal(), b.lastMissedWithGroup()
	countsFromMissed := !last.IsZero() && missed.Compare(last) > 0 && missed.Compare(from) <= 0
	if !countsFromMissed {
		return level
	}
	if asked, err := last.Increment(s.step([]*Base{b}, level)); err != nil || asked.Compare(missed) > 0 { // it needs a larger step
		return level
	}
	return min(level, intent.Patch)
}

// lastMissedWithGroup returns the highest final version that has failed for a package, although another member of its
// group has released it. That happens when a job dies between the uploads of two members.
func (b *Base) lastMissedWithGroup() (missed version.Version) {
	var failed []version.Version
	if b.failed { // the history lacks it if somebody has freed it
		failed = append(failed, b.Declared)
	}
	for _, a := range b.History {
		if a.Is(Abandoned) {
			failed = append(failed, a.Version)
		}
	}
	for _, v := range failed {
		hasReleased := func(member *Package) bool { return member.History.Get(v).Is(Released) || member.Tags.Has(v) }
		if !v.IsPrerelease() && slices.ContainsFunc(b.VersionGroup.Members, hasReleased) {
			missed = version.Max(missed, v)
		}
	}
	return missed
}

// count returns the version that a step leads to, such as 1.3.0 for a minor step from 1.2.5. The result is at least the
// minimum of each package, and stays out of withdrawn lines. The moves note which line was left out.
func (s *solver) count(set []*Base, from version.Version, step version.Step) (version.Version, error) {
	scheme, last := sharedScheme(set)
	if last.IsZero() && hasOnlyZeros(from) {
		from = from.Final() // a placeholder such as 0.0.0-development does not announce a release of 0.0.0
	}
	start := version.Max(from, s.nextFreeStart(set))
	minimum := maxVersion(set, (*Base).minimum)
	v, err := start.Increment(step)
	if step.Time == 0 && start.Compare(set[0].initial()) == 0 {
		err = version.ErrPeriodUsed // the period of 1970.1.0 only stands for no release
	}
	if errors.Is(err, version.ErrPeriodUsed) && minimum.Compare(start) > 0 {
		v, err = minimum, nil
	}
	if err != nil {
		return v, Conflictf("%s has no version after %s: %w", set[0], from, err)
	}
	if len(set) == 1 && set[0].startsMajorModule(from) {
		v = from
	}
	if s.Preid == "" {
		v = orElse(announcedPrerelease(scheme, from, v), v)
	}
	v = version.Max(v, minimum)
	v, skipped := skipWithdrawnLines(set, v)
	for _, b := range set {
		s.moves[b].skipped = skipped
	}
	return v, s.checkLineIsNotShared(set, v)
}

// sharedScheme returns the scheme in which a set of packages counts, and their last release in that scheme. A mixed set
// counts in SemVer, because all schemes with pre-releases can read 1.1.0-rc.0, while SemVer cannot read 1.1.0rc0.
func sharedScheme(set []*Base) (scheme version.Scheme, last version.Version) {
	scheme = set[0].Versioning
	if slices.ContainsFunc(set, func(b *Base) bool { return b.Versioning == version.SemVer{} }) {
		scheme = version.SemVer{}
	}
	for _, b := range set {
		if b.Versioning == scheme {
			last = version.Max(last, b.Last)
		}
	}
	return scheme, last
}

// startsMajorModule reports whether v is the first version of a Go module that was never released, such as 2.0.0 for a
// path that ends in /v2. That version is released itself, instead of being counted from.
func (b *Base) startsMajorModule(v version.Version) bool {
	isUnreleased := b.TagsOnly && b.Last.IsZero() && !b.isPending()
	return isUnreleased && strings.HasSuffix(b.Name, "/v"+strings.TrimSuffix(v.String(), ".0.0"))
}

// announcedPrerelease returns the pre-release of final that the development version from leads to, or zero. A project
// at 0.66b0.dev means to release 0.66b0 next, and not 0.66.
func announcedPrerelease(scheme version.Scheme, from, final version.Version) version.Version {
	text, isDevelopment := workspace.CutDevelopment(from.String())
	if !isDevelopment {
		return version.Version{}
	}
	aim, err := scheme.Parse(text)
	if err != nil || aim.Compare(from) <= 0 || !isPrereleaseOf(aim, final) {
		return version.Version{}
	}
	return aim
}

// isPrereleaseOf reports whether v leads to final, as 1.1.0-rc.0 leads to 1.1.0.
func isPrereleaseOf(v, final version.Version) bool {
	return v.IsPrerelease() && v.Final().Compare(final) == 0
}

// prereleaseOf returns the next pre-release of a final version. With --preid rc, that is 1.1.0-rc.1 after 1.1.0-rc.0,
// and otherwise the first one in the spelling of the scheme: 1.1.0-rc.0 in SemVer, and 1.1.0rc0 in PEP 440.
func (s *solver) prereleaseOf(set []*Base, final version.Version) (version.Version, error) {
	scheme, last := sharedScheme(set)
	step, err := scheme.Adapt(version.Step{Scope: version.Prerelease, Preid: s.Preid})
	switch {
	case !version.HasPrereleases(scheme): // see [getsFinal]
		return final, nil
	case err != nil && s.Preid != "alpha" && s.Preid != "beta": // PEP 440 reads these two as a and b
		return final, err
	case isPrereleaseOf(last, final):
		return last.Increment(step)
	case scheme == version.SemVer{}:
		return scheme.Parse(fmt.Sprintf("%d.%d.%d-%s.0", final.Part(0), final.Part(1), final.Part(2), step.Preid))
	case step.Preid == "dev":
		return scheme.Parse(final.String() + ".dev0")
	}
	return scheme.Parse(final.String() + step.Preid + "0")
}
