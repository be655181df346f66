package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	"github.com/tesd/tesd/cluster/internal/peer"
	"github.com/tesd/tesd/fsm"
)

// The leader changes the membership, one node at a time:
//
//   - A new node is a non-voter until it and all voters have caught up; see promoteCaughtUp.
//   - A node that lost its disk returns as a new raft server. The old server is removed first,
//     and only if it no longer responds.
//   - A removal must leave a reachable quorum.
//   - A leader transfers leadership before it is removed.

// changeKind identifies a membership change. The numbers are part of the wire format.
type changeKind uint8

const (
	addNode changeKind = iota + 1
	removeNode
	transferLeadership
)

// changeTimeout bounds a change at the leader.
const changeTimeout = 10 * time.Second

// AddNode adds the running node at the given raft address as a non-voter, to be promoted once it has
// caught up. With replace, it replaces a member of the same id that lost its disk. For an existing
// member, it updates the address. It may be called on any node; conflicts return [ErrMembership].
func (n *Node) AddNode(ctx context.Context, id, address string, replace bool) error {
	return n.change(ctx, changeCall{Kind: addNode, NodeID: id, Address: address, Replace: replace})
}

// RemoveNode removes a member. It may be called on any node. It returns [ErrNoNode] for an unknown id,
// and [ErrMembership] if the remaining members would have no quorum.
func (n *Node) RemoveNode(ctx context.Context, id string) error {
	return n.change(ctx, changeCall{Kind: removeNode, NodeID: id})
}

// TransferLeadership transfers leadership to a voter, or to the most up-to-date one if id is empty.
func (n *Node) TransferLeadership(ctx context.Context, id string) error {
	return n.change(ctx, changeCall{Kind: transferLeadership, NodeID: id})
}

// change submits a membership change to the leader, retrying briefly while there is none.
func (n *Node) change(ctx context.Context, call changeCall) error {
	call.Caller = OriginOf(ctx).Caller
	retry := n.newRetry()
	for {
		var err error
		if c := n.started(); c != nil {
			err = n.membership.request(ctx, c, call)
		} else {
			err = notReady("%s", n.condition().servingProblem())
		}
		if !errors.Is(err, errNotLeader) && !errors.Is(err, ErrNotReady) {
			return err
		}
		if err := retry.wait(ctx, err); err != nil {
			return err
		}
	}
}

// membership makes the changes that depend on who the members are: it adds, promotes and removes nodes, transfers the
// leadership, and raises the feature level. Only the leader makes them, and only one at a time.
type membership struct {
	cfg     *Config
	log     hclog.Logger
	port    *peer.Port
	state   *stateMachine
	roster  *roster
	stopped <-chan struct{} // closed when the node stops

	changing        sync.Mutex // held for the whole of a change; nobody waits for it
	failedTransfers sync.Map   // the keys are of type failedTransfer

	// Only promoteCaughtUp uses these fields.
	caughtUpFor  map[raft.ServerID]int // how many times in a row each non-voter was found caught up
	lastObstacle string                // the last reason that was logged for not promoting a node
}

// request makes one attempt at a change. The leader carries it out itself, and a follower forwards it.
func (m *membership) request(ctx context.Context, c *consensus, call changeCall) error {
	leader := c.leader.Load()
	if c.raft.State() == raft.Leader {
		return m.carryOut(ctx, c, call)
	}
	if leader.id == "" || leader.id == c.self { // if it names this node, it is out of date
		return errNotLeader
	}
	call.To = leader.id
	reply, err := peer.Call[changeReply](ctx, m.port, leader.node(), methodChange, call)
	if errors.Is(err, peer.ErrNotSent) {
		return errNotLeader
	} else if err != nil {
		return unknown(fmt.Errorf("the connection to the leader broke: %w", err))
	}
	if err := reply.Code.err(reply.Detail); err != nil {
		return err
	}
	c.awaitChange(ctx, call)
	return nil
}

// awaitChange waits until a committed change is visible on this node. The wait is short, because a
// removed node may never receive it.
func (c *consensus) awaitChange(ctx context.Context, call changeCall) {
	if call.Kind == transferLeadership {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	for ctx.Err() == nil {
		member := slices.ContainsFunc(c.servers(), func(s raft.Server) bool {
			return nodeIDOf(s.ID) == call.NodeID && (call.Kind == removeNode || string(s.Address) == call.Address)
		})
		if member == (call.Kind == addNode) { // an added node has appeared at its address, or a removed one is gone
			return
		}
		pause(ctx, 5*time.Millisecond)
	}
}

// serve carries out a change that another node has requested. c is nil if this node is not a member yet.
// from is the node id in the caller's certificate. A call that was meant for another server at this address is refused.
func (m *membership) serve(ctx context.Context, c *consensus, from string, call changeCall) changeReply {
	ctx, cancel := context.WithTimeout(ctx, changeTimeout)
	defer cancel()
	err := errNotLeader
	if c != nil && c.self == call.To && c.acceptsFrom(from) {
		err = m.carryOut(ctx, c, call)
	}
	if err != nil {
		return changeReply{Code: codeOf(err), Detail: err.Error()}
	}
	return changeReply{}
}

// carryOut makes a change if this node leads and the caller is an admin.
func (m *membership) carryOut(ctx context.Context, c *consensus, call changeCall) error {
	if !m.changing.TryLock() {
		return notReady("another membership change is in progress")
	}
	defer m.changing.Unlock()
	if c.raft.State() != raft.Leader || !m.state.view().Founded() {
		return errNotLeader
	}
	if err := m.checkAdmin(ctx, c, call.Caller); err != nil {
		return err
	}
	change := m.begin(c)
	switch call.Kind {
	case addNode:
		return change.add(ctx, call)
	case removeNode:
		return change.remove(ctx, call.NodeID)
	case transferLeadership:
		return change.transfer(ctx, call.NodeID)
	}
	return membershipError("unknown kind of membership change")
}

// checkAdmin authorizes the caller again, because the forwarding node may have missed a revocation. It
// commits a no-op first to bring the leader's state up to date.
func (m *membership) checkAdmin(ctx context.Context, c *consensus, who fsm.Caller) error {
	if who == (fsm.Caller{}) { // an internal request
		return nil
	}
	if err := c.commitLead(ctx, c.raft.CurrentTerm()); err != nil {
		return err
	}
	view := m.state.view()
	now := min(time.Now().UnixMilli(), view.Stamp()) // a clock that is ahead must not make the token expire
	const wholeCluster = ""                          // instead of a registry
	if refusal := view.Authorize(who, now, fsm.VerbAdmin, wholeCluster); refusal != nil {
		return membershipError("%v", refusal)
	}
	return nil
}

func membershipError(format string, args ...any) error {
	return fmt.Errorf("%w: %s", ErrMembership, fmt.Sprintf(format, args...))
}

// checkMembership detects that this node was removed. A new node replays configurations that predate it, so
// it counts as removed only after it has been a member, which checkMembership records in the data directory.
func (n *Node) checkMembership(ctx context.Context, c *consensus) error {
	member := isMember(c.servers(), c.self)
	if id := n.bootstrap.currentIdentity(); !id.wasMember() {
		if !member {
			return nil
		}
		id.Member = true
		if err := n.bootstrap.adopt(id); err != nil {
			return err
		}
	}
	if member && !c.knowsLeader() { // the node may have been cut off before the entry that removes it arrived
		member = !n.roster.hasRemoved(ctx, c, n.clusterID(n.state.view()))
	}
	n.health.noteRemoved(!member)
	return nil
}
