package cluster

import (
	"context"
	"iter"
	"time"

	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/node/lease"
)

// The leader expires the leases of releases. It counts only time in which a run could have renewed, and it uses the
// monotonic clock. So neither an outage nor a clock that jumps expires a lease.

const (
	leaseTick = 200 * time.Millisecond

	// maxLeaseTick is the longest time between two ticks that does not count as an outage.
	maxLeaseTick = time.Second

	// leaseGrace is how long runs have to find the leader after an outage, before their leases restart.
	leaseGrace = 3 * time.Second

	expiriesPerEntry = 64
)

// expireLeases ends the leases that are due whenever this node leads, until ctx is done.
// Nobody can renew a lease during an outage, so all timers start over once leaseGrace has passed after one.
func (n *Node) expireLeases(ctx context.Context, c *consensus) {
	var (
		timers               lease.Timers
		term                 uint64
		lastTick, lastOutage time.Time
	)
	for ; ctx.Err() == nil; pause(ctx, leaseTick) {
		view, available := n.leasesToTime(ctx, c)
		now := time.Now()
		currentTerm := c.raft.CurrentTerm()
		elapsed := now.Sub(lastTick)
		interrupted := currentTerm != term || elapsed > maxLeaseTick
		term, lastTick = currentTerm, now
		if interrupted || !available {
			timers, lastOutage = lease.Timers{}, now
		}
		if now.Sub(lastOutage) < leaseGrace {
			continue
		}
		if due := timers.Advance(runningLeases(view), elapsed); len(due) > 0 {
			n.proposeExpiries(ctx, c, due[:min(len(due), expiriesPerEntry)])
		}
	}
}

// runningLeases iterates over the leases of the registries that no restore has frozen. An expiry is
// a transaction, so it would make an untouched copy take over; see [Node.supersededClusters].
func runningLeases(view fsm.View) iter.Seq[fsm.HeldLease] {
	return func(yield func(fsm.HeldLease) bool) {
		for held := range view.Leases() {
			if !isFrozenByRestore(view, held.Registry) && !yield(held) {
				return
			}
		}
	}
}

// leasesToTime returns the state whose leases are to be timed, and whether this node leads a cluster that can accept
// renewals. If there are leases, a linearizable read confirms that a majority is reachable.
func (n *Node) leasesToTime(ctx context.Context, c *consensus) (_ fsm.View, available bool) {
	view := n.state.view()
	if !c.isReadyLeader() || n.health.isDiskFull() || n.witness.holds() {
		return view, false
	}
	if !lease.Any(view) {
		return view, true
	}
	ctx, cancel := context.WithTimeout(ctx, maxLeaseTick)
	defer cancel()
	view, err := n.Read(ctx, ReadOptions{Mode: Linearizable})
	return view, err == nil
}

// proposeExpiries commits the commands directly instead of calling Propose. Propose could forward them to a new leader,
// and thereby expire a lease whose timer that leader has restarted.
func (n *Node) proposeExpiries(ctx context.Context, c *consensus, due []fsm.Command) {
	results, err := c.commitOwn(ctx, due...)
	if err != nil {
		n.log.Warn("cannot expire leases", "error", err)
	}
	for _, result := range results {
		if t := result.Transaction; t != nil && !result.Replayed {
			n.log.Info("release_abandoned", "registryId", t.RegistryID, "revision", t.Revision)
		}
	}
}
