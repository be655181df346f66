package testenv

import (
	"bytes"
	"net"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"
)

// Need ends a test, as [Missing] does, unless the programs are installed. A program that TESD_TEST_WITHOUT lists only skips
// the test, even in a long run. .ci/run lists those that it cannot install.
func Need(t testing.TB, programs ...string) {
	t.Helper()
	for _, name := range programs {
		if _, err := exec.LookPath(name); err == nil {
			continue
		}
		Missing(t, name)
	}
}

// MissingPrivilege ends a test, as [Missing] does, that could not mount a file system or create a network namespace. It only skips
// the test on systems other than Linux, or if TESD_TEST_WITHOUT lists "root".
func MissingPrivilege(t testing.TB, err error) {
	t.Helper()
	if runtime.GOOS != "linux" {
		t.Skip(err)
	}
	skipIfWithout(t, "root")
	Missing(t, "root and /dev/fuse, or TESD_TEST_WITHOUT=root to skip it: "+err.Error())
}

func skipIfWithout(t testing.TB, name string) {
	t.Helper()
	if slices.Contains(strings.Fields(os.Getenv("TESD_TEST_WITHOUT")), name) {
		t.Skipf("this run is without %s", name)
	}
}

// Serve runs a server until the test ends. It returns once the server listens at the address.
func Serve(t testing.TB, cmd *exec.Cmd, address string) {
	t.Helper()
	var log bytes.Buffer
	cmd.Stdout, cmd.Stderr, cmd.WaitDelay = &log, &log, time.Second
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	exited := make(chan struct{})
	go func() {
		cmd.Wait()
		close(exited)
	}()
	t.Cleanup(func() {
		cmd.Process.Kill()
		<-exited
	})
	for poll := time.Tick(50 * time.Millisecond); ; {
		select {
		case <-exited:
			t.Fatalf("%s has exited:\n%s", cmd.Path, &log)
		case <-poll:
		}
		if conn, err := net.Dial("tcp", address); err == nil {
			conn.Close()
			return
		}
	}
}
