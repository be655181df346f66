package cluster_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tesd/tesd/cluster"
	"github.com/tesd/tesd/internal/test/clustertest"
	"github.com/tesd/tesd/internal/test/testenv"
)

// A succession is a cluster of n1, n2 and n3 with a backup, and two spare machines.
type succession struct {
	*clustertest.Cluster
	t                  *testing.T
	n1, n2, n3, n4, n5 *clustertest.Node
	backup             []byte
	configure          func(*cluster.Config) // for the nodes that start next
}

func inSuccession(t *testing.T, test func(*testing.T, *succession)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := &succession{t: t, configure: seeded}
		s.Cluster = clustertest.New(t, 3, func(cfg *cluster.Config) { s.configure(cfg) })
		s.n1, s.n2, s.n3, s.n4, s.n5 = s.Nodes[0], s.Nodes[1], s.Nodes[2], s.Add(), s.Add()
		mustBump(t, s.Leader(), "api:a", "first") // the nodes may not have stored the id of their cluster yet
		s.backup = backup(t, s.Agree())
		s.configure = func(cfg *cluster.Config) { cfg.Peers, cfg.Join = nil, true }
		test(t, s)
	})
}

// restoreAsCluster restores the backup on the first of the nodes, and starts the others empty.
func (s *succession) restoreAsCluster(nodes ...*clustertest.Node) {
	var peers []cluster.Peer
	for _, n := range nodes {
		s.Crash(n)
		n.Wipe()
		peers = append(peers, cluster.Peer{ID: n.ID, Address: n.ID + ":9000"})
	}
	mustRestore(s.t, nodes[0], peers, s.backup)
	s.start(nodes...)
}

func (s *succession) start(nodes ...*clustertest.Node) {
	for _, n := range nodes {
		s.Start(n)
	}
}

// wantRefusals sends bumps and reads to the nodes for some seconds, and fails if one is served.
func (s *succession) wantRefusals(nodes ...*clustertest.Node) {
	s.t.Helper()
	var last error
	for end := time.Now().Add(4 * time.Second); time.Now().Before(end); <-time.After(20 * time.Millisecond) {
		for _, n := range nodes {
			_, last = n.Propose(s.t.Context(), patch("api:a"))
			if !errors.Is(last, cluster.ErrNotReady) && !errors.Is(last, cluster.ErrNoLeader) {
				s.t.Fatalf("a bump at the old node %s returned %v, want a refusal", n.ID, last)
			}
			if _, err := n.Read(s.t.Context(), cluster.ReadOptions{}); err == nil {
				s.t.Fatalf("the old node %s served a read", n.ID)
			}
		}
	}
	if !strings.Contains(last.Error(), "replaced by the restored cluster") {
		s.t.Errorf("the last refusal is %q, want it to name the restored cluster", last)
	}
}

// TestOldNodesReturn checks that the lost nodes n1 and n2 serve nothing beside a successor at the address of n3, not even a
// bump that is already waiting when they elect a leader. A successor is a cluster that was restored from a backup of the old
// one, which had n1, n2 and n3.
func TestOldNodesReturn(t *testing.T) {
	for name, recovery := range map[string]func(*succession){
		"the restored node has the old address": func(s *succession) { s.restoreAsCluster(s.n3, s.n4, s.n5) },
		"a joined node has the old address":     func(s *succession) { s.restoreAsCluster(s.n4, s.n3, s.n5) },
		"a single node has made a transaction": func(s *succession) {
			s.restoreAsCluster(s.n3)
			mustBump(s.t, s.n3, "api:a", "second")
		},
		"the cluster was restored twice": func(s *succession) {
			s.restoreAsCluster(s.n4)
			mustBump(s.t, s.n4, "api:a", "second")
			s.backup = backup(s.t, s.Agree())
			s.restoreAsCluster(s.n3, s.n4)
		},
		"the backup has no transaction of the old cluster": func(s *succession) {
			s.restoreAsCluster(s.n1, s.n2, s.n3)
			s.Ready()
			s.backup = backup(s.t, s.Agree())
			s.Crash(s.n1, s.n2)
			s.restoreAsCluster(s.n3, s.n4)
		},
		"the successor answers slowly": func(s *succession) {
			s.restoreAsCluster(s.n3, s.n4)
			for _, old := range []string{"n1", "n2"} {
				s.Net.Delay("n3", old, func() time.Duration { return 450 * time.Millisecond }) // a first call takes three round trips
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			inSuccession(t, func(t *testing.T, s *succession) {
				s.Crash(s.n1, s.n2, s.n3)
				recovery(s)
				s.Ready()

				s.start(s.n1, s.n2)

				s.wantRefusals(s.n1, s.n2)
				if s.n4.Running() {
					mustBump(t, s.n4, "api:a", "the new cluster works")
				}
			})
		})
	}
}

