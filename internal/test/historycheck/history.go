// Package historycheck compares what users were told with the history of the registry.
//
// [History] is what really happened. [History.CheckWrites] takes what those who write and read asked for and were
// told, and [History.CheckWatch] what one watcher was told. Both return an error for each place where a [Property]
// does not hold. Revisions order all transactions, so the properties of writes and reads together mean that the
// registry is strictly serializable.
package historycheck

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"

	"github.com/tesd/tesd/fsm"
)

// Property is one thing that users are promised.
type Property string

// The properties of writes and reads.
const (
	// Kept: each acknowledged write is in the history, as its client was told.
	Kept Property = "kept"
	// Once: no request is in the history twice, and each repeat got the first response.
	Once Property = "once"
	// Unapplied: no write that was refused, or reported as not applied, is in the history.
	Unapplied Property = "unapplied"
	// Sequential: each transaction is what a simple model makes of a client's request and the state before it, with
	// the whole cascade.
	Sequential Property = "sequential"
	// Conditional: a write was carried out only if its If-Match and expected versions held, and was refused for them
	// only if they did not.
	Conditional Property = "conditional"
	// Served: a read shows the registry at one revision, which is not below the one it asked for.
	Served Property = "served"
	// Exclusive: no version is allocated twice, unless its first owner asked for reuse.
	Exclusive Property = "exclusive"
	// Signed: signatures match the receipts in the history.
	Signed Property = "signed"
)

// Ordered is a property of all: whoever calls after another call has returned sees its effect, and in one watch no
// revision comes after a later one.
const Ordered Property = "ordered"

// The properties of watches.
const (
	// Unique: in one connection, no revision comes twice.
	Unique Property = "unique"
	// Atomic: an event is one transaction of the history, and all of it.
	Atomic Property = "atomic"
	// Reliable: no revision is missing between two events, or at the end.
	Reliable Property = "reliable"
	// Resumable: a connection that begins after a revision tells what follows it, and nothing else.
	Resumable Property = "resumable"
	// Bookmarkable: a bookmark comes after everything up to it, and never goes back.
	Bookmarkable Property = "bookmarkable"
	// Filtered: nothing is told that the filter excludes.
	Filtered Property = "filtered"
	// Fresh: a watch from now on begins at or after everything that was acknowledged before.
	Fresh Property = "fresh"
	// TrueGap: when a gap is reported, the events are really gone.
	TrueGap Property = "true gap"
	// Protocol: hello comes first and once, from the right cluster, and nothing follows the end.
	Protocol Property = "protocol"
)

// History is what really happened in a registry whose first transaction created the Seed. The changes of the
// transactions have no types, see [Untyped].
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

// Untyped returns changes without the types of the entities, which users are not told.
func Untyped(changes []fsm.Change) []fsm.Change {
	changes = slices.Clone(changes)
	for i := range changes {
		changes[i].Type = ""
	}
	return changes
}

// last returns the newest revision.
func (h *History) last() uint64 { return uint64(len(h.Transactions)) }

// Check checks that the history is a chain from revision 1 on, and that each receipt says what the transaction does.
func (h *History) Check() error {
	var previous fsm.Hash
	for i, t := range h.Transactions {
		payload := string(t.Payload())
		switch {
		case t.Revision != uint64(i+1):
			return fmt.Errorf("history: revision %d stands where revision %d belongs", t.Revision, i+1)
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
