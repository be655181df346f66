package cluster

import (
	"fmt"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/tesd/tesd/cluster/internal/disk"
	"github.com/tesd/tesd/fsm"
)

// ErrDiskFailed means that the node stopped after an I/O error, a hung disk or a checksum mismatch. It is
// wrapped with the file, the operation and the log index.
var ErrDiskFailed = disk.ErrFailed

// Storage holds a node's durable raft stores: Log, Stable and Snapshots. [OpenDir] opens them on disk;
// tests use in-memory stores.
type Storage disk.Storage

// OpenDir opens and locks a data directory, creating it if needed. The files are private to their owner,
// because they may contain the signing key. Corruption returns [ErrDiskFailed].
func OpenDir(dir string, logger hclog.Logger) (*Storage, error) {
	s, err := disk.OpenDir(dir, logger)
	return (*Storage)(s), err
}

// IsDataDir reports whether a node has used dir, or a backup was restored into it.
func IsDataDir(dir string) bool { return disk.IsDataDir(dir) }

// Salvage reads the state from a stopped node's data directory, for recovery after a permanent loss of
// quorum. The state may lack committed entries or include uncommitted ones. Salvage returns
// [ErrDiskFailed] for a directory that a node would refuse to start from.
func Salvage(dir string, logger hclog.Logger) (fsm.View, error) { return disk.Salvage(dir, logger) }

// minFree is the free space that writes require, on top of two snapshots. The log file grows in 16 MiB
// steps, and a follower cannot reject what the leader sends.
const minFree = 32 << 20

// checkSpace disables writes while the disk is nearly full, so that it does not fill up mid-write.
func (n *Node) checkSpace() {
	if n.cfg.Storage.Free == nil {
		return
	}
	free, err := n.cfg.Storage.Free()
	if err != nil {
		n.log.Error("cannot determine the free disk space", "error", err)
		return
	}
	required := minFree + 2*uint64(n.state.snapshots.size.Load())
	n.diskFree.Store(free)
	n.metrics.free.Set(float64(free))
	n.metrics.required.Set(float64(required))
	full := free < required
	if n.full.Swap(full) == full {
		return
	}
	if full {
		n.log.Error("storage_full", "freeBytes", free)
	} else {
		n.log.Info("storage_free", "freeBytes", free)
	}
}

// slowWrites measures disk writes, and logs those slow enough to endanger the leader's lease.
type slowWrites struct {
	node *Node

	mu     sync.Mutex
	logged time.Time // the last time
	count  int       // since then
}

// note is called after each write.
func (s *slowWrites) note(operation fmt.Stringer, took time.Duration) {
	s.node.metrics.written(took)
	lease := s.node.cfg.Timing.LeaderLease
	if took < lease/2 {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.count++
	if now := time.Now(); s.logged.IsZero() || now.Sub(s.logged) >= time.Minute {
		s.node.log.Warn("slow_write", "operation", operation.String(), "duration", took.Milliseconds(), "lease", lease.Milliseconds(), "slowWrites", s.count,
			"advice", "a leader is deposed when writes take longer than its lease: give the node a faster disk, or all nodes a longer --election-timeout")
		s.logged, s.count = now, 0
	}
}

// unwritten is a snapshot that this node received from the leader and could not write.
type unwritten struct {
	err  error
	last uint64 // index of the log then
}

// snapshotReceived notes whether a snapshot from the leader was written.
func (n *Node) snapshotReceived(err error) {
	if err == nil {
		n.unwritten.Store(nil)
		return
	}
	last, _ := n.disk.LastIndex() // it fails only if the node is about to stop
	n.unwritten.Store(&unwritten{err, last})
	n.snapshotsFailed.Add(1)
	n.log.Error("snapshot_failed", "error", err)
}

// storageProblem returns why this node cannot write or restart, or "". A failed snapshot stops mattering once the
// log grows: a new leader may have had the entries that the old one had compacted.
func (n *Node) storageProblem() string {
	if u := n.unwritten.Load(); u != nil {
		if last, err := n.disk.LastIndex(); err == nil && last == u.last {
			return fmt.Sprintf("a snapshot that the leader sent could not be written: %v", u.err)
		}
	}
	if n.state.snapshots.lost.Load() {
		return lostSnapshotProblem
	}
	return n.spaceProblem()
}

// spaceProblem returns a message if the disk is nearly full, or "".
func (n *Node) spaceProblem() string {
	if n.full.Load() {
		return ErrStorageFull.Error() + ": free some space to resume writes"
	}
	return ""
}
