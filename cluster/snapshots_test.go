package cluster_test

import (
	"fmt"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
	"github.com/tesd/tesd/cluster"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/test/clustertest"
	"github.com/tesd/tesd/internal/test/testenv"
)

// TestSnapshotsTakeTheirTime checks that a node spends at least half of a snapshot's time in pauses, but finishes one
// quickly when it has to stop.
func TestSnapshotsTakeTheirTime(t *testing.T) {
	testenv.SkipUnlessWide(t)
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t, 3, func(cfg *cluster.Config) {
			cfg.Timing.Stop = 80 * time.Millisecond
			cfg.Seed = func() (fsm.Migrate, error) {
				large := fsm.Migrate{Source: "test"}
				for i := range 5000 {
					large.Entities = append(large.Entities, fsm.Entity{
						ID: fmt.Sprint("api:", i), Type: fsm.TypeAPIScope, CurrentVersion: "1.0.0", UpdateStrategy: fsm.Independent, DisplayName: strings.Repeat("x", 200),
					})
				}
				return large, nil
			}
		})
		c.Ready()
		f := c.Follower()
		c.Stop(f)
		slow := &slowSnapshots{SnapshotStore: f.Snapshots, begun: make(chan struct{}, 2)}
		f.Snapshots = slow
		c.Start(f)
		c.Ready()
		var err error
		took := timeOf(func() { err = f.Current().Snapshot() })
		if busy := time.Duration(slow.busy.Load()); err != nil || busy == 0 || took < 2*busy {
			t.Errorf("a snapshot that was written for %v took %v: %v", busy, took, err)
		}
		<-slow.begun

		// Stop the node during a second snapshot. It has only 80 ms for that.
		mustBump(t, f, "api:1", "for another")
		taken := make(chan error, 1)
		go func() { taken <- f.Current().Snapshot() }()
		<-slow.begun
		if err := c.Stop(f); err != nil {
			t.Errorf("the node did not stop as it should: %v", err)
		}
		if err := <-taken; err != nil {
			t.Errorf("the snapshot came to no good end: %v", err)
		}
	})
}

// TestReleasesCauseSnapshotsButKeepTheLog checks that frequent snapshots do not shorten the log, so that a follower and
// a reader that have missed them can still catch up from it.
func TestReleasesCauseSnapshotsButKeepTheLog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t, 3, func(cfg *cluster.Config) {
			seeded(cfg)
			cfg.SnapshotBytes, cfg.TrailingLogs = 128<<10, 1
		})
		c.Ready()
		leader, away := c.Leader(), c.Follower()
		from := logPosition(t, leader)
		c.Stop(away)
		snapshots := make(map[string]bool)
		for range 25 { // their entries weigh about SnapshotBytes
			reserved, err := leader.Propose(t.Context(), clustertest.Command(fsm.Reserve{Bump: fsm.Bump{Scope: fsm.Patch, EntityID: "api:a"}}))
			if err != nil || reserved.Refusal != nil {
				t.Fatal(err, reserved.Refusal)
			}
			if _, err := leader.Propose(t.Context(), clustertest.Command(fsm.Commit{Reservation: reserved.Transaction.Revision})); err != nil {
				t.Fatal(err)
			}
			<-time.After(time.Second)
			snapshots[leader.Current().LastSnapshot()] = true
		}
		delete(snapshots, "0") // the index before the first snapshot
		if len(snapshots) < 3 {
			t.Errorf("the leader took %d snapshots, want at least 3", len(snapshots))
		}
		if _, err := leader.Current().ReadLog(t.Context(), from); err != nil {
			t.Errorf("reading the log from before the releases: %v", err)
		}
		c.Start(away)
		c.Agree()
		if n := away.Current().SnapshotsInstalled(); n != 0 {
			t.Errorf("the follower needed %d snapshots, want none", n)
		}
	})
}

// TestSnapshotThatCannotBeGiven has a follower need a snapshot for which its disk has no room. It is not ready, and
// says why, until it has got the snapshot.
func TestSnapshotThatCannotBeGiven(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t, 3, seeded)
		c.Ready()
		f := c.Follower()
		c.Stop(f)
		for i := range 2 {
			mustBump(t, leaderExcept(c, f), "api:a", fmt.Sprint("meanwhile ", i))
			if err := leaderExcept(c, f).Current().Snapshot(); err != nil {
				t.Fatal(err)
			}
		}
		disk := &fullSnapshots{SnapshotStore: f.Snapshots}
		disk.full.Store(true)
		f.Snapshots = disk
		c.Start(f)
		storage := func() (storage cluster.Check) {
			for _, check := range f.Current().Ready() {
				if check.Name == "storage" {
					storage = check
				}
			}
			return storage
		}
		c.Wait("the node does not say that it cannot be given a snapshot", time.Minute, func() bool {
			check := storage()
			return !check.OK && strings.Contains(check.Detail, "a snapshot that the leader sent could not be written: no space left on device")
		})
		disk.full.Store(false)
		c.Ready()
		if check := storage(); !check.OK {
			t.Error(check)
		}
	})
}

// fullSnapshots are snapshots on a disk that may be full.
type fullSnapshots struct {
	raft.SnapshotStore
	full atomic.Bool
}

// Create begins a snapshot.
func (s *fullSnapshots) Create(version raft.SnapshotVersion, index, term uint64, c raft.Configuration, cIndex uint64, t raft.Transport) (raft.SnapshotSink, error) {
	if s.full.Load() {
		return nil, syscall.ENOSPC
	}
	return s.SnapshotStore.Create(version, index, term, c, cIndex, t)
}

// slowSnapshots are snapshots whose writes take a while.
type slowSnapshots struct {
	raft.SnapshotStore
	begun chan struct{} // has a token for each
	busy  atomic.Int64  // how long writes took, in nanoseconds
}

func (s *slowSnapshots) Create(version raft.SnapshotVersion, index, term uint64, c raft.Configuration, cIndex uint64, t raft.Transport) (raft.SnapshotSink, error) {
	sink, err := s.SnapshotStore.Create(version, index, term, c, cIndex, t)
	s.begun <- struct{}{}
	return slowWrites{sink, &s.busy}, err
}

type slowWrites struct {
	raft.SnapshotSink
	busy *atomic.Int64
}

func (w slowWrites) Write(p []byte) (int, error) {
	takes := time.Duration(len(p)) * time.Second >> 25 // 32 MiB a second
	<-time.After(takes)
	w.busy.Add(int64(takes))
	return w.SnapshotSink.Write(p)
}
