package archive_test

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cluster"
	"github.com/tesd/tesd/cmd/tesd/internal/archive"
	"github.com/tesd/tesd/cmd/tesd/internal/restore"
	"github.com/tesd/tesd/fsm"
)

func wantApp(t *testing.T, view fsm.View, want string) {
	t.Helper()
	shop, _ := view.Registry("shop")
	if app, _ := shop.Entity("app"); app.CurrentVersion != want {
		t.Errorf("app is at %s, want %s", app.CurrentVersion, want)
	}
}

// TestChoiceOfHistory checks that a replay leaves out the history after a rollback exactly if that
// loses no transaction and no change of access.
func TestChoiceOfHistory(t *testing.T) {
	newToken := fsm.AllowAccess{Grant: fsm.Grant{Name: "new", Secret: fsm.Hash{1}, Rules: []fsm.Rule{{Verb: fsm.VerbAdmin}}}}
	bump := func(s *site) { s.bumpEverySecond(1) }
	for _, c := range []struct {
		name         string
		beforeFreeze func(*site)
		afterFreeze  func(s *site, rollBack func())
		refuses      bool
	}{
		{name: "only the freeze"},
		{name: "an unfreeze, and more generations", afterFreeze: func(s *site, _ func()) {
			s.unfreezeAll()
			s.followForSeveralGenerations()
		}},
		{name: "a second rollback", afterFreeze: func(_ *site, rollBack func()) { rollBack() }},
		{name: "a bump in the base", beforeFreeze: bump, refuses: true},
		{name: "a token in the base", beforeFreeze: func(s *site) { s.run("", newToken) }, refuses: true},
		{name: "a token", afterFreeze: func(s *site, _ func()) { s.run("", newToken) }, refuses: true},
		{name: "a revocation that has locked the backup out", refuses: true, afterFreeze: func(s *site, _ func()) {
			s.run("", fsm.RevokeAccess{Name: "backup"})
		}},
		{name: "a deletion", afterFreeze: func(s *site, _ func()) { s.run("shop", fsm.DeleteRegistry{}) }, refuses: true},
		{name: "a bump in a later generation", refuses: true, afterFreeze: func(s *site, _ func()) {
			s.unfreezeAll()
			s.followForSeveralGenerations()
			bump(s)
		}},
	} {
		t.Run(c.name, func(t *testing.T) {
			withRunningBackup(t, oneNode, func(t *testing.T, s *site) {
				s.followWithToken("backup")
				rollBack := s.snapshotDisks(s.Nodes...)
				s.bumpEverySecond(2)
				check(s.stopFollower())
				rollBack()
				if c.beforeFreeze != nil {
					c.beforeFreeze(s)
				}
				s.restartFollower()
				advanceTime(settle)
				if c.afterFreeze != nil {
					c.afterFreeze(s, rollBack)
				}
				advanceTime(settle)

				r, err := s.replay(toTheEnd)

				if c.refuses {
					wantError(t, err, client.ErrGap, "more than one history")
					return
				}
				check(err)
				wantApp(t, r.View, "1.4.0")
				wantText(t, r.LeftOut, slices.Max(s.generations()))
			})
		})
	}
}

// TestLeftOutHistoryBlocksNothing checks that the backup of the restored cluster can be checked and
// restored, also once the generation that it came from is gone.
func TestLeftOutHistoryBlocksNothing(t *testing.T) {
	withRunningBackup(t, oneNode, func(t *testing.T, s *site) {
		rollBack := s.snapshotDisks(s.Nodes...)
		s.bumpEverySecond(2)
		rollBack()
		advanceTime(settle)
		s.replaceWithRestore(restore.Options{Backup: s.dir})
		s.bumpEverySecond(1)
		advanceTime(settle)

		wantUsable := func() {
			t.Helper()
			if r := must(archive.Check(t.Context(), s.dir)); r.Forks != nil || r.Problems != nil {
				t.Errorf("the check finds the forks %q and the problems %q", r.Forks, r.Problems)
			}
			wantApp(t, must(s.replay(toTheEnd)).View, "1.5.0")
		}
		wantUsable()
		check(os.Rename(s.path("000001"), filepath.Join(t.TempDir(), "old")))
		wantUsable()
	})
}

