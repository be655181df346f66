//go:build unix

package e2e_test

import (
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/tesd/tesd/internal/test/e2e"
	"github.com/tesd/tesd/internal/test/testenv"
)

// allExcept returns the nodes of a cluster besides one.
func allExcept(c *e2e.Cluster, n *e2e.Node) []*e2e.Node {
	return slices.DeleteFunc(slices.Clone(c.Nodes), func(m *e2e.Node) bool { return m == n })
}

// TestKilledAndPausedNodes checks that the other nodes take over from a killed or paused leader, and that no acknowledged bump is
// lost or repeated, even after all nodes are killed. Twelve clients bump throughout. Without a quorum, the status must say which
// nodes to start.
func TestKilledAndPausedNodes(t *testing.T) {
	testenv.SkipUnlessLong(t)
	t.Parallel()
	c := newCluster(t)
	l := startLoad(t, c, 12)
	for range 2 {
		leader := c.Leader()
		c.Kill(leader)
		l.wantBumpThrough(allExcept(c, leader)...)
		c.Start(leader)
		c.Ready()
	}
	leader := c.Leader()
	c.Signal(leader, syscall.SIGSTOP)
	l.wantBumpThrough(allExcept(c, leader)...)
	c.Signal(leader, syscall.SIGCONT)
	c.Ready()
	c.Kill(c.Nodes[1:]...)
	c.Wait("the status does not say which nodes to start", 30*time.Second, func() bool {
		status, code := c.Run("status", "--ready")
		return code == exitUnavailable &&
			strings.HasPrefix(status, "The cluster does not accept writes.\nNo quorum: only n1 answers. Start n2 or n3.\n")
	})
	c.Kill(c.Nodes[0])
	for _, n := range c.Nodes {
		c.Start(n)
	}
	l.wantBumpThrough(c.Nodes...)
	l.stopAndCheckHistory()
}

// TestRollingRestart restarts each node in turn, as an upgrade does. No request fails or waits long, and the status
// warns of nothing.
func TestRollingRestart(t *testing.T) {
	testenv.SkipUnlessLong(t)
	t.Parallel()
	c := newCluster(t)
	l := startLoad(t, c, 12)
	for _, n := range c.Nodes {
		if err := c.Stop(n); err != nil {
			t.Errorf("%s ended with %v", n.ID, err)
		}
		l.wantBumpThrough(allExcept(c, n)...)
		if status, _ := c.Run("status"); strings.Contains(status, "Warning:") {
			t.Errorf("while %s restarts, the status is\n%s", n.ID, status)
		}
		c.Start(n)
		c.Ready()
	}
	l.stopAndCheckHistory()
	if status, code := c.Run("status", "--strict"); code != 0 {
		t.Errorf("after the restarts, status --strict exits with %d:\n%s", code, status)
	}
	if l.unknown > 0 || l.slowest > 3*time.Second {
		t.Errorf("%d outcomes are unknown, and the slowest bump took %v", l.unknown, l.slowest)
	}
}
