package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"
	"github.com/tesd/tesd/cluster/internal/peer"
)

// roster asks the nodes of a cluster about themselves. This node answers without the network.
type roster struct {
	life       context.Context // ends when the node stops
	cfg        *Config
	port       *peer.Port
	health     *health
	divergence *divergence
	ownStatus  func() Status
	ownProbe   func(probeCall) probeReply

	contacts contacts
}

// members returns the members with the statuses of those that reply promptly.
func (r *roster) members(ctx context.Context, c *consensus) []Member {
	return r.poll(ctx, c, c.servers(), contact.timeout)
}

// describe implements [Node.Members] for a node that is a member. Unlike members, it tells a node
// that is slow or out of this node's reach from one that is down.
func (r *roster) describe(ctx context.Context, c *consensus) []Member {
	servers := c.servers()
	members := r.poll(ctx, c, servers, contact.patientTimeout)
	leads := func(m Member) bool { return m.Status != nil && m.Status.Role == Leader }
	if !slices.ContainsFunc(members, leads) {
		// Without a leader, clients assume that a silent voter has lost its data if it has a Problem.
		return members
	}
	for i, m := range members {
		if m.Status == nil && m.Problem == "" {
			members[i].Problem = r.contacts.of(servers[i].ID).explainSilence(r.cfg.NodeID)
		}
	}
	return members
}

// poll asks the servers for their statuses, and gives each the time that timeout returns.
func (r *roster) poll(ctx context.Context, c *consensus, servers []raft.Server, timeout func(contact) time.Duration) []Member {
	return askEach(servers, func(s raft.Server) Member {
		member := Member{ID: nodeIDOf(s.ID), RaftAddress: string(s.Address), Voter: s.Suffrage == raft.Voter}
		if s.ID == c.self {
			member.Status = new(r.ownStatus())
			member.Problem = member.Status.Problem
			member.Voter = member.Voter && !r.health.condition().removed // its own configuration may predate its removal
			return member
		}
		reply := r.askWithin(ctx, s, timeout(r.contacts.of(s.ID)))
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
			return "it stopped because its state differed from that of the others; keep its data directory, " +
				"which has the only copy of the latest writes if the others were rolled back; start it with a new one, and " +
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
	if reply := r.askWithin(ctx, s, r.contacts.of(s.ID).timeout()); reply.ID == s.ID {
		return &reply.Status
	}
	return nil
}

// askWithin queries whichever node is at a member's address. On failure, the reply has no ID.
func (r *roster) askWithin(ctx context.Context, s raft.Server, timeout time.Duration) statusReply {
	select {
	case reply := <-r.ask(s):
		return reply
	case <-ctx.Done():
	case <-time.After(timeout):
		r.contacts.noteTimeout(s.ID, timeout)
	}
	return statusReply{}
}

// ask starts a status call, and records how it ends even if nobody waits for the reply.
func (r *roster) ask(s raft.Server) <-chan statusReply {
	done := make(chan statusReply, 1)
	go func() {
		ctx, cancel := context.WithTimeout(r.life, statusCallLife)
		defer cancel()
		began := time.Now()
		reply, err := peer.Call[statusReply](ctx, r.port, nodeAt(s.ID, s.Address), methodStatus, statusCall{To: s.ID})
		if errors.Is(err, peer.ErrUntrusted) {
			reply.Status.Problem = err.Error()
		}
		r.contacts.noteCall(s.ID, reply.ID, time.Since(began))
		done <- reply
	}()
	return done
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
