// Package clustertest runs whole clusters in a testing/synctest bubble: real nodes on an in-memory network, with
// stores that outlive them. Time is virtual, so an hour of elections takes seconds and does not depend on the load of
// the machine.
//
// Call every function from within a bubble. [memnet.Network] has the faults of the network; a node's host is its ID.
package clustertest

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/raft"
	"github.com/tesd/tesd/cluster"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/test/memnet"
)

// Registry is the default registry of the clusters made here.
const Registry = "tes-registry-v1"

// Cluster is a set of nodes and the network between them.
type Cluster struct {
	Net   *memnet.Network
	Nodes []*Node

	t         *testing.T
	initial   int // number of initial voters, which come first in Nodes
	configure func(*cluster.Config)
}

// Node is a host with stores, and the node that runs on them, if one does. It may be used while another goroutine
// crashes and restarts it.
type Node struct {
	ID        string // also its host on the network
	Store     *raft.InmemStore
	Snapshots raft.SnapshotStore
	Disk      *Disk            // makes writes to the stores fail
	Log       raft.LogStore    // Store on Disk, unless a test wraps it
	Stable    raft.StableStore // the same for the term and the vote
	Archive   *Archive         // has what the node writes, after [Archive.Keep]
	memory    *snapshots       // Snapshots without Disk

	mu     sync.Mutex
	held   bool // a process has the stores
	life   *life
	node   *cluster.Node      // that was started last
	cancel context.CancelFunc // nil while it does not run
	done   chan error
}

// Current returns the node that was started last.
func (n *Node) Current() *cluster.Node {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.node
}

// Running reports whether the node runs.
func (n *Node) Running() bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.cancel != nil
}

// Propose delegates to the current node.
func (n *Node) Propose(ctx context.Context, c fsm.Command) (fsm.Result, error) {
	return n.Current().Propose(ctx, c)
}

// Read delegates to the current node.
func (n *Node) Read(ctx context.Context, o cluster.ReadOptions) (fsm.View, error) {
	return n.Current().Read(ctx, o)
}

// View delegates to the current node.
func (n *Node) View() fsm.View { return n.Current().View() }

// Status delegates to the current node.
func (n *Node) Status() cluster.Status { return n.Current().Status() }

// Member returns the node as it sees itself in the cluster's configuration, or nil.
func (n *Node) Member() *cluster.Member {
	for _, m := range n.Current().Members(context.Background()) {
		if m.ID == n.ID {
			return &m
		}
	}
	return nil
}

// Sign delegates to the current node.
func (n *Node) Sign(payload []byte) (string, error) { return n.Current().Sign(payload) }

// Check returns the first check of readiness that the current node fails; ok is false if it passes all.
func (n *Node) Check() (check cluster.Check, ok bool) {
	for _, check := range n.Current().Ready() {
		if !check.OK {
			return check, true
		}
	}
	return cluster.Check{}, false
}

// ReportsStuck reports whether the node runs, and fails the readiness check "writes".
func (n *Node) ReportsStuck() bool {
	fails := func(check cluster.Check) bool { return check.Name == "writes" && !check.OK }
	return n.Running() && slices.ContainsFunc(n.Current().Ready(), fails)
}

// New starts a cluster of size nodes: n1, n2 and so on. configure, which may be nil, changes the configuration of
// each node before it starts. The cluster ends with the test.
func New(t *testing.T, size int, configure func(*cluster.Config)) *Cluster {
	t.Helper()
	c := Prepare(t, size, configure)
	for _, n := range c.Nodes {
		c.Start(n)
	}
	return c
}

// Prepare is New without starting the nodes.
func Prepare(t *testing.T, size int, configure func(*cluster.Config)) *Cluster {
	t.Helper()
	c := &Cluster{Net: memnet.New(), t: t, initial: size, configure: configure}
	t.Cleanup(c.Net.Close)
	for range size {
		c.Add()
	}
	return c
}

// Add returns another node, which does not run yet and is not an initial voter.
func (c *Cluster) Add() *Node {
	n := &Node{ID: fmt.Sprintf("n%d", len(c.Nodes)+1)}
	n.Wipe()
	c.t.Cleanup(func() { c.Stop(n) })
	c.Nodes = append(c.Nodes, n)
	return n
}

