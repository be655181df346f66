package e2e_test

import (
	"os/exec"
	"testing"

	"github.com/tesd/tesd/internal/test/e2e"
)

// TestPageOfAFullCluster checks that the page says when the state has reached its limit. The example registry exceeds 1
// KiB.
func TestPageOfAFullCluster(t *testing.T) {
	t.Parallel()
	browser := newBrowser(t)
	c := e2e.NewOn(t, make([]*e2e.Host, 1), binary, "--state-limit", "1KiB")
	c.Run("migrate", "../../../cmd/tesd/example-registry.json")
	p := newTab(t, browser, c.Nodes[0].URL)
	p.click("nav", "Cluster")
	p.wantPart(".lead p", "The cluster refuses most writes.")
	p.wantPart(".lead .warn", "The state is full, so new versions are refused")
	p.want("#health", "Cluster full")
}

// TestPageWarnsOfTwoVoters checks that the page advises a third voter.
func TestPageWarnsOfTwoVoters(t *testing.T) {
	t.Parallel()
	browser := newBrowser(t)
	c := e2e.NewOn(t, make([]*e2e.Host, 2), binary)
	p := newTab(t, browser, c.Nodes[0].URL)
	p.click("nav", "Cluster")
	p.want(".lead .warn", "One more failure stops writes, because the cluster has only two voters. Add a third voter.")
}

// TestPageShowsTheContinuousBackup checks that the page says how far a running "tesd backup --follow" has come.
func TestPageShowsTheContinuousBackup(t *testing.T) {
	t.Parallel()
	browser := newBrowser(t)
	c := e2e.NewOn(t, make([]*e2e.Host, 1), binary)
	follower := exec.Command(binary, "backup", "--follow", t.TempDir(), "--endpoints", c.Nodes[0].URL)
	if err := follower.Start(); err != nil {
		t.Fatal(err)
	}
	defer follower.Wait()
	defer follower.Process.Kill()
	p := newTab(t, browser, c.Nodes[0].URL)
	p.click("nav", "Cluster")
	p.wantPart(".backup", "The continuous backup is complete up to")
}
