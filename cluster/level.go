package cluster

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/hashicorp/raft"
	"github.com/tesd/tesd/fsm"
)

// The leader raises the feature level (see [fsm.MaxLevel]) once all members support it. It polls them
// with the membership locked, and never adds a node that is too old. A build that slips past these
// checks, such as by an ill-timed downgrade, stops at the first unknown command instead of diverging.

// supportedLevel returns a member's highest feature level. A member that does not respond may run any release, and the first
// release reports no level, so both count as level 1.
func supportedLevel(m Member) uint64 {
	if m.Status == nil {
		return 1
	}
	return max(m.Status.MaxLevel, 1)
}

// upgradeSlice limits how long raiseLevelIfSupported works at a time, so that a long backfill delays neither
// membership changes nor the rest of the leader's housekeeping.
const upgradeSlice = time.Second

// raiseLevelIfSupported raises the feature level if all members support a higher one. Only the leader calls it.
// One [fsm.Upgrade] converts a bounded part of the state, so a large state takes many commands, and
// possibly several calls.
func (m *membership) raiseLevelIfSupported(ctx context.Context, c *consensus) {
	current := m.state.view().Level()
	if current >= m.cfg.MaxLevel || !m.changing.TryLock() {
		return
	}
	defer m.changing.Unlock()
	change := m.begin(c)
	level := m.cfg.MaxLevel
	for _, member := range m.roster.members(ctx, c) {
		level = min(level, supportedLevel(member))
	}
	if level <= current {
		return
	}
	command := fsm.Command{Actor: "system", Op: fsm.Upgrade{Level: level}}
	for start := time.Now(); time.Since(start) < upgradeSlice && change.checkTerm() == nil; {
		if _, err := c.commitOwn(ctx, command); err != nil {
			m.log.Warn("cannot raise the feature level", "level", level, "error", err)
			return
		}
		if m.state.view().Level() >= level {
			m.log.Info("level_raised", "level", level)
			return
		}
	}
}

// awaitLevel waits until the cluster has a feature level. It returns [ErrNotReady], naming any members that block it.
func (n *Node) awaitLevel(ctx context.Context, level uint64) error {
	if n.state.view().Level() >= level {
		return nil
	}
	var missing []string
	for _, m := range n.Members(ctx) {
		if supportedLevel(m) < level {
			fault := "runs an older release"
			if m.Status == nil {
				fault = "does not answer"
			}
			missing = append(missing, fmt.Sprintf("node %s (%s) %s", m.ID, m.RaftAddress, fault))
		}
	}
	if len(missing) > 0 {
		return notReady("this needs a newer tesd on all nodes, but %s", strings.Join(missing, " and "))
	}
	ctx, cancel := context.WithTimeout(ctx, n.cfg.Timing.LeaderWait)
	defer cancel()
	if _, err := n.state.wait(ctx, func(v fsm.View) bool { return v.Level() >= level }); err != nil {
		return notReady("the cluster is raising its feature level; try again")
	}
	return nil
}

// checkLevel rejects a node that is too old for the cluster's feature level.
func (ch *change) checkLevel(ctx context.Context, s raft.Server) error {
	if s.ID == ch.c.self {
		return nil
	}
	status := ch.roster.statusOf(ctx, s)
	if status == nil {
		return notReady("node %s does not answer at %s", nodeIDOf(s.ID), s.Address)
	}
	supported := supportedLevel(Member{Status: status})
	if supported >= ch.cfg.MaxLevel { // the cluster's level cannot exceed what its leader supports
		return nil
	}
	// A new leader may not have applied an upgrade from an earlier term yet.
	if err := ch.c.futures.await(ctx, func() raft.Future { return ch.c.raft.Barrier(changeTimeout) }); err != nil {
		return errUnreadyLeader()
	}
	if supported < ch.state.view().Level() {
		return membershipError("node %s runs a release that cannot read the state of this cluster; upgrade it first", nodeIDOf(s.ID))
	}
	return nil
}
