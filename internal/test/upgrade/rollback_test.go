package upgrade_test

import (
	"path/filepath"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/tesd/tesd/fsm"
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
	if _, err := output(".", b.current, "label", busy, "team=port", "--endpoints", c.Nodes[0].URL); err != nil {
		t.Fatal(err)
	}
	if _, err := output(".", b.current, "backup", file, "--endpoints", c.Nodes[0].URL); err != nil {
		t.Fatal(err)
	}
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
