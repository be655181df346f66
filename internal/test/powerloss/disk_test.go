package powerloss_test

import (
	"bytes"
	"errors"
	"io/fs"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"syscall"
	"testing"

	"github.com/tesd/tesd/internal/test/powerloss"
	"github.com/tesd/tesd/internal/test/testenv"
)

// Whether only the chosen operation of a disk fails, or all later ones of its kind too.
const once, fromThenOn = false, true

// Whether a write is followed by a sync of its file.
const synced, unsynced = true, false

// disk is a disk that ends with the test.
type disk struct {
	*powerloss.Disk
	t   *testing.T
	dir string
}

func newDisk(t *testing.T) *disk {
	t.Helper()
	dir := t.TempDir()
	d, err := powerloss.New(dir)
	if errors.Is(err, powerloss.ErrUnavailable) {
		testenv.MissingPrivilege(t, err)
	} else if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := d.Close(); err != nil {
			t.Error(err)
		}
	})
	return &disk{d, t, dir}
}

func (d *disk) path(name string) string { return filepath.Join(d.dir, name) }

func (d *disk) must(err error) {
	d.t.Helper()
	if err != nil {
		d.t.Fatal(err)
	}
}

// write writes a file, and syncs it if asked to.
func (d *disk) write(name string, content []byte, sync bool) {
	d.t.Helper()
	f, err := os.Create(d.path(name))
	d.must(err)
	_, err = f.Write(content)
	if sync {
		err = errors.Join(err, f.Sync())
	}
	d.must(errors.Join(err, f.Close()))
}

// syncDir makes the names in a directory durable.
func (d *disk) syncDir(dir string) {
	d.t.Helper()
	f, err := os.Open(d.path(dir))
	d.must(err)
	d.must(errors.Join(f.Sync(), f.Close()))
}

func (d *disk) losePower(rng *rand.Rand) powerloss.Loss {
	d.t.Helper()
	loss, err := d.Lose(rng)
	d.must(err)
	return loss
}

// wantContent fails the test unless a file has this content; nil if the file must not exist.
func (d *disk) wantContent(name string, want []byte) {
	d.t.Helper()
	got, err := os.ReadFile(d.path(name))
	if want == nil && errors.Is(err, fs.ErrNotExist) {
		return
	}
	if err != nil || want == nil || !bytes.Equal(got, want) {
		d.t.Errorf("%s has %d bytes (%.20q), want %d (%.20q): %v", name, len(got), got, len(want), want, err)
	}
}

// TestUnsyncedContentIsLost checks that a simulated power loss keeps what was synced, and discards what was written
// afterward.
func TestUnsyncedContentIsLost(t *testing.T) {
	d := newDisk(t)
	old, young := bytes.Repeat([]byte("old"), 5000), bytes.Repeat([]byte("new"), 6000)
	d.write("file", old, synced)
	d.syncDir(".")
	if loss := d.losePower(nil); loss.Any() {
		t.Errorf("all was synced: %v", loss)
	}

	// Overwrite the file without a sync.
	d.write("file", young, unsynced)
	d.wantContent("file", young)

	// The loss counts each sector of 512 bytes, and the file's new size.
	if loss := d.losePower(nil); loss.Lost != (len(young)+511)/512+1 {
		t.Error(loss)
	}
	d.wantContent("file", old)
}

// TestUnsyncedNamesAreLost checks that a synced file survives a power loss only if each directory on its path was synced after it
// gained the next name. kept/other was created after the sync of kept, and lost after that of the root.
func TestUnsyncedNamesAreLost(t *testing.T) {
	d := newDisk(t)
	d.must(os.Mkdir(d.path("kept"), 0o700))
	d.syncDir(".")
	d.must(os.Mkdir(d.path("lost"), 0o700))
	d.write("kept/file", []byte("a"), synced)
	d.syncDir("kept")
	d.write("lost/file", []byte("b"), synced)
	d.syncDir("lost")
	d.write("kept/other", []byte("c"), synced)
	d.losePower(nil)
	d.wantContent("kept/file", []byte("a"))
	d.wantContent("kept/other", nil)
	d.wantContent("lost/file", nil)
}

// TestRenamesAreAtomic checks that a power loss keeps or undoes an unsynced rename as a whole, so the file is in exactly one of
// the two directories. Both outcomes must occur in 30 random losses.
func TestRenamesAreAtomic(t *testing.T) {
	d := newDisk(t)
	d.must(errors.Join(os.Mkdir(d.path("a"), 0o700), os.Mkdir(d.path("b"), 0o700)))
	d.write("b/1", []byte("x"), synced)
	d.syncDir("b")
	d.syncDir(".")
	rng := rand.New(rand.NewPCG(1, 1))
	in := map[string]int{}
	for range 30 {
		d.must(os.Rename(d.path("b/1"), d.path("a/0")))
		d.losePower(rng)
		a, errA := os.ReadFile(d.path("a/0"))
		b, errB := os.ReadFile(d.path("b/1"))
		if string(a)+string(b) != "x" {
			t.Fatalf("%v, %v", errA, errB)
		}
		in[string(a)+"-"+string(b)]++
		if errB != nil {
			d.must(os.Rename(d.path("a/0"), d.path("b/1")))
		}
		d.syncDir("a") // which makes both ends of the rename durable
	}
	if in["x-"] == 0 || in["-x"] == 0 {
		t.Errorf("the file was always in the same directory: %v", in)
	}
}

