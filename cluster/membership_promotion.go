package cluster

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/hashicorp/raft"
)

// promotionTicks is the number of consecutive ticks for which a non-voter must be caught up. A voter that
// immediately falls behind would weaken the quorum.
const promotionTicks = 3

// promoteCaughtUp promotes a non-voter once it has been caught up for promotionTicks consecutive calls. Only the leader promotes.
func (m *membership) promoteCaughtUp(ctx context.Context, c *consensus) {
	before := m.caughtUpFor
	m.caughtUpFor = nil // a count starts over unless this call renews it
	if c.raft.State() != raft.Leader || !m.changing.TryLock() {
		return
	}
	defer m.changing.Unlock()
	m.caughtUpFor = make(map[raft.ServerID]int)
	change := m.begin(c)
	var members []Member // polled only if there is a non-voter
	for _, s := range change.servers {
		if s.Suffrage == raft.Voter {
			continue
		}
		if members == nil {
			members = m.roster.members(ctx, c)
		}
		obstacle := cmp.Or(m.limitObstacle(members, nodeIDOf(s.ID)), m.lagObstacle(members, nodeIDOf(s.ID), c.raft.CommitIndex()))
		if obstacle != "" {
			if obstacle != m.lastObstacle {
				m.lastObstacle = obstacle
				m.log.Info("a new node cannot be promoted yet", "node", nodeIDOf(s.ID), "reason", obstacle)
			}
			continue
		}
		m.caughtUpFor[s.ID] = before[s.ID] + 1
		if m.caughtUpFor[s.ID] >= promotionTicks {
			change.promote(ctx, s)
			return // the configuration has changed
		}
	}
}

// lagObstacle returns why a non-voter cannot be promoted yet, or "". All voters must be caught up too:
// one that misses the promotion would not vote for the new voter.
func (m *membership) lagObstacle(members []Member, id string, commit uint64) string {
	clusterID := m.state.view().Cluster().ClusterID
	for _, member := range members {
		switch {
		case !member.Voter && member.ID != id: // other non-voters do not matter
		case member.Status == nil:
			return fmt.Sprintf("node %s does not answer", member.ID)
		case member.Status.ClusterID != clusterID: // it has not applied the first entry yet
			return fmt.Sprintf("node %s has not joined yet", member.ID)
		case member.Status.AppliedIndex+maxLag < commit:
			return fmt.Sprintf("node %s is behind", member.ID)
		}
	}
	return ""
}

// limitObstacle returns why a non-voter's state limit rules out its promotion, or "". The smallest limit among the voters
// applies to the whole cluster, so a new voter that is already full would block new versions. A node whose limit is at
// least that of some voter makes nothing worse and is accepted, so that a full cluster can still replace a node.
func (m *membership) limitObstacle(members []Member, id string) string {
	i := slices.IndexFunc(members, func(member Member) bool { return member.ID == id })
	if i < 0 || members[i].Status == nil {
		return ""
	}
	status := members[i].Status
	room := Room{Size: max(status.StateBytes, sharedSize(m.state.view())), Limit: status.StateLimit} // it may not have the state yet
	isAsSmall := func(other Member) bool {
		return other.Voter && other.Status != nil && other.Status.StateLimit > 0 && other.Status.StateLimit <= room.Limit
	}
	if !room.Full() || slices.ContainsFunc(members, isAsSmall) {
		return ""
	}
	// "tesd node add" recognizes this warning by the word "state-limit".
	return fmt.Sprintf("its state-limit is %s, but the state already uses %s", byteSize(room.Limit), byteSize(room.Size))
}

// explainMissingVotes adds a warning to the status of each non-voter that cannot be promoted yet.
func (m *membership) explainMissingVotes(members []Member, commit uint64) {
	for _, member := range members {
		if member.Voter || member.Status == nil {
			continue
		}
		warning := ""
		if reason := m.limitObstacle(members, member.ID); reason != "" {
			warning = "it cannot become a voter, because " + reason + "; " + limitAdvice(member.ID)
		} else if obstacle := m.lagObstacle(members, member.ID, commit); obstacle != "" && member.Problem == "" {
			warning = "it has no vote yet, because " + obstacle + "; wait, and if this persists, repair or remove that node"
		}
		member.Status.Warning = joinLines(member.Status.Warning, warning)
	}
}

// promote makes a server a voter. A failure is only logged, because the next call of promoteCaughtUp tries again.
func (ch *change) promote(ctx context.Context, s raft.Server) {
	ctx, cancel := context.WithTimeout(ctx, changeTimeout)
	defer cancel()
	err := ch.commit(ctx, func(base uint64) raft.IndexFuture { return ch.c.raft.AddVoter(s.ID, s.Address, base, changeTimeout) })
	if err != nil {
		ch.log.Warn("a new node could not be promoted", "node", nodeIDOf(s.ID), "error", err)
		return
	}
	ch.log.Info("node_promoted", "node", nodeIDOf(s.ID))
}
