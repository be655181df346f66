// Package timerslack raises the timer slack of the process. During slow system calls such as fsync, Go's
// sysmon thread wakes every 20 µs, which costs much CPU time when processes share a core.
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
// Threads inherit the slack, but Go starts threads before main, so Choose re-executes the program. It
// returns, having changed nothing, only if there is nothing to do or it fails.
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
