package e2e_test

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/internal/test/e2e"
	"github.com/tesd/tesd/internal/test/testenv"
)

// TestRemovedDataDirectories removes the data directory of a member, which must exit. It then shrinks the cluster to one
// node and removes that node's directory too. The node must still serve a complete backup.
func TestRemovedDataDirectories(t *testing.T) {
	testenv.SkipUnlessLong(t)
	t.Parallel()
	c := newCluster(t)
	run := func(args ...string) string {
		t.Helper()
		out, code := c.Run(args...)
		if code != 0 {
			t.Fatalf("tesd %s exited with %d", strings.Join(args, " "), code)
		}
		return out
	}
	wantDiskFailure := func(n *e2e.Node, err error) {
		t.Helper()
		if exit, ok := errors.AsType[*exec.ExitError](err); !ok || exit.ExitCode() != 9 || !strings.Contains(c.Log(n), "it was removed") {
			t.Errorf("%s ended with %v, want exit code 9 and the reason", n.ID, err)
		}
	}
	last, spare, lost := c.Nodes[0], c.Nodes[1], c.Nodes[2]
	if err := os.RemoveAll(lost.DataDir); err != nil {
		t.Fatal(err)
	}
	wantDiskFailure(lost, c.Exited(lost))
	run("bump", "patch", hot)

	run("node", "remove", lost.ID)
	run("node", "remove", spare.ID)
	c.Kill(spare)
	run("bump", "patch", hot)
	before := run("backup", filepath.Join(c.Dir(), "before"))
	if err := os.RemoveAll(last.DataDir); err != nil {
		t.Fatal(err)
	}
	c.Wait("the last node does not say what to do", 10*time.Second, func() bool { return strings.Contains(c.Log(last), "data_lost") })
	if status, _ := c.Run("status"); !strings.Contains(status, "tesd backup --stale") {
		t.Errorf("the status does not say what to do:\n%s", status)
	}
	_, wantHash, _ := strings.Cut(before, "state hash")
	if after := run("backup", "--stale", filepath.Join(c.Dir(), "after")); !strings.HasSuffix(after, wantHash) {
		t.Errorf("the backup has\n%s\nwant\n%s", after, before)
	}
	wantDiskFailure(last, c.Stop(last))
}

// TestLastCopyIsSaved checks that a single node which loses its log saves a backup by itself, so
// that stopping it loses nothing.
func TestLastCopyIsSaved(t *testing.T) {
	testenv.SkipUnlessWide(t)
	t.Parallel()
	c := e2e.NewOn(t, []*e2e.Host{nil}, binary)
	createHotEntity(t, c)
	n := c.Nodes[0]
	_, wantHash, _ := strings.Cut(run(t, c, "backup", filepath.Join(c.Dir(), "before")), "state hash")

	if err := os.Remove(filepath.Join(n.DataDir, "raft.db")); err != nil {
		t.Fatal(err)
	}
	c.Wait("the node saves no backup", 20*time.Second, func() bool { return strings.Contains(c.Log(n), "rescue_saved") })
	c.Kill(n)

	saved, _ := filepath.Glob(filepath.Join(n.DataDir, "rescue-*.backup"))
	if len(saved) != 1 {
		t.Fatalf("the node has saved %q, want one file", saved)
	}
	if got := run(t, c, "backup", "--check", saved[0]); !strings.Contains(got, strings.TrimSpace(wantHash)) {
		t.Errorf("the saved backup has\n%s\nwant the state hash%s", got, wantHash)
	}
}

// TestHangups checks that a node keeps serving and stops cleanly after its log's pipe is closed and it gets SIGHUP.
func TestHangups(t *testing.T) {
	testenv.SkipUnlessLong(t)
	t.Parallel()
	c := e2e.NewOn(t, []*e2e.Host{nil}, binary)
	createHotEntity(t, c)
	n := c.Nodes[0]
	c.Kill(n)
	reader, writer, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer writer.Close()
	n.Stderr = writer
	c.Start(n)
	c.Ready()
	reader.Close()
	c.Signal(n, syscall.SIGHUP)
	if _, err := c.Client().Bump(t.Context(), client.BumpRequest{Scope: client.Patch, EntityID: hot}); err != nil {
		t.Error(err)
	}
	if err := c.Stop(n); err != nil { // which writes the rest of the log
		t.Errorf("the node ended with %v", err)
	}
}

// TestUnreadableDataDirectory checks that a node which may not read its directory, or a file in it, says who must own
// them.
func TestUnreadableDataDirectory(t *testing.T) {
	testenv.SkipUnlessWide(t)
	t.Parallel()
	c := e2e.NewOn(t, []*e2e.Host{nil}, binary)
	n := c.Nodes[0]
	c.Kill(n)
	for _, name := range []string{".", "settings.json", "raft.db"} {
		path := filepath.Join(n.DataDir, name)
		if err := os.Chmod(path, 0); err != nil {
			t.Fatal(err)
		}
		args := []string{binary, "serve", "--data-dir", n.DataDir}
		if os.Geteuid() == 0 { // without these capabilities, the modes also hold for root
			args = append([]string{"setpriv", "--bounding-set", "-dac_override,-dac_read_search"}, args...)
		}
		out, err := exec.CommandContext(t.Context(), args[0], args[1:]...).CombinedOutput()
		if err == nil || !strings.Contains(string(out), "permission denied; the user who runs tesd must own the data directory") {
			t.Errorf("with an unreadable %s, the node ends with %v:\n%s", name, err, out)
		}
		if err := os.Chmod(path, 0o700); err != nil {
			t.Fatal(err)
		}
	}
}

// TestMountPointForSnapshots checks that an empty folder for the snapshots, such as a mount point, does not keep a new
// node from starting.
func TestMountPointForSnapshots(t *testing.T) {
	testenv.SkipUnlessWide(t)
	t.Parallel()
	c := e2e.NewOn(t, nil, binary)
	n := c.Add("n1")
	if err := os.MkdirAll(filepath.Join(n.DataDir, "snapshots"), 0o700); err != nil {
		t.Fatal(err)
	}
	c.StartWith(n, "serve", "--init", "--data-dir", n.DataDir, "--http", n.HTTP, "--raft", n.Raft)
	c.Ready()
}
