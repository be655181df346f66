package restore

import (
	"slices"
	"strings"
	"testing"

	"github.com/tesd/tesd/cluster"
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

// TestRestoreNamesTheFreezesThatItReplaces checks that no general freeze is dropped in silence. A
// registry's own freeze stays beneath that of the restore.
func TestRestoreNamesTheFreezesThatItReplaces(t *testing.T) {
	app := fsm.Entity{ID: "app", DisplayName: "app", Type: fsm.TypeComponent, UpdateStrategy: fsm.Independent, CurrentVersion: "1.0.0"}
	own := fsm.Freeze{Frozen: true, Reason: "audit"}
	general := func(reason string) fsm.Freeze { return fsm.Freeze{Frozen: true, Reason: reason, General: true} }
	for name, c := range map[string]struct {
		level   uint64
		freezes []fsm.Freeze
		want    []Freeze
	}{
		"any freeze below level 12":   {level: 11, freezes: []fsm.Freeze{own}, want: []Freeze{{"team", "audit"}}},
		"its own":                     {level: 12, freezes: []fsm.Freeze{own}},
		"a general one":               {level: 12, freezes: []fsm.Freeze{general("move")}, want: []Freeze{{"team", "move"}}},
		"one without a reason":        {level: 12, freezes: []fsm.Freeze{general("")}, want: []Freeze{{"team", ""}}},
		"both":                        {level: 12, freezes: []fsm.Freeze{own, general("move")}, want: []Freeze{{"team", "audit; move"}}},
		"that of an earlier rollback": {level: 12, freezes: []fsm.Freeze{general(cluster.RolledBackReason)}},
	} {
		t.Run(name, func(t *testing.T) {
			commands := []fsm.Command{
				{Op: fsm.Genesis{ClusterID: "old", RegistryID: "team"}},
				{Op: fsm.Upgrade{Level: c.level}},
				{Registry: "team", Op: fsm.Put{Entity: app}},
			}
			for _, freeze := range c.freezes {
				commands = append(commands, fsm.Command{Registry: "team", Op: freeze})
			}
			m := fsm.New()
			m.Apply(1, fsm.Entry{Commands: commands})
			var report Report

			err := report.applyOptions(m, Options{Freeze: true})

			if err != nil || !slices.Equal(report.Freezes, c.want) {
				t.Errorf("the restore names %v and returns %v, want %v", report.Freezes, err, c.want)
			}
		})
	}
}
