package durable

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
)

// This file decides what a new file inherits from whatever had its name. Anybody who can write to a directory can plant a file or
// a link there, and must gain neither the new content nor a write to another place.

const rootUser = 0

// keepOwner gives f the owner and the group of the regular file at path, provided that this user owns the directory, or that
// only root can write to it.
func keepOwner(f *os.File, path string) {
	dirName, _ := filepath.Split(path)
	dir, dirErr := os.Stat(cmp.Or(dirName, "."))
	old, oldErr := os.Lstat(path)
	if dirErr != nil || oldErr != nil || !old.Mode().IsRegular() {
		return
	}
	user, group := ownerOf(old)
	dirUser, _ := ownerOf(dir)
	onlyRootWrites := dirUser == rootUser && dir.Mode().Perm()&0o022 == 0
	if user == dirUser || onlyRootWrites {
		_ = f.Chown(user, group) // a caller who may not give the file away keeps it
	}
}

// FollowLinks returns the path to which a symbolic link leads, even if no file is there. It stops at a link that belongs neither to
// the caller nor to root, and returns the path of that link.
func FollowLinks(path string) (string, error) {
	const maxLinks = 40
	for range maxLinks {
		if !IsLink(path) {
			return path, nil
		}
		target, user, err := readLink(path)
		if err != nil {
			return "", fmt.Errorf("reading the link %s: %w", path, err)
		}
		if user != rootUser && user != os.Geteuid() {
			return path, nil
		}
		if !filepath.IsAbs(target) {
			dir, _ := filepath.Split(path)
			target = dir + target // Join would resolve ".." as text
		}
		path = target
	}
	return "", &fs.PathError{Op: "follow", Path: path, Err: errors.New("too many levels of symbolic links")}
}

// IsLink reports whether path is a symbolic link.
func IsLink(path string) bool {
	info, err := os.Lstat(path)
	return err == nil && info.Mode()&fs.ModeSymlink != 0
}
