package archive_test

import (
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
