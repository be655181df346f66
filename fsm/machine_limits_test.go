package fsm_test

import (
	"fmt"
	"reflect"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/test/grow"
	"github.com/tesd/tesd/internal/test/testenv"
)

func refusalCode(result fsm.Result) fsm.Code {
	if result.Refusal == nil {
		return ""
	}
	return result.Refusal.Code
}

// TestRegistryLimit checks that a cluster with MaxRegistries refuses another one, but still writes to those it has. The
// refusal is not stored under its key.
func TestRegistryLimit(t *testing.T) {
	m := fsm.New()
	apply(m, genesis())
	put := func(registry, key string) fsm.Result {
		return apply(m, fsm.Command{Registry: registry, Key: key, Op: fsm.Put{Entity: validRoot("a")}})[0]
	}
	for i := 1; i < fsm.MaxRegistries; i++ { // the default registry is the first
		if code := refusalCode(put(fmt.Sprint("r", i), "")); code != "" {
			t.Fatalf("registry %d: %s", i, code)
		}
	}
	if code := refusalCode(put("one-more", "k")); code != fsm.CodeTooLarge {
		t.Errorf("one more: %q", code)
	}
	if code := refusalCode(put("r1", "")); code != "" {
		t.Errorf("one that exists: %q", code)
	}
	if keys := m.View().Keys(); keys != 0 {
		t.Error("a limit that is reached is no answer to keep")
	}
	restore(t, snapshot(t, m.View())) // a state at the limit must be readable
}

// TestReservationLimit checks that a registry with MaxOpen open reservations refuses another, and accepts exactly one more after
// an abandon.
func TestReservationLimit(t *testing.T) {
	m := fsm.New()
	apply(m, genesis(), fsm.Command{Op: fsm.Upgrade{Level: fsm.MaxLevel}},
		fsm.Command{Registry: defaultRegistry, Op: fsm.Put{Entity: validRoot("a")}})
	reserve := fsm.Command{Registry: defaultRegistry, Op: fsm.Reserve{Bump: fsm.Bump{Scope: fsm.Minor, EntityID: "a"}}}
	first := apply(m, slices.Repeat([]fsm.Command{reserve}, fsm.MaxOpen)...)[0]
	results := apply(m, reserve, fsm.Command{Registry: defaultRegistry, Op: fsm.Abandon{Reservation: first.Revision}}, reserve, reserve)
	for i, want := range []fsm.Code{fsm.CodeTooMany, "", "", fsm.CodeTooMany} {
		if code := refusalCode(results[i]); code != want {
			t.Errorf("command %d: %q, want %q", i, code, want)
		}
	}
}

// TestGrantLimit checks that the token beyond the limit is refused, unless the cluster itself adds it, as it does to
// replace a lost admin token.
func TestGrantLimit(t *testing.T) {
	m := fsm.New()
	apply(m, genesis(), fsm.Command{Op: fsm.Upgrade{Level: fsm.MaxLevel}})
	allow := func(i int, who fsm.Caller) fsm.Command {
		grant := fsm.Grant{Name: fmt.Sprint("t", i), Secret: fsm.Hash{1, byte(i), byte(i >> 8)}, Rules: []fsm.Rule{{Verb: fsm.VerbAdmin}}}
		return fsm.Command{Actor: who.Actor, Grant: who.Grant, Op: fsm.AllowAccess{Grant: grant}}
	}
	var commands []fsm.Command
	for i := range fsm.MaxGrants + 1 {
		commands = append(commands, allow(i, fsm.Caller{Actor: fsm.Anonymous}))
	}
	results := apply(m, append(commands, allow(fsm.MaxGrants, fsm.System))...)

	// The last three results are those of the last token that fits, of one more, and of the cluster's own.
	for i, want := range []fsm.Code{"", fsm.CodeTooLarge, ""} {
		if code := refusalCode(results[fsm.MaxGrants-1+i]); code != want {
			t.Errorf("token %d: %q, want %q", fsm.MaxGrants+i, code, want)
		}
	}
}

