package cluster_test

import (
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tesd/tesd/cluster"
	"github.com/tesd/tesd/internal/test/clustertest"
	"github.com/tesd/tesd/internal/test/testenv"
)

const year = 365 * 24 * time.Hour

// awaitSurvey lets every node compare itself with the others again, even if one of them does not respond.
func awaitSurvey() { <-time.After(8 * time.Second) }

// leadAndBump makes a node the leader, and returns by how much the timestamp of its bump is ahead of the right time.
func leadAndBump(t *testing.T, c *clustertest.Cluster, n *clustertest.Node) time.Duration {
	t.Helper()
	if err := c.Leader().Current().TransferLeadership(t.Context(), n.ID); err != nil {
		t.Fatal(err)
	}
	result, err := n.Propose(t.Context(), patch("api:a"))
	if err != nil || result.Refusal != nil {
		t.Fatalf("a bump at %s fails: %v, %v", n.ID, err, result.Refusal)
	}
	return time.Until(time.UnixMilli(result.Transaction.Timestamp))
}

// TestWrongClocks checks that wrong clocks never make a write fail, and that timestamps lie more than a minute in the future
// only if most clocks do. Each node leads in turn. A node warns if its clock is far from the others.
func TestWrongClocks(t *testing.T) {
	testenv.SkipUnlessWide(t)
	for _, test := range []struct {
		name     string
		errors   [3]time.Duration // of the clocks of n1, n2 and n3
		inFuture bool             // the cluster takes a future time
		warning  string           // of n1
	}{
		{name: "none", errors: [3]time.Duration{}, inFuture: false},
		{name: "within the tolerance", errors: [3]time.Duration{50 * time.Second}, inFuture: false},
		{name: "one ahead", errors: [3]time.Duration{10 * year}, inFuture: false, warning: "ahead of the other voters"},
		{name: "one behind", errors: [3]time.Duration{-10 * year}, inFuture: false, warning: "behind the other voters"},
		{name: "one ahead and one behind", errors: [3]time.Duration{year, -year}, inFuture: false, warning: "ahead of the other voters"},
		{name: "two behind", errors: [3]time.Duration{0, -year, -year}, inFuture: false, warning: "ahead of the other voters"},
		{name: "three behind", errors: [3]time.Duration{-year, -year, -year}, inFuture: false},
		{name: "two ahead", errors: [3]time.Duration{0, year, year}, inFuture: true, warning: "behind the other voters"},
		{name: "three ahead", errors: [3]time.Duration{year, year, year}, inFuture: true},
	} {
		t.Run(test.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var corrected atomic.Bool
				c := clustertest.New(t, 3, func(cfg *cluster.Config) {
					seeded(cfg)
					wrongBy := test.errors[cfg.NodeID[1]-'1']
					cfg.Clock = func() time.Time {
						if corrected.Load() {
							return time.Now()
						}
						return time.Now().Add(wrongBy)
					}
				})
				c.Ready()
				var ahead time.Duration
				for _, n := range c.Nodes {
					ahead = leadAndBump(t, c, n)
				}
				if inFuture := ahead > time.Minute; inFuture != test.inFuture {
					t.Errorf("the last bump is %v ahead of the right time", ahead)
				}
				awaitSurvey()
				if ahead := time.Until(c.Nodes[0].Current().Now()); ahead > time.Minute && !test.inFuture {
					t.Errorf("n1 lets tokens expire %v too early", ahead)
				}
				if got := c.Nodes[0].Status().Warning; !strings.Contains(got, test.warning) || test.warning == "" && got != "" {
					t.Errorf("n1 warns of %q, want %q", got, test.warning)
				}

				corrected.Store(true)
				awaitSurvey()
				got := c.Nodes[0].Status().Warning
				if strings.Contains(got, "ahead of every clock") != test.inFuture || !test.inFuture && got != "" {
					t.Errorf("after all clocks are corrected, n1 warns of %q", got)
				}
			})
		})
	}
}

// TestWrongClockWithoutWitnesses lets a node lead whose clock is a year ahead. A clock that stands at
// zero counts as no time. The node relies on its own clock only if no other voter reports one.
func TestWrongClockWithoutWitnesses(t *testing.T) {
	for silent, inFuture := range map[string]bool{"n3": false, "n2 n3": true} {
		t.Run(silent, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := clustertest.New(t, 3, func(cfg *cluster.Config) {
					seeded(cfg)
					switch {
					case cfg.NodeID == "n1":
						cfg.Clock = func() time.Time { return time.Now().Add(year) }
					case strings.Contains(silent, cfg.NodeID):
						cfg.Clock = func() time.Time { return time.UnixMilli(0) }
					}
				})
				c.Ready()
				awaitSurvey()
				if ahead := leadAndBump(t, c, c.Nodes[0]); (ahead > time.Minute) != inFuture || ahead < -time.Second {
					t.Errorf("a bump is %v ahead of the right time", ahead)
				}
			})
		})
	}
}

