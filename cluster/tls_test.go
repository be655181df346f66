package cluster_test

import (
	"crypto/tls"
	"crypto/x509"
	"io"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
	"github.com/tesd/tesd/cluster"
	"github.com/tesd/tesd/internal/auth/certs"
	"github.com/tesd/tesd/internal/test/clustertest"
	"github.com/tesd/tesd/internal/test/testenv"
)

// TestSwitchToTLS gives the nodes of a cluster certificates, one after the other, and then has them require TLS. After
// that, nodes without the right certificate are no longer part of the cluster.
func TestSwitchToTLS(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const requireTLS = true
		ids := clustertest.NewIdentities(t)
		type security struct {
			credentials func() (*tls.Certificate, *x509.CertPool)
			required    bool
		}
		now := make(map[string]security)
		c := clustertest.New(t, 3, func(cfg *cluster.Config) {
			seeded(cfg)
			cfg.Credentials, cfg.RequireTLS = now[cfg.NodeID].credentials, now[cfg.NodeID].required
		})
		c.Ready()
		restart := func(n *clustertest.Node, s security) {
			t.Helper()
			if err := c.Stop(n); err != nil {
				t.Fatal(err)
			}
			now[n.ID] = s
			c.Start(n)
		}
		for _, required := range []bool{false, true} {
			for _, n := range c.Nodes {
				restart(n, security{ids.Of(n.ID), required})
				c.Ready()
				for _, through := range c.Nodes {
					mustBump(t, through, "api:a", "")
				}
			}
		}
		c.Agree()

		last, first := c.Nodes[2], c.Nodes[0]
		for name, s := range map[string]struct {
			security
			problem string // that another node sees
		}{
			"no certificate":         {security{}, "perhaps because it has no certificate"},
			"that of another node":   {security{ids.Of("n2"), requireTLS}, "the certificate names node n2, not n3"},
			"from another authority": {security{clustertest.NewIdentities(t).Of("n3"), requireTLS}, "signed by unknown authority"},
		} {
			restart(last, s.security)
			mustBump(t, first, "api:a", "")
			<-time.After(3 * time.Second)
			if _, unready := last.Check(); !unready {
				t.Errorf("%s: the node is ready", name)
			}
			for _, m := range first.Current().Members(t.Context()) {
				if m.ID == last.ID && (m.Status != nil || !strings.Contains(m.Problem, s.problem)) {
					t.Errorf("%s: another node sees the problem %q, want %q", name, m.Problem, s.problem)
				}
			}
		}
		restart(last, security{ids.Of("n3"), requireTLS})
		c.Ready()
		c.Agree()
	})
}

// TestStrangers connects to the ports of a cluster a thousand times. Some callers say nothing, others something wrong.
// They learn nothing, and bumps go on.
func TestStrangers(t *testing.T) {
	testenv.SkipUnlessWide(t)
	synctest.Test(t, func(t *testing.T) {
		ids := clustertest.NewIdentities(t)
		c := clustertest.New(t, 3, func(cfg *cluster.Config) {
			seeded(cfg)
			cfg.Credentials, cfg.RequireTLS = ids.Of(cfg.NodeID), true
		})
		c.Ready()
		leader := c.Leader()
		foreign, _ := clustertest.NewIdentities(t).Of("n2")()
		_, authorities := ids.Of("n2")() // strangers trust the cluster, so only the node can object
		const askForStatus = "D\x00\x00\x00\x04\x01\x04{}"
		var ended, refused atomic.Int64
		for i := range 1000 {
			conn, err := c.Net.Dial(t.Context(), "stranger", c.Nodes[i%3].ID+":9000")
			if err != nil {
				t.Fatal(err)
			}
			switch i / 3 % 4 {
			case 0: // says nothing
			case 1: // without TLS
				conn.Write([]byte(askForStatus))
			case 2: // the start of a handshake
				conn.Write([]byte("T\x16\x03\x01\xff\xff")) // and nothing more
			case 3: // a certificate of another authority
				conn.Write([]byte("T"))
				secured := tls.Client(conn, certs.Client(foreign, authorities, ""))
				go func() {
					secured.Write([]byte(askForStatus))
					_, err := secured.Read(make([]byte, 1))
					if err == nil {
						t.Error("a stranger with a foreign certificate gets a reply, want none")
					} else if strings.Contains(err.Error(), "bad certificate") {
						refused.Add(1)
					}
				}()
				continue
			}
			go func() {
				defer ended.Add(1)
				if got, _ := io.ReadAll(conn); len(got) > 0 && i/3%4 != 2 {
					t.Errorf("a stranger reads %q", got)
				}
			}()
			if i%50 == 0 {
				began := time.Now()
				mustBump(t, c.Nodes[i/50%3], "api:a", "")
				if took := time.Since(began); took > 100*time.Millisecond {
					t.Errorf("a bump takes %v", took)
				}
			}
		}
		if ended.Load() == 0 {
			t.Error("all strangers are still connected")
		}
		if now := c.Leader(); now != leader {
			t.Errorf("the leader has changed from %s to %s", leader.ID, now.ID)
		}
		c.Stop(c.Nodes[0]) // its connections to the others are new after that
		c.Start(c.Nodes[0])
		c.Ready()
		<-time.After(10 * time.Second)
		if ended.Load() != 751 || refused.Load() == 0 { // the port may evict some before their handshake
			t.Errorf("%d strangers were disconnected and %d certificates refused, want 751 and some", ended.Load(), refused.Load())
		}
	})
}

