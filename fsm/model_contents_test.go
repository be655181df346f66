package fsm_test

import (
	"cmp"
	"maps"
	"regexp"
	"slices"

	"github.com/tesd/tesd/fsm"
)

// products reports whether to use the features of ProductLevel.
func (g releaseDice) products() bool { return g.view.Level() >= fsm.ProductLevel || g.rarely(20) }

// contents returns pins that are mostly valid for a product.
func (g releaseDice) contents(product string) (pins fsm.Contents) {
	for e := range g.r.Entities("") {
		if e.ID != product && g.rarely(2) {
			pins = append(pins, fsm.EntityVersion{EntityID: g.anyID(e.ID), Version: e.CurrentVersion})
		}
	}
	if e := g.existing(); pins == nil || g.rarely(8) {
		pins = append(pins, fsm.EntityVersion{EntityID: g.anyID(e.ID), Version: g.version(e)})
	}
	return pins
}

// productStep returns a rename, or a command with contents.
func (g releaseDice) productStep() fsm.Op {
	d, e := g.dice, g.existing()
	switch d(3) {
	case 0:
		return g.rename()
	case 1:
		b := fsm.Bump{EntityID: e.ID, Scope: fsm.Minor, Cascade: true, Ref: "0123abcd", Contents: new(g.contents(e.ID))}
		return pick[fsm.Op](d, b, fsm.Reserve{Bump: b})
	}
	op := fsm.SetContents{
		EntityID: g.anyID(e.ID), Version: pick(d, e.CurrentVersion, g.version(e)), Ref: "fedcba9876", Contents: g.contents(e.ID),
		Replace: d.rarely(2), Reason: "wrong pins",
	}
	for v := range g.r.Versions(fsm.VersionFilter{EntityID: e.ID}) {
		if v.Reservation > g.r.OldestRevision() && d.rarely(3) {
			op.Version, op.Reservation = v.Version, v.Reservation
		}
	}
	return op
}

// spelled returns the entry that a request names, or nil.
func (r *modelRegistry) spelled(id, text string) *modelEntry {
	e := r.find(id, text)
	if _, valid := r.read(id, text); e == nil || e.lost || !valid && e.Version != text {
		return nil
	}
	return e
}

// pin returns contents as requirements, and protects their versions. It returns nil if one is invalid.
func (r *modelRegistry) pin(product string, pins fsm.Contents) (requires []fsm.Requirement) {
	seen := []string{r.latest(product)}
	partial := regexp.MustCompile(`^v?\d+(\.\d+)?$`)
	for _, pin := range pins {
		e := r.spelled(pin.EntityID, pin.Version)
		if e == nil || e.pending() || slices.Contains(seen, r.latest(pin.EntityID)) {
			return nil
		}
		if partial.MatchString(pin.Version) && r.last(pin.EntityID).Scheme == "" && e.Version != pin.Version {
			return nil
		}
		e.kept = true
		seen = append(seen, r.latest(pin.EntityID))
		requires = append(requires, fsm.Requirement{Ecosystem: "tesd", Name: pin.EntityID, Range: e.Version})
	}
	slices.SortFunc(requires, func(a, b fsm.Requirement) int { return cmp.Compare(a.Name, b.Name) })
	return requires
}

// isCircle reports whether requirements are refused because their pins lead to a version.
func (r *modelRegistry) isCircle(id, text string, requires []fsm.Requirement) bool {
	goal, seen := r.find(id, text), make(map[*modelEntry]bool)
	var leadsThere func(fsm.Requirement) bool
	leadsThere = func(pin fsm.Requirement) bool {
		e := r.find(pin.Name, pin.Range)
		if pin.Ecosystem != "tesd" || e == nil || seen[e] {
			return false
		}
		seen[e] = true
		return e == goal || e.details != nil && slices.ContainsFunc(e.details.Requires, leadsThere)
	}
	return r.level >= fsm.GuardLevel && slices.ContainsFunc(requires, leadsThere)
}

func (r *modelRegistry) bumpWithContents(b fsm.Bump) outcome {
	if b.Contents == nil {
		return r.bump(b)
	}
	requires := r.pin(b.EntityID, *b.Contents)
	o := r.bump(b)
	if o.Code != "" {
		return o
	}
	if requires == nil || r.isCircle(b.EntityID, o.Allocated[0].NewVersion, requires) {
		return outcome{Code: fsm.CodeInvalidRequest}
	}
	r.find(b.EntityID, o.Allocated[0].NewVersion).details = &fsm.Details{Commit: b.Ref, Requires: requires}
	return o
}

func (r *modelRegistry) setContents(op fsm.SetContents) outcome {
	e, requires := r.spelled(op.EntityID, op.Version), r.pin(op.EntityID, op.Contents)
	if e == nil || requires == nil || op.Reservation != 0 && op.Reservation != e.Reservation || op.Reservation == 0 && e.pending() {
		return outcome{Code: fsm.CodeInvalidRequest}
	}
	isPin := func(required fsm.Requirement) bool { return required.Ecosystem == "tesd" }
	asSet := func(list []fsm.Requirement) map[string]string {
		set := make(map[string]string)
		for _, required := range list {
			if isPin(required) {
				set[r.latest(required.Name)] = required.Range
			}
		}
		return set
	}
	details := *cmp.Or(e.details, &fsm.Details{Commit: op.Ref})
	if maps.Equal(asSet(details.Requires), asSet(requires)) {
		return outcome{}
	}
	if r.isCircle(op.EntityID, e.Version, requires) {
		return outcome{Code: fsm.CodeInvalidRequest}
	}
	reserved, exists := r.reservations[op.Reservation]
	awaitsCommit := exists && reserved.state != fsm.Committed && reserved.state != fsm.Freed
	if e.details != nil && !e.pending() && (!awaitsCommit || e.Corrected) && !op.Replace {
		return outcome{Code: fsm.CodeVersionTaken, Actual: e.Version}
	}
	details.Requires = append(slices.DeleteFunc(slices.Clone(details.Requires), isPin), requires...)
	e.details = &details
	e.Corrected = e.Corrected || op.Replace && !e.pending()
	change := modelChange(r.last(r.latest(op.EntityID)), e.Version)
	change.OldVersion = e.Version
	return outcome{Kind: "contents", Allocated: []fsm.Change{change}}
}

// forgetContents removes the contents of an unfinished reservation whose rerun has none.
func (r *modelRegistry) forgetContents(number uint64, rerun fsm.Reserve) {
	for i, e := range r.ledger {
		if e.Reservation == number && e.pending() && rerun.Bump.Contents == nil {
			r.ledger[i].details = nil
		}
	}
}

func contentsObject(pins fsm.Contents) (list []any) {
	for _, pin := range pins {
		list = append(list, jsonObject{"entityId": pin.EntityID, "version": pin.Version})
	}
	return list
}
