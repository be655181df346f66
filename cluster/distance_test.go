package cluster_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tesd/tesd/cluster"
	"github.com/tesd/tesd/internal/test/clustertest"
	"github.com/tesd/tesd/internal/test/testenv"
)

// The round trips between the regions of these tests.
const (
	nearRegion = 70 * time.Millisecond
	farRegion  = 150 * time.Millisecond
)

// ledByN1 returns a ready cluster and its three nodes, of which the first leads.
func ledByN1(t *testing.T, configure func(*cluster.Config)) (c *clustertest.Cluster, n1, n2, n3 *clustertest.Node) {
	c = clustertest.New(t, 3, configure)
	c.Ready()
	leadAndBump(t, c, c.Nodes[0])
	c.Agree()
	return c, c.Nodes[0], c.Nodes[1], c.Nodes[2]
}

func setRoundTrip(c *clustertest.Cluster, a, b *clustertest.Node, roundTrip time.Duration) {
	oneWay := func() time.Duration { return roundTrip / 2 }
	c.Net.Delay(a.ID, b.ID, oneWay)
	c.Net.Delay(b.ID, a.ID, oneWay)
}

func roundTripsSince(began time.Time, roundTrip time.Duration) float64 {
	return float64(time.Since(began)) / float64(roundTrip)
}

// missBumps crashes a follower, and makes bumps of one log entry each without it.
func missBumps(t *testing.T, c *clustertest.Cluster, follower *clustertest.Node, bumps int) {
	c.Crash(follower)
	leader := c.Leader()
	for range bumps {
		mustBump(t, leader, "api:a", "")
	}
}

// TestFarFollowerCatchesUp checks that writes resume soon if they depend on a distant follower that
// has missed 1,000 entries. At raft's 16 entries in an append, those alone take 63 round trips.
func TestFarFollowerCatchesUp(t *testing.T) {
	testenv.SkipUnlessWide(t)
	for _, test := range []struct {
		name           string
		restartsLeader bool
		wantRoundTrips float64
	}{
		{name: "the leader knows that the entries are committed", wantRoundTrips: 30},
		{name: "the leader has forgotten its commit index", restartsLeader: true, wantRoundTrips: 40},
	} {
		t.Run(test.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c, leader, near, far := ledByN1(t, seeded)
				missBumps(t, c, far, 1000)
				setRoundTrip(c, leader, far, farRegion)
				c.Crash(near)
				if test.restartsLeader {
					c.Crash(leader)
					c.Start(leader)
				}

				began := time.Now()
				c.Start(far)
				mustBump(t, leader, "api:a", "after")

				if got := roundTripsSince(began, farRegion); got > test.wantRoundTrips {
					t.Errorf("writes resumed after %.0f round trips, want at most %.0f", got, test.wantRoundTrips)
				}
				c.Agree()
			})
		})
	}
}

// TestVeryFarFollowerCatchesUp checks that appends also grow if a round trip alone takes
// most of the leader's lease. The near follower keeps the leader in office.
func TestVeryFarFollowerCatchesUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const roundTrip = 320 * time.Millisecond
		c, leader, _, far := ledByN1(t, seeded)
		missBumps(t, c, far, 600) // 38 appends of 16 entries
		setRoundTrip(c, leader, far, roundTrip)

		began := time.Now()
		c.Start(far)
		c.Agree()

		if got := roundTripsSince(began, roundTrip); got > 25 {
			t.Errorf("the follower caught up after %.0f round trips, want at most 25", got)
		}
	})
}

// TestCatchUpOnASlowLink checks that appends grow only as far as the link allows. The whole backlog
// in one append would hold up the heartbeats for seconds, and cost the leader its lease.
func TestCatchUpOnASlowLink(t *testing.T) {
	testenv.SkipUnlessWide(t)
	for _, kbitPerSecond := range []int{96, 512} {
		t.Run(fmt.Sprint(kbitPerSecond, " kbit"), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c, leader, _, slow := ledByN1(t, seeded)
				missBumps(t, c, slow, 600)
				setRoundTrip(c, leader, slow, 40*time.Millisecond)
				c.Net.Limit(leader.ID, kbitPerSecond*1000/8)
				term := leader.Status().Term

				c.Start(slow)
				c.Agree()

				if s := leader.Status(); s.Role != cluster.Leader || s.Term != term {
					t.Errorf("the leader of term %d is a %v in term %d", term, s.Role, s.Term)
				}
			})
		})
	}
}

