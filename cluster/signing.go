package cluster

import (
	"context"
	"strings"

	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/auth/signing"
)

// SigningKeys returns the cluster's signing keys, newest first. It returns [ErrNotReady] if this node
// lacks the current key or does not yet know which one that is. A key that was lost signs with zeros.
func (n *Node) SigningKeys() ([]*signing.Key, error) {
	if err := n.condition().checkServing(); err != nil {
		return nil, err
	}
	if err := n.checkStateKnown(); err != nil {
		return nil, err
	}
	used := n.keys.ring(n.state.view()).used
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
		key = findKey(n.keys.own, id) // this node may not have heard yet that the cluster signs with the next key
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
	command := fsm.Command{Op: rotation}
	if err := n.awaitLevel(ctx, command.Level()); err != nil {
		return fsm.RotateKey{}, err
	}
	var next *signing.Key
	if len(n.cfg.NextSigningKey) > 0 {
		next = n.keys.own[len(n.keys.own)-1] // newKeys puts the next key last
	}
	var missing []string
	for _, m := range n.Members(ctx) {
		switch {
		case m.Status == nil:
			missing = append(missing, m.ID+" does not answer")
		case next != nil && !strings.Contains(m.Status.KeyIDs, next.ID):
			missing = append(missing, m.ID+" lacks "+next.ID)
		case next == nil && (m.Status.KeyIDs == "" || m.Status.KeyIDs == used[0].ID): // it has no key besides the current one
			missing = append(missing, m.ID+" has none")
		}
	}
	if next == nil || len(missing) > 0 && !force {
		return fsm.RotateKey{}, membershipError("not all nodes have the next signing key: %s", strings.Join(missing, ", "))
	}
	rotation.NewID, rotation.Old = next.ID, next.Seal(used[0]) // with the new key, a node can recover the old one for old receipts
	return rotation, nil
}
