package cluster_test

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
	"github.com/tesd/tesd/cluster"
	"github.com/tesd/tesd/internal/test/clustertest"
	"github.com/tesd/tesd/internal/test/memnet"
	"github.com/tesd/tesd/internal/test/testenv"
)

// mustAdd adds a running node to the cluster through another node, and waits until it is a voter.
func mustAdd(t *testing.T, c *clustertest.Cluster, by, n *clustertest.Node, replace bool) {
	t.Helper()
	if err := by.Current().AddNode(t.Context(), n.ID, n.ID+":9000", replace); err != nil {
		t.Fatalf("adding %s: %v", n.ID, err)
	}
	c.Wait(n.ID+" is not promoted", time.Minute, func() bool {
		m := by.Current().Members(t.Context())
		for _, m := range m {
			if m.ID == n.ID && m.Voter && m.Status != nil {
				return true
			}
		}
		return false
	})
}

// wantError checks that err wraps sentinel and contains text.
func wantError(t *testing.T, err, sentinel error, text string) {
	t.Helper()
	if !errors.Is(err, sentinel) || !strings.Contains(err.Error(), text) {
		t.Errorf("error is %v, want %q with %q", err, sentinel, text)
	}
}

// TestNodesJoin checks that a cluster grows from three voters to five, and that a new node names the command that adds
// it.
func TestNodesJoin(t *testing.T) {
	testenv.SkipUnlessWide(t)
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t, 3, seeded)
		c.Ready()
		mustBump(t, c.Nodes[0], "api:a", "before")
		for range 2 {
			n := c.Add()
			c.Start(n)
			awaitNotMember(t, c, n, "tesd node add "+n.ID+"="+n.ID+":9000")
			if check, _ := n.Check(); strings.Contains(check.Detail, "--replace") {
				t.Errorf("a new node replaces nobody: %s", check.Detail)
			}
			if err := followerExcept(c, n).Current().AddNode(t.Context(), n.ID, n.ID+":9000", noReplace); err != nil {
				t.Fatal(err)
			}
			c.Ready() // as a non-voter, too
			if _, err := n.Read(t.Context(), cluster.ReadOptions{}); err != nil {
				t.Errorf("a non-voter's linearizable read: %v", err)
			}
			mustAdd(t, c, n, n, noReplace) // to repeat changes nothing
			mustBump(t, n, "api:a", "through "+n.ID)
		}
		c.Agree()

		// Five voters live without two.
		c.Crash(c.Nodes[0])
		c.Crash(c.Nodes[1])
		mustBump(t, c.Nodes[4], "api:a", "without two")
		c.Agree()

		// A node that joined needs nobody's leave to come back.
		c.Crash(c.Nodes[4])
		c.Start(c.Nodes[4])
		c.Start(c.Nodes[0])
		c.Ready()
		mustBump(t, c.Nodes[4], "api:a", "back again")
		c.Agree()
	})
}

// TestJoinBySnapshot checks that a node that joins after the log was compacted still gets the whole state.
func TestJoinBySnapshot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t, 3, seeded)
		c.Ready()
		leader := c.Leader()
		for i := range 50 {
			mustBump(t, leader, "api:a", string(rune('A'+i)))
		}
		c.Agree() // else who is behind may be given a snapshot while it takes one
		for _, n := range c.Nodes {
			if err := n.Current().Snapshot(); err != nil {
				t.Fatal(err)
			}
		}
		if leader.Store.GetLog(20, &raft.Log{}) == nil {
			t.Fatal("the log still has its beginning")
		}
		n := c.Add()
		c.Start(n)
		mustAdd(t, c, leader, n, noReplace)
		c.Ready()
		if got, want := versionIn(t, c.Agree(), "api:a"), "1.0.50"; got != want { // 1.0.0 and 50 patches
			t.Errorf("the new node has %s, want %s", got, want)
		}
	})
}

