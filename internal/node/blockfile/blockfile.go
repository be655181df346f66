// Package blockfile keeps immutable blocks of bytes in a file, for the lifetime of one process.
//
// The file has nothing but the bytes of the blocks. Their places and checksums stay in memory, so no content of the file,
// whether damaged, old or foreign, can pass for a block. For the same reason, the file is useless to a later process, and is
// never synced.
//
//	| block | block |  free  | block | free | block |
//	0                                               end
package blockfile

import (
	"cmp"
	"errors"
	"fmt"
	"hash/crc32"
	"os"
	"runtime"
	"slices"
	"sync"
)

// A File holds blocks. It is safe for concurrent use. It is closed when it and all its blocks are unreachable.
type File struct {
	path string

	mu      sync.Mutex
	file    *os.File // nil until the first Put
	removed bool     // no more blocks are taken

	// Each byte below end belongs either to one block or to one extent of free. Those are sorted, and touch neither each
	// other nor end.
	end  int64
	free []extent
}

// An extent is the range of bytes from start up to, but not including, end.
type extent struct{ start, end int64 }

// A Block is a block in a [File]. Its space is freed after it has become unreachable.
type Block struct {
	file *os.File
	at   extent
	sum  uint32
}

// New returns an empty File, and removes what an earlier process left at the path. The caller must have made sure
// that no other process uses the path. The first Put creates the file.
func New(path string) *File {
	os.Remove(path) // if this fails, so does Put
	return &File{path: path}
}

// Put writes a block. After an error, the other blocks are intact, and a later Put may succeed.
func (f *File) Put(data []byte) (*Block, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.removed {
		return nil, os.ErrClosed
	}
	if f.file == nil {
		file, err := os.OpenFile(f.path, os.O_RDWR|os.O_CREATE|os.O_EXCL, 0o600)
		if err != nil {
			return nil, err
		}
		f.file = file
	}
	at := f.allocate(int64(len(data)))
	if _, err := f.file.WriteAt(data, at.start); err != nil {
		f.release(at)
		return nil, err
	}
	b := &Block{file: f.file, at: at, sum: checksum(data)}
	runtime.AddCleanup(b, f.reclaim, at)
	return b, nil
}

// Read returns the bytes of the block, after checking them.
func (b *Block) Read() ([]byte, error) {
	defer runtime.KeepAlive(b) // or another block could take its place during the read
	data := make([]byte, b.at.end-b.at.start)
	_, err := b.file.ReadAt(data, b.at.start)
	if err == nil && checksum(data) != b.sum {
		err = errors.New("the checksum does not match")
	}
	if err != nil {
		return nil, fmt.Errorf("%s: the block at offset %d: %w", b.file.Name(), b.at.start, err)
	}
	return data, nil
}

// Remove deletes the file from its directory, and makes Put fail. The blocks stay readable, because the file stays open.
func (f *File) Remove() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.removed = true
	os.Remove(f.path) // New tries again
}

// allocate takes the first free space that is large enough, so that the end of the file tends to become free.
func (f *File) allocate(size int64) extent {
	i := slices.IndexFunc(f.free, func(e extent) bool { return e.end-e.start >= size })
	if i < 0 {
		f.end += size
		return extent{f.end - size, f.end}
	}
	taken := extent{f.free[i].start, f.free[i].start + size}
	f.free[i].start = taken.end
	if f.free[i].start == f.free[i].end {
		f.free = slices.Delete(f.free, i, i+1)
	}
	return taken
}

// reclaim frees the space of a block that has become unreachable.
func (f *File) reclaim(e extent) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if !f.removed {
		f.release(e)
	}
}

// release joins an extent with its free neighbors, and returns their space to the file system. If that fails, later blocks
// still reuse the space.
func (f *File) release(e extent) {
	i, _ := slices.BinarySearchFunc(f.free, e.start, func(free extent, start int64) int { return cmp.Compare(free.start, start) })
	if i < len(f.free) && f.free[i].start == e.end {
		e.end = f.free[i].end
		f.free = slices.Delete(f.free, i, i+1)
	}
	if i > 0 && f.free[i-1].end == e.start {
		i--
		e.start = f.free[i].start
		f.free = slices.Delete(f.free, i, i+1)
	}
	if e.end == f.end {
		f.end = e.start
		f.file.Truncate(f.end)
		return
	}
	f.free = slices.Insert(f.free, i, e)
	punchHole(f.file, e)
}

func checksum(data []byte) uint32 { return crc32.Checksum(data, crc32.MakeTable(crc32.Castagnoli)) }
