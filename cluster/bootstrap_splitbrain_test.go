package cluster_test

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tesd/tesd/cluster"
	"github.com/tesd/tesd/internal/test/clustertest"
	"github.com/tesd/tesd/internal/test/testenv"
)

// TestSoleInitialPeerLosesDisk grows a cluster from n1 to three nodes and wipes n1. Whether or not
// the others are up when it starts again, it ends up serving only the original cluster.
func TestSoleInitialPeerLosesDisk(t *testing.T) {
	testenv.SkipUnlessLong(t)
	for _, tc := range []struct {
		name             string
		othersDown, join bool
	}{{name: "others up"}, {name: "others down", othersDown: true}, {name: "others down, join", othersDown: true, join: true}} {
		t.Run(tc.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				join := false
				c := clustertest.New(t, 1, func(cfg *cluster.Config) { seeded(cfg); cfg.Join = join })
				c.Ready()
				n1, n2, n3 := c.Nodes[0], c.Add(), c.Add()
				add := func(n *clustertest.Node, replace bool, wantVoters int) {
					t.Helper()
					if err := leaderExcept(c, n).Current().AddNode(t.Context(), n.ID, n.ID+":9000", replace); err != nil {
						t.Fatal(err)
					}
					c.Wait(n.ID+" does not become a voter", time.Minute, func() bool { return voters(t, c.Leader()) == wantVoters })
					c.Ready()
				}

				// Grow the cluster, and bump to 1.0.1.
				for i, n := range c.Nodes[1:] {
					c.Start(n)
					add(n, noReplace, i+2)
				}
				mustBump(t, n1, "api:a", "")
				c.Agree()
				wipe := func() {
					c.Crash(n1)
					n1.Wipe()
					c.Start(n1)
					<-time.After(10 * time.Second)
				}

				// n1 loses its disk, and must then accept no write.
				if tc.othersDown {
					c.Crash(n2, n3)
				}
				join = tc.join
				wipe()
				if tc.othersDown {
					c.Start(n2)
					c.Start(n3)
					<-time.After(2 * time.Second)
				}
				if _, err := n1.Propose(t.Context(), patch("api:a")); !errors.Is(err, cluster.ErrNotReady) {
					t.Fatalf("a bump on the wiped node: %v", err)
				}
				if tc.othersDown && !tc.join { // it had no way to know, and bootstrapped
					awaitNotServing(t, c, n1, "another cluster")
					wipe()
				}

				// Once it is added again, it continues the original history.
				awaitNotMember(t, c, n1, "tesd node add n1=n1:9000 --replace")
				add(n1, withReplace, 3)
				mustBump(t, n1, "api:a", "after")
				if got := versionIn(t, c.Agree(), "api:a"); got != "1.0.2" {
					t.Errorf("got %s, want 1.0.2", got)
				}
			})
		})
	}
}

// TestJoiningNodePreventsBootstrap checks that no new cluster forms if one of the peers was started to join an existing
// one.
func TestJoiningNodePreventsBootstrap(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t, 3, func(cfg *cluster.Config) { cfg.Join = cfg.NodeID == "n3" })
		<-time.After(10 * time.Second)
		awaitNotMember(t, c, c.Nodes[0], "n3 expects an existing cluster")
	})
}

// TestRestoredNodeWaitsForOldClusterToStop checks that a restored node does not serve while the rest of its old cluster is
// running.
func TestRestoredNodeWaitsForOldClusterToStop(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t, 3, seeded)
		c.Ready()

		// Restore n1 as a cluster of its own, while n2 and n3 keep running.
		n1, from := c.Nodes[0], backup(t, c.Agree())
		c.Stop(n1)
		mustRestore(t, n1, threePeers()[:1], from)
		c.Start(n1)
		awaitNotServing(t, c, n1, "still running")

		// Once they are gone, n1 accepts writes.
		c.Crash(c.Nodes[1:]...)
		c.Ready()
		mustBump(t, n1, "api:a", "")
	})
}
