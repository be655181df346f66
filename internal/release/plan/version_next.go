package plan

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/tesd/tesd/internal/release/plan/intent"
	"github.com/tesd/tesd/internal/text/phrase"
	"github.com/tesd/tesd/internal/version"
)

// next returns the version for those members of a group that share one.
func (s *solver) next(g *Group, set []*Base) (version.Version, error) {
	// All schemes with pre-releases read the spelling of SemVer, so a mixed group counts in SemVer.
	scheme := set[max(0, slices.IndexFunc(set, func(b *Base) bool { return b.Versioning == version.SemVer{} }))].Versioning
	var from, floor, last, peak version.Version
	for _, p := range g.Members {
		from = version.Max(from, s.Of(p).from)
	}
	want, err := s.combinedMove(set, from)
	if err != nil {
		return version.Version{}, err
	}
	for _, b := range set {
		floor = version.Max(floor, b.floor)
		if b.Versioning == scheme {
			last = version.Max(last, b.Last)
		}
		if s.NextFree && s.Branch.IsDefault {
			peak = version.Max(peak, b.HighestFinal())
		}
	}
	if last.IsZero() && from.IsPrerelease() && from.Part(0)+from.Part(1)+from.Part(2) == 0 {
		from = from.Final() // a placeholder such as 0.0.0-development does not announce a release of 0.0.0
	}
	step := version.Step{Scope: want.level.Scope(), Time: s.Now.UnixMilli()}
	v := want.exact
	if v.IsZero() || !want.named && v.Compare(peak) < 0 {
		counted, err := version.Max(from, peak).Increment(step)
		if err != nil {
			return v, Conflictf("%s has no version after %s: %v", set[0], from, err)
		}
		if len(set) == 1 && set[0].startsMajorModule(from) {
			counted = from
		}
		if s.Preid == "" {
			counted = orElse(announcedPrerelease(scheme, from, counted), counted)
		}
		var skipped withdrawal
		v, skipped = s.skipWithdrawnLines(set, version.Max(counted, floor))
		for _, b := range set {
			s.moves[b].skipped = skipped
		}
		if err := s.checkLineIsNotShared(set, v); err != nil {
			return v, err
		}
	}
	v, err = s.firstFree(set, v, step, want.named)
	if err != nil || s.Preid == "" || v.IsPrerelease() {
		return v, err
	}
	if v, err = s.prerelease(scheme, v, last); err != nil {
		return v, Usagef("%s: --preid %s: %v", set[0], s.Preid, err)
	}
	return s.firstFree(set, v, step, false)
}

// combinedMove returns the highest level and the exact version that any of the packages asks for. An argument wins over
// other exact versions. from is the version that their group counts from.
func (s *solver) combinedMove(set []*Base, from version.Version) (want move, err error) {
	for _, b := range set {
		m := s.moves[b]
		if m.named && want.named && m.exact.Compare(want.exact) != 0 {
			return want, Usagef("%s share a version, which cannot be both %s and %s", phrase.List(set), want.exact, m.exact)
		}
		if m.named || !want.named && m.exact.Compare(want.exact) > 0 {
			want.exact, want.named = m.exact, m.named
		}
		want.level = max(want.level, s.remainingLevel(b, from))
	}
	return want, nil
}

// remainingLevel returns the level that a package adds to the version from, which its group counts from. If a release has
// failed for the package, but not for the whole group, then from has already taken the step for the package's changes.
func (s *solver) remainingLevel(b *Base, from version.Version) intent.Level {
	level := s.moves[b].level
	last := b.LastFinal()
	missed := b.lastMissedWithGroup()
	if last.IsZero() || missed.Compare(last) <= 0 || missed.Compare(from) > 0 {
		return level
	}
	asked, err := last.Increment(version.Step{Scope: level.Scope(), Time: s.Now.UnixMilli()})
	if err != nil || asked.Compare(missed) > 0 {
		return level
	}
	return min(level, intent.Patch)
}

// lastMissedWithGroup returns the highest final version that has failed for a package, although another member of its
// group has released it.
func (b *Base) lastMissedWithGroup() (missed version.Version) {
	var failed []version.Version
	if b.failed { // the ledger lacks it if somebody has freed it
		failed = append(failed, b.Declared)
	}
	for _, a := range b.History {
		if a.Is(Abandoned) {
			failed = append(failed, a.Version)
		}
	}
	for _, v := range failed {
		hasReleased := func(member *Package) bool { return member.History.Get(v).Is(Released) || member.Tags.Has(v) }
		if !v.IsPrerelease() && slices.ContainsFunc(b.Peers.Members, hasReleased) {
			missed = version.Max(missed, v)
		}
	}
	return missed
}

// startsMajorModule reports whether v is the first version of a Go module that was never released, such as 2.0.0 for a
// path that ends in /v2.
func (b *Base) startsMajorModule(v version.Version) bool {
	unreleased := b.TagsOnly && b.Last.IsZero() && b.pending.IsZero()
	return unreleased && strings.HasSuffix(b.Name, "/v"+strings.TrimSuffix(v.String(), ".0.0"))
}

