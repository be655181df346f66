package archive_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cluster"
	"github.com/tesd/tesd/cmd/tesd/internal/archive"
	"github.com/tesd/tesd/cmd/tesd/internal/restore"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/test/clustertest"
)

// settle is long enough for a follower to meet a refusal, and to begin a new generation.
const settle = 10 * time.Second

// snapshotDisks restarts the cluster to copy the disks of some nodes. The function that it returns
// restarts the cluster with those copies.
func (s *site) snapshotDisks(nodes ...*clustertest.Node) (rollBack func()) {
	s.crash(s.Nodes...)
	var disks []func()
	for _, n := range nodes {
		disks = append(disks, n.SnapshotDisk())
	}
	s.startAll()
	return func() {
		s.crash(s.Nodes...)
		for _, rollBack := range disks {
			rollBack()
		}
		s.startAll()
	}
}

// wantRollbacks checks how many rollbacks the audit log has, and whether the shop is frozen.
func (s *site) wantRollbacks(want int, frozen bool) {
	s.t.Helper()
	got := strings.Count(fmt.Sprint(must(s.client().Audit(s.t.Context())).Entries), "cluster.rollback")
	shop := must(s.client().InRegistry("shop").Registry(s.t.Context(), client.RegistryOptions{}))
	if got != want || shop.Frozen != frozen {
		s.t.Fatalf("got %d rollbacks and frozen=%v, want %d and %v; the follower said:\n%s", got, shop.Frozen, want, frozen, s.followerLog)
	}
}

func (s *site) unfreezeAll() {
	for r := range s.Leader().View().Registries() {
		s.run(r.ID(), fsm.Freeze{General: true})
	}
}

func (s *site) warnings() string {
	return strings.Join(must(s.client().Cluster(s.t.Context())).Warnings, "\n")
}

// position returns the end of the cluster's log, as a backup would store it.
func (s *site) position() client.LogPosition {
	leader := s.Leader()
	return client.LogPosition(must(leader.Current().LogPosition(leader.View())))
}

func (s *site) readLog(from client.LogPosition) error {
	_, err := s.client().LogReader().Next(s.t.Context(), from, 0)
	return err
}

// TestRollbackFreezes checks that a cluster behaves as a restored one once its backup has shown it
// a rollback, however much it has written in the meantime.
func TestRollbackFreezes(t *testing.T) {
	for _, c := range []struct {
		name    string
		bumps   int    // after the rollback, before the follower returns
		refusal string // shows that the situation was reached
	}{
		{name: "at once", bumps: 0, refusal: "it was rolled back"},
		{name: "after writes past the position", bumps: 6, refusal: "has a different entry"},
		{name: "after a compaction", bumps: 80, refusal: "it was rolled back, and it lacks"},
	} {
		t.Run(c.name, func(t *testing.T) {
			withRunningBackup(t, threeNodes, func(t *testing.T, s *site) {
				rollBack := s.snapshotDisks(s.Nodes...)
				s.bumpEverySecond(3)
				check(s.stopFollower())
				rollBack()
				s.bumpEverySecond(c.bumps)

				s.restartFollower()
				advanceTime(settle)

				wantText(t, s.followerLog, c.refusal)
				s.wantRollbacks(1, true)
				wantText(t, s.warnings(), "The cluster was rolled back")
				s.run("later", fsm.Put{Entity: entity("tool", "", "1.0.0")})
				later, _ := s.Agree().Registry("later")
				if reason, _ := later.Frozen(); reason != cluster.RolledBackReason {
					t.Errorf("a new registry has the freeze %q", reason)
				}
				s.unfreezeAll()
				if got := s.warnings(); strings.Contains(got, "rolled back") {
					t.Errorf("after the unfreeze, the status still warns: %s", got)
				}
			})
		})
	}
}

// TestRollbackFreezesOnce checks that only another rollback freezes the cluster again.
func TestRollbackFreezesOnce(t *testing.T) {
	withRunningBackup(t, threeNodes, func(t *testing.T, s *site) {
		toFirstSnapshot := s.snapshotDisks(s.Nodes...)
		s.bumpEverySecond(2)
		ofSecondBackup := s.position()
		s.bumpEverySecond(2)
		ofFirstBackup := s.position()
		toFirstSnapshot()
		advanceTime(settle)
		s.wantRollbacks(1, true)

		// The backups ask again after the unfreeze, and after a restart of everything.
		s.unfreezeAll()
		toSecondSnapshot := s.snapshotDisks(s.Nodes...)
		s.restartFollower()
		for _, lost := range []client.LogPosition{ofFirstBackup, ofSecondBackup} {
			wantError(t, s.readLog(lost), nil, "rolled back")
		}
		s.bumpEverySecond(3)
		s.wantRollbacks(1, false)

		// A snapshot from after the first rollback is put back.
		toSecondSnapshot()
		advanceTime(settle)
		s.wantRollbacks(2, true)

		// The first snapshot is put back again, with its audit log.
		s.unfreezeAll()
		toFirstSnapshot()
		advanceTime(settle)
		s.wantRollbacks(1, true)
		s.unfreezeAll()
		wantError(t, s.readLog(ofSecondBackup), nil, "rolled back")
		s.wantRollbacks(1, false)
	})
}

