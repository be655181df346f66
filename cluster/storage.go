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
	required := disk.RequiredSpace(n.snapshots.lastSize())
	n.metrics.free.Set(float64(free))
	n.metrics.required.Set(float64(required))
	n.health.noteFreeSpace(free, required)
}

// slowWrites measures disk writes, and logs those slow enough to endanger the leader's lease.
type slowWrites struct {
	log     hclog.Logger
	metrics *metrics
	lease   time.Duration // see [Timing.LeaderLease]

	mu     sync.Mutex
	logged time.Time // the last time
	count  int       // since then
}

// note is called after each write. It logs at most once a minute.
func (s *slowWrites) note(operation fmt.Stringer, took time.Duration) {
	s.metrics.written(took)
	if took < s.lease/2 { // warn well before a write costs the lease
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.count++
	if now := time.Now(); s.logged.IsZero() || now.Sub(s.logged) >= time.Minute {
		s.log.Warn("slow_write", "operation", operation.String(), "duration", took.Milliseconds(),
			"lease", s.lease.Milliseconds(), "slowWrites", s.count,
			"advice", "a leader steps down when its followers' writes take longer than its lease; "+
				"give this node a faster disk, or raise --election-timeout on all nodes")
		s.logged, s.count = now, 0
	}
}
