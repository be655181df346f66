package e2e_test

import (
	"io"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/tesd/tesd/internal/test/e2e"
	"github.com/tesd/tesd/internal/test/testenv"
)

// run runs a command that must succeed, and returns its output.
func run(t *testing.T, c *e2e.Cluster, args ...string) string {
	t.Helper()
	out, code := c.Run(args...)
	if code != 0 {
		t.Fatalf("tesd %v: exit code %d\n%s", args, code, out)
	}
	return out
}

// joinAsStatusAdvises runs the command that "tesd status" names to make a node a member, and waits until it votes.
func joinAsStatusAdvises(t *testing.T, c *e2e.Cluster, n *e2e.Node) (command string) {
	t.Helper()
	c.Wait("the status does not say how to make "+n.ID+" a member", 30*time.Second, func() bool {
		status, _ := c.Run("status")
		_, command, _ = strings.Cut(status, "run: tesd ")
		command, _, _ = strings.Cut(command, "\n")
		return command != ""
	})
	run(t, c, strings.Fields(command)...)
	waitForVoter(t, c, n)
	return command
}

func waitForVoter(t *testing.T, c *e2e.Cluster, n *e2e.Node) {
	t.Helper()
	c.Wait(n.ID+" does not vote", 30*time.Second, func() bool {
		status, err := c.Client().Cluster(t.Context())
		if err != nil {
			return false
		}
		for _, s := range status.Nodes {
			if s.ID == n.ID && s.Voter {
				return true
			}
		}
		return false
	})
}

// TestMembership checks that real nodes can be added, replaced and removed without losing a bump.
func TestMembership(t *testing.T) {
	testenv.SkipUnlessLong(t)
	t.Parallel()
	c := newCluster(t)
	l := startLoad(t, c, noClients)
	n4 := c.Add("n4")
	c.Start(n4)
	joinAsStatusAdvises(t, c, n4)
	l.wantBumpThrough(c.Nodes...)

	// n2 can be replaced only once it has lost its disk.
	n2 := c.Nodes[1]
	if _, code := c.Run("node", "add", n2.ID+"="+n2.Raft, "--replace"); code != exitConflict {
		t.Errorf("replacing a member that kept its data exited with %d, want 4", code)
	}
	c.Kill(n2)
	if err := os.RemoveAll(n2.DataDir); err != nil {
		t.Fatal(err)
	}
	c.Start(n2)
	if command := joinAsStatusAdvises(t, c, n2); !strings.HasSuffix(command, " --replace") {
		t.Errorf("the node that lost its disk says to run %q", command)
	}
	c.Ready()
	l.wantBumpThrough(c.Nodes...)

	// A removed node says so, and serves no reads.
	run(t, c, "node", "remove", "n4")
	resp, err := c.HTTP().Get(n4.URL + "/version/entities/" + hot)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	if body, err := io.ReadAll(resp.Body); resp.StatusCode != http.StatusServiceUnavailable || !strings.Contains(string(body), "removed") {
		t.Errorf("a read of the removed node: %s, %s, %v", resp.Status, body, err)
	}
	if err := c.Stop(n4); err != nil {
		t.Errorf("the removed node ended with %v", err)
	}
	c.Nodes = c.Nodes[:3]
	l.stopAndCheckHistory()
}
