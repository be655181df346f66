package cluster

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
	"github.com/tesd/tesd/cluster/internal/disk"
	"github.com/tesd/tesd/fsm"
)

// Snapshots bound startup time and allow log compaction. Each node takes its own, in these steps:
//
//	snapshotTaker.startIfDue  asks raft for a snapshot once the log has grown enough
//	stateMachine.Snapshot     takes an immutable view, so that writes go on
//	snapshot.Persist          writes the view to a file (internal/disk); raft then drops old log entries
//
// If a follower needs dropped entries, raft sends it the leader's newest file (peer.Transport.InstallSnapshot). The
// follower stores the file, and raft calls stateMachine.Restore. At startup, Node.loadState loads the newest usable one.

const (
	// The default [Config.SnapshotBytes]. It keeps log replay at about a second, and snapshots from
	// writing more than the log does.
	snapshotBytes = 64 << 20

	// Entries retained before the older snapshot, up to trailingBytes, so that a slightly lagging
	// follower needs no snapshot.
	trailingEntries = 4096
	trailingBytes   = 32 << 20

	snapshotRetry = 10 * time.Second // after a snapshot that could not be written
	snapshotLong  = time.Minute      // interval of warnings about a slow snapshot

	// Weights express replay time as bytes at 64 MiB/s. Reading an entry, which raft does three times,
	// takes about 30 µs; applying a change takes about 8 µs.
	entryWeight  = 2 << 10
	changeWeight = 512
)

// weigh returns the weight of a log entry. Every command counts as at least one change.
func weigh(l *raft.Log, results []fsm.Result) int64 {
	changes := 0
	for i := range results {
		if t := results[i].Transaction; t != nil && !results[i].Replayed {
			changes += len(t.Changes)
		} else {
			changes++
		}
	}
	return int64(len(l.Data)) + entryWeight + changeWeight*int64(changes)
}

// snapshotState is what the state machine knows about snapshots.
type snapshotState struct {
	logged   atomic.Int64 // weight of the log that was applied since the last snapshot began
	size     atomic.Int64 // bytes of the last snapshot, taken or received
	replaced atomic.Int64 // how often a snapshot replaced the state
	givenUp  atomic.Int64 // snapshots that were given up because another one replaced the state
	lost     atomic.Bool  // the newest snapshot is no longer on the disk
	awaited  atomic.Bool  // raft has the view for a local snapshot, and has not yet created its file

	hurry      context.Context // canceled at shutdown to disable throttling
	stopPauses func()
}

// claimFile reports whether a local snapshot waits for the file that raft creates. It returns true once for each snapshot.
func (s *snapshotState) claimFile() bool { return s.awaited.Swap(false) }

// Snapshot returns the state as it is, in O(1). It is written while later entries are applied.
func (s *stateMachine) Snapshot() (raft.FSMSnapshot, error) {
	if s.broken != nil {
		return nil, s.broken
	}
	state := &s.snapshots
	state.awaited.Store(true)
	return &snapshot{view: s.machine.View(), state: state, logged: state.logged.Swap(0), replaced: state.replaced.Load()}, nil
}

// snapshot is a view that is written to the disk.
type snapshot struct {
	view     fsm.View
	state    *snapshotState
	logged   int64 // weight of the log that it replaces
	replaced int64 // as it was when the snapshot began
	done     bool  // written or obsolete
}

// errReplaced means that the leader sent a snapshot while this node was writing its own.
var errReplaced = errors.New("the node received a snapshot while taking one")

