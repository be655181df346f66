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
	"github.com/tesd/tesd/internal/test/testenv"
)

// A historyTest gets a function that reads the files of one history.
type historyTest func(t *testing.T, read func(name string) []byte)

// forEachReleasedHistory runs test on the histories of the releases 8bf4fea (level 5), 7c0d1d6 (level 6),
// 927ed27 (level 7), af54249 (level 8) and 9be915e3 (level 9).
func forEachReleasedHistory(t *testing.T, test historyTest) {
	for _, level := range []string{"level-5", "level-6", "level-7", "level-8", "level-9"} {
		t.Run(level, func(t *testing.T) { forEachHistory(t, level, test) })
	}
}

// forEachHistory runs test on the histories that a release wrote, which never change. Each directory of the archive is
// one random history that passes through the feature levels up to that of the release, with or without history-keep:
//
//	log       the encoded entries, each prefixed with its length
//	results   a line for each entry with commands, see resultLine
//	snapshot  the final state, with open reservations, tokens, dependencies and rotated keys
//	backup    the same state as a backup; from level 8 on
//
// The history "kept" of level 9 is not random, because random ones rarely revert a pinned or recorded version with Reuse.
func forEachHistory(t *testing.T, level string, test historyTest) {
	archive, err := zip.OpenReader(path.Join("testdata", level, "histories.zip"))
	if err != nil {
		t.Fatal(err)
	}
	defer archive.Close()
	dirs, err := fs.ReadDir(archive, ".")
	if err != nil || len(dirs) == 0 {
		t.Fatalf("found %d histories: %v", len(dirs), err)
	}
	for _, dir := range testenv.Sample(dirs[:1], dirs) {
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

// TestReleasedLogs checks that the logs of each release still give the recorded results and states, and are encoded to
// the same bytes.
func TestReleasedLogs(t *testing.T) {
	forEachReleasedHistory(t, func(t *testing.T, read func(string) []byte) {
		for _, restartEvery := range []uint64{1 << 30, 397} { // never, and now and then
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
			if err := fsm.CheckInvariants(m); err != nil {
				t.Error(err)
			}
			if restore(t, read("snapshot")).StateHash() != m.StateHash() {
				t.Error("the log and the snapshot have different states")
			}
		}
	})
}

// TestReleasedSnapshots checks that a node that has not reached a higher level writes snapshots in
// the released format.
func TestReleasedSnapshots(t *testing.T) {
	forEachReleasedHistory(t, func(t *testing.T, read func(string) []byte) {
		stored := read("snapshot")
		if !bytes.Equal(snapshot(t, restore(t, stored).View()), stored) {
			t.Error("the snapshot is written differently")
		}
	})
}

// TestReleasedBackups checks that a released backup is read completely, and that the same state still gives the same backup.
//
// A case is a directory in testdata/LEVEL/histories.zip, with a backup and a snapshot that an earlier release wrote of one state.
// Each of the two is restored and written as a backup, which must equal the stored one byte for byte.
func TestReleasedBackups(t *testing.T) {
	for _, level := range []string{"level-8", "level-9"} {
		t.Run(level, func(t *testing.T) { forEachHistory(t, level, testReleasedBackup) })
	}
}

func testReleasedBackup(t *testing.T, read func(string) []byte) {
	stored := read("backup")
	for _, source := range []string{"backup", "snapshot"} {
		var backup bytes.Buffer
		if _, err := restore(t, read(source)).View().WriteTo(&backup); err != nil {
			t.Fatal(err)
		}
		if !bytes.Equal(backup.Bytes(), stored) {
			t.Errorf("the state of the %s gives another backup", source)
		}
	}
}
