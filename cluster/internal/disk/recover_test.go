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

// TestFallbackNeedsAKnownIndex checks that the log never replaces a damaged snapshot whose last entry
// is unknown. That snapshot may reach beyond the log.
func TestFallbackNeedsAKnownIndex(t *testing.T) {
	dir := t.TempDir()
	storage, d := mustOpen(t, dir)
	defer storage.Close()
	if err := errors.Join(d.Bootstrap(members("n1")), os.Mkdir(filepath.Join(dir, "snapshots", "renamed"), 0o700)); err != nil {
		t.Fatal(err)
	}
	_, err := d.Recover(true, nil)
	wantFailed(t, err, "cannot replace it", "renamed")
}

// diskWith returns a disk in memory with a stored term and a log.
func diskWith(t *testing.T, term uint64, log []*raft.Log) *disk.Disk {
	t.Helper()
	d := mustNew(t, newMemory().storage())
	err := d.SetUint64([]byte("CurrentTerm"), term)
	for _, entry := range log {
		err = errors.Join(err, d.StoreLog(entry))
	}
	if err != nil {
		t.Fatal(err)
	}
	return d
}

// TestTermsMustFitTheLog checks that a member does not start if its terms show that it has lost votes
// or entries, although every checksum is right.
func TestTermsMustFitTheLog(t *testing.T) {
	for name, test := range map[string]struct {
		term uint64
		log  []*raft.Log
		want string
	}{
		"a forgotten term": {term: 2, log: entries(1, 2, 3), want: "the log reaches term 3, but the stored term is 2"},
		"a forgotten log":  {term: 2, want: "the log is empty and there is no snapshot"},
		"decreasing terms": {term: 3, log: append(entries(1, 1, 3), entries(2, 2, 2)...), want: "the previous entry has term 3"},
	} {
		t.Run(name, func(t *testing.T) {
			_, err := diskWith(t, test.term, test.log).Recover(true, nil)
			wantFailed(t, err, test.want)
		})
	}
}

// TestUsedDiskIsNotNew checks that a disk with a term or an entry does not count as unused, and that
// a bootstrap leaves its term alone. The node may have voted in that term.
func TestUsedDiskIsNotNew(t *testing.T) {
	for name, test := range map[string]struct {
		term uint64
		log  []*raft.Log
	}{
		"only a term":   {term: 2},
		"only an entry": {log: entries(1, 1, 1)},
	} {
		t.Run(name, func(t *testing.T) {
			d := diskWith(t, test.term, test.log)
			wantFailed(t, d.CheckUnused(), "it was used")
			if err := d.Bootstrap(members("n1")); err != nil {
				t.Fatal(err)
			}
			if got, err := d.GetUint64([]byte("CurrentTerm")); err != nil || got != test.term {
				t.Errorf("after a bootstrap, the term is %d (%v), want %d", got, err, test.term)
			}
		})
	}
}
