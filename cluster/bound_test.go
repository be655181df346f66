package cluster_test

import (
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/tesd/tesd/cluster"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/test/clustertest"
	"github.com/tesd/tesd/internal/test/testenv"
)

// TestFullCluster checks that the state limit of one follower stops new versions at every node, until a registry is
// deleted.
func TestFullCluster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t, 3, func(cfg *cluster.Config) {
			seeded(cfg)
			if cfg.NodeID == "n3" {
				cfg.StateLimit = 200 << 10
			}
		})
		c.Ready()
		awaitSurvey()
		leadAndBump(t, c, c.Nodes[0])
		follower, small := c.Nodes[1], c.Nodes[2]
		mustApply := func(command fsm.Command) fsm.Result {
			t.Helper()
			result, err := follower.Propose(t.Context(), command)
			if err != nil || result.Refusal != nil {
				t.Fatalf("%v fails: %v, %v", command.Kind(), err, result.Refusal)
			}
			return result
		}
		keyed := patch("api:a")
		keyed.Key = "first"
		mustApply(keyed)
		reservation := mustApply(clustertest.Command(fsm.Reserve{Bump: fsm.Bump{Scope: fsm.Minor, EntityID: "component:b"}})).Revision

		// Add entities until the limit of n3 is reached.
		var full error
		for i := 0; full == nil && i < 10_000; i++ {
			entity := clustertest.Entities()[0]
			entity.ID, entity.Type, entity.DisplayName = fmt.Sprintf("filler%d", i), fsm.TypeComponent, strings.Repeat("x", 200)
			_, full = follower.Propose(t.Context(), fsm.Command{Registry: "filler", Actor: fsm.Anonymous, Op: fsm.Put{Entity: entity}})
		}
		if !errors.Is(full, cluster.ErrStateFull) || !strings.Contains(full.Error(), "the state-limit of node n3 is 200 KiB") {
			t.Fatalf("filling ends with %v", full)
		}
		for _, n := range c.Nodes {
			if _, err := n.Propose(t.Context(), patch("api:a")); !errors.Is(err, cluster.ErrStateFull) {
				t.Errorf("a bump at %s ends with %v", n.ID, err)
			}
		}
		c.Ready()
		c.Agree()
		if warning := small.Status().Warning; !strings.Contains(warning, "state-limit of 200 KiB, so new versions are refused") {
			t.Errorf("n3 warns of %q", warning)
		}

		// A retry and the commit of a reservation still work.
		if !mustApply(keyed).Replayed {
			t.Error("a retry is not replayed")
		}
		mustApply(clustertest.Command(fsm.Commit{Reservation: reservation}))

		// The last report of n3 has the size from before the deletion, which must not count against the new state.
		awaitSurvey()
		c.Crash(small)
		mustApply(fsm.Command{Registry: "filler", Actor: fsm.Anonymous, Op: fsm.DeleteRegistry{}})
		mustApply(patch("api:a"))
		awaitSurvey()
		mustApply(patch("api:a"))
	})
}

// TestFullClusterForgetsKeys fills a node with idempotency keys, and then sends nothing. A day later, there is room again.
func TestFullClusterForgetsKeys(t *testing.T) {
	testenv.SkipUnlessWide(t)
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		var fast atomic.Bool
		events := make(chan string, 1000)
		log := hclog.NewInterceptLogger(&hclog.LoggerOptions{Output: io.Discard})
		log.RegisterSink(&sink{func(message string) {
			if strings.HasPrefix(message, "state_") {
				events <- message
			}
		}})
		c := clustertest.New(t, 1, func(cfg *cluster.Config) {
			seeded(cfg)
			cfg.StateLimit = 100 << 10
			cfg.Logger = log
			cfg.Clock = func() time.Time { // so that the test need not simulate a whole day
				if fast.Load() {
					return began.Add(10 * time.Since(began))
				}
				return time.Now()
			}
		})
		c.Ready()
		n := c.Nodes[0]
		var full error
		for i := 0; full == nil && i < 10_000; i++ {
			bump := patch("api:a")
			bump.Key = fmt.Sprint("key", i)
			_, full = n.Propose(t.Context(), bump)
		}
		if !errors.Is(full, cluster.ErrStateFull) {
			t.Fatalf("filling ends with %v", full)
		}

		fast.Store(true)
		<-time.After(3 * time.Hour) // 30 hours on the node's clock
		mustBump(t, n, "api:a", "after")
		if count := len(events); count != 2 || <-events != "state_full" || <-events != "state_free" {
			t.Errorf("the log has %d events about the state, want state_full and then state_free", count)
		}
	})
}

