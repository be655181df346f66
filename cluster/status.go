package cluster

import (
	"cmp"
	"context"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/raft"
	"github.com/tesd/tesd/cluster/internal/peer"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/node/readiness"
	"github.com/tesd/tesd/internal/text/phrase"
)

// Role is a node's current raft role.
type Role string

const (
	Leader    Role = "leader"
	Follower  Role = "follower"
	Candidate Role = "candidate"
	Nonvoter  Role = "nonvoter"
)

// Status is a node's local view of itself.
type Status struct {
	NodeID      string
	HTTPAddress string

	// ClusterID is empty until the node has seen the bootstrap.
	ClusterID string

	Role Role

	// Leader is the node id of the leader, or empty if none is known.
	Leader string

	Term        uint64
	CommitIndex uint64

	// AppliedIndex is the last log index that the served state reflects.
	AppliedIndex uint64

	// StateHash is the hash of the state at AppliedIndex, in hex.
	StateHash string

	// StorageFull reports that the node rejects writes for lack of disk space.
	StorageFull bool

	// SnapshotsFailed counts the snapshots that have failed since startup.
	SnapshotsFailed uint64

	// Fault says why the node should not lead. It is empty if the node may lead.
	Fault string

	// Problem says why the node is not ready, apart from a missing leader, and how to fix that. The
	// first release leaves it empty.
	Problem string

	// Diverged reports that the node is stopping because its state differs from its peers'.
	Diverged bool

	Compared Comparison

	// Warning lists dangers to a node that still works, one per line.
	Warning string

	// KeyIDs lists the ids of the configured signing keys.
	KeyIDs string

	// MaxLevel is the node's [fsm.MaxLevel].
	MaxLevel uint64

	// Version is the release of tesd that the node runs.
	Version string

	// DiskFree is the free space for the data directory in bytes, or 0 if it is unknown.
	DiskFree uint64

	// LastBackup is when the node last sent a complete backup, in Unix milliseconds, or 0. See
	// [Node.BackupSent].
	LastBackup int64

	// BackupComplete is the time up to which a continuous backup is complete, in Unix milliseconds,
	// or 0. See [Node.LogStored].
	BackupComplete int64

	// BackupForked is the last such time of a backup whose directory had two histories, or 0.
	BackupForked int64

	// HasBackup reports that the node knows of a continuous backup, perhaps from before its start.
	HasBackup bool `json:",omitzero"`

	// HoldsWrites reports that the node is waiting for that backup.
	HoldsWrites bool `json:",omitzero"`

	// Time is the time on the node's own clock, in Unix milliseconds.
	Time int64

	// ClockAhead is how far the node's clock is ahead of all other voters. It is negative if the
	// clock is behind all of them.
	ClockAhead time.Duration

	// StateAhead is how far the last timestamp of the log is ahead of every voter's clock.
	StateAhead time.Duration

	// Voters is the number of voters in the node's configuration.
	Voters int

	// FailureTolerance is how many more voters may fail before writes stop. Only the
	// leader sets it.
	FailureTolerance int

	// StateBytes is the size of the node's state, as [fsm.View.Size] reports it.
	StateBytes int64

	// StateLimit is the node's [Config.StateLimit].
	StateLimit int64

	// SharedBytes is StateBytes without [fsm.View.HistoryInMemory].
	SharedBytes int64

	RaftAddress string // RaftAddress is the node's [Config.RaftAddress].

	// ClockDoubt says in which direction [Node.Now] may be wrong. It is not sent to other nodes.
	ClockDoubt ClockDoubt `json:"-"`
}

// Comparison summarizes a node's divergence checks since startup.
type Comparison struct {
	Checks     uint64 // Checks counts the comparisons that another voter responded to.
	Mismatches uint64 // Mismatches counts the replies with a different state hash.
	Index      uint64 // Index is the last index at which a quorum agreed with this node, or 0.
}

// Member is one node of the cluster's configuration.
type Member struct {
	ID          string
	RaftAddress string
	Voter       bool
	Status      *Status // Status is nil if the node did not respond.
	Problem     string  // Problem says what is wrong with the node and what to do, if known.
}