// SetDataAside wipes a node that does not run, and returns a function that gives it its stores back.
func (n *Node) SetDataAside() (putBack func()) {
	store, disk, memory := n.Store, n.Disk, n.memory
	log, stable, snapshots := n.Log, n.Stable, n.Snapshots
	n.Wipe()
	return func() {
		n.Store, n.Disk, n.memory = store, disk, memory
		n.Log, n.Stable, n.Snapshots = log, stable, snapshots
	}
}

// Wipe gives a node that does not run empty stores, as if it had lost its disk.
func (n *Node) Wipe() {
	n.Store, n.Disk, n.memory = raft.NewInmemStore(), &Disk{}, &snapshots{}
	s := stores{n.Store, n.Store, n.memory, n.Disk.write}
	n.Log, n.Stable, n.Snapshots = s, s, s
	if n.Archive != nil {
		n.Archive.Keep(n)
	}
}

// Start starts a node on the stores that it has.
func (c *Cluster) Start(n *Node) {
	c.t.Helper()
	if err := c.TryStart(n); err != nil {
		c.t.Fatalf("opening %s: %v", n.ID, err)
	}
}

// TryStart is Start for a node that may refuse to start, or runs.
func (c *Cluster) TryStart(n *Node) error {
	if err := n.lock(); err != nil {
		return err
	}
	l := newLife(n)
	cfg := cluster.Config{
		NodeID: n.ID, RaftAddress: address(n.ID), RegistryID: Registry,
		Storage: &cluster.Storage{Log: l, Stable: l, Snapshots: l},
		Network: host{c.Net, n.ID},
	}
	for _, peer := range c.Nodes[:c.initial] {
		cfg.Peers = append(cfg.Peers, cluster.Peer{ID: peer.ID, Address: address(peer.ID)})
	}
	if c.configure != nil {
		c.configure(&cfg)
	}
	node, err := cluster.Open(cfg)
	if err != nil {
		n.unlock()
		return err
	}
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	n.mu.Lock()
	n.life, n.node, n.cancel, n.done = l, node, cancel, done
	n.mu.Unlock()
	go func() {
		err := node.Run(ctx)
		n.unlock()
		done <- err
	}()
	return nil
}

// lock gives the stores to one process, as the lock on a real log does. Writes of the last process that still hang
// are lost.
func (n *Node) lock() error {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.held {
		return fmt.Errorf("%s runs", n.ID)
	}
	if n.held = true; n.life != nil {
		n.life.kill()
	}
	return nil
}

func (n *Node) unlock() {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.held = false
}

// Stop stops a node gracefully, if it runs, and returns what its Run returned.
func (c *Cluster) Stop(n *Node) error {
	n.mu.Lock()
	cancel, done, l := n.cancel, n.done, n.life
	n.cancel = nil
	n.mu.Unlock()
	if cancel == nil {
		return nil
	}
	defer l.end() // a write that hangs may still land until the next start
	cancel()
	return <-done
}

// Ended waits until a node stops by itself, but no longer than limit, and returns why it did; ok is false if it did
// not.
func (c *Cluster) Ended(n *Node, limit time.Duration) (err error, ok bool) {
	select {
	case err := <-n.done:
		n.done <- err // for Stop
		c.Stop(n)
		return err, true
	case <-time.After(limit):
		return nil, false
	}
}

// Crash kills nodes, all at once: nothing that is left of them reaches the network or their stores. It returns how
// many connections broke.
func (c *Cluster) Crash(nodes ...*Node) (broken int) {
	for _, n := range nodes {
		broken += c.Net.Crash(n.ID)
		n.mu.Lock()
		if n.life != nil {
			n.life.kill()
		}
		n.mu.Unlock()
	}
	for _, n := range nodes {
		c.Stop(n)
	}
	return broken
}

// Wait waits until a condition holds, and fails the test after limit.
func (c *Cluster) Wait(what string, limit time.Duration, holds func() bool) {
	c.t.Helper()
	for end := time.Now().Add(limit); !holds(); <-time.After(time.Millisecond) {
		if time.Now().After(end) {
			c.t.Fatalf("after %v: %s", limit, what)
		}
	}
}

// Leader waits for a leader that can serve reads and is not in except.
func (c *Cluster) Leader(except ...*Node) *Node {
	c.t.Helper()
	var leader *Node
	c.Wait("there is no leader", time.Minute, func() bool {
		for _, n := range c.Nodes {
			if n.Running() && !slices.Contains(except, n) && n.Status().Role == cluster.Leader && n.View().Founded() {
				leader = n
				return true
			}
		}
		return false
	})
	return leader
}

