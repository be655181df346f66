package fsm_test

import (
	"bytes"
	"encoding/hex"
	"flag"
	"fmt"
	"reflect"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/test/testenv"
	"pgregory.net/rapid"
)

// outcomeOf returns the part of a result that the model knows.
func outcomeOf(result fsm.Result) outcome {
	o := outcome{Revision: result.Revision, Replayed: result.Replayed, Allocated: result.Allocated}
	if r := result.Refusal; r != nil {
		o.Code, o.EntityID, o.Item, o.Actual = r.Code, r.EntityID, r.Item+1, r.Actual
	}
	if t := result.Transaction; t != nil {
		o.Kind, o.Timestamp, o.Actor, o.Changes, o.Items = t.Kind.String(), t.Timestamp, t.Actor, t.Changes, t.Items
		o.Reserved, o.Allocated, o.AllocatedItems = t.Reserved, t.Allocated, t.AllocatedItems
	}
	for _, e := range result.Entities {
		o.Entities = append(o.Entities, e.ID+" "+e.CurrentVersion)
	}
	return o
}

// diff returns how two values differ, or "".
func diff(want, got any) string {
	if reflect.DeepEqual(want, got) { // far cheaper than cmp.Diff
		return ""
	}
	return cmp.Diff(want, got, cmpopts.EquateEmpty())
}

// TestAgainstModel runs random commands on the machine and on the model. All results, states, histories and
// receipts must be equal.
//
// The model, in model_test.go, is a second implementation of the rules, so a change to a rule must be made there too. A case is a
// sequence of up to 80 commands. Each must also agree with its dry run, and the final state must survive a backup.
func TestAgainstModel(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) { compareWithModel(t, rapidDice(t), rapid.IntRange(1, 80).Draw(t, "commands")) })
}

var modelSeeds = flag.Uint64("model.seeds", testenv.Scale(testenv.Sample[uint64](2, 5), 60, 200),
	"number of histories in TestLongHistories")

// TestLongHistories is TestAgainstModel with longer histories and uniform choices, but without shrinking.
func TestLongHistories(t *testing.T) {
	for seed := range *modelSeeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) { compareWithModel(t, seededDice(seed), 200) })
	}
}

func compareWithModel(t rapid.TB, throws dice, commands int) {
	machine, m := fsm.New(), newModel()
	refusals := make(map[string]*fsm.Refusal) // by idempotency key
	reads := make(map[string][]fsm.Registry)  // of each registry at each revision
	timelines := make(map[string]fsm.Timeline)
	var last fsm.Command
	defer func() {
		if t.Failed() {
			m.logHistory(t, last)
		}
	}()
	throws.runLog(machine, commands, func(s step, before fsm.View, result fsm.Result) {
		m.advance(s.stamp)
		if s.command.Op == nil {
			return
		}
		last, m.before, m.after, m.result = s.command, before, machine.View(), outcomeOf(result)
		want := m.apply(s.command)
		var key string
		if _, leads := s.command.Op.(fsm.Lead); s.command.Key != "" && !leads {
			key = m.keyName(s.command)
		}
		if d := diff(want, m.result); d != "" {
			t.Fatalf("model (-) and machine (+) differ (refusal: %v):\n%s", result.Refusal, d)
		}
		if k, known := m.keys[key]; !known || want.Code != "" && k.answer.Code == "" {
			// the result depends on the state
		} else if k.repeats {
			// even its first result is replayed, and no refusal
		} else if d := diff(refusals[key], result.Refusal); result.Replayed && d != "" {
			t.Fatalf("the first refusal (-) and the repeated one (+) differ:\n%s", d)
		} else if reflect.DeepEqual(k.answer, want) { // the key is new
			refusals[key] = result.Refusal
		}
		if moved := len(want.Changes); !result.Replayed && before.Reach(s.command) < moved {
			t.Fatalf("Reach returns %d, but %d entities changed", before.Reach(s.command), moved)
		}
		checkPlan(t, before.WithTime(s.stamp), s.command, result)
		checkRegistries(t, m, m.after)
		if m.after.Index()%5 == 0 {
			updateTimelines(t, timelines, m.after)
			if err := fsm.CheckInvariants(machine); err != nil {
				t.Fatal(err)
			}
		}
		for r := range m.after.Registries() {
			changed := r.Revision() > uint64(len(reads[r.ID()]))
			if changed {
				reads[r.ID()] = append(reads[r.ID()], r)
			}
			if m.level >= fsm.LedgerLevel && (changed || before.Level() < m.level) {
				checkLedger(t, m.registries[r.ID()], r)
			}
		}
	})
	checkHistories(t, m, machine.View())
	if m.level >= fsm.LedgerLevel {
		checkNewest(t, throws, updateTimelines(t, timelines, machine.View()))
	}
	for _, view := range []fsm.View{machine.View(), throughBackup(t, machine.View())} {
		checkRegistries(t, m, view)
		for r := range view.Registries() {
			checkPast(t, reads[r.ID()], r)
			if m.level >= fsm.LedgerLevel {
				checkLedger(t, m.registries[r.ID()], r)
				checkFilters(t, throws, m.registries[r.ID()], r)
			}
		}
	}
}

