package cluster

import (
	"context"
	"fmt"

	"github.com/hashicorp/raft"
)

// promotionTicks is the number of consecutive ticks for which a non-voter must be caught up. A voter that
// immediately falls behind would weaken the quorum.
const promotionTicks = 3

// promotion promotes non-voters.
type promotion struct {
	ticks  map[raft.ServerID]int // how many times in a row each non-voter had caught up
	logged string                // the last reason why a node was not promoted
}

// tick, on the leader, promotes a non-voter that has been caught up for long enough.
func (p *promotion) tick(ctx context.Context, n *Node, c *consensus) {
	if c.raft.State() != raft.Leader || !n.changing.TryLock() {
		p.ticks = nil
		return
	}
	defer n.changing.Unlock()
	m := n.membership(c)
	ticks := make(map[raft.ServerID]int)
	var members []Member
	for _, s := range m.servers {
		if s.Suffrage == raft.Voter {
			continue
		}
		if members == nil {
			members = n.Members(ctx)
		}
		if reason := n.notPromotable(members, nodeIDOf(s.ID), c.raft.CommitIndex()); reason != "" {
			if p.logged != reason {
				p.logged = reason
				n.log.Info("a new node is not promoted yet", "node", nodeIDOf(s.ID), "reason", reason)
			}
			continue
		}
		if ticks[s.ID] = p.ticks[s.ID] + 1; ticks[s.ID] >= promotionTicks {
			m.promote(ctx, s)
			break // the configuration has changed
		}
	}
	p.ticks = ticks
}

// notPromotable returns why a non-voter cannot be promoted yet, or "". All voters must be caught up too:
// one that misses the promotion would not vote for the new voter.
func (n *Node) notPromotable(members []Member, id string, commit uint64) string {
	clusterID := n.state.view().Cluster().ClusterID
	for _, m := range members {
		switch {
		case !m.Voter && m.ID != id:
		case m.Status == nil:
			return fmt.Sprintf("node %s does not answer", m.ID)
		case m.Status.ClusterID != clusterID: // it has not applied the first entry yet
			return fmt.Sprintf("node %s has not joined yet", m.ID)
		case m.Status.AppliedIndex+maxLag < commit:
			return fmt.Sprintf("node %s is behind", m.ID)
		}
	}
	return ""
}

func (m *membership) promote(ctx context.Context, s raft.Server) {
	ctx, cancel := context.WithTimeout(ctx, changeTimeout)
	defer cancel()
	err := m.commit(ctx, func(base uint64) raft.IndexFuture { return m.c.raft.AddVoter(s.ID, s.Address, base, changeTimeout) })
	if err != nil {
		m.n.log.Warn("a new node could not be promoted", "node", nodeIDOf(s.ID), "error", err)
		return
	}
	m.n.log.Info("node_promoted", "node", nodeIDOf(s.ID))
}
