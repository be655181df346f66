package cluster_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
	"github.com/tesd/tesd/cluster"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/test/clustertest"
)

// largeEntryLog records the indexes of the entries above 256 KiB.
type largeEntryLog struct {
	raft.LogStore
	indexes *sync.Map
}

func (l largeEntryLog) StoreLogs(logs []*raft.Log) error {
	for _, entry := range logs {
		if len(entry.Data) > 256<<10 {
			l.indexes.Store(entry.Index, true)
		}
	}
	return l.LogStore.StoreLogs(logs)
}

// TestRetriesOfALargeWrite checks that a large write enters the log once, wherever and whenever it
// is retried, and that only a leader with a quorum answers a retry.
func TestRetriesOfALargeWrite(t *testing.T) {
	var apply fsm.Apply
	random := rand.NewChaCha8([32]byte{})
	for i := range 150 {
		name := make([]byte, 2000) // random, because the log compresses entries
		random.Read(name)
		apply.Entities = append(apply.Entities, fsm.Entity{
			ID: fmt.Sprint("e", i), Type: fsm.TypeGlobal, CurrentVersion: "1.0.0", UpdateStrategy: fsm.Independent,
			DisplayName: fmt.Sprintf("%x", name),
		})
	}
	write := fsm.Command{Registry: "large", Actor: "test", Key: "k", Op: apply}
	synctest.Test(t, func(t *testing.T) {
		var large sync.Map
		c := clustertest.New(t, 3, func(cfg *cluster.Config) {
			cluster.SetAboveDisk(cfg, func(log raft.LogStore) raft.LogStore { return largeEntryLog{log, &large} })
		})
		c.Ready()
		leader := c.Leader()
		c.Wait("the level is not raised", time.Minute, func() bool { return leader.View().Level() == fsm.MaxLevel })
		retryAt := func(n *clustertest.Node) {
			result, err := n.Propose(t.Context(), write)
			if err != nil || !result.Replayed || result.Revision != 1 {
				t.Errorf("a retry at %s got revision %d (replayed: %t) and the error %v, want a replay of 1",
					n.ID, result.Revision, result.Replayed, err)
			}
		}

		// The first attempt times out on a slow link, and each node gets a retry meanwhile.
		c.Net.Limit(leader.ID, 2<<20)
		impatient, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
		defer cancel()
		if _, err := leader.Propose(impatient, write); !errors.Is(err, cluster.ErrUnknownOutcome) {
			t.Fatalf("the first attempt returned %v, want an unknown outcome", err)
		}
		var retries sync.WaitGroup
		for _, n := range c.Nodes {
			retries.Go(func() { retryAt(n) })
		}
		retries.Wait()

		// A leader that is cut off cannot know whether the result still holds, but its successor can.
		c.Net.Isolate(leader.ID)
		if _, err := leader.Propose(t.Context(), write); err == nil {
			t.Error("an isolated leader answered a retry")
		}
		retryAt(c.Leader(leader))
		c.Net.HealAll()
		c.Agree()

		copies := 0
		for range large.Range {
			copies++
		}
		if copies != 1 {
			t.Errorf("the log has %d copies of the write, want 1", copies)
		}
	})
}
