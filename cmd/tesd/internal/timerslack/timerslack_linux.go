// Package timerslack lets the kernel wake the threads of a process a little later than they asked for. While system
// calls take long, such as writes to a disk, Go's monitor thread sleeps for 20 µs at a time. With several processes per
// core, waking it takes a large part of all processor time.
package timerslack

import (
	"os"
	"runtime"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// kernelDefault is the slack of threads that nobody has changed (prctl(2), PR_SET_TIMERSLACK).
const kernelDefault = 50 * time.Microsecond

// Choose sets the slack of all threads, unless the process was started with a value other than the kernel's default. Call
// it before anything else.
//
// Threads inherit the slack from the thread that created them, but Go creates threads before main. So Choose executes the
// program again in the same process, with the same arguments, and does not return. It returns if there is nothing to do
// or if it fails; then nothing has changed.
func Choose(slack time.Duration) {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	if current, err := unix.PrctlRetInt(unix.PR_GET_TIMERSLACK, 0, 0, 0, 0); err != nil || time.Duration(current) != kernelDefault {
		return
	}
	program, err := os.Executable()
	if err != nil || unix.Prctl(unix.PR_SET_TIMERSLACK, uintptr(slack), 0, 0, 0) != nil {
		return
	}
	// Go raises the limit of open files at the start, and resets it before it executes a program.
	var files syscall.Rlimit
	limited := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &files)
	_ = syscall.Exec(program, os.Args, os.Environ())
	if limited == nil {
		_ = syscall.Setrlimit(syscall.RLIMIT_NOFILE, &files)
	}
	_ = unix.Prctl(unix.PR_SET_TIMERSLACK, uintptr(kernelDefault), 0, 0, 0)
}
