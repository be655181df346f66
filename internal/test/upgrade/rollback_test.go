package upgrade_test

import (
	"path/filepath"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/tesd/tesd/fsm"
)

// TestRollback checks that a cluster can go back to the last release, node by node, without losing
// a bump. If this build has a higher feature level, that holds until the last node is upgraded. The
// release must also restore both a backup file and a continuous backup from before the way back.
func TestRollback(t *testing.T) { withLastRelease(t, testRollback) }

func testRollback(t *testing.T, b *builds) {
	c, checkData := newReleasedCluster(t, b)
	upgraded := c.Nodes
	if b.level < fsm.MaxLevel {
		upgraded = c.Nodes[:len(c.Nodes)-1]
	}
	for _, n := range upgraded {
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
	for _, n := range upgraded {
		restartWith(t, c, n, b.old)
		load.awaitMoreBumps(c)
	}
	load.stop()
	load.check(t, c)
	checkData(b.old)
	c.Status() // fails unless all nodes reach the same state

	for _, backup := range []string{file, dir} {
		restoreCluster(t, c, b.old, backup)
		if diff := cmp.Diff(backedUp, runOld(t, c, "export")); diff != "" {
			t.Errorf("the registry from %s differs (-backed up +restored):\n%s", backup, diff)
		}
		c.Status() // fails unless all nodes reach the same state
	}
}
