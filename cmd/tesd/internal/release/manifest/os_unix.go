//go:build unix

package manifest

import (
	"io/fs"
	"os"
	"syscall"
)

// Lock waits until no other process has locked the directory. It does nothing on network file systems that cannot lock
// directories.
func (d *Dir) Lock() (unlock func()) {
	dir, err := os.Open(d.Path)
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
