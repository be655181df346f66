package cluster_test

import (
	"context"
	"crypto/sha256"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tesd/tesd/cluster"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/test/clustertest"
	"github.com/tesd/tesd/internal/test/testenv"
)

// TestFirstAdmin checks that a cluster that requires tokens gets exactly one working admin token, even if a node
// crashes at any moment of the bootstrap.
func TestFirstAdmin(t *testing.T) {
	testenv.SkipUnlessLong(t)
	for at := range 12 {
		synctest.Test(t, func(t *testing.T) {
			var made []fsm.Hash // only one node leads at a time
			c := clustertest.New(t, 3, func(cfg *cluster.Config) {
				cfg.Seed = clustertest.Seed
				cfg.Admin = func() (fsm.Grant, error) {
					secret := fsm.Hash(sha256.Sum256([]byte(cfg.NodeID)))
					made = append(made, secret)
					return fsm.Grant{Name: "admin", Secret: secret, Rules: []fsm.Rule{{Verb: fsm.VerbAdmin}}}, nil
				}
			})
			<-time.After(time.Duration(at) * 50 * time.Millisecond)
			n := c.Nodes[at%3]
			c.Crash(n)
			<-time.After(5 * time.Second)
			c.Start(n)
			c.Ready()
			result, err := n.Propose(t.Context(), patch("api:a"))
			if err != nil || result.Refusal == nil || result.Refusal.Code != fsm.CodeUnauthenticated {
				t.Errorf("a caller without a token got %v, %v", result.Refusal, err)
			}
			grants := n.View().Grants()
			if len(grants) != 2 || grants[0].Name != "admin" || !slices.Contains(made, grants[0].Secret) { // the other is that of anonymous
				t.Fatalf("the grants are %v", grants)
			}
			command := patch("api:a")
			command.Actor, command.Grant = "admin", grants[0].Number
			if result, err := n.Propose(t.Context(), command); err != nil || result.Refusal != nil {
				t.Errorf("the administrator got %v, %v", result.Refusal, err)
			}
			c.Agree()
		})
	}
}

func firstAdmin() (fsm.Grant, error) {
	return fsm.Grant{Name: "admin", Secret: fsm.Hash{1}, Rules: []fsm.Rule{{Verb: fsm.VerbAdmin}}}, nil
}

// TestMembershipNeedsAdmin checks that only an admin may remove a node, whichever node is asked.
func TestMembershipNeedsAdmin(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t, 3, func(cfg *cluster.Config) {
			cfg.Seed = clustertest.Seed
			cfg.Admin = firstAdmin
		})
		c.Ready()
		as := func(who fsm.Caller) context.Context {
			return cluster.WithOrigin(t.Context(), cluster.Origin{Caller: who})
		}
		admin, _ := c.Nodes[0].View().Identify(fsm.Hash{1})
		grant := fsm.Grant{Name: "writer", Secret: fsm.Hash{2}, Rules: []fsm.Rule{{Verb: fsm.VerbWrite}}}
		result, err := c.Nodes[0].Propose(t.Context(), fsm.Command{Actor: admin.Actor, Grant: admin.Grant, Op: fsm.AllowAccess{Grant: grant}})
		if err != nil || result.Refusal != nil {
			t.Fatalf("creating a token: %v, %v", result.Refusal, err)
		}
		c.Agree()
		writer, _ := c.Nodes[0].View().Identify(grant.Secret)

		// There is no node n9, so ErrNoNode means that the caller was allowed to try.
		for _, n := range c.Nodes {
			wantError(t, n.Current().RemoveNode(as(fsm.Caller{Actor: fsm.Anonymous}), "n9"), cluster.ErrMembership, "needs a token")
			wantError(t, n.Current().RemoveNode(as(writer), "n9"), cluster.ErrMembership, "writer")
			wantError(t, n.Current().RemoveNode(as(admin), "n9"), cluster.ErrNoNode, "n9")
			wantError(t, n.Current().RemoveNode(t.Context(), "n9"), cluster.ErrNoNode, "n9") // the program itself
		}
	})
}

