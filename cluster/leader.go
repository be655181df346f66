package cluster

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	"github.com/tesd/tesd/cluster/internal/peer"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/auth/signing"
)

// This file tracks the current leader and prepares a newly elected one to serve.

// silentAfter is how long a node may fail to answer the leader before that is logged.
const silentAfter = time.Second

// readyRetry is the pause between two attempts of a leader to become ready.
const readyRetry = 250 * time.Millisecond

// leadership is this node's view of who the leader is. It may be stale.
type leadership struct {
	id      raft.ServerID // empty if no leader is known
	address string

	until context.Context // canceled when the leader changes
	end   context.CancelFunc
}

func (l *leadership) node() peer.Node { return nodeAt(l.id, raft.ServerAddress(l.address)) }

func newLeadership(address raft.ServerAddress, id raft.ServerID) *leadership {
	l := &leadership{id: id, address: string(address)}
	l.until, l.end = context.WithCancel(context.Background())
	return l
}

// watchLeader tracks the leader until ctx is done and, on the leader, logs lost and regained contact.
// Raft drops observations only when the channel is full, so a pending one always triggers a refresh.
func (c *consensus) watchLeader(ctx context.Context, log hclog.Logger) {
	events := make(chan raft.Observation, 16)
	const blocking = false
	observer := raft.NewObserver(events, blocking, func(o *raft.Observation) bool {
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
			known.end() // wakes those who wait for a change of leader
			clear(silent)
			log.Info("leader_changed", "leader", nodeIDOf(id), "term", c.raft.CurrentTerm())
		}
		select {
		case event := <-events:
			switch o := event.Data.(type) {
			case raft.FailedHeartbeatObservation:
				if !silent[o.PeerID] && time.Since(o.LastContact) > silentAfter && c.raft.State() == raft.Leader {
					silent[o.PeerID] = true
					lastContact := o.LastContact.Format(time.RFC3339Nano)
					log.Warn("node_silent", "node", nodeIDOf(o.PeerID), "lastContact", lastContact)
				}
			case raft.ResumedHeartbeatObservation:
				if silent[o.PeerID] {
					delete(silent, o.PeerID)
					log.Info("node_answers", "node", nodeIDOf(o.PeerID))
				}
			}
		case <-ctx.Done():
			return
		}
	}
}

// lead calls becomeReady whenever raft signals on the channel leads that this node was elected. It retries for as long
// as the node is the leader, and logs an error only if it differs from the previous one.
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
				pause(ctx, readyRetry)
			}
		case <-ctx.Done():
			return
		}
	}
}

// becomeReady commits a command in the leader's term, so that reads can rely on the commit index. In a
// new cluster, it also commits the genesis and imports the initial registry.
func (n *Node) becomeReady(ctx context.Context, c *consensus) error {
	n.survey.beforeLeading(ctx, c)
	term := c.raft.CurrentTerm()
	if err := c.commitLead(ctx, term); err != nil {
		return err
	}
	if reason := n.bootstrap.standing().incomplete; reason != "" {
		return notReady("%s", reason)
	}
	if !n.state.view().Founded() {
		if err := n.found(ctx, c); err != nil {
			return fmt.Errorf("bootstrapping the cluster: %w", err)
		}
	}
	if !n.state.view().Begun() {
		n.membership.raiseLevelIfSupported(ctx, c) // a new or restored cluster starts with all features
	}
	if n.condition().servingProblem() == "" { // a node that must not serve must not import its registry file either
		if err := n.seed(ctx, c); err != nil {
			isTransient := isTurnedAway(err) || errors.Is(err, ErrUnknownOutcome)
			if !isTransient {
				n.health.noteSeedError(err) // makes this node hand leadership over
			}
			return err
		}
	}
	n.health.noteSeedError(nil) // clears an earlier failure
	n.decideHold(ctx, c)
	// If the term is unchanged, everything above was committed in it.
	if c.raft.CurrentTerm() != term {
		return errors.New("the term has changed")
	}
	c.reads.readyTerm.Store(term)
	return nil
}

