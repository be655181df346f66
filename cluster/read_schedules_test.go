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

// Each test here drives a cluster into a state in which only one step of the read index prevents a
// stale read. Random faults hardly ever lead there. See decision 0003.

// deposeUnnoticed hangs the leader, which is the first of side, and separates the side from the other
// nodes. They elect another leader, which acknowledges a bump of api:a. The side still follows the
// old leader, which still believes that it leads.
func deposeUnnoticed(t *testing.T, c *clustertest.Cluster, d *disk, side ...*clustertest.Node) (resume func()) {
	t.Helper()
	leader := side[0]
	resume = hangRaft(t, leader, d)
	for _, n := range nodesExcept(c, side...) {
		for _, m := range side {
			c.Net.Cut(n.ID, m.ID)
			c.Net.Cut(m.ID, n.ID)
		}
	}
	mustBump(t, leaderExcept(c, side...), "api:a", "after the split")
	for _, n := range side {
		if leader.Status().Role != cluster.Leader || n.Status().Leader != leader.ID {
			resume()
			t.Fatal("the schedule was not reached: the old leader has been given up")
		}
	}
	return resume
}

// readsOrRefuses makes a linearizable read, which must either fail or show api:a at the wanted version.
// It reports whether the node served the read.
func readsOrRefuses(t *testing.T, n *clustertest.Node, want string, limit time.Duration) (served bool) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), limit)
	defer cancel()
	view, err := n.Read(ctx, cluster.ReadOptions{})
	if err != nil {
		return false
	}
	if got := versionIn(t, view, "api:a"); got != want {
		t.Errorf("a read at %s saw %s after %s had been acknowledged", n.ID, got, want)
	}
	return true
}

// TestUnreadyLeaderServesNothing checks that a new leader serves no read until it has committed an entry of its own term. It
// has a write that its predecessor acknowledged, but does not know yet that this write is committed.
func TestUnreadyLeaderServesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		byID := make(map[string]*disk)
		c := clustertest.New(t, 3, disks(byID))
		c.Ready()
		old := c.Leader()
		for _, n := range nodesExcept(c, old) { // so that it is sent to both before one responds
			c.Net.Delay(old.ID, n.ID, func() time.Duration { return time.Millisecond })
		}
		want := ""
		c.Wait("the schedule was not reached", time.Minute, func() bool {
			want = mustBump(t, old, "api:a", "").Transaction.Changes[0].NewVersion
			synctest.Wait()
			return onlyKnownTo(t, c, old, want)
		})

		// Stall the disks of both followers, so that the next leader cannot commit.
		resume := func() {}
		defer func() { resume() }()
		for _, n := range nodesExcept(c, old) {
			next, before := byID[n.ID].stall(), resume
			resume = func() { before(); next() }
		}
		c.Crash(old)
		next := leaderExcept(c, old) // its first entry does not get to the disk
		if readsOrRefuses(t, next, want, time.Second) {
			t.Error("a leader that has committed nothing in its term served a read")
		}
		time.AfterFunc(100*time.Millisecond, resume)
		if !readsOrRefuses(t, next, want, 10*time.Second) {
			t.Error("no read was served once the disk had come back")
		}
	})
}

// onlyKnownTo reports whether the version of api:a is in the logs of all nodes, and only the leader
// knows that it is committed.
func onlyKnownTo(t *testing.T, c *clustertest.Cluster, leader *clustertest.Node, version string) bool {
	for _, n := range nodesExcept(c, leader) {
		if n.Current().LastLogIndex() != leader.Current().LastLogIndex() || versionIn(t, n.View(), "api:a") == version {
			return false
		}
	}
	return true
}

// TestLeaderWithoutAVote checks that a leader does not count itself toward the quorum of a read once its own removal or
// demotion is in its log. It still leads until that is committed. It and its friend are half of the four old voters, but the
// friend is only one of the three new ones.
func TestLeaderWithoutAVote(t *testing.T) {
	for name, change := range map[string]func(*cluster.Node){
		"removal": (*cluster.Node).BeginRemoval, "demotion": (*cluster.Node).BeginDemotion,
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				byID := make(map[string]*disk)
				c := clustertest.New(t, 4, disks(byID))
				c.Ready()
				leader, friend := c.Leader(), c.Follower()
				mustBump(t, leader, "api:a", "before")
				<-time.After(100 * time.Millisecond)
				for _, n := range nodesExcept(c, leader) {
					c.Net.Cut(n.ID, leader.ID) // the entry reaches them; the leader does not hear that it did
				}
				change(leader.Current())
				synctest.Wait()
				for _, n := range c.Nodes {
					if n.Current().LastLogIndex() != leader.Current().LastLogIndex() {
						t.Fatal("the schedule was not reached: the change has not come to all")
					}
				}
				c.Net.Heal(friend.ID, leader.ID)
				// The other two elect a leader, and bump api:a to 1.0.2.
				defer deposeUnnoticed(t, c, byID[leader.ID], leader, friend)()
				if m := leader.Member(); m != nil && m.Voter {
					t.Fatal("the schedule was not reached: the leader is a voter")
				}
				readsOrRefuses(t, friend, "1.0.2", 2*time.Second)
				if _, err := leader.Current().ServeReadIndex(t.Context(), friend.Current(), friend.Status().Term); err == nil {
					t.Error("the leader counted itself")
				}
			})
		})
	}
}

