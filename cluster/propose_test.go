package cluster_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/tesd/tesd/cluster"
	"github.com/tesd/tesd/internal/test/clustertest"
)

// TestBumpThroughEveryNode checks that each node accepts a bump, and that a read on another node sees it at once. Each bump
// changes two entities, because it cascades from component:a to api:a.
func TestBumpThroughEveryNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t, 3, seeded)
		c.Ready()
		for i := range 30 {
			n := c.Nodes[i%3]
			result, err := n.Propose(t.Context(), patch("component:a"))
			if err != nil || result.Refusal != nil {
				t.Fatalf("bump %d through %s: %v, %v", i, n.ID, err, result.Refusal)
			}
			want := fmt.Sprintf("1.0.%d", i+1)
			if got := result.Transaction.Changes[0].NewVersion; got != want || len(result.Entities) != 2 {
				t.Fatalf("bump %d through %s gave %s and %d entities, want %s and 2", i, n.ID, got, len(result.Entities), want)
			}
			view, err := c.Nodes[(i+1)%3].Read(t.Context(), cluster.ReadOptions{})
			if err != nil {
				t.Fatalf("read %d: %v", i, err)
			}
			r, _ := view.Registry(clustertest.Registry)
			if e, _ := r.Entity("component:a"); e.CurrentVersion != want {
				t.Fatalf("read %d on another node saw %s, want %s", i, e.CurrentVersion, want)
			}
		}
		c.Agree()
	})
}

// TestCallerWhoGoes: if the caller leaves before its command is proposed, the command is never
// applied. If it leaves later, the outcome is unknown.
//
// Three callers leave. The one whose bump is being replicated gets ErrUnknownOutcome, and the bump
// is applied. The two whose bumps are queued or wait for a leader get ErrNotReady, and theirs are
// not. All three calls must return within 50 ms.
func TestCallerWhoGoes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, leader := clusterWith10msRoundTrip(t)
		follower := c.Follower()
		proposed := func(n *clustertest.Node, caller context.Context) chan error {
			failed := make(chan error, 1)
			go func() {
				_, err := n.Current().Propose(caller, patch("api:a"))
				failed <- err
			}()
			synctest.Wait()
			return failed
		}
		told := func(failed chan error, want error) {
			t.Helper()
			began := time.Now()
			if err := <-failed; !errors.Is(err, want) {
				t.Errorf("the caller who went is told %v, want %v", err, want)
			}
			if took := time.Since(began); took > 50*time.Millisecond {
				t.Errorf("what nobody waits for was given up after %v", took)
			}
		}

		// At the leader, one command is in flight, and a second is queued behind it. Both callers leave.
		before := revision(leader)
		other, goes := context.WithCancel(t.Context())
		underWay := proposed(leader, other)
		caller, leave := context.WithCancel(t.Context())
		queued := proposed(leader, caller)
		leave()
		told(queued, cluster.ErrNotReady)
		goes()
		told(underWay, cluster.ErrUnknownOutcome)
		c.Wait("what was under way is not carried out", time.Minute, func() bool { return revision(leader) == before+1 })

		// A third caller leaves while its command waits for a leader.
		for _, n := range c.Nodes {
			if n != follower {
				c.Stop(n)
			}
		}
		c.Wait("the node that is left still knows a leader", time.Minute, func() bool { return follower.Current().Leader() == "" })
		caller, leave = context.WithCancel(t.Context())
		waiting := proposed(follower, caller)
		<-time.After(time.Second)
		leave()
		told(waiting, cluster.ErrNotReady)
		for _, n := range c.Nodes {
			if n != follower {
				c.Start(n)
			}
		}
		c.Ready()
		mustBump(t, c.Leader(), "api:a", "")
		if after := revision(c.Leader()); after != before+2 {
			t.Errorf("the revision was %d, and is %d after a bump that was under way and one that somebody waited for", before, after)
		}
	})
}

