package cluster

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/auth/signing"
)

// A node is configured with the current signing key, the next one, or both. The replicated state holds
// the earlier keys, each encrypted with its successor.

// keys finds the signing keys of a node. It is safe for concurrent use.
type keys struct {
	secrets          [][]byte       // as configured: the current one, then the next one; either may be missing
	own              []*signing.Key // one for each of the secrets
	acceptsGenerated bool           // no current key is configured, so the node may use one that the cluster has generated

	lastRing atomic.Pointer[keyring] // the last result of ring
}

func newKeys(cfg *Config) *keys {
	k := &keys{acceptsGenerated: len(cfg.SigningKey) == 0}
	for _, secret := range [][]byte{cfg.SigningKey, cfg.NextSigningKey} {
		if len(secret) > 0 {
			k.secrets = append(k.secrets, secret)
			k.own = append(k.own, signing.New(secret))
		}
	}
	return k
}

// keyring caches the keys available to a node for one current key.
type keyring struct {
	current string         // id of the key that the cluster signs with
	used    []*signing.Key // the keys that the cluster has used, newest first; empty if this node lacks the current one
}

// ring returns the keys that this node has for a state.
func (k *keys) ring(view fsm.View) *keyring {
	cluster := view.Cluster()
	if ring := k.lastRing.Load(); ring != nil && ring.current == cluster.KeyID { // a retired key is never reused
		return ring
	}
	ring := &keyring{current: cluster.KeyID}
	key := findKey(k.own, cluster.KeyID)
	if cluster.Key != nil && k.acceptsGenerated { // the first leader generated the key and stored it in the state
		key = signing.New(cluster.Key)
	}
	if key != nil {
		ring.used = k.withPredecessors(key, view.ReplacedKeys())
	}
	k.lastRing.Store(ring)
	return ring
}

// withPredecessors returns a key and those that it has replaced, newest first. Each one decrypts its predecessor. So a key that
// a restore has declared lost takes the earlier ones with it, back to one that the node is configured with.
func (k *keys) withPredecessors(key *signing.Key, replaced []fsm.ReplacedKey) []*signing.Key {
	used := []*signing.Key{key}
	for _, old := range slices.Backward(replaced) {
		if key == nil || len(old.Key) == 0 {
			key = findKey(k.own, old.ID)
			used = append(used, cmp.Or(key, signing.Lost(old.ID)))
			continue
		}
		key = key.Open(old.ID, old.Key)
		if key == nil { // damage must not pass for a declared loss
			break
		}
		used = append(used, key)
	}
	return used
}

func findKey(keys []*signing.Key, id string) *signing.Key {
	if i := slices.IndexFunc(keys, func(k *signing.Key) bool { return k.ID == id }); i >= 0 {
		return keys[i]
	}
	return nil
}

// ids returns the ids of the keys that this node was started with.
func (k *keys) ids() string {
	var ids []string
	for _, key := range k.own {
		ids = append(ids, key.ID)
	}
	return strings.Join(ids, " and ")
}

// problem explains why none of this node's keys is the cluster's, or returns "". It recognizes two
// common mistakes: a trailing newline, and quotes left over from an environment file.
// restored reports whether the node's data directory was created from a backup.
func (k *keys) problem(view fsm.View, restored bool) string {
	if len(k.ring(view).used) > 0 {
		return ""
	}
	want := view.Cluster().KeyID
	advice := "give it the cluster's key and restart it"
	if view.Cluster().Key != nil {
		advice = "the cluster has generated and stored its key, so restart the node without a signing key"
	} else if restored {
		advice += "; a restored cluster needs the key that was in use when its backup was taken; " +
			"if that key is lost, restore again with --new-signing-key"
	}
	if len(k.own) == 0 {
		return fmt.Sprintf("the cluster signs with key %s, but this node was started without a key; %s", want, advice)
	}
	for _, own := range k.secrets {
		if how := signing.NearMatch(own, want); how != "" {
			advice = "it would match " + how + ": correct that and restart the node"
		}
	}
	return fmt.Sprintf("the cluster signs with key %s, but this node was started with key %s; %s", want, k.ids(), advice)
}