// TestLostDiskIsReplaced checks that a member that has lost its disk comes back as a voter, but only with --replace.
func TestLostDiskIsReplaced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t, 3, seeded)
		c.Ready()
		lost := c.Follower()
		by := followerExcept(c, lost)
		mustBump(t, lost, "api:a", "before")

		// A healthy member cannot be replaced.
		err := by.Current().AddNode(t.Context(), lost.ID, lost.ID+":9000", withReplace)
		wantError(t, err, cluster.ErrMembership, "nothing to replace")

		// Without its disk, the node and the cluster both name the command that helps.
		c.Crash(lost)
		lost.Wipe()
		c.Start(lost)
		awaitNotMember(t, c, lost, "--replace")
		wantProblem(t, by, lost, "tesd node add "+lost.ID+"="+lost.ID+":9000 --replace")
		wantError(t, by.Current().AddNode(t.Context(), lost.ID, lost.ID+":9000", noReplace), cluster.ErrMembership, "--replace")
		mustAdd(t, c, by, lost, withReplace)
		c.Ready()
		if got := len(by.Current().Members(t.Context())); got != 3 {
			t.Errorf("the cluster has %d members, want 3", got)
		}
		c.Crash(leaderExcept(c, lost, by)) // a majority needs the one that is back
		mustBump(t, lost, "api:a", "after")
		c.Agree()
	})
}

// TestRemovedNode: a removed node serves nothing and says that it was removed, even if it was cut
// off when that happened.
func TestRemovedNode(t *testing.T) {
	testenv.SkipUnlessWide(t)
	t.Parallel()
	for name, cut := range map[string]bool{"told": false, "cut off": true, "asleep": false} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := clustertest.New(t, 3, seeded)
				c.Ready()
				gone := c.Follower()
				by := followerExcept(c, gone)
				if cut {
					c.Net.Isolate(gone.ID)
				}
				if name == "asleep" {
					c.Crash(gone)
				}
				if err := by.Current().RemoveNode(t.Context(), gone.ID); err != nil {
					t.Fatal(err)
				}
				mustBump(t, by, "api:a", "after")
				if cut {
					<-time.After(10 * time.Second)
					c.Net.HealAll()
				}
				if name == "asleep" {
					c.Start(gone)
				}
				c.Wait("the node does not say that it was removed", time.Minute, func() bool {
					_, err := gone.Read(t.Context(), cluster.ReadOptions{Mode: cluster.Stale})
					return errors.Is(err, cluster.ErrNotReady) && strings.Contains(err.Error(), "was removed")
				})
				if _, err := gone.Read(t.Context(), cluster.ReadOptions{}); !errors.Is(err, cluster.ErrNotReady) {
					t.Errorf("a read: %v", err)
				}
				if _, err := gone.Propose(t.Context(), patch("api:a")); !errors.Is(err, cluster.ErrNotReady) {
					t.Errorf("a write: %v", err)
				}
				term := by.Status().Term
				<-time.After(time.Minute)
				if now := by.Status().Term; now != term {
					t.Errorf("the removed node disturbs the cluster: its term went from %d to %d", term, now)
				}
				wantError(t, by.Current().RemoveNode(t.Context(), gone.ID), cluster.ErrNoNode, gone.ID)
			})
		})
	}
}

// TestLeaderIsRemoved: a leader transfers leadership before it is removed, so that no request waits
// for an election.
func TestLeaderIsRemoved(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t, 3, seeded)
		c.Ready()
		leader := c.Leader()
		term := leader.Status().Term
		if err := leader.Current().RemoveNode(t.Context(), leader.ID); err != nil {
			t.Fatal(err)
		}
		for _, m := range leader.Current().Members(t.Context()) {
			if m.ID == leader.ID {
				t.Error("the old leader still counts itself among the members")
			}
		}
		if took := timeOf(func() { leaderExcept(c, leader) }); took > 100*time.Millisecond {
			t.Errorf("the next leader took %v", took)
		}
		next := leaderExcept(c, leader)
		var removal raft.Log
		for i := next.Current().LastLogIndex(); removal.Type != raft.LogConfiguration; i-- {
			if err := next.Store.GetLog(i, &removal); err != nil {
				t.Fatal(err)
			}
		}
		if removal.Term <= term {
			t.Errorf("the leader removed itself in its own term, %d", removal.Term)
		}
		mustBump(t, next, "api:a", "after")
		c.Wait("the old leader does not say that it was removed", time.Minute, func() bool {
			check, unready := leader.Check()
			return unready && strings.Contains(check.Detail, "configuration")
		})
	})
}