// TestLeadersClockJumps checks that timestamps stay right when the leader's clock jumps a year ahead, and that its
// status reports the error.
func TestLeadersClockJumps(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var wrongBy atomic.Int64
		c := clustertest.New(t, 3, func(cfg *cluster.Config) {
			seeded(cfg)
			if cfg.NodeID == "n1" {
				cfg.Clock = func() time.Time { return time.Now().Add(time.Duration(wrongBy.Load())) }
			}
		})
		c.Ready()
		leader := c.Nodes[0]
		leadAndBump(t, c, leader)
		wrongBy.Store(int64(year))
		for range 3 {
			if ahead := leadAndBump(t, c, leader); ahead.Abs() > time.Second {
				t.Errorf("a bump is %v ahead of the right time", ahead)
			}
			awaitSurvey()
		}
		if ahead := leader.Status().ClockAhead; (ahead - year).Abs() > time.Second {
			t.Errorf("the status says that the clock is %v ahead", ahead)
		}
	})
}

// TestWrongClockIsRemembered checks that a node still knows that its clock is a year ahead after the other voters are
// gone, and their reports have expired.
func TestWrongClockIsRemembered(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t, 3, func(cfg *cluster.Config) {
			if cfg.NodeID == "n1" {
				cfg.Clock = func() time.Time { return time.Now().Add(year) }
			}
		})
		c.Ready()
		awaitSurvey()
		c.Crash(c.Nodes[1:]...)
		<-time.After(time.Minute)
		if ahead := c.Nodes[0].Status().ClockAhead; (ahead - year).Abs() > time.Second {
			t.Errorf("the status says that the clock is %v ahead", ahead)
		}
	})
}

// TestFailureTolerance checks that a cluster of five reports that it can lose two, one and then no voters as they
// crash.
func TestFailureTolerance(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t, 5, seeded)
		c.Ready()
		leader := c.Leader()
		for stopped, follower := range nodesExcept(c, leader)[:3] {
			awaitSurvey()
			if s := leader.Status(); s.Voters != 5 || s.FailureTolerance != 2-stopped {
				t.Errorf("with %d nodes down, %d of %d voters may fail", stopped, s.FailureTolerance, s.Voters)
			}
			c.Crash(follower)
		}
	})
}

// TestOneSlowClockRevivesNoToken checks that a node does not set its time back to match the only other clock, which
// would revive expired tokens. Neither node can tell who is right, so each doubts its own.
func TestOneSlowClockRevivesNoToken(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t, 3, func(cfg *cluster.Config) {
			if cfg.NodeID == "n2" {
				cfg.Clock = func() time.Time { return time.Now().Add(-year) }
			}
		})
		c.Ready()
		c.Crash(c.Nodes[2])
		<-time.After(time.Minute)
		if behind := time.Since(c.Nodes[0].Current().Now()); behind > time.Second {
			t.Errorf("n1 accepts tokens for %v after their expiry", behind)
		}
		for i, want := range []cluster.ClockDoubt{{Ahead: true}, {Behind: true}} {
			if got := c.Nodes[i].Status().ClockDoubt; got != want {
				t.Errorf("%s has the doubt %+v, want %+v", c.Nodes[i].ID, got, want)
			}
		}
	})
}

// TestNewNodeWithWrongClock checks that a new node whose clock is a year ahead stamps the right time, even if it leads
// as soon as it has its vote.
func TestNewNodeWithWrongClock(t *testing.T) {
	testenv.SkipUnlessWide(t)
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t, 3, func(cfg *cluster.Config) {
			seeded(cfg)
			if cfg.NodeID == "n4" {
				cfg.Clock = func() time.Time { return time.Now().Add(year) }
			}
		})
		c.Ready()
		n := c.Add()
		c.Start(n)
		mustAdd(t, c, c.Nodes[0], n, noReplace)
		if ahead := leadAndBump(t, c, n); ahead > time.Minute {
			t.Errorf("a bump is %v ahead of the right time", ahead)
		}
	})
}

// TestTimePassesBetweenDistantNodes checks that timestamps stay current on a slow network. The test restarts a cluster
// whose nodes need longer than the election timeout for a first call.
func TestTimePassesBetweenDistantNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t, 3, seeded)
		c.Ready()
		c.Crash(c.Nodes...)
		for _, n := range c.Nodes {
			for _, other := range nodesExcept(c, n) {
				c.Net.Delay(n.ID, other.ID, func() time.Duration { return 140 * time.Millisecond })
			}
			c.Start(n)
		}
		<-time.After(time.Minute)
		if ahead := leadAndBump(t, c, c.Leader()); ahead.Abs() > time.Second {
			t.Errorf("a bump is %v ahead of the right time", ahead)
		}
	})
}
