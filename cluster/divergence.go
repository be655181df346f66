package cluster

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"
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

// divergence compares the state of this node with that of the voters, and responds to their comparisons.
type divergence struct {
	log    hclog.Logger
	port   *peer.Port
	state  *stateMachine
	store  raft.StableStore
	health *health
	fail   func(error) // tells the node to stop

	mu       sync.Mutex
	compared Comparison             // written by run
	differed map[raft.ServerID]bool // whether each peer differed when it last asked; written by serve
}

// summary returns the results of the checks so far.
func (d *divergence) summary() Comparison {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.compared
}

// hasDiffered reports whether a peer had a different state from this node's when it last asked.
func (d *divergence) hasDiffered(id raft.ServerID) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.differed[id]
}

// run checks the state until ctx is done, and stops this node if it has diverged.
func (d *divergence) run(ctx context.Context, c *consensus) {
	ties := 0 // consecutive checks in which no state had a quorum, and this node differed from the leader
	for pause(ctx, compareEvery); ctx.Err() == nil; pause(ctx, compareEvery) {
		poll, ok := d.poll(ctx, c)
		if !ok {
			continue
		}
		d.record(poll)
		verdict := poll.verdict()
		if verdict == unlikeLeader {
			ties++
		} else {
			ties = 0
		}
		if verdict == outvoted || ties == tieChecks {
			d.stop(poll)
			return
		}
	}
}

// poll asks the other voters for their states. It returns false if there is nothing to compare.
func (d *divergence) poll(ctx context.Context, c *consensus) (statePoll, bool) {
	own, ok := d.state.checkpoints.newest()
	if !ok || !isMember(c.servers(), c.self) || !d.state.view().Founded() {
		return statePoll{}, false
	}
	voters := c.voters()
	p := statePoll{own: own, voters: len(voters), votes: isMember(voters, c.self)}
	replies := askEach(except(voters, c.self), func(s raft.Server) *stateReply { return d.ask(ctx, s, own) })
	for _, r := range replies {
		if r != nil {
			p.replies = append(p.replies, *r)
		}
	}
	p.leads = c.raft.State() == raft.Leader
	p.term = c.raft.CurrentTerm()
	hash, ok := d.state.checkpoints.at(own.index)
	replaced := !ok || hash != own.hash // by a snapshot
	return p, !replaced && len(p.replies) > 0
}

// ask asks a voter for its state at an index. It returns nil if there is no reply that counts.
func (d *divergence) ask(ctx context.Context, s raft.Server, own checkpoint) *stateReply {
	ctx, cancel := context.WithTimeout(ctx, compareTimeout)
	defer cancel()
	call := stateCall{Index: own.index, From: d.port.ID(), Hash: own.hash}
	r, err := peer.Call[stateReply](ctx, d.port, nodeAt(s.ID, s.Address), methodState, call)
	if err != nil || !isComparable(r, s.ID, own.index, d.state.view().Cluster().ClusterID) {
		return nil
	}
	return &r
}

// isComparable reports whether a reply comes from the expected voter, and has a hash of the same index, cluster and
// format. Any other hash could differ even though both nodes are healthy.
func isComparable(r stateReply, voter raft.ServerID, index uint64, clusterID string) bool {
	return r.Known && r.ID == voter && r.Index == index && r.ClusterID == clusterID && r.Format == fsm.StateHashFormat
}

