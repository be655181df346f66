package cluster_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
	"github.com/tesd/tesd/cluster"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/test/clustertest"
	"github.com/tesd/tesd/internal/test/testenv"
)

// nodesAtLevel1 says which nodes of a cluster run the first release. The others run this build.
type nodesAtLevel1 map[string]bool

func (old nodesAtLevel1) configure(cfg *cluster.Config) {
	seeded(cfg)
	if old[cfg.NodeID] {
		cfg.MaxLevel = 1
	}
}

// newestLevelCommand stands for any command that needs the newest level. It changes nothing at that level.
func newestLevelCommand() fsm.Command { return clustertest.Command(fsm.Upgrade{Level: fsm.MaxLevel}) }

func atLevel(c *clustertest.Cluster, level uint64) bool {
	for _, n := range c.Nodes {
		if n.Running() && n.View().Level() != level {
			return false
		}
	}
	return true
}

// TestNewClusterHasNewestLevel checks that a new cluster starts at the highest feature level.
func TestNewClusterHasNewestLevel(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t, 3, seeded)
		c.Ready()
		if level := c.Agree().Level(); level != fsm.MaxLevel {
			t.Errorf("the level is %d", level)
		}
	})
}

// TestRollingUpgrade checks that the feature level rises only when the last node is upgraded. Until then, a new command
// is refused with the name of an old node.
func TestRollingUpgrade(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		old := nodesAtLevel1{"n1": true, "n2": true, "n3": true}
		c := clustertest.New(t, 3, old.configure)
		c.Ready()
		first := mustBump(t, c.Nodes[0], "api:a", "key")
		for i, n := range c.Nodes {
			delete(old, n.ID)
			c.Stop(n)
			c.Start(n)
			c.Ready()
			if i == 2 {
				break
			}
			<-time.After(5 * time.Second)
			if !atLevel(c, 1) {
				t.Fatalf("the level rose while only %d nodes were upgraded", i+1)
			}
			_, planned := n.Read(t.Context(), cluster.ReadOptions{Level: fsm.MaxLevel})
			wantError(t, planned, cluster.ErrNotReady, "node n3 (n3:9000) runs an older release")
			_, err := n.Propose(t.Context(), newestLevelCommand())
			wantError(t, err, cluster.ErrNotReady, "node n3 (n3:9000) runs an older release")
			if named := strings.Contains(err.Error(), n.ID+" "); named {
				t.Errorf("the error names a node that was upgraded: %v", err)
			}
		}
		for _, n := range c.Nodes { // at once: the command waits for the new level
			if result, err := n.Propose(t.Context(), newestLevelCommand()); err != nil || result.Refusal != nil {
				t.Errorf("through %s: %v, %v", n.ID, err, result.Refusal)
			}
		}
		if again := mustBump(t, c.Nodes[1], "api:a", "key"); !again.Replayed || again.Revision != first.Revision {
			t.Errorf("a key from before the upgrade gives %+v", again)
		}
		if !atLevel(c, fsm.MaxLevel) || c.Agree().Level() != fsm.MaxLevel {
			t.Error("the nodes are not all at the newest level")
		}
	})
}

// TestSilentMemberIsNotUpgraded checks that a member which is down keeps the feature level from rising, until it is
// removed.
func TestSilentMemberIsNotUpgraded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		old := nodesAtLevel1{"n3": true}
		c := clustertest.New(t, 3, old.configure)
		c.Ready()
		down := c.Nodes[2]
		c.Crash(down)
		_, err := c.Leader().Propose(t.Context(), newestLevelCommand())
		wantError(t, err, cluster.ErrNotReady, "node n3 (n3:9000) does not answer")
		<-time.After(time.Minute)
		if !atLevel(c, 1) {
			t.Fatal("the level rose without n3")
		}
		if err := c.Leader().Current().RemoveNode(t.Context(), down.ID); err != nil {
			t.Fatal(err)
		}
		c.Wait("the level does not rise without the old member", 5*time.Second, func() bool { return atLevel(c, fsm.MaxLevel) })
	})
}

// TestSeedNeedsNewLevel checks that the feature level can rise while the leader still waits for its first import. The
// test has a leader that is not ready, because it has to import a registry that old members cannot read. A command of
// the newest level stands for the import.
func TestSeedNeedsNewLevel(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		old := nodesAtLevel1{"n3": true}
		c := clustertest.New(t, 3, func(cfg *cluster.Config) {
			old.configure(cfg)
			cfg.Seed = func() (fsm.Migrate, error) { return fsm.Migrate{}, errors.New("not yet") }
		})
		seed := func() error { return c.Leader().Current().ApplyOwn(newestLevelCommand().Op) }
		c.Wait("the cluster is not founded", time.Minute, func() bool { return c.Leader().View().Founded() })
		wantError(t, seed(), cluster.ErrNotReady, "node n3 (n3:9000) runs an older release")
		last := c.Nodes[2]
		delete(old, last.ID)
		c.Stop(last)
		c.Start(last)
		c.Wait("the import fails after the upgrade of n3", time.Minute, func() bool { return seed() == nil })
		if level := c.Leader().View().Level(); level != fsm.MaxLevel {
			t.Errorf("the level is %d", level)
		}
	})
}

