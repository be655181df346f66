package powerloss_test

import (
	"os/exec"
	"syscall"
	"testing"
)

// TestMountInAnotherNamespace checks that Lose returns while another mount namespace has a copy of the disk's mount.
// That happens if a container starts on the machine during a test.
func TestMountInAnotherNamespace(t *testing.T) {
	d := newDisk(t)
	container := exec.Command("cat") // runs until its input is closed
	container.SysProcAttr = &syscall.SysProcAttr{Unshareflags: syscall.CLONE_NEWNS}
	input, err := container.StdinPipe()
	d.must(err)
	d.must(container.Start())
	t.Cleanup(func() {
		d.must(input.Close())
		d.must(container.Wait())
	})

	_, err = d.Lose(nil)
	d.must(err)
	d.write("file", []byte("the disk works again"), synced)
}
