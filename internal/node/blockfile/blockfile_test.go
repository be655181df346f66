package blockfile

import (
	"bytes"
	"errors"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"
)

func newFile(t *testing.T) *File {
	if runtime.GOOS == "windows" {
		t.Skip("an open file cannot be removed")
	}
	return New(filepath.Join(t.TempDir(), "blocks"))
}

// A kept is a block with the bytes that it must have.
type kept struct {
	*Block
	want []byte
}

func put(t *testing.T, f *File, size int, fill byte) kept {
	t.Helper()
	data := bytes.Repeat([]byte{fill}, size)
	b, err := f.Put(data)
	if err != nil {
		t.Fatal(err)
	}
	return kept{b, data}
}

func (k kept) check(t *testing.T) {
	t.Helper()
	if got, err := k.Read(); err != nil || !bytes.Equal(got, k.want) {
		t.Fatalf("the block at %v has other bytes: %v", k.at, err)
	}
}

// awaitFreeingAllBut waits until the blocks that are still reachable take all the space that is in use.
func awaitFreeingAllBut(t *testing.T, f *File, reachable []kept) {
	t.Helper()
	var want int64
	for _, k := range reachable {
		want += int64(len(k.want))
	}
	for end := time.Now().Add(20 * time.Second); ; runtime.GC() {
		f.mu.Lock()
		used := f.end
		for _, e := range f.free {
			used -= e.end - e.start
		}
		f.mu.Unlock()
		if used == want {
			return
		}
		if time.Now().After(end) {
			t.Fatalf("%d bytes are in use, want %d", used, want)
		}
	}
}

func sizeOf(t *testing.T, f *File) int64 {
	t.Helper()
	info, err := os.Stat(f.path)
	if err != nil {
		t.Fatal(err)
	}
	return info.Size()
}

// TestSpaceIsReused checks that the file stays as small as its live blocks need while 1,000 come and go, of which at
// most 75 are live at once.
func TestSpaceIsReused(t *testing.T) {
	f, random := newFile(t), rand.New(rand.NewPCG(1, 2))
	const largest = 10_000
	var all []kept
	for range 40 {
		for range 25 {
			all = append(all, put(t, f, 1+random.IntN(largest), byte(1+random.IntN(255))))
		}
		for len(all) > 50 {
			i := random.IntN(len(all))
			all = slices.Delete(all, i, i+1)
		}
		awaitFreeingAllBut(t, f, all)
		for _, k := range all {
			k.check(t)
		}
	}
	if size := sizeOf(t, f); size > 75*largest {
		t.Errorf("the file has grown to %d bytes", size)
	}

	// Without blocks, the file shrinks to nothing.
	clear(all)
	awaitFreeingAllBut(t, f, nil)
	if size := sizeOf(t, f); size != 0 {
		t.Errorf("the file has %d bytes without any block", size)
	}
}

// TestDamageIsFound checks that reading the second block of "aaaabbbb" fails, and names the file, if the file has other
// content.
func TestDamageIsFound(t *testing.T) {
	for name, c := range map[string]struct {
		content []byte
		want    string
	}{
		"a changed bit":  {[]byte("aaaabbcb"), "the block at offset 4: the checksum does not match"},
		"swapped blocks": {[]byte("bbbbaaaa"), "the checksum does not match"},
		"zeros":          {make([]byte, 8), "the checksum does not match"},
		"a cut":          {[]byte("aaaabb"), "EOF"},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFile(t)
			first, second := put(t, f, 4, 'a'), put(t, f, 4, 'b')
			if err := os.WriteFile(f.path, c.content, 0); err != nil {
				t.Fatal(err)
			}
			if data, err := second.Read(); err == nil || !strings.Contains(err.Error(), c.want) || !strings.Contains(err.Error(), f.path) {
				t.Errorf("%q, %v", data, err)
			}
			runtime.KeepAlive(first)
		})
	}
}

// TestBlocksOutliveThePath checks that blocks stay readable after their file has lost its path: because somebody has deleted it,
// because a new File has taken the path, or through Remove. After Remove, the file accepts no more blocks.
func TestBlocksOutliveThePath(t *testing.T) {
	f := newFile(t)
	first := put(t, f, 100, 'a')
	if err := os.Remove(f.path); err != nil {
		t.Fatal(err)
	}
	second := put(t, f, 100, 'b')

	successor := New(f.path)
	third := put(t, successor, 100, 'c')
	fourth := put(t, New(f.path), 100, 'd')
	successor.Remove()
	for _, k := range []kept{first, second, third, fourth} {
		k.check(t)
	}
	if _, err := os.Stat(f.path); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("the file is still there: %v", err)
	}
	if _, err := successor.Put([]byte("e")); err == nil {
		t.Error("a removed file takes a block")
	}
}
