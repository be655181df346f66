package cluster

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/auth/signing"
)

// A node is configured with the current signing key, the next one, or both. The replicated state holds
// the earlier keys, each encrypted with its successor.

// keyring caches the keys available to a node for one current key.
type keyring struct {
	current string         // id of the key that the cluster signs with
	used    []*signing.Key // by the cluster, the current one first; empty if this node does not have that
}

// keyring returns the keys of the state that this node has now.
func (n *Node) keyring() *keyring {
	view := n.state.view()
	cluster := view.Cluster()
	if ring := n.lastKeyring.Load(); ring != nil && ring.current == cluster.KeyID { // a retired key is never reused
		return ring
	}
	ring := &keyring{current: cluster.KeyID}
	key := findKey(n.ownKeys, cluster.KeyID)
	if cluster.Key != nil && len(n.cfg.SigningKey) == 0 { // the first leader made it
		key = signing.New(cluster.Key)
	}
	for _, old := range slices.Backward(view.ReplacedKeys()) {
		if key != nil {
			ring.used = append(ring.used, key)
			key = key.Open(old.ID, old.Key)
		}
	}
	if key != nil {
		ring.used = append(ring.used, key)
	}
	n.lastKeyring.Store(ring)
	return ring
}

func findKey(keys []*signing.Key, id string) *signing.Key {
	if i := slices.IndexFunc(keys, func(k *signing.Key) bool { return k.ID == id }); i >= 0 {
		return keys[i]
	}
	return nil
}

// keyIDs returns the ids of the keys that this node was started with.
func (n *Node) keyIDs() string {
	var ids []string
	for _, key := range n.ownKeys {
		ids = append(ids, key.ID)
	}
	return strings.Join(ids, " and ")
}

// SigningKeys returns the cluster's signing keys, newest first. It returns [ErrNotReady] if this node
// lacks the current key or does not yet know which one that is.
func (n *Node) SigningKeys() ([]*signing.Key, error) {
	if reason := n.servingProblem(); reason != "" {
		return nil, notReady("%s", reason)
	}
	if err := n.checkStateKnown(); err != nil {
		return nil, err
	}
	used := n.keyring().used
	if len(used) == 0 {
		return nil, notReady("the signing key has just changed, and this node does not have the new one")
	}
	return used, nil
}

// SigningKey returns the key with the id given in a receipt. It fails like [Node.SigningKeys].
func (n *Node) SigningKey(id string) (*signing.Key, error) {
	used, err := n.SigningKeys()
	if err != nil {
		return nil, err
	}
	key := findKey(used, id)
	if key == nil {
		key = findKey(n.ownKeys, id) // this node may not have heard yet that the cluster signs with the next key
	}
	if key == nil {
		return nil, notReady("this node does not know the signing key %s yet", id)
	}
	return key, nil
}

// Sign returns the hex HMAC-SHA256 of payload under the current key. It fails like [Node.SigningKeys]. A receipt
// needs the key that its transaction names instead; see [Node.SigningKey].
func (n *Node) Sign(payload []byte) (string, error) {
	keys, err := n.SigningKeys()
	if err != nil {
		return "", err
	}
	return keys[0].Sign(payload), nil
}

// checkStateKnown returns [ErrNotReady] until this node has applied enough to know the signing key.
func (n *Node) checkStateKnown() error {
	if n.state.view().Founded() {
		return nil
	}
	return notReady("this node has not read the state of the cluster yet")
}

// KeyRotation returns the command that switches the cluster to this node's next key. It returns
// [ErrMembership], naming the nodes that lack the key or are unreachable, unless force is set. Such nodes
// then serve nothing until they have the key.
func (n *Node) KeyRotation(ctx context.Context, force bool) (fsm.RotateKey, error) {
	used, err := n.SigningKeys()
	if err != nil {
		return fsm.RotateKey{}, err
	}
	rotation := fsm.RotateKey{OldID: used[0].ID}
	if level := (&fsm.Command{Op: rotation}).Level(); level > n.state.view().Level() {
		if err := n.awaitLevel(ctx, level); err != nil {
			return fsm.RotateKey{}, err
		}
	}
	var next *signing.Key
	if len(n.cfg.NextSigningKey) > 0 {
		next = n.ownKeys[len(n.ownKeys)-1]
	}
	var missing []string
	for _, m := range n.Members(ctx) {
		switch {
		case m.Status == nil:
			missing = append(missing, m.ID+" does not answer")
		case next != nil && !strings.Contains(m.Status.KeyIDs, next.ID):
			missing = append(missing, m.ID+" lacks "+next.ID)
		case next == nil && (m.Status.KeyIDs == "" || m.Status.KeyIDs == used[0].ID):
			missing = append(missing, m.ID+" has none")
		}
	}
	if next == nil || len(missing) > 0 && !force {
		return fsm.RotateKey{}, membershipError("not all nodes have the next signing key: %s", strings.Join(missing, ", "))
	}
	rotation.NewID, rotation.Old = next.ID, next.Seal(used[0])
	return rotation, nil
}

// keyProblem explains why none of this node's keys is the cluster's, or returns "". It recognizes two
// common mistakes: a trailing newline, and quotes left over from an environment file.
func (n *Node) keyProblem(want string) string {
	if len(n.keyring().used) > 0 {
		return ""
	}
	advice := "give it the cluster's key and restart it"
	if n.state.view().Cluster().Key != nil {
		advice = "the cluster has generated and stored its key, so restart the node without a signing key"
	} else if id, _ := n.bootstrap.state(); id.Restored {
		advice += "; a restored cluster needs the key that was in use when its backup was taken"
	}
	if len(n.ownKeys) == 0 {
		return fmt.Sprintf("the cluster signs with key %s, but this node was started without a key; %s", want, advice)
	}
	for _, own := range n.cfg.signingKeys() {
		for _, other := range []struct {
			key  []byte
			fits string
		}{
			{bytes.TrimRight(own, "\r\n"), "without the line break at its end"},
			{fmt.Appendf(nil, "%s\n", own), "with a line break at its end"},
			{bytes.Trim(own, "\"'"), "without the quotes around it"},
			{fmt.Appendf(nil, `"%s"`, own), "with double quotes around it"},
		} {
			if signing.ID(other.key) == want {
				advice = "it would match " + other.fits + ": correct that and restart the node"
			}
		}
	}
	return fmt.Sprintf("the cluster signs with key %s, but this node was started with key %s; %s", want, n.keyIDs(), advice)
}