// TestEntityLimit checks that a registry takes MaxEntities entities and no more. They form one chain of 100,000 linked entities,
// through which nothing may recurse.
func TestEntityLimit(t *testing.T) {
	testenv.SkipUnlessLong(t)
	entities := []fsm.Entity{{ID: "e0", Type: fsm.TypeGlobal, CurrentVersion: "1", UpdateStrategy: fsm.Independent}}
	for i := 1; i < fsm.MaxEntities; i++ {
		entities = append(entities, fsm.Entity{ID: fmt.Sprint("e", i), Type: fsm.TypeComponent, CurrentVersion: "1",
			UpdateStrategy: fsm.LinkedToParent, ParentVersionID: fmt.Sprint("e", i-1)})
	}
	m := fsm.New()
	last := fmt.Sprint("e", fsm.MaxEntities-1)
	results := apply(m, genesis(),

		// An import or a put beyond the limit is refused.
		fsm.Command{Registry: "over", Op: fsm.Migrate{Source: "s", Entities: append(entities, validRoot("x"))}},
		fsm.Command{Registry: defaultRegistry, Op: fsm.Migrate{Source: "s", Entities: entities}},
		fsm.Command{Registry: defaultRegistry, Op: fsm.Put{Entity: validRoot("one-more")}},

		// A cascade runs through the whole chain, and closing the chain to a cycle is refused.
		fsm.Command{Registry: defaultRegistry, Op: fsm.Bump{Scope: fsm.Minor, EntityID: "e0", Cascade: true}},
		fsm.Command{Registry: defaultRegistry, Op: fsm.Put{Entity: fsm.Entity{ID: "e0", Type: fsm.TypeGlobal, UpdateStrategy: fsm.Independent, ParentVersionID: last}}},

		// After a delete, another entity fits.
		fsm.Command{Registry: defaultRegistry, Op: fsm.Delete{EntityID: last}},
		fsm.Command{Registry: defaultRegistry, Op: fsm.Put{Entity: validRoot("one-more")}})
	want := []fsm.Code{"", fsm.CodeInvalidRequest, "", fsm.CodeTooLarge, "", fsm.CodeRegistryInvalid, "", ""}
	for i, result := range results {
		if refusalCode(result) != want[i] {
			t.Errorf("command %d: %v, want %q", i, result.Refusal, want[i])
		}
	}
	if moved := results[4].Transaction.Changes; len(moved) != fsm.MaxEntities || moved[len(moved)-1].EntityID != last {
		t.Errorf("the cascade moves %d", len(moved))
	}
	if message := results[5].Refusal.Findings[0].Message; len(message) > 400 {
		t.Errorf("the cycle's message has %d bytes", len(message))
	}
}

// TestCommandLimits checks that a command at each limit is applied, and that one just above it is invalid, with or
// without encoding.
func TestCommandLimits(t *testing.T) {
	bump := fsm.Bump{Scope: fsm.Patch, EntityID: "a", Cascade: true}
	batch := func(n int) fsm.Op {
		b := fsm.Batch{}
		for range n {
			b.Requests = append(b.Requests, bump)
		}
		return b
	}
	files := func(n int) fsm.Op {
		e := validRoot("b")
		e.Files = make([]fsm.File, n)
		for i := range e.Files {
			e.Files[i].Path = "p"
		}
		return fsm.Put{Entity: e}
	}
	reason := func(n int) fsm.Op {
		b := bump
		b.Reason = strings.Repeat("x", n)
		return b
	}
	for name, ops := range map[string][2]fsm.Op{
		"requests": {batch(fsm.MaxBatch), batch(fsm.MaxBatch + 1)},
		"files":    {files(fsm.MaxPlaces), files(fsm.MaxPlaces + 1)},
		"reason":   {reason(fsm.MaxReason), reason(fsm.MaxReason + 1)},
	} {
		m := fsm.New()
		apply(m, genesis(), fsm.Command{Op: fsm.Upgrade{Level: fsm.MaxLevel}},
			fsm.Command{Registry: defaultRegistry, Op: fsm.Put{Entity: validRoot("a")}})
		for i, op := range ops {
			c := fsm.Command{Registry: defaultRegistry, Op: op}
			for how, entry := range map[string]fsm.Entry{"as it is": {Commands: []fsm.Command{c}}, "from the log": throughCodec(t, fsm.Entry{Commands: []fsm.Command{c}})} {
				result := m.Apply(m.View().Index()+1, entry)[0]
				if want := []fsm.Code{"", fsm.CodeInvalidRequest}[i]; refusalCode(result) != want {
					t.Errorf("%s, %d over, %s: %v", name, i, how, result.Refusal)
				}
			}
		}
	}
}