// TestBatchesFollowEachOther: a follower is 10 ms away from the leader. It sends a command at once,
// although other batches are in flight, but it has at most eight in flight.
func TestBatchesFollowEachOther(t *testing.T) {
	const distance = 10 * time.Millisecond
	// each returns n moments at equal intervals, of which the first is at start.
	each := func(n int, interval, start time.Duration) (all []time.Duration) {
		for i := range n {
			all = append(all, time.Duration(i)*interval+start)
		}
		return all
	}
	for name, tc := range map[string]struct{ asked, ended []time.Duration }{
		"at once": {each(4, 2*time.Millisecond, 0), each(4, 2*time.Millisecond, distance)},
		"eight at a time": { // two more wait for the first to come back
			append(each(8, time.Millisecond, 0), 8*time.Millisecond, 9*time.Millisecond),
			append(each(8, time.Millisecond, distance), 2*distance, 2*distance),
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := clustertest.New(t, 3, seeded)
				c.Ready()
				leader, follower := c.Leader(), c.Follower()
				mustBump(t, follower, "api:a", "") // the connection is there
				c.Net.Delay(follower.ID, leader.ID, func() time.Duration { return distance })
				began := time.Now()
				ended := make([]time.Duration, len(tc.asked))
				var bumps sync.WaitGroup
				for i, asked := range tc.asked {
					bumps.Go(func() {
						<-time.After(asked)
						mustBump(t, follower, "api:a", "")
						ended[i] = time.Since(began)
					})
				}
				bumps.Wait()
				for i, want := range tc.ended {
					// What the leader does with it takes no time here, but for a moment of the
					// network.
					if late := ended[i] - want; late < 0 || late > 400*time.Microsecond {
						t.Errorf("the bumps came back after %v; want %v", ended, tc.ended)
						break
					}
				}
			})
		})
	}
}

// TestStopDecidesBatches: when a node stops, the outcome of what it has sent is unknown. What it has not sent is not
// applied. A follower has at most eight batches in flight. Each bump here is a batch of its own, so three of the eleven are
// never sent.
func TestStopDecidesBatches(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t, 3, seeded)
		c.Ready()
		leader, follower := c.Leader(), c.Follower()
		mustBump(t, follower, "api:a", "")
		c.Net.Cut(leader.ID, follower.ID) // no response comes back
		const asked = 11
		errs := make(chan error, asked)
		for range asked {
			go func() {
				_, err := follower.Propose(context.WithoutCancel(t.Context()), patch("api:a"))
				errs <- err
			}()
			<-time.After(time.Millisecond)
		}
		c.Stop(follower)
		unknown, refused := 0, 0
		for range asked {
			switch err := <-errs; {
			case errors.Is(err, cluster.ErrUnknownOutcome):
				unknown++
			case errors.Is(err, cluster.ErrShuttingDown):
				refused++
			default:
				t.Errorf("a bump ended with %v", err)
			}
		}
		if unknown != 8 || refused != 3 {
			t.Errorf("%d bumps have an unknown outcome and %d were refused, want 8 and 3", unknown, refused)
		}
	})
}

// logs is what the nodes log, by node.
type logs struct {
	mu    sync.Mutex
	nodes map[string]*bytes.Buffer
}

func (l *logs) has(node, text string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return strings.Contains(l.nodes[node].String(), text)
}

// TestRequestIDReachesTheLeader: the log messages of the leader name a request that another node
// received.
func TestRequestIDReachesTheLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		logs := &logs{nodes: make(map[string]*bytes.Buffer)}
		c := clustertest.New(t, 3, func(cfg *cluster.Config) {
			seeded(cfg)
			out := &bytes.Buffer{}
			logs.nodes[cfg.NodeID] = out
			cfg.Logger = hclog.New(&hclog.LoggerOptions{Level: hclog.Debug, Output: out, Mutex: &logs.mu})
		})
		c.Ready()
		leader, follower := c.Leader(), c.Follower()
		ctx := cluster.WithOrigin(t.Context(), cluster.Origin{RequestID: "request-17"})
		if _, err := follower.Current().Propose(ctx, patch("global:main")); err != nil {
			t.Fatal(err)
		}
		c.Wait("the leader's log does not tell of the request", time.Minute, func() bool { return logs.has(leader.ID, "request-17") })
		if !logs.has(leader.ID, "from="+follower.ID) {
			t.Errorf("the leader's log does not tell that it came from %s", follower.ID)
		}
	})
}

// TestClockJumps: timestamps never go back, whatever the clock of the leader does.
func TestClockJumps(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var ahead atomic.Int64
		c := clustertest.New(t, 3, func(cfg *cluster.Config) {
			seeded(cfg)
			cfg.Clock = func() time.Time { return time.Now().Add(time.Duration(ahead.Load())) }
		})
		c.Ready()
		last := int64(0)
		for _, jump := range []time.Duration{0, year, 0, -year} {
			ahead.Store(int64(jump))
			awaitSurvey() // all clocks agree, so the jump counts after the next check
			stamp := mustBump(t, c.Leader(), "api:a", "").Transaction.Timestamp
			if stamp < last {
				t.Errorf("with the clock %v ahead a bump is stamped %d, after %d", jump, stamp, last)
			}
			if jump == year && stamp < time.Now().Add(year-time.Minute).UnixMilli() {
				t.Error("the stamp is not the time of the leader's clock")
			}
			last = stamp
		}
		c.Agree()
	})
}
