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

	"github.com/hashicorp/raft"
	"github.com/tesd/tesd/cluster/internal/peer"
	"github.com/tesd/tesd/internal/text/phrase"
)

// change is one change of the membership or the leadership. It starts from the configuration that the leader had in one
// term, and fails if either is outdated. Its creator holds membership.changing.
type change struct {
	*membership
	c       *consensus
	term    uint64
	index   uint64 // of the configuration in the log; 0 if unknown
	servers []raft.Server
}

// begin starts a change from the latest configuration.
func (m *membership) begin(c *consensus) *change {
	// The term and the index are read before the servers, so that a later configuration is noticed.
	term := c.raft.CurrentTerm()
	index := m.state.configured.Load()
	return &change{membership: m, c: c, term: term, index: index, servers: c.servers()}
}

// checkTerm fails if this node has lost leadership, in which case the configuration may be stale.
func (ch *change) checkTerm() error {
	if ch.c.raft.State() != raft.Leader || ch.c.raft.CurrentTerm() != ch.term {
		return errNotLeader
	}
	return nil
}

// commit changes the configuration, provided that it is still the one that the change started from.
// request must pass base, the index of that configuration, on to raft, which makes the comparison.
func (ch *change) commit(ctx context.Context, request func(base uint64) raft.IndexFuture) error {
	if err := ch.checkTerm(); err != nil {
		return err
	}
	var future raft.IndexFuture
	err := ch.c.futures.await(ctx, func() raft.Future {
		future = request(ch.index)
		return future
	})
	if err == nil {
		ch.index = future.Index() // replacing a node takes a second commit, which builds on this one
	} else if strings.Contains(err.Error(), "configuration changed since") { // raft has no sentinel for this error
		return notReady("the membership has just changed")
	}
	return err
}

// find returns the server of a node; nil if there is none.
func (ch *change) find(id string) *raft.Server {
	for i := range ch.servers {
		if nodeIDOf(ch.servers[i].ID) == id {
			return &ch.servers[i]
		}
	}
	return nil
}

// add adds a node as a non-voter, updates its address, or replaces the server that it was before it lost its disk.
func (ch *change) add(ctx context.Context, call changeCall) error {
	if err := ch.checkAddress(call); err != nil {
		return err
	}
	server, err := ch.newServer(ctx, call)
	if err != nil {
		return err
	}
	if err := ch.checkLevel(ctx, server); err != nil {
		return err
	}
	for _, s := range ch.servers {
		if s.Address == server.Address && nodeIDOf(s.ID) != call.NodeID {
			return membershipError("%s is the address of node %s", call.Address, nodeIDOf(s.ID))
		}
	}
	old := ch.find(call.NodeID)
	switch {
	case old == nil: // the node is new
	case old.ID == server.ID && call.Replace:
		return membershipError("node %s still answers with its original data directory; there is nothing to replace", call.NodeID)
	case old.ID == server.ID && old.Address == server.Address:
		return nil
	case old.ID == server.ID: // it has moved; AddNonvoter then updates the address, and a voter keeps its vote
	case !call.Replace:
		return membershipError("node %s is a member with a different data directory; if that directory is lost, add the node with --replace",
			call.NodeID)
	case ch.responds(ctx, old):
		return membershipError("node %s still answers with its old data directory, at %s", call.NodeID, old.Address)
	default: // the old data directory is gone
		if err := ch.removeServer(ctx, old); err != nil {
			return err
		}
	}
	err = ch.commit(ctx, func(base uint64) raft.IndexFuture {
		return ch.c.raft.AddNonvoter(server.ID, server.Address, base, changeTimeout)
	})
	if err == nil {
		ch.log.Info("node_added", "node", call.NodeID, "address", call.Address, "replace", call.Replace)
	}
	return err
}

// checkAddress refuses a node that the members could not reach, or that could not reach them.
func (ch *change) checkAddress(call changeCall) error {
	if err := cmp.Or(CheckNodeID(call.NodeID), CheckAddress(call.Address)); err != nil {
		return membershipError("%v", err)
	}
	for _, s := range ch.servers {
		if err := CheckReachable(call.Address, string(s.Address)); err != nil && nodeIDOf(s.ID) != call.NodeID {
			return membershipError("%v", err)
		}
	}
	if only := ch.servers[0]; len(ch.servers) == 1 && nodeIDOf(only.ID) != call.NodeID {
		// A single node works with any address in the configuration, but a peer would have to dial it.
		self := ch.cfg
		if string(only.Address) != self.RaftAddress {
			return membershipError("node %s has moved from %s; first run: tesd node add %s",
				self.NodeID, only.Address, phrase.ShellQuote(self.NodeID+"="+self.RaftAddress))
		}
		if err := CheckReachable(string(only.Address), call.Address); err != nil {
			return membershipError("change the address of node %s first: %v", nodeIDOf(only.ID), err)
		}
	}
	return nil
}

