package fsm_test

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/test/grow"
	"github.com/tesd/tesd/internal/test/historycheck"
)

// linkingOp returns an operation on a few entities with similar versions. Unlike the generator of the model, it links any two ids,
// so that copies and clashes occur.
func (d dice) linkingOp(view fsm.View) fsm.Op {
	r, _ := view.Registry(defaultRegistry)
	id := d.living(view, defaultRegistry)
	version := fmt.Sprintf("1.%d.%d", d(4), d(3))
	e := fsm.Entity{ID: d.id(), CurrentVersion: version, Type: fsm.TypeComponent, UpdateStrategy: fsm.Independent, Scheme: pick(d, "", "pep440", "numeric")}
	b := fsm.Bump{EntityID: id, Scope: pick(d, fsm.Patch, fsm.Minor), From: pick(d, "", "", version, "1.1.x"), Ref: d.ref()}
	recent := max(r.Revision(), 12) - uint64(d(12))
	switch d(14) {
	case 0, 1:
		return fsm.Put{Entity: e}
	case 2:
		e.Formerly = &id
		return fsm.Apply{Entities: []fsm.Entity{e}, Delete: []string{id}}
	case 3:
		e.Formerly, e.CurrentVersion = new(pick(d, "", d.id())), pick(d, "", version)
		return pick[fsm.Op](d, fsm.Put{Entity: e}, fsm.Put{Entity: e}, fsm.Delete{EntityID: id})
	case 4:
		return fsm.Record{Versions: []fsm.Recorded{{EntityID: id, Version: version, Ref: d.ref()}}}
	case 5, 6:
		return fsm.Revert{Revision: recent, Rest: true, Reuse: d.rarely(2)}
	case 7, 8, 9:
		return pick[fsm.Op](d, fsm.Commit{Reservation: recent}, fsm.Abandon{Reservation: recent, Reuse: d.rarely(2)})
	case 10:
		b = fsm.Bump{Targets: &[]fsm.Target{{EntityID: id, Scope: fsm.Patch}, {EntityID: d.living(view, defaultRegistry), Scope: fsm.Patch}}}
	}
	return pick[fsm.Op](d, b, fsm.Reserve{Bump: b})
}

// TestLinkedEntities checks that no version is handed out twice, however entities are linked.
func TestLinkedEntities(t *testing.T) {
	linked := 0
	for seed := range *modelSeeds {
		d := seededDice(seed)
		g := grow.New(t, fsm.New(), pick[uint64](d, 0, 8))
		allocations := historycheck.Allocations{Waived: make(map[uint64]bool)}
		history := []*fsm.Transaction{g.Do(defaultRegistry, "", fsm.Put{Entity: plainEntity("a", "1.0.0")}).Transaction}
		for step := range 150 {
			before, _ := g.Machine.View().Registry(defaultRegistry)
			tx := g.Try(fsm.Command{Registry: defaultRegistry, Op: d.linkingOp(g.Machine.View())}).Transaction
			if tx == nil || tx.Revision <= before.Revision() { // it was refused or repeated
				continue
			}
			history = append(history, tx)
			allocations.Waived[tx.Revision] = true
			if step%10 == 0 {
				g.Machine = restore(t, snapshot(t, g.Machine.View()))
			}
			r, _ := g.Machine.View().Registry(defaultRegistry)
			if err := cmp.Or(fsm.CheckInvariants(g.Machine), checkFamilies(t, before, r)); err != nil {
				t.Fatalf("seed %d, after %v %s: %v", seed, tx.Kind, tx.Request, err)
			}
			linked += len(r.Family("a")) - len(before.Family("a"))
		}
		if err := errors.Join(allocations.Check(history)...); err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
	}
	if linked < 5 {
		t.Errorf("only %d ids were linked", linked)
	}
}

// TestCheckerSeesRenameAtTakenVersion falsifies a history, to show that TestLinkedEntities would notice such a bug.
func TestCheckerSeesRenameAtTakenVersion(t *testing.T) {
	g := grow.New(t, fsm.New(), 0)
	renamed := plainEntity("b", "")
	renamed.Formerly = new("a")
	var history []*fsm.Transaction
	for _, op := range []fsm.Op{
		fsm.Put{Entity: plainEntity("a", "1.0.0")},
		fsm.Bump{EntityID: "a", Scope: fsm.Minor},
		fsm.Apply{Entities: []fsm.Entity{renamed}, Delete: []string{"a"}},
	} {
		history = append(history, g.Do(defaultRegistry, "", op).Transaction)
	}
	history[2].Changes[0].NewVersion = "1.0.0"
	if found := new(historycheck.Allocations).Check(history); len(found) != 1 {
		t.Errorf("a rename that starts again at 1.0.0 gave the findings %v, want one", found)
	}
}

func plainEntity(id, version string) fsm.Entity {
	return fsm.Entity{ID: id, CurrentVersion: version, Type: fsm.TypeComponent, UpdateStrategy: fsm.Independent}
}

// checkFamilies checks the invariants of families, and that pages of one version add up to the list of an entity.
func checkFamilies(t *testing.T, before, r fsm.Registry) error {
	for e := range r.Entities("") {
		family := r.Family(e.ID)
		isLost := func(id string) bool { return !slices.Contains(family, id) }
		for _, id := range family {
			if family[0] != e.ID || !slices.Equal(r.Family(id), family) || slices.ContainsFunc(before.Family(id), isLost) {
				return fmt.Errorf("%s has the family %v, and %s has %v after %v", e.ID, family, id, r.Family(id), before.Family(id))
			}
		}
		all := queryLedger(t, r, fsm.VersionFilter{EntityID: e.ID})
		if !slices.ContainsFunc(all, func(v fsm.VersionInfo) bool { return v.Version == e.CurrentVersion }) {
			return fmt.Errorf("the current version %s of %s is not among %v", e.CurrentVersion, e.ID, all)
		}
		for i, v := range all {
			if rest := queryLedger(t, r, fsm.VersionFilter{EntityID: e.ID, After: v.EntityID + "@" + v.Version}); !slices.Equal(rest, all[i+1:]) {
				return fmt.Errorf("after %v come %v, want %v", v, rest, all[i+1:])
			}
		}
	}
	return nil
}
