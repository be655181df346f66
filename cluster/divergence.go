package cluster

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"sort"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/raft"
	"github.com/tesd/tesd/cluster/internal/disk"
	"github.com/tesd/tesd/cluster/internal/peer"
	"github.com/tesd/tesd/fsm"
)

// Nodes that applied the same log must have the same state. A difference means bad memory, a bad disk or
// a bad build, and wrong responses. See decision 0019.
//
// So each node periodically asks the voters for their state hash at its own index, and judges only
// itself:
//
//  1. If a quorum shares a different state, this node stops, even if it is the leader.
//  2. If a quorum shares this node's state, it continues.
//  3. Otherwise, a follower that differs from the leader stops after tieChecks consecutive checks.
//     Neither is known to be right, but clients have seen the leader's state.
//
// A single disagreeing peer therefore stops a node only if it is the leader. A reply counts only if
// voter, index, cluster and hash format all match. Receiving a snapshot voids the check.
const (
	compareEvery   = 2 * time.Second
	compareTimeout = time.Second // for a voter to reach the index and to reply
	tieChecks      = 6           // 12 s: raft reaches a voter that returns within 10 s, and that voter can decide
)

// compareStates runs divergence checks until ctx is done, and stops this node if it has diverged.
func (n *Node) compareStates(ctx context.Context, c *consensus) {
	ties := 0
	for pause(ctx, compareEvery); ctx.Err() == nil; pause(ctx, compareEvery) {
		check, ok := n.check(ctx, c)
		if !ok {
			continue
		}
		n.report(check)
		switch check.verdict() {
		case outvoted:
			n.diverge(check)
			return
		case unlikeLeader:
			if ties++; ties == tieChecks {
				n.diverge(check)
				return
			}
		default:
			ties = 0
		}
	}
}

// check asks the other voters for their states. It returns false if there is nothing to compare.
func (n *Node) check(ctx context.Context, c *consensus) (check, bool) {
	own, ok := n.state.marks.newest()
	k := check{own: own}
	var asked []raft.Server
	member := false
	for _, s := range c.servers() {
		member = member || s.ID == c.self
		if s.Suffrage != raft.Voter {
			continue
		}
		if k.voters++; s.ID == c.self {
			k.votes = true
		} else {
			asked = append(asked, s)
		}
	}
	if !ok || !member || !n.state.view().Founded() {
		return check{}, false
	}
	replies := make([]*stateReply, len(asked))
	var group sync.WaitGroup
	for i, s := range asked {
		group.Go(func() { replies[i] = n.stateOf(ctx, s, own) })
	}
	group.Wait()
	for _, r := range replies {
		if r != nil {
			k.replies = append(k.replies, *r)
		}
	}
	k.leads, k.term = c.raft.State() == raft.Leader, c.raft.CurrentTerm()
	hash, ok := n.state.marks.at(own.index)
	replaced := !ok || hash != own.hash // by a snapshot
	return k, !replaced && len(k.replies) > 0
}

// stateOf asks a voter for its state at an index. It returns nil if there is no reply that counts.
func (n *Node) stateOf(ctx context.Context, s raft.Server, own mark) *stateReply {
	ctx, cancel := context.WithTimeout(ctx, compareTimeout)
	defer cancel()
	r, err := peer.Call[stateReply](ctx, n.port, nodeAt(s.ID, s.Address), methodState, stateCall{own.index, n.port.ID(), own.hash})
	if err != nil || !counts(r, s.ID, own.index, n.state.view().Cluster().ClusterID) {
		return nil
	}
	return &r
}

// counts reports whether a reply can be compared.
func counts(r stateReply, voter raft.ServerID, index uint64, clusterID string) bool {
	return r.Known && r.ID == voter && r.Index == index && r.ClusterID == clusterID && r.Format == fsm.StateHashFormat
}

// stateAt returns this node's state hash at the requested index, waiting briefly to reach it. It records
// whether the caller differs, because a diverged node exits and cannot report that itself.
func (n *Node) stateAt(c *consensus, call stateCall) stateReply {
	index := call.Index
	ctx, cancel := context.WithTimeout(n.life, compareTimeout)
	defer cancel()
	view, err := n.state.wait(ctx, func(v fsm.View) bool { return v.Index() >= index })
	if err != nil {
		view = n.state.view()
	}
	hash, known := n.state.marks.at(index)
	if known && call.From != "" {
		n.differed.Store(call.From, hash != call.Hash)
	}
	term := c.raft.CurrentTerm()
	return stateReply{
		ID: c.self, ClusterID: view.Cluster().ClusterID, Format: fsm.StateHashFormat,
		Index: index, Hash: hash, Known: known, Term: term, Leads: c.raft.State() == raft.Leader,
	}
}

