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

// TestNoDelayAfterFailures: if the expected commands do not arrive, more and more entries do not wait, but never all.
func TestNoDelayAfterFailures(t *testing.T) {
	for name, try := range map[string]func(*batchDelay){
		"too few arrive":          func(d *batchDelay) { d.end(5) },
		"none arrives":            func(d *batchDelay) { d.end(1) },
		"others arrive meanwhile": func(d *batchDelay) { d.end(8); d.entryApplied(8, 3, time.Millisecond) },
	} {
		t.Run(name, func(t *testing.T) {
			var d batchDelay
			next := func() (entries int) {
				for d.want == 0 {
					d.entryApplied(8, 0, time.Millisecond)
					entries++
				}
				return entries
			}
			next()
			for _, want := range []int{8, 16, 32, 64, 128, 256, 256} {
				try(&d)
				// A failure that shows only while the entry is written counts from the entry after it.
				if skipped := next() - 1; skipped != want && skipped != want-1 {
					t.Fatalf("%d entries did not wait; want %d", skipped, want)
				}
			}
			for range 10 {
				d.end(8)
				d.entryApplied(8, 0, time.Millisecond)
			}
			try(&d)
			if skipped := next() - 1; skipped > minSkip {
				t.Errorf("after waits that succeeded %d entries did not wait; want at most %d", skipped, minSkip)
			}
		})
	}
}

// TestIdleLimit: the fewer commands are queued and the more are missing, the longer the wait.
func TestIdleLimit(t *testing.T) {
	for _, tc := range []struct {
		want, queued int
		limit        time.Duration
	}{
		{2, 1, 2 * time.Millisecond}, {8, 6, 4 * time.Millisecond / 6}, {64, 1, 126 * time.Millisecond}, {64, 63, 4 * time.Millisecond / 126},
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
				q := newProposer(nil, &health{}, nil, nil)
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