// TestRestoreNamesAFreezeThatItLeavesOut checks that a team's freeze from after the rollback is not
// dropped in silence.
func TestRestoreNamesAFreezeThatItLeavesOut(t *testing.T) {
	withRunningBackup(t, oneNode, func(t *testing.T, s *site) {
		rollBack := s.snapshotDisks(s.Nodes...)
		s.bumpEverySecond(2)
		rollBack()
		s.run("shop", fsm.Freeze{Frozen: true, Reason: "audit"})
		advanceTime(settle)

		report := must(restore.Run(t.Context(), restore.Options{
			Backup: s.dir, Freeze: true, DataDir: t.TempDir(), NodeID: "n1", Peers: []cluster.Peer{{ID: "n1", Address: "n1:9000"}},
		}))

		if want := []restore.Freeze{{RegistryID: "shop", Reason: "audit"}}; !slices.Equal(report.Freezes, want) {
			t.Errorf("the restore names the freezes %v, want %v", report.Freezes, want)
		}
	})
}

// TestSnapshotFromBeforeARestore checks that the cluster from before a restore freezes when it returns,
// if it lacks versions of its own or of the restored cluster.
func TestSnapshotFromBeforeARestore(t *testing.T) {
	for _, c := range []struct {
		name                        string
		beforeRestore, afterRestore int // bumps
		hasNewToken                 bool
		freezes                     bool
	}{
		{name: "it lacks its own versions", beforeRestore: 1, freezes: true},
		{name: "it lacks those of the restored cluster", afterRestore: 1, freezes: true},
		{name: "it also lacks the token", afterRestore: 1, hasNewToken: true, freezes: true},
		{name: "it lacks nothing"},
	} {
		t.Run(c.name, func(t *testing.T) {
			withRunningBackup(t, oneNode, func(t *testing.T, s *site) {
				s.followWithToken("older")
				old, putBack := s.Cluster, s.Nodes[0].SnapshotDisk()
				s.bumpEverySecond(c.beforeRestore)
				s.replaceWithRestore(restore.Options{Backup: s.dir})
				advanceTime(settle)
				if c.hasNewToken {
					s.followWithToken("newer")
				}
				s.bumpEverySecond(c.afterRestore)
				s.wantRollbacks(0, false)

				s.crash(s.Nodes...)
				s.Cluster, s.token = old, "older"
				putBack()
				s.startAll()
				result := must(s.Leader().Propose(t.Context(), system("shop", fsm.Bump{EntityID: "app", Scope: fsm.Minor})))

				if isFrozen := result.Refusal != nil; isFrozen != c.freezes {
					t.Errorf("the first bump was refused: %v, want %v", isFrozen, c.freezes)
				}
			})
		})
	}
}

// TestCopiesOfARestoredDirectory checks that two copies share no revision, and that the new revisions of
// the second do not hide that it lacks the versions of the first.
func TestCopiesOfARestoredDirectory(t *testing.T) {
	withRunningBackup(t, oneNode, func(t *testing.T, s *site) {
		state := s.Leader().View()
		s.crash(s.Nodes...)
		s.prepareCluster(oneNode)
		s.restore(state)
		toCopy := s.Nodes[0].SnapshotDisk()
		startAndBump := func() (revision uint64) {
			s.startAll()
			s.bumpEverySecond(1)
			shop, _ := s.Leader().View().Registry("shop")
			return shop.Revision()
		}
		first := startAndBump()
		advanceTime(settle)
		check(s.stopFollower())

		s.crash(s.Nodes...)
		toCopy()
		second := startAndBump()
		s.restartFollower()
		advanceTime(settle)

		if first == second {
			t.Errorf("both copies have the revision %d", first)
		}
		s.wantRollbacks(1, true)
	})
}