// TestOldNodeIsNotAdded checks that a node of an older release cannot join until it is upgraded, whichever node is
// asked, even a leader that was just elected.
func TestOldNodeIsNotAdded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		old := nodesAtLevel1{"n4": true}
		c := clustertest.New(t, 3, old.configure)
		c.Ready()
		n := c.Add()
		c.Start(n)
		add := func(by *clustertest.Node) error {
			return by.Current().AddNode(t.Context(), n.ID, n.ID+":9000", noReplace)
		}
		for _, by := range c.Nodes[:3] {
			wantError(t, add(by), cluster.ErrMembership, "node n4 runs a release that cannot read the state of this cluster")
		}
		before := leaderExcept(c, n)
		c.Crash(before)
		wantError(t, add(leaderExcept(c, n, before)), cluster.ErrMembership, "upgrade it first")
		c.Start(before)
		c.Stop(n)
		delete(old, n.ID)
		c.Start(n)
		mustAdd(t, c, before, n, noReplace)
	})
}

// delayLinks delays everything that the nodes send each other.
func delayLinks(c *clustertest.Cluster, nodes []*clustertest.Node, delay time.Duration) {
	for _, from := range nodes {
		for _, to := range nodes {
			c.Net.Delay(from.ID, to.ID, func() time.Duration { return delay })
		}
	}
}

// TestUpgradeWhileOldNodeJoins upgrades the last member of a slow cluster while a node of the first release
// wants to join, each time at another moment. In half of the cases the leader crashes then. The cluster must
// either take the node in or raise its level.
func TestUpgradeWhileOldNodeJoins(t *testing.T) {
	testenv.SkipUnlessLong(t)
	risen, joined := 0, 0
	for i := range 40 {
		synctest.Test(t, func(t *testing.T) {
			old := nodesAtLevel1{"n3": true, "n4": true}
			c := clustertest.New(t, 3, old.configure)
			c.Ready()
			joiner := c.Add()
			c.Start(joiner)
			delayLinks(c, c.Nodes, 20*time.Millisecond)
			last := c.Nodes[2]
			delete(old, last.ID)
			c.Stop(last)
			c.Start(last)
			leader, by := leaderExcept(c, joiner), followerExcept(c, joiner)
			<-time.After(time.Duration(i) * 20 * time.Millisecond)
			crashed := make(chan struct{})
			if i%2 == 0 {
				close(crashed)
			} else {
				time.AfterFunc(100*time.Millisecond, func() { c.Crash(leader); close(crashed) })
			}
			err := cluster.ErrNotReady
			for err != nil && !errors.Is(err, cluster.ErrMembership) {
				err = by.Current().AddNode(t.Context(), joiner.ID, joiner.ID+":9000", noReplace)
			}
			<-crashed
			if !leader.Running() {
				c.Start(leader)
			}
			<-time.After(20 * time.Second)
			member := len(c.Leader().Current().Members(t.Context())) == 4
			if member {
				joined++
			} else {
				risen++
				c.Stop(joiner)
			}
			if level := c.Agree().Level(); member != (level == 1) {
				t.Errorf("case %d: the level is %d, and that the old node is a member is %v (%v)", i, level, member, err)
			}
		})
	}
	if risen == 0 || joined == 0 {
		t.Errorf("the level rose first %d times, and the node joined first %d times: choose other moments", risen, joined)
	}
}

// TestNewLeaderAppliesTheUpgradeFirst checks that an old node cannot slip in during an upgrade. The test crashes the
// leader when a follower has the upgrade in its log but does not know that it is committed. An old node asks to join as
// soon as a new leader is elected.
func TestNewLeaderAppliesTheUpgradeFirst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		old := nodesAtLevel1{"n3": true, "n4": true}
		c := clustertest.New(t, 3, old.configure)
		c.Ready()
		members := c.Nodes[:3]
		last := members[2]
		delete(old, last.ID)
		c.Stop(last)
		leader, by := c.Leader(), c.Follower()
		// One follower gets the upgrade before the other can acknowledge it.
		delayLinks(c, members, 20*time.Millisecond)
		delayLinks(c, []*clustertest.Node{leader, by}, 2*time.Millisecond)
		joiner := c.Add()
		c.Start(joiner)
		c.Start(last)
		c.Wait("the level does not rise", 10*time.Second, by.Current().HasUpgradeInLog)
		c.Crash(leader)
		delayLinks(c, members, 100*time.Millisecond) // the next leader needs longer to learn what is committed
		if level := by.View().Level(); level != 1 {
			t.Fatalf("the follower is at level %d already", level)
		}
		var asked sync.WaitGroup
		for _, n := range members {
			if n == leader {
				continue
			}
			asked.Go(func() {
				err := cluster.ErrNoLeader
				for err != nil && !errors.Is(err, cluster.ErrMembership) {
					err = n.Current().AddNode(t.Context(), joiner.ID, joiner.ID+":9000", noReplace)
				}
				wantError(t, err, cluster.ErrMembership, "upgrade it first")
			})
		}
		asked.Wait()
	})
}

