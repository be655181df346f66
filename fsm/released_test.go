package fsm_test

import (
	"archive/zip"
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"io/fs"
	"path"
	"strings"
	"testing"

	"github.com/tesd/tesd/fsm"
)

// level5Histories was written by release 8bf4fea and never changes. Each directory is one random
// history that passes through the feature levels up to 5, with or without history-keep:
//
//	log       the encoded entries, each prefixed with its length
//	results   a line for each entry with commands, see resultLine
//	snapshot  the final state, with open reservations, tokens, dependencies and rotated keys
const level5Histories = "testdata/level-5/histories.zip"

// forEachLevel5History runs test with a function that reads the files of one history.
func forEachLevel5History(t *testing.T, test func(t *testing.T, read func(name string) []byte)) {
	archive, err := zip.OpenReader(level5Histories)
	if err != nil {
		t.Fatal(err)
	}
	defer archive.Close()
	dirs, err := fs.ReadDir(archive, ".")
	if err != nil || len(dirs) == 0 {
		t.Fatalf("found %d histories: %v", len(dirs), err)
	}
	for _, dir := range dirs {
		t.Run(dir.Name(), func(t *testing.T) {
			test(t, func(name string) []byte {
				b, err := fs.ReadFile(archive, path.Join(dir.Name(), name))
				if err != nil {
					t.Fatal(err)
				}
				return b
			})
		})
	}
}

// resultLine has the index of the last entry, a hash of its results, and the state hash.
func resultLine(m *fsm.Machine, results string) string {
	sum, state := sha256.Sum256([]byte(results)), m.StateHash()
	return fmt.Sprintf("%d results %x state %x", m.View().Index(), sum[:3], state[:3])
}

// TestLevel5Logs replays the logs, with and without restarts, and encodes each entry again.
func TestLevel5Logs(t *testing.T) {
	forEachLevel5History(t, func(t *testing.T, read func(string) []byte) {
		for _, restartEvery := range []uint64{1 << 30, 397} {
			m, want := fsm.New(), strings.Split(string(read("results")), "\n")
			for log := read("log"); len(log) > 0; {
				size, n := binary.Uvarint(log)
				stored := log[n : n+int(size)]
				log = log[n+int(size):]
				entry, err := fsm.DecodeEntry(stored)
				if err != nil {
					t.Fatal(err)
				}
				if !bytes.Equal(encodeEntry(t, entry), stored) {
					t.Fatalf("%+v is encoded differently", entry)
				}
				results := applyText(m, entry)
				if m.View().Index()%restartEvery == 0 {
					m = restore(t, snapshot(t, m.View()))
				}
				if len(entry.Commands) == 0 {
					continue
				}
				if got := resultLine(m, results); got != want[0] {
					t.Fatalf("at level %d got %s, want %s\n%+v\n%s", m.View().Level(), got, want[0], entry, results)
				}
				want = want[1:]
			}
			if restore(t, read("snapshot")).StateHash() != m.StateHash() {
				t.Error("the log and the snapshot have different states")
			}
		}
	})
}

// TestLevel5Snapshots checks that a node that has not reached a higher level writes snapshots in
// the released format.
func TestLevel5Snapshots(t *testing.T) {
	forEachLevel5History(t, func(t *testing.T, read func(string) []byte) {
		stored := read("snapshot")
		if !bytes.Equal(snapshot(t, restore(t, stored).View()), stored) {
			t.Error("the snapshot is written differently")
		}
	})
}
