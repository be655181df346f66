package cluster

import (
	"errors"
	"fmt"
	"io"
	"math"

	"github.com/hashicorp/raft"
	"github.com/tesd/tesd/cluster/internal/disk"
	"github.com/tesd/tesd/fsm"
)

// This file has the methods through which raft turns the state into a snapshot, and a snapshot into the state.

// Snapshot returns the state as it is, in O(1). It is written while later entries are applied.
func (s *stateMachine) Snapshot() (raft.FSMSnapshot, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.broken != nil {
		return nil, s.broken
	}
	return s.snapshots.begin(s.machine.View()), nil
}

// begin returns a snapshot of a view. It resets the accumulated log weight, which Release adds back if the snapshot fails.
func (s *snapshots) begin(view fsm.View) *snapshot {
	s.awaitsFile.Store(true)
	return &snapshot{view: view, owner: s, logWeight: s.logWeight.Swap(0), workWeight: s.workWeight.Swap(0), replaced: s.replaced.Load()}
}

// snapshot is a view that is written to the disk.
type snapshot struct {
	view       fsm.View
	owner      *snapshots
	logWeight  int64 // weight of the log that it replaces
	workWeight int64 // of the same log
	replaced   int64 // owner.replaced when the snapshot began
	done       bool  // written or obsolete
}

// errReplaced means that the leader sent a snapshot while this node was writing its own.
var errReplaced = errors.New("the node received a snapshot while taking one")

// Persist writes the snapshot. It discards the file if a snapshot from the leader has replaced the state meanwhile, because:
//
//   - Raft would treat this one as the newest. As the leader, it would then resend the received one
//     forever, because the log continues only from there.
//   - It would displace another snapshot that is retained.
//
// If the other one arrives while the file is being closed, the file stays until the next snapshot, and the error only keeps raft
// from using it. That is harmless: a node starts from an older snapshot only if the log covers the gap to the newest.
func (s *snapshot) Persist(sink raft.SnapshotSink) error {
	var to io.Writer = sink
	if !s.owner.lost.Load() { // throttling keeps log writes fast, but replacing a lost snapshot is urgent
		to = disk.Paced(s.owner.hurry, sink)
	}
	size, err := s.view.WriteSnapshot(to)
	if err != nil {
		return errors.Join(err, sink.Cancel())
	}
	if s.giveUpIfReplaced() {
		return errors.Join(errReplaced, sink.Cancel())
	}
	if err := sink.Close(); err != nil {
		return err
	}
	if s.giveUpIfReplaced() {
		return errReplaced
	}
	s.done = true
	s.owner.noteStored(size)
	return nil
}

// giveUpIfReplaced reports whether a snapshot from the leader has replaced the state. It then counts this one as given up.
func (s *snapshot) giveUpIfReplaced() bool {
	if s.owner.replaced.Load() == s.replaced {
		return false
	}
	s.done = true
	s.owner.givenUp.Add(1)
	return true
}

// Release restores the log weight if the snapshot was not written, so that it is retried soon.
func (s *snapshot) Release() {
	s.owner.awaitsFile.Store(false) // raft may have given up before it created the file
	if !s.done {
		s.owner.logWeight.Add(s.logWeight)
		s.owner.workWeight.Add(s.workWeight)
	}
}

// Restore replaces the state with a snapshot that the leader sent.
func (s *stateMachine) Restore(r io.ReadCloser) error {
	defer r.Close()
	counter := &io.LimitedReader{R: r, N: math.MaxInt64} // N falls by the size of the snapshot
	m, err := fsm.RestoreWith(counter, s.blocks)
	if err != nil {
		err = fmt.Errorf("restoring a snapshot: %w", err)
		if errors.Is(err, fsm.ErrNewerFormat) { // the leader would resend it forever
			s.fail(err)
		}
		return err
	}
	s.become(m, math.MaxInt64-counter.N, 0)
	return nil
}

// become installs a machine that was loaded from a snapshot of size bytes. term is that of the snapshot, or 0; see [logStart].
func (s *stateMachine) become(m *fsm.Machine, size int64, term uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.machine = m
	s.configured.Store(0)                                    // the index of a snapshot's configuration is unknown
	if index := m.View().Index(); index > s.view().Index() { // the snapshot skips entries, so ReadLog must start after it
		s.start.Store(&logStart{snapshot: index, term: term})
	}
	s.checkpoints.restart(checkpoint{index: m.View().Index(), hash: m.StateHash()})
	s.snapshots.noteInstalled(size)
	s.publish()
	s.feed.Reset(s.view())
}