// TestRestartBeforeTheUpgrade checks that a node which restarts from a snapshot of level 1 reaches the newest level by
// replaying its log.
func TestRestartBeforeTheUpgrade(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		old := nodesAtLevel1{"n3": true}
		c := clustertest.New(t, 3, old.configure)
		c.Ready()
		mustBump(t, c.Nodes[0], "api:a", "key")
		n := c.Nodes[0]
		if err := n.Current().Snapshot(); err != nil {
			t.Fatal(err)
		}
		delete(old, "n3")
		c.Stop(c.Nodes[2])
		c.Start(c.Nodes[2])
		c.Wait("the level does not rise", 10*time.Second, func() bool { return atLevel(c, fsm.MaxLevel) })
		c.Crash(n)
		c.Start(n)
		c.Ready()
		if taken, err := n.Snapshots.List(); err != nil || len(taken) != 1 {
			t.Errorf("there are other snapshots: %v, %v", taken, err)
		}
		if level := c.Agree().Level(); level != fsm.MaxLevel {
			t.Errorf("the level is %d", level)
		}
	})
}

// TestSnapshotOfNewerRelease checks that a node refuses to start from a snapshot in a newer format, and does not blame
// its disk.
func TestSnapshotOfNewerRelease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t, 3, seeded)
		c.Ready()
		n := c.Follower()
		c.Stop(n)
		_, addresses := raft.NewInmemTransport("")
		index := c.Leader().Current().LastLogIndex()
		sink, err := n.Snapshots.Create(1, index, n.Status().Term, raft.Configuration{}, index, addresses)
		if err != nil {
			t.Fatal(err)
		}
		fmt.Fprint(sink, "tesd snapshot 9\nwhat follows is of no matter")
		if err := sink.Close(); err != nil {
			t.Fatal(err)
		}
		for range 2 { // nothing is changed that would let it start the next time
			c.Start(n)
			err, ended := c.Ended(n, time.Minute)
			if !ended || !errors.Is(err, fsm.ErrNewerFormat) || errors.Is(err, cluster.ErrDiskFailed) {
				t.Errorf("ended %v, with %v", ended, err)
			}
		}
	})
}

// TestUpgradeInSteps upgrades a history that is too long for one command. The leader keeps its role
// and accepts writes meanwhile.
func TestUpgradeInSteps(t *testing.T) {
	testenv.SkipUnlessLong(t)
	synctest.Test(t, func(t *testing.T) {
		level := uint64(fsm.LedgerLevel - 1)
		c := clustertest.New(t, 3, func(cfg *cluster.Config) { seeded(cfg); cfg.MaxLevel = level })
		c.Ready()
		// Each bump of global:main cascades to api:a.
		const batches, size = 100, 100
		batch := fsm.Batch{Requests: slices.Repeat([]fsm.Bump{patch("global:main").Op.(fsm.Bump)}, size)}
		for range batches {
			if r, err := c.Leader().Propose(t.Context(), clustertest.Command(batch)); err != nil || r.Refusal != nil {
				t.Fatal(err, r.Refusal)
			}
		}

		// Restart all nodes with the newest level, and keep bumping until they reach it.
		level = fsm.MaxLevel
		c.Crash(c.Nodes...)
		delayLinks(c, c.Nodes, 20*time.Millisecond)
		for _, n := range c.Nodes {
			c.Start(n)
		}
		leader := c.Leader()
		term, want := leader.Status().Term, 1+batches*size
		c.Wait("the feature level does not rise", 5*time.Second, func() bool {
			mustBump(t, leader, "api:a", "")
			want++
			return atLevel(c, fsm.MaxLevel)
		})

		// The ledger has the first version, and one for each bump before and during the upgrade.
		r, _ := c.Agree().Registry(clustertest.Registry)
		got := 0
		for range r.Versions(fsm.VersionFilter{EntityID: "api:a"}) {
			got++
		}
		if got != want || leader.Status().Term != term {
			t.Errorf("got %d versions in term %d, want %d in term %d", got, leader.Status().Term, want, term)
		}
	})
}
