package cluster_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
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

// How long it takes at most until a wrong node stops.
const (
	stopsIfOutvoted = 4 * time.Second  // if a majority differs from it
	stopsIfTied     = 15 * time.Second // if only the leader does
)

// corrupter makes single nodes apply something else than the log has, and keeps what the nodes log
// about it.
type corrupter struct {
	mu      sync.Mutex
	next    map[string]fsm.Scope // by node: the wrong scope of its next bump
	differs atomic.Int64         // how often a node has logged that another one differs
}

func newCorrupter() *corrupter { return &corrupter{next: make(map[string]fsm.Scope)} }

func (w *corrupter) configure(cfg *cluster.Config) {
	seeded(cfg)
	id, log := cfg.NodeID, hclog.NewInterceptLogger(&hclog.LoggerOptions{Level: hclog.Off})
	log.RegisterSink(&sink{func(message string) {
		if message == "state_differs" {
			w.differs.Add(1)
		}
	}})
	cfg.Logger = log
	cluster.SetAltered(cfg, func(_ uint64, entry fsm.Entry) fsm.Entry {
		w.mu.Lock()
		defer w.mu.Unlock()
		for i, command := range entry.Commands {
			if bump, ok := command.Op.(fsm.Bump); ok && w.next[id] != 0 {
				bump.Scope, w.next[id] = w.next[id], 0
				entry.Commands[i].Op = bump
			}
		}
		return entry
	})
}

// applyWrongBump makes nodes apply a wrong bump, each another one, right after they have compared their
// states.
func (w *corrupter) applyWrongBump(t *testing.T, c *clustertest.Cluster, wrong ...*clustertest.Node) {
	t.Helper()
	for _, n := range c.Nodes {
		c.Wait(n.ID+" finds nobody with its state", time.Minute, func() bool {
			return len(c.Nodes) == 1 || !n.Running() || n.Status().Compared.Index > 0
		})
	}
	checks := wrong[0].Status().Compared.Checks
	c.Wait("the node does not check its state", time.Minute, func() bool {
		return len(c.Nodes) == 1 || wrong[0].Status().Compared.Checks > checks
	})
	// The checks of other nodes can be due at the same instant. They must not see the wrong state.
	synctest.Wait()
	w.mu.Lock()
	for i, n := range wrong {
		w.next[n.ID] = []fsm.Scope{fsm.Minor, fsm.Major}[i]
	}
	w.mu.Unlock()
	leader := c.Leader()
	mustBump(t, leader, "global:main", "planted in "+wrong[0].ID)
	for _, n := range wrong {
		c.Wait("the planted fault does not happen", time.Second, func() bool { return n.View().Index() == leader.View().Index() })
	}
}

// wantHealthy checks that the running nodes serve, agree, and continue to compare their states.
func wantHealthy(t *testing.T, c *clustertest.Cluster) {
	t.Helper()
	c.Ready()
	<-time.After(time.Second) // for comparisons in flight when a node stopped
	before := make(map[*clustertest.Node]cluster.Comparison)
	for _, n := range c.Nodes {
		if n.Running() {
			mustBump(t, n, "api:a", fmt.Sprint("go on ", n.ID, time.Now()))
			before[n] = n.Status().Compared
		}
	}
	index := c.Agree().Index()
	<-time.After(3 * time.Second)
	for n, was := range before {
		if is := n.Status().Compared; is.Checks == was.Checks || is.Mismatches != was.Mismatches || is.Index < index {
			t.Errorf("%s has compared %+v, before %+v; the index was %d", n.ID, is, was, index)
		}
	}
}

// wantDiverged waits until a node stops because its state differs from that of others.
func wantDiverged(t *testing.T, c *clustertest.Cluster, n *clustertest.Node, limit time.Duration, others ...*clustertest.Node) {
	t.Helper()
	own, index := n.Status().StateHash, n.View().Index()
	err, ok := c.Ended(n, limit)
	if !ok || !errors.Is(err, cluster.ErrDiverged) {
		t.Fatalf("%s: ended %v, with %v", n.ID, ok, err)
	}
	for _, want := range []string{fmt.Sprintf("at index %d of the log it has hash %s, ", index, own), "it last matched at index "} {
		if !strings.Contains(err.Error(), want) {
			t.Errorf("%s ends with %v, which does not say %q", n.ID, err, want)
		}
	}
	for _, m := range others {
		if hash := m.Status().StateHash; !strings.Contains(err.Error(), m.ID+" has "+hash) && !strings.Contains(err.Error(), m.ID+", the leader, has "+hash) {
			t.Errorf("%s ends with %v, which does not tell the state %s of %s", n.ID, err, hash, m.ID)
		}
	}
	if !n.Status().Diverged || strings.Contains(err.Error(), "\n") {
		t.Errorf("%s does not say in one line that it has diverged: %v", n.ID, err)
	}
	storage := &cluster.Storage{Log: n.Log, Stable: n.Store, Snapshots: n.Snapshots}
	_, err = cluster.Open(cluster.Config{NodeID: n.ID, RaftAddress: n.ID + ":9000", Peers: threePeers(), RegistryID: clustertest.Registry, Storage: storage})
	if !errors.Is(err, cluster.ErrDiverged) || !strings.Contains(err.Error(), own) {
		t.Errorf("%s is started again: %v", n.ID, err)
	}
}

