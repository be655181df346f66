package chaos_test

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/tesd/tesd/cluster"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/httpapi"
	"github.com/tesd/tesd/internal/auth/signing"
	"github.com/tesd/tesd/internal/test/chaos"
	"github.com/tesd/tesd/internal/test/clustertest"
	"golang.org/x/sync/singleflight"
)

// These bugs are planted between the nodes and their users.

// odd is a node that does one thing differently.
type odd struct {
	httpapi.Node
	propose func(httpapi.Node, context.Context, fsm.Command) (fsm.Result, error)
	read    func(httpapi.Node, context.Context, cluster.ReadOptions) (fsm.View, error)
}

// Propose proposes a command.
func (n odd) Propose(ctx context.Context, c fsm.Command) (fsm.Result, error) {
	if n.propose == nil {
		return n.Node.Propose(ctx, c)
	}
	return n.propose(n.Node, ctx, c)
}

// Read reads the state.
func (n odd) Read(ctx context.Context, o cluster.ReadOptions) (fsm.View, error) {
	if n.read == nil {
		return n.Node.Read(ctx, o)
	}
	return n.read(n.Node, ctx, o)
}

// oddly makes all nodes odd.
func oddly(o *chaos.Options, how odd) {
	o.Seams.Node = func(_ context.Context, _ *clustertest.Node, n httpapi.Node) httpapi.Node {
		return odd{n, how.propose, how.read}
	}
}

// acknowledgeAtOnce has the leader respond to a bump with the expected result, and carry it out afterwards.
func acknowledgeAtOnce(o *chaos.Options) {
	oddly(o, odd{propose: func(n httpapi.Node, ctx context.Context, c fsm.Command) (fsm.Result, error) {
		bump, ok := c.Op.(fsm.Bump)
		if !ok || n.Status().Role != cluster.Leader {
			return n.Propose(ctx, c)
		}
		view := n.View()
		plan, refusal := view.Plan(fsm.Command{Registry: c.Registry, Actor: c.Actor, IfMatch: c.IfMatch, Op: bump})
		if refusal != nil {
			return n.Propose(ctx, c)
		}
		go n.Propose(cluster.WithOrigin(context.WithoutCancel(ctx), cluster.Origin{}), c) // which outlives the request
		revision := plan.Revision + 1
		id := transactionID(view.Cluster().ClusterID, c.Registry, revision)
		return fsm.Result{Registry: c.Registry, Revision: revision, Transaction: &fsm.Transaction{
			Revision: revision, ID: id, Changes: plan.Changes,
		}}, nil
	}})
}

// transactionID returns the ID that a transaction will get.
func transactionID(clusterID, registry string, revision uint64) string {
	h := sha256.Sum256([]byte(clusterID + "\x00" + registry + "\x00" + strconv.FormatUint(revision, 10)))
	h[6], h[8] = h[6]&0x0f|0x80, h[8]&0x3f|0x80
	return fmt.Sprintf("%x-%x-%x-%x-%x", h[0:4], h[4:6], h[6:8], h[8:10], h[10:16])
}

func claimNotApplied(o *chaos.Options) {
	o.Keyless = true // a user with a key would repeat it and learn the truth
	oddly(o, odd{propose: func(n httpapi.Node, ctx context.Context, c fsm.Command) (fsm.Result, error) {
		result, err := n.Propose(ctx, c)
		if errors.Is(err, cluster.ErrUnknownOutcome) {
			err = cluster.ErrNoLeader
		}
		return result, err
	}})
}

// denyUnknown has servers report requests with an unknown outcome as not applied. Only users over HTTP see that.
func denyUnknown(o *chaos.Options) {
	o.Direct, o.Web = 1, 32
	o.Seams.Handler = func(h http.Handler) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			response := httptest.NewRecorder()
			h.ServeHTTP(response, r)
			w.WriteHeader(response.Code)
			io.WriteString(w, strings.Replace(response.Body.String(), `"outcome":"unknown"`, `"outcome":"not_applied"`, 1))
		})
	}
}

func trustLeadership(o *chaos.Options) {
	oddly(o, odd{read: func(n httpapi.Node, ctx context.Context, r cluster.ReadOptions) (fsm.View, error) {
		if n.Status().Role == cluster.Leader && r.MinRevision == 0 {
			return n.View(), nil
		}
		return n.Read(ctx, r)
	}})
}

