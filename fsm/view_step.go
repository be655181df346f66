package fsm

import "github.com/tesd/tesd/internal/version"

// A VersionStep says how a version relates to the release before it.
type VersionStep struct {
	Scheme     string // one of [SchemeFamilies]
	Prerelease bool
	Previous   string        // the highest lower version that was released before; empty for the first release
	Scope      version.Scope // from Previous: Major, Minor or Patch
}

// StepTo returns the step that led to a version in the ledger.
func (r Registry) StepTo(v *VersionInfo) VersionStep {
	s := r.r.slot(v.EntityID)
	parsed := s.parse(v.Version)
	step := VersionStep{Scheme: s.schemeFamily(), Prerelease: parsed.IsPrerelease()}
	for lower := range r.r.search(VersionFilter{EntityID: v.EntityID, After: v.EntityID + "@" + v.Version}) {
		cameLater := lower.revision >= v.Revision && lower.timestamp > v.Timestamp // as a hotfix can
		if lower.state == VersionReleased && !cameLater {
			step.Previous = lower.text
			step.Scope = s.parse(lower.text).StepTo(parsed)
			break
		}
	}
	return step
}
