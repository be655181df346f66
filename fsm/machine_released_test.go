package fsm_test

import (
	"archive/zip"
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/test/testenv"
)

// A historyTest gets a function that reads the files of one history.
type historyTest func(t *testing.T, read func(name string) []byte)

// forEachReleasedHistory runs test on the histories of the releases 8bf4fea (level 5), 7c0d1d6 (level 6),
// 927ed27 (level 7), af54249 (level 8), 9be915e3 (level 9), and 0.12.0 to 0.14.0 (levels 10 to 12).
func forEachReleasedHistory(t *testing.T, test historyTest) {
	for _, level := range []string{"level-5", "level-6", "level-7", "level-8", "level-9", "level-10", "level-11", "level-12"} {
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
// Nor is "edits_of_all_fields" of level 11, which also passes the size limit of stored edits.
// From level 10 on, [TestRecordHistories] writes the archive.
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

var record = flag.Bool("record", false, "write the histories of the highest level, until that is released")

// TestRecordHistories writes the archive of the highest level, if -record is set. Random histories
// rarely meet a special rule, so the archive also has the log of each script that reaches the level.
func TestRecordHistories(t *testing.T) {
	if !*record {
		t.Skip("needs -record")
	}
	var file bytes.Buffer
	archive := zip.NewWriter(&file)
	for seed, found := uint64(0), 0; found < 3; seed++ {
		var log []fsm.Entry
		m := fsm.New()
		seededDice(seed).runLog(m, 1000, func(s step, _ fsm.View, _ fsm.Result) { log = append(log, s.entry()) })
		if m.View().Level() == fsm.MaxLevel {
			addHistory(t, archive, fmt.Sprint(seed), log)
			found++
		}
	}
	scripts, _ := filepath.Glob("testdata/*.txt")
	for _, script := range scripts {
		s := newStage(t)
		for _, b := range readScript(t, string(readFile(t, script))) {
			for _, directive := range b.directives {
				s.run(directive)
			}
		}
		if s.machine.View().Level() == fsm.MaxLevel {
			addHistory(t, archive, strings.TrimSuffix(filepath.Base(script), ".txt"), s.log)
		}
	}
	dir := fmt.Sprint("testdata/level-", fsm.MaxLevel)
	err := errors.Join(archive.Close(), os.MkdirAll(dir, 0o755), os.WriteFile(dir+"/histories.zip", file.Bytes(), 0o644))
	if err != nil {
		t.Fatal(err)
	}
}

// addHistory applies a log, and adds the files that [forEachHistory] describes.
func addHistory(t *testing.T, archive *zip.Writer, dir string, entries []fsm.Entry) {
	var log, results []byte
	m := fsm.New()
	for _, entry := range entries {
		encoded := encodeEntry(t, entry)
		log = append(binary.AppendUvarint(log, uint64(len(encoded))), encoded...)
		text := applyText(m, throughCodec(t, entry))
		if len(entry.Commands) > 0 {
			results = fmt.Appendln(results, resultLine(m, text))
		}
	}
	var backup bytes.Buffer
	if _, err := m.View().WriteTo(&backup); err != nil {
		t.Fatal(err)
	}
	files := map[string][]byte{"log": log, "results": results, "snapshot": snapshot(t, m.View()), "backup": backup.Bytes()}
	for _, name := range slices.Sorted(maps.Keys(files)) {
		w, err := archive.Create(path.Join(dir, name))
		if err == nil {
			_, err = w.Write(files[name])
		}
		if err != nil {
			t.Fatal(err)
		}
	}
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
// Both must give the same state hash. The backup may have a lower level. Each of the two that has
// its level is restored and written as a backup, which must equal the stored one byte for byte, so
// that the release can read it.
func TestReleasedBackups(t *testing.T) {
	for _, level := range []string{"level-8", "level-9", "level-10", "level-11", "level-12"} {
		t.Run(level, func(t *testing.T) { forEachHistory(t, level, testReleasedBackup) })
	}
}

func testReleasedBackup(t *testing.T, read func(string) []byte) {
	stored := read("backup")
	want := restore(t, stored).View()
	for _, source := range []string{"backup", "snapshot"} {
		view := restore(t, read(source)).View()
		if view.StateHash() != want.StateHash() {
			t.Errorf("the %s has another state than the backup", source)
		}
		if view.Level() != want.Level() {
			continue
		}
		var backup bytes.Buffer
		if _, err := view.WriteTo(&backup); err != nil {
			t.Fatal(err)
		}
		if !bytes.Equal(backup.Bytes(), stored) {
			t.Errorf("the state of the %s gives another backup", source)
		}
	}
}
