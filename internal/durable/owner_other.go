//go:build !unix

package durable

import (
	"io/fs"
	"os"
)

// ownerOf returns ids that nobody has, because the owner is unknown. So no link is followed.
func ownerOf(fs.FileInfo) (user, group int) { return -2, -2 }

// OpenStream opens a pipe or a device for writing.
func OpenStream(path string) (*os.File, error) { return os.OpenFile(path, os.O_WRONLY|os.O_APPEND, 0) }
