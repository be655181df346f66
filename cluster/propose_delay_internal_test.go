package cluster

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

// TestExpectedCommands checks that the next entry waits for as many commands as the last one had, plus those that
// arrived meanwhile. It waits for twice the time that the last one took. Both have a maximum.
func TestExpectedCommands(t *testing.T) {
	for name, tc := range map[string]struct{ commands, meanwhile, want int }{
		"one client":             {commands: 1, meanwhile: 0, want: 1},
		"all in the last entry":  {commands: 8, meanwhile: 0, want: 8},
		"half in the last entry": {commands: 4, meanwhile: 4, want: 8},
		"more than the maximum":  {commands: 120, meanwhile: 130, want: maxWant},
		"most arrived meanwhile": {commands: 1, meanwhile: 70, want: maxWant},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var d batchDelay
				d.entryApplied(tc.commands, tc.meanwhile, 3*time.Millisecond)
				if d.want != tc.want || time.Until(d.deadline) != 6*time.Millisecond {
					t.Errorf("it waits for %d, %v long; want %d, 6ms", d.want, time.Until(d.deadline), tc.want)
				}
				d.entryApplied(tc.commands, tc.meanwhile, time.Minute)
				if time.Until(d.deadline) != maxDelay {
					t.Errorf("it waits %v long; want %v", time.Until(d.deadline), maxDelay)
				}
			})
		})
	}
}

// TestNoDelayAfterFailures checks that the proposer backs off when waiting for more commands does not pay. After each failed
// wait, twice as many entries are written without one, from minSkip (8) up to maxSkip (256). Successful waits reset that.
func TestNoDelayAfterFailures(t *testing.T) {
	// Each wait expects 8 commands. end takes the number that came, and entryApplied also those that came during the write.
	for name, failWait := range map[string]func(*batchDelay){
		"too few arrive":          func(d *batchDelay) { d.end(5) },
		"none arrives":            func(d *batchDelay) { d.end(1) },
		"others arrive meanwhile": func(d *batchDelay) { d.end(8); d.entryApplied(8, 3, time.Millisecond) },
	} {
		t.Run(name, func(t *testing.T) {
			var d batchDelay
			entriesUntilWait := func() (entries int) {
				for d.want == 0 {
					d.entryApplied(8, 0, time.Millisecond)
					entries++
				}
				return entries
			}
			entriesUntilWait()
			for _, want := range []int{8, 16, 32, 64, 128, 256, 256} {
				failWait(&d)
				// A failure that shows only while the entry is written counts from the entry after it.
				if skipped := entriesUntilWait() - 1; skipped != want && skipped != want-1 {
					t.Fatalf("%d entries did not wait; want %d", skipped, want)
				}
			}
			for range 10 {
				d.end(8)
				d.entryApplied(8, 0, time.Millisecond)
			}
			failWait(&d)
			if skipped := entriesUntilWait() - 1; skipped > minSkip {
				t.Errorf("after waits that succeeded %d entries did not wait; want at most %d", skipped, minSkip)
			}
		})
	}
}

// TestIdleLimit checks how long an entry waits for its next command. The last entry took 4 ms. The limit is half of that,
// multiplied by the number of missing commands and divided by the number of queued ones.
func TestIdleLimit(t *testing.T) {
	for _, tc := range []struct {
		want, queued int
		limit        time.Duration
	}{
		{want: 2, queued: 1, limit: 2 * time.Millisecond},
		{want: 8, queued: 6, limit: 4 * time.Millisecond / 6},
		{want: 64, queued: 1, limit: 126 * time.Millisecond},
		{want: 64, queued: 63, limit: 4 * time.Millisecond / 126},
	} {
		d := batchDelay{want: tc.want, took: 4 * time.Millisecond}
		if got := d.idleLimit(tc.queued); got != tc.limit {
			t.Errorf("%d of %d commands wait %v for another one; want %v", tc.queued, tc.want, got, tc.limit)
		}
	}
}

// TestWaitForCommands checks that the proposer waits for an expected second command until it arrives, the deadline
// passes or the node stops, but for at most half the time that the last entry took.
func TestWaitForCommands(t *testing.T) {
	const took = 8 * time.Millisecond
	for name, tc := range map[string]struct {
		deadline time.Duration
		arrives  time.Duration // when the second command comes: 0 for never, and negative for before the wait
		stops    time.Duration // when the node stops, or 0 for never

		waits  time.Duration // the expected length of the wait
		queued int           // the expected number of commands after it
	}{
		"it arrives":           {deadline: time.Second, arrives: 3300 * time.Microsecond, waits: 3300 * time.Microsecond, queued: 2},
		"it never arrives":     {deadline: time.Second, waits: took / 2, queued: 1},
		"the deadline passes":  {deadline: 2 * time.Millisecond, waits: 2 * time.Millisecond, queued: 1},
		"the deadline is over": {deadline: -time.Millisecond, queued: 1},
		"the node stops":       {deadline: time.Second, stops: 1300 * time.Microsecond, waits: 1300 * time.Microsecond, queued: 1},
		"it is there already":  {deadline: time.Second, arrives: -1, queued: 2},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				q := newProposer(nil, &health{}, nil, nil, nil)
				arrive := func() { q.add(&proposal{command: []byte("x")}) }
				arrive()
				if tc.arrives < 0 {
					arrive()
				} else if tc.arrives > 0 {
					time.AfterFunc(tc.arrives, arrive)
				}
				ctx, cancel := context.WithCancel(t.Context())
				defer cancel()
				if tc.stops > 0 {
					time.AfterFunc(tc.stops, cancel)
				}
				<-q.wake
				q.delay = batchDelay{want: 2, deadline: time.Now().Add(tc.deadline), took: took}
				began := time.Now()
				q.waitForCommands(ctx)
				if waited := time.Since(began); waited != tc.waits || len(q.queue) != tc.queued {
					t.Errorf("after %v %d commands are queued; want %d after %v", waited, len(q.queue), tc.queued, tc.waits)
				}
			})
		})
	}
}
