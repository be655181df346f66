package cluster_test

import (
	"errors"
	"reflect"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tesd/tesd/cluster"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/test/clustertest"
)

func logPosition(t *testing.T, n *clustertest.Node) cluster.LogPosition {
	t.Helper()
	at, err := n.Current().LogPosition(n.View())
	if err != nil {
		t.Fatal(err)
	}
	return at
}

// TestReadLogWithoutQuorum checks that a leader that is cut off returns only committed entries, and does not claim that
// they are complete after that moment.
func TestReadLogWithoutQuorum(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t, 3, seeded)
		c.Ready()
		n := c.Leader()
		from := logPosition(t, n)
		mustBump(t, n, "api:a", "")
		committed, cutOff := logPosition(t, n), time.Now()
		c.Net.Isolate(n.ID)
		if _, err := n.Propose(t.Context(), patch("api:a")); !errors.Is(err, cluster.ErrUnknownOutcome) {
			t.Fatalf("a bump without a quorum returned %v", err)
		}
		page, err := n.Current().ReadLog(t.Context(), from)
		if err != nil || page.End != committed || page.CompleteUntil.After(cutOff) {
			t.Errorf("got %+v and %v, want the entries up to %d, and no time after %v", page, err, committed.Index, cutOff)
		}

		// Only a node with a quorum can tell that a position belongs to another history.
		for _, foreign := range []cluster.LogPosition{
			{ClusterID: "other", Index: from.Index, Digest: from.Digest},
			{ClusterID: from.ClusterID, Index: from.Index, Digest: "other"},
			{ClusterID: from.ClusterID, Index: 1000, Digest: from.Digest},
		} {
			if _, err := n.Current().ReadLog(t.Context(), foreign); !errors.Is(err, cluster.ErrNoLeader) {
				t.Errorf("without a quorum, %+v returned %v", foreign, err)
			}
			if _, err := leaderExcept(c, n).Current().ReadLog(t.Context(), foreign); !errors.Is(err, cluster.ErrOtherHistory) {
				t.Errorf("with a quorum, %+v returned %v", foreign, err)
			}
		}
	})
}

// TestReadLogBelowSnapshot checks that a restarted node serves the entries below its snapshot only if they are in the
// snapshot's term, since it cannot tell that the others were committed.
func TestReadLogBelowSnapshot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t, 1, func(cfg *cluster.Config) {
			seeded(cfg)
			cfg.SnapshotBytes = 32 << 10
		})
		c.Ready()
		n := c.Leader()
		earlierTerm := logPosition(t, n)
		mustBump(t, n, "api:a", "")

		// A restart begins a new term. Write in that term until there is a snapshot.
		c.Crash(n)
		c.Start(n)
		c.Ready()
		from := logPosition(t, n)
		for all, _ := n.Snapshots.List(); len(all) == 0; all, _ = n.Snapshots.List() {
			mustBump(t, n, "api:a", "")
			<-time.After(time.Second)
		}
		page, err := n.Current().ReadLog(t.Context(), from)
		if err != nil {
			t.Fatal(err)
		}

		// Restart from the snapshot.
		c.Crash(n)
		c.Start(n)
		c.Ready()
		if _, err := n.Current().ReadLog(t.Context(), earlierTerm); !errors.Is(err, cluster.ErrLogCompacted) {
			t.Errorf("a position in an earlier term than the snapshot returned %v", err)
		}
		again, err := n.Current().ReadLog(t.Context(), from)
		if err != nil || len(again.Entries) < len(page.Entries) || !reflect.DeepEqual(again.Entries[:len(page.Entries)], page.Entries) {
			t.Errorf("a position in the snapshot's term returned %v and %v, want a page that begins with %v", again.Entries, err, page.Entries)
		}
		if _, err := n.Current().ReadLog(t.Context(), page.End); err != nil {
			t.Errorf("the last position before the restart returned %v", err)
		}
	})
}

// TestRollbackToLowerLevel checks a cluster whose disks go back to before an upgrade. Its backup
// must keep asking until the cluster can freeze itself.
func TestRollbackToLowerLevel(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		level := uint64(fsm.RecoveryLevel - 1)
		c := clustertest.New(t, 1, func(cfg *cluster.Config) {
			seeded(cfg)
			cfg.MaxLevel = level
		})
		c.Ready()
		n := c.Leader()
		restart := func(maxLevel uint64, meanwhile func()) {
			c.Crash(n)
			meanwhile()
			level = maxLevel
			c.Start(n)
			c.Ready()
			c.Wait("the level stays low", time.Minute, func() bool { return n.View().Level() == level })
		}
		var rollBack func()
		restart(fsm.RecoveryLevel, func() { rollBack = n.SnapshotDisk() })
		mustBump(t, n, "api:a", "")
		lost := logPosition(t, n)

		restart(fsm.RecoveryLevel-1, rollBack)
		if _, err := n.Current().ReadLog(t.Context(), lost); !errors.Is(err, cluster.ErrNotReady) {
			t.Errorf("at the lower level, the lost position returned %v, want an outage", err)
		}
		restart(fsm.RecoveryLevel, func() {})
		_, err := n.Current().ReadLog(t.Context(), lost)
		r, _ := n.View().Registry(clustertest.Registry)
		if _, frozen := r.Frozen(); !frozen || !errors.Is(err, cluster.ErrOtherHistory) {
			t.Errorf("after the upgrade, got frozen=%v and %v, want a freeze and a refusal", frozen, err)
		}
	})
}

// TestReadLogWithClockAhead checks that a node whose clock is 40 seconds ahead never claims that its log is complete
// until a future time.
func TestReadLogWithClockAhead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t, 3, func(cfg *cluster.Config) {
			seeded(cfg)
			if cfg.NodeID == "n1" {
				cfg.Clock = func() time.Time { return time.Now().Add(40 * time.Second) }
			}
		})
		c.Ready()
		<-time.After(6 * time.Second)
		for _, n := range c.Nodes {
			page, err := n.Current().ReadLog(t.Context(), logPosition(t, n))
			if age := time.Since(page.CompleteUntil); err != nil || age < 0 || age > time.Second {
				t.Errorf("the page of %s is %v old (%v), want the true time", n.ID, age, err)
			}
		}

		// That also holds when it can no longer compare its clock with the others.
		fast := c.Nodes[0]
		from := logPosition(t, fast)
		mustBump(t, fast, "api:a", "")
		c.Agree()
		c.Net.Isolate(fast.ID)
		cutOff := time.Now()
		<-time.After(time.Minute) // the reports of the other voters expire
		page, err := fast.Current().ReadLog(t.Context(), from)
		if err != nil || page.CompleteUntil.After(cutOff) {
			t.Errorf("the page of the isolated node is complete until %v (%v), want no time after %v", page.CompleteUntil, err, cutOff)
		}
	})
}
