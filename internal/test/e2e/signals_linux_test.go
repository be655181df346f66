package e2e_test

import (
	"bufio"
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/tesd/tesd/internal/test/e2e"
)

// TestSignals checks that SIGUSR1 changes a node's log level, and SIGUSR2 takes it back to info. With a request in flight, the
// first SIGTERM makes the node wait for it, and the second ends the node at once. It also checks the node's timer slack, and that
// Ctrl-C ends a shell loop around "tesd watch".
func TestSignals(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	n := c.Nodes[0]
	checkTimerSlack(t, n)
	checkInterrupt(t, n)
	logged := func(text string) {
		t.Helper()
		c.Wait("the log lacks "+text, 10*time.Second, func() bool { return strings.Contains(c.Log(n), text) })
	}
	c.Signal(n, syscall.SIGUSR1)
	logged(`"@message":"log_level_changed"`)
	c.Signal(n, syscall.SIGUSR2)
	logged(`"level":"info"`)

	conn, err := net.Dial("tcp", n.HTTP)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	// The request stays in flight, because it sends only one of its 40 bytes.
	fmt.Fprintf(conn, "POST /version/bump HTTP/1.1\r\nHost: %s\r\nContent-Type: application/json\r\nContent-Length: 40\r\n\r\n{", n.HTTP)
	if _, err := c.Client(n).Ready(t.Context()); err != nil { // by now the node has the request
		t.Fatal(err)
	}
	c.Signal(n, syscall.SIGTERM)
	c.Wait("the node does not say that it shuts down", 10*time.Second, func() bool {
		report, err := c.Client(n).Ready(t.Context())
		return strings.Contains(report+fmt.Sprint(err), "shutting down")
	})
	c.Signal(n, syscall.SIGTERM)
	if err := c.Exited(n); err == nil || err.Error() != "signal: terminated" {
		t.Errorf("after the second signal the node ended with %v, want the signal", err)
	}
}

// TestCleanStop checks that the leader logs no error when all nodes are stopped together, even if it outlives its followers.
func TestCleanStop(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	leader := c.Leader()

	// A request in flight keeps the leader running.
	conn, err := net.Dial("tcp", leader.HTTP)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	fmt.Fprintf(conn, "POST /version/bump HTTP/1.1\r\nHost: %s\r\nContent-Type: application/json\r\n"+
		"Content-Length: 40\r\nExpect: 100-continue\r\n\r\n", leader.HTTP)
	if _, err := bufio.NewReader(conn).ReadString('\n'); err != nil { // the leader now waits for the body
		t.Fatal(err)
	}
	before := len(c.Log(leader))
	for _, n := range c.Nodes {
		c.Signal(n, syscall.SIGTERM)
	}
	c.Wait("the leader does not miss its followers", 10*time.Second, func() bool { return strings.Contains(c.Log(leader)[before:], "failed to ") })
	conn.Close()

	for _, n := range c.Nodes {
		if err := c.Exited(n); err != nil {
			t.Errorf("%s ended with %v", n.ID, err)
		}
	}
	if log := c.Log(leader)[before:]; strings.Contains(log, `"@level":"error"`) {
		t.Errorf("the leader has logged an error:\n%s", log)
	}
}

// checkInterrupt presses Ctrl-C in a shell that runs tesd in a loop. The shell ends only if tesd dies from the signal.
func checkInterrupt(t *testing.T, n *e2e.Node) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()
	loop := exec.CommandContext(ctx, "bash", "-c", `while true; do "$0" watch --since 0 --endpoints "$1"; done`, binary, n.URL)
	loop.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	loop.Cancel = func() error { return syscall.Kill(-loop.Process.Pid, syscall.SIGKILL) }
	out, err := loop.StdoutPipe()
	if err == nil {
		err = loop.Start()
	}
	if err == nil {
		_, err = bufio.NewReader(out).ReadString('\n')
	}
	if err == nil {
		err = syscall.Kill(-loop.Process.Pid, syscall.SIGINT)
	}
	if err != nil {
		t.Fatal(err)
	}
	if err := loop.Wait(); err == nil || err.Error() != "signal: interrupt" {
		t.Errorf("a loop around tesd watch ended with %v, want the signal", err)
	}
}

// checkTimerSlack checks that the system may wake all threads of a node a little late.
func checkTimerSlack(t *testing.T, n *e2e.Node) {
	t.Helper()
	threads, err := filepath.Glob(fmt.Sprintf("/proc/%d/task/*", n.PID()))
	if err != nil || len(threads) < 2 {
		t.Fatalf("the node has the threads %q: %v", threads, err)
	}
	for _, thread := range threads {
		slack, err := os.ReadFile(filepath.Join("/proc", filepath.Base(thread), "timerslack_ns"))
		if err != nil { // the thread has ended, or this process may not look
			continue
		}
		if got := strings.TrimSpace(string(slack)); got != "1000000" {
			t.Errorf("%s has a slack of %s ns, want 1000000", thread, got)
		}
	}
}