// TestNonvoterAsks checks that non-voters do not count toward the quorum of a read. A deposed leader and two non-voters are
// three of five members, but must not serve an outdated version.
func TestNonvoterAsks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		byID := make(map[string]*disk)
		c := clustertest.New(t, 3, disks(byID))
		c.Ready()
		leader := c.Leader()
		mustBump(t, leader, "api:a", "before")
		side := []*clustertest.Node{leader}
		for range 2 {
			n := c.Add()
			c.Start(n)
			awaitNotMember(t, c, n, "tesd node add")
			side = append(side, n)
		}
		for _, n := range side[1:] { // at once: they are promoted before long
			if err := leader.Current().AddNode(t.Context(), n.ID, n.ID+":9000", noReplace); err != nil {
				t.Fatal(err)
			}
		}
		c.Wait("the new nodes do not follow", time.Second, func() bool {
			for _, n := range side[1:] {
				if n.Status().Leader != leader.ID || n.View().Index() != leader.View().Index() || len(n.Current().Members(t.Context())) != 5 {
					return false
				}
			}
			return true
		})
		// The other two voters elect a leader, and bump api:a to 1.0.2.
		defer deposeUnnoticed(t, c, byID[leader.ID], side...)()
		for _, n := range side[1:] {
			if m := n.Member(); m == nil || m.Voter {
				t.Fatalf("the schedule was not reached: %s is %+v, want a non-voter", n.ID, m)
			}
			readsOrRefuses(t, n, "1.0.2", 2*time.Second)
		}
	})
}

// TestConfigurationOfNow checks that a read needs a majority of the present voters. The leader and its friend were a
// majority of three, but once they are split off from a cluster of five, they must not serve an outdated version.
func TestConfigurationOfNow(t *testing.T) {
	testenv.SkipUnlessLong(t)
	synctest.Test(t, func(t *testing.T) {
		byID := make(map[string]*disk)
		c := clustertest.New(t, 3, disks(byID))
		c.Ready()
		leader, friend := c.Leader(), c.Follower()
		term := leader.Status().Term
		mustBump(t, leader, "api:a", "before")
		for range 2 {
			n := c.Add()
			c.Start(n)
			awaitNotMember(t, c, n, "tesd node add")
			mustAdd(t, c, leader, n, noReplace)
		}
		c.Ready()
		if now := leader.Status().Term; now != term {
			t.Fatalf("the schedule was not reached: the term went from %d to %d", term, now)
		}
		// The other three elect a leader, and bump api:a to 1.0.2.
		defer deposeUnnoticed(t, c, byID[leader.ID], leader, friend)()
		readsOrRefuses(t, friend, "1.0.2", 2*time.Second)
	})
}

// TestTermAndLeaderOfNow checks that a follower serves no outdated read after it has voted for a new leader, while the old
// one hangs and has not noticed. If it used the term and the leader that it knew before the read arrived, it would form a
// majority with the old leader.
func TestTermAndLeaderOfNow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		byID := make(map[string]*disk)
		c := clustertest.New(t, 3, disks(byID))
		c.Ready()
		leader := c.Leader()
		next, friend := nodesExcept(c, leader)[0], nodesExcept(c, leader)[1]
		mustBump(t, leader, "api:a", "before")
		if !readsOrRefuses(t, friend, "1.0.1", time.Second) {
			t.Fatal("no read is served")
		}
		term := friend.Status().Term
		defer hangRaft(t, leader, byID[leader.ID])()
		if err := next.Current().Campaign(); err != nil {
			t.Fatal(err)
		}
		c.Wait("the next one does not lead", time.Second, func() bool { return next.Status().Role == cluster.Leader })
		mustBump(t, next, "api:a", "meanwhile")
		if leader.Status().Role != cluster.Leader || friend.Status().Term <= term {
			t.Fatal("the schedule was not reached: the old leader knows, or the follower does not")
		}
		readsOrRefuses(t, friend, "1.0.2", 400*time.Millisecond)

		// What the term is for: with an older one the old leader would have responded.
		ctx, cancel := context.WithTimeout(t.Context(), 400*time.Millisecond)
		defer cancel()
		if _, err := leader.Current().ServeReadIndex(ctx, friend.Current(), friend.Status().Term); err == nil {
			t.Error("the old leader answered a node that is in a newer term")
		}
		if _, err := leader.Current().ServeReadIndex(ctx, friend.Current(), term); err != nil {
			t.Errorf("the schedule tests nothing: an older term is refused too: %v", err)
		}
	})
}

