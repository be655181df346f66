package upgrade_test

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/test/e2e"
)

// TestRollback upgrades every node, and then takes each one back to the release while clients bump. The release also restores both
// kinds of backup of the upgraded cluster.
func TestRollback(t *testing.T) { forEachRelease(t, testRollback) }

func testRollback(t *testing.T, b *builds) {
	if b.level < fsm.MaxLevel {
		t.Skip("a cluster cannot go back to a lower feature level")
	}
	c, checkData := newReleasedCluster(t, b)
	for _, n := range c.Nodes {
		upgradeNode(t, c, n, b.current)
	}
	file, dir := filepath.Join(t.TempDir(), "backup"), t.TempDir()
	stopFollowing := c.Follow(b.current, dir)
	c.AwaitBackup()
	runCurrent(t, c, b, "label", busy, "team=port")
	runCurrent(t, c, b, "backup", file)
	c.AwaitBackup()
	stopFollowing()
	backedUp := runOld(t, c, "export")

	load := startBumps(t, c)
	load.goesOn(c)
	for _, n := range c.Nodes {
		upgradeNode(t, c, n, b.old)
		load.goesOn(c)
	}
	load.stop()
	load.check(t, c)
	checkData()
	c.Status()

	for _, backup := range []string{file, dir} {
		restoreCluster(t, c, b.old, backup)
		if diff := cmp.Diff(backedUp, runOld(t, c, "export")); diff != "" {
			t.Errorf("the registry from %s differs (-backed up +restored):\n%s", backup, diff)
		}
		c.Status()
	}
}

// runCurrent runs a command of this build's command line, which must succeed.
func runCurrent(t *testing.T, c *e2e.Cluster, b *builds, args ...string) {
	t.Helper()
	var endpoints []string
	for _, n := range c.Nodes {
		endpoints = append(endpoints, n.URL)
	}
	command := slices.Concat([]string{b.current}, args, []string{"--endpoints", strings.Join(endpoints, ",")})
	if _, err := output(".", command...); err != nil {
		t.Fatal(err)
	}
}
