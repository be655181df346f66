package fsm_test

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/test/testenv"
)

const (
	restoreTime = 1_800_000_000_000 // in Unix milliseconds
	firstAfter  = 3_277_440_000_000 // the revision that a restore at that time begins with
	hour        = 60 * 60 * 1000
)

// restoredAt returns the new cluster that a backup of a state becomes.
func restoredAt(t *testing.T, view fsm.View, now int64) *fsm.Machine {
	t.Helper()
	var backup bytes.Buffer
	if _, err := view.WriteTo(&backup); err != nil {
		t.Fatal(err)
	}
	m := restore(t, backup.Bytes())
	m.SkipRevisions(now)
	if err := m.Refound(fmt.Sprint("restored-at-", now)); err != nil {
		t.Fatal(err)
	}
	return m
}

func nextBump(m *fsm.Machine) uint64 { return m.Apply(systemEntry(m, minorOf("app")))[0].Revision }

// TestLostRevisionsAreRefused checks that nothing accepts a revision after the backup, either before
// or after the first new transaction. The backup ends at revision 2.
func TestLostRevisionsAreRefused(t *testing.T) {
	m := restoredAt(t, machineWithApp(minorOf("app")).View(), restoreTime)
	claim := &fsm.ReleaseClaim{Source: fsm.Source{Commit: "c"}, Basis: 3, Lease: fsm.Lease{Run: "a", Millis: fsm.MinLease}}
	for _, next := range []uint64{firstAfter, firstAfter + 1} {
		r, _ := m.View().Registry("shop")
		if _, err := r.Transaction(3); !errors.Is(err, fsm.ErrNoRevision) || !r.Lost(3) || r.Lost(2) || r.Lost(firstAfter-1) {
			t.Errorf("before revision %d, reading revision 3 gives %v, or another one counts as lost", next, err)
		}
		for _, c := range []struct {
			op   fsm.Op
			want fsm.Code
		}{
			{fsm.Revert{Revision: 3, Reuse: true}, fsm.CodeNoRevision},
			{fsm.Revert{Revision: firstAfter - 1}, fsm.CodeNoRevision},
			{fsm.Commit{Reservation: 3}, fsm.CodeNoReservation},
			{fsm.Reserve{Bump: minorOf("app"), Claim: claim}, fsm.CodePlanOutdated},
		} {
			if got := m.Apply(systemEntry(m, c.op))[0].Refusal; got == nil || got.Code != c.want {
				t.Errorf("before revision %d, %+v gets %v, want %s", next, c.op, got, c.want)
			}
		}
		if got := nextBump(m); got != next {
			t.Errorf("a bump gets revision %d, want %d", got, next)
		}
	}
}

// TestLimitedTokenRevertsLostRevision checks that authorizing a revert, which reads its target, copes
// with a skipped revision.
func TestLimitedTokenRevertsLostRevision(t *testing.T) {
	grant := fsm.Grant{Name: fsm.Anonymous, Rules: []fsm.Rule{{Verb: fsm.VerbBump, Entities: "app"}}}
	admin := fsm.Grant{Name: "root", Secret: fsm.Hash{1}, Rules: []fsm.Rule{{Verb: fsm.VerbAdmin}}}
	m := restoredAt(t, machineWithApp(fsm.AllowAccess{Grant: admin}, fsm.AllowAccess{Grant: grant}).View(), restoreTime)
	nextBump(m)
	revert := fsm.Command{Registry: "shop", Actor: fsm.Anonymous, Op: fsm.Revert{Revision: 2}}

	got := m.Apply(m.View().Index()+1, fsm.Entry{Commands: []fsm.Command{revert}})[0].Refusal

	if got == nil || got.Code != fsm.CodeNoRevision {
		t.Errorf("got %v, want %s", got, fsm.CodeNoRevision)
	}
}

// TestRestoreWithAClockThatIsBehind checks that revisions grow with each restore, even if the first
// had a clock that was ahead, and the last takes an older backup.
func TestRestoreWithAClockThatIsBehind(t *testing.T) {
	ahead := restoredAt(t, machineWithApp().View(), restoreTime+1000*hour)
	older := ahead.View()
	var highest uint64
	for range 300 {
		highest = nextBump(ahead)
	}
	for i, backup := range []fsm.View{ahead.View(), older} {
		got := nextBump(restoredAt(t, backup, restoreTime+int64(i)))
		if got <= highest {
			t.Errorf("restore %d begins with revision %d, but %d is taken", i, got, highest)
		}
		highest = got
	}
}

