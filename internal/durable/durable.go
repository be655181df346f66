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
//
// The file keeps its owner where that is safe. A symbolic link at path is itself replaced; see [FollowLinks].
func ReplaceFile(path string, fill func(*os.File) error) error {
	dir, name := filepath.Split(path)
	f, err := os.CreateTemp(cmp.Or(dir, "."), fmt.Sprintf("%.50s.tmp-*", name)) // a long name may leave no room for the suffix
	if err != nil {
		return err
	}
	defer os.Remove(f.Name()) // a no-op after the rename
	defer f.Close()
	if err := fill(f); err != nil {
		return err
	}
	keepOwner(f, path)
	if err := errors.Join(f.Sync(), f.Close()); err != nil {
		return err
	}
	if err := os.Rename(f.Name(), path); err != nil {
		return err
	}
	if err := SyncName(path); err != nil {
		return fmt.Errorf("%s was written, but may not survive a loss of power: %w", path, err)
	}
	return nil
}

// WriteFile is [ReplaceFile] for content that is in memory. The umask does not apply to mode.
func WriteFile(path string, data []byte, mode fs.FileMode) error {
	return ReplaceFile(path, func(f *os.File) error {
		_, err := f.Write(data)
		return errors.Join(err, f.Chmod(mode))
	})
}

// SyncFile makes a file durable that was written in place, with the whole path to it.
func SyncFile(path string) error {
	f, err := os.OpenFile(path, os.O_WRONLY, 0) // Windows syncs only a file that is open for writing
	if err != nil {
		return err
	}
	return errors.Join(f.Sync(), f.Close(), SyncName(path))
}

// SyncName makes the whole path to a file durable, but not its content.
func SyncName(path string) error {
	dir, _ := filepath.Split(path) // Dir would resolve ".." as text, which is wrong after a symbolic link
	dir = cmp.Or(dir, ".")
	err := SyncDir(dir)
	if errors.Is(err, fs.ErrPermission) { // a user may be allowed to add files to a directory, but not to open it
		err = nil
	}
	return errors.Join(err, SyncParents(dir))
}

// SyncDir makes the names in a directory durable. It does nothing on a file system that has no such call.
func SyncDir(dir string) error {
	err := SyncDirStrictly(dir)
	if errors.Is(err, syscall.EINVAL) || errors.Is(err, errors.ErrUnsupported) {
		return nil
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

// SyncParent makes the name of a directory durable. It skips a parent that is read-only or that this user cannot open, because
// such a parent cannot be synced.
func SyncParent(dir string) error {
	err := SyncDir(parentOf(dir))
	if errors.Is(err, fs.ErrPermission) || errors.Is(err, syscall.EROFS) || errors.Is(err, syscall.EBADF) {
		return nil
	}
	return err
}

// SyncParents makes the whole path to a directory durable. That includes the parents that already existed, because another
// process may have created them a moment ago.
func SyncParents(dir string) error {
	for ; hasParent(dir); dir = parentOf(dir) {
		if err := SyncParent(dir); err != nil {
			return err
		}
	}
	return nil
}

// parentOf leaves it to the system to find the parent. The text of a path does not show it if the path, or the one to the
// working directory, has a symbolic link.
func parentOf(dir string) string { return dir + string(filepath.Separator) + ".." }

// hasParent reports false for the root, and for a directory whose parent this user cannot reach.
func hasParent(dir string) bool {
	own, ownErr := os.Stat(dir)
	parent, parentErr := os.Stat(parentOf(dir))
	return ownErr == nil && parentErr == nil && !os.SameFile(own, parent)
}
