package disk_test

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
)

// FuzzDataDirectory overwrites a part of a file in a data directory. The node starts with the whole state or not at all.
func FuzzDataDirectory(f *testing.F) {
	dir, want := usedDataDir(f)
	snapshots, err := filepath.Glob(filepath.Join(dir, "snapshots", "*", "*"))
	if err != nil {
		f.Fatal(err)
	}
	files := append([]string{filepath.Join(dir, "raft.db")}, snapshots...)
	for file := range uint8(len(files)) {
		f.Add(file, uint8(0), uint16(20), []byte("damage"))
	}
	for page := range uint8(12) { // the flags, the count and the overflow of a page, and its first element
		f.Add(uint8(0), page, uint16(8), []byte{1, 0, 0xff, 0xff, 1})
		f.Add(uint8(0), page, uint16(16), []byte{0xff, 0xff, 0xff, 0x7f})
	}
	f.Fuzz(func(t *testing.T, file, page uint8, offset uint16, patch []byte) {
		path := files[int(file)%len(files)]
		content, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		at := (int(page)*os.Getpagesize() + int(offset)) % len(content)
		copy(content[at:], patch)
		name, err := filepath.Rel(dir, path)
		if err != nil {
			t.Fatal(err)
		}
		refusesOrRecovers(t, dir, name, content, fmt.Sprintf("%x at %d", patch, at), want)
	})
}
