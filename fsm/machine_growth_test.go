package fsm_test

import (
	"testing"

	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/test/grow"
)

// TestGrows checks which commands count as growing the state, and are therefore refused by a full cluster: those that
// add a version.
func TestGrows(t *testing.T) {
	g := grow.New(t, fsm.New(), keepAll)
	g.Create(grow.Registry, 2, nil)
	id := grow.Package(0)
	once := fsm.Bump{EntityID: id, Scope: fsm.Patch, Ref: "abcdef1", Once: true}
	bumped := g.Do(grow.Registry, "known", once)                              // 1.0.1
	reserved := g.Do(grow.Registry, noKey, fsm.Reserve{Bump: grow.Patch(id)}) // 1.0.2
	record := func(version string) fsm.Record {
		return fsm.Record{Versions: []fsm.Recorded{{EntityID: id, Version: version}}}
	}
	for name, test := range map[string]struct {
		key   string
		op    fsm.Op
		grows bool
	}{
		"a bump":                         {op: grow.Patch(id), grows: true},
		"a bump with a new key":          {key: "new", op: grow.Patch(id), grows: true},
		"a retry":                        {key: "known", op: once, grows: false},
		"a repeat with once":             {op: once, grows: false},
		"a reservation":                  {op: fsm.Reserve{Bump: grow.Patch(id)}, grows: true},
		"a commit":                       {op: fsm.Commit{Reservation: reserved.Revision}, grows: false},
		"a revert":                       {op: fsm.Revert{Revision: bumped.Revision}, grows: false},
		"a record of a new version":      {op: record("2.0.0"), grows: true},
		"a record of a released version": {op: record("1.0.1"), grows: false},
		"a record of a reserved version": {op: record("1.0.2"), grows: false},
		"a deletion of the registry":     {op: fsm.DeleteRegistry{}, grows: false},
	} {
		command := fsm.Command{Registry: grow.Registry, Actor: fsm.Anonymous, Key: test.key, Op: test.op}
		if got := g.Machine.Grows(command); got != test.grows {
			t.Errorf("Grows(%s) = %v", name, got)
		}
	}
}

// TestRecordDoesNotGrowWithoutLedgers checks that a record does not count as growing at a feature level without
// ledgers, where the machine refuses it anyway.
func TestRecordDoesNotGrowWithoutLedgers(t *testing.T) {
	const registry = "main"
	e := fsm.Entity{ID: "app", CurrentVersion: "1.0.0"}
	e.SetDefaults(func(string) bool { return false })
	m := fsm.New()
	mustApply(t, m, "", fsm.Genesis{ClusterID: "c1", RegistryID: registry})
	mustApply(t, m, registry, fsm.Put{Entity: e})
	record := fsm.Record{Versions: []fsm.Recorded{{EntityID: e.ID, Version: "2.0.0"}}}
	if m.Grows(fsm.Command{Registry: registry, Op: record}) {
		t.Error("a record that the machine would refuse counts as growing")
	}
}
