package shell

import (
	"os/exec"
	"syscall"
)

// setCommandLine replaces the command line that package exec would build from the arguments.
func setCommandLine(cmd *exec.Cmd, line string) {
	cmd.SysProcAttr = &syscall.SysProcAttr{CmdLine: line}
}