// TestOnlyTheOldLeaderHasSeenItsSuccessor checks that a follower cannot serve in the place of a superseded leader. The
// cluster is restored on n4 and n3 while n1 and n2 still run, and only their leader can reach n3.
func TestOnlyTheOldLeaderHasSeenItsSuccessor(t *testing.T) {
	inSuccession(t, func(t *testing.T, s *succession) {
		s.Crash(s.n3)
		leader, follower := s.Leader(), s.Follower()
		s.Net.Cut(follower.ID, "n3")
		s.restoreAsCluster(s.n4, s.n3)
		awaitNotServing(t, s.Cluster, leader, "replaced by the restored cluster")

		// The leader stays in office, and refuses what the follower forwards.
		s.wantRefusals(follower)

		// A follower that takes over looks again first. The network heals only now, so no regular round comes earlier.
		if err := leader.Current().TransferLeadership(t.Context(), follower.ID); err != nil {
			t.Fatal(err)
		}
		s.Net.Delay("n3", follower.ID, func() time.Duration { return 10 * time.Millisecond })
		s.Net.Heal(follower.ID, "n3")
		s.wantRefusals(follower)
	})
}

// TestOldNodesReturnFromAPartition checks that n1 and n2 serve nothing when they return from a partition during which their
// cluster was restored on n4 and n3. They have not restarted, and they hear from each other sooner than from n3.
func TestOldNodesReturnFromAPartition(t *testing.T) {
	inSuccession(t, func(t *testing.T, s *succession) {
		<-time.After(6 * time.Second) // each node has checked its clock
		for _, old := range []string{"n1", "n2"} {
			s.Net.Isolate(old)
			s.Net.Delay("n3", old, func() time.Duration { return 100 * time.Millisecond })
		}
		s.restoreAsCluster(s.n4, s.n3)
		<-time.After(14 * time.Second)

		s.Net.Rejoin("n1")
		s.Net.Rejoin("n2")

		s.wantRefusals(s.n1, s.n2)
	})
}

// TestProductionGoesOnBesideACopy checks that n1 and n2 keep serving unless a copy has taken over at the address of a voter.
func TestProductionGoesOnBesideACopy(t *testing.T) {
	testenv.SkipUnlessWide(t)
	for name, makeCopy := range map[string]func(*succession){
		"a drill at other addresses": func(s *succession) {
			s.restoreAsCluster(s.n4, s.n5)
			mustBump(s.t, s.n4, "api:a", "drill")
		},
		"an unrelated restored cluster": func(s *succession) {
			other := clustertest.New(s.t, 1, seeded)
			other.Ready()
			s.backup = backup(s.t, other.Agree())
			s.restoreAsCluster(s.n4, s.n3)
			mustBump(s.t, s.n4, "api:a", "unrelated")
		},
		"a mistaken restore with the peers of production": func(s *succession) {
			mustRestore(s.t, s.n3, threePeers(), s.backup)
			s.Start(s.n3)
			awaitNotServing(s.t, s.Cluster, s.n3, "still running; if the restore was a mistake, stop the restored nodes")
			if problem := s.n3.Status().Problem; strings.Contains(problem, "empty") {
				s.t.Errorf("the copy advises emptying a healthy node: %s", problem)
			}
		},
		"a mistaken restore that only one peer joins": func(s *succession) {
			s.restoreAsCluster(s.n4, s.n3, s.n5)
			s.Crash(s.n5)
		},
		"a mistaken restore of a single node": func(s *succession) {
			s.restoreAsCluster(s.n3)
			awaitNotServing(s.t, s.Cluster, s.n3, "stop this node if the restore was a mistake")
			if _, err := s.n3.Propose(s.t.Context(), patch("api:a")); !errors.Is(err, cluster.ErrNotReady) {
				s.t.Errorf("a bump at the copy returned %v, want ErrNotReady", err)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			inSuccession(t, func(t *testing.T, s *succession) {
				s.Crash(s.n3)
				mustBump(t, s.n1, "api:a", "second")

				makeCopy(s)

				for second := range testenv.Pick(11, 40) {
					<-time.After(time.Second)
					if _, err := s.Nodes[second%2].Propose(t.Context(), patch("api:a")); err != nil {
						t.Fatalf("after %d seconds, a bump in production returned %v", second+1, err)
					}
				}
			})
		})
	}
}

