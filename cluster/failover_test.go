package cluster_test

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tesd/tesd/cluster"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/test/clustertest"
)

// TestLeaderCrashes checks that a bump succeeds within five seconds after the leader crashes, and that no version is
// lost or skipped. Each of the five rounds makes two bumps.
func TestLeaderCrashes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t, 3, seeded)
		c.Ready()
		for round := range 5 {
			old := c.Leader()
			mustBump(t, old, "api:a", fmt.Sprint("before ", round))
			c.Crash(old)
			began := time.Now()
			result := mustBump(t, c.Follower(), "api:a", fmt.Sprint("after ", round))
			if took := time.Since(began); took > 5*time.Second {
				t.Errorf("round %d: it took %v until a bump succeeded again", round, took)
			}
			if want := fmt.Sprintf("1.0.%d", 2*round+2); result.Transaction.Changes[0].NewVersion != want {
				t.Errorf("round %d: the bump gave %s, want %s", round, result.Transaction.Changes[0].NewVersion, want)
			}
			c.Start(old)
			c.Ready()
		}
		c.Agree()
	})
}

// TestAllCrashAtOnce checks that the last acknowledged version survives a crash of all nodes.
func TestAllCrashAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t, 3, seeded)
		c.Ready()
		for round := range 3 {
			var last fsm.Result
			for i := range 10 {
				last = mustBump(t, c.Nodes[i%3], "component:a", fmt.Sprint(round, "/", i))
			}

			// The network goes first, so that no node sees another one stop.
			for _, n := range c.Nodes {
				c.Net.Crash(n.ID)
			}
			for _, n := range c.Nodes {
				c.Crash(n)
			}
			for _, n := range c.Nodes {
				c.Start(n)
			}
			c.Ready()
			view := c.Agree()
			if got, want := versionIn(t, view, "component:a"), last.Transaction.Changes[0].NewVersion; got != want {
				t.Fatalf("after the restart the version is %s, acknowledged was %s", got, want)
			}
		}
	})
}

// TestIsolatedLeader checks that a leader that is cut off acknowledges no write and serves only stale reads, while the
// others carry on.
func TestIsolatedLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t, 3, seeded)
		c.Ready()
		old := c.Leader()
		mustBump(t, old, "api:a", "before") // to 1.0.1
		c.Net.Isolate(old.ID)

		// A write under way when the leader was cut off: its outcome cannot be known.
		_, err := old.Propose(t.Context(), patch("component:b"))
		if !errors.Is(err, cluster.ErrUnknownOutcome) {
			t.Errorf("a write to the isolated leader: %v, want an unknown outcome", err)
		}
		// One that begins after it has stepped down is certain not to be applied.
		_, err = old.Propose(t.Context(), patch("component:b"))
		if !errors.Is(err, cluster.ErrNoLeader) {
			t.Errorf("a write to the node without a leader: %v, want that there is none", err)
		}
		began := time.Now()
		if _, err := old.Read(t.Context(), cluster.ReadOptions{}); !errors.Is(err, cluster.ErrNoLeader) {
			t.Errorf("a linearizable read there: %v, want that there is no leader", err)
		}
		if took := time.Since(began); took < 2*time.Second || took > 4*time.Second { // Timing.LeaderWait is 2 s by default
			t.Errorf("the read waited %v for a leader, want about 2 s", took)
		}
		view, err := old.Read(t.Context(), cluster.ReadOptions{Mode: cluster.Stale})
		if err != nil || versionIn(t, view, "api:a") != "1.0.1" {
			t.Errorf("a stale read there: %v", err)
		}
		if _, err := old.Read(t.Context(), cluster.ReadOptions{Mode: cluster.Stale, MaxStale: time.Second}); err == nil {
			t.Error("a read that may be a second old succeeded without a leader")
		}

		// The others elect a leader, and the old one catches up when it returns.
		next := leaderExcept(c, old)
		mustBump(t, next, "api:a", "meanwhile")
		c.Net.Rejoin(old.ID)
		c.Ready()
		result := mustBump(t, old, "api:a", "after")
		if got := result.Transaction.Changes[0].NewVersion; got != "1.0.3" {
			t.Errorf("after the heal the version is %s, want 1.0.3", got)
		}

		// Of the two failed writes, only the first may have been applied.
		if got := versionIn(t, c.Agree(), "component:b"); got == "1.0.2" {
			t.Error("a write that was certain not to be applied was applied")
		}
	})
}

// TestIsolatedFollower checks that a write to a follower that is cut off fails in time, and that the follower catches
// up when it returns.
func TestIsolatedFollower(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t, 3, seeded)
		c.Ready()
		f := c.Follower()
		c.Net.Isolate(f.ID)
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
		defer cancel()
		began := time.Now()
		if _, err := f.Propose(ctx, patch("api:a")); !errors.Is(err, cluster.ErrUnknownOutcome) && !errors.Is(err, cluster.ErrNoLeader) {
			t.Errorf("a write to the isolated follower: %v", err)
		}
		if took := time.Since(began); took > 10*time.Second {
			t.Errorf("it took %v to fail", took)
		}
		mustBump(t, leaderExcept(c, f), "api:a", "meanwhile")
		c.Net.Rejoin(f.ID)
		c.Ready()
		c.Agree()
	})
}

// TestDeadlines checks the error after a deadline: it says whether the command may have been
// applied.
func TestDeadlines(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t, 3, seeded)
		c.Ready()
		leader := c.Leader()
		for _, n := range c.Nodes {
			if n != leader {
				c.Net.Isolate(n.ID) // nothing commits, but it takes a while until the leader knows
			}
		}
		ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
		defer cancel()
		var first, second error
		var group sync.WaitGroup
		group.Go(func() { _, first = leader.Propose(ctx, patch("api:a")) })
		synctest.Wait() // the first is under way, so the second stays in the queue
		group.Go(func() { _, second = leader.Propose(ctx, patch("component:b")) })
		group.Wait()
		if !errors.Is(first, cluster.ErrUnknownOutcome) {
			t.Errorf("a deadline passed under way: %v, want an unknown outcome", first)
		}
		if !errors.Is(second, cluster.ErrNotReady) {
			t.Errorf("a deadline passed in the queue: %v, want that nothing was done", second)
		}
		c.Net.HealAll()
		c.Ready()
		if got := versionIn(t, c.Agree(), "component:b"); got != "1.0.0" {
			t.Errorf("the command that was certain not to be applied was: %s", got)
		}
	})
}