// Status returns the node's status without contacting its peers.
func (n *Node) Status() Status {
	view := n.state.view()
	hash := view.StateHash()
	condition := n.fullCondition()
	holdsWrites := n.witness.holds() // before BackupComplete, which is set before a hold ends
	s := Status{
		NodeID:          n.cfg.NodeID,
		HTTPAddress:     n.cfg.HTTPAddress,
		RaftAddress:     n.cfg.RaftAddress,
		ClusterID:       n.clusterID(view),
		Role:            Nonvoter, // until raft has started
		AppliedIndex:    view.Index(),
		StateHash:       hex.EncodeToString(hash[:]),
		StorageFull:     condition.diskFull,
		SnapshotsFailed: n.snapshots.failureCount(),
		Fault:           condition.leadingProblem(),
		Diverged:        condition.diverged,
		Compared:        n.divergence.summary(),
		KeyIDs:          n.keys.ids(),
		MaxLevel:        n.cfg.MaxLevel,
		Version:         n.cfg.Version,
		DiskFree:        n.health.freeSpace(),
		LastBackup:      n.lastBackup.Load(),
		BackupComplete:  n.witness.complete.Load(),
		BackupForked:    n.witness.forked.Load(),
		HasBackup:       n.bootstrap.currentIdentity().HasBackup,
		HoldsWrites:     holdsWrites,
		Warning:         n.warning(view),
		Time:            n.cfg.Clock().UnixMilli(),
		ClockAhead:      n.clock.ahead(),
		StateAhead:      n.clock.stateAhead(view.Stamp()),
		StateBytes:      view.Size(),
		StateLimit:      n.cfg.StateLimit,
		SharedBytes:     sharedSize(view),
		ClockDoubt:      n.clock.doubt(),
	}
	c := n.started()
	if c == nil {
		s.Problem = s.Fault
		return s
	}
	s.Role = c.role(condition.removed)
	s.Leader = n.Leader()
	s.Term = c.raft.CurrentTerm()
	s.CommitIndex = c.raft.CommitIndex()
	s.Voters = len(c.voters())
	if s.Role == Leader && condition.writes.problem == "" {
		s.FailureTolerance = n.survey.tolerance(s.Voters)
	}
	if s.Leader != "" {
		s.Problem = cmp.Or(s.Fault, condition.firstProblem())
	} else { // the readiness checks would only repeat that there is no leader
		s.Problem = cmp.Or(s.Fault, n.addressProblem(c))
	}
	if last, err := c.reads.lastCommand(s.CommitIndex); err == nil && view.Index() >= last {
		s.AppliedIndex = max(s.AppliedIndex, s.CommitIndex) // entries after the last command change no state
	}
	return s
}

// reportStatus responds to the status call of another node.
func (n *Node) reportStatus(call statusCall) statusReply {
	reply := statusReply{ID: n.port.ID(), Status: n.Status(), Stalled: n.health.condition().writes.stalled}
	if call.To != "" && call.To != reply.ID {
		reply.Supersedes = n.supersededClusters()
		reply.Lineage = n.lineage()
	}
	return reply
}

// warning returns the warnings of the node and of its configuration, one per line.
func (n *Node) warning(view fsm.View) string {
	lines := append(n.clock.warnings(view.Stamp()), n.bound.warnings(view)...)
	if c := n.started(); c != nil {
		lines = append(lines, n.roster.contacts.warnings(c.voters())...)
	}
	if n.cfg.Warning != nil {
		lines = append(lines, n.cfg.Warning())
	}
	return joinLines(lines...)
}

// joinLines joins the lines that are not empty.
func joinLines(lines ...string) string {
	return strings.Join(slices.DeleteFunc(lines, func(line string) bool { return line == "" }), "\n")
}

