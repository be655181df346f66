package clustertest

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/hashicorp/raft"
	"github.com/tesd/tesd/fsm"
)

// nodeWithThreeEntries returns a node that does not run, with entries 1 to 3 of term 1 in its log.
func nodeWithThreeEntries(t *testing.T, a *Archive) *Node {
	t.Helper()
	n := &Node{ID: "n1"}
	n.Wipe()
	a.Keep(n)
	for i := range uint64(3) {
		writeEntry(t, n, position{index: i + 1, term: 1})
	}
	return n
}

// A position identifies an entry of the log.
type position struct{ index, term uint64 }

func writeEntry(t *testing.T, n *Node, at position) {
	t.Helper()
	if err := n.Log.StoreLogs([]*raft.Log{{Index: at.index, Term: at.term}}); err != nil {
		t.Fatal(err)
	}
}

// beginSnapshot begins a snapshot as a leader sends it.
func beginSnapshot(t *testing.T, s raft.SnapshotStore, at position) raft.SnapshotSink {
	t.Helper()
	_, transport := raft.NewInmemTransport("")
	sink, err := s.Create(raft.SnapshotVersionMax, at.index, at.term, raft.Configuration{}, 1, transport)
	if err != nil {
		t.Fatal(err)
	}
	return sink
}

// TestArchiveFollowsSnapshots checks that the archive, which audits the logs of a test cluster, expects a log to continue after a
// snapshot from the leader. A canceled snapshot changes nothing, and one that is closed twice counts once.
func TestArchiveFollowsSnapshots(t *testing.T) {
	a := NewArchive()
	n := nodeWithThreeEntries(t, a)
	if err := beginSnapshot(t, n.Snapshots, position{index: 9, term: 2}).Cancel(); err != nil {
		t.Fatal(err)
	}
	writeEntry(t, n, position{index: 4, term: 2})
	sink := beginSnapshot(t, n.Snapshots, position{index: 9, term: 2})
	for range 2 {
		if err := sink.Close(); err != nil {
			t.Fatal(err)
		}
	}
	writeEntry(t, n, position{index: 10, term: 2})
	if taken, given := a.Snapshots(); taken != 0 || given != 1 || len(a.faults) > 0 {
		t.Errorf("%d snapshots taken and %d given, want 0 and 1; faults %v", taken, given, a.faults)
	}
	// The snapshot has replaced entry 4, so entry 5 has no predecessor.
	writeEntry(t, n, position{index: 5, term: 2})
	if len(a.faults) != 1 || !strings.Contains(a.faults[0].Error(), "n1 wrote log entry 5 of term 2 behind none") {
		t.Errorf("the archive finds %v", a.faults)
	}
}

// TestArchiveFindsLogsThatDoNotMatch checks that the archive reports two entries with the same index and term if they differ in
// their predecessor or their content. Both nodes start with the entries 1 to 3 of term 1.
func TestArchiveFindsLogsThatDoNotMatch(t *testing.T) {
	a := NewArchive()
	n, other := nodeWithThreeEntries(t, a), nodeWithThreeEntries(t, a)
	writeEntry(t, n, position{index: 4, term: 3})
	writeEntry(t, other, position{index: 3, term: 2})
	writeEntry(t, other, position{index: 4, term: 3})
	if err := n.Log.StoreLogs([]*raft.Log{{Index: 4, Term: 3, Data: []byte("x")}}); err != nil {
		t.Fatal(err)
	}
	if len(a.faults) != 2 || !strings.Contains(a.faults[0].Error(), "behind one of term 2; it was written behind one of term 1") ||
		!strings.Contains(a.faults[1].Error(), "n1 wrote another log entry 4 of term 3") {
		t.Errorf("the archive finds %v", a.faults)
	}
}

// TestWriteThatHangsOverAStart checks that in a simulated node, a write that hangs until after a restart does not reach
// the log of the new process.
func TestWriteThatHangsOverAStart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := New(t, 1, nil)
		n := c.Leader()
		last := n.View().Index()
		var stalled atomic.Bool
		stalled.Store(true)
		resume := n.Disk.Hang(func(what string) bool { return what == "log" && stalled.Load() })
		ctx, cancel := context.WithCancel(t.Context())
		go n.Propose(ctx, fsm.Command{Registry: Registry, Actor: "a", Op: fsm.Bump{}})
		synctest.Wait()
		stalled.Store(false) // for other writes
		cancel()
		c.Stop(n)
		c.Start(n)
		c.Leader()
		resume()
		synctest.Wait()
		var next raft.Log
		if err := n.Store.GetLog(last+1, &next); err != nil {
			t.Fatal(err)
		}
		if next.Type == raft.LogCommand {
			t.Errorf("log entry %d is the one that hung", next.Index)
		}
	})
}

// TestSnapshotOfADeadProcess checks that a simulated process cannot finish a snapshot after it has ended.
func TestSnapshotOfADeadProcess(t *testing.T) {
	n := nodeWithThreeEntries(t, NewArchive())
	l := newLife(n)
	sink := beginSnapshot(t, l, position{index: 9, term: 2})
	l.end()
	if err := sink.Close(); !errors.Is(err, errDead) {
		t.Errorf("finishing it: %v", err)
	}
	if all, err := n.Snapshots.List(); err != nil || len(all) > 0 {
		t.Errorf("there are %d snapshots, %v", len(all), err)
	}
}
