package cluster_test

import (
	"bytes"
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
	"github.com/tesd/tesd/cluster"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/test/clustertest"
	"github.com/tesd/tesd/internal/test/testenv"
)

// TestHeartbeatsTakeTheirTurn checks that a leader which learns from a heartbeat that it is deposed commits no further
// entry. By default, raft handles heartbeats beside its main loop, which could then write an entry with the new term.
func TestHeartbeatsTakeTheirTurn(t *testing.T) {
	for range 5 {
		synctest.Test(t, func(t *testing.T) {
			var g clustertest.Gate
			c := clustertest.New(t, 3, behindGate(&g))
			c.Ready()
			old := c.Leader()
			next := nodesExcept(c, old)[0]
			mustBump(t, old, "api:a", "first")
			<-time.After(100 * time.Millisecond)

			// The old leader reaches nobody, and receives only heartbeats.
			release := g.Hold(func(from, to string, request clustertest.Request) bool {
				return from == old.ID || to == old.ID && !request.IsHeartbeat()
			})
			defer release()
			if err := next.Current().Campaign(); err != nil {
				t.Fatal(err)
			}
			c.Wait("the new leader's heartbeat does not arrive", 300*time.Millisecond, func() bool {
				return next.Status().Role == cluster.Leader && old.Status().Term == next.Status().Term
			})
			entry, err := fsm.JoinEntry(1, [][]byte{fsm.EncodeCommand(nil, patch("api:a"))})
			if err != nil {
				t.Fatal(err)
			}
			applied := make(chan error, 1)
			go func() { applied <- old.Current().ApplyRaw(entry) }()
			<-time.After(5 * time.Millisecond)
			release()
			c.Ready()
			mustBump(t, next, "api:a", "second")
			c.Agree()
			if err := <-applied; err == nil {
				t.Error("a leader that was deposed committed an entry")
			}
		})
	}
}

// TestLeftoverIsNotCommitted: a node returns with an entry that only it has. The new leader sends
// an append without entries that ends before this entry, with a commit index beyond it. The node
// must not take its own entry for the committed one. See decision 0022.
func TestLeftoverIsNotCommitted(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var g clustertest.Gate
		c := clustertest.New(t, 3, func(cfg *cluster.Config) {
			withoutLeaderRetries(cfg)
			g.Install(cfg)
		})
		c.Ready()
		deposed := c.Leader()
		last := deposed.Current().LastLogIndex()
		c.Net.Isolate(deposed.ID)
		go deposed.Propose(t.Context(), patch("component:b")) // which nobody else hears of
		c.Wait("the bump is not in the log", time.Second, func() bool {
			at, err := deposed.Store.LastIndex()
			return err == nil && at > last
		})
		c.Crash(deposed)
		for _, n := range c.Nodes {
			c.Net.Reset(deposed.ID, n.ID) // what it has sent is lost
		}
		c.Net.Rejoin(deposed.ID)

		// The next leader prepares its append while it cannot write an entry of its own.
		var resume []func()
		for _, n := range c.Nodes {
			resume = append(resume, n.Disk.Stall()) // of the log: votes are written
		}
		var leader *clustertest.Node
		c.Wait("nobody wins an election", 10*time.Second, func() bool {
			for _, n := range c.Nodes {
				if n.Running() && n.Status().Role == cluster.Leader {
					leader = n
				}
			}
			return leader != nil
		})
		<-time.After(3 * time.Second) // the longer it calls in vain, the longer it waits until it calls again
		for _, r := range resume {
			r()
		}
		c.Wait("the leader commits nothing", time.Second, func() bool { return leader.Status().CommitIndex > last })
		var arrived atomic.Bool
		g.Hold(func(_, to string, request clustertest.Request) bool {
			if to == deposed.ID && isEmptyAppendAfter(request, last) {
				arrived.Store(true)
			}
			return false
		})
		c.Start(deposed)
		c.Wait("the schedule was not reached: no empty append ends before the leftover", time.Minute, arrived.Load)
		c.Ready()
		mustBump(t, leader, "api:a", "")
		registry, _ := c.Agree().Registry(clustertest.Registry)
		if e, _ := registry.Entity("component:b"); e.CurrentVersion != "1.0.0" {
			t.Errorf("the bump that was never committed was carried out: component:b is at %s", e.CurrentVersion)
		}
	})
}

// isEmptyAppendAfter reports whether a request is an append without entries after an index below 128,
// which is encoded in one byte. AppendedAt is a field of every entry.
func isEmptyAppendAfter(request clustertest.Request, index uint64) bool {
	previous := append([]byte("PrevLogEntry"), byte(index))
	return bytes.Contains(request, previous) && !bytes.Contains(request, []byte("AppendedAt"))
}

// hookedLog calls a function before it reads an entry.
type hookedLog struct {
	raft.LogStore
	beforeRead func(index uint64)
}

func (l hookedLog) GetLog(index uint64, entry *raft.Log) error {
	l.beforeRead(index)
	return l.LogStore.GetLog(index, entry)
}

