package archive_test

import (
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/tesd/tesd/cluster"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/test/clustertest"
)

const missingBackup = "has not connected since the nodes started"

// timeBump returns how long a bump at a node takes.
func (s *site) timeBump(n *clustertest.Node) time.Duration {
	s.t.Helper()
	began := time.Now()
	result, err := n.Propose(s.t.Context(), system("shop", fsm.Bump{EntityID: "app", Scope: fsm.Minor}))
	if err != nil || result.Refusal != nil {
		s.t.Fatalf("the bump at %s failed: %v %v", n.ID, err, result.Refusal)
	}
	return time.Since(began)
}

// TestDelayAfterRestart checks for how long a cluster that was not rolled back holds writes, and
// that its status warns only if the backup is missing.
func TestDelayAfterRestart(t *testing.T) {
	restartAll := func(s *site) {
		s.crash(s.Nodes...)
		s.startAll()
	}
	restartInTurn := func(s *site) {
		for _, n := range s.Nodes {
			s.setRoutes(n, nil)
			check(s.Stop(n))
			s.startAll()
			if took := s.timeBump(n); took > 300*time.Millisecond {
				s.t.Errorf("after the restart of %s, a bump took %v", n.ID, took)
			}
		}
	}
	crashDistantLeader := func(s *site) {
		for _, from := range s.Nodes {
			for _, to := range s.Nodes {
				s.Net.Delay(from.ID, to.ID, func() time.Duration { return 60 * time.Millisecond })
			}
		}
		s.restartLeader()
	}
	for _, c := range []struct {
		name            string
		size            int
		isBackupGone    bool
		restart         func(*site)
		atLeast, atMost time.Duration
		warns           bool
	}{
		{name: "all nodes", size: threeNodes, restart: restartAll, atMost: time.Second},
		{name: "the only node", size: oneNode, restart: restartAll, atMost: time.Second},
		{
			name: "all nodes, without the backup", size: threeNodes, isBackupGone: true, restart: restartAll,
			atLeast: 4 * time.Second, atMost: 5 * time.Second, warns: true,
		},
		{
			name: "the only node, without the backup", size: oneNode, isBackupGone: true, restart: restartAll,
			atLeast: 4 * time.Second, atMost: 5 * time.Second, warns: true,
		},
		{
			name: "one node after another, without the backup", size: threeNodes, isBackupGone: true, restart: restartInTurn,
			atMost: 300 * time.Millisecond, warns: true,
		},
		{
			name: "a crash of the leader, without the backup", size: threeNodes, isBackupGone: true, restart: (*site).restartLeader,
			atMost: 300 * time.Millisecond,
		},
		{
			name: "a crash of a distant leader, without the backup", size: threeNodes, isBackupGone: true, restart: crashDistantLeader,
			atMost: time.Second,
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			withRunningBackup(t, c.size, func(t *testing.T, s *site) {
				if c.isBackupGone {
					check(s.stopFollower())
				}

				c.restart(s)
				took := s.timeBump(s.Nodes[c.size-1])

				if took < c.atLeast || took > c.atMost {
					t.Errorf("the first bump took %v, want %v to %v", took, c.atLeast, c.atMost)
				}
				if got := s.warnings(); strings.Contains(got, missingBackup) != c.warns {
					t.Errorf("got the warnings %q, want one of a missing backup: %v", got, c.warns)
				}
				s.wantRollbacks(0, false)
			})
		})
	}
}

// wantFrozenOrAt checks that a bump of app is refused because of the freeze, or continues a version.
func (s *site) wantFrozenOrAt(n *clustertest.Node, registry, stored string) {
	s.t.Helper()
	result := must(n.Propose(s.t.Context(), system(registry, fsm.Bump{EntityID: "app", Scope: fsm.Minor})))
	if result.Refusal == nil && result.Transaction.Changes[0].OldVersion != stored {
		s.t.Errorf("got %s, although the backup has %s", result.Transaction.Changes[0].NewVersion, stored)
	}
}

