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
	"github.com/tesd/tesd/cluster/internal/peer"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/auth/signing"
)

// Node is a member of a cluster. Its methods are safe for concurrent use. While it is not running, they
// return [ErrNotReady] or [ErrShuttingDown].
type Node struct {
	cfg         Config
	log         hclog.Logger
	ownKeys     []*signing.Key          // those of cfg
	lastKeyring atomic.Pointer[keyring] // see Node.keyring

	disk      *disk.Disk
	port      *peer.Port
	bootstrap *bootstrapper
	state     *stateMachine
	proposer  *proposer
	futures   *futures
	metrics   *metrics

	consensus atomic.Pointer[consensus] // nil until this node is a member

	life   context.Context // ends when the node stops
	end    context.CancelFunc
	failed context.Context // ends when the node must stop; its cause is the reason
	fail   context.CancelCauseFunc

	// Health, as reported by Ready and Status.
	draining        atomic.Bool                // it rejects new reads
	caughtUp        atomic.Bool                // it has completed a read index round since its start
	removed         atomic.Bool                // it was removed from the cluster
	full            atomic.Bool                // its disk is nearly full
	diskFree        atomic.Uint64              // bytes, at the last check
	lastBackup      atomic.Int64               // see BackupSent
	compared        atomic.Pointer[Comparison] // never nil
	diverged        atomic.Bool                // its state differs from its peers'
	lastCopy        atomic.Bool                // it is the only member, and has lost its data directory
	snapshotsFailed atomic.Uint64              // since its start
	unwritten       atomic.Pointer[unwritten]  // the last snapshot that it received; nil if it was written
	seedError       atomic.Pointer[error]      // why importing the initial registry failed; see seedProblem

	behind   atomic.Pointer[string] // why it cannot keep up with the leader, or ""; see watchLag; never nil
	silent   sync.Map               // when other nodes did not respond, by raft.ServerID; see askStatus
	differed sync.Map               // whether each peer differed in its last check, by raft.ServerID
	changing sync.Mutex             // held by the leader while it changes the membership
}

// consensus holds raft and the components that share its lifetime.
type consensus struct {
	raft            *raft.Raft
	self            raft.ServerID // this node
	transport       *peer.Transport
	reads           *indexFinder
	leader          atomic.Pointer[leadership] // never nil
	failedTransfers sync.Map                   // see failedTransfer
}

// servers returns the members in the latest configuration.
func (c *consensus) servers() []raft.Server { return c.raft.GetConfiguration().Configuration().Servers }

// started returns the consensus, or nil until this node is a member.
func (n *Node) started() *consensus { return n.consensus.Load() }

// Open creates a node and binds its raft port. On success the node owns the storage, which Run closes.
func Open(cfg Config) (*Node, error) {
	if err := cfg.Validate(); err != nil {
		return nil, fmt.Errorf("invalid node configuration: %w", err)
	}
	cfg.setDefaults()
	d, err := disk.New((*disk.Storage)(cfg.Storage))
	if err != nil {
		return nil, err
	}
	id, err := loadIdentity(d, cfg.NodeID)
	if err != nil {
		return nil, err
	}
	if !id.initialised() && len(cfg.Peers) == 0 && !cfg.Join {
		return nil, errors.New("the data directory is not part of a cluster yet; start the node with --peers, or with --join to add it to one")
	}
	if err := checkDiverged(d); err != nil {
		return nil, err
	}
	n := &Node{cfg: cfg, log: cfg.Logger, disk: d, metrics: newMetrics()}
	n.compared.Store(&Comparison{})
	n.behind.Store(new(string))
	d.Incarnation = id.Incarnation
	d.OnWrite = (&slowWrites{node: n}).note
	for _, key := range cfg.signingKeys() {
		n.ownKeys = append(n.ownKeys, signing.New(key))
	}
	n.life, n.end = context.WithCancel(context.Background())
	n.failed, n.fail = context.WithCancelCause(context.Background())
	n.state = newStateMachine(n.life, n.fail, n.metrics)
	n.state.alter = cfg.altered
	n.proposer, n.futures = newProposer(n), &futures{abandoned: make(chan struct{})}
	n.bootstrap = newBootstrapper(cfg.Peers, cfg.RaftAddress, d, id)
	n.bootstrap.probe, n.bootstrap.joinOnly = n.probe, cfg.Join
	n.bootstrap.listenFor = dialedWithinTimeouts * cfg.Timing.Heartbeat
	n.port, err = peer.Listen(peer.Config{
		ID: serverID(id.NodeID, id.Incarnation), Listen: cfg.RaftListen, Address: cfg.RaftAddress, Network: cfg.Network,
		Credentials: cfg.Credentials, RequireTLS: cfg.RequireTLS, MemberAt: n.memberAt, Dialed: n.bootstrap.dialed, Handle: n.handleCall,
	})
	if err != nil {
		return nil, fmt.Errorf("listening on the raft port: %w", err)
	}
	return n, nil
}

