package cluster_test

import (
	"bytes"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tesd/tesd/internal/test/clustertest"
	"github.com/tesd/tesd/internal/test/testenv"
)

// bumpAndCompact bumps five times, so that a follower that is down or cut off needs a snapshot.
//
// It compacts after each bump, because the leader keeps a failed append until the follower returns.
// If the log ever held all five bumps, that append could contain them all.
func bumpAndCompact(t *testing.T, c *clustertest.Cluster, absent *clustertest.Node) {
	t.Helper()
	leader := c.Leader()
	for range 5 {
		mustBump(t, leader, "api:a", "")
		for _, n := range nodesExcept(c, absent) {
			c.Wait(n.ID+" does not apply the bump", time.Minute, func() bool { return revision(n) == revision(leader) })
			if err := n.Current().Snapshot(); err != nil {
				t.Fatal(err)
			}
		}
	}
	first, _ := leader.Store.FirstIndex()
	last, _ := absent.Store.LastIndex()
	if first <= last+1 {
		t.Fatalf("the schedule was not reached: the follower's log ends at %d and the leader's begins at %d, want a gap", last, first)
	}
}

// mustHaveInstalledSnapshot ends the test if a follower has caught up without a snapshot.
func mustHaveInstalledSnapshot(t *testing.T, follower *clustertest.Node) {
	t.Helper()
	synctest.Wait() // an install may still be finishing
	if follower.Current().SnapshotsInstalled() == 0 {
		t.Fatal("the schedule was not reached: the follower has installed no snapshot")
	}
}

func wantSameMembers(t *testing.T, c *clustertest.Cluster) {
	t.Helper()
	if err := c.SameMembers(); err != nil {
		t.Error(err)
	}
}

// TestSnapshotComesTwice delays a snapshot, so that the leader sends it again. The delayed copy arrives after a node has
// joined, and must take back neither the follower's state nor its members.
func TestSnapshotComesTwice(t *testing.T) {
	testenv.SkipUnlessWide(t)
	synctest.Test(t, func(t *testing.T) {
		var g clustertest.Gate
		c := clustertest.New(t, 3, behindGate(&g))
		c.Ready()
		leader, follower := c.Leader(), c.Follower()
		c.Crash(follower)
		bumpAndCompact(t, c, follower) // api:a is then at 1.0.5
		release := g.HoldFirst(follower, clustertest.Request.IsSnapshot)
		defer release()
		c.Start(follower)
		c.Ready()
		added := c.Add()
		c.Start(added)
		mustAdd(t, c, leader, added, noReplace)
		mustBump(t, leader, "api:a", "")
		c.Agree()

		release()
		synctest.Wait()
		if got := follower.Current().SnapshotsInstalled(); got != 1 {
			t.Errorf("the follower installed %d snapshots, want 1", got)
		}
		if got := versionIn(t, follower.View(), "api:a"); got != "1.0.6" {
			t.Errorf("the follower has api:a at %s, want 1.0.6", got)
		}
		wantSameMembers(t, c)
	})
}

// TestSnapshotOvertakesAnother checks that a follower never installs an older snapshot after a newer one. The test
// delivers a delayed snapshot while the follower is still writing a newer one.
func TestSnapshotOvertakesAnother(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var g clustertest.Gate
		c := clustertest.New(t, 3, behindGate(&g))
		c.Ready()
		leader, follower := c.Leader(), c.Follower()
		c.Crash(follower)
		bumpAndCompact(t, c, follower)

		// Hold the first snapshot in the network, and stall the follower's disk.
		release := g.HoldFirst(follower, clustertest.Request.IsSnapshot)
		defer release()
		resume := follower.Disk.Hang(func(what string) bool { return what == "snapshot" })
		defer resume()
		c.Start(follower)
		<-time.After(time.Second)

		// The leader takes a newer one, which gets as far as that disk.
		mustBump(t, leader, "api:a", "")
		if err := leader.Current().Snapshot(); err != nil {
			t.Fatal(err)
		}
		c.Wait("the newer snapshot does not arrive", time.Minute, func() bool {
			_, held := follower.Disk.Suffered()
			return held > 0
		})

		// Now the older one arrives.
		release()
		synctest.Wait()
		resume()
		c.Agree()
		synctest.Wait()
		if got := follower.Current().SnapshotsInstalled(); got != 1 {
			t.Errorf("the follower installed %d snapshots, want only the newer one", got)
		}
	})
}

