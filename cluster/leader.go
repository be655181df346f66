package cluster

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/hashicorp/raft"
	"github.com/tesd/tesd/cluster/internal/peer"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/signing"
)

// Every node keeps track of who leads. The node that is elected makes itself ready here. How
// followers send commands to the leader, and what it does with them, is in propose.go.

// silentAfter is how long a node may fail to answer the leader before that is logged.
const silentAfter = time.Second

// leadership is what this node believes about who leads. It may be wrong.
type leadership struct {
	id      raft.ServerID // empty if no leader is known
	address string

	until context.Context // ends when this node hears of another leader, or of none
	end   context.CancelFunc
}

func (l *leadership) node() peer.Node { return nodeAt(l.id, raft.ServerAddress(l.address)) }

func newLeadership(address raft.ServerAddress, id raft.ServerID) *leadership {
	l := &leadership{id: id, address: string(address)}
	l.until, l.end = context.WithCancel(context.Background())
	return l
}

// watchLeader keeps the leadership up to date until ctx ends. While this node leads, it also logs when
// another node stops answering, and when it answers again. Raft drops observations when the channel is
// full. Then others are waiting in it, so that the leader is read again after the last change.
func (n *Node) watchLeader(ctx context.Context, c *consensus) {
	events := make(chan raft.Observation, 16)
	observer := raft.NewObserver(events, false, func(o *raft.Observation) bool {
		switch o.Data.(type) {
		case raft.LeaderObservation, raft.RaftState, raft.FailedHeartbeatObservation, raft.ResumedHeartbeatObservation:
			return true
		}
		return false
	})
	c.raft.RegisterObserver(observer)
	defer c.raft.DeregisterObserver(observer)
	silent := make(map[raft.ServerID]bool) // nodes that do not answer this leader
	for {
		address, id := c.raft.LeaderWithID()
		if known := c.leader.Load(); known.id != id || known.address != string(address) {
			c.leader.Store(newLeadership(address, id))
			known.end()
			clear(silent)
			n.log.Info("leader_changed", "leader", nodeIDOf(id), "term", c.raft.CurrentTerm())
		}
		select {
		case event := <-events:
			switch o := event.Data.(type) {
			case raft.FailedHeartbeatObservation:
				if !silent[o.PeerID] && time.Since(o.LastContact) > silentAfter && c.raft.State() == raft.Leader {
					silent[o.PeerID] = true
					n.log.Warn("node_silent", "node", nodeIDOf(o.PeerID), "lastContact", o.LastContact)
				}
			case raft.ResumedHeartbeatObservation:
				if silent[o.PeerID] {
					delete(silent, o.PeerID)
					n.log.Info("node_answers", "node", nodeIDOf(o.PeerID))
				}
			}
		case <-ctx.Done():
			return
		}
	}
}

// lead makes this node ready each time it becomes the leader. Raft sends true to the channel when
// the node becomes the leader, and false when it stops leading.
func (n *Node) lead(ctx context.Context, c *consensus, leads <-chan bool) {
	for {
		logged := ""
		select {
		case leader := <-leads:
			for leader && ctx.Err() == nil && c.raft.State() == raft.Leader {
				err := n.becomeReady(ctx, c)
				if err == nil {
					break
				}
				if logged != err.Error() {
					logged = err.Error()
					n.log.Warn("the leader is not ready yet", "reason", err)
				}
				pause(ctx, 250*time.Millisecond)
			}
		case <-ctx.Done():
			return
		}
	}
}

// becomeReady commits a command in the leader's own term, so that reads can rely on the commit
// index. It founds the cluster if that has not been done, and imports the registry that an empty
// cluster starts with.
func (n *Node) becomeReady(ctx context.Context, c *consensus) error {
	term := c.raft.CurrentTerm()
	if _, err := n.applyOwn(ctx, c, fsm.Lead{Node: n.cfg.NodeID, Term: term}); err != nil {
		return err
	}
	if reason := n.bootstrap.awaited(); reason != "" {
		return notReady("%s", reason)
	}
	if !n.state.view().Founded() {
		if result, err := n.applyOwn(ctx, c, n.genesis()); err != nil {
			return err
		} else if result.Refusal != nil {
			return fmt.Errorf("founding the cluster: %w", result.Refusal)
		}
	}
	if !n.state.view().Begun() {
		n.raiseLevel(ctx, c) // a new cluster, also one from a backup, has all capabilities from the first request on
	}
	if err := n.createAdmin(ctx, c); err != nil {
		return err
	}
	if n.servingProblem() == "" {
		if err := n.seed(ctx, c); err != nil {
			if !errors.Is(err, errNotLeader) && !errors.Is(err, ErrUnknownOutcome) {
				n.seedError.Store(&err)
			}
			return err
		}
	}
	n.seedError.Store(nil)
	// Only this node leads the term. If the term is still the same, all that was applied above is
	// of this term.
	if c.raft.CurrentTerm() != term {
		return errors.New("the term changed meanwhile")
	}
	c.reads.readyTerm.Store(term)
	return nil
}

