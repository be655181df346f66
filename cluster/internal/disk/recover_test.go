package disk_test

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/hashicorp/raft"
	"github.com/tesd/tesd/cluster/internal/disk"
)

// TestFallbackNeedsTheSameEntries damages a snapshot that ends within the log. The log can replace the snapshot only if both
// agree on the term of the snapshot's last entry. Otherwise the log has a former leader's leftovers, which were never committed.
func TestFallbackNeedsTheSameEntries(t *testing.T) {
	for name, c := range map[string]struct {
		term    uint64 // of the snapshot; all entries of the log have term 1
		file    string
		damage  func(path string) error
		refused bool
	}{
		"the same entries and a damaged state": {term: 1, file: "state.bin", damage: flip, refused: false},
		"the same entries and no metadata":     {term: 1, file: "meta.json", damage: os.Remove, refused: false},
		"leftovers and a damaged state":        {term: 2, file: "state.bin", damage: flip, refused: true},
		"leftovers and no metadata":            {term: 2, file: "meta.json", damage: os.Remove, refused: true},
	} {
		t.Run(name, func(t *testing.T) {
			dir, state := usedDataDir(t) // the log and the state end at entry 90
			storage, _ := mustOpen(t, dir)
			_, addresses := raft.NewInmemTransport("")
			sink, err := storage.Snapshots.Create(1, state.Index(), c.term, members("n1"), 1, addresses)
			if err != nil {
				t.Fatal(err)
			}
			_, err = state.WriteSnapshot(sink)
			if err := errors.Join(err, sink.Close(), storage.Close()); err != nil {
				t.Fatal(err)
			}
			if err := c.damage(filepath.Join(dir, "snapshots", sink.ID(), c.file)); err != nil {
				t.Fatal(err)
			}

			got, err := start(dir)
			switch {
			case c.refused && err == nil:
				t.Error("the node starts, and replays entries that were never committed")
			case c.refused && (!errors.Is(err, disk.ErrFailed) || !strings.Contains(err.Error(), "entry 90 was never committed")):
				t.Errorf("the node refuses to start for another reason: %v", err)
			case !c.refused && (err != nil || got.StateHash() != state.StateHash()):
				t.Errorf("the node does not recover its state from the log: %v", err)
			}
		})
	}
}