// TestProductionResumes writes to a copy that has the address of n3 under another node id. Production stops, but only until
// 30 seconds after the copy does. Nothing is stored, so a restart ends it too.
func TestProductionResumes(t *testing.T) {
	testenv.SkipUnlessWide(t)
	for _, restarts := range []bool{false, true} {
		t.Run(fmt.Sprint("restarts=", restarts), func(t *testing.T) {
			inSuccession(t, func(t *testing.T, s *succession) {
				s.Crash(s.n3)
				mustRestore(t, s.n4, []cluster.Peer{{ID: "n4", Address: "n3:9000"}}, s.backup)
				s.configure = func(cfg *cluster.Config) { cfg.Peers, cfg.RaftAddress = nil, "n3:9000" }
				s.Start(s.n4)
				s.configure = seeded
				mustBump(t, s.n4, "api:a", "mistake")
				<-time.After(6 * time.Second) // the nodes poll the voters every 5 s
				s.wantRefusals(s.n1, s.n2)

				s.Stop(s.n4)
				if restarts {
					s.Crash(s.n1, s.n2)
					s.start(s.n1, s.n2)
				} else {
					// These 20 s, the 4 s for which wantRefusals keeps trying and the 6 s below add up to the 30 s.
					<-time.After(20 * time.Second)
					s.wantRefusals(s.n1, s.n2)
				}

				s.Wait("production is not ready", 6*time.Second, func() bool { return new(s.n1.Status()).Ready() })
				mustBump(t, s.n1, "api:a", "resumed")
			})
		})
	}
}

// setDataAside stops the nodes and wipes them. It returns a function that restarts one of them on its old data.
func (s *succession) setDataAside(nodes ...*clustertest.Node) (goBack func(*clustertest.Node)) {
	s.Crash(nodes...)
	putBack := make(map[*clustertest.Node]func())
	for _, n := range nodes {
		putBack[n] = n.SetDataAside()
	}
	return func(n *clustertest.Node) {
		s.Crash(n)
		putBack[n]()
		s.Start(n)
		<-time.After(3 * time.Second) // the other cluster dials it
	}
}

// TestGoingBack checks that the old cluster becomes ready by itself if the operator abandons a restore at the same addresses, and
// puts the old data back on one machine after another.
func TestGoingBack(t *testing.T) {
	testenv.SkipUnlessWide(t)
	for name, c := range map[string]struct {
		order      []int
		incomplete bool
	}{
		"the restored node first":               {order: []int{0, 1, 2}},
		"the restored node last":                {order: []int{2, 1, 0}},
		"the restored cluster has never formed": {order: []int{1, 2, 0}, incomplete: true},
	} {
		t.Run(name, func(t *testing.T) {
			inSuccession(t, func(t *testing.T, s *succession) {
				goBack := s.setDataAside(s.n1, s.n2, s.n3)
				s.restoreAsCluster(s.n1, s.n2, s.n3)
				if c.incomplete {
					s.Crash(s.n3)
				}
				<-time.After(5 * time.Second)

				for _, i := range c.order {
					goBack(s.Nodes[i])
				}
				<-time.After(30 * time.Second)

				for _, n := range s.Nodes[:3] {
					if status := n.Status(); !status.Ready() {
						t.Errorf("after 30 seconds, %s is not ready: %s", n.ID, status.Problem)
					}
				}
			})
		})
	}
}

// TestSeparateClustersStayStopped checks that the claim of a cluster that was founded separately never expires, not even on a node
// that has also met its successor.
func TestSeparateClustersStayStopped(t *testing.T) {
	testenv.SkipUnlessWide(t)
	inSuccession(t, func(t *testing.T, s *succession) {
		backToFirst := s.setDataAside(s.n1, s.n2, s.n3)
		joining := s.configure
		s.configure = seeded
		s.start(s.n1, s.n2, s.n3)
		s.Ready()
		backToSecond := s.setDataAside(s.n1, s.n2, s.n3)
		s.configure = joining
		s.restoreAsCluster(s.n1, s.n2, s.n3)
		s.Ready()

		// n3 of the first cluster is dialed by its successor, and then by the second cluster. Then both are gone.
		backToFirst(s.n3)
		backToSecond(s.n1)
		backToSecond(s.n2)
		s.Crash(s.n1, s.n2)
		backToFirst(s.n1)
		backToFirst(s.n2)
		<-time.After(40 * time.Second)

		_, err := s.n3.Propose(t.Context(), patch("api:a"))
		wantError(t, err, cluster.ErrNotReady, "another cluster has a member")
	})
}
