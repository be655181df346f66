package fsm_test

import (
	"fmt"
	"math"
	"strings"
	"testing"

	"github.com/tesd/tesd/fsm"
)

func apply(m *fsm.Machine, commands ...fsm.Command) []fsm.Result {
	return m.Apply(m.View().Index()+1, fsm.Entry{Stamp: max(m.View().Stamp(), 1), Commands: commands})
}

// TestKeyTellsRequestsApart checks that an idempotency key replays only the same request, whoever sends it. Any other
// pair of the cases is refused as a reuse of the key. The machine is at feature level 1, where all registries share
// their keys.
func TestKeyTellsRequestsApart(t *testing.T) {
	revision := func(n uint64) *uint64 { return &n }
	entity := fsm.Entity{ID: "a", Type: fsm.TypeGlobal, UpdateStrategy: fsm.Independent, DisplayName: "A"}
	file := entity
	file.Files = []fsm.File{{Path: "a", Pattern: "b"}}
	empty := entity
	empty.Files = []fsm.File{}
	bump := fsm.Bump{Scope: fsm.Patch, EntityID: "a", Cascade: true}
	cases := []fsm.Command{ // all different
		{Registry: "r", Op: bump},
		{Registry: "s", Op: bump},
		{Registry: "r", IfMatch: revision(0), Op: bump},
		{Registry: "r", IfMatch: revision(1), Op: bump},
		{Registry: "r", IfMatch: revision(math.MaxUint64), Op: bump},
		{Registry: "r", Op: fsm.Bump{Scope: fsm.Minor, EntityID: "a", Cascade: true}},
		{Registry: "r", Op: fsm.Bump{Scope: fsm.Patch, EntityID: "b", Cascade: true}},
		{Registry: "r", Op: fsm.Bump{Scope: fsm.Patch, EntityID: "a"}},
		{Registry: "r", Op: fsm.Bump{Scope: fsm.Patch, Cascade: true}},
		{Registry: "r", Op: fsm.Bump{Scope: fsm.Patch, EntityID: "a", Cascade: true, ExpectedVersion: "1"}},
		{Registry: "r", Op: fsm.Bump{Scope: fsm.Patch, EntityID: "a", Cascade: true, Reason: "1"}},
		{Registry: "r", Op: fsm.Batch{Requests: []fsm.Bump{bump}}},
		{Registry: "r", Op: fsm.Batch{Requests: []fsm.Bump{bump, bump}}},
		{Registry: "r", Op: fsm.Put{Entity: entity}},
		{Registry: "r", Op: fsm.Put{Entity: entity, CreateOnly: true}},
		{Registry: "r", Op: fsm.Put{Entity: file}},
		{Registry: "r", Op: fsm.Delete{EntityID: "a"}},
		{Registry: "r", Op: fsm.Migrate{Source: "r", Entities: []fsm.Entity{entity}}},
		{Registry: "r", Op: fsm.Migrate{Source: "r", Entities: []fsm.Entity{file}}},
		{Registry: "r", Op: fsm.Migrate{Source: "s", Entities: []fsm.Entity{entity}}},
	}
	seed := entity
	seed.CurrentVersion = "1"
	for i, first := range cases {
		for j, second := range cases {
			m := fsm.New()
			first.Key, second.Key, second.Actor = "key", "key", "somebody else"
			apply(m, genesis(),
				fsm.Command{Registry: "r", Op: fsm.Put{Entity: seed}}, fsm.Command{Registry: "s", Op: fsm.Put{Entity: seed}})
			results := apply(m, first, second)
			reused := results[1].Refusal != nil && results[1].Refusal.Code == fsm.CodeKeyReused
			if i == j && !results[1].Replayed || i != j && !reused {
				t.Errorf("%+v and then %+v: %v", first, second, results[1].Refusal)
			}
		}
	}

	// A nil list and an empty one are the same request.
	m := fsm.New()
	apply(m, genesis(), fsm.Command{Registry: "r", Key: "k", Op: fsm.Put{Entity: seed}})
	seed.Files = empty.Files
	if again := apply(m, fsm.Command{Registry: "r", Key: "k", Op: fsm.Put{Entity: seed}}); !again[0].Replayed {
		t.Error("no files and an empty list of files are two requests")
	}
}

