package e2e_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/tesd/tesd/internal/test/loopback"
	"github.com/tesd/tesd/internal/test/testenv"
)

// TestMovedNodes restarts all nodes at new raft addresses, so that they cannot reach each other. The status must name
// the cause for each node, and must not call a node down that answers.
func TestMovedNodes(t *testing.T) {
	testenv.SkipUnlessLong(t)
	t.Parallel()
	c := newCluster(t)
	c.Status() // waits until all nodes have the same state
	for _, n := range c.Nodes {
		if err := c.Stop(n); err != nil {
			t.Fatal(err)
		}
	}
	ports, err := loopback.Claim(len(c.Nodes))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(ports.Release)
	for i, n := range c.Nodes {
		c.StartWith(n, "serve", "--data-dir", n.DataDir, "--raft", ports.Addresses[i])
	}
	for _, n := range c.Nodes {
		c.Wait(n.ID+" does not log the cause", 30*time.Second, func() bool { return strings.Contains(c.Log(n), "address has changed") })
	}

	status, _ := c.Run("status")
	if !strings.HasPrefix(status, "The cluster does not accept writes.\nNo leader, although n1, n2 and n3 answer.") {
		t.Errorf("the status does not see all nodes:\n%s", status)
	}
	for i, n := range c.Nodes {
		want := fmt.Sprintf("%s: its raft address has changed from %s, which the other nodes dial, to %s;", n.ID, n.Raft, ports.Addresses[i])
		if !strings.Contains(status, want) {
			t.Errorf("the status lacks %q:\n%s", want, status)
		}
	}
}
