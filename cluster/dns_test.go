package cluster_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/tesd/tesd/cluster"
	"github.com/tesd/tesd/internal/test/clustertest"
	"github.com/tesd/tesd/internal/test/memnet"
)

// TestElectionNeedsNoDNS checks that two followers without a connection replace a crashed leader,
// whatever their name server does.
func TestElectionNeedsNoDNS(t *testing.T) {
	for name, dns := range map[string]memnet.DNS{
		"lookups fail at once": {Down: true},
		"lookups hang":         {Down: true, Delay: time.Minute},
		"names are not found":  {Records: map[string][]string{"n2": nil, "n3": nil}},
		"lookups are slow":     {Delay: time.Minute},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c, leader, n2, n3 := ledByN1(t, seeded)
				c.Net.SetDNS(dns)
				c.Net.Reset(n2.ID, n3.ID)

				began := time.Now()
				c.Crash(leader)
				mustBump(t, n2, "api:a", "at n2")
				mustBump(t, n3, "api:a", "at n3")

				if took := time.Since(began); took > 5*time.Second { // which allows for split votes
					t.Errorf("both nodes accepted writes after %v, want at most 5s", took)
				}
			})
		})
	}
}

// TestClusterStartsBehindSlowDNS checks that an answer that is too late for one dial serves the next.
func TestClusterStartsBehindSlowDNS(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.Prepare(t, 3, seeded)
		c.Net.SetDNS(memnet.DNS{Delay: 10 * time.Second})
		for _, n := range c.Nodes {
			c.Start(n)
		}
		c.Ready()
		mustBump(t, c.Follower(), "api:a", "")
	})
}

// TestReturningNodeIsLookedUpAgain checks that the leader finds a node as soon as DNS knows it
// again, although earlier lookups still hang. Their late answers must not replace the fresh one.
func TestReturningNodeIsLookedUpAgain(t *testing.T) {
	for name, whileDown := range map[string][]string{
		"the name did not exist":      nil,
		"the name led to a dead host": {"elsewhere"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c, leader, _, n3 := ledByN1(t, seeded)
				records := map[string][]string{"n3": whileDown}
				c.Net.SetDNS(memnet.DNS{Records: records})
				c.Crash(n3)
				<-time.After(time.Second)
				c.Net.SetDNS(memnet.DNS{Records: records, Delay: 10 * time.Second})
				<-time.After(time.Second)
				catchUp := func(failure string) {
					mustBump(t, leader, "api:a", "")
					c.Wait(failure, 1500*time.Millisecond, func() bool { return n3.View().Index() == leader.View().Index() })
				}

				c.Net.SetDNS(memnet.DNS{})
				c.Start(n3)
				catchUp("the leader still waits for an old lookup")

				c.Net.SetDNS(memnet.DNS{Down: true})
				<-time.After(10 * time.Second)
				c.Net.Reset(leader.ID, n3.ID)
				catchUp("a late answer has replaced the fresh one")
			})
		})
	}
}

// TestRememberedAddressOfAnotherNode checks that a node which answers at a remembered address is
// not taken for the node that DNS once had there, and that the log names the failing lookup once.
func TestRememberedAddressOfAnotherNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log syncBuffer
		c, leader, n2, n3 := ledByN1(t, func(cfg *cluster.Config) {
			seeded(cfg)
			if cfg.NodeID == "n1" {
				cfg.Logger = hclog.New(&hclog.LoggerOptions{Output: &log})
			}
		})
		c.Net.SetDNS(memnet.DNS{Records: map[string][]string{"n3": {"n2"}}})
		c.Crash(n3)
		<-time.After(time.Second)

		c.Net.SetDNS(memnet.DNS{Down: true})
		c.Net.Reset(leader.ID, n2.ID)
		<-time.After(2 * time.Second)

		const want = "another node, n2, answers at its address n3:9000"
		if got := leader.Current().Members(t.Context())[2].Problem; got != want {
			t.Errorf("the problem of n3 is %q, want %q", got, want)
		}
		if text := log.take(); strings.Count(text, "lookup_failed: host=n3") != 1 {
			t.Errorf("the log does not name the failing lookup of n3 once:\n%s", text)
		}
	})
}

// TestConnectionToAnotherNodeIsDropped checks that a follower without TLS finds its leader again
// after an outdated address has led its calls to the other follower.
func TestConnectionToAnotherNodeIsDropped(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, leader, n2, _ := ledByN1(t, seeded)
		c.Net.SetDNS(memnet.DNS{Records: map[string][]string{"n1": {"n3"}}})
		c.Net.Reset(leader.ID, n2.ID)
		synctest.Wait()
		if _, err := n2.Propose(t.Context(), patch("api:a")); err == nil {
			t.Fatal("a bump succeeded, although the leader's name leads to a follower")
		}

		c.Net.SetDNS(memnet.DNS{})
		<-time.After(4 * time.Second)

		if _, err := n2.Propose(t.Context(), patch("api:a")); err != nil {
			t.Errorf("a bump after DNS was corrected: %v", err)
		}
		if _, err := n2.Read(t.Context(), cluster.ReadOptions{}); err != nil {
			t.Errorf("a read after DNS was corrected: %v", err)
		}
	})
}
