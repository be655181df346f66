package disk_test

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/tesd/tesd/cluster/internal/disk"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/test/testenv"
)

// duplicate copies a data directory.
func duplicate(t *testing.T, dir string) string {
	t.Helper()
	to := filepath.Join(t.TempDir(), "data")
	if err := os.CopyFS(to, os.DirFS(dir)); err != nil {
		t.Fatal(err)
	}
	return to
}

// flip changes a bit in the middle of a file.
func flip(path string) error {
	raw, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	raw[len(raw)/2] ^= 16
	return os.WriteFile(path, raw, 0o600)
}

// refusesOrRecovers starts with a copy of dir in which a file has other content. It reports whether that is
// refused. If not, the whole state must be there.
func refusesOrRecovers(t *testing.T, dir, file string, content []byte, what string, want fsm.View) bool {
	t.Helper()
	harmed := duplicate(t, dir)
	defer os.RemoveAll(harmed)
	if err := os.WriteFile(filepath.Join(harmed, file), content, 0o600); err != nil {
		t.Fatal(err)
	}
	switch got, err := start(harmed); {
	case err == nil && got.StateHash() != want.StateHash():
		t.Errorf("%s, %s: the state is another one, at index %d instead of %d", file, what, got.Index(), want.Index())
	case err != nil && !errors.Is(err, disk.ErrFailed):
		t.Errorf("%s, %s: refused with %v", file, what, err)
	case err != nil:
		return true
	}
	return false
}

// TestDamagedFiles changes a byte in a file of each kind, or truncates the file. The node starts with
// the whole state or not at all.
func TestDamagedFiles(t *testing.T) {
	dir, want := usedDataDir(t)
	if got, err := start(dir); err != nil || got.StateHash() != want.StateHash() {
		t.Fatalf("without damage: %v", err)
	}
	rng := rand.New(rand.NewPCG(1, 2))
	for pattern, tries := range map[string]int{"raft.db": 60, "snapshots/*/state.bin": 12, "snapshots/*/meta.json": 24} {
		files, err := filepath.Glob(filepath.Join(dir, pattern))
		if err != nil {
			t.Fatal(err)
		}
		refused := 0
		for range tries {
			path := files[rng.IntN(len(files))]
			raw, err := os.ReadFile(path)
			if err != nil {
				t.Fatal(err)
			}
			at, mask := rng.IntN(len(raw)), byte(1+rng.IntN(255))
			what := fmt.Sprintf("byte %d changed by %02x", at, mask)
			if rng.IntN(8) == 0 {
				raw, what = raw[:at], fmt.Sprintf("cut at %d", at)
			} else {
				raw[at] ^= mask
			}
			if refusesOrRecovers(t, dir, strings.TrimPrefix(path, dir), raw, what, want) {
				refused++
			}
		}
		t.Logf("%s: %d of %d were refused", pattern, refused, tries)
	}
}

// TestDamagedPages checks that a node refuses to start if a number by which bbolt finds its pages is damaged. Otherwise,
// bbolt would leave out entries, return to an earlier write, or end the process. Damage to an element may pass if the state
// stays intact.
func TestDamagedPages(t *testing.T) {
	testenv.SkipUnlessWide(t)
	forEachPageSize(t, testDamagedPages)
}

func testDamagedPages(t *testing.T, pageSize int) {
	dir, want := usedDataDirWithPages(t, pageSize)
	path := filepath.Join(dir, "raft.db")
	raw, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	tree, err := disk.TreePages(path)
	if err != nil || len(tree) < 3 {
		t.Fatalf("the pages of the tree: %v, %v", tree, err)
	}
	const mustRefuse, mayStart = true, false
	harm := func(at int64, mask byte, wantRefusal bool) {
		content := bytes.Clone(raw)
		content[at] ^= mask
		what := fmt.Sprintf("byte %d changed by %02x", at, mask)
		if !refusesOrRecovers(t, dir, "raft.db", content, what, want) && wantRefusal {
			t.Errorf("%s: nothing noticed it", what)
		}
	}
	for _, meta := range []int64{0, int64(pageSize)} {
		for _, at := range []int64{16, 20, 24, 32, 56, 64, 72} { // magic, version, page size, root, end, transaction, checksum
			harm(meta+at, 1, mustRefuse)
		}
	}
	for _, page := range tree {
		for at := range int64(16) { // number, flags, count, overflow
			harm(page+at, 1, mustRefuse)
			harm(page+at, 128, mustRefuse)
		}
		for _, at := range []int64{16, 20, 24, 28} { // of the first element
			harm(page+at, 2, mayStart)
		}
	}
}