// TestTransactionLimit checks that a batch whose changes are too large in total is refused as a whole, although each of
// its requests is allowed.
func TestTransactionLimit(t *testing.T) {
	c := rootWithChildren(999)
	entities := c.Op.(fsm.Migrate).Entities
	for i := range entities {
		entities[i].DisplayName = strings.Repeat("x", fsm.MaxText)
	}
	everything := fsm.Bump{Scope: fsm.Patch, Cascade: true}
	batch := fsm.Command{Registry: defaultRegistry, Key: "k", Op: fsm.Batch{Requests: slices.Repeat([]fsm.Bump{everything}, fsm.MaxBatch)}}
	m := fsm.New()
	apply(m, genesis(), c)

	// The refusal names a request well into the batch, and is not stored under the key.
	for _, result := range apply(m, batch, batch) {
		if refusalCode(result) != fsm.CodeTooLarge || result.Replayed || result.Refusal.Item < 50 {
			t.Errorf("%+v", result.Refusal)
		}
	}
	if _, refusal := m.View().Plan(batch); refusal == nil || refusal.Code != fsm.CodeTooLarge {
		t.Error("the plan is not refused:", refusal)
	}

	// A single request fits, and gets the revision after the import.
	if result := apply(m, fsm.Command{Registry: defaultRegistry, Op: everything})[0]; result.Revision != 2 {
		t.Error("after it:", result.Refusal)
	}
}

// TestEarlyRefusal checks that View.Oversized, which does not plan a batch, calls it too large only if the machine refuses it, too.
// A plan may take 256 MiB. A cascade to 300 children with names of 4 KiB takes about 1.25 MiB, so the limit lies at about 205
// cascades.
func TestEarlyRefusal(t *testing.T) {
	testenv.SkipUnlessWide(t)
	cascade := fsm.Bump{Scope: fsm.Patch, EntityID: "global:main", Cascade: true}
	for _, c := range []struct {
		name     string
		bump     fsm.Bump
		requests int
		change   func(e *fsm.Entity) // to each child
		want     fsm.Code
		isSlow   bool
	}{
		{name: "all entities", bump: fsm.Bump{Scope: fsm.Patch, Cascade: true}, requests: 206, want: fsm.CodeTooLarge},
		{name: "cascade", bump: cascade, requests: 206, want: fsm.CodeTooLarge},
		{name: "just below the limit", bump: cascade, requests: 204, isSlow: true},

		// These bumps move no child, so even 256 of them fit.
		{name: "no cascade", bump: fsm.Bump{Scope: fsm.Patch, EntityID: "global:main"}, requests: 256},
		{name: "hotfix", bump: fsm.Bump{Scope: fsm.Patch, EntityID: "global:main", Cascade: true, From: "1.0.0"}, requests: 256},
		{name: "independent children", bump: cascade, requests: 256, change: func(e *fsm.Entity) { e.UpdateStrategy = fsm.Independent }},
		{name: "dependents without a next version", bump: cascade, requests: 256, change: func(e *fsm.Entity) {
			e.CurrentVersion = "1.0.9223372036854775807"
			e.DependsOn = []fsm.Dependency{{ID: "global:main", From: "patch"}}
		}},
	} {
		t.Run(c.name, func(t *testing.T) {
			if c.isSlow {
				testenv.SkipUnlessLong(t)
			}
			migrate := rootWithChildren(300)
			children := migrate.Op.(fsm.Migrate).Entities[1:]
			for i := range children {
				children[i].DisplayName = strings.Repeat("x", fsm.MaxText)
				if c.change != nil {
					c.change(&children[i])
				}
			}
			m := fsm.New()
			apply(m, genesis(), fsm.Command{Op: fsm.Upgrade{Level: fsm.MaxLevel}}, migrate)
			batch := fsm.Command{Registry: defaultRegistry, Op: fsm.Batch{Requests: slices.Repeat([]fsm.Bump{c.bump}, c.requests)}}
			if early := m.View().Oversized(batch); early != (c.want != "") {
				t.Errorf("refused early: %t", early)
			}
			if result := apply(m, batch)[0]; refusalCode(result) != c.want {
				t.Errorf("the machine's refusal is %v, want %q", result.Refusal, c.want)
			}
		})
	}
}

