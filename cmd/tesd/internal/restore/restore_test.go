package restore

import (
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
