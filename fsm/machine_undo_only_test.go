package fsm_test

import (
	"bytes"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/tesd/tesd/fsm"
)

// finishOnly does what a restore does with an undo of some registries, and checks the invariants of the result.
func finishOnly(t *testing.T, u *fsm.Undo) (*fsm.Machine, fsm.Undone) {
	t.Helper()
	graft, err := u.Graft()
	if err != nil {
		t.Fatal(err)
	}
	var backup bytes.Buffer
	if _, err := graft.WriteTo(&backup); err != nil {
		t.Fatal(err)
	}
	m := restore(t, backup.Bytes())
	undone, err := u.Finish(m, "undone", m.View().Stamp()+1000)
	if err != nil {
		t.Fatal(err)
	}
	if err := fsm.CheckInvariants(m); err != nil {
		t.Error(err)
	}
	m = restore(t, snapshot(t, m.View()))
	m.Apply(systemEntry(m, fsm.Upgrade{Level: fsm.MaxLevel}))
	return m, undone
}

// TestUndoOnly checks that an undo of the registry shop alone keeps its undone version taken, forgets the idempotency key of that
// bump, and leaves the keys of other registries alone. The undone period includes an upgrade and the expiry of an earlier key.
func TestUndoOnly(t *testing.T) {
	for _, c := range []struct {
		level, historyKeep uint64
		deletes            bool
	}{
		{level: fsm.LedgerLevel - 1, historyKeep: 0, deletes: true},
		{level: fsm.LedgerLevel - 1, historyKeep: 3},
		{level: fsm.MaxLevel, historyKeep: 0},
		{level: fsm.MaxLevel, historyKeep: 3, deletes: true},
	} {
		t.Run(fmt.Sprintf("%+v", c), func(t *testing.T) {
			m := smallMachine(setup{historyKeep: c.historyKeep, bumps: 2})
			m.Apply(systemEntry(m, fsm.Upgrade{Level: c.level}, fsm.Put{Entity: entityAtVersion("app", "1.0.0")}))

			// This is kept: app goes to 1.1.0, and then gets enough patches to fill several blocks of history.
			m.Apply(keyedEntry(m, "early", minorOf("app")))
			for range 3000 {
				m.Apply(systemEntry(m, fsm.Bump{EntityID: "app", Scope: fsm.Patch}))
			}

			// The rest is undone in shop, where the key "late" releases 1.2.0. smallMachine has made the registry "other", with the
			// entity a.
			u := fsm.NewUndo(m, "noon")
			u.Only([]string{"shop"})
			for range 150 { // more than a day
				u.Apply(m.View().Index()+1, fsm.Entry{Stamp: m.View().Stamp() + 600_000})
			}
			u.Apply(systemEntry(m, fsm.Upgrade{Level: fsm.MaxLevel}, fsm.Upgrade{Level: fsm.MaxLevel}))
			u.Apply(keyedEntry(m, "late", minorOf("app")))
			index, other := keyedEntry(m, "other", minorOf("a"))
			other.Commands[0].Registry = "other"
			u.Apply(index, other)
			if c.deletes {
				u.Apply(systemEntry(m, fsm.DeleteRegistry{}))
			}
			end := m.View()

			m, undone := finishOnly(t, u)
			if got := fmt.Sprint(undoneNames(undone.Released), undone.Doubts); got != "[shop/app@1.2.0] []" {
				t.Errorf("got the releases and doubts %s, want only shop/app@1.2.0", got)
			}
			if got := versionOrCode(m.Apply(keyedEntry(m, "late", minorOf("app")))[0]); got != "1.3.0" {
				t.Errorf("the undone key gives %s, want 1.3.0", got)
			}
			if result := m.Apply(m.View().Index()+1, other)[0]; !result.Replayed || result.Refusal != nil {
				t.Errorf("the key of another registry gives %+v, want a replay", result)
			}
			if m.View().CheckDescent(end) == nil {
				t.Error("the result descends from the old cluster, want another history")
			}
		})
	}
}

// TestUndoOnlyDeletion checks that undoing the deletion of a registry keeps everything before it, even a bump in the same log
// entry, which has the same time. That bump takes app from 1.0.0 to 1.1.0 in revision 2. The second deletion is refused, and does
// not count.
func TestUndoOnlyDeletion(t *testing.T) {
	m := machineWithApp()
	u := fsm.NewUndo(m, "")
	u.OnlyDeletions([]string{"shop"})
	u.Apply(systemEntry(m, minorOf("app"), fsm.DeleteRegistry{}, fsm.DeleteRegistry{}))
	m, undone := finishOnly(t, u)
	r, _ := m.View().Registry("shop")
	if e, _ := r.Entity("app"); e.CurrentVersion != "1.1.0" || r.Revision() != 2 {
		t.Errorf("got %s in revision %d, want 1.1.0 in revision 2", e.CurrentVersion, r.Revision())
	}
	if len(undone.Changes) != 1 || undone.Released != nil {
		t.Errorf("got the report %+v, want only the deletion", undone)
	}
}

