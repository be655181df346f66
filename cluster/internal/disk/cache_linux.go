package disk

import (
	"os"

	"golang.org/x/sys/unix"
)

// dropCache asks the kernel to forget its copy of a file, so that the next read shows what the disk has. If the kernel
// refuses, that read may come from memory and miss damage on the disk.
func dropCache(name string) {
	f, err := os.Open(name)
	if err != nil {
		return
	}
	defer f.Close()
	_ = unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_DONTNEED)
}
