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
	// followerRetry is how long a leader tries to reach a follower that is down, before it leaves
	// the retries to the library.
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
	// The node takes snapshots itself, by size. A number of entries says little when an entry holds
	// one command or a thousand.
	cfg.SnapshotThreshold = math.MaxUint64
	cfg.SnapshotInterval = time.Hour
	cfg.TrailingLogs = n.cfg.TrailingLogs
	return cfg
}

// startRaft loads the state from the disk and starts raft. A founder with an empty log begins it
// with the founders. A node that was added gets its log from the others.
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
	go func() { // ends in the middle if the disk fails
		defer close(done)
		if len(voters) > 0 {
			if err = n.disk.Bootstrap(configuration(voters)); err != nil {
				err = fmt.Errorf("bootstrapping: %w", err)
				return
			}
		}
		if r, err = raft.NewRaft(cfg, n.state, n.disk.RaftLog(cache), n.disk.RaftStable(), n.disk.RaftSnapshots(n.snapshotReceived), transport); err != nil {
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
	if s.Damage != nil {
		n.log.Warn("a snapshot is damaged; the node came back from what was before it, and the log", "faults", s.Damage, "index", s.Snapshot)
	}
	if s.Snapshot > 0 {
		n.state.become(s.Machine, s.Size)
	}
	n.log.Info("the data directory was read", "snapshot", s.Snapshot, "snapshotBytes", s.Size, "lastEntry", s.Last, "duration", time.Since(began).Milliseconds())
	return nil
}

// futures counts unresolved raft futures: entries, changes of the membership, and transfers of
// leadership.
//
// When raft shuts down, hashicorp/raft v1.7.3 never resolves entries that wait for the state
// machine, nor requests that its main goroutine has not received. Whoever waits for one would wait
// forever. So the node shuts raft down only when all futures are resolved, or when that has taken
// too long. Then all waits end.
type futures struct {
	mu         sync.Mutex
	closed     bool
	unresolved sync.WaitGroup
	abandoned  chan struct{} // closed when nobody waits any more
}

// add counts one more. It returns false after close.
func (f *futures) add() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	if !f.closed {
		f.unresolved.Add(1)
	}
	return !f.closed
}

// endWait makes the wait for a future end, with raft.ErrRaftShutdown, when futures are abandoned.
// The library's futures have a channel for this, but it is a field of an unexported type, and the
// library sets it in some futures only.
func (f *futures) endWait(future raft.Future) {
	v := reflect.ValueOf(future)
	if v.Kind() != reflect.Pointer {
		return // it is resolved
	}
	if end := v.Elem().FieldByName("ShutdownCh"); end.IsValid() && end.CanSet() && end.Type() == reflect.TypeFor[chan struct{}]() {
		end.Set(reflect.ValueOf(f.abandoned))
	}
}

// close refuses new futures and waits until all are resolved, or until the limit is over. It is
// called once.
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

// await makes a request of raft and waits until raft has carried it out. An error says what is
// known about the outcome.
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
	case errors.Is(err, raft.ErrNotLeader), errors.Is(err, raft.ErrLeadershipTransferInProgress),
		errors.Is(err, raft.ErrEnqueueTimeout), errors.Is(err, raft.ErrAbortedByRestore):
		return errNotLeader
	case errors.Is(err, raft.ErrLeadershipLost):
		return unknown(errors.New("the node stopped leading before it knew the entry to be at a majority"))
	}
	return unknown(err) // the disk failed or raft shut down: the entry may be on disks
}

// stopRaft waits until the requests to raft are resolved, shuts raft down and closes its
// connections.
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
