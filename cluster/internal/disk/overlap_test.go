package disk_test

import (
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