// TestDamagedSnapshot damages the newest snapshot. The node starts with the older one and the log, and
// moves the damaged one aside. If it cannot move it, or if both are damaged, it does not start.
func TestDamagedSnapshot(t *testing.T) {
	dir, want := usedDataDir(t) // the log ends at entry 90, and the snapshots are at 20 and 50
	snapshots, err := filepath.Glob(filepath.Join(dir, "snapshots", "*"))
	if err != nil || len(snapshots) != 2 {
		t.Fatalf("snapshots: %v, %v", snapshots, err)
	}
	newest := filepath.Base(slices.Max(snapshots))
	for name, c := range map[string]struct {
		file string
		harm func(path string) error
	}{
		"flipped":     {"state.bin", flip},
		"truncated":   {"state.bin", func(path string) error { return os.Truncate(path, 100) }},
		"empty":       {"state.bin", func(path string) error { return os.Truncate(path, 0) }},
		"no metadata": {"meta.json", os.Remove},
		"seemingly newer": {"state.bin", func(path string) error {
			raw, err := os.ReadFile(path)
			return errors.Join(err, os.WriteFile(path, bytes.Replace(raw, []byte("tesd snapshot 3"), []byte("tesd snapshot 7"), 1), 0o600))
		}},
		"other metadata": {"meta.json", func(path string) error {
			raw, err := os.ReadFile(path)
			return errors.Join(err, os.WriteFile(path, bytes.Replace(raw, []byte(`"Term":`), []byte(`"Term":1`), 1), 0o600))
		}},
	} {
		t.Run(name, func(t *testing.T) {
			dir := duplicate(t, dir)
			if err := c.harm(filepath.Join(dir, "snapshots", newest, c.file)); err != nil {
				t.Fatal(err)
			}
			storage, d := mustOpen(t, dir)
			defer storage.Close()
			s, err := d.Recover(true, nil)
			if err != nil || s.Snapshot != 20 || s.Last != 90 || s.Size < 100 || s.Damage == nil || !strings.Contains(s.Damage.Error(), newest) {
				t.Fatalf("the node starts with %+v, %v", s, err)
			}
			if state, err := disk.SalvageFrom(storage); err != nil || state.StateHash() != want.StateHash() {
				t.Errorf("the state is another one: %v", err)
			}
			if _, err := os.Stat(filepath.Join(dir, "damaged-snapshots", newest)); err != nil {
				t.Error(err)
			}
		})
	}
	t.Run("not moved aside", func(t *testing.T) {
		dir := duplicate(t, dir)
		aside := filepath.Join(dir, "damaged-snapshots")
		if err := errors.Join(flip(filepath.Join(dir, "snapshots", newest, "state.bin")), os.WriteFile(aside, nil, 0o600)); err != nil {
			t.Fatal(err)
		}
		_, err := start(dir)
		wantFailed(t, err, aside)
	})
	t.Run("both", func(t *testing.T) {
		dir := duplicate(t, dir)
		for _, s := range snapshots {
			if err := flip(filepath.Join(dir, "snapshots", filepath.Base(s), "state.bin")); err != nil {
				t.Fatal(err)
			}
		}
		_, err := start(dir)
		wantFailed(t, err, filepath.Base(snapshots[0]), filepath.Base(snapshots[1]))
	})
}

// TestMissingFiles checks that a node refuses to start without its log, or without the snapshots that its compacted log
// needs. An unfinished snapshot, as a crash leaves it, is simply removed.
func TestMissingFiles(t *testing.T) {
	dir, want := usedDataDir(t)
	for want, harm := range map[string]func(dir string) error{
		"no log":                  func(dir string) error { return os.Remove(filepath.Join(dir, "raft.db")) },
		"but no log":              func(dir string) error { return os.Truncate(filepath.Join(dir, "raft.db"), 0) },
		"the log begins at entry": func(dir string) error { return os.RemoveAll(filepath.Join(dir, "snapshots")) },
	} {
		harmed := duplicate(t, dir)
		if err := harm(harmed); err != nil {
			t.Fatal(err)
		}
		_, err := start(harmed)
		wantFailed(t, err, want)
	}
	left := filepath.Join(dir, "snapshots", "1-300-1700000000000.tmp")
	if err := os.Mkdir(left, 0o700); err != nil {
		t.Fatal(err)
	}
	if state, err := start(dir); err != nil || state.StateHash() != want.StateHash() {
		t.Errorf("with an unfinished snapshot: %v", err)
	}
	if _, err := os.Stat(left); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("the unfinished snapshot is still there: %v", err)
	}
}
