package cluster

import (
	"fmt"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/tesd/tesd/cluster/internal/disk"
	"github.com/tesd/tesd/fsm"
)

// ErrDiskFailed says that the disk of a node returned an error, hung, or returned something else
// than was written. The error that wraps it names the file, the operation and the index. The node
// does not go on with such a disk.
var ErrDiskFailed = disk.ErrFailed

// Storage is where a node keeps what must outlive its process: Log, Stable and Snapshots, which are
// stores of the raft library. [OpenDir] opens those of a data directory; tests bring stores in
// memory.
type Storage disk.Storage

// OpenDir opens a data directory, and makes it if needed. A second process that opens it fails.
// Only the owner can read the files, because they may hold the signing key. Damaged files are
// [ErrDiskFailed].
func OpenDir(dir string, logger hclog.Logger) (*Storage, error) {
	s, err := disk.OpenDir(dir, logger)
	return (*Storage)(s), err
}

// IsDataDir reports whether a node has used dir, or a backup was restored into it.
func IsDataDir(dir string) bool { return disk.IsDataDir(dir) }

// Salvage reads the state in the data directory of a node that does not run, for a backup when the
// majority of a cluster is gone for good. It returns all that has reached the disk of the node: it
// lacks what the node had not received yet, and may have entries at the end that the cluster had
// not committed. It refuses with [ErrDiskFailed] what a node would not start from.
func Salvage(dir string, logger hclog.Logger) (fsm.View, error) { return disk.Salvage(dir, logger) }

// minFree is how much of the disk must be free, besides room for two snapshots, for a node to take
// writes. The file of the log grows by 16 MiB at a time, and a follower cannot refuse what the
// leader sends.
const minFree = 32 << 20

// checkSpace finds out whether the disk is nearly full. Then the node takes no writes, so that the
// disk does not become full during a write.
func (n *Node) checkSpace() {
	if n.cfg.Storage.Free == nil {
		return
	}
	free, err := n.cfg.Storage.Free()
	if err != nil {
		n.log.Error("asking for the free space of the disk failed", "error", err)
		return
	}
	required := minFree + 2*uint64(n.state.snapshots.size.Load())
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

// slowWrites measures writes, and logs those that take so long that the heartbeats behind them may come too late.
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

// storageProblem says why this node cannot write what it must; "" if it can. A snapshot that could
// not be written is not needed any more once the log grows: the next leader may have had the
// entries that the last one had compacted.
func (n *Node) storageProblem() string {
	if u := n.unwritten.Load(); u != nil {
		if last, err := n.disk.LastIndex(); err == nil && last == u.last {
			return fmt.Sprintf("a snapshot that the leader sent could not be written: %v", u.err)
		}
	}
	return n.spaceProblem()
}

// spaceProblem says that the disk is nearly full; "" if it is not.
func (n *Node) spaceProblem() string {
	if n.full.Load() {
		return ErrStorageFull.Error() + ": make room, and it takes writes again"
	}
	return ""
}
