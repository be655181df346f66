//go:build !windows

package shell

import "os/exec"

// setCommandLine does nothing, because only Windows has command lines.
func setCommandLine(*exec.Cmd, string) {}