// throughBackup restores a backup. If that omits the ledger, it is rebuilt in small steps.
func throughBackup(t rapid.TB, view fsm.View) fsm.View {
	var backup bytes.Buffer
	if _, err := view.WriteTo(&backup); err != nil {
		t.Fatal(err)
	}
	m := restore(t, backup.Bytes())
	for fsm.SetBackfillStep(m, 5); m.View().Level() < view.Level(); {
		upgrade(m, view.Level())
	}
	return m.View()
}

// logHistory logs the transactions that preceded a command.
func (m *model) logHistory(t rapid.TB, c fsm.Command) {
	for id, r := range m.registries {
		if c.Registry != "" && c.Registry != id {
			continue
		}
		t.Logf("registry %s: oldest revision %d, horizons %v", id, oldestRevision(m.before, id), r.horizons)
		for _, tx := range r.log {
			var versions []string
			for _, c := range tx.versions() {
				versions = append(versions, c.EntityID+"@"+c.NewVersion)
			}
			t.Logf("%d %s %s: %v", tx.Revision, tx.Kind, tx.request, versions)
		}
	}
	t.Logf("last command, at level %d: %v %s", m.level, c.Kind(), modelJSON(c))
}

// TestTargetOrder checks that any order of the same targets gives the same plan or the same refusal. It tries random targets in
// each state of some random logs.
func TestTargetOrder(t *testing.T) {
	accepted := 0
	for seed := range uint64(30) {
		roll := seededDice(seed)
		roll.runLog(fsm.New(), 100, func(s step, view fsm.View, _ fsm.Result) {
			r, ok := view.Registry(defaultRegistry)
			onlyTimePassed := s.command.Op == nil
			if onlyTimePassed || !ok || r.Len() == 0 || view.Level() < fsm.LedgerLevel {
				return
			}
			targets := make([]fsm.Target, 2+roll(4))
			isHotfix := roll.rarely(4)
			for i := range targets {
				targets[i] = releaseDice{dice: roll, view: view, r: r, ledger: true}.target(isHotfix)
			}
			planTargets := func() []any { // in their present order
				plan, refusal := view.Plan(fsm.Command{Registry: r.ID(), Op: fsm.Bump{Targets: &targets, Cascade: true}})
				if refusal == nil {
					accepted++
				}
				return []any{plan.Changes, plan.Allocated, outcomeOf(fsm.Result{Refusal: refusal})}
			}
			want := planTargets()

			// Shuffle the targets, and plan again after each swap.
			for i := range targets {
				j := i + roll(len(targets)-i)
				targets[i], targets[j] = targets[j], targets[i]
				if difference := diff(want, planTargets()); difference != "" {
					t.Fatalf("seed %d: the order %+v changes the plan:\n%s", seed, targets, difference)
				}
			}
		})
	}
	if accepted < 1000 { // equal refusals alone would prove little
		t.Errorf("only %d plans succeeded", accepted)
	}
}