// TestNoFreezeWithoutRollback checks that a cluster never freezes itself unless it has lost writes.
func TestNoFreezeWithoutRollback(t *testing.T) {
	replaceCluster := func(s *site, state fsm.View) {
		s.crash(s.Nodes...)
		s.prepareCluster(threeNodes)
		s.restore(state)
		s.startAll()
	}
	for name, happen := range map[string]func(*testing.T, *site){
		"a restart": func(t *testing.T, s *site) {
			s.crash(s.Nodes...)
			s.startAll()
		},
		"a new leader": func(t *testing.T, s *site) {
			old := s.Leader()
			s.crash(old)
			s.Leader(old)
			s.bumpEverySecond(1)
			s.startAll()
		},
		"a node that lags": func(t *testing.T, s *site) {
			lagging := s.Follower()
			s.Net.Isolate(lagging.ID)
			s.bumpEverySecond(3)
			ahead := cluster.LogPosition(s.position())
			if _, err := lagging.Current().ReadLog(t.Context(), ahead); err == nil || errors.Is(err, cluster.ErrOtherHistory) {
				t.Errorf("the node that is cut off returned %v, want an outage", err)
			}
			s.Net.Rejoin(lagging.ID)
			_, _ = lagging.Current().ReadLog(t.Context(), ahead) // it may or may not have found the leader
		},
		"the disk snapshot of one node": func(t *testing.T, s *site) {
			rollBack := s.snapshotDisks(s.Nodes[0])
			s.bumpEverySecond(3)
			s.Agree()
			rollBack()
		},
		"a gap in the log": func(t *testing.T, s *site) {
			check(s.stopFollower())
			s.bumpEverySecond(80)
			s.restartFollower()
			advanceTime(settle)
			wantText(t, s.followerLog, "no node has the entries")
		},
		"a restore of an earlier state": func(t *testing.T, s *site) {
			earlier := s.Leader().View()
			s.bumpEverySecond(3)
			replaceCluster(s, earlier)
		},
		"the backup of a drill": func(t *testing.T, s *site) {
			drill := newSite(t)
			drill.prepareCluster(oneNode)
			drill.restore(s.Leader().View())
			drill.startAll()
			drill.bumpEverySecond(5)
			wantError(t, s.readLog(drill.position()), nil, "its id is now")
			wantError(t, drill.readLog(s.position()), nil, "its id is now")
			drill.wantRollbacks(0, false)
		},
		"a backup that has followed a drill, and a restart of one node": func(t *testing.T, s *site) {
			check(s.stopFollower())
			drill := newSite(t)
			drill.dir = s.dir
			drill.prepareCluster(oneNode)
			drill.restore(s.Leader().View())
			drill.startAll()
			drill.restartFollower()
			advanceTime(settle)
			drill.bumpEverySecond(1)
			check(drill.stopFollower())
			s.crash(s.Nodes[0])
			s.startAll()
			s.restartFollower()
		},
		"the directory of another cluster": func(t *testing.T, s *site) {
			s.crash(s.Nodes...)
			s.prepareCluster(threeNodes)
			s.startAll()
			s.run("shop", fsm.Put{Entity: entity("app", "", "1.0.0")})
			advanceTime(settle)
			wantText(t, s.followerLog, "its id is now")
		},
		"positions that were made up": func(t *testing.T, s *site) {
			issued := s.position()
			entry, mark, _ := strings.Cut(issued.Digest, ".")
			other := strings.Repeat("0", len(entry))
			for _, digest := range []string{"", "x", ".", other, other + ".", other + "." + mark, other + "." + strings.Repeat("A", len(mark))} {
				for _, index := range []uint64{0, 1, issued.Index, issued.Index + 1000} {
					wantError(t, s.readLog(client.LogPosition{ClusterID: issued.ClusterID, Index: index, Digest: digest}), nil, "")
				}
			}
			for _, index := range []uint64{issued.Index - 1, issued.Index + 1000} {
				wantError(t, s.readLog(client.LogPosition{ClusterID: issued.ClusterID, Index: index, Digest: issued.Digest}), nil, "")
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			withRunningBackup(t, threeNodes, func(t *testing.T, s *site) {
				happen(t, s)
				advanceTime(settle)
				s.wantRollbacks(0, false)
			})
		})
	}
}