// TestLargerFollowerStaysFull gives n3 a larger state than the others have. Its limit must still count after an entry that has
// no commands, such as a change of the membership.
func TestLargerFollowerStaysFull(t *testing.T) {
	testenv.SkipOnWindows(t, "to remove a file that is open")
	const limit = 1 << 20
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t, 3, func(cfg *cluster.Config) {
			seeded(cfg)
			cfg.StateLimit = limit
			if cfg.NodeID != "n3" {
				keepHistoryOnDisk(t, cfg)
			}
		})
		c.Ready()
		leader := c.Nodes[0]
		leadAndBump(t, c, leader)
		random, noise := rand.NewChaCha8([32]byte{}), make([]byte, fsm.MaxReason/2) // which does not compress
		for c.Nodes[2].View().Size() < limit {
			var batch fsm.Batch
			for range 100 {
				random.Read(noise)
				batch.Requests = append(batch.Requests, fsm.Bump{EntityID: "api:a", Scope: fsm.Patch, Reason: hex.EncodeToString(noise)})
			}
			if result, err := leader.Propose(t.Context(), clustertest.Command(batch)); err != nil || result.Refusal != nil {
				t.Fatal(err, result.Refusal)
			}
			c.Agree()
		}
		awaitSurvey()
		_, full := leader.Propose(t.Context(), patch("api:a"))
		if s := leader.Status(); !errors.Is(full, cluster.ErrStateFull) || s.StateBytes >= limit {
			t.Fatalf("a bump ends with %v, and the leader has %d bytes", full, s.StateBytes)
		}

		if !strings.Contains(full.Error(), "free some disk space on n3") {
			t.Errorf("a bump ends with %v, want advice about the disk of n3", full)
		}

		if err := leader.Current().RemoveNode(t.Context(), "n2"); err != nil {
			t.Fatal(err)
		}
		awaitSurvey()
		if _, err := leader.Propose(t.Context(), patch("api:a")); !errors.Is(err, cluster.ErrStateFull) {
			t.Errorf("after the removal, a bump ends with %v", err)
		}
	})
}

// TestVoteOfASmallNode adds n2, whose limit is below the state. It gets a vote only if the limit of n1 is no higher.
// Otherwise, its vote would make a working cluster full. A limit of 0 means none.
func TestVoteOfASmallNode(t *testing.T) {
	const small = 2 << 10
	for limit, wantsVote := range map[int64]bool{0: false, 1 << 20: false, small: true} {
		synctest.Test(t, func(t *testing.T) {
			var current atomic.Int64 // the limit of the next node that starts
			c := clustertest.New(t, 1, func(cfg *cluster.Config) {
				seeded(cfg)
				cfg.StateLimit = current.Load()
			})
			c.Ready()
			first := c.Nodes[0]
			c.Crash(first)
			current.Store(limit)
			c.Start(first)
			c.Ready()
			current.Store(small)
			added := c.Add()
			c.Start(added)
			if err := first.Current().AddNode(t.Context(), added.ID, added.ID+":9000", noReplace); err != nil {
				t.Fatal(err)
			}
			warning := first.Current().Members(t.Context())[1].Status.Warning
			if strings.Contains(warning, "it cannot become a voter") == wantsVote {
				t.Errorf("beside a limit of %d, the new node has the warning %q", limit, warning)
			}
			awaitSurvey()
			hasVote, isFull := first.Status().Voters == 2, added.Current().Room(added.View()).Full()
			if hasVote != wantsVote || isFull != wantsVote {
				t.Errorf("beside a limit of %d, the new node has a vote: %t, and calls the cluster full: %t", limit, hasVote, isFull)
			}
		})
	}
}

// keepHistoryOnDisk gives a node a real data directory. A node with the stores of clustertest has all its history in memory.
func keepHistoryOnDisk(t *testing.T, cfg *cluster.Config) {
	t.Helper()
	storage, err := cluster.OpenDir(t.TempDir(), nil)
	if err != nil {
		t.Fatal(err)
	}
	cfg.Storage = storage
}
