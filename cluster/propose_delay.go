package cluster

import (
	"context"
	"time"
)

// batchDelay decides how long the leader waits for commands before it writes the next log entry.
//
// Writing an entry takes milliseconds regardless of its size. Closed-loop clients send a command as soon
// as they get a result; if the leader started an entry for the first of them, the rest would miss it. So
// the leader waits for as many commands as the last entry held, plus those that arrived while it was
// being written.
//
// Open-loop clients gain nothing from this. The leader detects them when too few commands arrive in time,
// or many arrive during a write. It then skips the delay for 8 entries, backing off exponentially. On a busy
// machine closed-loop clients are sometimes late too, so each large entry that the delay filled excuses two failures.
//
// The proposer's lock guards it.
type batchDelay struct {
	want     int           // commands to wait for; 0 for none
	deadline time.Time     // of the wait
	took     time.Duration // duration of the last entry

	waited      bool // the entry that is being written waited for enough commands
	skip        int  // remaining entries without a delay
	lastBackoff int  // length of the last backoff, in entries
	credit      int  // failures that start no backoff
}

const (
	maxWant  = 64                    // more commands in an entry gain little
	maxDelay = 20 * time.Millisecond // after the results of the last entry

	minSkip = 8
	maxSkip = 256

	// maxSkipTime shortens the backoff if entries are slow. Across regions, maxSkip entries would
	// halve the throughput for 20 seconds, whereas one more attempt costs little.
	maxSkipTime = time.Second

	largeEntry = 40 // commands; with fewer, random arrivals look like closed-loop clients too often
	maxCredit  = 8
)

// entryApplied plans the wait for the next entry. commands and took describe the last entry;
// meanwhile is how many commands arrived while it was written.
// If the leader had delayed that entry, entryApplied first judges whether the delay paid off.
func (d *batchDelay) entryApplied(commands, meanwhile int, took time.Duration) {
	if d.waited {
		if 4*meanwhile > commands { // so many arrivals during the write suggest open-loop clients
			d.fail()
		} else {
			d.succeed(commands)
		}
	}
	d.waited = false
	d.want = 0
	d.took = took
	if d.skip > 0 {
		d.skip--
		return
	}
	d.want = min(commands+meanwhile, maxWant)
	d.deadline = time.Now().Add(min(2*took, maxDelay)) // the slower an entry, the more it costs to miss one
}

// idleLimit returns how long it is worth waiting for the next command, given the number already queued. Waiting delays every queued
// command, but saves each missing command about half the duration of an entry. The limit is where the two are equal.
func (d *batchDelay) idleLimit(queued int) time.Duration {
	return d.took * time.Duration(d.want-queued) / time.Duration(2*queued)
}

// end records the outcome of a wait. The wait failed if fewer than three quarters of the wanted commands were queued.
func (d *batchDelay) end(queued int) {
	d.waited = true
	if 4*queued < 3*d.want {
		d.fail()
	}
	d.want = 0
}

// succeed notes that the delay has filled an entry with a number of commands. That halves the next backoff, and a large entry earns
// credit; see [batchDelay].
func (d *batchDelay) succeed(commands int) {
	d.lastBackoff /= 2
	if commands >= largeEntry {
		d.credit = min(d.credit+2, maxCredit)
	}
}

// fail notes that the delay did not pay off. Unless there is credit, it starts a backoff of twice the last length.
func (d *batchDelay) fail() {
	d.waited = false // so that entryApplied does not judge the same wait again
	if d.credit > 0 {
		d.credit--
		return
	}
	d.lastBackoff = min(max(2*d.lastBackoff, minSkip), maxSkip)
	d.skip = d.lastBackoff
	if time.Duration(d.skip)*d.took > maxSkipTime {
		d.skip = max(int(maxSkipTime/d.took), minSkip)
	}
}

// waitForCommands waits until enough commands are queued or waiting no longer pays off.
func (q *proposer) waitForCommands(ctx context.Context) {
	q.mu.Lock()
	defer q.mu.Unlock()
	d, queued := &q.delay, len(q.queue)
	if queued == 0 {
		return
	}
	d.waited = false
	if queued >= d.want || !time.Now().Before(d.deadline) { // there is no wait, and so no outcome to record
		d.want = 0
		return
	}
	tick := time.NewTicker(max(d.took/8, time.Microsecond)) // add does not wake it for each arrival, so it polls
	defer tick.Stop()
	lastArrival := time.Now()
	for queued < d.want && q.bytes < entryBytes && ctx.Err() == nil {
		q.mu.Unlock()
		select {
		case <-q.wake: // enough are queued
		case <-tick.C:
		case <-ctx.Done():
		}
		q.mu.Lock()
		now := time.Now()
		if len(q.queue) > queued {
			queued, lastArrival = len(q.queue), now
		} else if now.Sub(lastArrival) >= d.idleLimit(queued) {
			break
		}
		if !now.Before(d.deadline) {
			break
		}
	}
	d.end(queued)
}
