//go:build !unix

package stamp

import (
	"io/fs"
	"os"
)

// lock does nothing, because this system cannot lock a directory.
func (c *checkout) lock() (unlock func()) { return func() {} }

func keepOwner(*os.File, fs.FileInfo) {}
