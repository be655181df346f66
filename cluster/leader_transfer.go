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

const (
	// bestSuccessor takes the place of a node id, and leaves the choice of the next leader to this one.
	bestSuccessor = ""

	// anyServer takes the place of a server in a failedTransfer, to record that some transfer failed in the term.
	anyServer raft.ServerID = ""

	// unfitTransferTimeout bounds a transfer by transferIfUnfit, which holds up the node's housekeeping.
	unfitTransferTimeout = 2 * time.Second
)

// failedTransfer records a failed transfer to a server in a term. Each is
// tried only once. In hashicorp/raft v1.7.3, a second transfer to a server that cannot catch up hangs
// forever if the leader is deposed, and blocks all writes even after it is reelected.
type failedTransfer struct {
	term   uint64
	server raft.ServerID
}

func (m *membership) transferFailed(term uint64, server raft.ServerID) bool {
	_, failed := m.failedTransfers.Load(failedTransfer{term, server})
	return failed
}

// transferBeforeStop transfers leadership at shutdown, to avoid an election timeout.
// If no voter reports in time that it is ready, raft picks the successor.
func (m *membership) transferBeforeStop(c *consensus) {
	if c.raft.State() != raft.Leader || len(c.servers()) == 1 {
		return
	}
	request := c.raft.LeadershipTransfer
	if to := m.readySuccessor(c); to != nil {
		request = func() raft.Future { return c.raft.LeadershipTransferToServer(to.ID, to.Address) }
	} else if m.transferFailed(c.raft.CurrentTerm(), anyServer) { // raft might pick the server that failed, and then hang
		m.log.Warn("skipping the leadership transfer: one already failed in this term")
		return
	}
	timeout := min(m.cfg.Timing.Stop, 2*m.cfg.Timing.Heartbeat) // raft gives up by then
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	if err := c.futures.await(ctx, request); err != nil {
		m.log.Warn("the leadership transfer timed out", "error", err)
		return
	}
	m.log.Info("leadership handed over")
}

// readySuccessor returns the best successor among the voters that promptly report that they are
// ready or merely cannot forward writes. It returns nil if there is none. Raft's own choice depends
// only on the lengths of the logs, so in an idle cluster it may pick a dead node.
func (m *membership) readySuccessor(c *consensus) *raft.Server {
	ctx, cancel := context.WithTimeout(context.Background(), m.cfg.Timing.Heartbeat/5)
	defer cancel()
	members := slices.DeleteFunc(m.roster.members(ctx, c), func(member Member) bool {
		if member.Status == nil || c.isFarAheadOf(member) {
			return true
		}
		return !member.Status.Ready() && !member.Status.cannotForward()
	})
	change := m.begin(c)
	return change.find(change.successor(members))
}

// transferIfUnfit transfers leadership if this leader cannot serve but another voter can. A restored node
// that is waiting for its peers stays the leader. So does a superseded one, because the next leader might serve.
func (m *membership) transferIfUnfit(ctx context.Context, c *consensus, own condition) {
	problem := own.leadingProblem()
	if c.raft.State() != raft.Leader || problem == "" || own.incomplete != "" || own.superseded != "" {
		return
	}
	if !m.changing.TryLock() {
		return
	}
	defer m.changing.Unlock()
	change := m.begin(c)
	for _, member := range m.roster.members(ctx, c) {
		if !m.couldTakeOver(member) || c.isFarAheadOf(member) {
			continue
		}
		ctx, cancel := context.WithTimeout(ctx, unfitTransferTimeout)
		err := change.transfer(ctx, member.ID)
		cancel()
		m.log.Warn("transferring leadership", "reason", problem, "to", member.ID, "error", err)
		return
	}
}

// isFarAheadOf reports whether a member that has responded lags more than maxLag entries behind this node.
func (c *consensus) isFarAheadOf(member Member) bool {
	return member.Status.AppliedIndex+maxLag < c.raft.CommitIndex()
}

// couldTakeOver reports whether a member is another voter that responds and has no fault that would make it hand over again.
func (m *membership) couldTakeOver(member Member) bool {
	return member.Voter && member.ID != m.cfg.NodeID && member.Status != nil && member.Status.Fault == ""
}