// newServer verifies the identity of the node to be added, and returns its raft server.
func (ch *change) newServer(ctx context.Context, call changeCall) (raft.Server, error) {
	r, err := ch.roster.probe(ctx, peer.Node{ID: call.NodeID, Address: call.Address}, probeCall{})
	switch {
	case err != nil:
		return raft.Server{}, notReady("node %s does not answer at %s: %s; "+
			"check that it is running, and that this is its raft port and not its HTTP port",
			call.NodeID, call.Address, probeError(err))
	case r.Self.ID != call.NodeID:
		return raft.Server{}, membershipError("the node at %s is %s, not %s", call.Address, r.Self.ID, call.NodeID)
	case r.Self.Address != call.Address:
		return raft.Server{}, membershipError("node %s says that its raft address is %s, not %s", call.NodeID, r.Self.Address, call.Address)
	}
	server := raft.Server{Suffrage: raft.Nonvoter, ID: r.Self.serverID(), Address: raft.ServerAddress(call.Address)}
	known := ch.find(call.NodeID)
	isCurrentMember := known != nil && known.ID == server.ID
	if r.Initialised && !isCurrentMember {
		return raft.Server{}, ch.refuseData(r)
	}
	return server, nil
}

// refuseData returns the error for a node that cannot be added because it already has data.
func (ch *change) refuseData(r probeReply) error {
	const empty = "back up that data, because it may hold versions that this cluster lacks, and then give the node an empty data directory"
	view, id := ch.state.view(), r.Self.ID
	switch {
	case r.ClusterID == view.Cluster().ClusterID:
		return membershipError("node %s has the data of a member that was removed; give it an empty data directory", id)
	case !slices.Contains(view.EarlierClusters(), r.ClusterID):
		return membershipError("node %s has the data of another cluster; %s", id, empty)
	case r.KnowsLeader:
		return membershipError("node %s has the data of another cluster, the one from before the restore, which is still running; "+
			"if the restore was a mistake, stop the restored nodes, and otherwise the old ones", id)
	}
	return membershipError("node %s has the data of another cluster, the one from before the restore; "+
		"if the restore was a mistake, stop the restored nodes; otherwise %s", id, empty)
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
func (ch *change) responds(ctx context.Context, s *raft.Server) bool {
	r, err := ch.roster.probe(ctx, nodeAt(s.ID, s.Address), probeCall{})
	return err == nil && r.Self.serverID() == s.ID
}

// remove removes a node, unless that would cost the quorum. A leader that is to be removed hands over instead.
func (ch *change) remove(ctx context.Context, id string) error {
	s := ch.find(id)
	if s == nil {
		return fmt.Errorf("%w: %q", ErrNoNode, id)
	}
	if s.Suffrage == raft.Voter {
		if err := ch.checkRemovable(ctx, s); err != nil {
			return err
		}
	}
	if s.ID == ch.c.self {
		// An unknown outcome means that this node has stepped down, which is enough.
		if err := ch.transfer(ctx, bestSuccessor); err != nil && !errors.Is(err, ErrUnknownOutcome) {
			return err
		}
		return errNotLeader // the next leader removes this node
	}
	return ch.removeServer(ctx, s)
}

// checkRemovable refuses to remove a voter if the others would have no majority.
func (ch *change) checkRemovable(ctx context.Context, voter *raft.Server) error {
	voters, responding := 0, 0
	for _, member := range ch.roster.members(ctx, ch.c) {
		if !member.Voter || member.ID == nodeIDOf(voter.ID) {
			continue
		}
		voters++
		if member.Status != nil {
			responding++
		}
	}
	switch {
	case voters == 0:
		return membershipError("node %s is the only voter", nodeIDOf(voter.ID))
	case responding <= voters/2:
		return membershipError("without node %s the cluster would have no majority: of the other %d voters, only %d can be reached",
			nodeIDOf(voter.ID), voters, responding)
	}
	return nil
}

func (ch *change) removeServer(ctx context.Context, s *raft.Server) error {
	err := ch.commit(ctx, func(base uint64) raft.IndexFuture { return ch.c.raft.RemoveServer(s.ID, base, changeTimeout) })
	if err == nil {
		ch.log.Info("node_removed", "node", nodeIDOf(s.ID), "address", s.Address)
	}
	return err
}