// TestDivergedNodeStops checks that a node whose state differs from the majority stops, whatever its role. The others carry
// on, and a voter can return with an empty directory.
func TestDivergedNodeStops(t *testing.T) {
	roles := []cluster.Role{cluster.Leader, cluster.Follower, cluster.Nonvoter}
	for _, role := range testenv.Sample(roles[:1], roles) {
		t.Run(string(role), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newCorrupter()
				c := clustertest.New(t, 3, w.configure)
				c.Ready()
				n := c.Leader()
				switch role {
				case cluster.Follower:
					n = c.Follower()
				case cluster.Nonvoter:
					n = c.Add()
					c.Start(n)
					awaitNotMember(t, c, n, "tesd node add")
					c.Crash(followerExcept(c, n)) // nobody is promoted
					if err := c.Leader().Current().AddNode(t.Context(), n.ID, n.ID+":9000", noReplace); err != nil {
						t.Fatal(err)
					}
				}
				c.Ready()
				w.applyWrongBump(t, c, n)
				others := nodesExcept(c, n)
				for i, m := range others {
					if !m.Running() {
						others = append(others[:i], others[i+1:]...)
						break
					}
				}
				wantDiverged(t, c, n, stopsIfOutvoted, others...)
				wantHealthy(t, c)
				if role != cluster.Nonvoter {
					wantProblem(t, leaderExcept(c, n), n, "its state differed")
				}
				n.Wipe()
				c.Start(n)
				awaitNotMember(t, c, n, "--replace")
				if role == cluster.Nonvoter {
					return
				}
				mustAdd(t, c, leaderExcept(c, n), n, withReplace)
				wantHealthy(t, c)
			})
		})
	}
}

// TestTwoThatDiffer checks what happens if only two of three nodes run, and their states differ. Nobody can say which
// is right, so the follower waits for the third node and then stops. The leader continues.
func TestTwoThatDiffer(t *testing.T) {
	for _, leads := range []bool{false, true} {
		t.Run(fmt.Sprint("the leader is wrong ", leads), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newCorrupter()
				c := clustertest.New(t, 3, w.configure)
				c.Ready()
				leader, f := c.Leader(), c.Follower()
				c.Crash(followerExcept(c, f))
				wrong := f
				if leads {
					wrong = leader
				}
				w.applyWrongBump(t, c, wrong)
				if _, ended := c.Ended(f, stopsIfOutvoted); ended {
					t.Fatal("the follower did not wait for the third node")
				}
				wantDiverged(t, c, f, stopsIfTied, leader)
				if _, ended := c.Ended(leader, stopsIfTied); ended {
					t.Error("the leader stopped, too")
				}
				if status := leader.Status().Compared; status.Mismatches == 0 {
					t.Errorf("the leader has noticed nothing: %+v", status)
				}
			})
		})
	}
}

// TestThirdNodeDecides checks that a third node settles a dispute between the other two, if it returns in time. The leader
// has the wrong state, so it stops, and the followers carry on.
func TestThirdNodeDecides(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newCorrupter()
		c := clustertest.New(t, 3, w.configure)
		c.Ready()
		leader, f := c.Leader(), c.Follower()
		third := followerExcept(c, f)
		c.Crash(third)
		w.applyWrongBump(t, c, leader)
		c.Start(third)
		wantDiverged(t, c, leader, stopsIfTied)
		wantHealthy(t, c)
	})
}

// TestAllDiffer: three nodes have three states. The followers stop.
func TestAllDiffer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newCorrupter()
		c := clustertest.New(t, 3, w.configure)
		c.Ready()
		leader, f := c.Leader(), c.Follower()
		g := followerExcept(c, f)
		w.applyWrongBump(t, c, f, g)
		wantDiverged(t, c, f, stopsIfTied, leader)
		wantDiverged(t, c, g, stopsIfTied, leader)
		if _, ended := c.Ended(leader, stopsIfTied); ended {
			t.Error("the leader stopped, too")
		}
	})
}

