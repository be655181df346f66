package cluster

import (
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"
	"github.com/tesd/tesd/cluster/internal/peer"
	"github.com/tesd/tesd/fsm"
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
	NodeID          string
	HTTPAddress     string
	ClusterID       string // empty until the node has seen the bootstrap
	Role            Role
	Leader          string // node id; empty if none is known
	Term            uint64
	CommitIndex     uint64
	AppliedIndex    uint64 // last log index reflected in the served state
	StateHash       string // hex, at AppliedIndex
	StorageFull     bool   // the node rejects writes for lack of space
	SnapshotsFailed uint64 // since startup
	Fault           string // why the node should not lead; empty if it may
	Problem         string // why the node is not ready, apart from a missing leader, and the fix; empty in the first release
	Diverged        bool   // the node's state differs from its peers', and it is stopping
	Compared        Comparison
	Warning         string // security warnings, one per line
	KeyIDs          string // ids of the configured signing keys
	MaxLevel        uint64 // the node's [fsm.MaxLevel]; 0 in the first release
	Version         string // of tesd; empty before 0.4.0
	DiskFree        uint64 // bytes for the data directory; 0 if unknown
	LastBackup      int64  // see [Node.BackupSent]; in Unix milliseconds, or 0
}

// Comparison summarizes a node's divergence checks since startup.
type Comparison struct {
	Checks     uint64 // comparisons that another voter responded to
	Mismatches uint64 // replies with a different state hash
	Index      uint64 // last index at which a quorum agreed with this node, or 0
}

// Member is one node of the cluster's configuration.
type Member struct {
	ID          string
	RaftAddress string
	Voter       bool
	Status      *Status // nil if the node did not respond
	Problem     string  // what is wrong with the node and what to do, if this is known
}

