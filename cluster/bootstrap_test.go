package cluster_test

import (
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tesd/tesd/cluster"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/test/clustertest"
	"github.com/tesd/tesd/internal/test/memnet"
	"github.com/tesd/tesd/internal/test/testenv"
)

// awaitNotMember waits until the node says that it is no member, with this text as the reason.
func awaitNotMember(t *testing.T, c *clustertest.Cluster, n *clustertest.Node, text string) {
	t.Helper()
	c.Wait(n.ID+" does not say "+text, time.Minute, func() bool {
		check, unready := n.Check()
		return unready && check.Name == "member" && strings.Contains(check.Detail, text)
	})
}

// TestBootstrapWaitsForAll checks that a new cluster forms only when all its peers have started, even if a majority
// waits for ten minutes.
func TestBootstrapWaitsForAll(t *testing.T) {
	testenv.SkipUnlessLong(t)
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.Prepare(t, 3, seeded)
		c.Start(c.Nodes[1])
		awaitNotMember(t, c, c.Nodes[1], "waiting for n1, n3 to answer")
		c.Start(c.Nodes[0])
		awaitNotMember(t, c, c.Nodes[0], "waiting for n3 to answer")
		<-time.After(10 * time.Minute)
		for _, n := range c.Nodes[:2] {
			if n.View().Founded() {
				t.Fatalf("%s is part of a cluster that n3 knows nothing of", n.ID)
			}
		}
		if _, err := c.Nodes[0].Propose(t.Context(), patch("api:a")); err == nil {
			t.Error("a node that is no member took a command")
		}
		c.Start(c.Nodes[2])
		c.Ready()
		mustBump(t, c.Nodes[2], "api:a", "first")
		c.Agree()
	})
}

// TestBootstrapCountsNoStandIn checks that a node which answers at a peer's address is not taken
// for that peer.
func TestBootstrapCountsNoStandIn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.Prepare(t, 3, seeded)
		c.Net.SetDNS(memnet.DNS{Records: map[string][]string{"n3": {"n2"}}})
		c.Start(c.Nodes[1])
		c.Start(c.Nodes[0])
		<-time.After(10 * time.Second) // for several rounds of probes
		awaitNotMember(t, c, c.Nodes[0], "waiting for n3 to answer")
	})
}

// TestBootstrapIsRepeatable checks that a cluster still forms if one node crashes at any moment of the first second,
// and restarts five seconds later.
func TestBootstrapIsRepeatable(t *testing.T) {
	testenv.SkipUnlessLong(t)
	for at := range 20 {
		synctest.Test(t, func(t *testing.T) {
			c := clustertest.New(t, 3, seeded)
			<-time.After(time.Duration(at) * 50 * time.Millisecond)
			n := c.Nodes[at%3]
			c.Crash(n)
			<-time.After(5 * time.Second)
			c.Start(n)
			c.Ready()
			mustBump(t, n, "api:a", "first")
			c.Agree()
		})
	}
}

// TestLostDisk checks that nodes that have lost their disks wait to be added again, and never form a new cluster, even
// if they are the majority.
func TestLostDisk(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t, 3, seeded)
		c.Ready()
		mustBump(t, c.Nodes[0], "api:a", "before")

		// One follower loses its disk. It asks to be added again, and the other two carry on.
		lost := c.Follower()
		c.Crash(lost)
		lost.Wipe()
		c.Start(lost)
		awaitNotMember(t, c, lost, "tesd node add "+lost.ID+"="+lost.ID+":9000 --replace")
		mustBump(t, leaderExcept(c, lost), "api:a", "meanwhile")

		// A second one loses its disk: what is left is no majority, and must stay none.
		second := followerExcept(c, lost)
		survivor := leaderExcept(c, lost)
		c.Crash(second)
		second.Wipe()
		c.Start(second)
		awaitNotMember(t, c, second, "tesd node add")
		<-time.After(2 * time.Minute)
		for _, n := range []*clustertest.Node{lost, second} {
			if n.View().Founded() {
				t.Errorf("%s bootstrapped a cluster beside the survivor", n.ID)
			}
		}
		if role := survivor.Status().Role; role == cluster.Leader {
			t.Error("the survivor leads without a majority")
		}
		if got := versionIn(t, survivor.View(), "api:a"); got != "1.0.2" { // 1.0.0 after the bumps "before" and "meanwhile"
			t.Errorf("the survivor has %s, want 1.0.2", got)
		}
	})
}

