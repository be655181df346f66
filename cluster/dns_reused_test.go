package cluster_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/tesd/tesd/cluster"
	"github.com/tesd/tesd/internal/test/clustertest"
	"github.com/tesd/tesd/internal/test/memnet"
	"github.com/tesd/tesd/internal/test/testenv"
)

// withoutName is a name server that says "no such host" for one node.
func withoutName(id string) memnet.DNS { return memnet.DNS{Records: map[string][]string{id: nil}} }

// TestStrangerAtARememberedAddress checks that a cluster and a stranger both keep serving if the
// name of n3 has left DNS, and the stranger has taken its address. The stranger is called n3 too.
func TestStrangerAtARememberedAddress(t *testing.T) {
	tests := []struct {
		name         string
		nodes        int
		tls, otherCA bool
		restored     bool // the stranger is a copy of the cluster
		vanishes     bool // n3 leaves its connections open
	}{
		{name: "a restored copy", nodes: 3, restored: true},
		{name: "a new cluster after n3 has vanished", nodes: 3, vanishes: true},
		{name: "a certificate of another CA", nodes: 3, tls: true, otherCA: true},
		{name: "a restored copy beside five nodes with TLS", nodes: 5, tls: true, restored: true, vanishes: true},
		{name: "a new cluster beside five nodes with TLS", nodes: 5, tls: true, vanishes: true},
	}
	for _, test := range testenv.Sample(tests[:2], tests) {
		t.Run(test.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				ids := clustertest.NewIdentities(t)
				var strangerPeers []cluster.Peer
				c, leader := settledCluster(t, test.nodes, func(cfg *cluster.Config) {
					seeded(cfg)
					if test.tls {
						cfg.Credentials, cfg.RequireTLS = ids.Of(cfg.NodeID), true
					}
					if strangerPeers != nil {
						cfg.Peers = strangerPeers
					}
				})
				n3, saved := c.Nodes[2], backup(t, c.Agree())

				// The stranger starts at the very moment at which n3 ends.
				c.Net.SetDNS(withoutName("n3"))
				if test.vanishes {
					forgetConnections(t, c, n3)
				}
				c.Crash(n3)
				n3.Wipe()
				strangerPeers = []cluster.Peer{{ID: "n3", Address: "n3:9000"}}
				if test.restored {
					mustRestore(t, n3, strangerPeers, saved)
				}
				if test.otherCA {
					ids = clustertest.NewIdentities(t)
				}
				c.Start(n3)
				mustBump(t, n3, "api:a", "the stranger takes over")
				<-time.After(30 * time.Second)

				for _, n := range c.Nodes {
					if _, err := n.Propose(t.Context(), patch("api:a")); err != nil {
						t.Errorf("a bump at %s: %v", n.ID, err)
					}
				}
				if m := leader.Current().Members(t.Context())[2]; m.Status != nil || m.Problem != "" {
					t.Errorf("the leader describes n3 as %+v, want a node that does not answer", m)
				}

				// Once the name leads to a copy, that copy is the cluster's successor.
				if test.restored {
					c.Net.SetDNS(memnet.DNS{})
					awaitNotServing(t, c, leader, "replaced by the restored cluster")
				}
			})
		})
	}
}

// TestUnlistedPeerIsNoFounder checks that a cluster does not form with whichever node has the last
// address of a peer. Before that, a peer is known only by a node id, which any cluster may use.
func TestUnlistedPeerIsNoFounder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.Prepare(t, 2, seeded)
		n1, n2 := c.Nodes[0], c.Nodes[1]
		c.Start(n1)
		<-time.After(time.Second)

		c.Net.SetDNS(withoutName("n2"))
		synctest.Wait() // a probe that has just found the name must fail before n2 listens
		c.Start(n2)
		<-time.After(10 * time.Second)

		if n1.View().Founded() {
			t.Error("the cluster has formed, although the name of n2 is not found")
		}
		c.Net.SetDNS(memnet.DNS{})
		c.Ready()
	})
}