// TestGeneratorReachesEverything checks that the random commands lead to every kind of result.
func TestGeneratorReachesEverything(t *testing.T) {
	testenv.SkipUnlessLong(t)
	seen := make(map[string]int)
	for seed := range uint64(110) {
		machine := fsm.New()
		seededDice(seed).runLog(machine, 300, func(s step, _ fsm.View, result fsm.Result) {
			o := outcomeOf(result)
			seen[string(o.Code)+o.Kind]++
			if op, ok := s.command.Op.(fsm.Apply); ok && op.Delete != nil && o.Kind != "" {
				seen["rename"]++
			}
			if result.Allocated != nil {
				seen["once"]++
			} else if o.Allocated != nil {
				seen["hotfix "+o.Kind]++
			}
			for i, e := range result.Entities {
				if o.Kind == "bump" && i > 0 { // brought along by another entity
					if seen[e.Scheme]++; e.Group != nil {
						seen["group"]++
					}
				}
			}
			if o.Replayed {
				seen["replayed "+string(o.Code)+o.Kind]++
			}
		})
		for _, entry := range machine.View().AuditLog() {
			seen[entry.Action]++
		}
		for r := range machine.View().Registries() {
			if r.OldestRevision() > 1 {
				seen["compacted"]++
			}
		}
	}

	// Each kind of command must have been applied three times, and replayed once.
	for _, kind := range fsm.Kinds() {
		if name := kind.String(); seen[name] < 3 || seen["replayed "+name] < 1 {
			t.Errorf("%s was seen %d times, and repeated %d times: does dice.op make it?", name, seen[name], seen["replayed "+name])
		}
	}

	// Each refusal and special case must have occurred three times.
	for _, what := range []fsm.Code{
		"replayed ", "compacted", fsm.CodeInvalidRequest, fsm.CodeRegistryNotFound, fsm.CodeEntityNotFound, fsm.CodeVersionConflict, fsm.CodeEntityExists,
		fsm.CodeHasChildren, fsm.CodeRevisionMismatch, fsm.CodeKeyReused, fsm.CodeRegistryInvalid, fsm.CodeVersionOverflow, fsm.CodeNotReady,
		fsm.CodeVersionTaken, fsm.CodeNotPrerelease, fsm.CodeReverted, fsm.CodeNoReservation, fsm.CodeReservationEnded, fsm.CodeUnauthenticated, fsm.CodeForbidden, fsm.CodeNameTaken, fsm.CodeNoGrant, fsm.CodeLastAdmin, fsm.CodeNoRevision,
		fsm.CodeLineNotFound, fsm.CodeReservationShared, "rename", "once", "hotfix bump", "hotfix batch", "hotfix commit", "hotfix revert",
		fsm.CodeOtherRepository, fsm.CodeBranchBusy, fsm.CodePlanOutdated, fsm.CodeLeaseLost, fsm.CodeTreeMismatch,
		fsm.CodeRegistryFrozen, "registry.delete", "member.add", "group", "counter", "numeric", "pep440", monthly, weekly,
		fsm.CodeCompacted, "replayed " + fsm.CodeReverted, "replayed " + fsm.CodeEntityNotFound, "replayed " + fsm.CodeVersionConflict, "replayed " + fsm.CodeRegistryInvalid,
	} {
		if seen[string(what)] < 3 {
			t.Errorf("%q was seen %d times", what, seen[string(what)])
		}
	}
	t.Log(seen)
}

// checkPlan compares a dry run with the real command.
func checkPlan(t rapid.TB, before fsm.View, c fsm.Command, result fsm.Result) {
	if !slices.Contains([]fsm.Kind{fsm.KindBump, fsm.KindBatch, fsm.KindReserve, fsm.KindRevert, fsm.KindRecord}, c.Kind()) || c.Key != "" {
		return
	}
	if r := result.Refusal; r != nil && (r.Code == fsm.CodeUnauthenticated || r.Code == fsm.CodeForbidden) {
		return // a plan needs other rights
	}
	plan, refusal := before.Plan(c)
	if d := diff(result.Refusal, refusal); d != "" {
		t.Fatalf("the real bump (-) and its plan (+) are refused differently:\n%s", d)
	}
	if refusal != nil {
		return
	}
	o, entities := outcomeOf(result), result.Entities
	if o.Reserved != nil {
		o.Changes, entities = o.Reserved, plan.Entities
	}
	r, _ := before.Registry(c.Registry)
	want := []any{r.Revision(), o.Changes, o.Items, o.Allocated, o.AllocatedItems, entities}
	if d := diff(want, []any{plan.Revision, plan.Changes, plan.Items, plan.Allocated, plan.AllocatedItems, plan.Entities}); d != "" {
		t.Fatalf("the real bump (-) is not what was planned (+):\n%s", d)
	}
}

