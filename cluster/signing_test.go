package cluster_test

import (
	"errors"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tesd/tesd/cluster"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/auth/signing"
	"github.com/tesd/tesd/internal/test/clustertest"
)

// TestClusterMakesAKey checks that a cluster without a configured key generates one, which all nodes share and keep
// across a restart.
func TestClusterMakesAKey(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t, 3, seeded)
		c.Ready()
		want := sameSignature(t, c)
		for _, n := range c.Nodes {
			c.Crash(n)
		}
		for _, n := range c.Nodes {
			c.Start(n)
		}
		c.Ready()
		if got := sameSignature(t, c); got != want {
			t.Errorf("after a restart the signature is %s, it was %s", got, want)
		}
	})
}

// TestNothingIsSignedBeforeTheKeyIsKnown: after a start a node does not know the key of the cluster
// until it has read the log. It must not sign with another key, or without one.
func TestNothingIsSignedBeforeTheKeyIsKnown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t, 3, seeded)
		c.Ready()
		n := c.Follower()
		c.Crash(n)
		c.Net.Isolate(n.ID)
		c.Start(n)
		c.Wait("the node does not begin", time.Minute, func() bool { return n.Status().Role == cluster.Candidate })
		if signature, err := n.Sign([]byte("payload")); !errors.Is(err, cluster.ErrNotReady) {
			t.Errorf("it signs %q, %v", signature, err)
		}
		c.Net.Rejoin(n.ID)
		c.Ready()
		sameSignature(t, c)
	})
}

// rotating is a cluster whose nodes are restarted with other signing keys.
type rotating struct {
	*clustertest.Cluster
	t    *testing.T
	keys map[string][2]string // that each node starts with: the signing key and the next one
	seen map[string]string    // signatures of the transactions so far, by id
}

func newRotating(t *testing.T, key string) *rotating {
	r := &rotating{t: t, keys: make(map[string][2]string), seen: make(map[string]string)}
	r.Cluster = clustertest.New(t, 3, func(cfg *cluster.Config) {
		seeded(cfg)
		if _, ok := r.keys[cfg.NodeID]; !ok {
			r.keys[cfg.NodeID] = [2]string{key}
		}
		cfg.SigningKey, cfg.NextSigningKey = []byte(r.keys[cfg.NodeID][0]), []byte(r.keys[cfg.NodeID][1])
	})
	return r
}

// restartWithKeys restarts nodes with keys.
func (r *rotating) restartWithKeys(key, next string, nodes ...*clustertest.Node) {
	for _, n := range nodes {
		r.keys[n.ID] = [2]string{key, next}
		r.Stop(n)
	}
	for _, n := range nodes {
		r.Start(n)
	}
}

// rotate has a node change the signing key, and returns why not.
func (r *rotating) rotate(n *clustertest.Node, force bool) error {
	op, err := n.Current().KeyRotation(r.t.Context(), force)
	if err != nil {
		return err
	}
	result, err := n.Propose(r.t.Context(), fsm.Command{Actor: fsm.Anonymous, Op: op})
	if err == nil && result.Refusal != nil {
		err = result.Refusal
	}
	return err
}

// wantSameSignatures compares the signatures of all transactions with those that were seen before, on every running node.
func (r *rotating) wantSameSignatures() {
	r.t.Helper()
	view := r.Agree()
	registry, _ := view.Registry(clustertest.Registry)
	for tx, err := range registry.History(0) {
		if err != nil {
			r.t.Fatal(err)
		}
		for _, n := range r.Nodes {
			if _, unready := n.Check(); unready {
				continue
			}
			key, err := n.Current().SigningKey(tx.KeyID)
			if err != nil {
				r.t.Fatalf("%s cannot sign revision %d: %v", n.ID, tx.Revision, err)
			}
			signature := key.Sign(tx.Payload()) + key.SignPublic(tx.Payload())
			if seen := r.seen[tx.ID]; seen != "" && seen != signature || key.ID != tx.KeyID {
				r.t.Errorf("%s signs revision %d differently than before", n.ID, tx.Revision)
			}
			r.seen[tx.ID] = signature
		}
	}
}

