package cluster

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	"github.com/tesd/tesd/cluster/internal/disk"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/node/readiness"
)

// Snapshots bound startup time and allow log compaction. Each node takes its own, in these steps:
//
//	snapshots.startIfDue      asks raft for a snapshot once the log has grown enough
//	stateMachine.Snapshot     takes an immutable view, so that writes go on
//	snapshot.Persist          writes the view to a file (internal/disk); raft then drops old log entries
//
// If a follower needs dropped entries, raft sends it the leader's newest file (peer.Transport.InstallSnapshot). The
// follower stores the file, and raft calls stateMachine.Restore. At startup, Node.loadState loads the newest usable one.

const (
	// The default [Config.SnapshotBytes]. It keeps log replay at about a second, and snapshots from
	// writing more than the log does.
	snapshotBytes = 64 << 20

	// An early snapshot only shortens the next start, so these limit what a node spends on such snapshots.
	earlySnapshotRate = 2 << 20 // bytes per second, on average
	earlySnapshotGap  = 10 * time.Second

	// Entries retained before the older snapshot, up to trailingBytes, so that a slightly lagging
	// follower needs no snapshot.
	trailingEntries = 4096
	trailingBytes   = 32 << 20

	snapshotRetry  = 10 * time.Second // after a snapshot that could not be written
	snapshotLong   = time.Minute      // interval of warnings about a slow snapshot
	snapshotScrub  = time.Hour        // interval of reading the newest snapshot, to find damage
	lastScrubLimit = 10 * time.Second // for reading it once more before the node stops

	// Weights express replay time as bytes at 64 MiB/s. Reading an entry, which raft does three times,
	// takes about 30 µs; applying a change takes about 8 µs. A step of a release takes about 90 µs,
	// because it reads and writes many records of the ledger.
	entryWeight  = 2 << 10
	changeWeight = 512
	stepWeight   = 6 << 10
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

// weighWork returns the weight of the work that neither the size of an entry nor its changes show. Most steps of a release change
// no current version. An apply checks all of its entities, even if it changes none and its entry is compressed to almost nothing.
// A bump of a product looks up each of its pins.
func weighWork(commands []fsm.Command, results []fsm.Result) int64 {
	weight := 0
	for _, c := range commands {
		switch op := c.Op.(type) {
		case fsm.Apply:
			weight += changeWeight * len(op.Entities)
		case fsm.Bump:
			if op.Contents != nil {
				weight += changeWeight * len(*op.Contents)
			}
		}
	}
	for i := range results {
		t := results[i].Transaction
		if t != nil && t.Kind != fsm.KindBump && t.Kind != fsm.KindBatch {
			weight += stepWeight + changeWeight*(len(t.Versions())-len(t.Changes))
		}
	}
	return int64(weight)
}

// snapshots decides when a node takes a snapshot, takes one at a time, and keeps track of those that fail or get lost.
// A hung snapshot is logged and blocks only later ones; the log then grows until the node rejects writes for lack of space.
type snapshots struct {
	log          hclog.Logger
	disk         *disk.Disk
	view         func() fsm.View // the published state
	minWeight    int64           // see [Config.SnapshotBytes]
	trailingLogs uint64

	hurry          context.Context // canceled at shutdown to disable throttling
	stopThrottling func()
	taking         chan struct{} // holds a token while takeIfDue runs

	// Raft's goroutines write these fields.
	logWeight  atomic.Int64              // weight of the applied log that no snapshot covers, written or under way
	workWeight atomic.Int64              // of the same entries; it brings the next snapshot forward, but does not shorten the log
	size       atomic.Int64              // bytes of the last snapshot, taken or received
	storedAt   atomic.Pointer[time.Time] // when that snapshot was written or loaded; nil for none
	replaced   atomic.Int64              // how often a snapshot has replaced the state
	givenUp    atomic.Int64              // local snapshots that were given up because replaced had changed
	awaitsFile atomic.Bool               // raft has the view for a local snapshot, and has not yet created its file
	unwritten  atomic.Pointer[unwritten] // the last snapshot that the leader sent; nil if it was written

	lost     atomic.Bool   // the newest snapshot is gone or damaged; written by checkNewest
	failures atomic.Uint64 // of local and received snapshots, since the start

	// Only startIfDue and its goroutine use these fields.
	busy     atomic.Bool               // that goroutine is running
	failed   atomic.Pointer[time.Time] // when a local snapshot last failed; nil if none did
	warnFrom time.Time                 // when the running one began, or was last logged
}

// unwritten is a snapshot that this node received from the leader and could not write.
type unwritten struct {
	err  error
	last uint64 // the last index of the log at the time of the failure
}

func (s *snapshots) lastSize() int64      { return s.size.Load() }
func (s *snapshots) failureCount() uint64 { return s.failures.Load() }

// termOf returns the term of the stored snapshot that ends at an index, or 0 if that is unknown.
func (s *snapshots) termOf(index uint64) uint64 {
	all, _ := s.disk.Snapshots() // without the term, ReadLog only serves less
	for _, meta := range all {
		if meta.Index == index {
			return meta.Term
		}
	}
	return 0
}

// noteApplied adds an applied entry to the weight of the log.
func (s *snapshots) noteApplied(l *raft.Log, commands []fsm.Command, results []fsm.Result) {
	s.logWeight.Add(weigh(l, results))
	s.workWeight.Add(weighWork(commands, results))
}

// noteInstalled records that a snapshot of size bytes has replaced the state.
func (s *snapshots) noteInstalled(size int64) {
	s.logWeight.Store(0)
	s.workWeight.Store(0)
	s.noteStored(size)
	s.replaced.Add(1)
}

// noteStored records the size and the time of the newest snapshot.
func (s *snapshots) noteStored(size int64) {
	s.size.Store(size)
	s.storedAt.Store(new(time.Now()))
}

// noteReceived records whether a snapshot from the leader was written.
func (s *snapshots) noteReceived(err error) {
	if err == nil {
		s.unwritten.Store(nil)
		return
	}
	last, _ := s.disk.LastIndex() // it fails only if the node is about to stop
	s.unwritten.Store(&unwritten{err: err, last: last})
	s.noteFailure(err)
}

func (s *snapshots) noteFailure(err error) {
	s.failures.Add(1)
	s.log.Error("snapshot_failed", "error", err)
}

// checkNewest reports whether the newest snapshot is in place. If it is not, a new one becomes due.
func (s *snapshots) checkNewest() bool {
	err := s.disk.LostSnapshot()
	wasLost := s.lost.Swap(err != nil)
	if err != nil && !wasLost {
		s.log.Error("snapshot_lost", "error", err)
	}
	return err == nil
}

// scrub regularly reads the newest snapshot until ctx is done. The next call of checkNewest reports any damage.
func (s *snapshots) scrub(ctx context.Context) {
	for pause(ctx, snapshotScrub); ctx.Err() == nil; pause(ctx, snapshotScrub) {
		s.scrubOnce(ctx)
	}
}

// scrubOnce reads the newest snapshot. The read may hang on a bad sector, so it is abandoned when ctx is done.
func (s *snapshots) scrubOnce(ctx context.Context) {
	done := make(chan struct{})
	go func() {
		defer close(done)
		s.disk.ScrubSnapshot()
	}()
	select {
	case <-done:
	case <-ctx.Done():
	}
}

// problem returns why the node cannot catch up or restart, or "". A snapshot that could not be received stops mattering
// once the log grows: a new leader may have had the entries that the old one had compacted.
func (s *snapshots) problem() string {
	if u := s.unwritten.Load(); u != nil {
		if last, err := s.disk.LastIndex(); err == nil && last == u.last {
			return fmt.Sprintf("a snapshot that the leader sent could not be written: %v", u.err)
		}
	}
	if s.lost.Load() {
		return readiness.LostSnapshot + ", and the node may be unable to start without it; " +
			"do not stop the node until it has written a new one"
	}
	return ""
}

// claimFile reports whether the file that raft is creating is for a local snapshot rather than one from the leader. It
// returns true only once for each local snapshot.
func (s *snapshots) claimFile() bool { return s.awaitsFile.Swap(false) }

// startIfDue starts a snapshot in a goroutine of group if one is due. While one is running, it only logs an error
// after each snapshotLong.
func (s *snapshots) startIfDue(ctx context.Context, r *raft.Raft, group *sync.WaitGroup) {
	now := time.Now()
	if s.busy.Load() {
		if now.Sub(s.warnFrom) >= snapshotLong {
			s.log.Error("a snapshot is taking a long time; either it is large, or the disk has stalled", "snapshotsFailed", s.failures.Load())
			s.warnFrom = now
		}
		return
	}
	if !s.isDue() || s.failedRecently(now) {
		return
	}
	s.busy.Store(true)
	s.warnFrom = now
	group.Go(func() {
		defer s.busy.Store(false)
		if err := s.takeIfDue(ctx, r); err != nil && ctx.Err() == nil {
			s.failed.Store(new(time.Now()))
			s.noteFailure(err)
		}
	})
}

// isDue reports whether the node needs a new snapshot. Only a busy node lets the log to replay grow with the state.
func (s *snapshots) isDue() bool {
	limit := s.maxWeight()
	if s.mayBeEarly() {
		limit = s.minWeight
	}
	return s.lost.Load() || s.logWeight.Load()+s.workWeight.Load() > limit
}

// mayBeEarly reports whether the last snapshot is so old that another one stays within earlySnapshotRate.
func (s *snapshots) mayBeEarly() bool {
	last := s.storedAt.Load()
	gap := time.Duration(s.size.Load()/earlySnapshotRate) * time.Second
	return last != nil && time.Since(*last) > max(gap, earlySnapshotGap)
}

// maxWeight returns the weight at which a snapshot is due. The larger the state, the more log it takes to justify one.
func (s *snapshots) maxWeight() int64 { return max(s.minWeight, s.size.Load()) }

// beforeStop replaces a lost or damaged snapshot while the node still has the state in its memory.
func (s *snapshots) beforeStop(ctx context.Context, r *raft.Raft) error {
	reading, stopReading := context.WithTimeout(ctx, lastScrubLimit)
	defer stopReading()
	s.scrubOnce(reading)
	if s.checkNewest() {
		return nil
	}
	s.stopThrottling() // a snapshot in progress can serve as the replacement, so let it run at full speed
	ctx, cancel := context.WithTimeout(ctx, snapshotLong)
	defer cancel()
	if err := s.takeIfDue(ctx, r); err != nil {
		return fmt.Errorf("%w: replacing a lost snapshot: %w", ErrDiskFailed, err)
	}
	return nil
}

// failedRecently reports whether it is too early for a retry. It uses the monotonic clock, which cannot jump.
func (s *snapshots) failedRecently(now time.Time) bool {
	failed := s.failed.Load()
	return failed != nil && now.Sub(*failed) < snapshotRetry
}

// takeIfDue waits for a snapshot that is under way, and then takes one if that is still necessary.
func (s *snapshots) takeIfDue(ctx context.Context, r *raft.Raft) error {
	select {
	case s.taking <- struct{}{}:
		defer func() { <-s.taking }()
	case <-ctx.Done():
		return ctx.Err()
	}
	if !s.isDue() {
		return nil
	}
	return s.take(ctx, r)
}

// take takes a snapshot. It retains at least the log since the previous one, so that both stay usable.
func (s *snapshots) take(ctx context.Context, r *raft.Raft) error {
	taken, err := s.disk.Snapshots()
	if err != nil {
		return err
	}
	applied := r.AppliedIndex()
	newEntries := applied
	if len(taken) > 0 {
		newEntries -= min(taken[0].Index, applied) // the newest snapshot comes first
	}
	first, err := s.disk.FirstIndex()
	if err != nil {
		return err
	}
	previous := applied - newEntries
	log := logShape{oldEntries: previous - min(first, previous), newEntries: newEntries, newWeight: s.logWeight.Load()}
	settings := r.ReloadableConfig()
	settings.TrailingLogs = log.trailing(s.maxWeight(), s.trailingLogs)
	if err := r.ReloadConfig(settings); err != nil {
		return err
	}
	began := time.Now()
	givenUpBefore := s.givenUp.Load()
	done := make(chan error, 1)
	go func() { done <- s.write(r) }() // may hang with the disk
	select {
	case err = <-done:
	case <-ctx.Done():
		return ctx.Err()
	}
	inPlace := s.checkNewest()
	wasReplaced := s.givenUp.Load() != givenUpBefore // by a snapshot from the leader; raft does not wrap errReplaced
	switch {
	case errors.Is(err, raft.ErrNothingNewToSnapshot), wasReplaced:
		return nil
	case err != nil:
		return err
	case !inPlace: // raft retains the snapshots of the highest terms, no matter who wrote them
		return errors.New("the new snapshot was removed immediately; move any snapshots that this node did not write out of its data directory")
	}
	s.log.Info("snapshot taken", "index", applied, "bytes", s.size.Load(), "duration", time.Since(began).Milliseconds())
	return nil
}

// write asks raft to write a snapshot. Raft refuses if it has applied nothing since startup. The state then still equals
// the snapshot that the node started from, so if that snapshot was lost, write recreates it without raft.
func (s *snapshots) write(r *raft.Raft) error {
	view := s.view() // before asking raft, which may apply an entry right after its answer
	err := r.Snapshot().Error()
	if errors.Is(err, raft.ErrNothingNewToSnapshot) && s.lost.Load() {
		return s.disk.RewriteSnapshot(view)
	}
	return err
}

// A logShape describes the log before a snapshot. The old entries precede the previous snapshot, and the new ones follow it.
type logShape struct {
	oldEntries, newEntries uint64
	newWeight              int64 // as weigh counts it
}

// trailing returns how many entries to retain behind a snapshot. The result is at least one, so that raft deletes the log's tail
// only on a conflict.
//
// The log keeps all new entries, and a margin of old ones for slow followers. maxMargin caps the margin, and so does trailingBytes
// at the average weight of an entry. If the new entries weigh maxWeight, the log thus grows to twice that by the next snapshot.
//
// Snapshots often come earlier (see weighWork and isDue), but a follower or a continuous backup must not need a snapshot sooner for
// that. So the log also keeps the old entries that let it reach the same size: with new entries of 20 MiB and a maxWeight of 64 MiB,
// it keeps old ones of 88 MiB, and has 128 MiB after the next 20.
//
// Nobody knows what the old entries weigh, so there are two estimates, and the one that keeps more counts. Either they are like
// the new ones, or they weigh what the previous snapshot should have left.
func (l logShape) trailing(maxWeight int64, maxMargin uint64) uint64 {
	average := max(uint64(l.newWeight)/max(l.newEntries, 1), 1)
	margin := min(maxMargin, trailingBytes/average)
	spare := 2 * uint64(max(maxWeight-l.newWeight, 0))
	ifLikeNew := spare / average
	ifFull := l.oldEntries * spare / max(spare+uint64(l.newWeight), 1)
	return max(l.newEntries+max(margin+ifLikeNew, ifFull), 1)
}
