package durable_test

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/tesd/tesd/internal/durable"
	"github.com/tesd/tesd/internal/test/powerloss"
	"github.com/tesd/tesd/internal/test/testenv"
)

// Whether only the chosen operation of a disk fails, or all later ones of its kind too.
const once, fromThenOn = false, true

// mount returns a disk that loses what was not synced when the power fails, and its root.
func mount(t *testing.T) (*powerloss.Disk, string) {
	t.Helper()
	root := t.TempDir()
	disk, err := powerloss.New(root)
	if errors.Is(err, powerloss.ErrUnavailable) {
		testenv.MissingPrivilege(t, err)
	} else if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { must(t, disk.Close()) })
	return disk, root
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func replace(path, content string) error {
	return durable.ReplaceFile(path, func(f *os.File) error {
		_, err := f.WriteString(content)
		return err
	})
}

func wantContent(t *testing.T, path, want string) {
	t.Helper()
	if got, err := os.ReadFile(path); err != nil || string(got) != want {
		t.Errorf("the file has %q (%v), want %q", got, err, want)
	}
}

// TestReplacedFileSurvives checks that ReplaceFile makes a file survive a power loss, both when it creates the file in directories
// that nobody has synced, and when it replaces it.
func TestReplacedFileSurvives(t *testing.T) {
	disk, root := mount(t)
	path := filepath.Join(root, "a", "b", "file")
	must(t, os.MkdirAll(filepath.Dir(path), 0o700))
	for _, content := range []string{"old", "new"} {
		must(t, replace(path, content))
		_, err := disk.Lose(nil)
		must(t, err)
		wantContent(t, path, content)
	}
}

// TestSyncedFileSurvives checks that SyncFile makes a file survive a power loss, together with the new directories above
// it.
func TestSyncedFileSurvives(t *testing.T) {
	disk, root := mount(t)
	path := filepath.Join(root, "a", "b", "file")
	must(t, os.MkdirAll(filepath.Dir(path), 0o700))
	must(t, os.WriteFile(path, []byte("new"), 0o600))
	must(t, durable.SyncFile(path))
	_, err := disk.Lose(nil)
	must(t, err)
	wantContent(t, path, "new")
}

// TestPathWithALink checks that a file survives a power loss even if its path has ".." after a symbolic link. The directories to
// sync are then those above the link's target, and not those above the link. In the second round, the link is the working
// directory.
func TestPathWithALink(t *testing.T) {
	for _, relative := range []bool{false, true} {
		disk, root := mount(t)
		must(t, os.MkdirAll(filepath.Join(root, "a", "work"), 0o700))
		must(t, os.MkdirAll(filepath.Join(root, "a", "out", "daily"), 0o700))
		outside := t.TempDir()
		link := filepath.Join(outside, "link")
		must(t, os.Symlink(filepath.Join(root, "a", "work"), link))
		path := link + "/../out/daily/file"
		t.Chdir(outside) // restores the working directory in the end
		if relative {
			t.Setenv("PWD", link)
			must(t, os.Chdir(link))
			path = "../out/daily/file"
		}
		err := replace(path, "new")
		must(t, os.Chdir(outside)) // nobody may use the disk while it loses its power
		must(t, err)
		_, err = disk.Lose(nil)
		must(t, err)
		wantContent(t, filepath.Join(root, "a", "out", "daily", "file"), "new")
	}
}

// TestLongName checks that WriteFile accepts a name of 255 bytes, the usual maximum, which leaves no room for a temporary
// suffix.
func TestLongName(t *testing.T) {
	path := filepath.Join(t.TempDir(), strings.Repeat("n", 255))
	must(t, durable.WriteFile(path, []byte("new"), 0o600))
	wantContent(t, path, "new")
}

// TestFailingDisk checks that replacing a file on a failing disk leaves either the old or the new content, and no
// temporary file. Each failure is reported, unless the file system cannot sync directories at all.
func TestFailingDisk(t *testing.T) {
	for name, c := range map[string]struct {
		kind    powerloss.Kind
		nth     int // which operation of that kind fails; the file is synced first, and then its directory
		errno   syscall.Errno
		message string // a part of the error; empty for none
		content string
	}{
		"the write fails":                   {powerloss.Write, 1, syscall.ENOSPC, "no space", "old"},
		"the sync of the file fails":        {powerloss.Sync, 1, syscall.EIO, "input/output error", "old"},
		"the rename fails":                  {powerloss.Rename, 1, syscall.EIO, "input/output error", "old"},
		"the sync of the directory fails":   {powerloss.Sync, 2, syscall.EIO, "was written, but may not survive", "new"},
		"the disk has become read-only":     {powerloss.Sync, 2, syscall.EROFS, "was written, but may not survive", "new"},
		"directories cannot ever be synced": {powerloss.Sync, 2, syscall.EINVAL, "", "new"},
	} {
		t.Run(name, func(t *testing.T) {
			disk, root := mount(t)
			path := filepath.Join(root, "file")
			must(t, replace(path, "old"))
			disk.Fail(c.kind, c.nth, c.errno, once)
			err := replace(path, "new")
			if c.message == "" {
				must(t, err)
			} else if err == nil || !strings.Contains(err.Error(), c.message) {
				t.Errorf("got the error %v, want one with %q", err, c.message)
			}
			wantContent(t, path, c.content)
			if entries, err := os.ReadDir(root); err != nil || len(entries) != 1 {
				t.Errorf("the directory has %v (%v), want only the file", entries, err)
			}
		})
	}
}

// TestStrictSyncReportsAnUnfitFileSystem checks that SyncDirStrictly fails on a file system that cannot sync directories.
func TestStrictSyncReportsAnUnfitFileSystem(t *testing.T) {
	disk, root := mount(t)
	disk.Fail(powerloss.Sync, 1, syscall.EINVAL, fromThenOn)
	if err := durable.SyncDirStrictly(root); !errors.Is(err, syscall.EINVAL) {
		t.Errorf("got %v, want %v", err, syscall.EINVAL)
	}
}

// TestNameWithoutADirectory checks that a file in the working directory can be written by its bare name.
func TestNameWithoutADirectory(t *testing.T) {
	t.Chdir(t.TempDir())
	t.Setenv("TMPDIR", "missing") // the temporary file must be beside the real one
	must(t, replace("file", "new"))
	wantContent(t, "file", "new")
}