// TestResignedLeaderServesNothing checks that a leader that has stepped down gives no read index,
// although it has not heard of a newer term.
func TestResignedLeaderServesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t, 3, seeded)
		c.Ready()
		leader, friend := c.Leader(), c.Follower()
		term := leader.Status().Term
		c.Net.Isolate(leader.ID)
		c.Wait("the schedule was not reached: the leader does not step down in its term", time.Minute, func() bool {
			status := leader.Status()
			return status.Role != cluster.Leader && status.Term == term
		})
		if index, err := leader.Current().ServeReadIndex(t.Context(), friend.Current(), term); err == nil {
			t.Errorf("the former leader returned the read index %d, want an error", index)
		}
	})
}

// TestStrangerIsNoVoter checks that a node of another cluster does not count toward the quorum of a read, although it has
// the name and address of a voter. A leader that reaches only this stranger must serve no read.
func TestStrangerIsNoVoter(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		other := clustertest.New(t, 1, seeded) // on a network of its own
		other.Ready()
		byID := make(map[string]*disk)
		c := clustertest.New(t, 3, disks(byID))
		c.Ready()
		leader, gone := c.Nodes[1], c.Nodes[0] // the other cluster's only node is an n1, too
		for i := range 5 {                     // so that the stranger's term is below
			for _, to := range []*clustertest.Node{c.Nodes[i%2*2], leader} {
				if err := c.Leader().Current().TransferLeadership(t.Context(), to.ID); err != nil {
					t.Fatal(err)
				}
				c.Ready()
			}
		}
		stranger := replaceWithStranger(c, gone, other)
		mine := byID[leader.ID]
		defer hangRaft(t, leader, mine)() // or its lease would end
		c.Start(stranger)
		c.Wait("the stranger does not lead its own cluster", 10*time.Second, func() bool {
			return stranger.Status().Role == cluster.Leader
		})
		c.Net.Isolate(c.Nodes[2].ID)
		if leader.Status().Role != cluster.Leader || stranger.Status().Term > leader.Status().Term {
			t.Fatal("the schedule was not reached: the leader has been given up, or the stranger's term is above")
		}
		if readsOrRefuses(t, leader, "1.0.0", 2*time.Second) {
			t.Error("a leader that no other voter answers served a read")
		}
	})
}

// replaceWithStranger crashes a node, and returns a stopped one with the same name and address, but
// with the data of another cluster's only node.
func replaceWithStranger(c *clustertest.Cluster, gone *clustertest.Node, other *clustertest.Cluster) *clustertest.Node {
	c.Crash(gone)
	original := other.Nodes[0]
	stranger := c.Add()
	stranger.ID = gone.ID
	stranger.Store, stranger.Log, stranger.Stable = original.Store, original.Store, original.Store
	stranger.Snapshots = original.Snapshots
	other.Stop(original)
	return stranger
}

// TestStrangersTermStopsNoRead checks that the newer term of another cluster's node does not end a
// read, although that node has a voter's address and answers first.
func TestStrangersTermStopsNoRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, gone, leader, friend := ledByN1(t, seeded)
		handOver(t, c, leader)
		setRoundTrip(c, leader, friend, nearRegion)
		other := clustertest.New(t, 1, seeded)
		other.Ready()
		for range leader.Status().Term { // each start begins a term
			other.Stop(other.Nodes[0])
			other.Start(other.Nodes[0])
			other.Ready()
		}
		stranger := replaceWithStranger(c, gone, other)
		c.Start(stranger)
		c.Wait("the schedule was not reached: the stranger has no newer term", time.Second, func() bool {
			return stranger.Status().Term > leader.Status().Term
		})

		if !readsOrRefuses(t, leader, versionIn(t, leader.View(), "api:a"), 2*time.Second) {
			t.Error("the leader refused a read, although a majority is in its term")
		}
	})
}

// TestReadIndexIsNotTheMachines checks that the read index is that of the last committed command, even if the leader's state
// machine has not applied it yet. Another node may already have served it.
func TestReadIndexIsNotTheMachines(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t, 3, seeded)
		c.Ready()
		leader := c.Leader()
		before := leader.View()
		mustBump(t, leader, "api:a", "committed")
		index, err := leader.Current().ReadIndexOver(before) // as if the state machine still lacked the bump
		if want := leader.View().Index(); err != nil || index != want {
			t.Errorf("over a machine at %d the read index is %d, %v, want %d", before.Index(), index, err, want)
		}
	})
}