// TestAloneNobodyDiffers checks that the only node of a cluster compares nothing, and so keeps running even with a wrong
// state.
func TestAloneNobodyDiffers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newCorrupter()
		c := clustertest.New(t, 1, w.configure)
		c.Ready()
		w.applyWrongBump(t, c, c.Nodes[0])
		if err, ended := c.Ended(c.Nodes[0], time.Minute); ended || c.Nodes[0].Status().Compared != (cluster.Comparison{}) {
			t.Errorf("ended %v with %v, compared %+v", ended, err, c.Nodes[0].Status().Compared)
		}
	})
}

// TestRestartOfADivergedNode checks that a restart repairs a wrong state that was only in memory. If the node has written
// that state to a snapshot, it must stop after the restart.
func TestRestartOfADivergedNode(t *testing.T) {
	for _, snapshot := range []bool{false, true} {
		t.Run(fmt.Sprint("with a snapshot ", snapshot), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newCorrupter()
				c := clustertest.New(t, 3, w.configure)
				c.Ready()
				f := c.Follower()
				w.applyWrongBump(t, c, f)
				if snapshot {
					if err := f.Current().Snapshot(); err != nil {
						t.Fatal(err)
					}
				}
				c.Crash(f)
				c.Start(f)
				if !snapshot {
					wantHealthy(t, c)
				} else if err, ended := c.Ended(f, stopsIfOutvoted); !ended || !errors.Is(err, cluster.ErrDiverged) {
					t.Fatalf("ended %v, with %v", ended, err)
				}
			})
		})
	}
}

// TestSnapshotHeals: a wrong node receives the state of the leader before it notices. It must not
// stop.
func TestSnapshotHeals(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newCorrupter()
		c := clustertest.New(t, 3, w.configure)
		c.Ready()
		leader, f := c.Leader(), c.Follower()
		w.applyWrongBump(t, c, f)
		c.Net.Isolate(f.ID)
		for i := range 10 {
			mustBump(t, leader, "api:a", fmt.Sprint("meanwhile ", i))
			synctest.Wait() // so that the append in flight has only the first bump
		}
		if err := leader.Current().Snapshot(); err != nil {
			t.Fatal(err)
		}
		mustBump(t, leader, "api:a", "after")
		c.Net.Rejoin(f.ID)
		c.Wait("it is not given the state", time.Second, func() bool { return f.View().Index() == leader.View().Index() })
		mustHaveInstalledSnapshot(t, f)
		wantHealthy(t, c)
		if w.differs.Load() != 0 {
			t.Error("a state that is gone was found to differ")
		}
	})
}

// TestSnapshotHealsWhileItAsks checks that a node with a wrong state does not stop if a snapshot replaces that state
// while it waits for the hashes of the others.
func TestSnapshotHealsWhileItAsks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newCorrupter()
		c := clustertest.New(t, 3, w.configure)
		c.Ready()
		leader, f := c.Leader(), c.Follower()
		g := followerExcept(c, f)
		w.applyWrongBump(t, c, f)
		<-time.After(1800 * time.Millisecond) // it has just compared its state, and does so every 2 s, so it asks in 200 ms

		// Hold back the answers, and let the leader take a snapshot.
		c.Net.Cut(leader.ID, f.ID)
		c.Net.Cut(g.ID, f.ID)
		for i := range 3 {
			mustBump(t, leader, "api:a", fmt.Sprint("meanwhile ", i))
			synctest.Wait() // so that the append in flight has only the first bump
		}
		if err := leader.Current().Snapshot(); err != nil {
			t.Fatal(err)
		}
		mustBump(t, leader, "api:a", "after")
		<-time.After(400 * time.Millisecond)
		if c.Net.Held(g.ID, f.ID) == 0 {
			t.Fatal("no response to the node is in flight")
		}

		// The snapshot arrives first, and then the outdated answer.
		c.Net.Heal(leader.ID, f.ID)
		c.Wait("it is not given the state", 300*time.Millisecond, func() bool { return f.View().Index() == leader.View().Index() })
		mustHaveInstalledSnapshot(t, f)
		c.Net.Heal(g.ID, f.ID)
		wantHealthy(t, c)
		if is := f.Status().Compared; is.Mismatches != 0 {
			t.Errorf("it has compared what it was: %+v", is)
		}
	})
}

