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

// sync makes the names in a directory durable.
func (d *disk) sync(dir string) {
	d.t.Helper()
	f, err := os.Open(d.path(dir))
	d.must(err)
	d.must(errors.Join(f.Sync(), f.Close()))
}

func (d *disk) lose(rng *rand.Rand) powerloss.Loss {
	d.t.Helper()
	loss, err := d.Lose(rng)
	d.must(err)
	return loss
}

// holds fails the test unless a file has this content; nil if the file must not exist.
func (d *disk) holds(name string, want []byte) {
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
	d.write("file", old, true)
	d.sync(".")
	if loss := d.lose(nil); loss.Any() {
		t.Errorf("all was synced: %v", loss)
	}

	// Overwrite the file without a sync.
	d.write("file", young, false)
	d.holds("file", young)

	// The loss counts each sector of 512 bytes, and the file's new size.
	if loss := d.lose(nil); loss.Lost != (len(young)+511)/512+1 {
		t.Error(loss)
	}
	d.holds("file", old)
}

// TestUnsyncedNamesAreLost syncs files, but not all directories that they are in.
func TestUnsyncedNamesAreLost(t *testing.T) {
	d := newDisk(t)
	d.must(os.Mkdir(d.path("kept"), 0o700))
	d.sync(".")
	d.must(os.Mkdir(d.path("lost"), 0o700))
	d.write("kept/file", []byte("a"), true)
	d.sync("kept")
	d.write("lost/file", []byte("b"), true)
	d.sync("lost")
	d.write("kept/other", []byte("c"), true)
	d.lose(nil)
	d.holds("kept/file", []byte("a"))
	d.holds("kept/other", nil)
	d.holds("lost/file", nil)
}

// TestRenamesAreAtomic loses renames between two directories at random: the file is always in one of them.
func TestRenamesAreAtomic(t *testing.T) {
	d := newDisk(t)
	d.must(errors.Join(os.Mkdir(d.path("a"), 0o700), os.Mkdir(d.path("b"), 0o700)))
	d.write("b/1", []byte("x"), true)
	d.sync("b")
	d.sync(".")
	rng := rand.New(rand.NewPCG(1, 1))
	in := map[string]int{}
	for range 30 {
		d.must(os.Rename(d.path("b/1"), d.path("a/0")))
		d.lose(rng)
		a, errA := os.ReadFile(d.path("a/0"))
		b, errB := os.ReadFile(d.path("b/1"))
		if string(a)+string(b) != "x" {
			t.Fatalf("%v, %v", errA, errB)
		}
		in[string(a)+"-"+string(b)]++
		if errB != nil {
			d.must(os.Rename(d.path("a/0"), d.path("b/1")))
		}
		d.sync("a") // which makes both ends of the rename durable
	}
	if in["x-"] == 0 || in["-x"] == 0 {
		t.Errorf("the file was always in the same directory: %v", in)
	}
}

// TestSectorsAreWhole finds sectors of both contents, and none that is torn.
func TestSectorsAreWhole(t *testing.T) {
	d := newDisk(t)
	const size = 64 << 10
	rng := rand.New(rand.NewPCG(2, 2))
	torn := 0
	for range 10 {
		d.write("file", bytes.Repeat([]byte{'o'}, size), true)
		d.sync(".")
		f, err := os.OpenFile(d.path("file"), os.O_WRONLY, 0)
		d.must(err)
		_, err = f.Write(bytes.Repeat([]byte{'n'}, size))
		d.must(errors.Join(err, f.Close()))
		loss := d.lose(rng)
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

// TestPowerIsLostAtASync runs a process that is killed in its fourth sync.
func TestPowerIsLostAtASync(t *testing.T) {
	d := newDisk(t)
	cmd := exec.Command("sh", "-c", `cd "$0"; echo old > file; sync file; sync .; echo ready; sync .; echo new > file; sync file; echo late`, d.dir)
	var said []string
	err := d.Live(cmd, 3, func(line string) { said = append(said, line) })
	if err == nil || !slices.Equal(said, []string{"ready"}) {
		t.Errorf("it said %q and ended with %v", said, err)
	}
	if loss := d.lose(nil); !loss.Any() {
		t.Error("nothing was lost")
	}
	d.holds("file", []byte("old\n"))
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
	d.Fail(powerloss.Write, 2, syscall.ENOSPC, false)
	d.must(write("a"))
	fails(write("b"), syscall.ENOSPC)
	d.must(write("c"))

	// A lasting failure also affects truncation, and continues until it is turned off.
	d.Fail(powerloss.Write, 1, syscall.EIO, true)
	fails(write("d"), syscall.EIO)
	fails(f.Truncate(100), syscall.EIO)
	d.Fail(powerloss.Write, 0, 0, false)
	d.must(write("e"))
	d.must(f.Close())

	// After a failed rename, the file has its old name and the three successful writes.
	d.Fail(powerloss.Rename, 1, syscall.EIO, false)
	fails(os.Rename(d.path("file"), d.path("other")), syscall.EIO)
	d.holds("file", []byte("ace"))
}

// TestFailedSyncIsForgotten writes three pages. After a failed sync, only what is written again becomes durable.
func TestFailedSyncIsForgotten(t *testing.T) {
	d := newDisk(t)
	page := func(b byte) []byte { return append(make([]byte, 4095), b) }
	d.write("file", slices.Concat(page(1), page(2), page(3)), true)
	d.sync(".")
	f, err := os.OpenFile(d.path("file"), os.O_RDWR, 0)
	d.must(err)
	at := func(i int64, b byte) {
		_, err := f.WriteAt(page(b), i*4096)
		d.must(err)
	}
	at(0, 11)
	at(1, 12)
	d.Fail(powerloss.Sync, 1, syscall.EIO, false)
	if err := f.Sync(); !errors.Is(err, syscall.EIO) {
		t.Error(err)
	}
	at(1, 12)
	at(2, 13)
	d.must(errors.Join(f.Sync(), f.Close()))
	d.holds("file", slices.Concat(page(11), page(12), page(13)))
	d.lose(nil)
	d.holds("file", slices.Concat(page(1), page(12), page(13)))
}
