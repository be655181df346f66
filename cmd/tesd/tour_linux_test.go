package main

import (
	"fmt"
	"net"
	"os"
	"syscall"
	"testing"

	"github.com/tesd/tesd/internal/test/testenv"
)

// TestNodeScriptPassesSilentPorts checks that scripts/node goes on to its build if a connection to
// its ports is neither accepted nor refused, which the kernel would retry for two minutes.
func TestNodeScriptPassesSilentPorts(t *testing.T) {
	testenv.SkipUnlessLong(t)
	testenv.Need(t, "bash")
	t.Parallel()
	r := &runner{t: t, dir: t.TempDir()}
	r.env = []string{"PATH=" + r.dir + ":" + os.Getenv("PATH")}
	r.write("node", r.source("scripts/node"))
	r.program("go", "exit 42")

	r.want(r.shell(fmt.Sprintf("timeout 60 bash node n1 %s %[1]s > /dev/null", silentAddress(t))), 42, "")
}

// silentAddress returns the address of a listener whose queue is full, so that Linux ignores callers.
func silentAddress(t *testing.T) string {
	listener, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { listener.Close() })
	socket, err := listener.SyscallConn()
	if err == nil {
		socket.Control(func(fd uintptr) { err = syscall.Listen(int(fd), 0) })
	}
	if err != nil {
		t.Fatal(err)
	}
	queued, err := net.Dial("tcp", listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { queued.Close() })
	return listener.Addr().String()
}
