// Package lease measures how long the leases of releases have gone without a renewal. The state machine has no clock for
// that, so the leader keeps these timers in memory and turns an expiry into a command.
package lease

import (
	"iter"
	"time"

	"github.com/tesd/tesd/fsm"
)

// Any reports whether a view has a lease.
func Any(view fsm.View) bool {
	for range view.Leases() {
		return true
	}
	return false
}

// Timers has a timer for each lease. The zero value is ready for use, and gives every lease its full duration.
type Timers struct {
	idle map[fsm.HeldLease]time.Duration // a renewal changes the key, and so restarts the timer
}

// Advance adds the time since the previous call to the leases that were not renewed meanwhile. It
// returns the commands that end those whose time is up. A lease that a call omits starts over.
func (t *Timers) Advance(leases iter.Seq[fsm.HeldLease], elapsed time.Duration) (due []fsm.Command) {
	idle := make(map[fsm.HeldLease]time.Duration, len(t.idle))
	for held := range leases {
		before, known := t.idle[held]
		if !known {
			idle[held] = 0
			continue
		}
		idle[held] = before + max(elapsed, 0)
		if idle[held] >= time.Duration(held.Millis)*time.Millisecond {
			due = append(due, held.Expiry())
		}
	}
	t.idle = idle
	return due
}