// Follower returns a running node that is not the leader and not in except.
func (c *Cluster) Follower(except ...*Node) *Node {
	c.t.Helper()
	leader := c.Leader(except...)
	for _, n := range c.Nodes {
		if n.Running() && n != leader && !slices.Contains(except, n) {
			return n
		}
	}
	c.t.Fatal("there is no follower")
	return nil
}

// Ready waits until all running nodes are ready.
func (c *Cluster) Ready() {
	c.t.Helper()
	c.Wait("not all nodes are ready", time.Minute, func() bool {
		for _, n := range c.Nodes {
			if !n.Running() {
				continue
			}
			if _, unready := n.Check(); unready {
				return false
			}
		}
		return true
	})
}

// Agree waits until all running nodes have applied the same index, and returns their state there. The test fails if
// their states differ.
func (c *Cluster) Agree() fsm.View {
	c.t.Helper()
	view, err := c.Agreed()
	if err != nil {
		c.t.Fatal(err)
	}
	return view
}

// Agreed is [Cluster.Agree] with an error instead of a failed test. If the states differ, it returns one of them.
func (c *Cluster) Agreed() (fsm.View, error) {
	for end := time.Now().Add(time.Minute); time.Now().Before(end); <-time.After(time.Millisecond) {
		var views []fsm.View
		for _, n := range c.Nodes {
			if n.Running() {
				views = append(views, n.View())
			}
		}
		other := func(v fsm.View) bool { return v.Index() != views[0].Index() }
		if len(views) == 0 || slices.ContainsFunc(views, other) {
			continue
		}
		for _, v := range views {
			if v.StateHash() != views[0].StateHash() {
				return v, fmt.Errorf("the nodes have different states at index %d", v.Index())
			}
		}
		return views[0], nil
	}
	return fsm.New().View(), errors.New("the nodes do not reach the same applied index")
}

// SameMembers waits until all running nodes list the same members. It returns an error if they still differ after a minute.
func (c *Cluster) SameMembers() error {
	for end := time.Now().Add(time.Minute); ; <-time.After(100 * time.Millisecond) {
		nodesByList := make(map[string][]string)
		for _, n := range c.Nodes {
			if !n.Running() {
				continue
			}
			list := ""
			for _, m := range n.Current().Members(context.Background()) {
				list += fmt.Sprintf("(%s voter=%t)", m.ID, m.Voter)
			}
			nodesByList[list] = append(nodesByList[list], n.ID)
		}
		if len(nodesByList) <= 1 {
			return nil
		}
		if time.Now().After(end) {
			return fmt.Errorf("the nodes have different members: %v", nodesByList)
		}
	}
}

// Command returns a command to the default registry.
func Command(op fsm.Op) fsm.Command {
	return fsm.Command{Registry: Registry, Actor: "anonymous", Op: op}
}

// Entities returns a small registry: a global entity, two components linked to it, and an API linked to the first
// one.
func Entities() []fsm.Entity {
	entity := func(id string, kind fsm.EntityType, parent string) fsm.Entity {
		e := fsm.Entity{ID: id, Type: kind, CurrentVersion: "1.0.0", UpdateStrategy: fsm.Independent, ParentVersionID: parent, DisplayName: id}
		if parent != "" {
			e.UpdateStrategy = fsm.LinkedToParent
		}
		return e
	}
	return []fsm.Entity{
		entity("global:main", fsm.TypeGlobal, ""),
		entity("component:a", fsm.TypeComponent, "global:main"),
		entity("component:b", fsm.TypeComponent, "global:main"),
		entity("api:a", fsm.TypeAPIScope, "component:a"),
	}
}

// Seed is a cluster.Config's Seed that imports Entities.
func Seed() (fsm.Migrate, error) {
	return fsm.Migrate{Source: "test", Entities: Entities()}, nil
}

func address(id string) string { return id + ":9000" }

// host is the network as one node sees it.
type host struct {
	net *memnet.Network
	id  string
}

// Listen listens on an address of the host.
func (h host) Listen(address string) (net.Listener, error) { return h.net.Listen(address) }

// LookupPeer asks the name server of the network.
func (h host) LookupPeer(ctx context.Context, name string) ([]string, error) {
	return h.net.Lookup(ctx, name)
}

// Dial connects from the host.
func (h host) Dial(ctx context.Context, address string) (net.Conn, error) {
	return h.net.Dial(ctx, h.id, address)
}
