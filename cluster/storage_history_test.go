package cluster_test

import (
	"bytes"
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/hashicorp/go-hclog"
	"github.com/tesd/tesd/cluster"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/test/clustertest"
	"github.com/tesd/tesd/internal/test/testenv"
)

// A historyNode is a node on a real directory, for tests of its history file.
type historyNode struct {
	*cluster.Node
	t     *testing.T
	dir   string
	stop  context.CancelFunc
	ended func() error // waits for the end of Run
}

func startHistoryNode(t *testing.T, dir string, settings ...func(*cluster.Config)) *historyNode {
	t.Helper()
	if runtime.GOOS == "windows" {
		t.Skip("an open file cannot be removed")
	}
	n, err := openAlone(t, dir, "n1", settings...)
	if err != nil {
		t.Fatal(err)
	}
	ctx, stop := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { done <- n.Run(ctx) }()
	h := &historyNode{n, t, dir, stop, sync.OnceValue(func() error { return <-done })}
	t.Cleanup(func() { h.ended() })
	waitFor(t, "the node does not become ready", func() bool { return ready(n) })
	return h
}

func (n *historyNode) file() string { return filepath.Join(n.dir, "history.cache") }

func (n *historyNode) hasFile() bool {
	_, err := os.Stat(n.file())
	return !errors.Is(err, fs.ErrNotExist)
}

func (n *historyNode) do(op fsm.Op) fsm.Result {
	n.t.Helper()
	result, err := n.Propose(n.t.Context(), clustertest.Command(op))
	if err != nil || result.Refusal != nil {
		n.t.Fatal(err, result.Refusal)
	}
	return result
}

// sealBlock makes a transaction that fills a block of the history, and one more that seals that block.
func (n *historyNode) sealBlock() {
	n.t.Helper()
	bump := fsm.Bump{EntityID: "api:a", Scope: fsm.Patch, Reason: strings.Repeat("r", fsm.MaxReason)}
	n.do(fsm.Batch{Requests: slices.Repeat([]fsm.Bump{bump}, 200)})
	n.do(bump)
}

// mustBackUp reads the whole history.
func (n *historyNode) mustBackUp() []byte {
	n.t.Helper()
	var file bytes.Buffer
	if _, err := n.View().WriteTo(&file); err != nil {
		n.t.Fatal(err)
	}
	if _, err := fsm.Restore(bytes.NewReader(file.Bytes())); err != nil {
		n.t.Fatal(err)
	}
	return file.Bytes()
}

// TestHistoryFileIsACache checks that the file exists only while it is needed, and that a restart fills it again.
func TestHistoryFileIsACache(t *testing.T) {
	testenv.SkipUnlessWide(t)
	t.Parallel()
	n := startHistoryNode(t, t.TempDir())
	n.sealBlock()
	if info, err := os.Stat(n.file()); err != nil || info.Size() == 0 || info.Mode().Perm() != 0o600 {
		t.Fatalf("the file is %v: %v", info, err)
	}
	if err := n.Snapshot(); err != nil {
		t.Fatal(err)
	}
	n.stop()
	if err := n.ended(); err != nil || n.hasFile() {
		t.Errorf("the node ends with %v, and leaves its file: %t", err, n.hasFile())
	}
	n.mustBackUp() // views stay readable

	const stale = "what a killed process has left"
	if err := os.WriteFile(n.file(), []byte(stale), 0o600); err != nil {
		t.Fatal(err)
	}
	again := startHistoryNode(t, n.dir)
	again.mustBackUp()
	if content, err := os.ReadFile(again.file()); err != nil || len(content) == 0 || bytes.Contains(content, []byte(stale)) {
		t.Errorf("after a restart, the file has %d bytes: %v", len(content), err)
	}
	if got, want := again.View().Size(), n.View().Size(); got != want {
		t.Errorf("the state has the size %d after a restart, and had %d", got, want)
	}
}

// TestHistoryFileIsRemoved removes the file, and then the whole directory. The node can still make a complete backup.
func TestHistoryFileIsRemoved(t *testing.T) {
	t.Parallel()
	n := startHistoryNode(t, filepath.Join(t.TempDir(), "data"))
	n.sealBlock()
	if err := os.Remove(n.file()); err != nil {
		t.Fatal(err)
	}
	n.sealBlock()
	want := n.mustBackUp()

	if err := os.RemoveAll(n.dir); err != nil {
		t.Fatal(err)
	}
	waitFor(t, "the node does not notice that its directory is gone", func() bool {
		_, err := n.Read(t.Context(), cluster.ReadOptions{})
		return err != nil && strings.Contains(err.Error(), "tesd backup --stale")
	})
	if !bytes.Equal(n.mustBackUp(), want) {
		t.Error("the last copy gives another backup")
	}
}

