package fsm_test

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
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
	// The earlier level also merges entities that have the same version.
	if linked := linkAtRandom(t, fsm.GuardLevel) + linkAtRandom(t, fsm.MaxLevel); linked < 5 {
		t.Errorf("only %d ids were linked", linked)
	}
}

func linkAtRandom(t *testing.T, level uint64) (linked int) {
	for seed := range *modelSeeds {
		d := seededDice(seed)
		g := grow.NewAt(t, fsm.New(), pick[uint64](d, 0, 8), level)
		allocations := historycheck.Allocations{Waived: make(map[uint64]bool)}
		history := []*fsm.Transaction{g.Do(defaultRegistry, noKey, fsm.Put{Entity: plainEntity("a", "1.0.0")}).Transaction}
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
	return linked
}

// TestCheckerSeesRenameAtTakenVersion checks that the checker of TestLinkedEntities reports a rename that goes back to a taken
// version. The machine makes no such history, so the test edits the rename's transaction.
func TestCheckerSeesRenameAtTakenVersion(t *testing.T) {
	g := grow.New(t, fsm.New(), keepAll)
	renamed := plainEntity("b", "")
	renamed.Formerly = new("a")
	var history []*fsm.Transaction
	for _, op := range []fsm.Op{
		fsm.Put{Entity: plainEntity("a", "1.0.0")},
		fsm.Bump{EntityID: "a", Scope: fsm.Minor},
		fsm.Apply{Entities: []fsm.Entity{renamed}, Delete: []string{"a"}},
	} {
		history = append(history, g.Do(defaultRegistry, noKey, op).Transaction)
	}
	history[2].Changes[0].NewVersion = "1.0.0"
	if found := new(historycheck.Allocations).Check(history); len(found) != 1 {
		t.Errorf("a rename that starts again at 1.0.0 gave the findings %v, want one", found)
	}
}

func renameOp(from, to string) fsm.Op {
	e := plainEntity(to, "")
	e.Formerly = &from
	return fsm.Apply{Entities: []fsm.Entity{e}, Delete: []string{from}}
}

func versionNames(versions []fsm.VersionInfo) (names []string) {
	for _, v := range versions {
		names = append(names, v.EntityID+"@"+v.Version)
	}
	return names
}

// TestTwoBuildsOfOneVersion checks that after a merge of two entities that have both released 1.1.0 and 1.2.0, each id still leads
// to its own builds in queries and comparisons. The direction of the merge does not matter.
func TestTwoBuildsOfOneVersion(t *testing.T) {
	for _, ids := range [][2]string{{"app", "web"}, {"web", "app"}} {
		m := machineWithApp(fsm.Put{Entity: plainEntity("web", "1.0.0")},
			minorOf("app"), minorOf("web"), minorOf("app"), minorOf("web"), renameOp(ids[0], ids[1]))
		r, _ := m.View().Registry("shop")
		for _, id := range ids {
			got := queryLedger(t, r, fsm.VersionFilter{EntityID: id, Version: "1.1.0"})
			if len(got) != 2 || got[0].EntityID != id {
				t.Errorf("rename %v: a query for %s@1.1.0 gives %v, want both builds with that one first", ids, id, versionNames(got))
			}
		}
		for _, c := range []struct {
			from, to string
			want     string // the releases that the comparison gains, and those that it lacks
		}{
			{"app@1.1.0", "app@1.2.0", "[app@1.2.0] []"},
			{"web@1.1.0", "web@1.2.0", "[web@1.2.0] []"},
			{"app@1.2.0", "app@1.1.0", "[] [app@1.2.0]"},
			{"web@1.2.0", "web@1.1.0", "[] [web@1.2.0]"},
			{"app@1.2.0", "web@1.2.0", "[web@1.2.0 web@1.1.0] [app@1.2.0 app@1.1.0]"},
			{"web@1.2.0", "app@1.2.0", "[app@1.2.0 app@1.1.0] [web@1.2.0 web@1.1.0]"},
		} {
			var from, to fsm.EntityVersion
			from.EntityID, from.Version, _ = strings.Cut(c.from, "@")
			to.EntityID, to.Version, _ = strings.Cut(c.to, "@")
			all, _, err := r.Compare(from, to, withoutDetails)
			if err != nil {
				t.Fatal(err)
			}
			if got := fmt.Sprint(versionNames(all[0].Releases), versionNames(all[0].Missing)); got != c.want {
				t.Errorf("rename %v: from %s to %s: got %s, want %s", ids, c.from, c.to, got, c.want)
			}
		}
		if err := checkFamilies(t, r, r); err != nil {
			t.Errorf("rename %v: %v", ids, err)
		}
	}
}

// TestLineCrossesToOtherID checks that a comparison follows a version's predecessors from one id of a merged entity to the other.
// app and web each build a 1.1.0. Only app builds 1.2.0, which web merely records before the merge. So web 1.3.0 follows app 1.2.0
// and app 1.1.0: the comparison gains two releases, and misses none.
func TestLineCrossesToOtherID(t *testing.T) {
	m := machineWithApp(fsm.Put{Entity: plainEntity("web", "1.0.0")}, minorOf("app"), minorOf("web"), minorOf("app"),
		fsm.Record{Versions: []fsm.Recorded{{EntityID: "web", Version: "1.2.0"}}}, renameOp("app", "web"), minorOf("web"))
	r, _ := m.View().Registry("shop")
	from, to := fsm.EntityVersion{EntityID: "app", Version: "1.1.0"}, fsm.EntityVersion{EntityID: "web", Version: "1.3.0"}
	all, _, err := r.Compare(from, to, withoutDetails)
	if err != nil {
		t.Fatal(err)
	}
	const want = "[web@1.3.0 app@1.2.0] []"
	if got := fmt.Sprint(versionNames(all[0].Releases), versionNames(all[0].Missing)); got != want {
		t.Errorf("the releases and the missing versions are %s, want %s", got, want)
	}
}

// TestTwoBuildsWithDifferentSpellings checks that after a merge, 1.0.0+1 and 1.0.0+2 are both listed, and that neither
// counts as the other's predecessor.
func TestTwoBuildsWithDifferentSpellings(t *testing.T) {
	m := machineWithApp(fsm.Put{Entity: plainEntity("a", "1.0.0+1")}, fsm.Put{Entity: plainEntity("b", "1.0.0+2")}, renameOp("a", "b"))
	r, _ := m.View().Registry("shop")
	for _, id := range []string{"a", "b"} {
		got := queryLedger(t, r, fsm.VersionFilter{EntityID: id})
		if len(got) != 2 || got[0].EntityID != id {
			t.Fatalf("%s has the versions %v, want both builds with its own first", id, versionNames(got))
		}
		if previous := r.StepTo(&got[0]).Previous; previous != "" {
			t.Errorf("the first version of %s follows %s, want no previous version", id, previous)
		}
	}
	if err := checkFamilies(t, r, r); err != nil {
		t.Error(err)
	}
}

// TestSearchFindsRefOfCopy checks that a search by ref finds a version that two merged entities share exactly once, under
// either id. It returns the original of app if that has the ref, and otherwise the copy of web.
func TestSearchFindsRefOfCopy(t *testing.T) {
	for originalRef, want := range map[string]string{"": "[web@1.1.0]", "abc": "[app@1.1.0]"} {
		m := machineWithApp(fsm.Bump{EntityID: "app", Scope: fsm.Minor, Ref: originalRef}, fsm.Put{Entity: plainEntity("web", "1.0.0")},
			fsm.Record{Versions: []fsm.Recorded{{EntityID: "web", Version: "1.1.0", Ref: "abc"}}}, renameOp("app", "web"))
		r, _ := m.View().Registry("shop")
		for _, id := range []string{"", "app", "web"} {
			if got := fmt.Sprint(versionNames(queryLedger(t, r, fsm.VersionFilter{EntityID: id, Ref: "abc"}))); got != want {
				t.Errorf("the original has the ref %q: a search of the entity %q finds %s, want %s", originalRef, id, got, want)
			}
		}
	}
}

// TestRecoveryOfRename checks that a version which was freed under one id, and handed out again after a rename, is
// recovered as one release.
func TestRecoveryOfRename(t *testing.T) {
	lost, m := machineWithApp(), machineWithApp()
	recovery := m.Recover()
	for _, op := range []fsm.Op{minorOf("app"), fsm.Revert{Revision: 2, Reuse: true}, renameOp("app", "web"), minorOf("web")} {
		recovery.Enter(*lost.Apply(systemEntry(lost, op))[0].Transaction)
	}
	recovery.Finish()
	r, _ := m.View().Registry("shop")
	if got := queryLedger(t, r, fsm.VersionFilter{EntityID: "web", Version: "1.1.0"}); len(got) != 1 || got[0].State != fsm.VersionReleased {
		t.Errorf("1.1.0 is listed as %v, want one release", got)
	}
	if recovery.Versions != 1 {
		t.Errorf("the recovery counts %d versions, want only 1.1.0", recovery.Versions)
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
		for _, id := range family {
			all := queryLedger(t, r, fsm.VersionFilter{EntityID: id})
			for i, v := range all {
				if rest := queryLedger(t, r, fsm.VersionFilter{EntityID: id, After: v.EntityID + "@" + v.Version}); !slices.Equal(rest, all[i+1:]) {
					return fmt.Errorf("after %v come %v, want %v", v, rest, all[i+1:])
				}
			}
		}
	}
	return nil
}
