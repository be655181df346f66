package release

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/tesd/tesd/internal/version"
)

// next returns the version for those members of a group that share one.
func (s *solver) next(g *group, set []*pkg) (version.Version, error) {
	// All schemes with pre-releases read the spelling of SemVer, so a mixed group counts in that.
	scheme := set[max(0, slices.IndexFunc(set, func(p *pkg) bool { return p.scheme == version.SemVer{} }))].scheme
	var (
		want                    move
		from, floor, last, peak version.Version
	)
	for _, p := range g.members {
		from = higher(from, p.from)
	}
	for _, p := range set {
		m := s.moves[p]
		if m.named && want.named && m.exact.Compare(want.exact) != 0 {
			return from, usagef("%s share a version, which cannot be both %s and %s", enumerate(set), want.exact, m.exact)
		}
		if m.named || !want.named && m.exact.Compare(want.exact) > 0 {
			want.exact, want.named = m.exact, m.named
		}
		want.level, floor = max(want.level, m.level), higher(floor, p.floor)
		if p.scheme == scheme {
			last = higher(last, p.last)
		}
		if s.nextFree && s.defaultBranch {
			peak = higher(peak, p.highestFinal())
		}
	}
	step := version.Step{Scope: want.level.scope(), Time: s.now.UnixMilli()}
	v := want.exact
	if v.IsZero() || !want.named && v.Compare(peak) < 0 {
		counted, err := higher(from, peak).Increment(step)
		if err != nil {
			return v, conflictf("%s has no version after %s: %v", set[0], from, err)
		}
		if p := set[0]; p.TagsOnly && p.last.IsZero() && p.pending.IsZero() && len(set) == 1 &&
			strings.HasSuffix(p.Name, "/v"+strings.TrimSuffix(from.String(), ".0.0")) {
			counted = from // the first release of a Go module that ends in /v2
		}
		if aim, err := scheme.Parse(developmentSuffix.ReplaceAllString(from.String(), "")); err == nil && s.preid == "" &&
			aim.IsPrerelease() && aim.Compare(from) > 0 && aim.Final().Compare(counted) == 0 {
			counted = aim // 0.66b0.dev leads to 0.66b0
		}
		v = higher(counted, floor)
	}
	v, err := s.firstFree(set, v, step, want.named)
	if err != nil || s.preid == "" || v.IsPrerelease() {
		return v, err
	}
	if v, err = s.prerelease(scheme, v, last); err != nil {
		return v, usagef("%s: --preid %s: %v", set[0], s.preid, err)
	}
	return s.firstFree(set, v, step, false)
}

// prerelease returns the pre-release of final that follows last. In a scheme without pre-releases, that is final itself.
func (s *solver) prerelease(scheme version.Scheme, final, last version.Version) (version.Version, error) {
	step, err := scheme.Adapt(version.Step{Scope: version.Prerelease, Preid: s.preid})
	switch {
	case !step.Scope.IsPre():
		return final, nil
	case err != nil && s.preid != "alpha" && s.preid != "beta":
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
// skipped by the smallest step. One that another commit holds is a conflict, or with nextFree skipped by step.
func (s *solver) firstFree(set []*pkg, v version.Version, step version.Step, named bool) (version.Version, error) {
	for {
		skip, taken := version.Step{Scope: version.Next, Time: step.Time}, error(nil)
		for _, p := range set {
			spent, err := p.checkFree(version.Adopt(p.scheme, v.String()))
			if err != nil && !s.nextFree && (named || !spent) {
				return v, err
			}
			if taken = cmp.Or(taken, err); err != nil && !spent {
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
// reverted has it.
func (p *pkg) checkFree(v version.Version) (spent bool, err error) {
	const nextFree = "pass --next-free to take the next free version"
	a := p.ledger[v.Key()]
	if a == nil {
		if tag, ok := p.tag(v); ok {
			return false, conflictf("%s@%s is already released: tag %s exists, at commit %.12s.\nPull that release, or %s.", p, v, tag.Name, tag.Commit, nextFree)
		}
		return false, nil
	}
	origin := fmt.Sprintf("revision %d", a.Revision)
	if a.reserved() {
		origin = fmt.Sprintf("reservation %d", a.Reservation)
	}
	if a.Ref != "" {
		origin += ", commit " + a.Ref
	}
	if a.Actor != "" {
		origin += ", by " + a.Actor
	}
	switch a.State {
	case stateReleased:
		return false, conflictf("%s@%s is already released (%s).\nRun \"git pull --tags\" to get that release, or %s.", p, v, origin, nextFree)
	case stateReserved:
		return false, conflictf("%s@%s is reserved by another release (%s).\nWait for it and pull; run \"tesd abandon %d\" if its job has died; or %s.",
			p, v, origin, a.Reservation, nextFree)
	case stateAbandoned:
		return true, conflictf("%s@%s was used up by a failed release (%s).\nRun \"tesd abandon %d --reuse\" if it published nothing, or %s.",
			p, v, origin, a.Reservation, nextFree)
	}
	return true, conflictf("%s@%s was reverted (%s).\nChoose another version, or %s.", p, v, origin, nextFree)
}