// replaceWithRestore replaces the cluster with a restored node.
func (s *site) replaceWithRestore(o restore.Options) {
	s.crash(s.Nodes...)
	o.DataDir, o.NodeID, o.Peers = s.t.TempDir(), "n1", []cluster.Peer{{ID: "n1", Address: "n1:9000"}}
	report := must(restore.Run(s.t.Context(), o))
	s.prepareCluster(oneNode)
	s.restore(report.View)
	s.startAll()
}

// TestStatusWarnsOfTwoHistories checks that the status warns for as long as a restore would refuse
// the backup's directory.
func TestStatusWarnsOfTwoHistories(t *testing.T) {
	for _, c := range []struct {
		name   string
		happen func(s *site)
		forked bool
	}{
		{name: "a restore", forked: false, happen: func(s *site) { s.replaceWithRestore(restore.Options{Backup: s.dir}) }},
		{name: "an undo of the cluster", forked: true, happen: func(s *site) {
			until := time.Now().Add(-time.Second / 2)
			s.bumpEverySecond(2)
			s.replaceWithRestore(restore.Options{Backup: s.dir, Until: until})
		}},
		{name: "an undo of a deletion", forked: true, happen: func(s *site) {
			s.run("shop", fsm.DeleteRegistry{})
			s.replaceWithRestore(restore.Options{Backup: s.dir, Only: []string{"shop"}})
		}},
		{name: "a rollback, and a record since", forked: true, happen: func(s *site) {
			rollBack := s.snapshotDisks(s.Nodes...)
			s.bumpEverySecond(2)
			rollBack()
			s.run("shop", fsm.Record{Versions: []fsm.Recorded{{EntityID: "app", Version: "1.4.0"}}})
		}},
		{name: "a rollback, and a restore since", forked: false, happen: func(s *site) {
			rollBack := s.snapshotDisks(s.Nodes...)
			s.bumpEverySecond(2)
			rollBack()
			advanceTime(settle)
			s.replaceWithRestore(restore.Options{Backup: s.dir})
		}},
	} {
		t.Run(c.name, func(t *testing.T) {
			withRunningBackup(t, oneNode, func(t *testing.T, s *site) {
				wantFork := func(when string, want bool) {
					t.Helper()
					advanceTime(settle)
					_, err := archive.Replay(t.Context(), s.dir, toTheEnd)
					if warns := strings.Contains(s.warnings(), "more than one history"); warns != want || (err != nil) != want {
						t.Fatalf("%s: the status warns: %v, and the replay returns %v; want two histories: %v", when, warns, err, want)
					}
				}
				c.happen(s)
				wantFork("at first", c.forked)

				s.followForSeveralGenerations()
				wantFork("after a restart and more generations", c.forked)

				check(os.Rename(s.path("000001"), filepath.Join(t.TempDir(), "old")))
				wantFork("without the old generation", false)
			})
		})
	}
}

// TestUndoNamesTheFreezesThatItTakesBack checks that an undo reports a team's later freeze, but
// neither one that it keeps nor the general one that the runbook sets.
func TestUndoNamesTheFreezesThatItTakesBack(t *testing.T) {
	withRunningBackup(t, oneNode, func(t *testing.T, s *site) {
		s.run("bank", fsm.Put{Entity: entity("pay", "", "1.0.0")})
		s.run("bank", fsm.Freeze{Frozen: true, Reason: "earlier"})
		until := time.Now().Add(-time.Second / 2)
		s.run("shop", fsm.Freeze{Frozen: true, Reason: "later"})
		for r := range s.Leader().View().Registries() {
			s.run(r.ID(), fsm.Freeze{Frozen: true, Reason: "undo", General: true})
		}

		report := must(restore.Run(t.Context(), restore.Options{
			Backup: s.dir, Until: until, Freeze: true,
			DataDir: t.TempDir(), NodeID: "n1", Peers: []cluster.Peer{{ID: "n1", Address: "n1:9000"}},
		}))

		if got, want := fmt.Sprint(report.Freezes), "[{shop later}]"; got != want {
			t.Errorf("the undo reports the freezes %s, want %s", got, want)
		}
	})
}
