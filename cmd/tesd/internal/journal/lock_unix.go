//go:build unix

package journal

import (
	"errors"
	"os"
	"syscall"
)

// lock keeps other writers out until the file is closed or the process ends.
func lock(f *os.File) error {
	err := syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB)
	if errors.Is(err, syscall.EWOULDBLOCK) {
		return errLocked()
	}
	return os.NewSyscallError("flock", err)
}