// TestSectorsAreWhole checks that a power loss can leave a file with a mix of old and new sectors of 512 bytes, but never splits a
// sector. The reported loss must match the file.
func TestSectorsAreWhole(t *testing.T) {
	d := newDisk(t)
	const size = 64 << 10
	rng := rand.New(rand.NewPCG(2, 2))
	torn := 0
	for range 10 {
		d.write("file", bytes.Repeat([]byte{'o'}, size), synced)
		d.syncDir(".")
		f, err := os.OpenFile(d.path("file"), os.O_WRONLY, 0)
		d.must(err)
		_, err = f.Write(bytes.Repeat([]byte{'n'}, size))
		d.must(errors.Join(err, f.Close()))
		loss := d.losePower(rng)
		got, err := os.ReadFile(d.path("file"))
		d.must(err)
		kept := 0
		for sector := range slices.Chunk(got, 512) {
			if n := bytes.Count(sector, []byte{'n'}); n == 512 {
				kept++
			} else if n != 0 {
				t.Fatalf("%d bytes of a sector were written", n)
			}
		}
		if kept != loss.Kept || loss.Kept+loss.Lost != size/512 {
			t.Errorf("%d sectors are new: %v", kept, loss)
		}
		if loss.Kept > 0 && loss.Lost > 0 {
			torn++
		}
	}
	if torn == 0 {
		t.Error("no file was torn")
	}
}

// TestPowerIsLostAtASync checks that Live lets a process finish three syncs, and kills it in the fourth. That is the sync of
// "new", so the file keeps "old", and "late" is never printed.
func TestPowerIsLostAtASync(t *testing.T) {
	d := newDisk(t)
	cmd := exec.Command("sh", "-c", `cd "$0"; echo old > file; sync file; sync .; echo ready; sync .; echo new > file; sync file; echo late`, d.dir)
	var said []string
	err := d.Live(cmd, 3, func(line string) { said = append(said, line) })
	if err == nil || !slices.Equal(said, []string{"ready"}) {
		t.Errorf("it said %q and ended with %v", said, err)
	}
	if loss := d.losePower(nil); !loss.Any() {
		t.Error("nothing was lost")
	}
	d.wantContent("file", []byte("old\n"))
}

// TestNthOperationFails checks that Fail makes the chosen operation fail, and that a failed operation changes nothing.
func TestNthOperationFails(t *testing.T) {
	d := newDisk(t)
	f, err := os.Create(d.path("file"))
	d.must(err)
	write := func(text string) error { _, err := f.WriteString(text); return err }
	fails := func(err error, want syscall.Errno) {
		t.Helper()
		if !errors.Is(err, want) || d.Failed() != "/file" {
			t.Errorf("%q failed with %v, want %v", d.Failed(), err, want)
		}
	}

	// Only the second write fails.
	d.Fail(powerloss.Write, 2, syscall.ENOSPC, once)
	d.must(write("a"))
	fails(write("b"), syscall.ENOSPC)
	d.must(write("c"))

	// A lasting failure also affects truncation, and continues until it is turned off.
	d.Fail(powerloss.Write, 1, syscall.EIO, fromThenOn)
	fails(write("d"), syscall.EIO)
	fails(f.Truncate(100), syscall.EIO)
	d.Fail(powerloss.Write, 0, 0, once)
	d.must(write("e"))
	d.must(f.Close())

	// After a failed rename, the file has its old name and the three successful writes.
	d.Fail(powerloss.Rename, 1, syscall.EIO, once)
	fails(os.Rename(d.path("file"), d.path("other")), syscall.EIO)
	d.wantContent("file", []byte("ace"))
}

// TestFailedSyncIsForgotten checks that data whose sync has failed stays readable, but becomes durable only if it is written
// again, as on Linux. The first of three pages is not written again, so it has its old content after a power loss.
func TestFailedSyncIsForgotten(t *testing.T) {
	d := newDisk(t)
	page := func(b byte) []byte { return append(make([]byte, 4095), b) }
	d.write("file", slices.Concat(page(1), page(2), page(3)), synced)
	d.syncDir(".")
	f, err := os.OpenFile(d.path("file"), os.O_RDWR, 0)
	d.must(err)
	writePage := func(i int64, b byte) {
		_, err := f.WriteAt(page(b), i*4096)
		d.must(err)
	}
	writePage(0, 11)
	writePage(1, 12)
	d.Fail(powerloss.Sync, 1, syscall.EIO, once)
	if err := f.Sync(); !errors.Is(err, syscall.EIO) {
		t.Error(err)
	}
	writePage(1, 12)
	writePage(2, 13)
	d.must(errors.Join(f.Sync(), f.Close()))
	d.wantContent("file", slices.Concat(page(11), page(12), page(13)))
	d.losePower(nil)
	d.wantContent("file", slices.Concat(page(1), page(12), page(13)))
}