// TestSnapshotOfUnappliedEntries checks that a snapshot does not make a follower forget a later change of members. The
// test sends a follower a snapshot that ends within its log, before a change of members. The follower has just
// restarted, so it has applied none of those entries.
func TestSnapshotOfUnappliedEntries(t *testing.T) {
	testenv.SkipUnlessWide(t)
	synctest.Test(t, func(t *testing.T) {
		var g clustertest.Gate
		c := clustertest.New(t, 3, behindGate(&g))
		c.Ready()
		leader, follower := c.Leader(), c.Follower()
		mustBump(t, leader, "api:a", "")
		c.Agree()
		if err := leader.Current().Snapshot(); err != nil {
			t.Fatal(err)
		}
		added := c.Add()
		c.Start(added)
		mustAdd(t, c, leader, added, noReplace)
		wantSameMembers(t, c)

		// Hold back the appends, from which the follower would learn what is committed.
		c.Crash(follower)
		release := g.Hold(func(_, to string, request clustertest.Request) bool {
			return to == follower.ID && !request.IsHeartbeat() && !request.IsSnapshot()
		})
		defer release()
		c.Start(follower)
		<-time.After(2 * time.Second)
		if applied := follower.View().Index(); applied != 0 {
			t.Fatalf("the schedule was not reached: the follower has applied entry %d", applied)
		}
		if accepted, err := leader.Current().SendSnapshot(follower.Current()); !accepted || err != nil {
			t.Errorf("sending the snapshot returned %t and %v, want it to be accepted", accepted, err)
		}
		release()
		c.Agree()
		wantSameMembers(t, c)
	})
}

// TestAppendWithinASnapshot checks that replication continues right after a snapshot. The test makes a leader send an
// append whose previous entry the follower has only in its snapshot.
func TestAppendWithinASnapshot(t *testing.T) {
	for name, provoke := range map[string]func(t *testing.T, c *clustertest.Cluster, follower *clustertest.Node){
		"a response is lost": func(t *testing.T, c *clustertest.Cluster, follower *clustertest.Node) {
			resume := follower.Disk.Stall()
			defer resume()
			mustBump(t, c.Leader(), "api:a", "")
			<-time.After(100 * time.Millisecond)
			c.Net.Reset(c.Leader().ID, follower.ID)
		},
		"a leader with an older snapshot is rejected": func(t *testing.T, c *clustertest.Cluster, follower *clustertest.Node) {
			mend := follower.Disk.Fail()
			if err := c.Leader().Current().TransferLeadership(t.Context(), followerExcept(c, follower).ID); err != nil {
				t.Fatal(err)
			}
			<-time.After(2 * time.Second)
			c.Crash(follower)
			mend()
			c.Start(follower)
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c, leader := clusterWith10msRoundTrip(t)
				follower := c.Follower()
				<-time.After(time.Second)

				// The follower catches up by a snapshot of the leader's whole log. The second round
				// of bumps makes that snapshot newer than the third node's.
				c.Crash(follower)
				bumpAndCompact(t, c, follower)
				for range 5 {
					mustBump(t, leader, "api:a", "")
				}
				if err := leader.Current().Snapshot(); err != nil {
					t.Fatal(err)
				}
				c.Start(follower)
				c.Agree()
				c.Ready()
				mustHaveInstalledSnapshot(t, follower)

				provoke(t, c, follower)
				mustBump(t, c.Leader(), "api:a", "")
				c.Agree()
			})
		})
	}
}

// TestAppendArrivesAfterASnapshot delays an append that removes a member. The follower gets that change, and the next one, in a
// snapshot. The delayed append must not take its members back.
func TestAppendArrivesAfterASnapshot(t *testing.T) {
	for name, duringInstall := range map[string]bool{"after the install": false, "during the install": true} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var g clustertest.Gate
				c := clustertest.New(t, 5, behindGate(&g))
				c.Ready()
				leader, follower := c.Leader(), c.Follower()
				first := followerExcept(c, follower)
				second := followerExcept(c, follower, first)
				<-time.After(time.Second)

				// "Suffrage" is the name of a field in an encoded list of members.
				hasMembers := func(r clustertest.Request) bool { return !r.IsSnapshot() && bytes.Contains(r, []byte("Suffrage")) }
				release := g.HoldFirst(follower, hasMembers)
				defer release()
				for _, n := range []*clustertest.Node{first, second} {
					if err := leader.Current().RemoveLater(t.Context(), n.ID, func() {}); err != nil {
						t.Fatal(err)
					}
					c.Crash(n)
				}
				for range 3 {
					mustBump(t, leader, "api:a", "")
				}
				if err := leader.Current().Snapshot(); err != nil {
					t.Fatal(err)
				}
				if duringInstall {
					resume := follower.Disk.Hang(func(what string) bool { return what == "snapshot" })
					defer resume()
					c.Wait("the snapshot does not arrive", time.Minute, func() bool {
						_, held := follower.Disk.Suffered()
						return held > 0
					})
					release()
					synctest.Wait()
					resume()
				}
				c.Agree()
				if got := follower.Current().SnapshotsInstalled(); got != 1 {
					t.Fatalf("the follower installed %d snapshots, want 1", got)
				}
				release()
				synctest.Wait()

				mustBump(t, leader, "api:a", "")
				c.Agree()
				wantSameMembers(t, c)
			})
		})
	}
}
