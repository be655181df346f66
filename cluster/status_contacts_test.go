package cluster_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tesd/tesd/cluster"
	"github.com/tesd/tesd/internal/test/clustertest"
	"github.com/tesd/tesd/internal/test/testenv"
)

// surveyedCluster returns three nodes that have found each other ready.
func surveyedCluster(t *testing.T) (c *clustertest.Cluster, leader, a, b *clustertest.Node) {
	c = clustertest.New(t, 3, seeded)
	c.Ready()
	time.Sleep(6 * time.Second)
	a = c.Follower()
	return c, c.Leader(), a, c.Follower(a)
}

// seenBy returns what one node reports about another.
func seenBy(t *testing.T, by, about *clustertest.Node) cluster.Member {
	t.Helper()
	for _, m := range by.Current().Members(t.Context()) {
		if m.ID == about.ID {
			return m
		}
	}
	t.Fatalf("%s does not list %s", by.ID, about.ID)
	return cluster.Member{}
}

// wantNoWarningFor checks that a node has no warning throughout a period.
func wantNoWarningFor(t *testing.T, period time.Duration, n *clustertest.Node) {
	t.Helper()
	for range period / time.Second {
		time.Sleep(time.Second)
		if warning := n.Status().Warning; warning != "" {
			t.Fatalf("%s warns %q, want no warning", n.ID, warning)
		}
	}
}

// TestFollowersApart checks that followers warn while they lastingly cannot reach each other.
func TestFollowersApart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, _, a, b := surveyedCluster(t)
		c.Net.Cut(a.ID, b.ID)
		wantNoWarningFor(t, 7*time.Second, a)

		time.Sleep(8 * time.Second)
		for n, other := range map[*clustertest.Node]*clustertest.Node{a: b, b: a} {
			if got, want := n.Status().Warning, "it cannot reach "+other.ID; !strings.HasPrefix(got, want) {
				t.Errorf("%s warns %q, want %q", n.ID, got, want)
			}
			wantProblem(t, n, other, "it answers the leader, but not "+n.ID)
		}

		c.Net.HealAll()
		wantNoWarningFor(t, 7*time.Second, a)
	})
}

// TestNodeThatIsDown checks that a follower that is gone counts neither as slow nor as apart.
func TestNodeThatIsDown(t *testing.T) {
	for name, fail := range map[string]func(*clustertest.Cluster, *clustertest.Node){
		"crashed": func(c *clustertest.Cluster, n *clustertest.Node) { c.Crash(n) },
		"silent":  func(c *clustertest.Cluster, n *clustertest.Node) { c.Net.Isolate(n.ID) },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c, leader, a, b := surveyedCluster(t)
				fail(c, b)
				wantProblem(t, leader, b, "")
				wantNoWarningFor(t, 25*time.Second, a)
				wantProblem(t, a, b, "")
			})
		})
	}
}

// TestSlowNodeDoesNotDelayStatus checks that the status of a cluster with a very slow node arrives
// within the second that shell completion and dry runs allow.
func TestSlowNodeDoesNotDelayStatus(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, leader, _, slow := surveyedCluster(t)
		c.Net.Delay(slow.ID, leader.ID, func() time.Duration { return 2500 * time.Millisecond })
		time.Sleep(20 * time.Second)

		began := time.Now()
		seenBy(t, leader, slow)

		if took := time.Since(began); took >= time.Second {
			t.Errorf("the status took %v, want less than a second", took)
		}
	})
}

// TestFarNodeWithoutItsDisk checks that the status keeps advising to replace a distant node that
// has lost its disk, although many calls to that node need a new connection.
func TestFarNodeWithoutItsDisk(t *testing.T) {
	testenv.SkipUnlessWide(t)
	synctest.Test(t, func(t *testing.T) {
		c, leader, near, far := ledByN1(t, seeded)
		setRoundTrip(c, leader, far, farRegion)
		setRoundTrip(c, near, far, farRegion)
		c.Crash(far)
		far.Wipe()
		c.Start(far)
		time.Sleep(30 * time.Second)

		for range 20 {
			time.Sleep(1100 * time.Millisecond)
			wantProblem(t, leader, far, "--replace")
		}
	})
}

// TestSlowNode checks that a node whose replies are late does not look as if it were down, until it
// stops replying.
func TestSlowNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, leader, _, slow := surveyedCluster(t)

		c.Net.Delay(slow.ID, leader.ID, func() time.Duration { return 600 * time.Millisecond })
		time.Sleep(7 * time.Second)
		if seenBy(t, leader, slow).Status == nil {
			t.Error("a node that replies after 600ms has no status")
		}

		c.Net.Delay(slow.ID, leader.ID, func() time.Duration { return 4 * time.Second })
		time.Sleep(20 * time.Second) // until the earlier replies no longer count
		wantProblem(t, leader, slow, "it is running, but answers too slowly")

		c.Net.Isolate(slow.ID)
		seenBy(t, leader, slow)
		began := time.Now()
		seenBy(t, leader, slow)
		if took := time.Since(began); took > 400*time.Millisecond {
			t.Errorf("a second caller waited %v for a slow node that has fallen silent, want at most 400ms", took)
		}

		time.Sleep(15 * time.Second)
		if m := seenBy(t, leader, slow); m.Status != nil || m.Problem != "" {
			t.Errorf("a node that has fallen silent is reported as %+v, want neither a status nor a problem", m)
		}
	})
}
