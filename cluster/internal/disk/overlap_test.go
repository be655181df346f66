package disk_test

import (
	"errors"
	"testing"
	"testing/synctest"

	"github.com/hashicorp/raft"
)

// TestWhatWaitsForAPendingWrite checks that while entry 91 is being written in the background, raft can read it, but
// each later write waits for it.
func TestWhatWaitsForAPendingWrite(t *testing.T) {
	configuration := []*raft.Log{{Index: 92, Term: 1, Type: raft.LogConfiguration}}
	for name, call := range map[string]func(raft.LogStore, raft.StableStore) error{
		"a command":       func(l raft.LogStore, _ raft.StableStore) error { return l.StoreLogs(entries(92, 92, 1)) },
		"a configuration": func(l raft.LogStore, _ raft.StableStore) error { return l.StoreLogs(configuration) },
		"a compaction":    func(l raft.LogStore, _ raft.StableStore) error { return l.DeleteRange(1, 90) },
		"a term":          func(_ raft.LogStore, s raft.StableStore) error { return s.SetUint64([]byte("CurrentTerm"), 2) },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				m := newMemory(90, 80) // the indexes of two snapshots
				d := mustNew(t, m.storage())
				log := d.RaftLog(d, func() bool { return true }) // commands are written in the background
				if err := d.StoreLogs(entries(1, 90, 1)); err != nil {
					t.Fatal(err)
				}
				stalled := make(chan struct{})
				m.onStore = func() { <-stalled }
				var entry raft.Log
				if err := log.StoreLogs(entries(91, 91, 1)); err != nil || log.GetLog(91, &entry) != nil || entry.Index != 91 {
					t.Errorf("entry 91 reads as %+v, %v", entry, err)
				}
				done := make(chan error, 1)
				go func() { done <- call(log, d.RaftStable()) }()
				synctest.Wait()
				if len(done) > 0 {
					t.Error("it did not wait")
				}
				close(stalled)
				if err := <-done; err != nil || d.AwaitLog() != nil {
					t.Fatal(err, d.Err())
				}
				if first, _ := m.FirstIndex(); first > 81 {
					t.Errorf("the log begins at %d, but the older snapshot needs 81", first)
				}
			})
		})
	}
}

// TestOnlyCommandsOverlap checks that a leader's append returns before it is durable only if all its
// entries are commands. A change of members can leave a sole voter, which commits at once.
func TestOnlyCommandsOverlap(t *testing.T) {
	for name, test := range map[string]struct {
		second    raft.LogType // the first entry is a command
		wantEarly bool
	}{
		"two commands":        {second: raft.LogCommand, wantEarly: true},
		"a change of members": {second: raft.LogConfiguration},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				m := newMemory()
				d := mustNew(t, m.storage())
				m.onStore = func() { <-t.Context().Done() }
				batch := entries(1, 2, 1)
				batch[1].Type = test.second

				done := make(chan error, 1)
				go func() { done <- d.RaftLog(d, func() bool { return true }).StoreLogs(batch) }()
				synctest.Wait()

				if early := len(done) > 0; early != test.wantEarly {
					t.Errorf("the append returned before it was durable: %t, want %t", early, test.wantEarly)
				}
			})
		})
	}
}

// refusingLog rejects appends without passing them on to the disk.
type refusingLog struct{ raft.LogStore }

func (refusingLog) StoreLogs([]*raft.Log) error { return errors.New("refused") }

// TestBackgroundErrorIsFatal checks that any error of a background write fails the disk, and reaches
// the caller that waits for the entry. Raft already believes that the entry is durable.
func TestBackgroundErrorIsFatal(t *testing.T) {
	d := mustNew(t, newMemory().storage())
	log := d.RaftLog(refusingLog{d}, func() bool { return true })
	if err := log.StoreLogs(entries(1, 1, 1)); err != nil {
		t.Fatal(err)
	}
	wantFailed(t, d.AwaitEntry(1), "storing log entry 1", "refused")
}
