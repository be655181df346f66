// Package historycheck compares what clients observed with the committed history of a registry.
//
// [History.CheckWrites] checks reads and writes, [History.CheckWatch] one watch, and [Allocations.Check] release jobs.
// Each returns an error for every violation of a [Property]. Revisions order all transactions, so the properties of
// reads and writes together imply strict serializability.
package historycheck

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"

	"github.com/tesd/tesd/fsm"
)

// Property is a guarantee to clients.
type Property string

// The properties of writes and reads.
const (
	// Kept: each acknowledged write is in the history and matches its response.
	Kept Property = "kept"
	// Once: no request is in the history twice, and each repeat got the first response.
	Once Property = "once"
	// Unapplied: no write that was refused, or reported as not applied, is in the history.
	Unapplied Property = "unapplied"
	// Sequential: each transaction, including its cascade, matches a sequential model.
	Sequential Property = "sequential"
	// Conditional: If-Match and expected versions block a write if and only if they do not hold.
	Conditional Property = "conditional"
	// Served: a read shows the registry at one revision, which is not below the one it asked for.
	Served Property = "served"
	// Exclusive: no version is allocated twice, unless its first owner asked for reuse.
	Exclusive Property = "exclusive"
	// Held: no version is freed while a job holds a lease on it.
	Held Property = "held"
	// Serial: the releases of an entity on one branch follow each other, and each has one tree.
	Serial Property = "serial"
	// Signed: signatures match the receipts in the history.
	Signed Property = "signed"
)

// Ordered means that a call sees the effects of all calls that returned before it, and that watches deliver in order.
const Ordered Property = "ordered"

// The properties of watches.
const (
	// Unique: in one connection, no revision comes twice.
	Unique Property = "unique"
	// Atomic: an event is one transaction of the history, and all of it.
	Atomic Property = "atomic"
	// Reliable: no revision is missing between two events, or at the end.
	Reliable Property = "reliable"
	// Resumable: a watch that resumes after a revision delivers exactly the later ones.
	Resumable Property = "resumable"
	// Bookmarkable: a bookmark comes after everything up to it, and never goes back.
	Bookmarkable Property = "bookmarkable"
	// Filtered: a watch delivers nothing that its filter excludes.
	Filtered Property = "filtered"
	// Fresh: a watch from now on begins at or after everything that was acknowledged before.
	Fresh Property = "fresh"
	// TrueGap: when a gap is reported, the events are really gone.
	TrueGap Property = "true gap"
	// Protocol: hello comes first and once, from the right cluster, and nothing follows the end.
	Protocol Property = "protocol"
)

// History is the committed history of a registry whose first transaction created Seed. Its changes are [Untyped].
type History struct {
	ClusterID    string
	Transactions []*fsm.Transaction // all of them, from revision 1 on
	Names        []string           // of the requests, by transaction
	Seed         []fsm.Entity

	// Oldest has, by revision, the oldest one that is kept when that revision is there.
	Oldest []uint64

	TypeOf func(entityID string) string // the type that an entity has all its life
	Sign   func(payload []byte) string  // signs the payload of a receipt
}

// Untyped returns changes without the entity types, which responses omit.
func Untyped(changes []fsm.Change) []fsm.Change {
	changes = slices.Clone(changes)
	for i := range changes {
		changes[i].Type = ""
	}
	return changes
}

// last returns the newest revision.
func (h *History) last() uint64 { return uint64(len(h.Transactions)) }

// Check verifies the hash chain from revision 1 on, and that each receipt matches its transaction.
func (h *History) Check() error {
	var previous fsm.Hash
	for i, t := range h.Transactions {
		payload := string(t.Payload())
		switch {
		case t.Revision != uint64(i+1):
			return fmt.Errorf("history: revision %d found instead of revision %d", t.Revision, i+1)
		case t.PreviousHash != previous:
			return fmt.Errorf("history: revision %d does not follow from the one before", t.Revision)
		case t.Hash != sha256.Sum256([]byte(payload)):
			return fmt.Errorf("history: the hash of revision %d is not that of its payload", t.Revision)
		case !strings.Contains(payload, fmt.Sprintf(`"previousHash":"%x"`, previous)) || !strings.Contains(payload, `"transactionId":"`+t.ID+`"`):
			return fmt.Errorf("history: the payload of revision %d is not that of its transaction", t.Revision)
		}
		previous = t.Hash
	}
	return nil
}
