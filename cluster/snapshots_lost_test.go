package cluster_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tesd/tesd/cluster"
	"github.com/tesd/tesd/internal/test/clustertest"
	"github.com/tesd/tesd/internal/test/testenv"
)

// restoredDir returns a new data directory whose whole state is in a snapshot. api:a is at 1.0.1 there.
func restoredDir(t *testing.T) string {
	t.Helper()
	n, stop := startAlone(t, t.TempDir())
	if _, err := n.Propose(t.Context(), patch("api:a")); err != nil {
		t.Fatal(err)
	}
	var backup bytes.Buffer
	_, err := n.View().WriteTo(&backup)
	if err := errors.Join(err, stop()); err != nil {
		t.Fatal(err)
	}
	dir := filepath.Join(t.TempDir(), "data")
	if _, err := cluster.RestoreDir(dir, "n1", []cluster.Peer{{ID: "n1", Address: "127.0.0.1:1"}}, load(t, backup.Bytes()), nil); err != nil {
		t.Fatal(err)
	}
	return dir
}

// TestLostSnapshotIsReplaced checks that a running node whose snapshots are removed writes a new one, so that it can start
// again with its state.
func TestLostSnapshotIsReplaced(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		electionTimeout time.Duration
		stopsAtOnce     bool
	}{
		"right before the node stops":      {30 * time.Millisecond, true},
		"before the node applies an entry": {time.Minute, false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir := restoredDir(t) // only its snapshot has the state, with api:a at 1.0.1
			snapshots := filepath.Join(dir, "snapshots")
			n, err := openAlone(t, dir, "n1", func(cfg *cluster.Config) { cfg.Timing.Heartbeat = test.electionTimeout })
			if err != nil {
				t.Fatal(err)
			}
			serve(t, n, func() {
				waitFor(t, "the node does not start", func() bool { return n.Status().Term > 0 && (ready(n) || !test.stopsAtOnce) })
				// A rename is atomic, whereas RemoveAll would race with the node as it writes the new snapshot.
				if err := os.Rename(snapshots, filepath.Join(t.TempDir(), "lost")); err != nil {
					t.Fatal(err)
				}
				waitFor(t, "the node writes no snapshot", func() bool {
					written, _ := filepath.Glob(filepath.Join(snapshots, "*[0-9]"))
					return test.stopsAtOnce || len(written) > 0
				})
			})

			n, stop := startAlone(t, dir)
			if got := versionIn(t, n.View(), "api:a"); got != "1.0.1" {
				t.Errorf("api:a is at %s, want 1.0.1", got)
			}
			if err := stop(); err != nil {
				t.Errorf("stopping: %v", err)
			}
		})
	}
}

// TestLostSnapshotCannotBeReplaced checks that a node which cannot replace its lost snapshot warns against stopping it,
// still serves reads, and ends with ErrDiskFailed. The test puts a file where the directory of snapshots belongs.
func TestLostSnapshotCannotBeReplaced(t *testing.T) {
	testenv.SkipUnlessWide(t)
	t.Parallel()
	testenv.SkipOnWindows(t, "to replace a link to a directory with a file")
	dir := restoredDir(t) // only its snapshot has the state, with api:a at 1.0.1

	// Unlike a directory, a symbolic link can be replaced with a file atomically, so the node cannot recreate it in between.
	snapshots, target := filepath.Join(dir, "snapshots"), filepath.Join(t.TempDir(), "snapshots")
	if err := errors.Join(os.Rename(snapshots, target), os.Symlink(target, snapshots)); err != nil {
		t.Fatal(err)
	}
	n, stop := startAlone(t, dir)

	blocker := filepath.Join(dir, "file")
	if err := errors.Join(os.WriteFile(blocker, nil, 0o600), os.Rename(blocker, snapshots)); err != nil {
		t.Fatal(err)
	}
	waitFor(t, "the node stays ready", func() bool { return strings.Contains(n.Status().Problem, "do not stop the node") })
	if view, err := n.Read(t.Context(), cluster.ReadOptions{Registry: clustertest.Registry}); err != nil || versionIn(t, view, "api:a") != "1.0.1" {
		t.Errorf("the node does not serve a backup: %v", err)
	}
	if err := stop(); !errors.Is(err, cluster.ErrDiskFailed) {
		t.Errorf("the node ended with %v", err)
	}
}

