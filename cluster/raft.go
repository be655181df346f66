package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"reflect"
	"sync"
	"time"

	"github.com/hashicorp/raft"
	"github.com/tesd/tesd/cluster/internal/peer"
)

const (
	// followerRetry is how long a leader polls a dead follower before falling back to raft's backoff.
	followerRetry = time.Minute

	cachedEntries = 128 // of the log, in memory; they hold many commands
)

// raftConfig returns the settings of raft. Decision 0002 gives the reasons.
func (n *Node) raftConfig(id raft.ServerID, leads chan<- bool) *raft.Config {
	cfg := raft.DefaultConfig()
	cfg.LocalID = id
	cfg.Logger = newRaftLog(n.log.Named("raft"))
	cfg.HeartbeatTimeout = n.cfg.Timing.Heartbeat
	cfg.ElectionTimeout = n.cfg.Timing.Heartbeat
	cfg.LeaderLeaseTimeout = n.cfg.Timing.LeaderLease
	cfg.CommitTimeout = n.cfg.Timing.Commit
	cfg.NotifyCh = leads
	cfg.MaxAppendEntries = 16           // an entry may have 256 KiB and more, and all of a message must arrive in time
	cfg.ShutdownOnRemove = false        // a removed node stays up and says so
	cfg.NoSnapshotRestoreOnStart = true // loadState has done it
	cfg.NoLegacyTelemetry = true
	// The node triggers snapshots by size, because an entry may hold one command or a thousand.
	cfg.SnapshotThreshold = math.MaxUint64
	cfg.SnapshotInterval = time.Hour
	cfg.TrailingLogs = n.cfg.TrailingLogs
	return cfg
}

// startRaft loads the state and starts raft. An initial voter with an empty log writes the first
// configuration; an added node receives its log from the leader.
func (n *Node) startRaft(voters []instance, leads chan<- bool) (*consensus, error) {
	if err := n.loadState(); err != nil {
		return nil, err
	}
	log := raft.LogStore(n.disk)
	if n.cfg.aboveDisk != nil {
		log = n.cfg.aboveDisk(log)
	}
	cache, err := raft.NewLogCache(cachedEntries, log)
	if err != nil {
		return nil, fmt.Errorf("caching the log: %w", err)
	}
	cfg := n.raftConfig(n.port.ID(), leads)
	transport := peer.NewTransport(n.port, cmp.Or(n.cfg.followerRetry, followerRetry), max(n.cfg.rpcsInFlight, 1), newRaftLog(n.log.Named("raft.transport")))
	var r *raft.Raft
	err = errors.New("raft did not start")
	done := make(chan struct{})
	go func() { // calls runtime.Goexit if the disk fails
		defer close(done)
		if len(voters) > 0 {
			if err = n.disk.Bootstrap(configuration(voters)); err != nil {
				err = fmt.Errorf("bootstrapping: %w", err)
				return
			}
		}
		snapshots := n.disk.RaftSnapshots(n.state.snapshots.claimFile, n.snapshotReceived)
		if r, err = raft.NewRaft(cfg, n.state, n.disk.RaftLog(cache), n.disk.RaftStable(), snapshots, transport); err != nil {
			err = fmt.Errorf("starting raft: %w", err)
		}
	}()
	<-done
	if r == nil {
		return nil, errors.Join(cmp.Or(n.disk.Err(), err), transport.Close())
	}
	transport.SetRaft(r)
	c := &consensus{raft: r, self: cfg.LocalID, transport: transport, reads: newIndexFinder(cfg.LocalID, r, cache, n.state.view, n.port)}
	c.leader.Store(newLeadership("", ""))
	return c, nil
}

func (n *Node) loadState() error {
	began := time.Now()
	id, _ := n.bootstrap.state()
	s, err := n.disk.Recover(id.wasMember())
	if err != nil {
		return err
	}
	if err := id.checkSnapshot(s); err != nil {
		return fmt.Errorf("%w: %w", ErrDiskFailed, err)
	}
	if s.Damage != nil {
		n.log.Warn("a snapshot is damaged; recovered from an earlier state and the log", "faults", s.Damage, "index", s.Snapshot)
	}
	if s.Snapshot > 0 {
		n.state.become(s.Machine, s.Size)
	}
	n.log.Info("loaded the data directory", "snapshot", s.Snapshot, "snapshotBytes", s.Size, "lastEntry", s.Last, "duration", time.Since(began).Milliseconds())
	return nil
}

// futures tracks unresolved raft futures: entries, membership changes and leadership transfers.
//
// At shutdown, hashicorp/raft v1.7.3 never resolves futures that are queued for the state machine or the
// main goroutine. So the node drains them first, and abandons any that remain after a timeout.
type futures struct {
	mu         sync.Mutex
	closed     bool
	unresolved sync.WaitGroup
	abandoned  chan struct{} // closed to release all waiters
}

// add registers a future. It returns false after close.
func (f *futures) add() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	if !f.closed {
		f.unresolved.Add(1)
	}
	return !f.closed
}

// endWait makes a future return raft.ErrRaftShutdown once futures are abandoned. Raft's futures have a
// channel for this, but their type is unexported and raft sets it only for some of them.
func (f *futures) endWait(future raft.Future) {
	v := reflect.ValueOf(future)
	if v.Kind() != reflect.Pointer {
		return // it is resolved
	}
	if end := v.Elem().FieldByName("ShutdownCh"); end.IsValid() && end.CanSet() && end.Type() == reflect.TypeFor[chan struct{}]() {
		end.Set(reflect.ValueOf(f.abandoned))
	}
}

// close rejects new futures and waits up to limit for the rest. It must be called only once.
func (f *futures) close(limit time.Duration) {
	f.mu.Lock()
	f.closed = true
	f.mu.Unlock()
	resolved := make(chan struct{})
	go func() {
		f.unresolved.Wait()
		close(resolved)
	}()
	select {
	case <-resolved:
	case <-time.After(limit):
	}
	close(f.abandoned)
}

// await submits a request to raft and waits for it. The error tells whether the outcome is known.
func (n *Node) await(ctx context.Context, request func() raft.Future) error {
	if !n.futures.add() {
		return ErrShuttingDown
	}
	future := request()
	n.futures.endWait(future)
	done := make(chan error, 1)
	go func() {
		defer n.futures.unresolved.Done()
		done <- future.Error()
	}()
	var err error
	select {
	case err = <-done:
	case <-ctx.Done():
		return unknown(ctx.Err())
	}
	switch {
	case err == nil:
		return nil
	case errors.Is(err, raft.ErrNotLeader), errors.Is(err, raft.ErrLeadershipTransferInProgress), errors.Is(err, raft.ErrAbortedByRestore):
		return errNotLeader
	case errors.Is(err, raft.ErrEnqueueTimeout):
		return errBacklog
	case errors.Is(err, raft.ErrLeadershipLost):
		return unknown(errors.New("leadership was lost before the entry was known to be committed"))
	}
	return unknown(err) // the disk failed or raft shut down: the entry may be on disks
}

// stopRaft drains pending requests, shuts raft down and closes its connections.
func (n *Node) stopRaft(c *consensus) error {
	n.state.snapshots.stopPauses()
	n.futures.close(n.cfg.Timing.Stop)
	stopped := make(chan error, 1)
	future := c.raft.Shutdown()
	n.port.CloseRaft()
	go func() { stopped <- future.Error() }()
	var err error
	select {
	case err = <-stopped:
	case <-time.After(n.cfg.Timing.Stop):
		err = errors.New("raft did not shut down in time")
	}
	c.transport.CloseStreams()
	return err
}
