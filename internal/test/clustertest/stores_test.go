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

// archivedNode returns a node that does not run, with entries 1 to 3 of term 1 in its log.
func archivedNode(t *testing.T, a *Archive) *Node {
	t.Helper()
	n := &Node{ID: "n1"}
	n.Wipe()
	a.Keep(n)
	for i := range uint64(3) {
		write(t, n, i+1, 1)
	}
	return n
}

func write(t *testing.T, n *Node, index, term uint64) {
	t.Helper()
	if err := n.Log.StoreLogs([]*raft.Log{{Index: index, Term: term}}); err != nil {
		t.Fatal(err)
	}
}

// begin begins a snapshot as a leader sends it.
func begin(t *testing.T, s raft.SnapshotStore, index, term uint64) raft.SnapshotSink {
	t.Helper()
	_, transport := raft.NewInmemTransport("")
	sink, err := s.Create(raft.SnapshotVersionMax, index, term, raft.Configuration{}, 1, transport)
	if err != nil {
		t.Fatal(err)
	}
	return sink
}

// TestArchiveFollowsSnapshots: behind a snapshot that a leader sent, the log begins anew. One that breaks off changes
// nothing.
func TestArchiveFollowsSnapshots(t *testing.T) {
	a := NewArchive()
	n := archivedNode(t, a)
	if err := begin(t, n.Snapshots, 9, 2).Cancel(); err != nil {
		t.Fatal(err)
	}
	write(t, n, 4, 2)
	sink := begin(t, n.Snapshots, 9, 2)
	for range 2 {
		if err := sink.Close(); err != nil {
			t.Fatal(err)
		}
	}
	write(t, n, 10, 2)
	if taken, given := a.Snapshots(); taken != 0 || given != 1 || len(a.faults) > 0 {
		t.Errorf("%d snapshots taken and %d given, want 0 and 1; faults %v", taken, given, a.faults)
	}
	write(t, n, 5, 2)
	if len(a.faults) != 1 || !strings.Contains(a.faults[0].Error(), "n1 wrote log entry 5 of term 2 behind none") {
		t.Errorf("the archive finds %v", a.faults)
	}
}

// TestArchiveFindsLogsThatDoNotMatch: an entry of one index and term has one content and one predecessor.
func TestArchiveFindsLogsThatDoNotMatch(t *testing.T) {
	a := NewArchive()
	n, other := archivedNode(t, a), archivedNode(t, a)
	write(t, n, 4, 3)
	write(t, other, 3, 2)
	write(t, other, 4, 3)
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
	n := archivedNode(t, NewArchive())
	l := newLife(n)
	sink := begin(t, l, 9, 2)
	l.end()
	if err := sink.Close(); !errors.Is(err, errDead) {
		t.Errorf("finishing it: %v", err)
	}
	if all, err := n.Snapshots.List(); err != nil || len(all) > 0 {
		t.Errorf("there are %d snapshots, %v", len(all), err)
	}
}
