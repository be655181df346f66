//go:build unix

package stamp

import (
	"io/fs"
	"os"
	"syscall"
)

// lock waits until no other run writes below the same directory. Some network file systems cannot lock directories;
// there, runs are not kept apart.
func (c *checkout) lock() (unlock func()) {
	dir, err := c.root.Open(".")
	if err != nil {
		return func() {}
	}
	syscall.Flock(int(dir.Fd()), syscall.LOCK_EX)
	return func() { dir.Close() }
}

// keepOwner gives a new file the owner of the old one. Only root can change it, and only root needs to.
func keepOwner(f *os.File, old fs.FileInfo) {
	if stat, ok := old.Sys().(*syscall.Stat_t); ok {
		f.Chown(int(stat.Uid), int(stat.Gid))
	}
}
