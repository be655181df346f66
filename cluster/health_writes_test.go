package cluster_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
	"github.com/tesd/tesd/cluster"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/test/clustertest"
	"github.com/tesd/tesd/internal/test/testenv"
)

// TestStuckLeader checks that a leader is not ready exactly if its large messages reach no majority.
// It keeps its office and serves reads, and is ready again after the repair.
func TestStuckLeader(t *testing.T) {
	tests := []struct {
		name           string
		nodes, blocked int // blocked followers get no large message
		kilobytes      int
		stuck          bool
	}{
		{name: "both followers", nodes: 3, blocked: 2, kilobytes: 4, stuck: true},
		{name: "one follower", nodes: 3, blocked: 1, kilobytes: 4},
		{name: "three of four followers", nodes: 5, blocked: 3, kilobytes: 4, stuck: true},
		{name: "two of four followers", nodes: 5, blocked: 2, kilobytes: 4},
		{name: "a write that could be slow", nodes: 3, blocked: 2, kilobytes: 1000, stuck: true},
	}
	for _, test := range testenv.Sample(tests[:2], tests) {
		t.Run(test.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c, leader := settledCluster(t, test.nodes, seeded)
				term := leader.Status().Term

				dropLarge(c, leader, c.Nodes[1:1+test.blocked]...)
				go leader.Propose(t.Context(), importOf(test.kilobytes))
				<-time.After(20 * time.Second)

				s := leader.Status()
				if leader.ReportsStuck() != test.stuck || s.Ready() == test.stuck {
					t.Errorf("the leader's problem is %q, want stuck: %t", s.Problem, test.stuck)
				}
				if s.Role != cluster.Leader || s.Term != term || s.FailureTolerance != 0 {
					t.Errorf("n1 is a %s in term %d with %d spare voters, want the leader of term %d with none",
						s.Role, s.Term, s.FailureTolerance, term)
				}
				if _, err := leader.Read(t.Context(), cluster.ReadOptions{}); err != nil {
					t.Errorf("a read at the leader: %v", err)
				}

				c.Net.HealAll()
				mustBump(t, leader, "api:a", "after the repair")
				c.Wait("the leader still reports the fault", 2*time.Second, func() bool { return !leader.ReportsStuck() })
			})
		})
	}
}

// TestStoppingAStuckLeader checks that the advice of a stuck leader makes writes work again.
func TestStoppingAStuckLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, leader := settledCluster(t, 3, withTLS(t))
		dropLarge(c, leader, c.Nodes...)
		go leader.Propose(t.Context(), importOf(4))
		<-time.After(20 * time.Second)
		if problem := leader.Status().Problem; !strings.Contains(problem, "stop it") {
			t.Fatalf("the leader's problem is %q, want the advice to stop it", problem)
		}

		c.Stop(leader)

		c.Ready()
		mustBump(t, c.Follower(), "api:a", "")
	})
}

// TestFollowerCannotForward checks that a follower is not ready while it cannot open its forwarding
// connection, and that it serves reads meanwhile.
func TestFollowerCannotForward(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, leader := settledCluster(t, 3, withTLS(t))
		follower := c.Nodes[1]

		breakForwarding(t, c, leader, follower)

		if _, err := follower.Propose(t.Context(), patch("api:a")); err == nil {
			t.Error("the follower is not ready, although it takes writes")
		}
		if _, err := follower.Read(t.Context(), cluster.ReadOptions{}); err != nil {
			t.Errorf("a read at the follower: %v", err)
		}
		c.Net.HealAll()
		mustBump(t, follower, "api:a", "after the repair")
		c.Wait("the follower still reports the fault", 2*time.Second, func() bool { return !follower.ReportsStuck() })
	})
}

// TestSuccessorCanForward checks that a follower which cannot forward is the last choice of a leader.
func TestSuccessorCanForward(t *testing.T) {
	for _, test := range []struct {
		name   string
		broken int // followers, from n2 on
		want   string
	}{
		{name: "another follower is ready", broken: 1, want: "n3"},
		{name: "no follower is ready", broken: 2, want: "n2"},
	} {
		t.Run(test.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c, leader := settledCluster(t, 3, withTLS(t))
				breakForwarding(t, c, leader, c.Nodes[1:1+test.broken]...)

				// The transfer may need a new connection, whose TLS handshake the fault would block. The followers need
				// a round trip to notice the repair, so they still report the fault when the leader chooses.
				c.Net.HealAll()
				err := leader.Current().TransferLeadership(t.Context(), "")

				if got := c.Leader().ID; err != nil || got != test.want {
					t.Errorf("the transfer returned %v and made %s the leader, want %s", err, got, test.want)
				}
			})
		})
	}
}

