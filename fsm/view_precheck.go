package fsm

import "slices"

// Below [GuardLevel], the machine accepts a numeric hotfix that leaves its line, and a correction
// that overwrites the contents of another build. So a node keeps those commands out of the log.

// checks reports whether the check that came with a feature applies.
func (s *state) checks(f feature) bool { return s.has(f) || s.prechecks }

// NeedsPrecheck reports whether [View.Precheck] could refuse a command, in this or a later state.
func (v View) NeedsPrecheck(c Command) bool {
	if v.s.has(numericStepsAreChecked) { // contentsStayWithRelease has the same level
		return false
	}
	switch op := c.Op.(type) {
	case Bump:
		return op.hasFrom()
	case Reserve:
		return op.Bump.hasFrom()
	case Batch:
		return slices.ContainsFunc(op.Requests, Bump.hasFrom)
	}
	return c.Kind() == KindContents
}

// Precheck refuses such a command. It leaves every other refusal to the machine, and ignores the
// idempotency key.
func (v View) Precheck(c Command) *Refusal {
	if !v.NeedsPrecheck(c) {
		return nil
	}
	strict := *v.s
	strict.prechecks = true
	_, refusal := View{&strict}.Plan(c)
	if refusal == nil {
		return nil
	}
	_, ordinary := v.Plan(c)
	if ordinary != nil && ordinary.Error() == refusal.Error() || v.s.authorize(&c) != nil {
		return nil
	}
	return refusal
}
