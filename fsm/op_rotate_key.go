package fsm

import (
	"fmt"
	"slices"

	"github.com/tesd/tesd/fsm/internal/codec"
	"github.com/tesd/tesd/fsm/internal/digest"
)

// RotateKey makes the cluster sign with a new key. Older receipts keep their signatures, so the state keeps the old key.
type RotateKey struct {
	OldID, NewID string
	Old          []byte // Old is the old key, encrypted with the new one.
}

// ReplacedKey is a key that the cluster signed with before.
type ReplacedKey struct {
	ID  string
	Key []byte // Key is encrypted with the key that replaced it. It is empty if it was lost.
}

func (RotateKey) kind() Kind { return kindRotateKey }

func (o RotateKey) check(c *checker) {
	c.text("keyId", o.OldID, MaxText)
	c.text("keyId", o.NewID, MaxText)
}

func (o RotateKey) encode(e *codec.Encoder) {
	e.String(o.OldID)
	e.String(o.NewID)
	e.Bytes(o.Old)
}

func decodeRotateKey(d *codec.Decoder) Op {
	return RotateKey{
		OldID: d.String(),
		NewID: d.String(),
		Old:   d.Bytes(),
	}
}

func (RotateKey) appendRequest(dst []byte) []byte { return dst }

// administer switches to the new key, unless another rotation came first or the cluster has used that key before.
func (o RotateKey) administer(m *Machine, c *Command) *Refusal {
	switch {
	case o.NewID == m.cluster.KeyID:
		return nil // a repeat
	case o.OldID != m.cluster.KeyID:
		return refuseShape([]Problem{{"", "the cluster has just switched to a different signing key"}})
	case m.hasReplaced(o.NewID):
		return refuseShape([]Problem{{"", "the cluster has signed with key " + o.NewID + " before: make a new one"}})
	}
	m.cluster.KeyID, m.cluster.Key = o.NewID, nil // the nodes are configured with the new key, so the state does not hold it
	m.audit(c, Audit{Action: "key.rotate", Subject: o.NewID, Detail: "replaces " + o.OldID})
	m.keepReplaced(ReplacedKey{ID: o.OldID, Key: slices.Clone(o.Old)})
	return nil
}

// ReplaceLostKey is like a [RotateKey] that cannot keep the old key, at a time in Unix milliseconds. Call it on a machine that
// [Restore] made, before it applies any log.
func (m *Machine) ReplaceLostKey(now int64, newID string) error {
	oldID := m.cluster.KeyID
	if newID == oldID || m.hasReplaced(newID) {
		return fmt.Errorf("the cluster has signed with key %s before; make a new one", newID)
	}
	m.stamp = max(m.stamp, now)
	m.upgradeTo(max(signingKeyRotates, changesAreAudited))
	m.cluster.KeyID, m.cluster.Key = newID, nil
	m.audit(&Command{Actor: System.Actor}, Audit{Action: "key.rotate", Subject: newID, Detail: "replaces " + oldID + ", which was lost"})
	m.keepReplaced(ReplacedKey{ID: oldID})
	return nil
}

func (m *Machine) hasReplaced(keyID string) bool {
	return slices.ContainsFunc(m.replaced, func(k ReplacedKey) bool { return k.ID == keyID })
}

// keepReplaced adds a key to those that the cluster signed with before.
func (m *Machine) keepReplaced(k ReplacedKey) {
	m.replaced = append(slices.Clip(m.replaced), k) // Clip forces a copy, because views share the old list
	m.sum.Add(digest.New("tesd replaced key").Uint(uint64(len(m.replaced))).String(k.ID).Bytes(k.Key).Hash())
}

// ReplacedKeys returns the keys that the cluster signed with before, oldest first. The caller must not modify them.
func (v View) ReplacedKeys() []ReplacedKey { return v.s.replaced }