// TestFollowerCannotForwardLargeWrites checks that the connection for large writes counts too.
func TestFollowerCannotForwardLargeWrites(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, leader := settledCluster(t, 3, withTLS(t))
		follower := c.Nodes[1]

		dropLarge(c, follower, leader)
		go follower.Propose(t.Context(), importOf(400))

		c.Wait("the follower does not report the fault", 20*time.Second, follower.ReportsStuck)
	})
}

// TestFirstForwardAfterLeaderVanished checks that a connection which was opened only for readiness
// does not give a write an unknown outcome.
func TestFirstForwardAfterLeaderVanished(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, leader := settledCluster(t, 3, seeded)
		c.Net.Isolate(leader.ID)

		_, err := c.Nodes[1].Propose(t.Context(), patch("api:a"))

		if err != nil && !errors.Is(err, cluster.ErrNoLeader) { // the election may take long
			t.Errorf("got %v, want a known outcome", err)
		}
	})
}

// TestStuckLeaderIsElectedAgain checks that the report ends with the leader's office, and that it
// returns in the next term, although other checks then fail too.
func TestStuckLeaderIsElectedAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, leader := settledCluster(t, 2, seeded) // only n1 can win, because its log is longer
		dropLarge(c, leader, c.Nodes...)
		go leader.Propose(t.Context(), importOf(4))
		c.Wait("the leader does not report the fault", 20*time.Second, leader.ReportsStuck)

		c.Net.Isolate(leader.ID)
		<-time.After(3 * time.Second)
		if leader.ReportsStuck() {
			t.Error("the former leader still reports that it cannot commit")
		}
		c.Net.Rejoin(leader.ID)
		c.Leader()
		<-time.After(20 * time.Second)

		if problem := leader.Status().Problem; !strings.Contains(problem, "cannot commit") {
			t.Errorf("the leader's problem is %q, want that it cannot commit", problem)
		}
	})
}

// TestSomeNodeStaysReady checks that a load balancer always has a node for reads, while a fault on
// every link first stops the writes of both followers, and then those of the leader.
func TestSomeNodeStaysReady(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, leader := settledCluster(t, 3, withTLS(t))
		for _, n := range c.Nodes {
			dropLarge(c, n, c.Nodes...)
		}
		breakForwarding(t, c, leader, c.Nodes[1:]...)

		go leader.Propose(t.Context(), importOf(4))

		isReady := func(n *clustertest.Node) bool {
			_, fails := n.Check()
			return !fails
		}
		for began := time.Now(); time.Since(began) < 20*time.Second; <-time.After(20 * time.Millisecond) {
			if !slices.ContainsFunc(c.Nodes, isReady) {
				t.Fatalf("no node is ready %v after the leader's write", time.Since(began))
			}
		}
		if !leader.ReportsStuck() {
			t.Error("the leader does not report that it is stuck")
		}
	})
}

// TestSlowIsNotStuck checks that no node raises an alarm while a write takes longer than a stuck
// one needs to be reported.
func TestSlowIsNotStuck(t *testing.T) {
	testenv.SkipUnlessLong(t)
	for _, test := range []struct {
		name          string
		snapshotBytes int64
		missed        []int // the kilobytes of the writes that the only remaining follower lacks
		kilobytes     int   // of the slow write
	}{
		{name: "a large write", kilobytes: 6000},
		{name: "a follower that catches up", missed: slices.Repeat([]int{100}, 60), kilobytes: 1},
		{name: "a follower that needs a snapshot", snapshotBytes: 1 << 20, missed: []int{6000, 1, 1}, kilobytes: 1},
	} {
		t.Run(test.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c, leader, n2, n3 := ledByN1(t, func(cfg *cluster.Config) {
					seeded(cfg)
					cfg.SnapshotBytes, cfg.TrailingLogs = test.snapshotBytes, 1
				})
				c.Stop(n3)
				for i, kilobytes := range test.missed {
					command := importOf(kilobytes)
					command.Registry = fmt.Sprint("missed-", i)
					if _, err := leader.Propose(t.Context(), command); err != nil {
						t.Fatal(err)
					}
				}
				<-time.After(5 * time.Second) // for a snapshot, if one is due
				c.Net.Limit(leader.ID, 200_000)
				c.Start(n3)
				<-time.After(2 * time.Second)
				c.Stop(n2)
				forbidAlarms(t, c)

				began := time.Now()
				_, err := leader.Propose(t.Context(), importOf(test.kilobytes))

				if took := time.Since(began); err != nil || took < 20*time.Second {
					t.Errorf("the write returned %v after %v, want a success after at least 20s", err, took)
				}
			})
		})
	}
}