// announcedPrerelease returns the pre-release of final that a development version leads to, such as 0.66b0 for 0.66b0.dev.
// Otherwise it returns the zero Version.
func announcedPrerelease(scheme version.Scheme, from, final version.Version) version.Version {
	if !IsDevelopment(from) {
		return version.Version{}
	}
	aim, err := scheme.Parse(developmentSuffix.ReplaceAllString(from.String(), ""))
	if err != nil || !aim.IsPrerelease() || aim.Compare(from) <= 0 || aim.Final().Compare(final) != 0 {
		return version.Version{}
	}
	return aim
}

// prerelease returns the pre-release of final that follows last. In a scheme without pre-releases, that is final itself.
func (s *solver) prerelease(scheme version.Scheme, final, last version.Version) (version.Version, error) {
	step, err := scheme.Adapt(version.Step{Scope: version.Prerelease, Preid: s.Preid})
	switch {
	case !step.Scope.IsPre():
		return final, nil
	case err != nil && s.Preid != "alpha" && s.Preid != "beta":
		return final, err
	case last.IsPrerelease() && last.Final().Compare(final) == 0:
		return last.Increment(step)
	case scheme == version.SemVer{}:
		return scheme.Parse(fmt.Sprintf("%d.%d.%d-%s.0", final.Part(0), final.Part(1), final.Part(2), step.Preid))
	case step.Preid == "dev":
		return scheme.Parse(final.String() + ".dev0")
	}
	return scheme.Parse(final.String() + step.Preid + "0")
}

// firstFree returns v, or the next version that none of the packages has. A version that a failed release used up is
// skipped by the smallest step. A version that another commit holds is a conflict, unless NextFree skips it by step.
func (s *solver) firstFree(set []*Base, v version.Version, step version.Step, named bool) (version.Version, error) {
	for {
		skip, taken := version.Step{Scope: version.Next, Time: step.Time}, error(nil)
		for _, p := range set {
			spent, err := p.checkFree(version.Adopt(p.Versioning, v.String()), s.releasedAdvice(p, step))
			if err != nil && !s.NextFree && (named || !spent) {
				return v, err
			}
			taken = cmp.Or(taken, err)
			if err != nil && !spent {
				skip = step
			}
		}
		if taken == nil {
			return v, nil
		}
		if v.IsPrerelease() {
			skip.Scope = version.Prerelease
		}
		next, err := v.Increment(skip)
		if err != nil || next.Compare(v) <= 0 {
			return v, taken
		}
		v = next
	}
}

// checkFree returns a [*ConflictError] if the package cannot have a version. spent is set if a release that failed or was
// reverted has it. ifReleased replaces the advice for a version that has a tag or that tesd has released, unless it is "".
func (p *Package) checkFree(v version.Version, ifReleased string) (spent bool, err error) {
	const nextFree = "pass --next-free to take the next free version"
	a := p.History.Get(v)
	if tag, ok := p.disowned.Find(v); ok && (a == nil || a.IsRecorded()) {
		return p.takenBack.Has(v), Conflictf("%s@%s is taken: tag %s exists, although it is ignored.\nChoose another version, or %s.", p, v, tag.Name, nextFree)
	}
	if a == nil {
		for _, tags := range []ReleaseTags{p.Tags, p.IgnoredTags} {
			if tag, ok := tags.Find(v); ok {
				advice := cmp.Or(ifReleased, "Pull that release, or "+nextFree)
				return false, Conflictf("%s@%s is already released: tag %s exists, at commit %.12s.\n%s.", p, v, tag.Name, tag.Commit, advice)
			}
		}
		return false, nil
	}
	origin := a.origin()
	switch a.State {
	case Released:
		if a.Orphaned {
			return true, Conflictf("%s@%s was uploaded by a failed release (%s).\nChoose another version, or %s.", p, v, origin, nextFree)
		}
		advice := `Run "git pull --tags" to get that release`
		if tag, ok := p.Tags.Find(v); ok {
			advice = "This branch lacks the commit of its tag. Merge " + tag.Name
		} else if !a.IsByTesd() {
			advice = a.revertAdvice()
			ifReleased = "" // it may be a mistake
		}
		return false, Conflictf("%s@%s is already released (%s).\n%s.", p, v, origin, cmp.Or(ifReleased, advice+", or "+nextFree))
	case Reserved:
		return false, Conflictf("%s@%s is reserved by another release (%s).\nWait for it and pull; run \"tesd abandon %d\" if its job has died; or %s.",
			p, v, origin, a.Reservation, nextFree)
	case Abandoned:
		if a.OnlyInGit {
			return true, Conflictf("%s@%s was used up by a failed release (%s).\nChoose another version, or %s.", p, v, origin, nextFree)
		}
		return true, Conflictf("%s@%s was used up by a failed release (%s).\nIf the package index has none of its versions, run \"tesd abandon %d --reuse\"; otherwise %s.",
			p, v, origin, a.Reservation, nextFree)
	}
	return true, Conflictf("%s@%s was reverted (%s).\nChoose another version, or %s.", p, v, origin, nextFree)
}
