package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/raft"
	"github.com/tesd/tesd/cluster/internal/peer"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/text/phrase"
)

// The leader changes the membership, one node at a time:
//
//   - A new node is a non-voter until it and all voters have caught up; see promotion.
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
func (n *Node) change(ctx context.Context, ch changeCall) error {
	ch.Caller = OriginOf(ctx).Caller
	retry := n.newRetry()
	for {
		err := n.tryChange(ctx, ch)
		if err == nil || !errors.Is(err, errNotLeader) && !errors.Is(err, ErrNotReady) {
			return err
		}
		if err := retry.wait(ctx, err); err != nil {
			return err
		}
	}
}

// tryChange asks the leader that this node knows of, once.
func (n *Node) tryChange(ctx context.Context, ch changeCall) error {
	c := n.started()
	if c == nil {
		return notReady("%s", n.servingProblem())
	}
	leader := c.leader.Load()
	if c.raft.State() == raft.Leader {
		return n.changeHere(ctx, ch)
	} else if leader.id == "" || leader.id == c.self {
		return errNotLeader
	}
	ch.To = leader.id
	reply, err := peer.Call[changeReply](ctx, n.port, leader.node(), methodChange, ch)
	if errors.Is(err, peer.ErrNotSent) {
		return errNotLeader
	} else if err != nil {
		return unknown(fmt.Errorf("the connection to the leader broke: %w", err))
	}
	if err := reply.Code.err(reply.Detail); err != nil {
		return err
	}
	n.awaitChange(ctx, c, ch)
	return nil
}