// TestSlowDiskIsNotStuck checks that a leader raises no alarm while every write waits for its disk.
func TestSlowDiskIsNotStuck(t *testing.T) {
	for _, nodes := range []int{1, 3} {
		synctest.Test(t, func(t *testing.T) {
			slowFrom := time.Now().Add(10 * time.Second)
			c, leader := settledCluster(t, nodes, func(cfg *cluster.Config) {
				seeded(cfg)
				if cfg.NodeID == "n1" {
					cluster.SetAboveDisk(cfg, func(log raft.LogStore) raft.LogStore { return wornDisk{log, slowFrom} })
				}
			})
			forbidAlarms(t, c)
			<-time.After(time.Until(slowFrom))
			for range 4 {
				mustBump(t, leader, "api:a", "")
			}
		})
	}
}

// A wornDisk takes seven seconds for each append after some time.
type wornDisk struct {
	raft.LogStore
	slowFrom time.Time
}

func (d wornDisk) StoreLogs(logs []*raft.Log) error {
	if !time.Now().Before(d.slowFrom) {
		<-time.After(7 * time.Second)
	}
	return d.LogStore.StoreLogs(logs)
}

// settledCluster returns a cluster that n1 leads, once its nodes have opened their connections.
func settledCluster(t *testing.T, nodes int, configure func(*cluster.Config)) (*clustertest.Cluster, *clustertest.Node) {
	c := clustertest.New(t, nodes, configure)
	c.Ready()
	leader := c.Nodes[0]
	leadAndBump(t, c, leader)
	for _, n := range c.Nodes[1:] { // with delay, heartbeats and appends need separate connections
		setRoundTrip(c, leader, n, 20*time.Millisecond)
	}
	<-time.After(6 * time.Second)
	return c, leader
}

func withTLS(t *testing.T) func(*cluster.Config) {
	ids := clustertest.NewIdentities(t)
	return func(cfg *cluster.Config) {
		seeded(cfg)
		cfg.Credentials, cfg.RequireTLS = ids.Of(cfg.NodeID), true
	}
}

// dropLarge loses the messages that would not fit into one packet, which includes a TLS handshake.
func dropLarge(c *clustertest.Cluster, from *clustertest.Node, to ...*clustertest.Node) {
	for _, n := range to {
		c.Net.DropLarge(from.ID, n.ID, 1400)
	}
}

// breakForwarding loses a write of each follower, and checks that they report it within 20 seconds.
func breakForwarding(t *testing.T, c *clustertest.Cluster, leader *clustertest.Node, followers ...*clustertest.Node) {
	t.Helper()
	for _, n := range followers {
		dropLarge(c, n, leader)
		go n.Propose(t.Context(), importOf(4))
	}
	<-time.After(20 * time.Second)
	for _, n := range followers {
		if problem := n.Status().Problem; !n.ReportsStuck() || !strings.Contains(problem, "cannot forward") {
			t.Fatalf("the problem of %s is %q, want that it cannot forward", n.ID, problem)
		}
	}
}

// importOf returns a command of about the given size, which cannot be compressed much.
func importOf(kilobytes int) fsm.Command {
	op, random := fsm.Migrate{Source: "test"}, rand.New(rand.NewPCG(1, 2))
	for i := range kilobytes {
		text := make([]byte, 1000)
		for i := range text {
			text[i] = byte(' ' + random.IntN(90))
		}
		op.Entities = append(op.Entities, fsm.Entity{
			ID: fmt.Sprint("c:", i), Type: fsm.TypeComponent, CurrentVersion: "1.0.0", UpdateStrategy: fsm.Independent,
			DisplayName: string(text),
		})
	}
	return fsm.Command{Registry: "large", Actor: "test", Op: op}
}

// forbidAlarms fails the test if any node reports from now on that its writes are stuck.
func forbidAlarms(t *testing.T, c *clustertest.Cluster) {
	go func() {
		for !slices.ContainsFunc(c.Nodes, (*clustertest.Node).ReportsStuck) {
			select {
			case <-time.After(500 * time.Millisecond):
			case <-t.Context().Done():
				return
			}
		}
		t.Error("a node reports that its writes are stuck, but they are only slow")
	}()
}