// TestAcknowledgedOnlyOnceStored checks that the transport never answers for an entry that the
// follower lacks. Entries keep arriving while the only follower catches up, so raft asks for batches
// of which the follower has only a part. The connections break at random.
func TestAcknowledgedOnlyOnceStored(t *testing.T) {
	for seed := range uint64(3) {
		synctest.Test(t, func(t *testing.T) {
			random := rand.New(rand.NewPCG(seed, 0))
			c, leader, near, far := ledByN1(t, seeded)
			setRoundTrip(c, leader, far, nearRegion)
			c.Crash(near)
			time.AfterFunc(time.Duration(400+random.IntN(200))*time.Millisecond, func() { c.Net.Reset(leader.ID, far.ID) })

			var writes sync.WaitGroup
			defer writes.Wait()
			var largestAppend uint64
			for range 500 {
				writes.Go(func() { leader.Current().Barrier() })
				before, _ := far.Store.LastIndex()
				<-time.After(2 * time.Millisecond)
				synctest.Wait()

				committed := leader.Status().CommitIndex
				stored, _ := far.Store.LastIndex()
				if stored < committed {
					t.Fatalf("seed %d: entry %d is committed, but the only follower's log ends at %d", seed, committed, stored)
				}
				largestAppend = max(largestAppend, stored-before)
			}
			if largestAppend <= 16 {
				t.Errorf("seed %d: the schedule was not reached: no append had more than raft's 16 entries", seed)
			}
			c.Agree()
		})
	}
}

// TestBumpTakesOneRoundTrip checks that a bump never waits behind an empty append, whether that
// announces the previous commit or is the repeat of an idle leader.
func TestBumpTakesOneRoundTrip(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, leader, near, far := ledByN1(t, seeded)
		setRoundTrip(c, leader, near, nearRegion)
		setRoundTrip(c, leader, far, farRegion)
		for range 50 { // the leader opens the connections that it needs at this distance
			<-time.After(15 * time.Millisecond)
			mustBump(t, leader, "api:a", "")
		}

		for pause := time.Duration(0); pause < 300*time.Millisecond; pause += 15 * time.Millisecond {
			<-time.After(pause)
			began := time.Now()
			mustBump(t, leader, "api:a", "")
			if got := roundTripsSince(began, nearRegion); got != 1 {
				t.Errorf("%v after another bump, a bump took %.2f round trips, want 1", pause, got)
			}
		}
	})
}

// TestBumpDoesNotProlongTheLease checks that a leader that is cut off steps down in time, although
// a new entry makes its transport consider answering an empty append itself.
func TestBumpDoesNotProlongTheLease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, leader := clusterWith10msRoundTrip(t)
		mustBump(t, leader, "api:a", "")
		c.Net.Isolate(leader.ID)

		<-time.After(300 * time.Millisecond)
		go leader.Propose(t.Context(), patch("api:a"))
		<-time.After(250 * time.Millisecond)

		if leader.Status().Role == cluster.Leader {
			t.Error("the node still leads 550 ms after it was cut off, although its lease is 400 ms")
		}
	})
}

// countedDials is a network that counts the attempts to connect.
type countedDials struct {
	cluster.Network
	count *atomic.Int32
}

func (n countedDials) Dial(ctx context.Context, address string) (net.Conn, error) {
	n.count.Add(1)
	return n.Network.Dial(ctx, address)
}

// TestLeaderKeepsItsFarVoter checks that reads, which need only the near voter, do not each start
// and abandon a connection to the far one.
func TestLeaderKeepsItsFarVoter(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var dials atomic.Int32
		c, leader, near, far := ledByN1(t, func(cfg *cluster.Config) {
			seeded(cfg)
			cfg.Network = countedDials{cfg.Network, &dials}
		})
		setRoundTrip(c, leader, near, 2*time.Millisecond)
		setRoundTrip(c, leader, far, farRegion)
		c.Net.Reset(leader.ID, far.ID)
		<-time.After(2 * time.Second)

		dials.Store(0)
		for range 100 {
			if _, err := leader.Read(t.Context(), cluster.ReadOptions{}); err != nil {
				t.Fatal(err)
			}
		}

		if got := dials.Load(); got > 5 { // heartbeats and surveys may need a few
			t.Errorf("the nodes dialed %d times during 100 reads, want at most 5", got)
		}
	})
}