// TestReach checks the estimate of how many entities a command changes. The registry has a root with 390 children, and
// the ten independent entities e0 to e9.
func TestReach(t *testing.T) {
	m := fsm.New()
	entities := []fsm.Entity{{ID: "root", Type: fsm.TypeGlobal, CurrentVersion: "1.0.0", UpdateStrategy: fsm.Independent}}
	for i := range 400 {
		parent := "root"
		if i < 10 {
			parent = ""
		}
		e := fsm.Entity{ID: fmt.Sprintf("e%d", i), Type: fsm.TypeComponent, CurrentVersion: "1.0.0", UpdateStrategy: fsm.LinkedToParent, ParentVersionID: parent}
		if parent == "" {
			e.UpdateStrategy = fsm.Independent
		}
		entities = append(entities, e)
	}
	command := func(op fsm.Op) fsm.Command { return fsm.Command{Registry: "r", Actor: "anonymous", Op: op} }
	results := m.Apply(1, fsm.Entry{Stamp: 1, Commands: []fsm.Command{
		command(fsm.Genesis{ClusterID: "c", RegistryID: "r"}), command(fsm.Migrate{Source: "test", Entities: entities}),
	}})
	if results[1].Refusal != nil {
		t.Fatal(results[1].Refusal)
	}
	bump := func(id string, cascade bool) fsm.Bump {
		return fsm.Bump{Scope: fsm.Patch, EntityID: id, Cascade: cascade}
	}
	for _, row := range []struct {
		op   fsm.Op
		want int
	}{
		{bump("", true), 401}, // without an id, all entities are bumped
		{bump("root", true), 391},
		{bump("root", false), 1},
		{bump("e5", true), 1},
		{bump("none", true), 1}, // there is no such entity, but the estimate is at least 1
		{fsm.Batch{Requests: []fsm.Bump{bump("e5", true), bump("", true)}}, 402}, // the sum, so e5 counts twice
		{fsm.Delete{EntityID: "e5"}, 1},
	} {
		if got := m.View().Reach(command(row.op)); got != row.want {
			t.Errorf("%+v reaches %d entities, want %d", row.op, got, row.want)
		}
	}
}

// TestTooManyKeys checks that a full table of idempotency keys refuses only new keys, and accepts them again after a
// day.
func TestTooManyKeys(t *testing.T) {
	m := fsm.New()
	fsm.SetMaxKeys(m, 3)
	apply(m, genesis(), rootWithChildren(1))
	bump := func(key string) fsm.Command {
		return fsm.Command{Registry: defaultRegistry, Key: key, Op: fsm.Bump{Scope: fsm.Patch, EntityID: "component:0"}}
	}
	full := apply(m, bump("a"), bump("b"), bump("c"), bump("d"), bump("a"), bump(""))
	for i, want := range []fsm.Code{"", "", "", fsm.CodeTooMany, "", ""} {
		if got := refusalCode(full[i]); got != want {
			t.Errorf("command %d is refused with %q, want %q", i, got, want)
		}
	}
	if !full[4].Replayed || m.View().Keys() != 3 {
		t.Errorf("replayed %v, with %d keys", full[4].Replayed, m.View().Keys())
	}
	stamp := m.View().Stamp()
	for range 6 * 24 { // an entry advances the age clock by ten minutes at most
		stamp += 10 * 60 * 1000
		m.Apply(m.View().Index()+1, fsm.Entry{Stamp: stamp})
	}
	if code := refusalCode(apply(m, bump("d"))[0]); code != "" {
		t.Errorf("after a day a new key is refused with %q", code)
	}
}

