package blockfile

import (
	"errors"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/tesd/tesd/internal/test/testenv"
)

// TestFullDisk fills a small file system. A block that does not fit must leave nothing behind, and the space of a block in
// the middle of the file must return to the file system.
func TestFullDisk(t *testing.T) {
	const size = 256 << 10
	dir := t.TempDir()
	if err := syscall.Mount("tmpfs", dir, "tmpfs", 0, "size=900k"); err != nil {
		testenv.MissingPrivilege(t, err)
	}
	defer syscall.Unmount(dir, syscall.MNT_DETACH)
	freeSpace := func() int64 {
		var stat syscall.Statfs_t
		if err := syscall.Statfs(dir, &stat); err != nil {
			t.Fatal(err)
		}
		return int64(stat.Bavail) * int64(stat.Bsize)
	}

	f := New(filepath.Join(dir, "blocks"))
	// Three blocks of 256 KiB fit into the 900 KiB, but a fourth does not.
	all := []kept{put(t, f, size, 'a'), put(t, f, size, 'b'), put(t, f, size, 'c')}
	before := freeSpace()
	if _, err := f.Put(make([]byte, size)); !errors.Is(err, syscall.ENOSPC) || freeSpace() != before {
		t.Errorf("a fourth block returns %v, and changes the free space by %d bytes", err, freeSpace()-before)
	}
	// Drop the middle block. Its space is freed once the garbage collector finds it unreachable.
	all[1] = put(t, f, 1, 'd')
	awaitFreeingAllBut(t, f, all)
	if gained := freeSpace() - before; gained < size/2 {
		t.Errorf("dropping a block of %d bytes has freed %d", size, gained)
	}
	for _, k := range append(all, put(t, f, size, 'e')) {
		k.check(t)
	}
}