// TestLostSnapshotIsDisplaced replaces the snapshots with two of a later term. Raft keeps those instead of a new one, which
// must count as a failure.
func TestLostSnapshotIsDisplaced(t *testing.T) {
	testenv.SkipUnlessWide(t)
	t.Parallel()
	dir := restoredDir(t)
	_, stop := startAlone(t, dir)

	own, err := filepath.Glob(filepath.Join(dir, "snapshots", "*"))
	if err != nil || len(own) != 1 {
		t.Fatal(own, err)
	}
	for _, id := range []string{"1000-1-1", "1000-1-2"} {
		foreign := filepath.Join(dir, "snapshots", id)
		meta := fmt.Appendf(nil, `{"Version": 1, "ID": %q, "Term": 1000, "Index": 1}`, id)
		if err := errors.Join(os.Mkdir(foreign, 0o700), os.WriteFile(filepath.Join(foreign, "meta.json"), meta, 0o600)); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.RemoveAll(own[0]); err != nil {
		t.Fatal(err)
	}
	if err := stop(); !errors.Is(err, cluster.ErrDiskFailed) || !strings.Contains(err.Error(), "move any snapshots") {
		t.Errorf("the node ended with %v", err)
	}
}

// TestRestoredNodeNeedsItsSnapshot checks that a restored node never starts an empty cluster, or that of another backup.
func TestRestoredNodeNeedsItsSnapshot(t *testing.T) {
	t.Parallel()
	for cause, isReplaced := range map[string]bool{"the restored state is missing": false, "its snapshot belongs to cluster": true} {
		t.Run(cause, func(t *testing.T) {
			t.Parallel()
			dir := restoredDir(t)
			snapshots := filepath.Join(dir, "snapshots")
			err := os.RemoveAll(snapshots)
			if err == nil && isReplaced {
				err = os.Rename(filepath.Join(restoredDir(t), "snapshots"), snapshots)
			}
			if err != nil {
				t.Fatal(err)
			}
			n, err := openAlone(t, dir, "n1")
			if err != nil {
				t.Fatal(err)
			}
			ctx, stop := context.WithTimeout(t.Context(), 20*time.Second)
			defer stop()
			if err := n.Run(ctx); !errors.Is(err, cluster.ErrDiskFailed) || !strings.Contains(err.Error(), cause) {
				t.Errorf("the node ended with %v", err)
			}
		})
	}
}

// TestDamagedSnapshotIsReplaced changes one bit of the only snapshot of a running node, which must be able to start again.
func TestDamagedSnapshotIsReplaced(t *testing.T) {
	t.Parallel()
	for name, beforeStop := range map[string]func(t *testing.T, n *cluster.Node, replaced func() bool){
		"before the node stops": func(*testing.T, *cluster.Node, func() bool) {},
		"after a failed read": func(t *testing.T, n *cluster.Node, replaced func() bool) {
			n.ScrubSnapshot()
			waitFor(t, "the node writes no snapshot", replaced)
			waitFor(t, "the node does not become ready again", func() bool { return ready(n) })
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir := restoredDir(t) // only its snapshot has the state, with api:a at 1.0.1
			files := func() []string {
				names, _ := filepath.Glob(filepath.Join(dir, "snapshots", "*[0-9]", "state.bin"))
				return names
			}
			n, stop := startAlone(t, dir)
			content, err := os.ReadFile(files()[0])
			if err != nil {
				t.Fatal(err)
			}
			content[len(content)/2] ^= 1
			if err := os.WriteFile(files()[0], content, 0o600); err != nil {
				t.Fatal(err)
			}
			if _, err := n.Propose(t.Context(), patch("api:a")); err != nil {
				t.Fatal(err)
			}
			beforeStop(t, n, func() bool { return len(files()) == 2 })
			if err := stop(); err != nil {
				t.Errorf("stopping: %v", err)
			}

			n, stop = startAlone(t, dir)
			if got := versionIn(t, n.View(), "api:a"); got != "1.0.2" {
				t.Errorf("api:a is at %s, want 1.0.2", got)
			}
			if err := stop(); err != nil {
				t.Errorf("stopping: %v", err)
			}
		})
	}
}

// TestSnapshotIsCheckedHourly checks that an idle node finds a flipped bit in its snapshot within about an hour, and
// writes a new one.
func TestSnapshotIsCheckedHourly(t *testing.T) {
	testenv.SkipUnlessLong(t)
	t.Parallel()
	dir := restoredDir(t)
	pattern := filepath.Join(dir, "snapshots", "*[0-9]", "state.bin")
	synctest.Test(t, func(t *testing.T) {
		storage, err := cluster.OpenDir(dir, nil)
		if err != nil {
			t.Fatal(err)
		}
		c := clustertest.New(t, 1, func(cfg *cluster.Config) { cfg.Storage = storage })
		c.Ready()
		files, _ := filepath.Glob(pattern)
		content, err := os.ReadFile(files[0])
		if err != nil {
			t.Fatal(err)
		}
		content[len(content)/2] ^= 1
		if err := os.WriteFile(files[0], content, 0o600); err != nil {
			t.Fatal(err)
		}

		<-time.After(time.Hour + time.Minute)
		if files, _ = filepath.Glob(pattern); len(files) != 2 {
			t.Errorf("the node has the snapshots %q, want a new one beside the damaged one", files)
		}
		c.Ready()
	})
}
