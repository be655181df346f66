package cluster_test

import (
	"encoding/base64"
	"fmt"
	"math/rand/v2"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/hashicorp/raft"
	"github.com/tesd/tesd/cluster"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/test/clustertest"
	"github.com/tesd/tesd/internal/test/testenv"
)

// measuredLog reports the size of the data in each append.
type measuredLog struct {
	raft.LogStore
	report func(bytes int)
}

func (l measuredLog) StoreLogs(entries []*raft.Log) error {
	size := 0
	for _, entry := range entries {
		size += len(entry.Data)
	}
	l.report(size)
	return l.LogStore.StoreLogs(entries)
}

// TestFollowerCatchesUpInBoundedAppends checks that a follower gets at most 4 MiB at once. The test lets a follower
// miss six entries of 1.5 MB, which raft would send in one message.
func TestFollowerCatchesUpInBoundedAppends(t *testing.T) {
	testenv.SkipUnlessWide(t)
	synctest.Test(t, func(t *testing.T) {
		var stored atomic.Int64
		report := func(bytes int) {
			stored.Add(int64(bytes))
			if bytes > 4<<20 {
				t.Errorf("n3 stored %d bytes at once, want at most 4 MiB", bytes)
			}
		}
		c := clustertest.New(t, 3, func(cfg *cluster.Config) {
			seeded(cfg)
			if cfg.NodeID == "n3" {
				cluster.SetAboveDisk(cfg, func(log raft.LogStore) raft.LogStore { return measuredLog{log, report} })
			}
		})
		c.Ready()
		leadAndBump(t, c, c.Nodes[0])
		c.Crash(c.Nodes[2])

		var apply fsm.Apply
		random, noise := rand.NewChaCha8([32]byte{}), make([]byte, 3000) // which does not compress
		for i := range 500 {
			random.Read(noise)
			entity := clustertest.Entities()[0]
			entity.ID, entity.Type = fmt.Sprint("part", i), fsm.TypeComponent
			entity.Description = base64.StdEncoding.EncodeToString(noise)
			apply.Entities = append(apply.Entities, entity)
		}
		for range 6 {
			if result, err := c.Nodes[0].Propose(t.Context(), clustertest.Command(apply)); err != nil || result.Refusal != nil {
				t.Fatal(err, result.Refusal)
			}
		}

		c.Start(c.Nodes[2])
		c.Agree()
		if got := stored.Load(); got < 9e6 {
			t.Errorf("n3 stored %d bytes, want all six entries rather than a snapshot", got)
		}
	})
}