// addressProblem explains why the other members may not reach this node, or returns "". A difference in the address is only
// a problem while the node knows no leader, because both addresses may lead to the node.
func (n *Node) addressProblem(c *consensus) string {
	servers := c.servers()
	own := slices.IndexFunc(servers, func(s raft.Server) bool { return s.ID == c.self })
	if own < 0 || len(servers) == 1 || string(servers[own].Address) == n.cfg.RaftAddress {
		return ""
	}
	return fmt.Sprintf("its raft address has changed from %s, which the other nodes dial, to %s; "+
		`if they have a leader, run "tesd node add %s"; otherwise see "Move all nodes" in docs/cluster/operations.md`,
		servers[own].Address, n.cfg.RaftAddress, phrase.ShellQuote(n.cfg.NodeID+"="+n.cfg.RaftAddress))
}

// BackupSent notes in the node's status that a client has received a complete backup. A restart forgets that.
func (n *Node) BackupSent(at time.Time) { n.lastBackup.Store(at.UnixMilli()) }

// Ready reports whether the node was ready to serve requests.
func (s *Status) Ready() bool { return s.Leader != "" && s.Problem == "" && s.Fault == "" }

// cannotForward reports whether the node was up to date, but could not forward writes.
func (s *Status) cannotForward() bool { return strings.HasPrefix(s.Problem, readiness.CannotForward) }

// Leader returns the id of the presumed leader, or "". It is cheap and may be called at any time.
func (n *Node) Leader() string {
	c := n.started()
	if c == nil {
		return ""
	}
	_, leader := c.raft.LeaderWithID()
	return nodeIDOf(leader)
}

// clusterID returns the cluster id, which the identity may have before the log is applied.
func (n *Node) clusterID(view fsm.View) string {
	return cmp.Or(view.Cluster().ClusterID, n.bootstrap.currentIdentity().ClusterID)
}

// role returns the role of this node. A removed node may not have received the configuration that lacks it.
func (c *consensus) role(removed bool) Role {
	state := c.raft.State()
	switch {
	case state == raft.Leader: // until its own removal is committed
		return Leader
	case removed:
		return Nonvoter
	case state == raft.Candidate:
		return Candidate
	case isMember(c.voters(), c.self):
		return Follower
	}
	return Nonvoter
}

// Members returns the members and their statuses, which it polls concurrently for up to 400 ms.
// It waits up to 800 ms for a node that has recently replied later than that.
func (n *Node) Members(ctx context.Context) []Member {
	c := n.started()
	if c == nil {
		return n.membersBeforeJoining()
	}
	commit := c.raft.CommitIndex() // before the poll, or every member of a busy cluster would seem to be behind
	members := n.roster.describe(ctx, c)
	n.membership.explainMissingVotes(members, commit)
	return members
}

// membersBeforeJoining returns the members as far as [Config.Peers] tells, for a node that has no configuration of raft yet.
// The peers are the initial voters. This node has no vote until it has joined, even if it is one of them.
func (n *Node) membersBeforeJoining() []Member {
	status := n.Status()
	members := []Member{{ID: n.cfg.NodeID, RaftAddress: n.cfg.RaftAddress, Status: &status, Problem: status.Problem}}
	for _, p := range n.cfg.Peers {
		if p.ID != n.cfg.NodeID {
			members = append(members, Member{ID: p.ID, RaftAddress: p.Address, Voter: true})
		}
	}
	return members
}

// memberAt returns the member that the configuration has at an address.
func (n *Node) memberAt(address raft.ServerAddress) (raft.ServerID, error) {
	c := n.started()
	if c == nil {
		return "", errNotLeader
	}
	for _, s := range c.servers() {
		if s.Address == address {
			return s.ID, nil
		}
	}
	return "", fmt.Errorf("no member has the address %s", address)
}

// nodeAt returns how to connect to a raft server.
func nodeAt(id raft.ServerID, address raft.ServerAddress) peer.Node {
	return peer.Node{ID: string(id), Address: string(address)}
}

func isMember(servers []raft.Server, id raft.ServerID) bool {
	return slices.ContainsFunc(servers, func(s raft.Server) bool { return s.ID == id })
}

// except returns a copy of servers without one of them.
func except(servers []raft.Server, id raft.ServerID) []raft.Server {
	return slices.DeleteFunc(slices.Clone(servers), func(s raft.Server) bool { return s.ID == id })
}
