package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/raft"
)

// maxLag is how many log entries a node may be behind when it becomes a voter or the leader.
const maxLag = 64

// Leadership is transferred on request, and when the leader stops, is removed or cannot serve.

// failedTransfer records a failed transfer to a server in a term; an empty server stands for any. Each is
// tried only once. In hashicorp/raft v1.7.3, a second transfer to a server that cannot catch up hangs
// forever if the leader is deposed, and blocks all writes even after it is reelected.
type failedTransfer struct {
	term   uint64
	server raft.ServerID
}

func (c *consensus) transferFailed(term uint64, server raft.ServerID) bool {
	_, failed := c.failedTransfers.Load(failedTransfer{term, server})
	return failed
}

// transferBeforeStop stops reads and transfers leadership at shutdown, to avoid an election timeout.
func (n *Node) transferBeforeStop(c *consensus) {
	n.draining.Store(true)
	if c.raft.State() != raft.Leader || len(c.servers()) == 1 {
		return
	}
	if c.transferFailed(c.raft.CurrentTerm(), "") { // raft chooses the next leader, and may choose the same one
		n.log.Warn("skipping the leadership transfer: one already failed in this term")
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), min(n.cfg.Timing.Stop, 2*n.cfg.Timing.Heartbeat)) // raft gives up by then
	defer cancel()
	if err := n.await(ctx, c.raft.LeadershipTransfer); err != nil {
		n.log.Warn("the leadership transfer timed out", "error", err)
		return
	}
	n.log.Info("leadership handed over")
}

// transferIfUnfit transfers leadership if this leader cannot serve but another voter can. A restored node
// that is waiting for its peers stays the leader.
func (n *Node) transferIfUnfit(ctx context.Context, c *consensus) {
	if c.raft.State() != raft.Leader || n.leadingProblem() == "" || n.bootstrap.awaited() != "" || !n.changing.TryLock() {
		return
	}
	defer n.changing.Unlock()
	m := n.membership(c)
	for _, member := range n.Members(ctx) {
		st := member.Status
		if !member.Voter || st == nil || st.Fault != "" || st.NodeID == n.cfg.NodeID || st.AppliedIndex+maxLag < c.raft.CommitIndex() {
			continue
		}
		ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
		err := m.transfer(ctx, member.ID)
		cancel()
		n.log.Warn("transferring leadership", "reason", n.leadingProblem(), "to", member.ID, "error", err)
		return
	}
}

// transfer transfers leadership to id, or to the best successor, and waits for the new leader.
func (m *membership) transfer(ctx context.Context, id string) error {
	if id == m.n.cfg.NodeID {
		return nil // it leads
	}
	if !slices.ContainsFunc(m.servers, func(s raft.Server) bool { return s.Suffrage == raft.Voter && s.ID != m.c.self }) {
		return membershipError("there is no other voter that could lead")
	}
	anyone := id == ""
	if anyone {
		id = m.successor(ctx)
	}
	to := m.find(id)
	switch {
	case id == "":
		return notReady("leadership transfer failed: no node is eligible")
	case to == nil:
		return fmt.Errorf("%w: %q", ErrNoNode, id)
	case to.Suffrage != raft.Voter:
		return membershipError("node %s is not a voter yet", id)
	case m.c.transferFailed(m.term, to.ID):
		return notReady("leadership transfer failed: node %s did not take it in this term", id)
	}
	if err := m.checkCanLead(ctx, to); err != nil {
		return err
	}
	if err := m.checkTerm(); err != nil {
		return err
	}
	request := func() raft.Future { return m.c.raft.LeadershipTransferToServer(to.ID, to.Address) }
	switch err := m.n.await(ctx, request); {
	case err == nil:
		return m.awaitLeader(ctx, to.ID, anyone)
	case isTurnedAway(err):
		return err
	case errors.Is(err, ErrShuttingDown), errors.Is(err, raft.ErrRaftShutdown):
		return ErrShuttingDown
	default: // a transfer changes no state, so its outcome is not unknown
		m.c.failedTransfers.Store(failedTransfer{m.term, to.ID}, true)
		m.c.failedTransfers.Store(failedTransfer{m.term, ""}, true)
		return notReady("leadership transfer failed: %s", strings.TrimPrefix(err.Error(), ErrUnknownOutcome.Error()+": "))
	}
}

// successor returns the most advanced voter that could lead; "" if there is none.
func (m *membership) successor(ctx context.Context) string {
	best, applied := "", uint64(0)
	for _, member := range m.n.Members(ctx) {
		s, st := m.find(member.ID), member.Status
		if s == nil || !member.Voter || s.ID == m.c.self || st == nil || st.Fault != "" || m.c.transferFailed(m.term, s.ID) {
			continue
		}
		if best == "" || st.AppliedIndex > applied {
			best, applied = member.ID, st.AppliedIndex
		}
	}
	return best
}

// checkCanLead refuses a server that could not serve: it would transfer leadership again.
func (m *membership) checkCanLead(ctx context.Context, s *raft.Server) error {
	status := m.n.statusOf(ctx, *s)
	if status == nil {
		return notReady("node %s does not answer", nodeIDOf(s.ID))
	} else if status.Fault != "" {
		return membershipError("node %s cannot lead: %s", nodeIDOf(s.ID), status.Fault)
	}
	return nil
}

// awaitLeader waits until an acceptable server is the leader. Raft also reports success if this node was
// merely deposed, so it is an error if a different server wins or none does in time.
func (m *membership) awaitLeader(ctx context.Context, chosen raft.ServerID, anyone bool) error {
	limit := time.After(m.n.cfg.Timing.LeaderWait)
	for {
		l := m.c.leader.Load()
		switch self := l.id == m.c.self; {
		case l.id == "", self && m.c.raft.State() != raft.Leader: // not known yet
		case self:
			return notReady("leadership transfer failed: this node was elected again")
		case anyone, l.id == chosen:
			return nil
		default:
			return notReady("leadership transfer failed: node %s was elected instead", nodeIDOf(l.id))
		}
		select {
		case <-l.until.Done():
			continue
		case <-limit:
		case <-ctx.Done():
		case <-m.n.life.Done():
		}
		return unknown(errors.New("this node stepped down, but the new leader is not known yet"))
	}
}