// TestRestoreNeedsAClock checks that a restore refuses the time of a machine without a clock.
func TestRestoreNeedsAClock(t *testing.T) {
	for now, isPlausible := range map[int64]bool{-1: false, 30_000: false, restoreTime: true, 100 * restoreTime: false} {
		if err := fsm.CheckRestoreTime(now); (err == nil) != isPlausible {
			t.Errorf("the time %d gets %v", now, err)
		}
	}
}

// TestHistoryCountsAcrossARestore checks that history-keep, and whatever else counts or searches
// transactions, ignores the skipped revisions.
func TestHistoryCountsAcrossARestore(t *testing.T) {
	m := restoredAt(t, machineWithAppKeeping(4, minorOf("app"), minorOf("app")).View(), restoreTime)
	before := m.View().Stamp()
	m.ResetClock(restoreTime)
	nextBump(m)
	nextBump(m)

	for _, m := range []*fsm.Machine{m, restore(t, snapshot(t, m.View()))} {
		r, _ := m.View().Registry("shop")
		at, err := r.RevisionAt(before)
		got := []uint64{r.OldestRevision(), r.CountAfter(2), r.Before(r.Revision(), 3), at}
		if want := []uint64{2, 3, 2, 3}; !slices.Equal(got, want) || err != nil {
			t.Errorf("the oldest, the count after 2, the fourth last and the last before the restore are %v (%v), want %v", got, err, want)
		}
	}
}

// TestRandomRestores checks that no revision is issued twice while random logs are restored with a
// loss, and that a node which starts from a snapshot agrees with one that has applied everything.
func TestRandomRestores(t *testing.T) {
	for seed := range testenv.Scale[uint64](4, 40, 400) {
		d, m := seededDice(seed), fsm.New()
		issued := make(map[string]fsm.Hash)
		var backups []fsm.View
		for round := range int64(4) {
			twin := restore(t, snapshot(t, m.View()))
			d.runLog(m, 100, func(s step, _ fsm.View, result fsm.Result) {
				view := m.View()
				twin.Apply(view.Index(), s.entry())
				if s.command.Op == nil || !view.Founded() {
					return
				}
				if twin.View().StateHash() != view.StateHash() {
					t.Fatalf("seed %d: the nodes differ after %+v", seed, s.command)
				}
				if tx := result.Transaction; tx != nil {
					name := fmt.Sprint(tx.RegistryID, " ", tx.Revision)
					if earlier, ok := issued[name]; ok && earlier != tx.Hash {
						t.Fatalf("seed %d: revision %s was issued twice", seed, name)
					}
					issued[name] = tx.Hash
				}
				if d.rarely(10) {
					backups, twin = append(backups, view), restore(t, snapshot(t, view))
				}
			})
			if err := fsm.CheckInvariants(m); err != nil {
				t.Fatalf("seed %d: %v", seed, err)
			}
			m = restoredAt(t, pick(d, backups...), restoreTime+round*hour)
		}
	}
}

// TestJumpAloneDropsNoHistory checks that a registry which begins after a restore counts as complete
// for as long as idempotency keys keep its first transaction.
func TestJumpAloneDropsNoHistory(t *testing.T) {
	m := restoredAt(t, machineWithAppKeeping(1).View(), restoreTime)
	for i, op := range []fsm.Op{fsm.Put{Entity: entityAtVersion("app", "1.0.0")}, minorOf("app"), minorOf("app")} {
		c := fsm.Command{Registry: "later", Key: fmt.Sprint("key-", i), Op: op}
		m.Apply(m.View().Index()+1, fsm.Entry{Commands: []fsm.Command{c}})
	}

	if r, _ := m.View().Registry("later"); r.OldestRevision() != 1 || r.Revision() != firstAfter+2 {
		t.Errorf("the history has the revisions %d to %d, want 1 to %d", r.OldestRevision(), r.Revision(), firstAfter+2)
	}
}
