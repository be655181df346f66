//go:build unix

package filelock

import (
	"errors"
	"os"
	"syscall"
)

// Try locks a file until it is closed or the process ends. It returns false if another process has the lock.
func Try(f *os.File) (bool, error) {
	err := syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB)
	if errors.Is(err, syscall.EWOULDBLOCK) {
		return false, nil
	}
	return err == nil, os.NewSyscallError("flock", err)
}
