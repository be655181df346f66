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
)

// Node is a member of a cluster. Its methods are safe for concurrent use. While it is not running, they
// return [ErrNotReady] or [ErrShuttingDown].
type Node struct {
	cfg Config
	log hclog.Logger

	// Open creates these parts. Each one owns its state, and none of them holds the node.
	metrics    *metrics
	health     *health
	keys       *keys
	disk       *disk.Disk
	port       *peer.Port
	bootstrap  *bootstrapper
	snapshots  *snapshots
	state      *stateMachine
	proposer   *proposer
	divergence *divergence
	roster     *roster
	membership *membership
	clock      *clockGuard
	bound      *stateBound
	survey     *survey
	sightings  *sightings
	witness    *witness

	grantsInLog func() (fsm.View, error) // calls readGrantsInLog once

	consensus  atomic.Pointer[consensus] // nil until this node is a member; serve sets it once
	lastBackup atomic.Int64              // see BackupSent

	life    context.Context // ends when the node stops
	endLife context.CancelFunc
	failed  context.Context // ends when the node must stop; its cause is the reason
	fail    context.CancelCauseFunc
}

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
	if id.initialised() && cfg.MustBeNew {
		return nil, errors.New("the data directory already has a cluster; start the node without --init, so that a missing volume cannot start a second one")
	}
	if err := checkDiverged(d); err != nil {
		return nil, err
	}
	n := &Node{cfg: cfg, log: cfg.Logger, disk: d, metrics: newMetrics(), health: &health{log: cfg.Logger}, keys: newKeys(&cfg)}
	d.Incarnation = id.Incarnation
	d.OnWrite = (&slowWrites{log: n.log, metrics: n.metrics, lease: cfg.Timing.LeaderLease}).note
	n.bootstrap = newBootstrapper(cfg.Peers, cfg.RaftAddress, d, id)
	n.bootstrap.joinOnly = cfg.Join
	n.bootstrap.requiresTokens = cfg.Admin != nil
	n.bootstrap.listenFor = dialedWithinTimeouts * cfg.Timing.Heartbeat
	n.port, err = peer.Listen(peer.Config{
		ID: serverID(id.NodeID, id.Incarnation), Listen: cfg.RaftListen, Address: cfg.RaftAddress, Network: cfg.Network,
		Credentials: cfg.Credentials, RequireTLS: cfg.RequireTLS, MemberAt: n.memberAt, Dialed: n.bootstrap.dialed, Handle: n.handleCall,
		Logger: n.log,
	})
	if err != nil {
		return nil, fmt.Errorf("listening on the raft port: %w", err)
	}
	n.assemble()
	return n, nil
}