// Status returns the node's status without contacting its peers.
func (n *Node) Status() Status {
	view := n.state.view()
	hash := view.StateHash()
	s := Status{
		NodeID: n.cfg.NodeID, HTTPAddress: n.cfg.HTTPAddress, ClusterID: n.clusterID(view), Role: Nonvoter,
		AppliedIndex: view.Index(), StateHash: hex.EncodeToString(hash[:]), StorageFull: n.full.Load(),
		SnapshotsFailed: n.snapshotsFailed.Load(), Fault: n.leadingProblem(),
		Diverged: n.diverged.Load(), Compared: *n.compared.Load(), KeyIDs: n.keyIDs(), MaxLevel: n.cfg.MaxLevel,
		Version: n.cfg.Version, DiskFree: n.diskFree.Load(), LastBackup: n.lastBackup.Load(),
	}
	if n.cfg.Warning != nil {
		s.Warning = n.cfg.Warning()
	}
	c := n.started()
	if c == nil {
		s.Problem = s.Fault
		return s
	}
	s.Leader, s.Term, s.CommitIndex = n.Leader(), c.raft.CurrentTerm(), c.raft.CommitIndex()
	if s.Problem = s.Fault; s.Problem == "" && s.Leader != "" { // without a leader, the others fail for this reason
		s.Problem = n.firstProblem()
	} else if s.Problem == "" {
		s.Problem = n.addressProblem(c)
	}
	if last, err := c.reads.lastCommand(s.CommitIndex); err == nil && view.Index() >= last {
		s.AppliedIndex = max(s.AppliedIndex, s.CommitIndex) // entries after the last command change no state
	}
	s.Role = n.role(c)
	return s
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

// Leader returns the id of the presumed leader, or "". It is cheap and may be called at any time.
func (n *Node) Leader() string {
	c := n.started()
	if c == nil {
		return ""
	}
	_, leader := c.raft.LeaderWithID()
	return nodeIDOf(leader)
}

// TakesWrites reports whether the node has its data directory and disk space, and has not diverged. It is cheap.
func (n *Node) TakesWrites() bool {
	return !n.full.Load() && !n.diverged.Load() && !n.lastCopy.Load()
}

// clusterID returns the cluster id, which the identity may have before the log is applied.
func (n *Node) clusterID(view fsm.View) string {
	id, _ := n.bootstrap.state()
	return cmp.Or(view.Cluster().ClusterID, id.ClusterID)
}

func (n *Node) role(c *consensus) Role {
	state := c.raft.State()
	switch {
	case state == raft.Leader: // until its own removal is committed
		return Leader
	case n.removed.Load():
		return Nonvoter
	case state == raft.Candidate:
		return Candidate
	}
	for _, s := range c.servers() {
		if s.ID == c.self && s.Suffrage == raft.Voter {
			return Follower
		}
	}
	return Nonvoter
}

// A node that timed out recently gets a shorter timeout, so that a hung node does not delay every
// request. It may just be distant, so it periodically gets the full timeout again.
const (
	statusTimeout      = 400 * time.Millisecond
	shortStatusTimeout = 50 * time.Millisecond
	shortStatusPeriod  = 5 * time.Second
)

// Members returns the members and their statuses, which it polls concurrently for up to 400 ms.
func (n *Node) Members(ctx context.Context) []Member {
	c := n.started()
	if c == nil {
		return n.configuredMembers()
	}
	servers := c.servers()
	members := make([]Member, len(servers))
	var group sync.WaitGroup
	for i, s := range servers {
		members[i] = Member{ID: nodeIDOf(s.ID), RaftAddress: string(s.Address), Voter: s.Suffrage == raft.Voter}
		if s.ID == c.self {
			status := n.Status()
			members[i].Status, members[i].Problem = &status, status.Problem
			members[i].Voter = members[i].Voter && !n.removed.Load()
			continue
		}
		group.Go(func() {
			reply := n.askStatus(ctx, s)
			if reply.ID == s.ID {
				members[i].Status = &reply.Status
			}
			members[i].Problem = n.problemOf(s, reply)
		})
	}
	group.Wait()
	return members
}

// problemOf diagnoses a member from a reply, which may be empty or come from a different node.
func (n *Node) problemOf(s raft.Server, reply statusReply) string {
	id, status := nodeIDOf(s.ID), &reply.Status
	switch {
	case reply.ID == "":
		if differed, _ := n.differed.Load(s.ID); differed == true {
			return "it stopped because its state differed from that of the others; give it an empty data directory, start it, and " +
				addCommand(id, string(s.Address), true)
		}
		return status.Problem
	case nodeIDOf(reply.ID) != id:
		return fmt.Sprintf("another node, %s, answers at its address %s", nodeIDOf(reply.ID), s.Address)
	case reply.ID != s.ID:
		return cmp.Or(status.Problem, status.Fault, "its data directory is not the one that the cluster knows")
	case supportedLevel(Member{Status: status}) < n.cfg.MaxLevel:
		return cmp.Or(status.Problem, status.Fault, "it runs an older release; upgrade it to enable new features")
	}
	return cmp.Or(status.Problem, status.Fault)
}

// statusOf asks another node for its status. It returns nil if the node does not respond.
func (n *Node) statusOf(ctx context.Context, s raft.Server) *Status {
	if reply := n.askStatus(ctx, s); reply.ID == s.ID {
		return &reply.Status
	}
	return nil
}

// askStatus queries whichever node is at a member's address. On failure, the reply has no ID.
func (n *Node) askStatus(ctx context.Context, s raft.Server) statusReply {
	timeout := statusTimeout
	if since, ok := n.silent.Load(s.ID); ok && time.Since(since.(time.Time)) < shortStatusPeriod {
		timeout = shortStatusTimeout
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	reply, err := peer.Call[statusReply](ctx, n.port, nodeAt(s.ID, s.Address), methodStatus, statusCall{})
	if err != nil {
		if timeout == statusTimeout && ctx.Err() != nil {
			n.silent.Store(s.ID, time.Now())
		}
		if errors.Is(err, peer.ErrUntrusted) {
			return statusReply{Status: Status{Problem: err.Error()}}
		}
		return statusReply{}
	}
	n.silent.Delete(s.ID)
	return reply
}

// configuredMembers returns the configured peers and this node, which has not joined them yet.
func (n *Node) configuredMembers() []Member {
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
	return peer.Node{ID: nodeIDOf(id), Address: string(address)}
}

func isMember(servers []raft.Server, id raft.ServerID) bool {
	return slices.ContainsFunc(servers, func(s raft.Server) bool { return s.ID == id })
}
