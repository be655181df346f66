package cluster_test

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/tesd/tesd/cluster"
	"github.com/tesd/tesd/internal/test/clustertest"
	"github.com/tesd/tesd/internal/test/testenv"
)

// openAlone opens a node that is a cluster of its own, on a real directory and port.
func openAlone(t *testing.T, dir, id string, settings ...func(*cluster.Config)) (*cluster.Node, error) {
	t.Helper()
	storage, err := cluster.OpenDir(dir, nil)
	if err != nil {
		return nil, err
	}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	address := l.Addr().String()
	l.Close()
	cfg := cluster.Config{
		NodeID: id, RaftAddress: address, Peers: []cluster.Peer{{ID: id, Address: address}},
		RegistryID: clustertest.Registry, Seed: clustertest.Seed, Storage: storage,
		Timing: cluster.Timing{Heartbeat: 30 * time.Millisecond}, // each start waits for an election
	}
	for _, set := range settings {
		set(&cfg)
	}
	node, err := cluster.Open(cfg)
	if err != nil {
		storage.Close()
	}
	return node, err
}

// serve runs a node while do does something with it, and stops it.
func serve(t *testing.T, n *cluster.Node, do func()) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { done <- n.Run(ctx) }()
	do()
	cancel()
	if err := <-done; err != nil {
		t.Errorf("stopping: %v", err)
	}
}

// startAlone starts the node n1 in a data directory and waits until it is ready. stop returns the error of its run.
func startAlone(t *testing.T, dir string) (n *cluster.Node, stop func() error) {
	t.Helper()
	n, err := openAlone(t, dir, "n1")
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- n.Run(ctx) }()
	stop = sync.OnceValue(func() error {
		cancel()
		return <-ended
	})
	t.Cleanup(func() { stop() })
	waitFor(t, "the node does not become ready", func() bool { return ready(n) })
	return n, stop
}

// waitFor waits in real time.
func waitFor(t *testing.T, what string, holds func() bool) {
	t.Helper()
	for end := time.Now().Add(20 * time.Second); !holds(); <-time.After(5 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatal(what)
		}
	}
}

func ready(n *cluster.Node) bool {
	for _, check := range n.Ready() {
		if !check.OK {
			return false
		}
	}
	return true
}

// TestDirectoryOutlivesItsNode checks that a data directory keeps the state across restarts, is private to its user,
// and is refused by another node.
func TestDirectoryOutlivesItsNode(t *testing.T) {
	testenv.SkipOnWindows(t, "permission bits")
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "data")

	// Each of three runs makes one bump, and the second also takes a snapshot.
	for want := range 3 {
		n, err := openAlone(t, dir, "n1")
		if err != nil {
			t.Fatal(err)
		}
		serve(t, n, func() {
			waitFor(t, "the node is not ready", func() bool { return ready(n) })
			r, _ := n.View().Registry(clustertest.Registry)
			if got := r.Revision(); got != uint64(want+1) { // the import, and one bump for each earlier run
				t.Errorf("the registry is at revision %d, want %d", got, want+1)
			}
			if result, err := n.Propose(t.Context(), patch("api:a")); err != nil || result.Refusal != nil {
				t.Error(err, result.Refusal)
			}
			if want == 1 {
				if err := n.Snapshot(); err != nil {
					t.Error(err)
				}
			}
		})
	}

	// Only the owner can read the files.
	files := 0
	err := filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		info, err := d.Info()
		if err == nil && !d.IsDir() {
			files++
			if info.Mode().Perm()&0o077 != 0 {
				t.Errorf("%s has mode %v: it may hold the signing key", path, info.Mode())
			}
		}
		return err
	})
	if files != 3 {
		t.Errorf("the directory has %d files, want a log and the two of a snapshot", files)
	}
	if info, _ := os.Stat(dir); err != nil || info.Mode().Perm() != 0o700 {
		t.Errorf("the directory has mode %v, %v", info.Mode(), err)
	}
	if _, err := openAlone(t, dir, "n2"); err == nil || !strings.Contains(err.Error(), `belongs to node "n1"`) {
		t.Errorf("another node's directory: %v", err)
	}
}

// snapshotsIn returns the names of the two snapshots in a data directory, the newest first.
func snapshotsIn(t *testing.T, dir string) []string {
	t.Helper()
	storage, err := cluster.OpenDir(dir, nil)
	if err != nil {
		t.Fatal(err)
	}
	all, err := storage.Snapshots.List()
	if err := errors.Join(err, storage.Close()); err != nil || len(all) != 2 {
		t.Fatalf("snapshots: %v, %v", all, err)
	}
	return []string{all[0].ID, all[1].ID}
}

