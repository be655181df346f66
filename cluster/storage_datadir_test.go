package cluster_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"weak"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cluster"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/test/clustertest"
	"github.com/tesd/tesd/internal/test/testenv"
)

// TestOnlyMemberLosesItsData takes the log away from a node in several ways. The node must refuse writes, and keep its
// state readable until it is stopped.
func TestOnlyMemberLosesItsData(t *testing.T) {
	testenv.SkipUnlessWide(t)
	t.Parallel()
	if runtime.GOOS == "windows" {
		t.Skip("an open file cannot be removed")
	}
	for name, lose := range map[string]func(file string, earlier []byte) error{
		"directory removed": func(file string, _ []byte) error { return os.RemoveAll(filepath.Dir(file)) },
		"file replaced": func(file string, earlier []byte) error {
			return errors.Join(os.WriteFile(file+".new", earlier, 0o600), os.Rename(file+".new", file))
		},
		"file emptied":     func(file string, _ []byte) error { return os.Truncate(file, 0) },
		"file overwritten": overwrite,
		"file zeroed":      func(file string, earlier []byte) error { return overwrite(file, make([]byte, len(earlier))) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			file := filepath.Join(t.TempDir(), "data", "raft.db")
			n, err := openAlone(t, filepath.Dir(file), "n1")
			if err != nil {
				t.Fatal(err)
			}
			ctx, stop := context.WithCancel(t.Context())
			defer stop()
			ended := make(chan error, 1)
			go func() { ended <- n.Run(ctx) }()
			waitFor(t, "the node does not become ready", func() bool { return ready(n) })
			earlier, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			bump := clustertest.Command(fsm.Bump{EntityID: "api:a", Scope: fsm.Patch})
			acknowledged := 2 // bbolt itself notices a copy that is only one write old
			for range acknowledged {
				if _, err := n.Propose(ctx, bump); err != nil {
					t.Fatal(err)
				}
			}
			if err := lose(file, earlier); err != nil {
				t.Fatal(err)
			}

			waitFor(t, "the node does not notice", func() bool { // a write must not make it lose its last copy
				_, err := n.Propose(ctx, bump)
				if err == nil {
					acknowledged++
				}
				return err != nil && strings.Contains(err.Error(), "tesd backup --stale")
			})
			if ready(n) {
				t.Error("the node is still ready")
			}
			if _, err := n.Propose(ctx, bump); !errors.Is(err, cluster.ErrNotReady) || !strings.Contains(err.Error(), "tesd backup --stale") {
				t.Errorf("a write: %v", err)
			}
			if _, err := n.Read(ctx, cluster.ReadOptions{}); !errors.Is(err, cluster.ErrNotReady) {
				t.Errorf("a linearizable read: %v", err)
			}
			if view, err := n.Read(ctx, cluster.ReadOptions{Mode: cluster.Stale}); err != nil || versionIn(t, view, "api:a") != fmt.Sprint("1.0.", acknowledged) {
				t.Errorf("a stale read lacks the last write: %v", err)
			}
			stop()
			if err := <-ended; !errors.Is(err, cluster.ErrDiskFailed) {
				t.Errorf("the node ended with %v", err)
			}
		})
	}
}

// overwrite writes to the start of a file without truncating it.
func overwrite(file string, data []byte) error {
	f, err := os.OpenFile(file, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	_, err = f.Write(data)
	return errors.Join(err, f.Close())
}

// TestResultsAreReleased checks that raft's cache of log entries does not keep their results in memory.
func TestResultsAreReleased(t *testing.T) {
	t.Parallel()
	n, err := openAlone(t, t.TempDir(), "n1")
	if err != nil {
		t.Fatal(err)
	}
	serve(t, n, func() {
		waitFor(t, "the node does not become ready", func() bool { return ready(n) })
		var first weak.Pointer[fsm.Entity]
		for i := range 3 {
			result, err := n.Propose(t.Context(), clustertest.Command(fsm.Bump{EntityID: "api:a", Scope: fsm.Patch}))
			if err != nil {
				t.Fatal(err)
			}
			if i == 0 {
				first = weak.Make(&result.Entities[0])
			}
		}
		waitFor(t, "the result of the first bump stays in memory", func() bool {
			runtime.GC()
			return first.Value() == nil
		})
	})
}

// TestClientAtRaftPort checks that a client which is given the raft port as its endpoint is told so.
func TestClientAtRaftPort(t *testing.T) {
	testenv.SkipUnlessWide(t)
	t.Parallel()
	var address string
	n, err := openAlone(t, t.TempDir(), "n1", func(cfg *cluster.Config) { address = cfg.RaftAddress })
	if err != nil {
		t.Fatal(err)
	}
	serve(t, n, func() {
		for _, scheme := range []string{"http://", "https://"} {
			c, err := client.New([]string{scheme + address})
			if err == nil {
				_, err = c.Bump(t.Context(), client.BumpRequest{Scope: client.Patch, EntityID: "api:a"})
			}
			if !errors.Is(err, client.ErrUnavailable) || !strings.Contains(err.Error(), "this is the raft port of a node") {
				t.Errorf("with %s: %v", scheme, err)
			}
		}
	})
}
