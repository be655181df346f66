// Package solo implements a single-node cluster: a state machine with a mutex instead of a replicated log. It behaves
// like the leader of package cluster, but never fails, keeps everything in memory and starts no goroutines.
//
// The tests of httpapi run on it, and those of tesd's users through client/clienttest.
package solo

import (
	"cmp"
	"context"
	"encoding/hex"
	"fmt"
	"sync"
	"time"

	"github.com/tesd/tesd/cluster"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/auth/signing"
	"github.com/tesd/tesd/internal/node/feed"
	"github.com/tesd/tesd/internal/node/lease"
)

// A Config configures a [Node].
type Config struct {
	NodeID      string
	HTTPAddress string           // reported in its status
	Now         func() time.Time // the time of transactions; called by one goroutine at a time

	// The cluster is bootstrapped with these settings, unless ClusterID is empty.
	ClusterID   string
	Registry    string // the default registry
	HistoryKeep uint64 // as in [fsm.Genesis]
	Key         []byte // signs receipts
}

// A Node is a cluster with one node. It is safe for concurrent use.
type Node struct {
	cfg Config
	key *signing.Key

	mu      sync.Mutex
	machine *fsm.Machine
	index   uint64
	applied chan struct{} // closed after the next entry
	feed    *feed.Feed

	leases lease.Timers
	timed  time.Time // when the timers were last advanced; zero while there is no lease
}

// New creates a node and bootstraps its cluster.
func New(cfg Config) *Node {
	n := &Node{cfg: cfg, key: signing.New(cfg.Key), machine: fsm.New(), applied: make(chan struct{})}
	n.feed = feed.New(n.machine.View())
	if cfg.ClusterID != "" {
		n.Apply(fsm.Entry{Stamp: cfg.Now().UnixMilli(), Commands: []fsm.Command{
			{Op: fsm.Genesis{ClusterID: cfg.ClusterID, RegistryID: cfg.Registry, KeyID: n.key.ID, HistoryKeep: cfg.HistoryKeep}},
			{Op: fsm.Upgrade{Level: fsm.MaxLevel}},
		}})
	}
	return n
}

// Propose applies a command. It encodes and decodes it first, as the log of a real node does, so that tests notice what
// the encoding loses.
func (n *Node) Propose(_ context.Context, c fsm.Command) (fsm.Result, error) {
	decoded, err := fsm.DecodeCommand(fsm.EncodeCommand(nil, c))
	if err != nil {
		return fsm.Result{}, fmt.Errorf("decoding the command: %w", err)
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.expireLeases()
	defer n.advanceLeases() // starts the timer of a new or renewed lease
	return n.apply(fsm.Entry{Stamp: n.cfg.Now().UnixMilli(), Commands: []fsm.Command{decoded}})[0], nil
}

// expireLeases ends the leases that are due. Without a goroutine, that must happen before each read and write.
func (n *Node) expireLeases() {
	if !n.timed.IsZero() {
		n.advanceLeases()
	}
}

// advanceLeases looks at the leases of all registries.
func (n *Node) advanceLeases() {
	view := n.machine.View()
	if !lease.Any(view) {
		n.leases, n.timed = lease.Timers{}, time.Time{}
		return
	}
	now := n.cfg.Now()
	due := n.leases.Advance(view.Leases(), now.Sub(cmp.Or(n.timed, now)))
	n.timed = now
	if len(due) > 0 {
		n.apply(fsm.Entry{Stamp: now.UnixMilli(), Commands: due})
	}
}

// Apply applies a log entry, for tests that create one themselves.
func (n *Node) Apply(entry fsm.Entry) []fsm.Result {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.apply(entry)
}

func (n *Node) apply(entry fsm.Entry) []fsm.Result {
	n.index++
	results := n.machine.Apply(n.index, entry)
	close(n.applied)
	n.applied = make(chan struct{})
	n.feed.Publish(n.machine.View(), results)
	n.feed.Tell()
	return results
}

// Read returns the newest state. If the options ask for a revision, it waits for that, and returns [cluster.ErrNotReady] if
// the context ends first.
func (n *Node) Read(ctx context.Context, o cluster.ReadOptions) (fsm.View, error) {
	for {
		view, applied := n.state()
		if r, ok := view.Registry(o.Registry); o.MinRevision == 0 || ok && r.Revision() >= o.MinRevision {
			return view, nil
		}
		select {
		case <-applied:
		case <-ctx.Done():
			return fsm.View{}, fmt.Errorf("%w: the deadline passed before there was revision %d", cluster.ErrNotReady, o.MinRevision)
		}
	}
}

// View returns the state.
func (n *Node) View() fsm.View {
	view, _ := n.state()
	return view
}

// state returns the state, and a channel that is closed when there is a newer one.
func (n *Node) state() (fsm.View, <-chan struct{}) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.expireLeases()
	return n.machine.View(), n.applied
}

