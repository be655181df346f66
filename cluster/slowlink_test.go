package cluster_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
	"github.com/tesd/tesd/cluster"
	"github.com/tesd/tesd/internal/test/clustertest"
	"github.com/tesd/tesd/internal/test/testenv"
)

// slowDisk takes a second to write 4 MiB. Like bbolt at worst, it writes the last four entries again with each append.
type slowDisk struct{ raft.LogStore }

func (d slowDisk) StoreLogs(logs []*raft.Log) error {
	size := 0
	for _, l := range logs {
		size += len(l.Data)
	}
	for back := uint64(1); back <= 4; back++ {
		var earlier raft.Log
		if d.GetLog(logs[0].Index-back, &earlier) == nil {
			size += len(earlier.Data)
		}
	}
	<-time.After(time.Duration(size) * time.Second / (4 << 20))
	return d.LogStore.StoreLogs(logs)
}

// TestLargeWriteOnASlowLink imports 8 MiB while each node can send 5 Mbit/s. The leader must keep its
// role, bumps must wait no longer than the transfer takes, and reads not even that.
func TestLargeWriteOnASlowLink(t *testing.T) {
	testenv.SkipUnlessLong(t)
	t.Parallel()
	const lineRate = 5_000_000 / 8
	large := importOf(8000)
	for _, through := range []string{"leader", "follower"} {
		t.Run(through, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := clustertest.New(t, 3, func(cfg *cluster.Config) {
					seeded(cfg)
					cluster.SetAboveDisk(cfg, func(log raft.LogStore) raft.LogStore { return slowDisk{log} })
				})
				c.Ready()
				leader, node := c.Leader(), c.Leader()
				if through == "follower" {
					node = c.Follower()
				}
				term := leader.Status().Term
				for _, n := range c.Nodes {
					c.Net.Limit(n.ID, lineRate)
				}
				forbidAlarms(t, c)
				began := time.Now()
				imported := make(chan error, 1)
				go func() {
					result, err := node.Propose(t.Context(), large)
					if err == nil && result.Refusal != nil {
						err = result.Refusal
					}
					imported <- err
				}()
				<-time.After(time.Second)
				for _, n := range c.Nodes {
					start := time.Now()
					if _, err := n.Read(t.Context(), cluster.ReadOptions{}); err != nil {
						t.Errorf("reading through %s: %v", n.ID, err)
					}
					if took := time.Since(start); took > time.Second {
						t.Errorf("a read through %s took %v", n.ID, took)
					}
				}
				start := time.Now()
				mustBump(t, node, "api:a", "during")
				if took := time.Since(start); through == "follower" && took > 2*time.Second {
					t.Errorf("a bump waited %v for an import that the follower sends to the leader", took)
				}
				if err := <-imported; err != nil {
					t.Fatal(err)
				}
				t.Logf("the import took %v", time.Since(began))
				c.Agree()
				for range 5 {
					mustBump(t, node, "api:a", "")
				}
				c.Agree()
				if s := leader.Status(); s.Role != cluster.Leader || s.Term != term {
					t.Errorf("the leader is a %v in term %d, and led term %d", s.Role, s.Term, term)
				}
			})
		})
	}
}