// TestMembershipRefusals checks that each unsafe or mistaken change of the members is refused with its reason.
func TestMembershipRefusals(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t, 3, seeded)
		c.Ready()
		by := c.Nodes[0].Current()
		ctx := t.Context()
		members := len(by.Members(ctx))
		add := func(id, address string, replace bool) error { return by.AddNode(ctx, id, address, replace) }

		// The id and the address must be valid, and that very node must answer there.
		wantError(t, add("n 4", "n4:9000", noReplace), cluster.ErrMembership, "node id")
		wantError(t, add("n4", "nowhere", noReplace), cluster.ErrMembership, "host:port")
		wantError(t, add("n4", "n4:9000", noReplace), cluster.ErrNotReady, "does not answer at n4:9000")
		wantError(t, add("n4", "n2:9000", noReplace), cluster.ErrMembership, "the node at n2:9000 is n2")
		wantError(t, add("n4", "n4:99999", noReplace), cluster.ErrMembership, "host:port")
		c.Net.SetDNS(memnet.DNS{Records: map[string][]string{"alias": {"n2"}}})
		wantError(t, add("n2", "alias:9000", noReplace), cluster.ErrMembership, "says that its raft address is n2:9000")
		if err := add("n2", "n2:9000", noReplace); err != nil {
			t.Errorf("to add a member again: %v", err)
		}

		// A node with the data of another cluster cannot replace n1.
		other := clustertest.New(t, 1, seeded) // on a network of its own
		other.Ready()
		stranger := c.Add()
		stranger.Store, stranger.Log, stranger.Stable = other.Nodes[0].Store, other.Nodes[0].Store, other.Nodes[0].Store
		stranger.Snapshots = other.Nodes[0].Snapshots
		other.Stop(other.Nodes[0])
		stranger.ID = other.Nodes[0].ID // it is n1, too
		c.Stop(c.Nodes[0])
		c.Start(stranger)
		by = leaderExcept(c, c.Nodes[0], stranger).Current()
		<-time.After(time.Second)
		wantError(t, by.AddNode(ctx, "n1", "n1:9000", withReplace), cluster.ErrMembership, "another cluster")
		c.Stop(stranger)
		c.Start(c.Nodes[0])
		c.Ready()

		// Of three voters of which one is down, neither of the others is dispensable.
		c.Crash(c.Nodes[2])
		by = leaderExcept(c, c.Nodes[2]).Current()
		wantError(t, by.RemoveNode(ctx, "n1"), cluster.ErrMembership, "no majority")
		wantError(t, by.RemoveNode(ctx, "n2"), cluster.ErrMembership, "no majority")
		if got := len(by.Members(ctx)); got != members {
			t.Errorf("refused changes left %d members, want %d", got, members)
		}
		if err := by.RemoveNode(ctx, "n3"); err != nil {
			t.Errorf("removing the one that is down: %v", err)
		}

		// With one of the last two voters down, nothing can be changed.
		c.Crash(followerExcept(c, c.Nodes[2], stranger))
		<-time.After(5 * time.Second)
		short, cancel := context.WithTimeout(ctx, 5*time.Second)
		defer cancel()
		wantError(t, by.RemoveNode(short, "n3"), cluster.ErrNoLeader, "")
	})
}

// TestLastVoterStays: the only voter cannot be removed.
func TestLastVoterStays(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t, 1, seeded)
		c.Ready()
		wantError(t, c.Nodes[0].Current().RemoveNode(t.Context(), "n1"), cluster.ErrMembership, "only voter")
		n := c.Add()
		c.Start(n)
		mustAdd(t, c, c.Nodes[0], n, noReplace)
		if err := n.Current().RemoveNode(t.Context(), "n1"); err != nil {
			t.Fatal(err)
		}
		mustBump(t, n, "api:a", "alone")
		wantError(t, n.Current().RemoveNode(t.Context(), "n2"), cluster.ErrMembership, "only voter")
	})
}

// TestPromotionWaits: no node becomes a voter while another voter does not respond.
func TestPromotionWaits(t *testing.T) {
	testenv.SkipUnlessLong(t)
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t, 3, seeded)
		c.Ready()
		away := c.Follower()
		c.Crash(away)
		n := c.Add()
		c.Start(n)
		if err := leaderExcept(c, away, n).Current().AddNode(t.Context(), n.ID, n.ID+":9000", noReplace); err != nil {
			t.Fatal(err)
		}
		<-time.After(time.Minute)
		if m := n.Member(); m == nil || m.Voter {
			t.Errorf("the new node is %+v, want a non-voter", m)
		} else if want := "it has no vote yet, because node " + away.ID + " does not answer"; !strings.Contains(m.Status.Warning, want) {
			t.Errorf("the new node warns of %q, want %q", m.Status.Warning, want)
		}
		c.Start(away)
		mustAdd(t, c, away, n, noReplace)
		mustBump(t, n, "api:a", "after")
		c.Agree()
	})
}

