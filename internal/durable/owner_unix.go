//go:build unix

package durable

import (
	"fmt"
	"io/fs"
	"os"
	"syscall"
)

func ownerOf(info fs.FileInfo) (user, group int) {
	stat := info.Sys().(*syscall.Stat_t)
	return int(stat.Uid), int(stat.Gid)
}

// OpenStream opens a pipe or a device for writing, unless it may have been planted. It follows no link; see [FollowLinks].
func OpenStream(path string) (*os.File, error) {
	check := func(info fs.FileInfo, err error) error {
		if err != nil {
			return err
		}
		if user, _ := ownerOf(info); !isCallerOrRoot(user) && !belongsAt(user, path) {
			return fmt.Errorf(`%s belongs to another user, who may have planted it; if you trust it, redirect the output of "-" there`, path)
		}
		return nil
	}
	if err := check(os.Lstat(path)); err != nil { // opening a pipe blocks until it has a reader
		return nil, err
	}
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_APPEND|syscall.O_NOFOLLOW, 0)
	if err != nil {
		return nil, err
	}
	if err := check(f.Stat()); err != nil { // it may have been swapped
		f.Close()
		return nil, err
	}
	return f, nil
}
