// Package durable makes changes to files survive a loss of power.
//
// Syncing a file covers its content, but not its name, which belongs to the directory. So a new or renamed file is safe only once
// its directory has been synced too. If that directory is new, the same holds for the one above it.
package durable

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"syscall"
)

// ReplaceFile creates or replaces the file at path. It passes a temporary file with mode 0600 to fill, and gives that file its name
// only if fill succeeds. After a loss of power, path has either the old content or all of the new. Once ReplaceFile has returned nil,
// it has the new content, even if its directories have only just been created.
func ReplaceFile(path string, fill func(*os.File) error) error {
	dir, name := filepath.Split(path)
	dir = cmp.Or(dir, ".")
	f, err := os.CreateTemp(dir, name+".tmp-*")
	if err != nil {
		return err
	}
	defer os.Remove(f.Name()) // a no-op after the rename
	defer f.Close()
	if err := fill(f); err != nil {
		return err
	}
	if err := errors.Join(f.Sync(), f.Close()); err != nil {
		return err
	}
	if err := os.Rename(f.Name(), path); err != nil {
		return err
	}
	if err := errors.Join(SyncDir(dir), SyncParents(dir)); err != nil {
		return fmt.Errorf("%s was written, but may not survive a loss of power: %w", path, err)
	}
	return nil
}

// SyncFile makes a file durable that was written in place, with the whole path to it.
func SyncFile(path string) error {
	f, err := os.OpenFile(path, os.O_WRONLY, 0) // Windows syncs only a file that is open for writing
	if err != nil {
		return err
	}
	return errors.Join(f.Sync(), f.Close(), SyncParents(path))
}

// SyncDir makes the names in a directory durable. It does nothing where that is impossible: some file systems have no such
// call, and a user who may write to a directory may not be allowed to open it.
func SyncDir(dir string) error {
	err := SyncDirStrictly(dir)
	for _, impossible := range []error{syscall.EINVAL, syscall.EBADF, errors.ErrUnsupported, fs.ErrPermission, syscall.EROFS} {
		if errors.Is(err, impossible) {
			return nil
		}
	}
	return err
}

// SyncDirStrictly is like [SyncDir], but fails where a sync is impossible. It is for the data of a node, which must not run in such
// a place. The exception is Windows, which can sync no directory at all.
func SyncDirStrictly(dir string) error {
	if runtime.GOOS == "windows" {
		return nil
	}
	f, err := os.Open(dir)
	if err != nil {
		return err
	}
	return errors.Join(f.Sync(), f.Close())
}

// SyncParents makes the path to a file or a directory durable, by calling [SyncDir] for each directory above it. That includes
// those that already existed, because another process may have created them a moment ago.
func SyncParents(path string) error {
	dir, err := filepath.Abs(path)
	if err != nil {
		return err
	}
	for dir != filepath.Dir(dir) {
		dir = filepath.Dir(dir)
		if err := SyncDir(dir); err != nil {
			return err
		}
	}
	return nil
}