// Run bootstraps or joins the cluster and serves until ctx is done. It then transfers leadership, closes
// the storage and returns nil. An error means that the node failed. Run must be called only once.
//
// If the only member of a cluster loses its data directory, it has the last copy of the state in its memory. It then serves
// stale reads until ctx is done, so that a backup can be made.
func (n *Node) Run(ctx context.Context) error {
	var group sync.WaitGroup
	group.Go(func() {
		if err := n.disk.Watch(n.life); err != nil {
			n.log.Error("disk_failed", "error", err)
			n.fail(err)
		}
	})
	group.Go(func() {
		if err := n.port.Serve(); err != nil {
			n.fail(fmt.Errorf("serving the raft port: %w", err))
		}
	})
	group.Go(func() { n.watchDataDir(n.life) })
	group.Go(func() { n.logReadiness(n.life) })
	err := n.serve(ctx, &group)
	n.draining.Store(true)
	n.end()
	n.port.Close()
	ended := n.waitForDisk(func() error { group.Wait(); return nil })
	if close := n.cfg.Storage.Close; close != nil && ended == nil && !n.disk.Busy() {
		err = errors.Join(err, n.waitForDisk(close))
	}
	if n.lastCopy.Load() {
		n.log.Error("data_lost", "reason", lastCopyProblem)
		<-ctx.Done()
	}
	if failure := n.disk.Err(); failure != nil {
		return failure // it caused the other errors
	}
	return errors.Join(err, ended)
}

// waitForDisk runs f, which may hang on the disk. After a disk failure, it abandons f at a timeout.
func (n *Node) waitForDisk(f func() error) error {
	done := make(chan error, 1)
	go func() { done <- f() }()
	select {
	case err := <-done:
		return err
	case <-n.disk.Failed():
	}
	select {
	case err := <-done:
		return err
	case <-time.After(n.cfg.Timing.Stop):
		return errors.New("the node did not stop in time")
	}
}

// serve bootstraps or joins the cluster and runs raft until ctx is done or the node fails. The goroutines
// that it adds to group exit with n.life.
func (n *Node) serve(ctx context.Context, group *sync.WaitGroup) error {
	joining, stop := context.WithCancel(ctx)
	defer stop()
	defer context.AfterFunc(n.failed, stop)()
	voters, err := n.bootstrap.join(joining)
	if n.failed.Err() != nil {
		return context.Cause(n.failed)
	} else if ctx.Err() != nil {
		return nil
	} else if err != nil {
		return fmt.Errorf("bootstrapping the cluster: %w", err)
	}

	leads := make(chan bool, 16) // raft blocks when it is full
	var c *consensus
	if err := n.waitForDisk(func() (err error) { c, err = n.startRaft(voters, leads); return err }); err != nil {
		return err
	}
	n.consensus.Store(c)
	snapshots := &snapshotTaker{node: n, consensus: c, group: group}
	group.Go(func() { n.state.feed.Run(n.life) })
	group.Go(func() { n.proposer.run(n.life) })
	group.Go(func() { c.reads.rounds.run(n.life) })
	group.Go(func() { n.watchLeader(n.life, c) })
	group.Go(func() { n.lead(n.life, c, leads) })
	group.Go(func() {
		if err := n.housekeeping(n.life, c, snapshots); err != nil {
			n.fail(err)
		}
	})
	group.Go(func() { n.expireLeases(n.life, c) })
	group.Go(func() { n.compareStates(n.life, c) })
	group.Go(func() { n.watchLag(n.life, c) })

	select {
	case <-ctx.Done():
		n.transferBeforeStop(c)
		err = snapshots.beforeStop()
	case <-n.failed.Done():
		err = context.Cause(n.failed)
	}
	return errors.Join(err, n.stopRaft(c))
}

// housekeeping runs periodic tasks until ctx is done. An error stops the node.
func (n *Node) housekeeping(ctx context.Context, c *consensus, snapshots *snapshotTaker) error {
	var promotion promotion
	checkedSettings := false
	for ; ctx.Err() == nil; pause(ctx, 500*time.Millisecond) {
		if err := n.checkMembership(ctx, c); err != nil {
			return err
		}
		promotion.tick(ctx, n, c)
		if _, err := c.reads.leading(); err == nil {
			n.raiseLevel(ctx, c)
		}
		if view := n.state.view(); view.Founded() {
			if err := n.bootstrap.checkCluster(view.Cluster().ClusterID); err != nil {
				return err
			}
			if !checkedSettings {
				checkedSettings = true
				n.checkSettings(view.Cluster())
			}
		}
		if err := n.invite(ctx, c); err != nil {
			return err
		}
		n.checkSpace()
		n.transferIfUnfit(ctx, c)
		snapshots.startIfDue(ctx)
	}
	return nil
}

// checkSettings warns about settings that are ignored because they were fixed at bootstrap.
func (n *Node) checkSettings(genesis fsm.Genesis) {
	if n.cfg.HistoryKeep != genesis.HistoryKeep {
		n.log.Warn("ignoring a setting that was fixed at bootstrap", "setting", "history-keep",
			"founded", genesis.HistoryKeep, "configured", n.cfg.HistoryKeep)
	}
}

func pause(ctx context.Context, d time.Duration) {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
}
