package disk_test

import (
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"testing"

	"github.com/hashicorp/raft"
	"github.com/tesd/tesd/cluster/internal/disk"
	"go.etcd.io/bbolt"
)

// forEachPageSize runs a test with the page size of most machines, and with that of Apple Silicon.
func forEachPageSize(t *testing.T, test func(t *testing.T, pageSize int)) {
	t.Run("4KiB", func(t *testing.T) { test(t, 4<<10) })
	t.Run("16KiB", func(t *testing.T) { test(t, 16<<10) })
}

// emptyDataDir makes a data directory whose log has pages of the given size. bbolt takes the size
// from the machine only for a new file.
func emptyDataDir(t testing.TB, pageSize int) string {
	t.Helper()
	dir := t.TempDir()
	db, err := bbolt.Open(filepath.Join(dir, "raft.db"), 0o600, &bbolt.Options{PageSize: pageSize})
	if err != nil {
		t.Fatal(err)
	}
	if err := db.Close(); err != nil {
		t.Fatal(err)
	}
	return dir
}

// TestDataFromAnotherMachine checks that a node reads its whole state, whatever the page size of
// the machine that wrote it.
func TestDataFromAnotherMachine(t *testing.T) {
	forEachPageSize(t, func(t *testing.T, pageSize int) {
		dir, want := usedDataDirWithPages(t, pageSize)
		got, err := start(dir)
		if err != nil {
			t.Fatal(err)
		}
		if got.StateHash() != want.StateHash() {
			t.Errorf("the state at index %d differs from the one written, at index %d", got.Index(), want.Index())
		}
	})
}

// TestHealthyFiles checks that opening a healthy file never reports damage, after random writes and deletions at both
// ends of the log.
func TestHealthyFiles(t *testing.T) {
	rng := rand.New(rand.NewPCG(3, 4))
	dir := t.TempDir()
	storage, d := mustOpen(t, dir)
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	first, last := uint64(1), uint64(0)
	for round := range 60 {
		for range 1 + rng.IntN(6) {
			var entries []*raft.Log
			for range 1 + rng.IntN(40) {
				last++
				size := rng.IntN(500)
				if rng.IntN(20) == 0 {
					size = rng.IntN(300 << 10)
				}
				entries = append(entries, &raft.Log{Index: last, Term: uint64(round), Data: make([]byte, size)})
			}
			must(d.StoreLogs(entries))
		}
		if rng.IntN(3) == 0 {
			to := first + rng.Uint64N(last-first+1)
			must(storage.Log.DeleteRange(first, to))
			first = to + 1
		}
		if rng.IntN(3) == 0 && last > first {
			from := first + 1 + rng.Uint64N(last-first)
			must(storage.Log.DeleteRange(from, last))
			last = from - 1
		}
		for _, key := range []string{disk.IdentityKey, disk.DivergedKey, "CurrentTerm", "LastVoteTerm", "LastVoteCand"} {
			if rng.IntN(3) == 0 {
				must(d.Set([]byte(key), make([]byte, rng.IntN(700))))
			}
		}
		must(storage.Close())
		storage, d = mustOpen(t, dir)
	}
	must(storage.Close())
}

// TestFullPages checks that a file is not taken for damaged if a value ends exactly at the end of a page, or one byte
// before or after it.
func TestFullPages(t *testing.T) { forEachPageSize(t, testFullPages) }

func testFullPages(t *testing.T, pageSize int) {
	const head = 16 + 16 // of the page and of its element
	for pages := 1; pages <= 3; pages++ {
		for over := -1; over <= 1; over++ {
			dir := emptyDataDir(t, pageSize)
			storage, _ := mustOpen(t, dir)
			value := make([]byte, pages*pageSize+over-head-len(disk.IdentityKey))
			if err := storage.Stable.Set([]byte(disk.IdentityKey), value); err != nil {
				t.Fatal(err)
			}
			mustClose(t, storage)
			if storage, err := disk.OpenDir(dir, nil); err != nil {
				t.Errorf("%d bytes more than %d pages hold: %v", over, pages, err)
			} else {
				mustClose(t, storage)
			}
		}
	}
}

// BenchmarkStart opens a data directory and reads its whole log, as a node does when it starts.
func BenchmarkStart(b *testing.B) {
	for _, c := range []struct{ entries, size int }{{50_000, 300}, {25_000, 4 << 10}, {500, 200 << 10}} {
		dir := filepath.Join(b.TempDir(), "data")
		storage, d := mustOpen(b, dir)
		if err := d.SetUint64([]byte("CurrentTerm"), 1); err != nil {
			b.Fatal(err)
		}
		for at := 0; at < c.entries; at += 500 {
			logs := make([]*raft.Log, 500)
			for i := range logs {
				logs[i] = &raft.Log{Index: uint64(at + i + 1), Term: 1, Data: make([]byte, c.size)}
			}
			if err := d.StoreLogs(logs); err != nil {
				b.Fatal(err)
			}
		}
		mustClose(b, storage)
		b.Run(fmt.Sprintf("entries=%d/bytes=%d", c.entries, c.size), func(b *testing.B) {
			for b.Loop() {
				storage, d := mustOpen(b, dir)
				if s, err := d.Recover(true, nil); err != nil || s.Last != uint64(c.entries) {
					b.Fatal(err)
				}
				mustClose(b, storage)
			}
		})
	}
}