// TestUndoOnlyKeepsEarlierKeys checks that a deleted registry returns with its idempotency keys, except for one that another
// registry has used since. A rerun with that key gets a new version, and the report says so.
func TestUndoOnlyKeepsEarlierKeys(t *testing.T) {
	reserve := fsm.Reserve{Bump: minorOf("app")}
	m := machineWithApp()

	// The three keys get 1.1.0, 1.2.0 and 1.3.0, in the revisions 2 to 4.
	m.Apply(keyedEntry(m, "bump", minorOf("app")))
	m.Apply(keyedEntry(m, "kept", reserve))
	m.Apply(keyedEntry(m, "taken", reserve))
	u := fsm.NewUndo(m, "")
	u.OnlyDeletions([]string{"shop"})
	u.Apply(systemEntry(m, fsm.DeleteRegistry{}))
	index, other := keyedEntry(m, "taken", fsm.Put{Entity: entityAtVersion("lib", "2.0.0")})
	other.Commands[0].Registry = "other"
	u.Apply(index, other)

	m, undone := finishOnly(t, u)
	got := []string{
		versionOrCode(m.Apply(keyedEntry(m, "bump", minorOf("app")))[0]),
		versionOrCode(m.Apply(keyedEntry(m, "kept", reserve))[0]),
		versionOrCode(m.Apply(keyedEntry(m, "taken", reserve))[0]),
	}
	if fmt.Sprint(got) != "[1.1.0 1.2.0 1.4.0]" {
		t.Errorf("the reruns get %s, want 1.1.0 and 1.2.0 again, and then 1.4.0", got)
	}
	if !strings.Contains(fmt.Sprint(undone.Notes), "Reservation 4 of registry shop has lost its idempotency key") {
		t.Errorf("got the notes %q, want one about the key of reservation 4", undone.Notes)
	}
}

// TestUndoOnlyIsAnotherHistory checks that a cluster in which a deleted registry has returned does not count as a continuation of
// the old cluster, even after the registry is deleted again. Otherwise, a second restore would bring back the state before the
// first deletion.
func TestUndoOnlyIsAnotherHistory(t *testing.T) {
	old := machineWithApp()
	u := fsm.NewUndo(old, "")
	u.OnlyDeletions([]string{"shop"})
	u.Apply(systemEntry(old, fsm.DeleteRegistry{}))
	m, _ := finishOnly(t, u)
	restored := m.View()
	m.Apply(systemEntry(m, minorOf("app"), fsm.DeleteRegistry{}))
	if err := m.View().CheckDescent(old.View()); !strings.Contains(fmt.Sprint(err), "has taken registry shop back") {
		t.Errorf("comparing with the old cluster gives the error %v, want the undo", err)
	}
	if err := m.View().CheckDescent(restored); err != nil {
		t.Errorf("comparing with the restored state gives the error %v, want none", err)
	}
}

// TestUndoOnlyNeedsTheDeletion checks that the deletion of a registry can be undone only if the log has it. Neither a refused
// deletion nor one in a gap of the log will do.
func TestUndoOnlyNeedsTheDeletion(t *testing.T) {
	m := machineWithApp()
	u := fsm.NewUndo(m, "")
	u.OnlyDeletions([]string{"shop"})
	index, refused := systemEntry(m, fsm.DeleteRegistry{})
	refused.Commands[0].IfMatch = new(uint64(99)) // not the registry's revision
	u.Apply(index, refused)
	if _, err := u.Graft(); !strings.Contains(fmt.Sprint(err), "has not been deleted") {
		t.Errorf("before the deletion, got the error %v", err)
	}
	if err := u.SkipTo(machineWithApp(minorOf("app"), fsm.DeleteRegistry{})); err != nil {
		t.Fatal(err)
	}
	if _, err := u.Graft(); !strings.Contains(fmt.Sprint(err), "deleted during a gap") {
		t.Errorf("after the gap, got the error %v", err)
	}
}

// TestUndoOnlyAcrossHistoryKeep checks that a deleted registry returns with the cluster's present history-keep, if a restore has
// changed the setting since. A registry that was trimmed cannot return to a cluster that keeps everything.
func TestUndoOnlyAcrossHistoryKeep(t *testing.T) {
	undo := func(before, after uint64) *fsm.Undo {
		m := machineWithAppKeeping(before, fsm.Reserve{Bump: minorOf("app")}, fsm.Commit{Reservation: 2}, minorOf("app"), minorOf("app"))
		u := fsm.NewUndo(m, "")
		u.OnlyDeletions([]string{"shop"})
		u.Apply(systemEntry(m, fsm.DeleteRegistry{}))
		later := restore(t, snapshot(t, m.View()))
		if err := errors.Join(later.Refound("second"), later.SetHistoryKeep(after), u.SkipTo(later)); err != nil {
			t.Fatal(err)
		}
		return u
	}

	// The registry has five revisions. Keeping two leaves 4 and 5, but the reservation of revision 2 stays readable.
	m, _ := finishOnly(t, undo(keepAll, 2))
	r, _ := m.View().Registry("shop")
	if _, err := r.Reservation(2); err != nil || r.OldestRevision() != 4 {
		t.Errorf("the history begins at revision %d, and reading the reservation gives %v; want 4 and no error", r.OldestRevision(), err)
	}

	u := undo(2, keepAll)
	graft, _ := u.Graft()
	if _, err := u.Finish(restore(t, snapshot(t, graft)), "undone", 0); !strings.Contains(fmt.Sprint(err), "--history-keep is needed") {
		t.Errorf("a trimmed registry in a cluster that keeps everything gives the error %v", err)
	}
}