// assemble creates the parts that need the disk or the port. The port calls none of them before [Node.Run] serves it.
func (n *Node) assemble() {
	n.life, n.endLife = context.WithCancel(context.Background())
	n.failed, n.fail = context.WithCancelCause(context.Background())
	n.snapshots = &snapshots{log: n.log, disk: n.disk, minWeight: n.cfg.SnapshotBytes, trailingLogs: n.cfg.TrailingLogs}
	n.snapshots.taking = make(chan struct{}, 1)
	n.snapshots.hurry, n.snapshots.stopThrottling = context.WithCancel(n.life)
	n.state = newStateMachine(n.life, n.fail, n.metrics, n.snapshots, n.disk.BlockStore(n.log))
	n.state.alter = n.cfg.altered
	n.snapshots.view = n.state.view
	n.bound = newStateBound(&n.cfg, n.state)
	n.witness = new(witness)
	n.witness.heard.Store(new(n.cfg.Clock()))
	if n.bootstrap.currentIdentity().HasBackup {
		n.witness.begin()
	}
	n.proposer = newProposer(n.port, n.health, n.bound, n.witness, n.metrics)
	n.divergence = &divergence{
		log: n.log, port: n.port, state: n.state, store: n.disk, health: n.health, fail: n.fail,
		differed: make(map[raft.ServerID]bool),
	}
	n.roster = &roster{
		life: n.life, cfg: &n.cfg, port: n.port, health: n.health, divergence: n.divergence,
		ownStatus: n.Status, ownProbe: n.probed,
	}
	n.membership = &membership{cfg: &n.cfg, log: n.log, port: n.port, state: n.state, roster: n.roster, stopped: n.life.Done()}
	n.clock = &clockGuard{own: n.cfg.Clock}
	n.sightings = &sightings{view: n.state.view}
	n.survey = &survey{
		roster: n.roster, electionTimeout: n.cfg.Timing.Heartbeat, clock: n.clock, bound: n.bound,
		sightings: n.sightings, bootstrap: n.bootstrap, firstRound: make(chan struct{}),
	}
	n.bootstrap.probe = n.roster.probe
	n.grantsInLog = sync.OnceValues(n.readGrantsInLog)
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
	n.health.noteDraining()
	n.endLife()
	n.port.Close()
	waitErr := n.waitForDisk(func() error {
		group.Wait()
		return nil
	})
	if n.cfg.Storage.Close != nil && waitErr == nil && !n.disk.Busy() { // Close would block behind a hung disk operation
		err = errors.Join(err, n.waitForDisk(n.cfg.Storage.Close))
	}
	if n.health.condition().lastCopy {
		n.log.Error("data_lost", "reason", lastCopyProblem)
		if n.cfg.Rescue != nil {
			n.cfg.Rescue(n.state.view())
		}
		<-ctx.Done()
	}
	if failure := n.disk.Err(); failure != nil {
		return failure // it caused the other errors
	}
	return errors.Join(err, waitErr)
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
	defer context.AfterFunc(n.failed, stop)() // a failure of the node also ends the wait
	stored := n.bootstrap.currentIdentity()
	voters, err := n.bootstrap.join(joining)
	switch {
	case n.failed.Err() != nil:
		return context.Cause(n.failed)
	case ctx.Err() != nil:
		return nil
	case err != nil:
		return fmt.Errorf("bootstrapping the cluster: %w", err)
	}
	if !stored.initialised() && len(voters) > 0 {
		n.log.Info("forming a new cluster, because the data directory is empty", "dataDir", n.disk.Dir(), "voters", len(voters))
	}

	leads := make(chan bool, 16) // raft blocks when it is full
	var c *consensus
	err = n.waitForDisk(func() (err error) {
		c, err = n.startRaft(voters, leads)
		return err
	})
	if err != nil {
		return err
	}
	n.consensus.Store(c)
	group.Go(func() { n.state.feed.Run(n.life) })
	group.Go(func() { n.proposer.run(n.life, c) })
	group.Go(func() { c.reads.rounds.run(n.life) })
	group.Go(func() { c.watchLeader(n.life, n.log) })
	group.Go(func() { n.lead(n.life, c, leads) })
	group.Go(func() {
		if err := n.housekeeping(n.life, c, group); err != nil {
			n.fail(err)
		}
	})
	group.Go(func() { n.expireLeases(n.life, c) })
	group.Go(func() { n.divergence.run(n.life, c) })
	group.Go(func() { n.bound.expireKeys(n.life, c) })
	group.Go(func() { n.watchLag(n.life, c) })
	group.Go(func() { n.watchWrites(n.life, c) })
	group.Go(func() { n.watchHolds(n.life, c) })
	group.Go(func() { n.survey.run(n.life, c) })
	group.Go(func() { n.snapshots.scrub(n.life) })

	select {
	case <-ctx.Done():
		n.health.noteDraining()
		if n.sightings.problem() == "" { // the next leader would be one that has not seen the restored cluster
			n.membership.transferBeforeStop(c)
		}
		err = n.snapshots.beforeStop(n.failed, c.raft)
	case <-n.failed.Done():
		err = context.Cause(n.failed)
	}
	return errors.Join(err, n.stopRaft(c))
}

const housekeepingEvery = 500 * time.Millisecond

// housekeeping runs periodic tasks until ctx is done. An error stops the node. The tasks that only a leader may
// perform do nothing on a follower.
func (n *Node) housekeeping(ctx context.Context, c *consensus, group *sync.WaitGroup) error {
	checkedSettings := false
	for ; ctx.Err() == nil; pause(ctx, housekeepingEvery) {
		if err := n.checkMembership(ctx, c); err != nil {
			return err
		}
		n.membership.promoteCaughtUp(ctx, c)
		if c.isReadyLeader() {
			n.membership.raiseLevelIfSupported(ctx, c)
		}
		if view := n.state.view(); view.Founded() {
			if err := n.bootstrap.bindToCluster(view.Cluster().ClusterID); err != nil {
				return err
			}
			if !checkedSettings {
				checkedSettings = true
				n.warnOfIgnoredSettings(view.Cluster())
			}
		}
		if err := n.invite(ctx, c); err != nil {
			return err
		}
		n.checkSpace()
		n.bound.logChange(n.log)
		n.membership.transferIfUnfit(ctx, c, n.condition())
		n.snapshots.startIfDue(ctx, c.raft, group)
	}
	return nil
}

// warnOfIgnoredSettings warns about settings that are ignored because they were fixed at bootstrap.
func (n *Node) warnOfIgnoredSettings(genesis fsm.Genesis) {
	if n.cfg.HistoryKeep != genesis.HistoryKeep {
		n.log.Warn("ignoring a setting that was fixed at bootstrap", "setting", "history-keep",
			"founded", genesis.HistoryKeep, "configured", n.cfg.HistoryKeep)
	}
}

// pause waits for d, or until ctx is done.
func pause(ctx context.Context, d time.Duration) {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
}