// transfer transfers leadership to id, which may be bestSuccessor, and waits for the new leader.
func (ch *change) transfer(ctx context.Context, id string) error {
	if id == ch.cfg.NodeID {
		return nil // this node is the leader already
	}
	if !slices.ContainsFunc(ch.servers, func(s raft.Server) bool { return s.Suffrage == raft.Voter && s.ID != ch.c.self }) {
		return membershipError("there is no other voter that could lead")
	}
	anyone := id == bestSuccessor
	if anyone {
		id = ch.successor(ch.roster.members(ctx, ch.c))
	}
	to := ch.find(id)
	switch {
	case id == "":
		return notReady("leadership transfer failed: no node is eligible")
	case to == nil:
		return fmt.Errorf("%w: %q", ErrNoNode, id)
	case to.Suffrage != raft.Voter:
		return membershipError("node %s is not a voter yet", id)
	case ch.transferFailed(ch.term, to.ID):
		return notReady("leadership transfer failed: node %s did not take over in this term", id)
	}
	if err := ch.checkCanLead(ctx, to); err != nil {
		return err
	}
	if err := ch.checkTerm(); err != nil {
		return err
	}
	request := func() raft.Future { return ch.c.raft.LeadershipTransferToServer(to.ID, to.Address) }
	switch err := ch.c.futures.await(ctx, request); {
	case err == nil:
		return ch.awaitLeader(ctx, to.ID, anyone)
	case isTurnedAway(err):
		return err
	case errors.Is(err, ErrShuttingDown), errors.Is(err, raft.ErrRaftShutdown):
		return ErrShuttingDown
	default: // a transfer changes no state, so its outcome is not unknown
		ch.failedTransfers.Store(failedTransfer{term: ch.term, server: to.ID}, true)
		ch.failedTransfers.Store(failedTransfer{term: ch.term, server: anyServer}, true)
		return notReady("leadership transfer failed: %s", strings.TrimPrefix(err.Error(), ErrUnknownOutcome.Error()+": "))
	}
}

// successor returns the voter that could lead and has the least to catch up on, or "" if there is none.
//
// A voter that cannot forward writes might be unable to commit them too. It is chosen only if no
// other is ready, which suggests that the fault is at this leader.
func (ch *change) successor(members []Member) string {
	eligible := slices.DeleteFunc(slices.Clone(members), func(member Member) bool {
		s := ch.find(member.ID)
		return s == nil || !ch.couldTakeOver(member) || ch.transferFailed(ch.term, s.ID)
	})
	anyIsReady := slices.ContainsFunc(eligible, func(member Member) bool { return member.Status.Ready() })
	best, applied := "", uint64(0)
	for _, member := range eligible {
		if anyIsReady && member.Status.cannotForward() {
			continue
		}
		if best == "" || member.Status.AppliedIndex > applied {
			best, applied = member.ID, member.Status.AppliedIndex
		}
	}
	return best
}

// checkCanLead refuses a server that could not serve: it would transfer leadership again.
func (ch *change) checkCanLead(ctx context.Context, s *raft.Server) error {
	status := ch.roster.statusOf(ctx, *s)
	if status == nil {
		return notReady("node %s does not answer", nodeIDOf(s.ID))
	} else if status.Fault != "" {
		return membershipError("node %s cannot lead: %s", nodeIDOf(s.ID), status.Fault)
	}
	return nil
}

// awaitLeader waits until chosen is the leader or, if anyone is set, until any other server is. Raft also reports a successful
// transfer if this node was merely deposed, so it is an error if a different server wins or none does in time.
func (ch *change) awaitLeader(ctx context.Context, chosen raft.ServerID, anyone bool) error {
	limit := time.After(ch.cfg.Timing.LeaderWait)
	for {
		l := ch.c.leader.Load()
		self := l.id == ch.c.self
		switch {
		case l.id == "", self && ch.c.raft.State() != raft.Leader: // the election is still running, or l is out of date
		case self:
			return notReady("leadership transfer failed: this node was elected again")
		case anyone, l.id == chosen:
			return nil
		default:
			return notReady("leadership transfer failed: node %s was elected instead", nodeIDOf(l.id))
		}
		select {
		case <-l.until.Done(): // the leader has changed
			continue
		case <-limit:
		case <-ctx.Done():
		case <-ch.stopped:
		}
		return unknown(errors.New("this node stepped down, but the new leader is not known yet"))
	}
}
