package cluster_test

import (
	"bytes"
	"errors"
	"fmt"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tesd/tesd/cluster"
	"github.com/tesd/tesd/internal/test/clustertest"
)

// lives is a cluster of one node that is started several times.
type lives struct {
	*clustertest.Cluster
	t     *testing.T
	n     *clustertest.Node
	acked int // bumps that were acknowledged
}

// startAndWrite starts the node, bumps, takes a snapshot and bumps again. If the node ends, it returns why.
func (l *lives) startAndWrite() error {
	if err := l.TryStart(l.n); err != nil {
		return err
	}
	ended := func(limit time.Duration) (error, bool) { return l.Ended(l.n, limit) }
	for step := 0; step < 4; {
		if err, over := ended(10 * time.Millisecond); over {
			return err
		}
		switch _, unready := l.n.Check(); {
		case unready:
		case step == 2:
			l.n.Current().Snapshot() // it may fail
			step++
		default:
			result, err := l.n.Propose(l.t.Context(), keyed("api:a", fmt.Sprint("bump ", l.acked)))
			if err == nil && result.Refusal != nil {
				l.t.Fatal(result.Refusal)
			} else if err == nil {
				l.acked++
				step++
			}
		}
	}
	return nil
}

// TestEveryWriteFails lets the nth write fail, for every n, from bootstrap to a snapshot. The node
// stops and says why; if the write was of a snapshot, it continues. On a disk that works it starts
// with all that was acknowledged.
func TestEveryWriteFails(t *testing.T) {
	for _, landed := range []bool{false, true} { // whether the failed write still reaches the disk
		seen := make(map[string]int)
		for n, hit := 1, true; hit; n++ {
			synctest.Test(t, func(t *testing.T) {
				c := clustertest.Prepare(t, 1, seeded)
				l := &lives{Cluster: c, t: t, n: c.Nodes[0]}
				l.n.Disk.FailAt(n, landed, syscall.EIO)
				what := ""
				// The loop ends with the first run that needs fewer than n writes, for which Disk.Failed returns "".
				if err := l.startAndWrite(); err != nil {
					what = l.n.Disk.Failed()
					if !errors.Is(err, cluster.ErrDiskFailed) || !errors.Is(err, syscall.EIO) {
						t.Errorf("write %d, of the %s: the node ended with %v", n, what, err)
					}
				} else if what = l.n.Disk.Failed(); what != "" && what != "snapshot" {
					t.Errorf("write %d, of the %s, failed, and the node continued", n, what)
				}
				seen[what]++
				hit = what != ""
				l.n.Disk.FailAt(0, false, nil) // no further write fails
				if err := l.restartAndVerify(); err != nil {
					t.Errorf("after write %d, of the %s, failed, the node does not start: %v", n, what, err)
				}
			})
			if t.Failed() {
				return
			}
		}

		// The test must have hit each kind of write several times.
		if seen["log"] < 5 || seen["stable"] < 5 || seen["snapshot"] < 3 {
			t.Errorf("writes that failed: %v", seen)
		}
	}
}

// restartAndVerify restarts the node, and checks that all that was acknowledged is there.
func (l *lives) restartAndVerify() error {
	l.Stop(l.n)
	acked := l.acked
	if err := l.startAndWrite(); err != nil {
		return err
	}
	if got, want := versionIn(l.t, l.n.View(), "api:a"), fmt.Sprintf("1.0.%d", l.acked); got != want || l.acked < acked+3 {
		l.t.Errorf("api:a is at %s, want %s", got, want)
	}
	return nil
}

// TestEveryWriteOfARestoreFails lets the nth write of a restore fail, for every n. The restore always
// returns the error.
func TestEveryWriteOfARestoreFails(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t, 1, seeded)
		c.Ready()
		var backup bytes.Buffer
		if _, err := c.Nodes[0].View().WriteTo(&backup); err != nil {
			t.Fatal(err)
		}
		writes := 0
		for n := 1; ; n++ {
			c.Stop(c.Nodes[0])
			node := c.Nodes[0]
			node.Wipe()
			disk := node.Disk
			disk.FailAt(n, writeIsLost, syscall.EIO)
			storage := &cluster.Storage{Log: node.Log, Stable: node.Stable, Snapshots: node.Snapshots}
			_, err := cluster.Restore(storage, "n1", []cluster.Peer{{ID: "n1", Address: "n1:9000"}}, load(t, backup.Bytes()))
			if disk.Failed() == "" {
				if err != nil {
					t.Fatal(err)
				}
				disk.FailAt(0, false, nil) // no further write fails
				break
			}
			writes++
			if !errors.Is(err, syscall.EIO) {
				t.Errorf("write %d failed, and the restore ended with %v", n, err)
			}
		}
		if writes < 5 {
			t.Errorf("only %d writes failed", writes)
		}
		c.Start(c.Nodes[0])
		c.Ready()
		mustBump(t, c.Nodes[0], "api:a", "")
	})
}
