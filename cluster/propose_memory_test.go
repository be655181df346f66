package cluster_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/tesd/tesd/cluster"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/node/admission"
	"github.com/tesd/tesd/internal/test/clustertest"
)

// largeApply returns a command of about the given size.
func largeApply(size int) fsm.Command {
	var op fsm.Apply
	for i := range size / fsm.MaxText {
		op.Entities = append(op.Entities, fsm.Entity{
			ID: fmt.Sprint("large:", i), Type: fsm.TypeComponent, CurrentVersion: "1.0.0", UpdateStrategy: fsm.Independent,
			DisplayName: "Large", Description: strings.Repeat("x", fsm.MaxText),
		})
	}
	return clustertest.Command(op)
}

// TestLeaderWithoutMemoryIsBusy checks that a leader refuses a forwarded command for which it lacks memory, before the
// command reaches the log.
func TestLeaderWithoutMemoryIsBusy(t *testing.T) {
	const memory = 20 << 20
	synctest.Test(t, func(t *testing.T) {
		budgets := make(map[string]*admission.Budget)
		c := clustertest.New(t, 3, func(cfg *cluster.Config) {
			seeded(cfg)
			cfg.Memory = &admission.Budget{Memory: memory}
			budgets[cfg.NodeID] = cfg.Memory
		})
		c.Ready()
		leader, follower := c.Leader(), c.Follower()
		wantBusy := func(size int, reason string) {
			t.Helper()
			before := leader.Current().LastLogIndex()
			_, err := follower.Propose(t.Context(), largeApply(size))
			if !errors.Is(err, cluster.ErrBusy) || !strings.Contains(err.Error(), reason) || leader.Current().LastLogIndex() != before {
				t.Errorf("a command of %d bytes returned %v, want ErrBusy with %q, and no new entry", size, err, reason)
			}
		}

		// A command costs several times its size, so one of 3 MiB never fits into 20 MiB.
		wantBusy(3<<20, "too little memory")

		// While other requests hold the memory of every node, a command of 1.5 MiB is refused too, but a bump succeeds.
		claims := make(map[string]*admission.Claim)
		for id, budget := range budgets {
			claims[id] = new(admission.Claim)
			budget.Hold(claims[id], admission.Large, memory, 0)
		}
		wantBusy(3<<19, "other large requests")
		mustBump(t, follower, "api:a", "")

		// Once the leader has free memory, the same command succeeds repeatedly.
		budgets[leader.ID].Release(claims[leader.ID]) // the followers stay full, and must apply the entries all the same
		for range 2 {
			if result, err := follower.Propose(t.Context(), largeApply(3<<19)); err != nil || result.Refusal != nil {
				t.Errorf("with free memory, got %v and %v", result.Refusal, err)
			}
		}
		c.Agree()
	})
}

// TestLargeEntriesKeepTheirDistance checks that the 16 entries which raft reads for a follower include only one large one.
// The second large command comes two entries after the first, so the leader puts 14 filler entries before it.
func TestLargeEntriesKeepTheirDistance(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t, 1, seeded)
		c.Ready()
		n := c.Leader()
		for i, step := range []struct {
			command fsm.Command
			entries uint64
		}{{largeApply(2 << 20), 1}, {patch("api:a"), 1}, {largeApply(2 << 20), 15}} {
			before := n.Current().LastLogIndex()
			if result, err := n.Propose(t.Context(), step.command); err != nil || result.Refusal != nil {
				t.Fatal(err, result.Refusal)
			}
			if got := n.Current().LastLogIndex() - before; got != step.entries {
				t.Errorf("command %d added %d entries, want %d", i, got, step.entries)
			}
		}
	})
}