// checkRegistries compares the current states.
func checkRegistries(t rapid.TB, m *model, view fsm.View) {
	keys := 0
	for _, k := range m.keys {
		if !k.reserves {
			keys++
		}
	}
	if int(view.Keys()) != keys || view.Stamp() != m.stamp || view.Founded() != m.founded {
		t.Fatalf("keys %d, stamp %d, founded %v; the model has %d, %d, %v",
			view.Keys(), view.Stamp(), view.Founded(), keys, m.stamp, m.founded)
	}
	if d := diff(m.auditLog, auditLines(view)); d != "" {
		t.Fatalf("audit log: model (-), machine (+):\n%s", d)
	}
	var ids []string
	for _, k := range view.ReplacedKeys() {
		ids = append(ids, k.ID)
	}
	if d := diff(m.oldKeys, ids); d != "" || m.cluster.KeyID != view.Cluster().KeyID {
		t.Fatalf("the cluster signs with %s; the keys before it in the model (-) and the machine (+):\n%s", view.Cluster().KeyID, d)
	}
	ids = nil
	for r := range view.Registries() {
		ids = append(ids, r.ID())
		want := m.registries[r.ID()]
		if want == nil {
			t.Fatalf("registry %q is not in the model", r.ID())
		}
		if r.Revision() != want.revision() || r.Len() != len(want.entities) {
			t.Fatalf("registry %q: revision %d, entities %d; the model has %d, %d", r.ID(),
				r.Revision(), r.Len(), want.revision(), len(want.entities))
		}
		if reason, frozen := r.Frozen(); want.freeze != (fsm.Freeze{Frozen: frozen, Reason: reason, General: r.HasGeneralFreeze()}) {
			t.Fatalf("registry %q: frozen %v (%q); the model has %+v", r.ID(), frozen, reason, want.freeze)
		}
		// When a key expires, the machine drops the history up to the revision of this key, and not up to that
		// of the next one. So it may keep more than it must.
		if oldest := r.OldestRevision(); oldest > want.oldest || oldest < want.loose {
			t.Fatalf("registry %q keeps revisions from %d on, the model those from %d on", r.ID(), oldest, want.oldest)
		}
		checkReleases(t, want, view, r)
		got := make(map[string]fsm.Entity)
		last := ""
		for e := range r.Entities("") {
			if e.ID <= last {
				t.Fatalf("entity %q comes after %q", e.ID, last)
			}
			last, got[e.ID] = e.ID, e
			if one, ok := r.Entity(e.ID); !ok || diff(e, one) != "" {
				t.Fatalf("entity %q alone differs from the list", e.ID)
			}
		}
		if d := diff(want.entities, got); d != "" {
			t.Fatalf("registry %q: model (-), machine (+):\n%s", r.ID(), d)
		}
	}
	if len(ids) != len(m.registries) || !slices.IsSorted(ids) {
		t.Fatalf("registries %q, the model has %d", ids, len(m.registries))
	}
}

// checkHistories compares every receipt, read in every way.
func checkHistories(t rapid.TB, m *model, view fsm.View) {
	for r := range view.Registries() {
		want := m.registries[r.ID()]
		next := r.OldestRevision()
		moved := make(map[string][]uint64)
		for tx, err := range r.History(0) {
			if err != nil {
				t.Fatal(err)
			}
			if tx.Revision != next {
				t.Fatalf("revision %d in the place of %d", tx.Revision, next)
			}
			checkTransaction(t, want.log[next-1], tx)
			one, err := r.Transaction(next)
			if err != nil || diff(tx, one) != "" {
				t.Fatalf("transaction %d alone: %v\n%s", next, err, diff(tx, one))
			}
			for _, c := range want.log[next-1].versions() {
				c.EntityID = want.latest(c.EntityID)
				if at := moved[c.EntityID]; len(at) == 0 || at[len(at)-1] != next {
					moved[c.EntityID] = append(at, next)
				}
			}
			next++
		}
		if next != want.revision()+1 {
			t.Fatalf("the history ends before revision %d", next)
		}
		for id, revisions := range moved {
			for after := uint64(0); after <= r.Revision(); after += 1 + r.Revision()/8 {
				checkEntityHistory(t, r, id, after, revisions)
			}
		}
		if oldest := r.OldestRevision(); oldest > 1 {
			if _, err := r.Transaction(oldest - 1); err != fsm.ErrCompacted {
				t.Fatalf("a transaction that is not kept gives %v", err)
			}
		}
		for _, revision := range []uint64{0, next, 1<<64 - 1} {
			if _, err := r.Transaction(revision); err != fsm.ErrNoRevision {
				t.Fatalf("transaction %d gives %v", revision, err)
			}
		}
	}
}

func checkTransaction(t rapid.TB, want modelTransaction, tx fsm.Transaction) {
	if got := string(tx.Payload()); got != want.payload {
		t.Fatalf("payload of revision %d:\n%s\nthe model has\n%s", tx.Revision, got, want.payload)
	}
	if hex.EncodeToString(tx.Hash[:]) != want.hash {
		t.Fatalf("hash of revision %d is not that of its payload", tx.Revision)
	}
	if tx.KeyID != want.keyID {
		t.Fatalf("revision %d was signed with key %s; in the model with %s", tx.Revision, tx.KeyID, want.keyID)
	}
	if d := diff([][]int{want.Items, want.AllocatedItems}, [][]int{tx.Items, tx.AllocatedItems}); d != "" {
		t.Fatalf("items of revision %d:\n%s", tx.Revision, d)
	}
}

func checkEntityHistory(t rapid.TB, r fsm.Registry, id string, after uint64, revisions []uint64) {
	var want, got []uint64
	for _, revision := range revisions {
		if revision > after {
			want = append(want, revision)
		}
	}
	for tx, err := range r.EntityHistory(id, after) {
		if err != nil {
			t.Fatal(err)
		}
		got = append(got, tx.Revision)
	}
	if d := diff(want, got); d != "" {
		t.Fatalf("history of %q after %d:\n%s", id, after, d)
	}
}
