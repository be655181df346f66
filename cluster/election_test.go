package cluster_test

import (
	"bytes"
	"fmt"
	"slices"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tesd/tesd/cluster"
	"github.com/tesd/tesd/internal/test/clustertest"
	"github.com/tesd/tesd/internal/test/testenv"
)

// handOver transfers the leadership to a node, and waits until all nodes are ready.
func handOver(t *testing.T, c *clustertest.Cluster, to *clustertest.Node) {
	t.Helper()
	if err := c.Leader().Current().TransferLeadership(t.Context(), to.ID); err != nil {
		t.Fatalf("transferring the leadership to %s: %v", to.ID, err)
	}
	c.Ready()
}

// fillConnectionPool delays the heartbeats to a follower for a moment, so that the leader opens all the connections that it may keep.
func fillConnectionPool(c *clustertest.Cluster, leader, follower *clustertest.Node) {
	c.Net.Cut(leader.ID, follower.ID)
	<-time.After(450 * time.Millisecond)
	c.Net.Heal(leader.ID, follower.ID)
	<-time.After(time.Second)
}

// TestFailoverAfterARestart checks that stale connections do not slow an election. The test kills the leader. One
// survivor is a former leader, which may still have connections to an earlier process of the other. Raft draws its
// timeouts at random, so the test needs many runs.
func TestFailoverAfterARestart(t *testing.T) {
	testenv.SkipUnlessFull(t)
	for _, test := range []struct{ restarted, behind, fullPool bool }{
		{},
		{restarted: true},
		{restarted: true, behind: true},
		{restarted: true, behind: true, fullPool: true},
	} {
		var pauses []time.Duration
		for range 101 {
			synctest.Test(t, func(t *testing.T) {
				c, former := clusterWith10msRoundTrip(t)
				leader := c.Follower()
				third := followerExcept(c, leader)
				if test.fullPool {
					fillConnectionPool(c, former, third)
				}
				<-time.After(time.Second)
				handOver(t, c, leader)
				if test.restarted {
					c.Stop(third)
					c.Start(third)
				}
				<-time.After(3 * time.Second)
				if test.behind { // only the former leader can win the election
					c.Net.Cut(leader.ID, third.ID)
					mustBump(t, leader, "api:a", "")
				}
				began := time.Now()
				c.Crash(leader)
				mustBump(t, former, "api:a", "after")
				pauses = append(pauses, time.Since(began))
			})
		}
		slices.Sort(pauses)
		median := pauses[len(pauses)/2]
		t.Logf("%+v: median %v, maximum %v", test, median, slices.Max(pauses))
		if median >= 1500*time.Millisecond {
			t.Errorf("%+v: writes paused for a median of %v, want less than 1.5s", test, median)
		}
	}
}

// TestTransferAfterRestarts checks that stale connections do not delay a transfer to a former leader, whose peers have
// both restarted since it led.
func TestTransferAfterRestarts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, former := clusterWith10msRoundTrip(t)
		peers := nodesExcept(c, former)
		for _, peer := range peers {
			fillConnectionPool(c, former, peer)
		}
		for i, peer := range peers {
			handOver(t, c, peers[1-i])
			c.Stop(peer)
			c.Start(peer)
			c.Ready()
		}
		began := time.Now()
		handOver(t, c, former)
		mustBump(t, former, "api:a", "")
		if took := time.Since(began); took > 400*time.Millisecond {
			t.Errorf("the transfer and a bump took %v, want less than an election timeout", took)
		}
	})
}

// TestStopBesideADeadVoter checks that a leader that stops hands over to a live voter, although the log of a dead one
// is just as long.
func TestStopBesideADeadVoter(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t, 5, seeded)
		c.Ready()
		leader, dead := c.Leader(), c.Follower()
		other := followerExcept(c, dead)
		<-time.After(time.Second)
		c.Net.Isolate(dead.ID)
		<-time.After(time.Second)
		began := time.Now()
		c.Stop(leader)
		mustBump(t, other, "api:a", "")
		if took := time.Since(began); took > 400*time.Millisecond {
			t.Errorf("the stop and a bump took %v, want less than an election timeout", took)
		}
	})
}

// TestCrashDuringAVote stops a voter at each of the three writes of a vote. Then the candidate for which it voted in an
// earlier term asks for its vote in the new one. That candidate lacks an acknowledged bump, so it must not win.
func TestCrashDuringAVote(t *testing.T) {
	for write := 1; write <= 3; write++ {
		t.Run(fmt.Sprint("write ", write), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var g clustertest.Gate
				c := clustertest.New(t, 3, behindGate(&g))
				c.Ready()
				leader, stale := c.Leader(), c.Follower()
				voter := followerExcept(c, stale)
				electWithout := func(winner, absent *clustertest.Node) {
					release := g.Hold(func(_, to string, request clustertest.Request) bool { return to == absent.ID && request.IsVote() })
					defer release() // by then, the log of absent is too long for it to grant the vote
					handOver(t, c, winner)
					<-time.After(time.Second)
				}
				electWithout(stale, leader)
				electWithout(leader, voter)
				if vote, _ := voter.Store.Get([]byte("LastVoteCand")); !bytes.HasSuffix(vote, []byte(stale.ID+":9000")) {
					t.Fatalf("the schedule was not reached: the last vote is %q, want one for %s", vote, stale.ID)
				}

				c.Net.Cut(leader.ID, stale.ID)
				mustBump(t, leader, "api:a", "")
				voter.Disk.FailAt(write, writeIsLost, syscall.EIO)
				if err := leader.Current().Campaign(); err != nil {
					t.Fatal(err)
				}
				synctest.Wait()
				if what := voter.Disk.Failed(); what != "stable" {
					t.Fatalf("the failed write went to %q, want the stable store", what)
				}
				term := leader.Status().Term
				c.Crash(leader, voter)
				c.Start(voter)
				<-time.After(50 * time.Millisecond)
				if err := stale.Current().Campaign(); err != nil { // like a late TimeoutNow, this skips the pre-vote
					t.Fatal(err)
				}
				synctest.Wait()
				if got := stale.Status().Term; got != term {
					t.Fatalf("the schedule was not reached: the candidate is in term %d, want %d", got, term)
				}
				if stale.Status().Role == cluster.Leader {
					t.Fatal("the candidate won, although it lacks an acknowledged bump")
				}
				view, err := c.Leader().Read(t.Context(), cluster.ReadOptions{})
				if err != nil {
					t.Fatal(err)
				}
				if got := versionIn(t, view, "api:a"); got != "1.0.1" {
					t.Errorf("api:a is at %s, want the acknowledged 1.0.1", got)
				}
			})
		})
	}
}
