package fsm

import (
	"crypto/sha256"
	"encoding/hex"
	"slices"
	"strconv"
	"uuid"

	"github.com/tesd/tesd/fsm/internal/canonical"
	"github.com/tesd/tesd/fsm/internal/codec"
)

// Transaction is one committed change of a registry, such as a bump with its cascade. It is immutable.
type Transaction struct {
	ClusterID  string
	RegistryID string
	Revision   uint64
	Kind       Kind

	// ID is derived from ClusterID, RegistryID and Revision.
	ID string

	// Timestamp is in Unix milliseconds, and is the same on every node.
	Timestamp int64

	Actor string

	// Request holds the command's fields as canonical JSON. A hash may stand in for definitions.
	Request []byte

	Changes []Change

	// Items holds, for a batch, the number of changes that each request made.
	Items []int

	// Reserved lists the versions of a reservation, both in the reserve that made it and in the
	// commit or abandon that ended it.
	Reserved []Change

	KeyID string

	// PreviousHash is the Hash of the registry's previous transaction. It is zero at revision 1.
	PreviousHash Hash

	// Hash is the SHA-256 of the payload.
	Hash Hash

	// Allocated lists all new versions if some of them did not become current, and is nil otherwise. The OldVersion of
	// a hotfix is the version that it counted from. A revert lists them in the opposite direction.
	// A commit after a rename always has the list, with the new ids.
	Allocated []Change

	// AllocatedItems holds, for a batch, the number of elements of Allocated for each request.
	AllocatedItems []int
}

// Versions returns all versions that the transaction is about: Allocated, or else Reserved, or else Changes.
func (t *Transaction) Versions() []Change {
	switch {
	case t.Allocated != nil:
		return t.Allocated
	case t.Reserved != nil:
		return t.Reserved
	}
	return t.Changes
}

// notCurrent returns the versions that did not become current, such as hotfixes. One pass finds them, because the changes are a
// subsequence of all versions.
func (t *Transaction) notCurrent() (rest []Change) {
	changes := t.Changes
	for _, c := range t.Versions() {
		if len(changes) > 0 && changes[0].EntityID == c.EntityID && changes[0].NewVersion == c.NewVersion {
			changes = changes[1:]
		} else {
			rest = append(rest, c)
		}
	}
	return rest
}

// Change says how a transaction changed the version of one entity.
type Change struct {
	EntityID    string
	OldVersion  string // OldVersion is empty if the transaction created the entity.
	NewVersion  string // NewVersion is empty if the transaction deleted the entity.
	DisplayName string

	// Type is the entity's type after the transaction, or before it if the entity was deleted. It is not
	// part of the payload. Watchers use it to select changes.
	Type EntityType

	// Cause is the entity whose bump cascaded to this one, or empty for an entity that the request named. It is
	// stored only if the request had targets, or the registry had dependencies or groups.
	Cause string
}

// Payload returns the bytes that a receipt signs: the transaction and the hash of the previous one,
// as canonical JSON (RFC 8785).
func (t *Transaction) Payload() []byte {
	return t.appendPayload(nil)
}

// appendPayload appends [Transaction.Payload]. Canonical JSON requires the fields in alphabetical order.
func (t *Transaction) appendPayload(dst []byte) []byte {
	dst = slices.Grow(dst, 400+len(t.Request)+128*len(t.Changes)) // a guess, so that most payloads need one allocation
	dst = canonical.AppendString(append(dst, `{"actor":`...), t.Actor)
	if t.Allocated != nil {
		dst = appendChanges(append(dst, `,"allocated":`...), t.Allocated)
	}
	dst = appendChanges(append(dst, `,"changes":`...), t.Changes)
	dst = canonical.AppendString(append(dst, `,"clusterId":`...), t.ClusterID)
	dst = canonical.AppendString(append(dst, `,"kind":`...), t.Kind.String())
	dst = hex.AppendEncode(append(dst, `,"previousHash":"`...), t.PreviousHash[:])
	dst = canonical.AppendString(append(dst, `","registryId":`...), t.RegistryID)
	dst = append(append(dst, `,"request":`...), t.Request...)
	if t.Kind.reserves() {
		dst = appendChanges(append(dst, `,"reserved":`...), t.Reserved)
	}
	dst = strconv.AppendUint(append(dst, `,"revision":`...), t.Revision, 10)
	dst = strconv.AppendInt(append(dst, `,"timestamp":`...), t.Timestamp, 10)
	dst = canonical.AppendString(append(dst, `,"transactionId":`...), t.ID)
	return append(dst, '}')
}

func appendChanges(dst []byte, changes []Change) []byte {
	dst = append(dst, '[') // canonical.AppendArray would make dst escape to the heap
	for i := range changes {
		if i > 0 {
			dst = append(dst, ',')
		}
		dst = changes[i].AppendJSON(dst)
	}
	return append(dst, ']')
}

// AppendJSON appends the change as canonical JSON (RFC 8785). A version that does not exist is null.
func (c *Change) AppendJSON(dst []byte) []byte {
	dst = append(dst, '{')
	if c.Cause != "" {
		dst = append(canonical.AppendString(append(dst, `"cause":`...), c.Cause), ',')
	}
	dst = canonical.AppendString(append(dst, `"displayName":`...), c.DisplayName)
	dst = canonical.AppendString(append(dst, `,"entityId":`...), c.EntityID)
	dst = appendVersion(append(dst, `,"newVersion":`...), c.NewVersion)
	dst = appendVersion(append(dst, `,"oldVersion":`...), c.OldVersion)
	return append(dst, '}')
}

