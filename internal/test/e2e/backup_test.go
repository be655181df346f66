package e2e_test

import (
	"encoding/json"
	"os"
	"path/filepath"
	"reflect"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/internal/test/e2e"
	"github.com/tesd/tesd/internal/test/testenv"
)

// backup is what the command line says about a backup.
type backup struct {
	ClusterID, StateHash string
	Registries           []struct{ Revision uint64 }
}

func decode(t *testing.T, out string) (b backup) {
	t.Helper()
	if err := json.Unmarshal([]byte(out), &b); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	return b
}

// wipeAndRestore kills and wipes all nodes, restores the exact state of a backup on one of them and starts them.
func wipeAndRestore(t *testing.T, c *e2e.Cluster, on *e2e.Node, file string) backup {
	t.Helper()
	c.Kill(c.Nodes...)
	for _, n := range c.Nodes {
		if err := os.RemoveAll(n.DataDir); err != nil {
			t.Fatal(err)
		}
	}
	restored := decode(t, run(t, c, "restore", file, "--frozen=false", "--node-id", on.ID, "--data-dir", on.DataDir, "--peers", c.Peers(), "-o", "json"))
	for _, n := range c.Nodes {
		c.Start(n)
	}
	c.Ready()
	return restored
}

// TestBackup checks that a restored cluster has the state, the history and the idempotency keys of its backup. The test
// loses a whole cluster twice. It goes on from a backup that was taken under load, and then from the data directory of
// one node.
func TestBackup(t *testing.T) {
	testenv.SkipUnlessLong(t)
	t.Parallel()
	c := newCluster(t)
	first, err := c.Client().Bump(t.Context(), patch(), client.IdempotencyKey("first"))
	if err != nil {
		t.Fatal(err)
	}
	l := startLoad(t, c, 4)
	l.wantBumpThrough(c.Nodes...)
	file := filepath.Join(t.TempDir(), "tesd.backup")
	taken := decode(t, run(t, c, "backup", file, "-o", "json"))
	l.wantBumpThrough(c.Nodes...)
	l.stop()
	before := history(t, c.Client())[:taken.Registries[0].Revision]

	restored := wipeAndRestore(t, c, c.Nodes[1], file)
	status := c.Status()
	if restored.StateHash != taken.StateHash || *status.Nodes[0].StateHash != taken.StateHash || restored.ClusterID == taken.ClusterID {
		t.Errorf("the backup is %+v, was restored as %+v, and the cluster is %+v", taken, restored, status)
	}
	if after := history(t, c.Client()); !reflect.DeepEqual(before, after) {
		t.Errorf("the history differs:\n%.2000s", cmp.Diff(before, after))
	}
	again, err := c.Client().Bump(t.Context(), patch(), client.IdempotencyKey("first"))
	if err != nil || !again.Replayed || again.Signature != first.Signature {
		t.Errorf("the first bump was %+v, and repeated it is %+v, %v", first, again, err)
	}

	// Without a majority, a backup through the API is refused, but one from a stopped node's directory works.
	c.Kill(c.Nodes[0], c.Nodes[1])
	if _, code := c.Run("backup", file+".new", "--endpoints", c.Nodes[2].URL, "--timeout", "1s"); code != exitUnavailable {
		t.Errorf("a backup that may lack writes exited with %d, want 5", code)
	}
	c.Kill(c.Nodes[2])
	run(t, c, "backup", file+".offline", "--data-dir", c.Nodes[2].DataDir)
	for _, n := range c.Nodes {
		c.Start(n)
	}
	if restored := wipeAndRestore(t, c, c.Nodes[0], file+".offline"); restored.StateHash != taken.StateHash {
		t.Errorf("the state was %s, and is %s", taken.StateHash, restored.StateHash)
	}
}