// TestReplayedPutReturnsWhatWasPut checks that repeating a put with its key gives the first result, whatever has
// happened to the entity since.
func TestReplayedPutReturnsWhatWasPut(t *testing.T) {
	m := fsm.New()
	e := fsm.Entity{ID: "a", Type: fsm.TypeCLITool, CurrentVersion: "1.0", UpdateStrategy: fsm.Independent, DisplayName: "First",
		Files: []fsm.File{{Path: "p", Pattern: "x"}}}
	renamed := e
	renamed.DisplayName, renamed.CurrentVersion = "Second", ""
	same := e
	same.CurrentVersion = ""
	puts := []fsm.Command{
		{Registry: "r", Key: "create", Op: fsm.Put{Entity: e}},
		{Registry: "r", Key: "nothing", Op: fsm.Put{Entity: e}},
		{Registry: "r", Key: "nothing, without a version", Op: fsm.Put{Entity: same}},
		{Registry: "r", Key: "replace", Op: fsm.Put{Entity: renamed}},
	}
	apply(m, genesis())
	first := apply(m, puts...)
	check := func(when string) {
		for i, again := range apply(m, puts...) {
			again.Replayed = false
			if resultText(again) != resultText(first[i]) {
				t.Errorf("%s, %s is answered\n%s\nwas\n%s", when, puts[i].Key, resultText(again), resultText(first[i]))
			}
		}
	}
	check("at once")
	apply(m, fsm.Command{Registry: "r", Op: fsm.Bump{Scope: fsm.Major, EntityID: "a", Cascade: true}})
	check("after a bump")
	m = restore(t, snapshot(t, m.View()))
	check("after a restore")
	apply(m, fsm.Command{Registry: "r", Op: fsm.Delete{EntityID: "a"}})
	check("after a delete")
}

// TestReplayAfterDelete checks that a bump is still replayed under its idempotency key after its entity was deleted. The result
// has the version after the bump, and the other fields from the time of the delete.
func TestReplayAfterDelete(t *testing.T) {
	m := fsm.New()
	bump := fsm.Command{Registry: defaultRegistry, Key: "k", Op: fsm.Bump{Scope: fsm.Minor, EntityID: "component:0", Cascade: true}}
	first := apply(m, genesis(), rootWithChildren(1), bump)[2]
	apply(m, fsm.Command{Registry: defaultRegistry, Op: fsm.Delete{EntityID: "component:0"}})
	m = restore(t, snapshot(t, m.View()))
	again := apply(m, bump)[0]
	if !again.Replayed || diff(first.Transaction, again.Transaction) != "" {
		t.Errorf("replayed %v:\n%s", again.Replayed, diff(first.Transaction, again.Transaction))
	}
	first.Entities[0].Files = nil // a deleted entity keeps only its small fields
	if d := diff(first.Entities, again.Entities); d != "" {
		t.Errorf("bumped:\n%s", d)
	}
}

// TestKeyShape checks that an idempotency key has 1 to 255 printable ASCII characters.
func TestKeyShape(t *testing.T) {
	for key, fine := range map[string]bool{
		"k": true, " ": true, "~!\"": true, strings.Repeat("k", 255): true,
		"": false, strings.Repeat("k", 256): false, "a\n": false, "\x7f": false, "é": false,
	} {
		if (fsm.CheckKey(key) == nil) != fine {
			t.Errorf("CheckKey(%q) = %v", key, fsm.CheckKey(key))
		}
	}
}

// TestKeysFillRuns checks that exactly the idempotency keys of the last 24 hours are replayed, also after a restore. It
// uses 30 keys every ten minutes, and more in all than one run of the key log holds.
func TestKeysFillRuns(t *testing.T) {
	const keys, perStep = 9000, 30
	m := fsm.New()
	apply(m, genesis(), rootWithChildren(1))
	stamp, index := int64(1), m.View().Index()
	for i := range keys {
		if i%perStep == 0 {
			stamp += 10 * 60 * 1000
		}
		index++
		m.Apply(index, fsm.Entry{Stamp: stamp, Commands: []fsm.Command{{Registry: defaultRegistry, Key: fmt.Sprint(i),
			Op: fsm.Bump{Scope: fsm.Patch, EntityID: "component:0", Cascade: true}}}})
	}
	if got := m.View().Keys(); got != 6*24*perStep { // those of the last 24 hours
		t.Errorf("%d keys are remembered", got)
	}
	before := m.View().StateHash()
	m = restore(t, snapshot(t, m.View()))
	if m.View().StateHash() != before {
		t.Error("the restored table differs")
	}

	// Repeat a sample. The bump with key i made revision i+2.
	for i := 0; i < keys; i += 19 {
		index++
		c := fsm.Command{Registry: defaultRegistry, Key: fmt.Sprint(i), Op: fsm.Bump{Scope: fsm.Patch, EntityID: "component:0", Cascade: true}}
		want := i >= keys-6*24*perStep
		result := m.Apply(index, fsm.Entry{Stamp: stamp, Commands: []fsm.Command{c}})[0]
		if result.Replayed != want || want && result.Revision != uint64(i+2) {
			t.Fatalf("key %d: replayed %v, revision %d", i, result.Replayed, result.Revision)
		}
	}
}