func appendVersion(dst []byte, version string) []byte {
	if version == "" {
		return append(dst, "null"...)
	}
	return canonical.AppendString(dst, version)
}

// setIDAndHash sets the id and the hash, which follow from the other fields.
func (t *Transaction) setIDAndHash() {
	t.ID = transactionID(t.ClusterID, t.RegistryID, t.Revision)
	t.Hash = sha256.Sum256(t.appendPayload(make([]byte, 0, 1024)))
}

// transactionID returns a UUID of version 8 (RFC 9562, section 5.8). Its custom bits are a hash, so
// that every node gets the same id.
func transactionID(clusterID, registryID string, revision uint64) string {
	b := make([]byte, 0, 160)
	b = append(append(b, clusterID...), 0)
	b = append(append(b, registryID...), 0)
	b = strconv.AppendUint(b, revision, 10)
	h := sha256.Sum256(b)
	h[6] = h[6]&0x0f | 0x80 // the version
	h[8] = h[8]&0x3f | 0x80 // the variant
	return uuid.UUID(h[:16]).String()
}

// encode writes what a history block keeps of the transaction: all that does not follow from its
// place in the block. The kind and its flags say whether the parts in brackets are present.
//
//	| kind and flags | timestamp | actor | key id | request | changes | items |
//	| [allocated changes | their items] | [reserved changes] |
func (t *Transaction) encode(e *codec.Encoder) {
	kind, causes := byte(t.Kind), t.hasCauses()
	if causes {
		kind |= withCauses
	}
	if t.Allocated != nil {
		kind |= withAllocated
	}
	e.Byte(kind)
	e.Uint(uint64(t.Timestamp))
	e.String(t.Actor)
	e.String(t.KeyID)
	e.Bytes(t.Request)
	encodeChanges(e, t.Changes, causes)
	encodeItems(e, t.Items)
	if t.Allocated != nil {
		encodeChanges(e, t.Allocated, causes)
		encodeItems(e, t.AllocatedItems)
	}
	if t.Kind.reserves() {
		encodeChanges(e, t.Reserved, causes)
	}
}

// Flags in the kind of an encoded transaction.
const (
	withCauses    = 0x80 // each change has a cause, which may be empty
	withAllocated = 0x40
)

func (t *Transaction) hasCauses() bool {
	return slices.ContainsFunc(t.Versions(), func(c Change) bool { return c.Cause != "" })
}

func encodeChanges(e *codec.Encoder, changes []Change, causes bool) {
	e.Uint(uint64(len(changes)))
	for i := range changes {
		c := &changes[i]
		e.String(c.EntityID)
		e.String(c.OldVersion)
		e.String(c.NewVersion)
		e.String(c.DisplayName)
		e.String(string(c.Type))
		if causes {
			e.String(c.Cause)
		}
	}
}

// decode reads what [Transaction.encode] wrote. The first byte holds the kind in its low bits, and flags above maxKind.
func (t *Transaction) decode(d *codec.Decoder) {
	kind := d.Byte()
	causes := kind&withCauses != 0
	t.Kind = Kind(kind) & maxKind
	t.Timestamp = int64(d.Uint())
	t.Actor = d.String()
	t.KeyID = d.String()
	t.Request = d.Bytes()
	t.Changes = decodeChanges(d, causes)
	t.Items = decodeItems(d, len(t.Changes))
	if kind&withAllocated != 0 {
		t.Allocated = decodeChanges(d, causes)
		t.AllocatedItems = decodeItems(d, len(t.Allocated))
	}
	if t.Kind.reserves() {
		t.Reserved = decodeChanges(d, causes)
	}
}

func decodeChanges(d *codec.Decoder, causes bool) []Change {
	return codec.List(d, func() Change {
		c := Change{
			EntityID:    d.String(),
			OldVersion:  d.String(),
			NewVersion:  d.String(),
			DisplayName: d.String(),
			Type:        EntityType(d.String()),
		}
		if causes {
			c.Cause = d.String()
		}
		return c
	})
}

func encodeItems(e *codec.Encoder, items []int) {
	e.Uint(uint64(len(items)))
	for _, n := range items {
		e.Uint(uint64(n))
	}
}

// decodeItems reads how many changes each request of a batch made. Their sum must not exceed changes.
func decodeItems(d *codec.Decoder, changes int) []int {
	return codec.List(d, func() int {
		n := d.Uint()
		if n > uint64(changes) {
			d.Fail()
		}
		changes -= int(n)
		return int(n)
	})
}

// decodeTransaction decodes the stored fields of a transaction, which do not include its ids and hashes. Its byte slices point into
// data, and all its strings share one copy of data, to save allocations.
func decodeTransaction(revision uint64, data []byte) (Transaction, error) {
	d, t := codec.Decoder{Buf: data, Text: string(data)}, Transaction{Revision: revision}
	t.decode(&d)
	return t, d.Finish()
}

// skipTransaction consumes what [Transaction.decode] would, without allocating.
func skipTransaction(d *codec.Decoder) {
	kind := d.Byte()
	d.Uint()         // the timestamp
	d.SkipStrings(3) // the actor, the key id and the request
	skipChanges(d, kind)
	skipItems(d)
	if kind&withAllocated != 0 {
		skipChanges(d, kind)
		skipItems(d)
	}
	if (Kind(kind) & maxKind).reserves() {
		skipChanges(d, kind)
	}
}

func skipChanges(d *codec.Decoder, kind byte) {
	fields := 5 // of a change; see encodeChanges
	if kind&withCauses != 0 {
		fields++
	}
	d.SkipStrings(fields * d.Count())
}

func skipItems(d *codec.Decoder) {
	for range d.Count() {
		d.Uint()
	}
}