// TestMembershipNeedsAValidToken checks that the leader refuses a change of members if the token
// has expired since the last log entry.
func TestMembershipNeedsAValidToken(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t, 1, func(cfg *cluster.Config) { cfg.Admin = firstAdmin })
		c.Ready()
		n := c.Leader().Current()
		admin, _ := n.View().Identify(fsm.Hash{1})
		admin.Expires = time.Now().Add(time.Second).UnixMilli()
		ctx := cluster.WithOrigin(t.Context(), cluster.Origin{Caller: admin})
		wantError(t, n.RemoveNode(ctx, "n9"), cluster.ErrNoNode, "n9")

		<-time.After(2 * time.Second)
		if stamp := n.View().Stamp(); stamp >= admin.Expires {
			t.Fatalf("the log is at the time %d, want it before the expiry at %d", stamp, admin.Expires)
		}
		wantError(t, n.RemoveNode(ctx, "n9"), cluster.ErrMembership, "expired")
	})
}

// TestFirstAdminIsCreatedOnce checks that a restart generates no second admin token, even if the
// cluster has no registry yet.
func TestFirstAdminIsCreatedOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		generated := 0
		c := clustertest.New(t, 1, func(cfg *cluster.Config) {
			cfg.Admin = func() (fsm.Grant, error) {
				generated++
				return firstAdmin()
			}
		})
		c.Ready()
		c.Crash(c.Nodes[0])
		c.Start(c.Nodes[0])
		c.Ready()
		if generated != 1 {
			t.Errorf("%d tokens were generated, want 1", generated)
		}
	})
}

// TestNewClusterIsNeverOpen checks that one log entry founds a cluster and closes it, so that no
// crash can come between the two.
func TestNewClusterIsNeverOpen(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.Prepare(t, 3, func(cfg *cluster.Config) { cfg.Admin = firstAdmin })
		archive := clustertest.NewArchive()
		for _, n := range c.Nodes {
			archive.Keep(n)
			c.Start(n)
		}
		c.Ready()

		founded := 0
		_, err := archive.Replay(c.Agree().Index(), func(view fsm.View, _ []fsm.Result) {
			if !view.Founded() {
				return
			}
			founded++
			if view.Authorize(fsm.Caller{Actor: fsm.Anonymous}, 0, fsm.VerbRead, "") == nil {
				t.Errorf("after entry %d, the cluster exists and requires no token", view.Index())
			}
		})
		if err != nil || founded == 0 {
			t.Errorf("replayed %d entries of the founded cluster, with the error %v", founded, err)
		}
	})
}

// TestPeersDisagreeAboutTokens checks that the access of a new cluster never depends on which node
// is elected: the peers wait until they agree, and say why.
func TestPeersDisagreeAboutTokens(t *testing.T) {
	for name, odd := range map[string]int{"the coordinator is open": 0, "another peer is open": 2} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				open := []string{"n1", "n2", "n3"}[odd]
				c := clustertest.Prepare(t, 3, func(cfg *cluster.Config) {
					if cfg.NodeID != open {
						cfg.Admin = firstAdmin
					}
				})
				for _, n := range c.Nodes {
					c.Start(n)
				}
				for _, n := range c.Nodes {
					awaitNotMember(t, c, n, "disagree on whether a new cluster requires tokens")
				}

				// The open node is started again, like the others.
				c.Crash(c.Nodes[odd])
				open = ""
				c.Start(c.Nodes[odd])
				c.Ready()
				if !c.Agree().HasGrant("admin") {
					t.Error("the cluster has no admin token")
				}
			})
		})
	}
}

// TestGrantsBeforeTheStateIsLoaded checks that a member does not claim to have no grants while it
// is still loading its data directory.
func TestGrantsBeforeTheStateIsLoaded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var config cluster.Config
		c := clustertest.New(t, 1, func(cfg *cluster.Config) {
			cfg.Admin = firstAdmin
			config = *cfg
		})
		c.Ready()

		// A second process opens the same stores, but does not run yet.
		config.RaftListen = "n1:9001"
		n, err := cluster.Open(config)
		if err != nil {
			t.Fatal(err)
		}
		_, err = n.LoggedGrants()
		wantError(t, err, cluster.ErrNotReady, "starting")

		ended, cancel := context.WithCancel(t.Context())
		cancel()
		if err := n.Run(ended); err != nil {
			t.Error(err)
		}
	})
}
