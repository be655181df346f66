package fsm

import (
	"bytes"
	"slices"
	"testing"
)

// backUpAndRestore writes the state of a machine, and restores it.
func backUpAndRestore(t *testing.T, m *Machine) *Machine {
	t.Helper()
	var backup bytes.Buffer
	if _, err := m.View().WriteTo(&backup); err != nil {
		t.Fatal(err)
	}
	restored, err := Restore(&backup)
	if err != nil || restored.StateHash() != m.StateHash() {
		t.Fatalf("the copy has another state: %v", err)
	}
	return restored
}

// applyAt applies operations of the registry "main" at a time, and returns the result of the last one.
func applyAt(t *testing.T, m *Machine, stamp int64, ops ...Op) (last Result) {
	t.Helper()
	for _, op := range ops {
		c := Command{Op: op}
		if op.kind().spec().target != onCluster {
			c.Registry = "main"
		}
		if last = m.Apply(m.index+1, Entry{Stamp: stamp, Commands: []Command{c}})[0]; last.Refusal != nil {
			t.Fatalf("%+v: %+v", op, last.Refusal)
		}
	}
	return last
}

// TestSetHistoryKeep checks that a restored machine can change history-keep without losing the versions of its ended
// reservations.
func TestSetHistoryKeep(t *testing.T) {
	bump := Bump{EntityID: "app", Scope: Minor}
	for _, c := range []struct{ before, keep uint64 }{{0, 1}, {1, 1_000_000}, {1, 5}} {
		m, keep := New(), c.keep

		// Make seven revisions, of which 2 and 4 are reservations.
		applyAt(t, m, 1, Genesis{ClusterID: "c1", RegistryID: "main", HistoryKeep: c.before}, Upgrade{MaxLevel}, Put{Entity: *bareEntity("app")},
			Reserve{Bump: bump}, Commit{Reservation: 2}, Reserve{Bump: bump}, Abandon{Reservation: 4, Reuse: true}, bump, bump)
		m = backUpAndRestore(t, m)

		// 0 means to keep everything, which is refused once transactions have been dropped.
		if err := m.SetHistoryKeep(0); (err != nil) != (c.before > 0) {
			t.Errorf("going from %d to 0: %v", c.before, err)
		}
		if err := m.SetHistoryKeep(keep); err != nil {
			t.Fatal(err)
		}
		m = backUpAndRestore(t, m)

		// In each case, either the old or the new setting is 1, so only revision 7 is left.
		r, _ := m.View().Registry("main")
		if r.OldestRevision() != 7 || m.View().Cluster().HistoryKeep != keep {
			t.Errorf("with %d, the history begins at %d", keep, r.OldestRevision())
		}
		for _, number := range []uint64{2, 4} {
			if reserve, err := r.reserveOf(r.registry.holds.reservation(number)); err != nil || len(reserve.Reserved) != 1 {
				t.Errorf("with %d, reservation %d has %+v and %v", keep, number, reserve, err)
			}
		}

		// The state still survives a snapshot after another bump.
		applyAt(t, m, 2, bump)
		backUpAndRestore(t, m)
	}
}

// TestSetHistoryKeepKeepsTheLedger checks that trimming the history of a restored machine loses no version and no ref. A backup of
// plain bumps has no ledger, so the history is the only record of their versions.
func TestSetHistoryKeepKeepsTheLedger(t *testing.T) {
	const bumps = 20
	m := New()
	applyAt(t, m, 1, Genesis{ClusterID: "c1", RegistryID: "main"}, Upgrade{MaxLevel}, Put{Entity: *bareEntity("app")})
	for range bumps {
		applyAt(t, m, 1, Bump{EntityID: "app", Scope: Minor, Ref: "a-commit"})
	}
	versions := func(m *Machine) (all []string) {
		r, _ := m.View().Registry("main")
		for v, err := range r.Versions(VersionFilter{}) {
			if err != nil {
				t.Fatal(err)
			}
			all = append(all, v.Version+" "+v.Ref)
		}
		return all
	}
	want := versions(m)

	m = backUpAndRestore(t, m)
	m.backfillStep = 5 // so that the backfill takes several steps
	if err := m.SetHistoryKeep(2); err != nil {
		t.Fatal(err)
	}
	m = backUpAndRestore(t, m)
	applyAt(t, m, 2, Upgrade{MaxLevel})
	if got := versions(m); len(want) != bumps+1 || !slices.Equal(got, want) {
		t.Errorf("the ledger has %q, want %q", got, want)
	}
}

// TestResetClock checks that ResetClock brings timestamps and calendar versions back to the present after a clock was ten
// years ahead.
func TestResetClock(t *testing.T) {
	const in2026, in2036 = 1_780_000_000_000, 2_100_000_000_000
	nightly := *bareEntity("nightly")
	nightly.Scheme, nightly.CurrentVersion = "calver:YYYY.MICRO", "2020.0"
	next := Bump{EntityID: "nightly", Scope: Next}
	m := New()
	applyAt(t, m, in2036, Genesis{ClusterID: "c1", RegistryID: "main"}, Upgrade{MaxLevel}, Put{Entity: nightly}, next)
	m.ResetClock(in2026)

	// Revert the release of 2036, and bump again.
	got := applyAt(t, backUpAndRestore(t, m), in2026+1, Revert{Revision: 2}, next).Transaction
	if got.Timestamp != in2026+1 || got.Changes[0].NewVersion != "2026.0" {
		t.Errorf("the next bump is %+v", got)
	}
}
