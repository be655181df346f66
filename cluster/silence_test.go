package cluster_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tesd/tesd/cluster"
	"github.com/tesd/tesd/internal/test/clustertest"
	"github.com/tesd/tesd/internal/test/testenv"
)

// forgetConnections lets all connections of a node die silently.
func forgetConnections(t *testing.T, c *clustertest.Cluster, n *clustertest.Node) {
	t.Helper()
	for _, other := range nodesExcept(c, n) {
		if !c.Net.Forget(n.ID, other.ID) {
			t.Fatalf("%s has no connection with %s", n.ID, other.ID)
		}
	}
}

// TestDeadConnectionsAreReplaced checks that every node reads and writes again within half a minute
// after the connections of one node have silently died, even if they were full of forwarded writes.
func TestDeadConnectionsAreReplaced(t *testing.T) {
	const leader, follower = 0, 1
	tests := []struct {
		name          string
		nodes, victim int
		tls           bool
	}{
		{name: "a follower", nodes: 3, victim: follower},
		{name: "the leader", nodes: 3, victim: leader},
		{name: "a follower of five nodes with TLS", nodes: 5, victim: follower, tls: true},
		{name: "the leader of five nodes with TLS", nodes: 5, victim: leader, tls: true},
	}
	for _, test := range testenv.Sample(tests[:1], tests) {
		t.Run(test.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				ids := clustertest.NewIdentities(t)
				c, _ := settledCluster(t, test.nodes, func(cfg *cluster.Config) {
					seeded(cfg)
					if test.tls {
						cfg.Credentials, cfg.RequireTLS = ids.Of(cfg.NodeID), true
					}
				})
				wantAllToServe(t, c)

				forgetConnections(t, c, c.Nodes[test.victim])
				for range 10 {
					go c.Nodes[follower].Propose(t.Context(), patch("api:a"))
					<-time.After(10 * time.Millisecond)
				}
				<-time.After(28 * time.Second)

				wantAllToServe(t, c)
			})
		})
	}
}

// wantAllToServe fails unless all nodes write and read within a second, at the first attempt.
func wantAllToServe(t *testing.T, c *clustertest.Cluster) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	for _, n := range c.Nodes {
		if _, err := n.Propose(ctx, patch("api:a")); err != nil {
			t.Fatalf("a bump at %s: %v", n.ID, err)
		}
		if _, err := n.Read(ctx, cluster.ReadOptions{}); err != nil {
			t.Fatalf("a read at %s: %v", n.ID, err)
		}
	}
}