// applyOwn commits a command on the leader's own behalf. It first raises the feature level if the command needs that.
func (n *Node) applyOwn(ctx context.Context, c *consensus, op fsm.Op) (fsm.Result, error) {
	command := fsm.Command{Actor: "system", Op: op}
	if _, ok := op.(fsm.Migrate); ok { // an import is authorized like a request to the default registry
		command.Registry, command.Actor = n.cfg.RegistryID, fsm.Anonymous
		if n.state.view().AccessChanges() > 0 { // callers without a token may have lost their permissions
			command.Actor, command.Grant = fsm.System.Actor, fsm.System.Grant
		}
	}
	if level := command.Level(); level > n.state.view().Level() {
		n.membership.raiseLevelIfSupported(ctx, c) // housekeeping does it only when the leader is ready
		if err := n.awaitLevel(ctx, level); err != nil {
			return fsm.Result{}, err
		}
	}
	results, err := c.commitOwn(ctx, command)
	if err != nil {
		return fsm.Result{}, err
	}
	return results[0], nil
}

// genesis returns the first command of a cluster. It generates a signing key if none is configured.
func (n *Node) genesis() fsm.Genesis {
	g := fsm.Genesis{ClusterID: newClusterID(), RegistryID: n.cfg.RegistryID, HistoryKeep: n.cfg.HistoryKeep}
	if len(n.keys.own) > 0 {
		g.KeyID = n.keys.own[0].ID
		return g
	}
	g.Key = randomBytes(32)
	g.KeyID = signing.New(g.Key).ID
	return g
}

// found commits the first entry of a cluster. If the cluster requires tokens, that entry also
// creates the admin token and revokes anonymous access. So no crash can leave a new cluster open,
// and a later leader never has to guess whether an open cluster is new.
func (n *Node) found(ctx context.Context, c *consensus) error {
	commands := []fsm.Command{{Actor: "system", Op: n.genesis()}}
	var admin fsm.Grant
	if n.cfg.Admin != nil {
		var err error
		if admin, err = n.cfg.Admin(); err != nil {
			return err
		}
		allow := fsm.Command{Actor: fsm.System.Actor, Grant: fsm.System.Grant, Op: fsm.AllowAccess{Grant: admin}}
		revoke := fsm.Command{Actor: fsm.System.Actor, Grant: fsm.System.Grant, Op: fsm.RevokeAccess{Name: fsm.Anonymous}}
		// Every founder supports this level, because each has said that it requires tokens.
		upgrade := fsm.Command{Actor: "system", Op: fsm.Upgrade{Level: allow.Level()}}
		commands = append(commands, upgrade, allow, revoke)
	}
	results, err := c.commitOwn(ctx, commands...)
	if err != nil {
		return err
	}
	for _, result := range results {
		if result.Refusal != nil {
			return result.Refusal
		}
	}
	if n.cfg.Admin != nil {
		n.log.Info("admin_appointed", "tokenName", admin.Name)
	}
	return nil
}

// seed imports the initial registry, if one is configured and the default registry is at revision 0.
func (n *Node) seed(ctx context.Context, c *consensus) error {
	r, ok := n.state.view().Registry(n.cfg.RegistryID)
	if n.cfg.Seed == nil || !ok || r.Revision() > 0 {
		return nil
	}
	migrate, err := n.cfg.Seed()
	if err != nil {
		return fmt.Errorf("reading the initial registry: %w", err)
	}
	result, err := n.applyOwn(ctx, c, migrate)
	if err != nil {
		return err
	}
	if result.Refusal != nil {
		return fmt.Errorf("importing the initial registry: %w", result.Refusal)
	}
	n.log.Info("migration_complete", "source", migrate.Source, "target", n.cfg.RegistryID, "entitiesMigrated", len(migrate.Entities))
	return nil
}