// TestManyIndependentChildren checks that the cost of planning a bump does not grow with children that keep their versions. It
// counts allocations instead of time.
func TestManyIndependentChildren(t *testing.T) {
	testenv.SkipUnlessWide(t)
	entities := []fsm.Entity{{ID: "root", Type: fsm.TypeGlobal, CurrentVersion: "1.0.0", UpdateStrategy: fsm.Independent}}
	for i := range 50_000 {
		entities = append(entities, fsm.Entity{ID: fmt.Sprintf("e%d", i), Type: fsm.TypeComponent, CurrentVersion: "1.0.0",
			UpdateStrategy: fsm.Independent, ParentVersionID: "root"})
	}
	m := fsm.New()
	apply(m, genesis(), fsm.Command{Registry: defaultRegistry, Op: fsm.Migrate{Source: "test", Entities: entities}})
	bump := fsm.Command{Registry: defaultRegistry, Op: fsm.Bump{Scope: fsm.Patch, EntityID: "root", Cascade: true}}
	view := m.View()
	if reach := view.Reach(bump); reach != 1 {
		t.Errorf("it reaches %d entities", reach)
	}
	perRun := testing.AllocsPerRun(3, func() {
		if plan, refusal := view.Plan(bump); refusal != nil || len(plan.Changes) != 1 {
			t.Fatal(len(plan.Changes), refusal)
		}
	})
	if perRun > 100 {
		t.Errorf("a plan of one change takes %v allocations", perRun)
	}
}

// TestMemoryOfBatch checks that planning a large batch allocates at most three times the size of its result. Each request raises
// every entity by one patch, starting from 1.0.0.
func TestMemoryOfBatch(t *testing.T) {
	const entities, bumps = 2000, 50
	m := fsm.New()
	apply(m, genesis(), rootWithChildren(entities-1))
	everything := fsm.Bump{Scope: fsm.Patch, Cascade: true}
	batch := fsm.Command{Registry: defaultRegistry, Op: fsm.Batch{Requests: slices.Repeat([]fsm.Bump{everything}, bumps)}}
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	plan, refusal := m.View().Plan(batch)
	runtime.ReadMemStats(&after)
	if refusal != nil || len(plan.Changes) != entities*bumps || len(plan.Entities) != entities*bumps {
		t.Fatal("the plan is not complete:", refusal)
	}
	for i, change := range plan.Changes {
		want := fmt.Sprintf("1.0.%d", i/entities+1)
		if e := plan.Entities[i]; change.NewVersion != want || e.CurrentVersion != want || e.ID != change.EntityID {
			t.Fatalf("change %d is %+v, and the entity %+v", i, change, e)
		}
	}
	result := entities * bumps * (reflect.TypeFor[fsm.Change]().Size() + reflect.TypeFor[fsm.Entity]().Size())
	if took := after.TotalAlloc - before.TotalAlloc; took > 3*uint64(result) {
		t.Errorf("the plan took %d bytes, and has %d", took, result)
	}
}

// TestSearchForCircleIsBounded checks that a long circle is found, and that contents with too many
// nested pins are refused for an earlier version, but never block a new release.
func TestSearchForCircleIsBounded(t *testing.T) {
	testenv.SkipUnlessWide(t)
	g := grow.New(t, fsm.New(), keepAll)
	create := func(id string) fsm.EntityVersion {
		g.Do(grow.Registry, noKey, fsm.Put{Entity: plainEntity(id, "1.0.0")})
		return fsm.EntityVersion{EntityID: id, Version: "1.0.0"}
	}
	fill := func(v fsm.EntityVersion, pins ...fsm.EntityVersion) fsm.Op {
		return fsm.SetContents{EntityID: v.EntityID, Version: v.Version, Ref: "c", Contents: pins}
	}
	refusalOf := func(op fsm.Op) string {
		return fmt.Sprint(g.Try(fsm.Command{Registry: grow.Registry, Actor: "anonymous", Op: op}).Refusal)
	}

	// The parts form a chain, and each of 101 products contains all of them.
	var parts, products fsm.Contents
	for i := range fsm.MaxRequirements {
		parts = append(parts, create(fmt.Sprint("part", i)))
		if i > 0 {
			g.Do(grow.Registry, noKey, fill(parts[i], parts[i-1]))
		}
	}
	for i := range 101 {
		products = append(products, create(fmt.Sprint("product", i)))
		g.Do(grow.Registry, noKey, fill(products[i], parts...))
	}
	suite := create("suite")
	g.Do(grow.Registry, noKey, fill(create("box"), suite))

	if got := refusalOf(fill(parts[0], parts[len(parts)-1])); !strings.Contains(got, "would contain itself") {
		t.Errorf("closing the chain gives %s", got)
	}
	if got := refusalOf(fill(suite, products...)); !strings.Contains(got, "too many nested pins") {
		t.Errorf("contents with all products give %s", got)
	}
	g.Do(grow.Registry, noKey, fsm.Bump{EntityID: "suite", Scope: fsm.Minor, Ref: "c", Contents: &products})
}