// TestPromotionWaitsForLaggingVoter checks that no node becomes a voter while another voter
// responds, but is far behind.
func TestPromotionWaitsForLaggingVoter(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var g clustertest.Gate
		c := clustertest.New(t, 3, behindGate(&g))
		c.Ready()
		leader, lagging := c.Leader(), c.Follower()

		// One voter gets only heartbeats, and misses more than the 64 entries that are tolerated.
		release := g.Hold(func(_, to string, request clustertest.Request) bool {
			return to == lagging.ID && !request.IsHeartbeat()
		})
		defer release()
		for range 65 {
			mustBump(t, leader, "api:a", "")
		}

		// A new node joins, and gets twice as long as a promotion takes.
		added := c.Add()
		c.Start(added)
		if err := leader.Current().AddNode(t.Context(), added.ID, added.ID+":9000", noReplace); err != nil {
			t.Fatal(err)
		}
		<-time.After(3 * time.Second)

		if behind, ahead := revision(lagging), revision(added); behind != 1 || ahead != 66 {
			t.Fatalf("the schedule was not reached: the voter is at revision %d and the new node at %d, want 1 and 66", behind, ahead)
		}
		member := added.Member()
		if member == nil || member.Voter {
			t.Fatalf("the new node is %+v, want a non-voter", member)
		}
		want := "it has no vote yet, because node " + lagging.ID + " is behind"
		if !strings.Contains(member.Status.Warning, want) {
			t.Errorf("the new node warns of %q, want %q", member.Status.Warning, want)
		}

		// The promotion follows once the voter has caught up.
		release()
		c.Wait("the new node is not promoted", time.Minute, func() bool { return added.Member().Voter })
	})
}

// TestNodeMoves checks that a voter that restarts at another address is ready within two seconds of AddNode naming that
// address, and can lead.
func TestNodeMoves(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		moved := ""
		c := clustertest.New(t, 3, func(cfg *cluster.Config) {
			seeded(cfg)
			if cfg.NodeID == moved {
				cfg.RaftAddress = cfg.NodeID + ":9999"
				for i := range cfg.Peers {
					if cfg.Peers[i].ID == moved {
						cfg.Peers[i].Address = cfg.RaftAddress
					}
				}
			}
		})
		c.Ready()
		n := c.Follower()
		by := followerExcept(c, n)
		c.Stop(n)
		moved = n.ID
		c.Start(n)
		<-time.After(30 * time.Second) // the leader calls it where it was
		mustBump(t, by, "api:a", "meanwhile")
		if err := by.Current().AddNode(t.Context(), n.ID, n.ID+":9999", noReplace); err != nil {
			t.Fatal(err)
		}
		began := time.Now()
		c.Ready()
		if took := time.Since(began); took > 2*time.Second {
			t.Errorf("the node was ready %v after it was said where it is", took)
		}
		c.Agree()
		for _, m := range by.Current().Members(t.Context()) {
			if m.ID == n.ID && (m.RaftAddress != n.ID+":9999" || !m.Voter || m.Status == nil) {
				t.Errorf("the node that moved is %+v", m)
			}
		}
		if err := by.Current().TransferLeadership(t.Context(), n.ID); err != nil {
			t.Fatal(err)
		}
		mustBump(t, by, "api:a", "after")
		c.Agree()
	})
}

// TestMembersBesideAHungNode checks that a member which does not respond slows only the first listing of the members. That
// one waits 400 ms for it, and the next one only 50 ms. Both have the status of the other two nodes.
func TestMembersBesideAHungNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t, 3, seeded)
		c.Ready()
		leader, hung := c.Leader(), c.Follower()
		answers := func() (n int, took time.Duration) {
			took = timeOf(func() {
				for _, m := range leader.Current().Members(t.Context()) {
					if m.Status != nil {
						n++
					}
				}
			})
			return n, took
		}
		c.Net.Delay(hung.ID, leader.ID, func() time.Duration { return time.Hour })
		if n, took := answers(); n != 2 || took > time.Second {
			t.Errorf("at first %d answer, in %v", n, took)
		}
		if n, took := answers(); n != 2 || took > 100*time.Millisecond {
			t.Errorf("then %d answer, in %v", n, took)
		}
	})
}

