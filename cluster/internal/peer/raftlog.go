package peer

import (
	"sync/atomic"

	"github.com/hashicorp/raft"
)

// An observedLog is raft's log. It tells the transport when raft has stored entries.
type observedLog struct {
	raft.LogStore
	end atomic.Pointer[logEnd] // never nil
}

// A logEnd is the index of the entry that was stored last, or 0 if none was since the node started.
// A leader always has one, because it begins its term with an entry.
type logEnd struct {
	index uint64
	moved chan struct{} // closed when the log has another end
}

// Observe lets the transport read and observe a log, and returns the store that raft must use.
// It must be called once, before raft starts.
func (t *Transport) Observe(log raft.LogStore) raft.LogStore {
	t.raftLog.LogStore = log
	t.raftLog.end.Store(&logEnd{moved: make(chan struct{})})
	return &t.raftLog
}

func (l *observedLog) StoreLog(entry *raft.Log) error { return l.StoreLogs([]*raft.Log{entry}) }

func (l *observedLog) StoreLogs(entries []*raft.Log) error {
	if err := l.LogStore.StoreLogs(entries); err != nil {
		return err
	}
	previous := l.end.Swap(&logEnd{index: entries[len(entries)-1].Index, moved: make(chan struct{})})
	close(previous.moved)
	return nil
}

// grownBeyond returns a channel that is closed once the log has an entry after an index.
func (l *observedLog) grownBeyond(index uint64) <-chan struct{} {
	if end := l.end.Load(); end.index <= index {
		return end.moved
	}
	moved := make(chan struct{})
	close(moved)
	return moved
}
