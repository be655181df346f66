package fsm

import (
	"fmt"
	"slices"
	"strings"

	"github.com/tesd/tesd/internal/version"
)

// checkNumeric keeps the hotfix of a numeric version in its line. Two kinds of step would leave it:
//
//	released          step                 result   harm
//	2.3.0.5           next from 2.3        2.4      the version loses two numbers
//	5.9.0.7, 5.9.1.0  patch from 5.9.0.x   5.9.2.0  old code seems to include 5.9.1.0
func (p *planner) checkNumeric(u *unit, step version.Step, next version.Version) *Refusal {
	if !p.level.has(numericStepsAreChecked) || u.members[0].scheme != (version.Numeric{}) {
		return nil
	}
	line, isLine := version.ParseLine(u.fromText)
	if !isLine {
		if refusal := p.checkShortFrom(u); refusal != nil {
			return refusal
		}
	}
	allowsAnyPatch := isLine && line.Len() < 3 // as 5.9.x does
	if step.Scope != Patch || countNumbers(next) < 4 || allowsAnyPatch {
		return nil
	}
	_, low := u.from.Line(3).Bounds()
	_, high := next.Line(3).Bounds()
	states := []VersionState{VersionReleased, VersionReserved}
	if p.level.has(failedReleasesHoldLines) {
		states = append(states, VersionAbandoned)
	}
	for _, state := range states {
		if passed := p.highestIn(state, u, low, high); !passed.IsZero() {
			return refuseVersion(CodeVersionTaken, u.members[0].def.ID, next.String()).
				because("a patch bump of %s from %s would be %v, but %v is %v: "+
					"to stay in the line, use next instead of patch, or name the new version", u, u.fromText, next, passed, state)
		}
	}
	return nil
}

// checkShortFrom refuses to count from a version that is only the beginning of longer releases.
func (p *planner) checkShortFrom(u *unit) *Refusal {
	low, high := u.from.Line(countNumbers(u.from)).Bounds()
	released := p.highestRelease(u, low, high)
	highest := version.Max(released, p.highestIn(VersionReverted, u, low, high))
	if countNumbers(highest) <= countNumbers(u.from) || p.hasReleased(u, u.from) {
		return nil
	}
	advice := "name the new version"
	if !released.IsZero() { // a line needs a release that is not reverted
		advice = fmt.Sprintf("use next from %v.x, or %s", u.from, advice)
	}
	err := fmt.Errorf("%s has no release %v, only longer ones such as %v: to stay in that line, %s", u, u.from, highest, advice)
	return refuseField(u.members[0], u.fromPath, err)
}

// hasReleased reports whether a member of a unit has ever released a version. The ledger takes
// 2.3.0.0 for 2.3, but here a longer spelling does not count.
func (p *planner) hasReleased(u *unit, v version.Version) bool {
	matches := func(w version.Version) bool { return w.Compare(v) == 0 && countNumbers(w) <= countNumbers(v) }
	return slices.ContainsFunc(u.members, func(s *slot) bool {
		isRelease := func(e ledgerEntry) bool { return !e.pending() && matches(s.parse(e.text)) }
		return slices.ContainsFunc(p.planned[s.def.ID], matches) || slices.ContainsFunc(p.r.findAll(s.def.ID, v.String()), isRelease)
	})
}

func countNumbers(v version.Version) int { return strings.Count(v.String(), ".") + 1 }