// TestJoinBesideARemovedNode checks that a node can join and vote although the first peer that it asks, n1, was removed and
// never hears of it.
func TestJoinBesideARemovedNode(t *testing.T) {
	testenv.SkipUnlessWide(t)
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t, 3, seeded)
		c.Ready()
		n2 := c.Nodes[1]
		if err := n2.Current().RemoveNode(t.Context(), "n1"); err != nil {
			t.Fatal(err)
		}
		n4 := c.Add()
		c.Start(n4)
		awaitNotMember(t, c, n4, "tesd node add n4=n4:9000")
		mustAdd(t, c, n2, n4, noReplace)
		c.Wait("n4 is not ready", time.Minute, func() bool { _, unready := n4.Check(); return !unready })
		c.Crash(c.Nodes[2])
		mustBump(t, n2, "api:a", "with n2 and n4 of three")
	})
}

// TestRemovalCountsWhoIsThere: one voter has lost its disk. Another node responds at its address,
// but it is not that voter, so no other voter can be removed.
func TestRemovalCountsWhoIsThere(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t, 3, seeded)
		c.Ready()
		leader, lost := c.Leader(), c.Follower()
		other := c.Nodes[0]
		for _, n := range c.Nodes {
			if n != leader && n != lost {
				other = n
			}
		}
		c.Crash(lost)
		lost.Wipe()
		c.Start(lost)
		awaitNotMember(t, c, lost, "--replace")
		wantError(t, leader.Current().RemoveNode(t.Context(), other.ID), cluster.ErrMembership, "no majority")
		for _, m := range leader.Current().Members(t.Context()) {
			if m.ID == lost.ID && m.Status != nil {
				t.Error("the lost node counts as reachable")
			}
		}
		mustBump(t, other, "api:a", "")
		mustAdd(t, c, other, lost, withReplace)
	})
}

// TestReplaceAfterARestart checks that a member that still runs cannot be replaced, even if the leader's connection to
// it has broken unnoticed in a restart.
func TestReplaceAfterARestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		elsewhere := atomic.Bool{}
		c := clustertest.New(t, 3, func(cfg *cluster.Config) {
			seeded(cfg)
			for i := range cfg.Peers {
				if elsewhere.Load() && cfg.Peers[i].ID == cfg.NodeID {
					cfg.RaftAddress, cfg.Peers[i].Address = "x:9999", "x:9999"
				}
			}
		})
		c.Ready()
		leader, old := c.Leader(), c.Follower()
		leader.Current().Members(t.Context()) // opens that connection
		c.Crash(old)
		c.Start(old)
		c.Ready()

		// A second node with the same id starts at another address.
		elsewhere.Store(true)
		second := c.Add()
		second.ID = old.ID
		c.Start(second)
		<-time.After(time.Second)
		wantError(t, leader.Current().AddNode(t.Context(), old.ID, "x:9999", withReplace), cluster.ErrMembership, "still answers")
	})
}

// TestMembershipChangesMeanwhile checks that a removal is refused if the members have changed since the leader began it, and
// that a retry succeeds.
func TestMembershipChangesMeanwhile(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t, 5, seeded)
		c.Ready()
		leader, first := c.Leader().Current(), c.Follower()
		second := followerExcept(c, first)
		// The callback runs after the leader has read the members, and before it removes the second node.
		err := leader.RemoveLater(t.Context(), second.ID, func() {
			if err := leader.RemoveNode(t.Context(), first.ID); err != nil {
				t.Fatal(err)
			}
		})
		if !errors.Is(err, cluster.ErrNotReady) {
			t.Errorf("the second removal returned %v", err)
		}
		if err := leader.RemoveNode(t.Context(), second.ID); err != nil {
			t.Error(err)
		}
	})
}

// TestSingleNodeMovesBeforeItGrows checks that a single node whose address has changed must announce that before it can
// add a member, and that the error names the command.
func TestSingleNodeMovesBeforeItGrows(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		address := "n1:9000"
		c := clustertest.New(t, 1, func(cfg *cluster.Config) {
			if cfg.NodeID == "n1" {
				cfg.RaftAddress, cfg.Peers[0].Address = address, address
			}
		})
		c.Ready()
		n1, n2 := c.Nodes[0], c.Add()
		c.Stop(n1)
		address = "n1:9001"
		c.Start(n1)
		c.Ready()
		c.Start(n2)
		add := func(id, address string) error { return n1.Current().AddNode(t.Context(), id, address, noReplace) }
		if err := add("n2", "n2:9000"); err == nil || !strings.HasSuffix(err.Error(), "tesd node add n1=n1:9001") {
			t.Fatalf("adding a node that could not reach n1: %v", err)
		}
		if err := errors.Join(add("n1", address), add("n2", "n2:9000")); err != nil {
			t.Fatal(err)
		}
		c.Wait("n2 does not become a voter", time.Minute, func() bool { return voters(t, n2) == 2 })
	})
}