// TestOperationsAreNoDivergence checks that ordinary operations raise no false alarm. The test does what operators do
// to a cluster, and lets all nodes compare their states after each step.
func TestOperationsAreNoDivergence(t *testing.T) {
	testenv.SkipUnlessLong(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newCorrupter()
		c := clustertest.New(t, 3, w.configure)
		c.Ready()
		old := backup(t, c.Agree())
		wantHealthy(t, c)

		// Restart each node.
		for _, n := range c.Nodes {
			if err := c.Stop(n); err != nil {
				t.Fatal(err)
			}
			c.Start(n)
			wantHealthy(t, c)
		}

		// Let a follower catch up by a snapshot, and lead.
		f := c.Follower()
		c.Net.Isolate(f.ID) // as if it were paused
		for i := range 2 {
			mustBump(t, leaderExcept(c, f), "api:a", fmt.Sprint("meanwhile ", i))
			if err := leaderExcept(c, f).Current().Snapshot(); err != nil {
				t.Fatal(err)
			}
		}
		<-time.After(time.Minute)
		c.Net.Rejoin(f.ID) // and is given a snapshot
		wantHealthy(t, c)
		if err := f.Current().TransferLeadership(t.Context(), f.ID); err != nil {
			t.Fatal(err)
		}
		wantHealthy(t, c)

		// Add a node, and remove one.
		more := c.Add()
		c.Start(more)
		mustAdd(t, c, f, more, noReplace)
		wantHealthy(t, c)
		if err := f.Current().RemoveNode(t.Context(), f.ID); err != nil {
			t.Fatal(err)
		}
		if err := c.Stop(f); err != nil {
			t.Fatal(err)
		}
		wantHealthy(t, c)

		// Restore an old backup.
		for _, n := range c.Nodes {
			c.Stop(n)
		}
		mustRestore(t, f, threePeers(), old)
		c.Start(f)
		for _, n := range nodesExcept(c, f, more) {
			n.Wipe()
			c.Start(n)
		}
		c.Wait("the cluster is not complete", time.Minute, func() bool { return voters(t, f) == 3 })
		wantHealthy(t, c)
		if w.differs.Load() > 0 {
			t.Errorf("%d states were found to differ", w.differs.Load())
		}
	})
}

// TestFaultsAreNoDivergence checks that 20 seconds of random network faults, crashes, hung disks and membership changes
// under load never make a node report a different state, or stop.
func TestFaultsAreNoDivergence(t *testing.T) {
	testenv.SkipUnlessLong(t)
	t.Parallel()
	for seed := range uint64(2) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { wantNoDivergenceUnderFaults(t, seed) })
		})
	}
}

func wantNoDivergenceUnderFaults(t *testing.T, seed uint64) {
	w, byID := newCorrupter(), make(map[string]*disk)
	withDisk := disks(byID)
	c := clustertest.Prepare(t, 3, func(cfg *cluster.Config) {
		w.configure(cfg)
		withDisk(cfg)
		cfg.SnapshotBytes, cfg.TrailingLogs, cfg.HistoryKeep = 128<<10, 4, 20
	})
	more := c.Add()
	for _, n := range c.Nodes {
		c.Start(n)
	}
	c.Wait("there is no cluster", time.Minute, func() bool { return c.Leader().View().Founded() })
	mustAdd(t, c, c.Leader(), more, noReplace)
	s := &faultInjector{t: t, c: c, disks: byID, end: time.Now().Add(20 * time.Second)}
	s.everywhere(rand.New(rand.NewPCG(seed, 300)))
	stop := newLedger().load(t, c, 1)
	var group sync.WaitGroup
	for i, fault := range []func(*rand.Rand){s.links, s.nodes, s.operate} {
		rng := rand.New(rand.NewPCG(seed, 400+uint64(i)))
		group.Go(func() {
			for time.Now().Before(s.end) {
				<-time.After(between(rng, 0, 2*time.Second))
				fault(rng)
			}
		})
	}
	checks, last := uint64(0), make(map[*clustertest.Node]uint64)
	for ; time.Now().Before(s.end); <-time.After(time.Second) {
		for _, n := range c.Nodes {
			now := n.Status().Compared.Checks
			checks += now - min(now, last[n])
			last[n] = now
		}
	}
	group.Wait()
	stop()
	for _, n := range c.Nodes {
		if err, ended := c.Ended(n, 0); ended {
			t.Errorf("%s ended: %v", n.ID, err)
		}
	}
	t.Logf("%d checks while it suffered", checks)
	if w.differs.Load() > 0 || checks < 10 {
		t.Errorf("%d states were found to differ", w.differs.Load())
	}
}