// TestKeyRotation changes the key of a cluster three times. Old receipts keep their signatures, whichever keys the nodes
// start with, and in a cluster that is restored from a backup.
func TestKeyRotation(t *testing.T) {
	const first, second, third = "the first key has at least 32 bytes", "the second key is as long as that, too", "short"
	const forced, unforced = true, false
	synctest.Test(t, func(t *testing.T) {
		r := newRotating(t, "")
		r.Ready()
		n1, n2, n3 := r.Nodes[0], r.Nodes[1], r.Nodes[2]
		// refuses checks that a rotation without force fails for this reason.
		refuses := func(what string) {
			t.Helper()
			if err := r.rotate(n1, unforced); !errors.Is(err, cluster.ErrMembership) || !strings.Contains(err.Error(), what) {
				t.Errorf("the rotation fails with %v, want %q", err, what)
			}
		}

		// The first rotation is refused until every node answers and has the next key. Each restart gives the nodes a
		// current key and a next one, in that order.
		mustBump(t, n1, "api:a", "with the key of the cluster's own making")
		r.wantSameSignatures()
		refuses("n1 has none, n2 has none, n3 has none")
		r.restartWithKeys("", first, n1)
		r.restartWithKeys("", first, n2)
		r.Ready()
		refuses("n3 lacks " + signing.ID([]byte(first)))
		r.Stop(n2)
		refuses("n2 does not answer, n3 lacks " + signing.ID([]byte(first)))
		r.Start(n2)
		r.Ready()

		// A forced rotation goes ahead, and n3 is not ready until it gets the key.
		if err := r.rotate(n1, forced); err != nil {
			t.Fatal(err)
		}
		r.Wait("the node without the key is ready", time.Minute, func() bool {
			check, unready := n3.Check()
			return unready && strings.Contains(check.Detail, "without a key")
		})
		mustBump(t, n2, "api:a", "with the first key")
		r.wantSameSignatures()
		r.restartWithKeys(first, "", n3)
		r.Ready()
		r.wantSameSignatures()

		// The second rotation is forced while n3 is cut off.
		r.restartWithKeys(first, second, n1)
		r.restartWithKeys(first, second, n2)
		r.restartWithKeys(second, first, n3) // it has both, too
		r.Ready()
		r.Net.Isolate(n3.ID) // a follower that lags behind
		refuses("n3 does not answer")
		if err := r.rotate(n1, forced); err != nil {
			t.Fatal(err)
		}
		if err := r.rotate(n1, forced); err != nil {
			t.Error("a repeat fails:", err)
		}
		mustBump(t, leaderExcept(r.Cluster, n3), "api:a", "with the second key")
		r.Net.Rejoin(n3.ID)
		r.Ready()
		r.wantSameSignatures()
		r.restartWithKeys("", second, r.Nodes...) // all at once: until there is a leader, no node knows that the key has changed
		r.Ready()
		r.wantSameSignatures()

		// The third happens during 150 bumps.
		r.restartWithKeys(second, third, n1)
		r.restartWithKeys(second, third, n2)
		r.restartWithKeys(second, third, n3)
		r.Ready()
		var group sync.WaitGroup
		for _, n := range r.Nodes {
			group.Go(func() {
				for range 50 {
					result, err := n.Propose(t.Context(), patch("api:a"))
					if err == nil {
						_, err = n.Current().SigningKey(result.Transaction.KeyID)
					}
					if err != nil {
						t.Errorf("%s cannot bump or sign while the key changes: %v", n.ID, err)
					}
				}
			})
		}
		if err := r.rotate(n2, unforced); err != nil {
			t.Fatal(err)
		}
		group.Wait()
		r.wantSameSignatures()

		// A restore with only the last key has all four keys, and the signatures of the import and 153 bumps.
		from := backup(t, r.Agree())
		for _, n := range r.Nodes {
			r.Stop(n)
			n.Wipe()
		}
		mustRestore(t, n1, threePeers(), from)
		r.restartWithKeys(third, "", r.Nodes...)
		r.Wait("the cluster is not complete", time.Minute, func() bool { return voters(t, n1) == 3 })
		r.Ready()
		r.wantSameSignatures()
		if keys, err := n3.Current().SigningKeys(); err != nil || len(keys) != 4 || len(r.seen) != 154 {
			t.Errorf("there are %d keys and %d signatures, %v", len(keys), len(r.seen), err)
		}
	})
}

func sameSignature(t *testing.T, c *clustertest.Cluster) string {
	t.Helper()
	var first string
	for i, n := range c.Nodes {
		signature, err := n.Sign([]byte("payload"))
		if err != nil {
			t.Fatalf("%s: %v", n.ID, err)
		}
		if i == 0 {
			first = signature
		} else if signature != first {
			t.Fatalf("%s signs %s, another node %s", n.ID, signature, first)
		}
	}
	return first
}
