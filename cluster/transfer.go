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

// Leadership is transferred when somebody asks for it, when the leader stops, when it is removed,
// and when it cannot serve.

// failedTransfer is a transfer to a server that failed in a term. A second one without a server says
// that any failed. Raft is asked only once for each server and term. If a server does not accept
// the entries that it needs first, hashicorp/raft v1.7.3 waits for them in a second transfer. If
// the leader is deposed meanwhile it waits forever, and refuses all writes, even when the node
// leads again.
type failedTransfer struct {
	term   uint64
	server raft.ServerID
}

func (c *consensus) transferFailed(term uint64, server raft.ServerID) bool {
	_, failed := c.failedTransfers.Load(failedTransfer{term, server})
	return failed
}

// transferBeforeStop stops reads and transfers leadership when this node stops, so that the cluster
// does not have to wait for an election.
func (n *Node) transferBeforeStop(c *consensus) {
	n.draining.Store(true)
	if c.raft.State() != raft.Leader || len(c.servers()) == 1 {
		return
	}
	if c.transferFailed(c.raft.CurrentTerm(), "") { // raft chooses the next leader, and may choose the same one
		n.log.Warn("leadership is not handed over: a node did not take it in this term")
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), min(n.cfg.Timing.Stop, 2*n.cfg.Timing.Heartbeat)) // raft gives up by then
	defer cancel()
	if err := n.await(ctx, c.raft.LeadershipTransfer); err != nil {
		n.log.Warn("leadership could not be handed over in time", "error", err)
		return
	}
	n.log.Info("leadership handed over")
}

// transferIfUnfit transfers leadership if this node leads but cannot serve, and another voter can. A
// node that waits for the members of its restored cluster continues to lead.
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
		n.log.Warn("leadership is given away", "reason", n.leadingProblem(), "to", member.ID, "error", err)
		return
	}
}

// transfer transfers leadership to a node, or to the most advanced other voter if id is empty. It
// waits until the new leader is known.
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
		return notReady("leadership could not be handed over: there is no node that could take it")
	case to == nil:
		return fmt.Errorf("%w: %q", ErrNoNode, id)
	case to.Suffrage != raft.Voter:
		return membershipError("node %s is no voter yet", id)
	case m.c.transferFailed(m.term, to.ID):
		return notReady("leadership could not be handed over: node %s did not take it in this term", id)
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
	case errors.Is(err, errNotLeader):
		return err
	case errors.Is(err, ErrShuttingDown), errors.Is(err, raft.ErrRaftShutdown):
		return ErrShuttingDown
	default: // a transfer changes no state, so its outcome is not unknown
		m.c.failedTransfers.Store(failedTransfer{m.term, to.ID}, true)
		m.c.failedTransfers.Store(failedTransfer{m.term, ""}, true)
		return notReady("leadership could not be handed over: %s", strings.TrimPrefix(err.Error(), ErrUnknownOutcome.Error()+": "))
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

// awaitLeader waits until the chosen server is known to lead, or any other one if anyone may. Raft
// reports the same success when the leader was deposed meanwhile. So it is an error if another
// server was elected, or if no leader is known in time.
func (m *membership) awaitLeader(ctx context.Context, chosen raft.ServerID, anyone bool) error {
	limit := time.After(m.n.cfg.Timing.LeaderWait)
	for {
		l := m.c.leader.Load()
		switch self := l.id == m.c.self; {
		case l.id == "", self && m.c.raft.State() != raft.Leader: // not known yet
		case self:
			return notReady("leadership could not be handed over: this node was elected again")
		case anyone, l.id == chosen:
			return nil
		default:
			return notReady("leadership could not be handed over: node %s was elected instead", nodeIDOf(l.id))
		}
		select {
		case <-l.until.Done():
			continue
		case <-limit:
		case <-ctx.Done():
		case <-m.n.life.Done():
		}
		return unknown(errors.New("this node leads no more, and it is not known yet who does"))
	}
}
