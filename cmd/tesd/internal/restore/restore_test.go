package restore

import (
	"slices"
	"strings"
	"testing"

	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/node/blockfile"
	"github.com/tesd/tesd/internal/test/testenv"
)

func TestMain(m *testing.M) { testenv.Run(m) }

// TestUnreadableHistoryIsAnError checks that a restore returns the error of the store if it cannot read the history that it
// needs. Here, freezing a registry needs the history to build the ledger.
func TestUnreadableHistoryIsAnError(t *testing.T) {
	app := fsm.Entity{ID: "app", DisplayName: "app", Type: fsm.TypeComponent, UpdateStrategy: fsm.Independent, CurrentVersion: "1.0.0"}
	commands := []fsm.Command{{Op: fsm.Genesis{ClusterID: "old", RegistryID: "team"}}, {Registry: "team", Op: fsm.Put{Entity: app}}}
	for range 1000 { // enough to move a block of the history into the store, which discards it
		commands = append(commands, fsm.Command{Registry: "team", Op: fsm.Bump{Scope: fsm.Patch, EntityID: "app"}})
	}
	m := fsm.NewWith(blockfile.Discard{})
	m.Apply(1, fsm.Entry{Commands: commands})

	err := new(Report).applyOptions(m, Options{Freeze: true})

	if err == nil || !strings.Contains(err.Error(), "the block was discarded") {
		t.Errorf("the edit returned %v, want the error of the store", err)
	}
}

// TestRestoreNamesTheFreezesThatItReplaces checks that a team's freeze from below level 12 is not
// dropped in silence. One from level 12 stays beneath that of the restore.
func TestRestoreNamesTheFreezesThatItReplaces(t *testing.T) {
	app := fsm.Entity{ID: "app", DisplayName: "app", Type: fsm.TypeComponent, UpdateStrategy: fsm.Independent, CurrentVersion: "1.0.0"}
	for level, want := range map[uint64][]Freeze{11: {{"team", "audit"}}, 12: nil} {
		m := fsm.New()
		m.Apply(1, fsm.Entry{Commands: []fsm.Command{
			{Op: fsm.Genesis{ClusterID: "old", RegistryID: "team"}},
			{Op: fsm.Upgrade{Level: level}},
			{Registry: "team", Op: fsm.Put{Entity: app}},
			{Registry: "team", Op: fsm.Freeze{Frozen: true, Reason: "audit"}},
		}})
		var report Report

		err := report.applyOptions(m, Options{Freeze: true})

		if err != nil || !slices.Equal(report.Freezes, want) {
			t.Errorf("at level %d, the restore names %v and returns %v, want %v", level, report.Freezes, err, want)
		}
	}
}
