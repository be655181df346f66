package disk_test

import (
	"bytes"
	"runtime"
	"testing"

	"github.com/hashicorp/raft"
	"github.com/tesd/tesd/cluster/internal/disk"
)

// TestLargeEntryIsCopiedOnce checks that reading an entry of 8 MiB allocates at most twice its size, also after a
// restart.
func TestLargeEntryIsCopiedOnce(t *testing.T) {
	const size = 8 << 20
	store := func(d *disk.Disk, data []byte) {
		t.Helper()
		if err := d.StoreLog(&raft.Log{Index: 1, Term: 1, Data: data}); err != nil {
			t.Fatal(err)
		}
	}
	read := func(d *disk.Disk, when string, want []byte) {
		t.Helper()
		var entry raft.Log
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		err := d.GetLog(1, &entry)
		runtime.ReadMemStats(&after)
		if err != nil || !bytes.Equal(entry.Data, want) {
			t.Fatalf("%s: read %d bytes and %v, want the %d bytes that were stored", when, len(entry.Data), err, len(want))
		}
		if allocated := after.TotalAlloc - before.TotalAlloc; allocated > 2*size {
			t.Errorf("%s: reading %d bytes allocated %d", when, len(want), allocated)
		}
	}
	dir := t.TempDir()
	large := bytes.Repeat([]byte{1}, size)
	storage, d := mustOpen(t, dir)
	store(d, large)
	read(d, "after the write", large)
	mustClose(t, storage)

	storage, d = mustOpen(t, dir)
	defer mustClose(t, storage)
	read(d, "after a restart", large)

	// A small entry that replaces the large one is read correctly.
	for _, small := range [][]byte{nil, {}, {2}} {
		store(d, small)
		read(d, "with an outdated size", small)
	}
}