// TestFormerLeaderSendsNothing checks that a node does not send entries that it has read after its
// term ended. They may be the next leader's. A follower that is still in the old term would store a
// term that it has never heard of, and refuse to start again.
func TestFormerLeaderSendsNothing(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var missed atomic.Uint64 // the first entry that the follower lacks
		var reading atomic.Bool
		held, release := context.WithCancel(t.Context())
		defer release()
		holdMissed := func(index uint64) {
			if index == missed.Load() {
				reading.Store(true)
				<-held.Done()
			}
		}
		c, former, next, follower := ledByN1(t, func(cfg *cluster.Config) {
			withoutLeaderRetries(cfg)
			if cfg.NodeID == "n1" {
				cluster.SetAboveDisk(cfg, func(log raft.LogStore) raft.LogStore { return hookedLog{log, holdMissed} })
			}
		})
		term := former.Status().Term

		// The term ends while the leader reads the entries that the follower has missed.
		c.Crash(follower)
		<-time.After(2 * time.Second) // the leader discards its dead connections
		last, _ := follower.Store.LastIndex()
		missed.Store(last + 1)
		for range 130 { // more than the log's cache holds
			mustBump(t, former, "api:a", "")
		}
		c.Wait("the schedule was not reached: the leader does not read the missed entries", time.Minute, reading.Load)
		handOver(t, c, next)

		// The follower returns, and only the former leader can reach it.
		c.Net.Cut(next.ID, follower.ID)
		c.Start(follower)
		<-time.After(50 * time.Millisecond)
		if got := follower.Status().Term; got != term {
			t.Fatalf("the schedule was not reached: the follower is in term %d, want %d", got, term)
		}
		release()
		<-time.After(time.Second)

		if got, _ := follower.Store.LastIndex(); got != last {
			t.Errorf("the former leader sent the entries %d to %d, want none", last+1, got)
		}
		c.Net.HealAll()
		c.Agree()
	})
}

// TestFollowerThatComesBack: a follower was down for so long that the library would try to reach it
// only every ten seconds. It must be ready soon after it returns, even if it needs a snapshot.
func TestFollowerThatComesBack(t *testing.T) {
	testenv.SkipUnlessLong(t)
	t.Parallel()
	for _, snapshot := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			c := clustertest.New(t, 3, func(cfg *cluster.Config) {
				seeded(cfg)
				cfg.TrailingLogs = 1
			})
			c.Ready()
			leader, down := c.Leader(), c.Follower()
			c.Crash(down)
			<-time.After(time.Minute)
			if snapshot {
				for range 2 { // the log reaches back to the one before the last
					for range 5 {
						mustBump(t, leader, "api:a", "")
					}
					if err := leader.Current().Snapshot(); err != nil {
						t.Fatal(err)
					}
				}
				<-time.After(time.Minute)
			}
			began := time.Now()
			c.Start(down)
			c.Ready()
			if took := time.Since(began); took > 2*time.Second {
				t.Errorf("it was ready %v after its start; with a snapshot: %v", took, snapshot)
			}
		})
	}
}

// TestFollowerRefusesForAMoment checks that a follower catches up after it has refused entries in short bursts under load.
// With pipelining, the library can leave it behind forever, without an election or an error.
func TestFollowerRefusesForAMoment(t *testing.T) {
	testenv.SkipUnlessLong(t)
	t.Parallel()
	for range 3 {
		synctest.Test(t, func(t *testing.T) {
			if leftBehind(t) {
				t.Error("the follower was left behind")
			}
		})
	}
}

// leftBehind reports whether a follower that refused entries in bursts is still behind after ten seconds without faults. The
// errors come from above the disk, because a disk that fails stops its node.
func leftBehind(t *testing.T) bool {
	byID := make(map[string]*disk)
	c := clustertest.New(t, 3, func(cfg *cluster.Config) {
		seeded(cfg)
		d := &disk{}
		byID[cfg.NodeID] = d
		cluster.SetAboveDisk(cfg, func(log raft.LogStore) raft.LogStore { d.LogStore = log; return d })
	})
	c.Ready()
	leader := c.Leader()
	follower := c.Follower()
	stop := make(chan struct{})
	var load sync.WaitGroup
	entry, err := fsm.JoinEntry(1, nil) // not through the proposer, which has one entry under way
	if err != nil {
		t.Fatal(err)
	}
	for range 8 {
		load.Go(func() {
			for {
				select {
				case <-stop:
					return
				case <-time.After(time.Millisecond):
					leader.Current().ApplyRaw(entry)
				}
			}
		})
	}
	for range 12 {
		<-time.After(60 * time.Millisecond)
		byID[follower.ID].failing.Store(true)
		<-time.After(40 * time.Millisecond)
		byID[follower.ID].failing.Store(false)
	}
	close(stop)
	load.Wait()
	<-time.After(10 * time.Second)
	if follower.Current().LastLogIndex() < leader.Current().LastLogIndex() {
		return true
	}
	c.Agree()
	return false
}