// Feed returns the feed of transactions.
func (n *Node) Feed() *feed.Feed { return n.feed }

// Sign returns the signature of a payload.
func (n *Node) Sign(payload []byte) (string, error) { return n.key.Sign(payload), nil }

// SigningKey returns the key of the cluster, whatever the id.
func (n *Node) SigningKey(string) (*signing.Key, error) { return n.key, nil }

// SigningKeys returns the key of the cluster.
func (n *Node) SigningKeys() ([]*signing.Key, error) { return []*signing.Key{n.key}, nil }

// KeyRotation returns a command that changes nothing, because there is no other key.
func (n *Node) KeyRotation(context.Context, bool) (fsm.RotateKey, error) {
	return fsm.RotateKey{OldID: n.key.ID, NewID: n.key.ID}, nil
}

// Status returns the status of a leader.
func (n *Node) Status() cluster.Status {
	view := n.View()
	hash := view.StateHash()
	return cluster.Status{
		NodeID: n.cfg.NodeID, HTTPAddress: n.cfg.HTTPAddress, ClusterID: view.Cluster().ClusterID,
		Role: cluster.Leader, Leader: n.cfg.NodeID, Term: 1, Voters: 1,
		CommitIndex: view.Index(), AppliedIndex: view.Index(), StateHash: hex.EncodeToString(hash[:]),
	}
}

// Leader returns the id of the node itself.
func (n *Node) Leader() string { return n.cfg.NodeID }

// TakesWrites returns true, because there is no disk that could be full.
func (n *Node) TakesWrites() bool { return true }

// Members returns the node itself. Its raft address has port 0, because it has no raft port.
func (n *Node) Members(context.Context) []cluster.Member {
	status := n.Status()
	return []cluster.Member{{ID: n.cfg.NodeID, RaftAddress: "127.0.0.1:0", Voter: true, Status: &status}}
}

var errAlone = fmt.Errorf("%w: there is no log that another node could follow", cluster.ErrMembership)

// AddNode returns [cluster.ErrMembership].
func (n *Node) AddNode(context.Context, string, string, bool) error { return errAlone }

// RemoveNode returns [cluster.ErrMembership].
func (n *Node) RemoveNode(context.Context, string) error { return errAlone }

// TransferLeadership returns [cluster.ErrMembership].
func (n *Node) TransferLeadership(context.Context, string) error { return errAlone }

// Ready returns one check, which passes if the cluster is bootstrapped.
func (n *Node) Ready() []cluster.Check {
	check := cluster.Check{Name: "founded", OK: n.View().Founded()}
	if !check.OK {
		check.Detail = "the cluster has not been bootstrapped yet"
	}
	return []cluster.Check{check}
}

// Reset clears the memory of the feed, like the installation of a snapshot.
func (n *Node) Reset() {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.feed.Reset(n.machine.View())
	n.feed.Tell()
}