// TestSilentMachineDoesNotDelayTheBackup checks that the backup is in time although one of its endpoints
// is still switched off, whenever its request went there.
func TestSilentMachineDoesNotDelayTheBackup(t *testing.T) {
	for outage := 20 * time.Second; outage < 28*time.Second; outage += 1400 * time.Millisecond {
		withRunningBackup(t, threeNodes, func(t *testing.T, s *site) {
			n1, n2, n3 := s.Nodes[0], s.Nodes[1], s.Nodes[2]
			disks := []func(){n1.SnapshotDisk(), n2.SnapshotDisk()}
			s.bumpEverySecond(2)
			s.crash(s.Nodes...)
			s.mu.Lock()
			s.gate = func(r *http.Request) {
				if r.URL.Host == n3.ID {
					<-r.Context().Done()
				}
			}
			s.mu.Unlock()
			for _, rollBack := range disks {
				rollBack()
			}
			advanceTime(outage)

			s.start(n1)
			s.start(n2)

			s.wantFrozenOrAt(s.Leader(), "shop", "1.4.0")
		})
	}
}

// TestIntactNodeOverwritesTheLog checks that two nodes that were rolled back repeat nothing if they
// first apply entries of their own, and then get the log of the third. Their state then lacks the bumps
// in the bank, although the end of the backup matches their log.
func TestIntactNodeOverwritesTheLog(t *testing.T) {
	overwrites := 0
	for try := 0; try < 100 && overwrites < 3; try++ { // the election is random
		withRunningBackup(t, threeNodes, func(t *testing.T, s *site) {
			n1, n2, n3 := s.Nodes[0], s.Nodes[1], s.Nodes[2]
			s.run("bank", fsm.Put{Entity: entity("app", "", "1.0.0")})
			disks := []func(){n1.SnapshotDisk(), n2.SnapshotDisk()}
			for range 2 {
				s.run("bank", fsm.Bump{EntityID: "app", Scope: fsm.Minor})
			}
			s.restartLeader()
			s.restartLeader()
			s.bumpEverySecond(2)
			check(s.stopFollower())
			s.crash(s.Nodes...)
			for _, rollBack := range disks {
				rollBack()
			}
			s.start(n1)
			s.start(n2)
			s.Leader()
			s.start(n3)
			advanceTime(1800 * time.Millisecond)
			if n3.Status().Role != cluster.Leader {
				return
			}
			overwrites++

			s.restartFollower()
			advanceTime(settle)

			s.wantFrozenOrAt(n1, "bank", "1.2.0")
		})
	}
	if overwrites == 0 {
		t.Error("the schedule was not reached: the intact node has never become the leader")
	}
}

// TestBackupIsForgottenAfterADay checks that a backup that was given up does not cost time for ever.
func TestBackupIsForgottenAfterADay(t *testing.T) {
	for _, c := range []struct {
		silence    time.Duration
		remembered bool
	}{
		{silence: 23 * time.Hour, remembered: true},
		{silence: 25 * time.Hour, remembered: false},
	} {
		withRunningBackup(t, oneNode, func(t *testing.T, s *site) {
			var ahead atomic.Int64
			s.configure = func(cfg *cluster.Config) {
				cfg.Clock = func() time.Time { return time.Now().Add(time.Duration(ahead.Load())) }
			}
			check(s.stopFollower())
			s.restartLeader()
			ahead.Store(int64(c.silence))
			advanceTime(settle)

			s.restartLeader()
			holds := s.timeBump(s.Leader()) > time.Second

			if warns := strings.Contains(s.warnings(), missingBackup); holds != c.remembered || warns != c.remembered {
				t.Errorf("after %v, the node holds writes: %v, and warns: %v; want %v", c.silence, holds, warns, c.remembered)
			}
		})
	}
}