// applyOwn commits a command of the leader's own.
func (n *Node) applyOwn(ctx context.Context, c *consensus, op fsm.Op) (fsm.Result, error) {
	command := fsm.Command{Actor: "system", Op: op}
	if _, ok := op.(fsm.Migrate); ok {
		command.Registry, command.Actor = n.cfg.RegistryID, fsm.Anonymous
		if n.state.view().AccessChanges() > 0 { // callers without a token may have lost their rights
			command.Actor, command.Grant = fsm.System.Actor, fsm.System.Grant
		}
	}
	if level := command.Level(); level > n.state.view().Level() {
		n.raiseLevel(ctx, c) // housekeeping does it only when the leader is ready
		if err := n.awaitLevel(ctx, level); err != nil {
			return fsm.Result{}, err
		}
	}
	results, err := n.commitEntry(ctx, c.raft, [][]byte{fsm.EncodeCommand(nil, command)})
	if err != nil {
		return fsm.Result{}, err
	}
	return results[0], nil
}

// genesis returns the command that founds the cluster, with a new cluster id and, if none is
// configured, a new signing key.
func (n *Node) genesis() fsm.Genesis {
	g := fsm.Genesis{ClusterID: newClusterID(), RegistryID: n.cfg.RegistryID, HistoryKeep: n.cfg.HistoryKeep}
	if len(n.ownKeys) > 0 {
		g.KeyID = n.ownKeys[0].ID
		return g
	}
	g.Key = randomBytes(32)
	g.KeyID = signing.New(g.Key).ID
	return g
}

// createAdmin closes a new cluster to callers without a token, if an administrator is configured. Both happen in one
// log entry, so that no leader can die in between.
func (n *Node) createAdmin(ctx context.Context, c *consensus) error {
	view := n.state.view()
	if n.cfg.Admin == nil || view.AccessChanges() > 0 {
		return nil
	}
	for r := range view.Registries() {
		if r.Revision() > 0 { // the cluster is not new, and has callers without tokens
			return nil
		}
	}
	admin, err := n.cfg.Admin()
	if err != nil {
		return fmt.Errorf("making the token of the administrator: %w", err)
	}
	var commands [][]byte
	for _, op := range []fsm.Op{fsm.AllowAccess{Grant: admin}, fsm.RevokeAccess{Name: fsm.Anonymous}} {
		command := fsm.Command{Actor: fsm.System.Actor, Grant: fsm.System.Grant, Op: op}
		if level := command.Level(); level > n.state.view().Level() {
			if err := n.awaitLevel(ctx, level); err != nil {
				return err
			}
		}
		commands = append(commands, fsm.EncodeCommand(nil, command))
	}
	results, err := n.commitEntry(ctx, c.raft, commands)
	if err != nil {
		return err
	}
	for _, result := range results {
		if result.Refusal != nil {
			return fmt.Errorf("appointing the administrator: %w", result.Refusal)
		}
	}
	n.log.Info("admin_appointed", "token", admin.Name)
	return nil
}

// seed imports the registry that the cluster starts with, if one is configured and the default
// registry is still at revision 0.
func (n *Node) seed(ctx context.Context, c *consensus) error {
	r, ok := n.state.view().Registry(n.cfg.RegistryID)
	if n.cfg.Seed == nil || !ok || r.Revision() > 0 {
		return nil
	}
	migrate, err := n.cfg.Seed()
	if err != nil {
		return fmt.Errorf("reading the registry to start with: %w", err)
	}
	result, err := n.applyOwn(ctx, c, migrate)
	if err != nil {
		return err
	}
	if result.Refusal != nil {
		return fmt.Errorf("importing the registry to start with: %w", result.Refusal)
	}
	n.log.Info("migration_complete", "source", migrate.Source, "target", n.cfg.RegistryID, "entitiesMigrated", len(migrate.Entities))
	return nil
}