// serve returns this node's state hash at the requested index, waiting briefly to reach it. It records
// whether the caller differs, because a diverged node exits and cannot report that itself.
func (d *divergence) serve(ctx context.Context, c *consensus, call stateCall) stateReply {
	index := call.Index
	ctx, cancel := context.WithTimeout(ctx, compareTimeout)
	defer cancel()
	view, err := d.state.wait(ctx, func(v fsm.View) bool { return v.Index() >= index })
	if err != nil {
		view = d.state.view() // reply anyway, and let Known tell whether there is a hash
	}
	hash, known := d.state.checkpoints.at(index)
	if known {
		d.mu.Lock()
		d.differed[call.From] = hash != call.Hash
		d.mu.Unlock()
	}
	term := c.raft.CurrentTerm()
	return stateReply{
		ID: c.self, ClusterID: view.Cluster().ClusterID, Format: fsm.StateHashFormat,
		Index: index, Hash: hash, Known: known, Term: term, Leads: c.raft.State() == raft.Leader,
	}
}

// statePoll holds the states of the voters at one index.
type statePoll struct {
	own    checkpoint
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

// verdict compares this node's state with the one that a quorum shares or, failing that, with the leader's. A leader of an
// earlier term does not count. The top of this file gives the reasons.
func (p *statePoll) verdict() verdict {
	count := make(map[fsm.Hash]int)
	if p.votes {
		count[p.own.hash]++
	}
	for _, r := range p.replies {
		count[r.Hash]++
	}
	for hash, n := range count { // any order: at most one has more than half
		if n > p.voters/2 {
			if hash == p.own.hash {
				return confirmed
			}
			return outvoted
		}
	}
	for _, r := range p.differing() {
		if r.Leads && r.Term >= p.term && !p.leads {
			return unlikeLeader
		}
	}
	return undecided
}

// differing returns the replies with a different state.
func (p *statePoll) differing() []stateReply {
	return slices.DeleteFunc(slices.Clone(p.replies), func(r stateReply) bool { return r.Hash == p.own.hash })
}

// record counts a check, and logs which nodes differ.
func (d *divergence) record(p statePoll) {
	differing := p.differing()
	for _, r := range differing {
		d.log.Error("state_differs", "node", nodeIDOf(r.ID), "index", p.own.index,
			"stateHash", hex.EncodeToString(p.own.hash[:]), "nodeStateHash", hex.EncodeToString(r.Hash[:]))
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.compared.Checks++
	d.compared.Mismatches += uint64(len(differing))
	if p.verdict() == confirmed {
		d.compared.Index = p.own.index
	}
}

// stop stops this node and marks its data directory as unusable.
func (d *divergence) stop(p statePoll) {
	d.health.noteDiverged()
	reason := p.reason(d.summary().Index)
	err := fmt.Errorf("%w: %s", ErrDiverged, reason)
	if markErr := d.store.Set([]byte(disk.DivergedKey), []byte(reason)); markErr != nil {
		err = errors.Join(fmt.Errorf("marking the data directory as diverged: %w", markErr), err)
	}
	d.fail(err)
}

// reason says in one line which node had which state, and what to do.
func (p *statePoll) reason(lastMatchIndex uint64) string {
	var others []string
	for _, r := range p.replies {
		role := ""
		if r.Leads {
			role = ", the leader,"
		}
		others = append(others, fmt.Sprintf("%s%s has %x", nodeIDOf(r.ID), role, r.Hash))
	}
	was := "it had never been compared before"
	if lastMatchIndex > 0 {
		was = fmt.Sprintf("it last matched at index %d", lastMatchIndex)
	}
	return fmt.Sprintf("at index %d of the log it has hash %x, but %s; %s. Keep its data directory, "+
		"which has the only copy of the latest writes if the others were rolled back. "+
		"Start the node with a new one, and add it again with tesd node add --replace",
		p.own.index, p.own.hash, strings.Join(others, ", "), was)
}

// checkDiverged rejects a data directory that is marked as diverged, since the cause may persist.
func checkDiverged(store raft.StableStore) error {
	reason, err := store.Get([]byte(disk.DivergedKey))
	if err != nil {
		return fmt.Errorf("checking whether the node has diverged: %w", err)
	}
	if len(reason) > 0 {
		return fmt.Errorf("%w, as detected before it stopped: %s", ErrDiverged, reason)
	}
	return nil
}
