//go:build unix

package forgetest

import (
	"os"
	"os/exec"
	"syscall"
	"testing"
)

// dropRoot makes a command run as the user nobody, who gets the files, if the test runs as root. Gitea refuses to be root.
func dropRoot(t testing.TB, cmd *exec.Cmd, files ...string) {
	const nobody = 65534
	if os.Geteuid() != 0 {
		return
	}
	cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: nobody, Gid: nobody}}
	for _, name := range files {
		if err := os.Chown(name, nobody, nobody); err != nil {
			t.Fatal(err)
		}
	}
}
