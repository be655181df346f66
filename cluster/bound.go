package cluster

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	"github.com/tesd/tesd/fsm"
)

// All nodes hold the same state, so the kernel would kill them together if it outgrew their memory. The leader therefore
// refuses commands that make a full state grow. It does so before the log, so that whatever is committed is applied by all.

const (
	logFullEvery = time.Minute // at most, because a state whose keys are expiring can hover around its limit

	expireKeysEvery = time.Minute
	expireKeysAgain = 10 * time.Millisecond // if the last entry has removed keys
)

// stateBound knows the limits of the voters, and enforces them at the leader. It is safe for concurrent use.
type stateBound struct {
	cfg      *Config
	state    *stateMachine
	others   atomic.Pointer[[]stateLimit] // of the other voters; never nil; written by update
	nonvoter atomic.Bool                  // this node's own limit does not count; written by update

	// Only logChange uses these fields.
	loggedFull bool      // the last event was state_full
	loggedAt   time.Time // of the last state_full
}

// A stateLimit is the limit of one node.
type stateLimit struct {
	node    string
	bytes   int64 // 0 for none
	history int64 // see [fsm.View.HistoryInMemory]
}

// roomFor returns the room that the node has once it has applied the same log as a view.
func (l stateLimit) roomFor(view fsm.View) Room {
	return Room{node: l.node, Size: sharedSize(view) + l.history, history: l.history, Limit: l.bytes}
}

// sharedSize returns the part of the state's size that is the same on every node.
func sharedSize(view fsm.View) int64 { return view.Size() - view.HistoryInMemory() }

func newStateBound(cfg *Config, state *stateMachine) *stateBound {
	b := &stateBound{cfg: cfg, state: state}
	b.others.Store(new([]stateLimit))
	return b
}

func (b *stateBound) ownLimit(view fsm.View) stateLimit {
	return stateLimit{node: b.cfg.NodeID, bytes: b.cfg.StateLimit, history: view.HistoryInMemory()}
}

// limitOf returns the limit of another node.
func limitOf(other Status) stateLimit {
	return stateLimit{node: other.NodeID, bytes: other.StateLimit, history: other.StateBytes - other.SharedBytes}
}

// update records the limits of the other voters, and whether this node is a voter itself.
func (b *stateBound) update(reports map[raft.ServerID]report, isVoter bool) {
	var others []stateLimit
	for _, r := range reports {
		others = append(others, r.limit)
	}
	b.others.Store(&others)
	b.nonvoter.Store(!isVoter)
}

// Room compares the size of a view with the limits of the voters, as far as this node knows them. It does not block.
func (n *Node) Room(view fsm.View) Room { return n.bound.room(view) }

// room returns the room of the voter that is closest to its limit. Ties go to the lowest id, so that all nodes name the same
// voter. The leader calls room for every entry, so it allocates nothing unless a voter is nearly full.
//
// The closest voter need not have the lowest limit, because a node also counts the history that it could not write to its
// disk. Suppose that the state which all nodes share takes 85 MiB:
//
//	voter  limit  history  size  left
//	n1       200        0    85   115
//	n2       100        0    85    15  nearly full
//	n3       200      120   205    -5  full
//
// The result describes n3, so the cluster refuses new versions, and tight lists n2 and n3. Once n3 has written its history
// to its disk, the result describes n2: writes resume, but the status still warns.
//
// The other voters report their limits and history only every few seconds. The shared size comes from the view instead, so
// a write or a deletion counts for all voters at once.
func (b *stateBound) room(view fsm.View) Room {
	closest := Room{Size: view.Size()}
	var tight []Room
	consider := func(limit stateLimit) {
		r := limit.roomFor(view)
		if r.isTighterThan(closest) {
			closest = r
		}
		if r.NearlyFull() {
			tight = append(tight, r)
		}
	}
	for _, limit := range *b.others.Load() {
		consider(limit)
	}
	if !b.nonvoter.Load() {
		consider(b.ownLimit(view))
	}
	closest.tight = tight
	return closest
}

// admit fails the proposals that would make a full state grow, and returns the others.
func (b *stateBound) admit(batch []*proposal) []*proposal {
	view := b.state.view()
	room := b.room(view)
	if !room.Full() {
		return batch
	}
	// The refusal has no names, because only the node that responds knows which ones the caller may see.
	refusal := sync.OnceValue(func() error { return room.Err(view, Audience{}) })
	return slices.DeleteFunc(batch, func(p *proposal) bool {
		command, err := fsm.DecodeCommand(p.command)
		if err != nil || !b.state.grows(command) { // the state machine refuses what cannot be decoded
			return false
		}
		p.finish(fsm.Result{}, refusal())
		return true
	})
}

// expireKeys commits empty entries while this node leads a cluster that is full or nearly full, until ctx is done.
// Idempotency keys expire only when an entry is applied, and such a cluster may have no other entries.
func (b *stateBound) expireKeys(ctx context.Context, c *consensus) {
	wait := expireKeysEvery
	for pause(ctx, wait); ctx.Err() == nil; pause(ctx, wait) {
		wait = expireKeysEvery
		view := b.state.view()
		keys := view.Keys()
		if !c.isReadyLeader() || keys == 0 || !b.room(view).NearlyFull() {
			continue
		}
		if err := c.commitLead(ctx, c.raft.CurrentTerm()); err == nil && b.state.view().Keys() < keys {
			wait = expireKeysAgain // one entry removes only so many keys, so more may be due
		}
	}
}

// logChange logs an event if the state has become full, or has room again.
func (b *stateBound) logChange(log hclog.Logger) {
	view := b.state.view()
	switch room := b.room(view); {
	case room.Full() && !b.loggedFull && time.Since(b.loggedAt) >= logFullEvery:
		all := func(string) bool { return true }
		log.Error("state_full", "stateBytes", room.Size, "limitBytes", room.Limit,
			"advice", room.Warning(view, Audience{Registry: all, Token: all}))
		b.loggedFull, b.loggedAt = true, time.Now()
	case !room.Full() && b.loggedFull:
		log.Info("state_free", "stateBytes", room.Size, "limitBytes", room.Limit)
		b.loggedFull = false
	}
}

// warnings returns what is wrong with this node's own memory. [Room.Warning] has the consequences for the cluster.
//
// "tesd node add" prints the lines that contain "state-limit".
func (b *stateBound) warnings(view fsm.View) []string {
	var lines []string
	own := b.ownLimit(view).roomFor(view)
	switch {
	case own.Full() && !b.nonvoter.Load():
		lines = append(lines, "the state has reached its state-limit of "+byteSize(own.Limit)+", so new versions are refused")
	case own.Full():
		lines = append(lines, "the state has reached its state-limit of "+byteSize(own.Limit))
	case own.NearlyFull():
		lines = append(lines, fmt.Sprintf("the state uses more than %d %% of its state-limit of %s", nearlyFullPercent, byteSize(own.Limit)))
	}
	if own.history > 0 && b.state.blocks != nil { // without a block store, all history belongs in memory
		lines = append(lines, fmt.Sprintf("it keeps %s of old history in memory, because it could not write it to disk; "+
			"free some disk space, and then restart the node", byteSize(own.history)))
	}
	return lines
}
