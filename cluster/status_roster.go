package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/hashicorp/raft"
	"github.com/tesd/tesd/cluster/internal/peer"
)

// roster asks the nodes of a cluster about themselves. This node answers without the network.
type roster struct {
	cfg        *Config
	port       *peer.Port
	health     *health
	divergence *divergence
	ownStatus  func() Status
	ownProbe   func(probeCall) probeReply

	silent sync.Map // when each raft.ServerID last let the full statusTimeout pass; written by askWithin
}

// A node that timed out recently gets a shorter timeout, so that a hung node does not delay every
// request. It may just be distant, so it periodically gets the full timeout again.
const (
	statusTimeout      = 400 * time.Millisecond
	shortStatusTimeout = 50 * time.Millisecond
	shortStatusPeriod  = 5 * time.Second
)

// members implements [Node.Members] for a node that is a member.
func (r *roster) members(ctx context.Context, c *consensus) []Member {
	return askEach(c.servers(), func(s raft.Server) Member {
		member := Member{ID: nodeIDOf(s.ID), RaftAddress: string(s.Address), Voter: s.Suffrage == raft.Voter}
		if s.ID == c.self {
			member.Status = new(r.ownStatus())
			member.Problem = member.Status.Problem
			member.Voter = member.Voter && !r.health.condition().removed // its own configuration may predate its removal
			return member
		}
		reply := r.askStatus(ctx, s)
		if reply.ID == s.ID {
			member.Status = &reply.Status
		}
		member.Problem = r.problemOf(s, reply)
		return member
	})
}

// askEach calls ask for all nodes concurrently, and returns the replies in the order of the nodes.
func askEach[N, Reply any](nodes []N, ask func(N) Reply) []Reply {
	replies := make([]Reply, len(nodes))
	var group sync.WaitGroup
	for i, node := range nodes {
		group.Go(func() { replies[i] = ask(node) })
	}
	group.Wait()
	return replies
}

// problemOf diagnoses a member from a reply, which may be empty or come from a different node.
func (r *roster) problemOf(s raft.Server, reply statusReply) string {
	id, status := nodeIDOf(s.ID), &reply.Status
	switch {
	case reply.ID == "": // nobody responded
		if r.divergence.hasDiffered(s.ID) {
			const replace = true
			return "it stopped because its state differed from that of the others; give it an empty data directory, start it, and " +
				addCommand(id, string(s.Address), replace)
		}
		return status.Problem // empty unless the TLS handshake failed
	case nodeIDOf(reply.ID) != id:
		return fmt.Sprintf("another node, %s, answers at its address %s", nodeIDOf(reply.ID), s.Address)
	case reply.ID != s.ID: // the same node, but another incarnation
		return cmp.Or(status.Problem, status.Fault, "its data directory is not the one that the cluster knows")
	case supportedLevel(Member{Status: status}) < r.cfg.MaxLevel:
		return cmp.Or(status.Problem, status.Fault, "it runs an older release; upgrade it to enable new features")
	}
	return cmp.Or(status.Problem, status.Fault)
}

// statusOf asks another node for its status. It returns nil if the node does not respond.
func (r *roster) statusOf(ctx context.Context, s raft.Server) *Status {
	if reply := r.askStatus(ctx, s); reply.ID == s.ID {
		return &reply.Status
	}
	return nil
}

// askStatus is askWithin for a caller that must not wait long. A node that timed out recently gets even less time.
func (r *roster) askStatus(ctx context.Context, s raft.Server) statusReply {
	if since, ok := r.silent.Load(s.ID); ok && time.Since(since.(time.Time)) < shortStatusPeriod {
		return r.askWithin(ctx, s, shortStatusTimeout)
	}
	return r.askWithin(ctx, s, statusTimeout)
}

// askWithin queries whichever node is at a member's address. On failure, the reply has no ID.
// It records for askStatus which nodes time out. The short timeout does not count, or a distant node would never get the full one again.
func (r *roster) askWithin(ctx context.Context, s raft.Server, timeout time.Duration) statusReply {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	reply, err := peer.Call[statusReply](ctx, r.port, nodeAt(s.ID, s.Address), methodStatus, statusCall{To: s.ID})
	switch {
	case err == nil:
		r.silent.Delete(s.ID)
	case errors.Is(err, peer.ErrUntrusted):
		reply.Status.Problem = err.Error()
	case timeout == statusTimeout && ctx.Err() != nil:
		r.silent.Store(s.ID, time.Now())
	}
	return reply
}

// probe asks a node for its identity and membership.
func (r *roster) probe(ctx context.Context, to peer.Node, call probeCall) (probeReply, error) {
	if to.Address == r.cfg.RaftAddress {
		return r.ownProbe(call), nil
	}
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	return peer.Call[probeReply](ctx, r.port, to, methodProbe, call)
}

// hasRemoved reports whether a member of the same cluster knows a leader, but does not know this node.
func (r *roster) hasRemoved(ctx context.Context, c *consensus, clusterID string) bool {
	for _, s := range except(c.servers(), c.self) {
		reply, err := r.probe(ctx, nodeAt(s.ID, s.Address), probeCall{})
		if err != nil || reply.Self.serverID() != s.ID || reply.ClusterID != clusterID {
			continue
		}
		if reply.KnowsLeader && len(reply.Members) > 0 && !isMember(reply.Members, c.self) {
			return true
		}
	}
	return false
}