// TestHistoryStaysInMemory gives the file no room in two ways. The node must take writes, and warn once.
func TestHistoryStaysInMemory(t *testing.T) {
	testenv.SkipUnlessWide(t)
	t.Parallel()
	for _, cause := range []string{"little space", "a failed write"} {
		t.Run(cause, func(t *testing.T) {
			var free, warnings atomic.Uint64
			free.Store(1 << 30)
			log := hclog.NewInterceptLogger(&hclog.LoggerOptions{Output: io.Discard})
			log.RegisterSink(&sink{func(message string) {
				if message == "history_in_memory" {
					warnings.Add(1)
				}
			}})
			n := startHistoryNode(t, t.TempDir(), func(cfg *cluster.Config) {
				cfg.Logger = log
				cfg.Storage.Free = func() (uint64, error) { return free.Load(), nil }
			})
			if cause == "little space" {
				free.Store(40 << 20) // just above the 32 MiB that writes need
			} else if err := os.Mkdir(n.file(), 0o700); err != nil {
				t.Fatal(err)
			}
			n.sealBlock()
			n.sealBlock()
			n.mustBackUp()
			if content, _ := os.ReadFile(n.file()); len(content) > 0 || warnings.Load() != 1 || !ready(n.Node) {
				t.Errorf("the file has %d bytes, the log %d warnings, and the checks are %v", len(content), warnings.Load(), n.Ready())
			}

			free.Store(1 << 30)
			os.Remove(n.file())
			n.sealBlock()
			n.mustBackUp()
			if !n.hasFile() {
				t.Error("the file takes no blocks although there is room again")
			}
			if warning := n.Status().Warning; !strings.Contains(warning, "of old history in memory") {
				t.Errorf("the earlier blocks stay in memory until a restart, but the status warns of %q", warning)
			}
		})
	}
}

// TestDamagedHistoryStopsTheNode changes one bit of the file, and then reads that block in each way. The node must stop
// without giving a result, and have everything after a restart.
func TestDamagedHistoryStopsTheNode(t *testing.T) {
	t.Parallel()
	const reservation = 2 // the revision of the Reserve below, which follows the import
	commit := clustertest.Command(fsm.Commit{Reservation: reservation})
	commit.Key = "a repeated commit"
	for name, read := range map[string]func(n *historyNode) error{
		"a read": func(n *historyNode) error {
			r, _ := n.View().Registry(clustertest.Registry)
			_, err := r.Transaction(reservation)
			return err
		},
		"a command": func(n *historyNode) error {
			_, err := n.Propose(n.t.Context(), commit)
			return err
		},
		"a snapshot": func(n *historyNode) error { return n.Snapshot() },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			n := startHistoryNode(t, t.TempDir())
			n.do(fsm.Reserve{Bump: fsm.Bump{EntityID: "api:a", Scope: fsm.Minor}})
			committed := n.do(commit.Op)
			if err := n.Snapshot(); err != nil {
				t.Fatal(err)
			}
			snapshots, _ := filepath.Glob(filepath.Join(n.dir, "snapshots", "*"))
			n.sealBlock()
			version := versionIn(t, n.View(), "api:a")
			content, err := os.ReadFile(n.file())
			if err != nil {
				t.Fatal(err)
			}
			content[len(content)/2] ^= 1
			if err := overwrite(n.file(), content); err != nil {
				t.Fatal(err)
			}

			if err := read(n); err == nil {
				t.Error("the damaged block gives a result")
			}
			if err := n.ended(); !errors.Is(err, cluster.ErrDiskFailed) || !strings.Contains(err.Error(), n.file()) {
				t.Errorf("the node ends with %v", err)
			}
			if now, _ := filepath.Glob(filepath.Join(n.dir, "snapshots", "*")); !slices.Equal(now, snapshots) {
				t.Errorf("the snapshots were %q, and are %q", snapshots, now)
			}

			again := startHistoryNode(t, n.dir)
			again.mustBackUp()
			result, err := again.Propose(t.Context(), commit)
			if err != nil || result.Refusal != nil || result.Revision != committed.Revision {
				t.Errorf("after a restart, the repeated commit returns %+v, %v", result, err)
			}
			if got := versionIn(t, again.View(), "api:a"); got != version {
				t.Errorf("after a restart, the version is %s, want %s", got, version)
			}
		})
	}
}
