package upgrade_test

import (
	"path/filepath"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/tesd/tesd/fsm"
)

// TestRollback checks that an upgraded cluster can go back to a release of the same feature level, node by node, without losing a
// bump. The release must also restore both a backup file and a continuous backup of the upgraded cluster.
func TestRollback(t *testing.T) { forEachRelease(t, testRollback) }

func testRollback(t *testing.T, b *builds) {
	if b.level < fsm.MaxLevel {
		t.Skip("a cluster cannot go back to a lower feature level")
	}
	c, checkData := newReleasedCluster(t, b)
	for _, n := range c.Nodes {
		restartWith(t, c, n, b.current)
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
	load.awaitMoreBumps(c)
	for _, n := range c.Nodes {
		restartWith(t, c, n, b.old)
		load.awaitMoreBumps(c)
	}
	load.stop()
	load.check(t, c)
	checkData()
	c.Status() // fails unless all nodes reach the same state

	for _, backup := range []string{file, dir} {
		restoreCluster(t, c, b.old, backup)
		if diff := cmp.Diff(backedUp, runOld(t, c, "export")); diff != "" {
			t.Errorf("the registry from %s differs (-backed up +restored):\n%s", backup, diff)
		}
		c.Status() // fails unless all nodes reach the same state
	}
}