// TestNodeWithADamagedSnapshot checks that a node whose newest snapshot is damaged starts from the older one, loses nothing,
// and logs a warning. If both are damaged, it refuses to run.
func TestNodeWithADamagedSnapshot(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	run := func(do func(n *cluster.Node)) (warned bool) {
		log := hclog.NewInterceptLogger(&hclog.LoggerOptions{Output: io.Discard})
		log.RegisterSink(&sink{func(message string) { warned = warned || strings.Contains(message, "a snapshot is damaged") }})
		n, err := openAlone(t, dir, "n1", func(cfg *cluster.Config) { cfg.Logger = log })
		if err != nil {
			t.Fatal(err)
		}
		serve(t, n, func() {
			waitFor(t, "the node is not ready", func() bool { return ready(n) })
			do(n)
		})
		return warned
	}
	run(func(n *cluster.Node) {
		for range 4 {
			if result, err := n.Propose(t.Context(), patch("api:a")); err != nil || result.Refusal != nil {
				t.Fatal(err, result.Refusal)
			}
			if err := n.Snapshot(); err != nil {
				t.Fatal(err)
			}
		}
	})
	snapshots := snapshotsIn(t, dir) // the two that are kept, the newest first
	damage := func(id string) {
		if err := os.Truncate(filepath.Join(dir, "snapshots", id, "state.bin"), 100); err != nil {
			t.Fatal(err)
		}
	}
	damage(snapshots[0])
	if !run(func(n *cluster.Node) {
		// The size must be that of the intact snapshot, and not the 100 bytes of the damaged one.
		if got := versionIn(t, n.View(), "api:a"); got != "1.0.4" || n.SnapshotSize() < 500 {
			t.Errorf("api:a came back at %s, from a snapshot of %d bytes", got, n.SnapshotSize())
		}
	}) {
		t.Error("the node does not say that a snapshot is damaged")
	}
	damage(snapshots[1])
	n, err := openAlone(t, dir, "n1")
	if err != nil {
		t.Fatal(err)
	}
	if err := n.Run(t.Context()); !errors.Is(err, cluster.ErrDiskFailed) {
		t.Errorf("both snapshots are damaged, and the node ended with %v", err)
	}
}

// TestSettingsThatCameTooLate checks that a node logs that history-keep is fixed at bootstrap, but only when it
// restarts with a different value.
func TestSettingsThatCameTooLate(t *testing.T) {
	testenv.SkipUnlessWide(t)
	t.Parallel()
	dir := t.TempDir()
	var told atomic.Bool
	keep := func(n uint64) func(*cluster.Config) {
		return func(c *cluster.Config) {
			c.HistoryKeep = n
			log := hclog.NewInterceptLogger(&hclog.LoggerOptions{Output: io.Discard})
			log.RegisterSink(&sink{func(message string) {
				if strings.Contains(message, "fixed at bootstrap") {
					told.Store(true)
				}
			}})
			c.Logger = log
		}
	}
	for _, c := range []struct {
		keep uint64
		told bool
	}{{keep: 5, told: false}, {keep: 5, told: false}, {keep: 6, told: true}} {
		n, err := openAlone(t, dir, "n1", keep(c.keep))
		if err != nil {
			t.Fatal(err)
		}
		serve(t, n, func() {
			waitFor(t, "the node is not ready", func() bool { return ready(n) })
			if c.told {
				waitFor(t, "the node does not tell that history-keep has no effect", told.Load)
			}
		})
		if told.Load() != c.told {
			t.Errorf("--history-keep %d: told %v, want %v", c.keep, told.Load(), c.told)
		}
	}
}

// sink gets the messages of a log.
type sink struct{ take func(message string) }

// Accept takes one.
func (s *sink) Accept(_ string, _ hclog.Level, message string, _ ...any) { s.take(message) }

// TestConfigFaultsAreReportedAtOnce checks that one error names every mistake in a configuration.
func TestConfigFaultsAreReportedAtOnce(t *testing.T) {
	err := (&cluster.Config{
		NodeID: "a b", RegistryID: "-", RaftAddress: "here",
		Peers: []cluster.Peer{{ID: "n1", Address: "nowhere"}, {ID: "n1", Address: "127.0.0.1:2"}},
	}).Validate()
	for _, want := range []string{"node id", "registry id", "storage is required", `"nowhere"`, "is duplicated", "raft address"} {
		if err == nil || !strings.Contains(strings.ReplaceAll(err.Error(), "address nowhere", `"nowhere"`), want) {
			t.Errorf("the faults do not tell %q: %v", want, err)
		}
	}
}
