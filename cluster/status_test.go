package cluster_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	"github.com/tesd/tesd/cluster"
	"github.com/tesd/tesd/internal/test/clustertest"
)

// TestUnfitNode: a node whose settings differ from those of the cluster replicates and votes. It
// serves nothing, says why, and does not stay the leader.
func TestUnfitNode(t *testing.T) {
	key := []byte("0123456789abcdef0123456789abcdef")
	for _, tc := range []struct {
		name    string
		differ  func(*cluster.Config)
		because string
	}{
		{"another key", func(cfg *cluster.Config) { cfg.SigningKey = []byte("another key of thirty-two bytes!") }, "was started with key"},
		{"a line break after the key", func(cfg *cluster.Config) { cfg.SigningKey = append(key[:len(key):len(key)], '\n') }, "it would match without the line break"},
		{"quotes around the key", func(cfg *cluster.Config) { cfg.SigningKey = fmt.Appendf(nil, "%q", key) }, "it would match without the quotes"},
		{"no key", func(cfg *cluster.Config) { cfg.SigningKey = nil }, "without a key"},
		{"another registry", func(cfg *cluster.Config) { cfg.RegistryID = "other" }, `"other"`},
	} {
		t.Run(tc.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				differs := ""
				c := clustertest.New(t, 3, func(cfg *cluster.Config) {
					seeded(cfg)
					cfg.SigningKey = key
					if cfg.NodeID == differs {
						tc.differ(cfg)
					}
				})
				c.Ready()
				odd := c.Follower()
				c.Stop(odd)
				differs = odd.ID
				c.Start(odd)
				c.Wait("the node does not say why it is not ready", time.Minute, func() bool {
					check, unready := odd.Check()
					return unready && check.Name == "settings" && strings.Contains(check.Detail, tc.because)
				})
				wantProblem(t, c.Leader(), odd, tc.because)
				if _, err := odd.Propose(t.Context(), patch("api:a")); !errors.Is(err, cluster.ErrNotReady) {
					t.Errorf("a write there: %v, want not ready", err)
				}
				if _, err := odd.Read(t.Context(), cluster.ReadOptions{Mode: cluster.Stale}); !errors.Is(err, cluster.ErrNotReady) {
					t.Errorf("a read there: %v, want not ready", err)
				}
				if _, err := odd.Sign(nil); !errors.Is(err, cluster.ErrNotReady) {
					t.Errorf("a signature there: %v, want not ready", err)
				}
				// Its vote makes a majority, and a fit node leads.
				fit := followerExcept(c, odd)
				c.Crash(fit)
				c.Wait("no fit node leads", time.Minute, func() bool {
					leader := c.Leader()
					return leader != odd
				})
				mustBump(t, leaderExcept(c, odd), "api:a", "with its vote")
				c.Agree()
			})
		})
	}
}

// TestDistantNodeReturns: a node that did not run is seen as soon as it runs again, although it is far away. Its delay of 80 ms
// exceeds shortStatusTimeout (50 ms), which must not apply to a node that was merely stopped.
func TestDistantNodeReturns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t, 3, seeded)
		c.Ready()
		leader, down := c.Leader(), c.Follower()
		c.Net.Delay(leader.ID, down.ID, func() time.Duration { return 80 * time.Millisecond })
		answers := func() bool {
			return slices.ContainsFunc(leader.Current().Members(t.Context()), func(m cluster.Member) bool {
				return m.ID == down.ID && m.Status != nil
			})
		}
		c.Stop(down)
		if answers() {
			t.Error("a node that was stopped answers")
		}
		c.Start(down)
		if <-time.After(time.Second); !answers() {
			t.Error("the node does not answer a second after its start")
		}
	})
}

// wantProblem checks what a node says about another one.
func wantProblem(t *testing.T, by, about *clustertest.Node, text string) {
	t.Helper()
	for _, m := range by.Current().Members(t.Context()) {
		if m.ID == about.ID && ((m.Problem == "") != (text == "") || !strings.Contains(m.Problem, text)) {
			t.Errorf("%s says about %s: %q, want %q", by.ID, m.ID, m.Problem, text)
		}
	}
}

// TestNodeBehind checks that a follower whose disk stalls reports that it is behind, but only once that has lasted for three
// seconds (lagSteady). It logs this once, and becomes ready again when it has caught up.
func TestNodeBehind(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disks := make(map[string]*disk)
		var log syncBuffer
		c := clustertest.New(t, 3, func(cfg *cluster.Config) {
			seeded(cfg)
			cfg.Logger = hclog.New(&hclog.LoggerOptions{Output: &log})
			d := &disk{}
			disks[cfg.NodeID] = d
			cluster.SetAboveDisk(cfg, func(l raft.LogStore) raft.LogStore {
				d.LogStore = l
				return d
			})
		})
		c.Ready()
		leader, slow := c.Leader(), c.Follower()
		ready := func() bool { _, unready := slow.Check(); return !unready }

		// Stalls of 2 s are too short, however often they happen. The node stays ready throughout the second after each.
		for range 10 {
			resume := disks[slow.ID].stall()
			mustBump(t, leader, "api:a", "")
			<-time.After(2 * time.Second)
			resume()
			for range 20 {
				if <-time.After(50 * time.Millisecond); !ready() {
					t.Fatal("after a short delay the node is not ready")
				}
			}
		}

		// A lasting stall shows in the node's own checks, and in what the leader says about it.
		log.take()
		resume := disks[slow.ID].stall()
		mustBump(t, leader, "api:a", "")
		c.Wait("the node does not say that it is behind", 5*time.Second, func() bool {
			check, _ := slow.Check()
			return check.Name == "applied" && strings.Contains(check.Detail, "behind the leader")
		})
		wantProblem(t, leader, slow, "behind the leader")
		for range 10 {
			mustBump(t, leader, "api:a", "")
			<-time.After(time.Second)
		}
		if text := log.take(); strings.Count(text, "not_ready") != 1 {
			t.Errorf("the log does not say once that the node is not ready:\n%s", text)
		}
		resume()
		c.Wait("the node does not become ready again", 5*time.Second, ready)
		wantProblem(t, leader, slow, "") // no problem any more
	})
}