// check holds the states of the voters at one index.
type check struct {
	own    mark
	voters int    // in the configuration
	votes  bool   // this node is a voter
	leads  bool   // this node leads
	term   uint64 // of this node, after the replies

	replies []stateReply // of the other voters
}

// verdict is the conclusion for this node.
type verdict uint8

const (
	undecided    verdict = iota
	confirmed            // rule 2
	outvoted             // rule 1
	unlikeLeader         // rule 3
)

func (k *check) verdict() verdict {
	count := make(map[fsm.Hash]int)
	if k.votes {
		count[k.own.hash]++
	}
	for _, r := range k.replies {
		count[r.Hash]++
	}
	for hash, n := range count { // any order: at most one has more than half
		if n > k.voters/2 {
			if hash == k.own.hash {
				return confirmed
			}
			return outvoted
		}
	}
	for _, r := range k.differing() {
		if r.Leads && r.Term >= k.term && !k.leads {
			return unlikeLeader
		}
	}
	return undecided
}

// differing returns the replies with a different state.
func (k *check) differing() []stateReply {
	return slices.DeleteFunc(slices.Clone(k.replies), func(r stateReply) bool { return r.Hash == k.own.hash })
}

// report counts a check, and logs which nodes differ.
func (n *Node) report(k check) {
	sum := *n.compared.Load()
	sum.Checks++
	if k.verdict() == confirmed {
		sum.Index = k.own.index
	}
	for _, r := range k.differing() {
		sum.Mismatches++
		n.log.Error("state_differs", "node", nodeIDOf(r.ID), "index", k.own.index,
			"stateHash", hex.EncodeToString(k.own.hash[:]), "nodeStateHash", hex.EncodeToString(r.Hash[:]))
	}
	n.compared.Store(&sum)
}

// diverge stops this node and marks its data directory as unusable.
func (n *Node) diverge(k check) {
	n.diverged.Store(true)
	reason := k.reason(n.compared.Load().Index)
	err := fmt.Errorf("%w: %s", ErrDiverged, reason)
	if noted := n.disk.Set([]byte(disk.DivergedKey), []byte(reason)); noted != nil {
		err = errors.Join(fmt.Errorf("marking the data directory as diverged: %w", noted), err)
	}
	n.fail(err)
}

// reason says in one line which node had which state, and what to do.
func (k *check) reason(confirmed uint64) string {
	var others []string
	for _, r := range k.replies {
		role := ""
		if r.Leads {
			role = ", the leader,"
		}
		others = append(others, fmt.Sprintf("%s%s has %x", nodeIDOf(r.ID), role, r.Hash))
	}
	was := "it was not compared before"
	if confirmed > 0 {
		was = fmt.Sprintf("it last matched at index %d", confirmed)
	}
	return fmt.Sprintf("at index %d of the log it has hash %x, but %s; %s. Keep its data directory to examine it, "+
		"give it an empty one, and add it again with tesd node add --replace", k.own.index, k.own.hash, strings.Join(others, ", "), was)
}

// checkDiverged rejects a data directory that is marked as diverged, since the cause may persist.
func checkDiverged(store raft.StableStore) error {
	reason, err := store.Get([]byte(disk.DivergedKey))
	if err != nil {
		return fmt.Errorf("reading whether the node has diverged: %w", err)
	}
	if len(reason) > 0 {
		return fmt.Errorf("%w, as detected before it stopped: %s", ErrDiverged, reason)
	}
	return nil
}

// mark is the hash of the state after an entry of the log.
type mark struct {
	index uint64
	hash  fsm.Hash
}

// keptMarks is the minimum number of retained marks: several seconds at any rate, in up to 320 KiB.
const keptMarks = 4096

// marks holds the state hashes of recent consecutive entries, in order. It is safe for concurrent use.
type marks struct {
	mu  sync.Mutex
	all []mark
}

func (m *marks) add(k mark) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if len(m.all) == 2*keptMarks {
		m.all = append(m.all[:0], m.all[keptMarks:]...)
	}
	m.all = append(m.all, k)
}

// restart forgets all marks but one, because a snapshot has replaced the state.
func (m *marks) restart(k mark) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.all = append(m.all[:0], k)
}

// newest returns the last mark; ok is false if there is none.
func (m *marks) newest() (k mark, ok bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if len(m.all) == 0 {
		return mark{}, false
	}
	return m.all[len(m.all)-1], true
}

// at returns the state hash after the last command at or below index, if it is applied and retained.
func (m *marks) at(index uint64) (hash fsm.Hash, ok bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	above := sort.Search(len(m.all), func(i int) bool { return m.all[i].index > index })
	if above == 0 {
		return fsm.Hash{}, false
	}
	k := m.all[above-1]
	return k.hash, above < len(m.all) || k.index == index
}