// Persist writes the snapshot. It discards the file if a snapshot from the leader has replaced the state meanwhile, because:
//
//   - Raft would treat this one as the newest. As the leader, it would then resend the received one
//     forever, because the log continues only from there.
//   - It would displace another snapshot that is retained.
//
// If the other one arrives while the file is closed, the file stays until the next snapshot, and the error only keeps raft
// from using it. That is harmless: a node starts from an older snapshot only if the log covers the gap to the newest.
func (s *snapshot) Persist(sink raft.SnapshotSink) error {
	var to io.Writer = sink
	if !s.state.lost.Load() { // pauses leave the disk to the log, but a lost snapshot is urgent
		to = disk.Paced(s.state.hurry, sink)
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
	s.state.size.Store(size)
	return nil
}

// giveUpIfReplaced reports whether a snapshot from the leader has replaced the state. It then counts this one as given up.
func (s *snapshot) giveUpIfReplaced() bool {
	if s.state.replaced.Load() == s.replaced {
		return false
	}
	s.done = true
	s.state.givenUp.Add(1)
	return true
}

// Release restores the log weight if the snapshot was not written, so that it is retried soon.
func (s *snapshot) Release() {
	s.state.awaited.Store(false) // raft may have given up before it created the file
	if !s.done {
		s.state.logged.Add(s.logged)
	}
}

// snapshotTaker takes one snapshot at a time, and counts and retries failures. A hung snapshot is logged
// and blocks only later ones; the log then grows until the node rejects writes for lack of space.
type snapshotTaker struct {
	node      *Node
	consensus *consensus

	group  *sync.WaitGroup           // of the node's goroutines
	busy   atomic.Bool               // a snapshot is being taken
	failed atomic.Pointer[time.Time] // when the last one failed; nil if it did not
	began  time.Time                 // when it began, or was logged last; only startIfDue uses it
}

// startIfDue starts a snapshot in the background if one is due.
func (t *snapshotTaker) startIfDue(ctx context.Context) {
	n, now := t.node, time.Now()
	if t.busy.Load() {
		if now.Sub(t.began) >= snapshotLong {
			n.log.Error("a snapshot is not done yet; it is large, or its disk hangs", "snapshotsFailed", n.snapshotsFailed.Load())
			t.began = now
		}
		return
	}
	if !t.isDue() || t.failedRecently(now) {
		return
	}
	t.busy.Store(true)
	t.began = now
	t.group.Go(func() {
		defer t.busy.Store(false)
		if err := t.take(ctx); err != nil && ctx.Err() == nil {
			n.snapshotsFailed.Add(1)
			now := time.Now()
			t.failed.Store(&now)
			n.log.Error("snapshot_failed", "error", err)
		}
	})
}

// isDue reports whether the node needs a new snapshot. The larger the state, the more log it takes to justify one.
func (t *snapshotTaker) isDue() bool {
	state := &t.node.state.snapshots
	return state.lost.Load() || state.logged.Load() > max(t.node.cfg.SnapshotBytes, state.size.Load())
}

// beforeStop replaces a lost snapshot while the node still has the state in its memory.
func (t *snapshotTaker) beforeStop() error {
	if t.node.checkSnapshot() {
		return nil
	}
	ctx, cancel := context.WithTimeout(t.node.failed, snapshotLong)
	defer cancel()
	if err := t.take(ctx); err != nil {
		return fmt.Errorf("%w: replacing a lost snapshot: %w", ErrDiskFailed, err)
	}
	return nil
}

// failedRecently reports whether it is too early for a retry. It uses the monotonic clock, which cannot jump.
func (t *snapshotTaker) failedRecently(now time.Time) bool {
	failed := t.failed.Load()
	return failed != nil && now.Sub(*failed) < snapshotRetry
}

// take takes a snapshot. It retains the log since the previous one, so that both stay usable.
func (t *snapshotTaker) take(ctx context.Context) error {
	r, state := t.consensus.raft, &t.node.state.snapshots
	taken, err := t.node.disk.Snapshots()
	if err != nil {
		return err
	}
	applied := r.AppliedIndex()
	newEntries := applied
	if len(taken) > 0 {
		newEntries -= min(taken[0].Index, applied) // the newest snapshot comes first
	}
	settings := r.ReloadableConfig()
	settings.TrailingLogs = trailing(newEntries, state.logged.Load(), t.node.cfg.TrailingLogs)
	if err := r.ReloadConfig(settings); err != nil {
		return err
	}
	began := time.Now()
	givenUpBefore := state.givenUp.Load()
	done := make(chan error, 1)
	go func() { done <- t.write() }() // may hang with the disk
	select {
	case err = <-done:
	case <-ctx.Done():
		return ctx.Err()
	}
	inPlace := t.node.checkSnapshot()
	wasReplaced := state.givenUp.Load() != givenUpBefore // raft does not return errReplaced
	switch {
	case errors.Is(err, raft.ErrNothingNewToSnapshot), wasReplaced:
		return nil
	case err != nil:
		return err
	case !inPlace: // raft retains the snapshots of the highest terms, whoever has written them
		return errors.New("the new snapshot was removed at once; move away the snapshots that this node has not written")
	}
	t.node.log.Info("snapshot taken", "index", applied, "bytes", state.size.Load(), "duration", time.Since(began).Milliseconds())
	return nil
}

// write has raft write a snapshot. If raft has applied nothing yet, the state is still that of the snapshot from which the
// node has started, so write can replace that one.
func (t *snapshotTaker) write() error {
	view := t.node.state.view() // before asking raft, which may apply an entry right after its answer
	err := t.consensus.raft.Snapshot().Error()
	if errors.Is(err, raft.ErrNothingNewToSnapshot) && t.node.state.snapshots.lost.Load() {
		return t.node.disk.RewriteSnapshot(view)
	}
	return err
}

// trailing returns how many entries to retain behind a snapshot: those since the previous one, plus a
// margin. It is at least one, so that raft deletes the log's tail only on a conflict.
func trailing(entries uint64, weight int64, more uint64) uint64 {
	average := max(uint64(weight)/max(entries, 1), 1)
	return max(entries+min(more, trailingBytes/average), 1)
}

// Restore replaces the state with a snapshot that the leader has sent.
func (s *stateMachine) Restore(r io.ReadCloser) error {
	defer r.Close()
	counter := &io.LimitedReader{R: r, N: math.MaxInt64} // N falls by the size of the snapshot
	m, err := fsm.Restore(counter)
	if err != nil {
		err = fmt.Errorf("restoring a snapshot: %w", err)
		if errors.Is(err, fsm.ErrNewerFormat) { // the leader would resend it forever
			s.fail(err)
		}
		return err
	}
	s.become(m, math.MaxInt64-counter.N)
	return nil
}

// become installs a machine that was loaded from a snapshot of size bytes.
func (s *stateMachine) become(m *fsm.Machine, size int64) {
	s.machine = m
	s.configured.Store(0)
	s.marks.restart(mark{m.View().Index(), m.StateHash()})
	s.snapshots.logged.Store(0)
	s.snapshots.size.Store(size)
	s.snapshots.replaced.Add(1)
	if s.publish() {
		s.feed.Reset(s.view())
	}
}
