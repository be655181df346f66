//go:build unix

package git

import (
	"os/exec"
	"syscall"
)

// startInOwnSession makes cmd start without a terminal, so that not even ssh can prompt on it.
// Cancelling cmd then also ends the processes that it has started.
func startInOwnSession(cmd *exec.Cmd) {
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGTERM) }
}