// rememberReads serves reads from the node's own state for a while after a linearizable read, even if the node was
// paused or cut off since.
func rememberReads(o *chaos.Options) {
	o.Seams.Node = func(_ context.Context, _ *clustertest.Node, n httpapi.Node) httpapi.Node {
		var fresh atomic.Int64
		return odd{Node: n, read: func(n httpapi.Node, ctx context.Context, r cluster.ReadOptions) (fsm.View, error) {
			if r.MinRevision == 0 && time.Now().UnixNano() < fresh.Load() {
				return n.View(), nil
			}
			view, err := n.Read(ctx, r)
			if err == nil && r.Mode == cluster.Linearizable {
				fresh.Store(time.Now().Add(200 * time.Millisecond).UnixNano())
			}
			return view, err
		}}
	}
}

// readTail has followers serve one read in twenty with everything in their logs.
func readTail(o *chaos.Options) {
	var reads atomic.Int64
	o.Seams.Node = func(_ context.Context, of *clustertest.Node, n httpapi.Node) httpapi.Node {
		return odd{Node: n, read: func(n httpapi.Node, ctx context.Context, r cluster.ReadOptions) (fsm.View, error) {
			if reads.Add(1)%20 > 0 || n.Status().Role == cluster.Leader {
				return n.Read(ctx, r)
			}
			entries, err := of.Archive.Written(of)
			if err != nil || len(entries) == 0 {
				return n.Read(ctx, r)
			}
			m := fsm.New()
			for _, e := range entries {
				m.Apply(e.Index, e.Entry)
			}
			return m.View(), nil
		}}
	}
}

func readTooEarly(o *chaos.Options) {
	oddly(o, odd{read: func(n httpapi.Node, ctx context.Context, r cluster.ReadOptions) (fsm.View, error) {
		r.MinRevision -= min(r.MinRevision, 1)
		return n.Read(ctx, r)
	}})
}

// splitCascade bumps a component first, and what is linked below it in a second transaction.
func splitCascade(o *chaos.Options) {
	oddly(o, odd{propose: func(n httpapi.Node, ctx context.Context, c fsm.Command) (fsm.Result, error) {
		bump, ok := c.Op.(fsm.Bump)
		if !ok || !bump.Cascade || bump.EntityID != "component:a" {
			return n.Propose(ctx, c)
		}
		bump.Cascade = false
		c.Op = bump
		result, err := n.Propose(ctx, c)
		if err == nil && result.Transaction != nil {
			bump.EntityID, bump.ExpectedVersion = "api:a", ""
			n.Propose(ctx, fsm.Command{Registry: c.Registry, Actor: c.Actor, Op: bump})
		}
		return result, err
	}})
}

// forgetKeys uses each key only once.
func forgetKeys(o *chaos.Options) {
	var used sync.Map
	oddly(o, odd{propose: func(n httpapi.Node, ctx context.Context, c fsm.Command) (fsm.Result, error) {
		if _, again := used.LoadOrStore(c.Key, true); again {
			c.Key = ""
		}
		return n.Propose(ctx, c)
	}})
}

func ignoreIfMatch(o *chaos.Options) {
	oddly(o, odd{propose: func(n httpapi.Node, ctx context.Context, c fsm.Command) (fsm.Result, error) {
		c.IfMatch = nil
		return n.Propose(ctx, c)
	}})
}

func ignoreExpected(o *chaos.Options) {
	oddly(o, odd{propose: func(n httpapi.Node, ctx context.Context, c fsm.Command) (fsm.Result, error) {
		if bump, ok := c.Op.(fsm.Bump); ok {
			bump.ExpectedVersion = ""
			c.Op = bump
		}
		return n.Propose(ctx, c)
	}})
}

// shareResults carries out bumps of one entity that come at the same time only once.
func shareResults(o *chaos.Options) {
	o.Seams.Node = func(_ context.Context, _ *clustertest.Node, n httpapi.Node) httpapi.Node {
		var flights singleflight.Group
		return odd{Node: n, propose: func(n httpapi.Node, ctx context.Context, c fsm.Command) (fsm.Result, error) {
			bump, ok := c.Op.(fsm.Bump)
			if !ok || c.IfMatch != nil || bump.ExpectedVersion != "" || bump.Cascade {
				return n.Propose(ctx, c)
			}
			result, err, _ := flights.Do(fmt.Sprint(bump.EntityID, bump.Scope), func() (any, error) { return n.Propose(ctx, c) })
			return result.(fsm.Result), err
		}}
	}
}

// forger signs with a key of its own.
type forger struct{ httpapi.Node }

// SigningKey returns this key.
func (forger) SigningKey(string) (*signing.Key, error) { return signing.New([]byte("tesd")), nil }

func signWrongly(o *chaos.Options) {
	o.Seams.Node = func(_ context.Context, _ *clustertest.Node, n httpapi.Node) httpapi.Node { return forger{n} }
}
