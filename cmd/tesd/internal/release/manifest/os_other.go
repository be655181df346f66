//go:build !unix

package manifest

import (
	"io/fs"
	"os"
)

// Lock does nothing, because this system cannot lock a directory.
func (d *Dir) Lock() (unlock func()) { return func() {} }

func keepOwner(*os.File, fs.FileInfo) {}
