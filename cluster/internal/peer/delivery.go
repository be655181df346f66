package peer

import (
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// This file records whether the leader's log reaches each follower. Only readiness depends on that.

// movingAfter is the age at which a message must be moving. If it had stalled from the start, its
// connection would have broken by then; see unacknowledgedTimeout.
const movingAfter = 2 * partTimeout

// A delivery is the furthest position in the log that a follower has accepted.
type delivery struct {
	term  uint64 // of the leader
	index uint64
	at    time.Time // when the follower first accepted it; a repeated append is no progress
}

// deliveries holds the last delivery to each follower. It is safe for concurrent use.
type deliveries struct {
	mu   sync.Mutex
	byID map[raft.ServerID]delivery
}

// note records that a follower has accepted the log up to an index.
func (d *deliveries) note(id raft.ServerID, term, index uint64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	last := d.byID[id]
	if term > last.term || term == last.term && index > last.index {
		d.byID[id] = delivery{term: term, index: index, at: time.Now()}
	}
}

func (d *deliveries) last(id raft.ServerID) delivery {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.byID[id]
}

// StalledFor returns for how long a follower has come no closer to having the log up to an index.
// That is zero if the follower has all of it, or is receiving a large message. The result is very
// long if the follower has never accepted anything.
func (t *Transport) StalledFor(id raft.ServerID, term, index uint64) time.Duration {
	last := t.deliveries.last(id)
	if last.term == term && last.index >= index {
		return 0
	}
	if began, ok := t.busy.Load(id); ok && time.Since(began.(time.Time)) > movingAfter {
		return 0
	}
	return time.Since(last.at)
}