// TestForwardedByStrangers checks that the leader refuses a forwarded write or change of members if
// the caller's certificate names no member, or if the call was meant for another server. A removed
// node still has a valid certificate, and another cluster may have had the leader's address.
func TestForwardedByStrangers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t, 2, seeded)
		c.Ready()
		leader, follower := c.Leader().Current(), c.Follower()
		for _, tc := range []struct {
			name, from string
			meant      *cluster.Node
			want       bool
		}{
			{name: "from a member", from: follower.ID, meant: leader, want: true},
			{name: "from a stranger", from: "n9", meant: leader},
			{name: "for another server", from: follower.ID, meant: follower.Current()},
		} {
			write, change, err := leader.AcceptsForwarded(tc.from, tc.meant, patch("api:a"))
			if err != nil || write != tc.want || change != tc.want {
				t.Errorf("%s: write accepted %t, change accepted %t (%v), want %t", tc.name, write, change, err, tc.want)
			}
		}
	})
}

// TestRepliesOfStrangers checks that a node ignores a reply from another incarnation than the one
// that it has asked. A certificate cannot show that, because it names only the node.
func TestRepliesOfStrangers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t, 2, seeded)
		c.Ready()
		n1, n2 := c.Nodes[0].Current(), c.Nodes[1].Current()
		for asked, want := range map[raft.ServerID]bool{n2.ServerID(): true, "n2@other": false} {
			for way, got := range n1.Believes(t.Context(), raft.Server{ID: asked, Address: "n2:9000"}) {
				if got != want {
					t.Errorf("%s asks %s, and uses the reply of %s: %t, want %t", way, asked, n2.ServerID(), got, want)
				}
			}
		}
	})
}

// TestReadIndexForStrangers checks that a leader confirms no read for a node of another cluster.
func TestReadIndexForStrangers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ours, theirs := clustertest.New(t, 1, seeded), clustertest.New(t, 1, seeded)
		ours.Ready()
		theirs.Ready()
		_, err := ours.Leader().Current().ServeReadIndex(t.Context(), theirs.Leader().Current(), 1)
		if err == nil || !strings.Contains(err.Error(), "not a member") {
			t.Errorf("the stranger got the error %v, want one that says that it is not a member", err)
		}
	})
}

// TestStrangerRemovesNobody checks that a node does not take itself for removed when the leader of
// another cluster, which does not know it, answers at a member's address.
func TestStrangerRemovesNobody(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, other := clustertest.New(t, 2, seeded), clustertest.New(t, 1, seeded)
		c.Ready()
		other.Ready()
		n1, foreign := c.Nodes[0], other.Nodes[0]
		c.Crash(n1)
		other.Crash(foreign)
		n1.Store, n1.Log, n1.Stable, n1.Snapshots = foreign.Store, foreign.Store, foreign.Store, foreign.Snapshots
		c.Start(n1)
		c.Wait("the stranger does not lead its cluster", time.Minute, func() bool { return n1.Status().Role == cluster.Leader })

		if c.Nodes[1].Current().HearsOfItsRemoval(t.Context()) {
			t.Error("n2 takes itself for removed, want it to ignore the stranger")
		}
	})
}
