package cluster

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/hashicorp/raft"
	"github.com/tesd/tesd/fsm"
)

// All nodes hold the same state, so the kernel would kill them together if it outgrew their memory. The leader therefore
// refuses commands that make a full state grow. It does so before the log, so that whatever is committed is applied by all.

const (
	nearlyFullPercent = 80 // of a node's limit, from which its status warns

	expireKeysEvery = time.Minute
	expireKeysAgain = 10 * time.Millisecond // if the last entry has removed keys, because it removes only so many
)

// stateBound enforces [Config.StateLimit] at the leader. It is safe for concurrent use.
type stateBound struct {
	own      stateLimit
	state    *stateMachine
	smallest atomic.Pointer[stateLimit] // of this node and the other voters; never nil; written by update
}

// A stateLimit is the limit of one node.
type stateLimit struct {
	node  string
	bytes int64 // 0 for none

	// excess is by how much that node's state is larger than this node's. A node whose disk is short of space keeps its old
	// history in memory.
	excess int64
}

// reachedAt returns the size of this node's state at which the limit is reached.
func (l stateLimit) reachedAt() int64 { return l.bytes - l.excess }

func newStateBound(cfg *Config, state *stateMachine) *stateBound {
	b := &stateBound{own: stateLimit{node: cfg.NodeID, bytes: cfg.StateLimit}, state: state}
	b.smallest.Store(&b.own)
	return b
}

// limitOf returns the limit of another node, given its status and the status of this node at about the same time. Older
// releases report none.
func limitOf(other, own Status) stateLimit {
	limit := stateLimit{node: other.NodeID, bytes: other.StateLimit}
	if other.AppliedIndex <= own.AppliedIndex { // otherwise this node's state may be smaller only because it is behind
		limit.excess = max(other.StateBytes-own.StateBytes, 0)
	}
	return limit
}

// update finds the limit that is reached first.
func (b *stateBound) update(reports map[raft.ServerID]report) {
	smallest := b.own
	for _, r := range reports {
		other := r.limit
		if other.bytes > 0 && (smallest.bytes == 0 || other.reachedAt() < smallest.reachedAt()) {
			smallest = other
		}
	}
	b.smallest.Store(&smallest)
}

// check returns [ErrStateFull] if the state has reached the smallest limit.
func (b *stateBound) check() error {
	limit, size := b.smallest.Load(), b.state.view().Size()
	if limit.bytes == 0 || size < limit.reachedAt() {
		return nil
	}
	return fmt.Errorf("%w: it has %s, and the state-limit of node %s is %s; delete a registry, or raise that limit",
		ErrStateFull, byteSize(size+limit.excess), limit.node, byteSize(limit.bytes))
}

// admit fails the proposals that would make a full state grow, and returns the others.
func (b *stateBound) admit(batch []*proposal) []*proposal {
	full := b.check()
	if full == nil {
		return batch
	}
	return slices.DeleteFunc(batch, func(p *proposal) bool {
		command, err := fsm.DecodeCommand(p.command)
		if err != nil || !b.state.grows(command) { // the state machine refuses what cannot be decoded
			return false
		}
		p.finish(fsm.Result{}, full)
		return true
	})
}

// expireKeys commits empty entries while this node leads a full cluster, until ctx is done. Idempotency keys expire only
// when an entry is applied, and a full cluster may have no other entries.
func (b *stateBound) expireKeys(ctx context.Context, c *consensus) {
	wait := expireKeysEvery
	for pause(ctx, wait); ctx.Err() == nil; pause(ctx, wait) {
		wait = expireKeysEvery
		keys := b.state.view().Keys()
		if _, err := c.reads.leading(); err != nil || keys == 0 || b.check() == nil {
			continue
		}
		if err := c.commitLead(ctx, c.raft.CurrentTerm()); err == nil && b.state.view().Keys() < keys {
			wait = expireKeysAgain
		}
	}
}

// warning returns a warning if a state of the given size is close to this node's own limit, or "".
func (b *stateBound) warning(size int64) string {
	const advice = "delete a registry, or raise the limit"
	switch limit := b.own.bytes; {
	case limit == 0 || size < limit/100*nearlyFullPercent:
		return ""
	case size < limit:
		return fmt.Sprintf("the state takes over %d %% of its state-limit of %s; %s", nearlyFullPercent, byteSize(limit), advice)
	default:
		return fmt.Sprintf("the state has reached its state-limit of %s, so new versions are refused; %s", byteSize(limit), advice)
	}
}

func byteSize(n int64) string { return humanize.IBytes(uint64(n)) }
