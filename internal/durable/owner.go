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

// belongsAt reports whether a file of a user cannot have been planted at path: that user owns the directory, or only root can
// write to it.
func belongsAt(user int, path string) bool {
	name, _ := filepath.Split(path)
	dir, err := os.Stat(cmp.Or(name, "."))
	if err != nil {
		return false
	}
	dirUser, _ := ownerOf(dir)
	return dirUser == user || dirUser == rootUser && dir.Mode().Perm()&0o022 == 0
}

func isCallerOrRoot(user int) bool { return user == os.Geteuid() || user == rootUser }

// keepOwner gives f the owner and the group of the regular file at path, unless that file may have been planted.
func keepOwner(f *os.File, path string) {
	old, err := os.Lstat(path)
	if err != nil || !old.Mode().IsRegular() {
		return
	}
	if user, group := ownerOf(old); belongsAt(user, path) {
		_ = f.Chown(user, group) // a caller who may not give the file away keeps it
	}
}

// FollowLinks returns the path to which a symbolic link leads, even if no file is there. It stops at a link that belongs neither to
// the caller nor to root, and returns the path of that link.
func FollowLinks(path string) (string, error) {
	const maxLinks = 40
	for range maxLinks {
		if info, err := os.Lstat(path); err != nil || info.Mode()&fs.ModeSymlink == 0 {
			return path, nil
		}
		target, user, err := readLink(path)
		if err != nil {
			return "", fmt.Errorf("reading the link %s: %w", path, err)
		}
		if !isCallerOrRoot(user) {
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