// TestOtherPeers checks that nodes with different lists of peers form at most one cluster.
func TestOtherPeers(t *testing.T) {
	testenv.SkipUnlessLong(t)
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.Prepare(t, 3, func(cfg *cluster.Config) {
			if cfg.NodeID == "n3" { // believes that there are only two
				cfg.Peers = []cluster.Peer{cfg.Peers[1], cfg.Peers[2]}
			}
		})
		for _, n := range c.Nodes {
			c.Start(n)
		}
		<-time.After(time.Minute)
		ids := make(map[string]bool)
		for _, n := range c.Nodes {
			if id := n.Status().ClusterID; id != "" {
				ids[id] = true
			}
		}
		if len(ids) > 1 {
			t.Errorf("nodes that disagree on the peers bootstrapped %d clusters", len(ids))
		}
	})
}

// TestNothingBeforeTheRegistry: no write is accepted before the leader has imported the registry
// that the cluster starts with.
func TestNothingBeforeTheRegistry(t *testing.T) {
	testenv.SkipUnlessWide(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		missing := atomic.Bool{}
		missing.Store(true)
		c := clustertest.New(t, 3, func(cfg *cluster.Config) {
			cfg.Seed = func() (fsm.Migrate, error) {
				if missing.Load() {
					return fsm.Migrate{}, errors.New("no such file")
				}
				return clustertest.Seed()
			}
		})
		put := clustertest.Command(fsm.Put{Entity: clustertest.Entities()[0]})
		for end := time.Now().Add(time.Minute); time.Now().Before(end); <-time.After(100 * time.Millisecond) {
			for _, n := range c.Nodes {
				if _, err := n.Propose(t.Context(), put); err == nil {
					t.Fatalf("%s took a write before the registry was imported", n.ID)
				}
			}
		}
		for _, n := range c.Nodes { // there is a leader, and it says what it is about
			_, err := n.Read(t.Context(), cluster.ReadOptions{})
			if !errors.Is(err, cluster.ErrNotReady) || !strings.Contains(err.Error(), "leader is not ready yet") {
				t.Errorf("a read at %s: %v", n.ID, err)
			}
		}

		// Once the file is there, the import of its four entities is the only transaction.
		missing.Store(false)
		c.Ready()
		if r, _ := c.Agree().Registry(clustertest.Registry); r.Revision() != 1 || r.Len() != 4 {
			t.Errorf("the registry is at revision %d with %d entities", r.Revision(), r.Len())
		}
	})
}

// TestIncompleteClusterServesNobody writes to a restored cluster that waits for a node. The write
// must fail, because it would be on one disk only.
func TestIncompleteClusterServesNobody(t *testing.T) {
	testenv.SkipUnlessLong(t)
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t, 3, seeded)
		c.Ready()
		from := backup(t, c.Agree())
		for _, n := range c.Nodes {
			c.Stop(n)
			n.Wipe()
		}
		n1, n2 := c.Nodes[0], c.Nodes[1]
		mustRestore(t, n1, threePeers(), from)
		c.Start(n1)
		c.Start(n2)
		for end := time.Now().Add(time.Minute); time.Now().Before(end); <-time.After(100 * time.Millisecond) {
			if _, err := n2.Propose(t.Context(), patch("api:a")); err == nil {
				t.Fatal("a write was acknowledged")
			}
		}
		c.Start(c.Nodes[2])
		c.Ready()
		mustBump(t, n2, "api:a", "complete")
	})
}

// TestTooManyFiles checks that a node keeps serving after one accept, its third, fails because too many files are open.
func TestTooManyFiles(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var acceptsUntilFailure atomic.Int32
		acceptsUntilFailure.Store(3)
		c := clustertest.New(t, 3, func(cfg *cluster.Config) {
			seeded(cfg)
			if cfg.NodeID == "n2" {
				cfg.Network = scarce{cfg.Network, &acceptsUntilFailure}
			}
		})
		c.Ready()
		if acceptsUntilFailure.Load() >= 0 {
			t.Fatal("no accept has failed")
		}
		mustBump(t, c.Nodes[1], "api:a", "")
	})
}
