package e2e_test

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/internal/test/e2e"
	"github.com/tesd/tesd/internal/test/testenv"
)

// TestRollbackCostsNoVersion checks with real processes that jobs which keep retrying get no version
// from disk snapshots, and that the backup then brings the lost versions back.
func TestRollbackCostsNoVersion(t *testing.T) {
	testenv.SkipUnlessLong(t)
	t.Parallel()
	c := newCluster(t)
	run(t, c, "create", "rolled", "1.0.0")
	saved, snapshots := filepath.Join(c.Dir(), "saved"), filepath.Join(c.Dir(), "snapshots")
	stopFollowing := c.Follow(binary, saved)
	c.AwaitBackup()
	restartAfter := func(change func(n *e2e.Node) error) {
		c.Kill(c.Nodes...)
		for _, n := range c.Nodes {
			if err := change(n); err != nil {
				t.Fatal(err)
			}
		}
		for _, n := range c.Nodes {
			c.Start(n)
		}
	}

	// An ordinary restart freezes nothing.
	restartAfter(func(n *e2e.Node) error { return os.CopyFS(filepath.Join(snapshots, n.ID), os.DirFS(n.DataDir)) })
	c.Ready()
	run(t, c, "bump", "minor", "rolled")
	c.AwaitBackup()

	// The job at each node is told of the freeze, and never gets 1.1.0.
	restartAfter(func(n *e2e.Node) error {
		return errors.Join(os.RemoveAll(n.DataDir), os.Rename(filepath.Join(snapshots, n.ID), n.DataDir))
	})
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	var jobs sync.WaitGroup
	for _, n := range c.Nodes {
		jobs.Go(func() {
			err := bumpUntilAnswered(ctx, c.Client(n))
			if refusal, _ := errors.AsType[*client.Error](err); refusal == nil || refusal.Code != client.CodeRegistryFrozen {
				t.Errorf("the job at %s got the error %v, want %s", n.ID, err, client.CodeRegistryFrozen)
			}
		})
	}
	jobs.Wait()

	// The restore chooses the history with the lost version.
	c.Wait("the backup has not begun a second history", time.Minute, func() bool {
		_, err := os.Stat(filepath.Join(saved, "000002"))
		return err == nil
	})
	stopFollowing()
	if out := run(t, c, "backup", "--check", saved); !strings.Contains(out, "Left out "+filepath.Join(saved, "000002")) {
		t.Errorf("the check does not say what it leaves out:\n%s", out)
	}
	wipeAndRestore(t, c, c.Nodes[0], saved)
	if got := strings.TrimSpace(run(t, c, "bump", "minor", "rolled", "-o", "version")); got != "1.2.0" {
		t.Errorf("the restored cluster hands out %s, want 1.2.0", got)
	}
}

func bumpUntilAnswered(ctx context.Context, c *client.Client) error {
	for {
		_, err := c.Bump(ctx, client.BumpRequest{EntityID: "rolled", Scope: client.Minor})
		if ctx.Err() != nil || !errors.Is(err, client.ErrUnavailable) && !errors.Is(err, client.ErrUnknownOutcome) {
			return err
		}
	}
}
