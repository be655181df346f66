//go:build !unix

package git

import "os/exec"

// startInOwnSession does nothing, because only Unix has sessions.
func startInOwnSession(*exec.Cmd) {}