// awaitChange waits until a committed change is visible on this node. The wait is short, because a
// removed node may never receive it.
func (n *Node) awaitChange(ctx context.Context, c *consensus, ch changeCall) {
	if ch.Kind == transferLeadership {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	for ctx.Err() == nil {
		member := slices.ContainsFunc(c.servers(), func(s raft.Server) bool {
			return nodeIDOf(s.ID) == ch.NodeID && (ch.Kind == removeNode || string(s.Address) == ch.Address)
		})
		if member == (ch.Kind == addNode) {
			return
		}
		pause(ctx, 5*time.Millisecond)
	}
}

// changeForwarded changes the membership for another node.
func (n *Node) changeForwarded(from string, call changeCall) changeReply {
	ctx, cancel := context.WithTimeout(n.life, changeTimeout)
	defer cancel()
	err := errNotLeader
	if c := n.started(); c != nil && c.self == call.To && c.acceptsFrom(from) {
		err = n.changeHere(ctx, call)
	}
	if err != nil {
		return changeReply{codeOf(err), err.Error()}
	}
	return changeReply{}
}

// acceptsFrom reports whether to accept requests forwarded by a node; a removed node still has a valid
// certificate. Without TLS, the caller is unknown.
func (c *consensus) acceptsFrom(from string) bool {
	return from == "" || slices.ContainsFunc(c.servers(), func(s raft.Server) bool { return nodeIDOf(s.ID) == from })
}

// changeHere changes the membership at the leader.
func (n *Node) changeHere(ctx context.Context, ch changeCall) error {
	if !n.changing.TryLock() {
		return notReady("another membership change is in progress")
	}
	defer n.changing.Unlock()
	c := n.started()
	if c == nil || c.raft.State() != raft.Leader || !n.state.view().Founded() {
		return errNotLeader
	}
	if err := n.checkAdmin(ctx, c, ch.Caller); err != nil {
		return err
	}
	m := n.membership(c)
	switch ch.Kind {
	case addNode:
		return m.add(ctx, ch)
	case removeNode:
		return m.remove(ctx, ch.NodeID)
	case transferLeadership:
		return m.transfer(ctx, ch.NodeID)
	}
	return membershipError("unknown kind of membership change")
}

// checkAdmin authorizes the caller again, because the forwarding node may have missed a revocation. It
// commits a no-op first to bring the leader's state up to date.
func (n *Node) checkAdmin(ctx context.Context, c *consensus, who fsm.Caller) error {
	if who == (fsm.Caller{}) {
		return nil
	}
	if _, err := n.applyOwn(ctx, c, fsm.Lead{Node: n.cfg.NodeID, Term: c.raft.CurrentTerm()}); err != nil {
		return err
	}
	if refusal := n.state.view().Authorize(who, time.Now().UnixMilli(), fsm.VerbAdmin, ""); refusal != nil {
		return membershipError("%v", refusal)
	}
	return nil
}

func membershipError(format string, args ...any) error {
	return fmt.Errorf("%w: %s", ErrMembership, fmt.Sprintf(format, args...))
}

// membership is the configuration that the leader had in one term. It serves one change.
type membership struct {
	n       *Node
	c       *consensus
	term    uint64
	index   uint64 // of the configuration in the log; 0 if unknown
	servers []raft.Server
}

func (n *Node) membership(c *consensus) *membership {
	// The term and the index are read before the servers, so that a later configuration is noticed.
	term, index := c.raft.CurrentTerm(), n.state.configured.Load()
	return &membership{n, c, term, index, c.servers()}
}

// checkTerm fails if this node has lost leadership, in which case m may be stale.
func (m *membership) checkTerm() error {
	if m.c.raft.State() != raft.Leader || m.c.raft.CurrentTerm() != m.term {
		return errNotLeader
	}
	return nil
}

// commit changes the configuration, provided that it still matches m.
func (m *membership) commit(ctx context.Context, request func(base uint64) raft.IndexFuture) error {
	if err := m.checkTerm(); err != nil {
		return err
	}
	var future raft.IndexFuture
	err := m.n.await(ctx, func() raft.Future {
		future = request(m.index)
		return future
	})
	if err == nil {
		m.index = future.Index()
	} else if strings.Contains(err.Error(), "configuration changed since") { // raft has no sentinel for this error
		return notReady("the membership has just changed")
	}
	return err
}

// find returns the server of a node; nil if there is none.
func (m *membership) find(id string) *raft.Server {
	for i := range m.servers {
		if nodeIDOf(m.servers[i].ID) == id {
			return &m.servers[i]
		}
	}
	return nil
}

func (m *membership) add(ctx context.Context, ch changeCall) error {
	if err := cmp.Or(CheckNodeID(ch.NodeID), CheckAddress(ch.Address)); err != nil {
		return membershipError("%v", err)
	}
	for _, s := range m.servers {
		if err := CheckReachable(ch.Address, string(s.Address)); err != nil && nodeIDOf(s.ID) != ch.NodeID {
			return membershipError("%v", err)
		}
	}
	if only := m.servers[0]; len(m.servers) == 1 && nodeIDOf(only.ID) != ch.NodeID {
		// A single node works with any address in the configuration, but a peer would have to dial it.
		if self := m.n.cfg; string(only.Address) != self.RaftAddress {
			return membershipError("node %s has moved from %s; first run: tesd node add %s",
				self.NodeID, only.Address, phrase.ShellQuote(self.NodeID+"="+self.RaftAddress))
		}
		if err := CheckReachable(string(only.Address), ch.Address); err != nil {
			return membershipError("change the address of node %s first: %v", nodeIDOf(only.ID), err)
		}
	}
	server, err := m.newServer(ctx, ch)
	if err != nil {
		return err
	}
	if err := m.checkLevel(ctx, server); err != nil {
		return err
	}
	for _, s := range m.servers {
		if s.Address == server.Address && nodeIDOf(s.ID) != ch.NodeID {
			return membershipError("%s is the address of node %s", ch.Address, nodeIDOf(s.ID))
		}
	}
	switch old := m.find(ch.NodeID); {
	case old == nil:
	case old.ID == server.ID && ch.Replace:
		return membershipError("node %s still answers with its original data directory; there is nothing to replace", ch.NodeID)
	case old.ID == server.ID && old.Address == server.Address:
		return nil
	case old.ID == server.ID: // it has moved
	case !ch.Replace:
		return membershipError("node %s is a member with another data directory; if that one is lost, add the node with --replace", ch.NodeID)
	case m.responds(ctx, old):
		return membershipError("node %s still answers with its old data directory, at %s", ch.NodeID, old.Address)
	default:
		if err := m.removeServer(ctx, old); err != nil {
			return err
		}
	}
	err = m.commit(ctx, func(base uint64) raft.IndexFuture {
		return m.c.raft.AddNonvoter(server.ID, server.Address, base, changeTimeout)
	})
	if err == nil {
		m.n.log.Info("node_added", "node", ch.NodeID, "address", ch.Address, "replace", ch.Replace)
	}
	return err
}

// newServer verifies the identity of the node to be added, and returns its raft server.
func (m *membership) newServer(ctx context.Context, ch changeCall) (raft.Server, error) {
	r, err := m.n.probe(ctx, peer.Node{ID: ch.NodeID, Address: ch.Address}, probeCall{})
	switch {
	case err != nil:
		return raft.Server{}, notReady("node %s does not answer at %s: %s; check that it runs, and that this is its raft port and not its HTTP port",
			ch.NodeID, ch.Address, probeError(err))
	case r.Self.ID != ch.NodeID:
		return raft.Server{}, membershipError("the node at %s is %s, not %s", ch.Address, r.Self.ID, ch.NodeID)
	case r.Self.Address != ch.Address:
		return raft.Server{}, membershipError("node %s says that its raft address is %s, not %s", ch.NodeID, r.Self.Address, ch.Address)
	}
	server := raft.Server{Suffrage: raft.Nonvoter, ID: r.Self.serverID(), Address: raft.ServerAddress(ch.Address)}
	if known := m.find(ch.NodeID); r.Initialised && (known == nil || known.ID != server.ID) {
		whose := "another cluster"
		if r.ClusterID == m.n.state.view().Cluster().ClusterID {
			whose = "a member that was removed"
		}
		return raft.Server{}, membershipError("node %s has the data of %s; give it an empty data directory", ch.NodeID, whose)
	}
	return server, nil
}

// probeError describes a failed probe, omitting the decoding errors caused by an unrelated server.
func probeError(err error) string {
	_, broken := errors.AsType[net.Error](err)
	if broken || errors.Is(err, peer.ErrNotSent) || errors.Is(err, context.DeadlineExceeded) || errors.Is(err, io.ErrUnexpectedEOF) {
		return err.Error()
	}
	return "the server there does not speak tesd's raft protocol"
}

// responds reports whether this incarnation of a server is still running.
func (m *membership) responds(ctx context.Context, s *raft.Server) bool {
	r, err := m.n.probe(ctx, nodeAt(s.ID, s.Address), probeCall{})
	return err == nil && r.Self.serverID() == s.ID
}

func (m *membership) remove(ctx context.Context, id string) error {
	s := m.find(id)
	if s == nil {
		return fmt.Errorf("%w: %q", ErrNoNode, id)
	}
	if s.Suffrage == raft.Voter {
		if err := m.checkRemovable(ctx, s); err != nil {
			return err
		}
	}
	if s.ID == m.c.self {
		if err := m.transfer(ctx, ""); err != nil && !errors.Is(err, ErrUnknownOutcome) {
			return err
		}
		return errNotLeader // the next leader removes this node
	}
	return m.removeServer(ctx, s)
}

// checkRemovable refuses to remove a voter if the others would have no majority.
func (m *membership) checkRemovable(ctx context.Context, voter *raft.Server) error {
	voters, responding := 0, 0
	for _, member := range m.n.Members(ctx) {
		if member.Voter && member.ID != nodeIDOf(voter.ID) {
			if voters++; member.Status != nil {
				responding++
			}
		}
	}
	switch {
	case voters == 0:
		return membershipError("node %s is the only voter", nodeIDOf(voter.ID))
	case responding <= voters/2:
		return membershipError("without node %s the cluster would have no majority: of the other %d voters %d answer", nodeIDOf(voter.ID), voters, responding)
	}
	return nil
}

func (m *membership) removeServer(ctx context.Context, s *raft.Server) error {
	err := m.commit(ctx, func(base uint64) raft.IndexFuture { return m.c.raft.RemoveServer(s.ID, base, changeTimeout) })
	if err == nil {
		m.n.log.Info("node_removed", "node", nodeIDOf(s.ID), "address", s.Address)
	}
	return err
}

// checkMembership detects that this node was removed: from its log or, if it was partitioned before that
// entry arrived, from members that know a leader. A new node replays configurations that predate it, so
// it counts as removed only after it has been a member.
func (n *Node) checkMembership(ctx context.Context, c *consensus) error {
	member := isMember(c.servers(), c.self)
	if id, _ := n.bootstrap.state(); !id.wasMember() {
		if !member {
			return nil
		}
		id.Member = true
		if err := n.bootstrap.adopt(id); err != nil {
			return err
		}
	}
	if member && c.leader.Load().id == "" {
		member = !n.removedElsewhere(ctx, c)
	}
	if n.removed.Swap(!member) == member {
		n.log.Warn("this node's membership has changed", "member", member)
	}
	return nil
}

// removedElsewhere reports whether a member that knows a leader does not know this node.
func (n *Node) removedElsewhere(ctx context.Context, c *consensus) bool {
	own := n.clusterID(n.state.view())
	for _, s := range c.servers() {
		if s.ID == c.self {
			continue
		}
		r, err := n.probe(ctx, nodeAt(s.ID, s.Address), probeCall{})
		if err == nil && r.Self.serverID() == s.ID && r.ClusterID == own && r.KnowsLeader && len(r.Members) > 0 && !isMember(r.Members, c.self) {
			return true
		}
	}
	return false
}
