package feed

import (
	"runtime"
	"slices"
	"strings"
	"sync"
	"weak"

	"github.com/tesd/tesd/fsm"
)

// An Item is a transaction that cursors share.
type Item struct {
	Transaction *fsm.Transaction // read only

	weight  int            // about how much memory the item takes, with its encodings
	holders [classes]int32 // the claims that hold the item; guarded by the mutex of their budget
	once    sync.Once
	shared  any
}

// The weight of an item, in bytes.
const (
	weightPerItem   = 1024
	weightPerChange = 300
	weightPerByte   = 4 // a text is in the transaction, in its event, and twice in the event with a receipt
)

// newItem returns an item with a deep copy of a transaction. The texts of the original point into a log entry or a block of the
// history, so a small transaction could keep megabytes alive.
func newItem(t fsm.Transaction) *Item {
	item := &Item{Transaction: &t, weight: weightPerItem + weightPerByte*len(t.Request)}
	own := func(texts ...*string) {
		for _, text := range texts {
			*text = strings.Clone(*text)
			item.weight += weightPerByte * len(*text)
		}
	}
	t.Request = slices.Clone(t.Request)
	own(&t.RegistryID, &t.Actor, &t.KeyID)
	t.Changes, t.Reserved, t.Allocated = slices.Clone(t.Changes), slices.Clone(t.Reserved), slices.Clone(t.Allocated)
	for _, changes := range [][]fsm.Change{t.Changes, t.Reserved, t.Allocated} {
		item.weight += weightPerChange * len(changes)
		for i := range changes {
			c := &changes[i]
			own(&c.EntityID, &c.OldVersion, &c.NewVersion, &c.DisplayName, &c.Cause, (*string)(&c.Type))
		}
	}
	return item
}

// Share returns the result of encode, which it calls once for all cursors. All callers must pass the same function.
func (i *Item) Share(encode func(*fsm.Transaction) any) any {
	i.once.Do(func() { i.shared = encode(i.Transaction) })
	return i.shared
}

// An index finds the items of one registry that are in memory. An entry never becomes wrong, because the history does not change,
// and the id of a deleted registry is not used again.
//
// The cleanup of each item refers to the index, so the index must not be part of a struct that refers to items.
type index struct {
	items sync.Map // weak.Pointer[Item] by revision
}

// find returns the item of a revision, or nil.
func (x *index) find(revision uint64) *Item {
	if entry, ok := x.items.Load(revision); ok {
		return entry.(weak.Pointer[Item]).Value()
	}
	return nil
}

// add returns the item of a transaction, and creates it if necessary.
func (x *index) add(t *fsm.Transaction) *Item {
	revision, item := t.Revision, newItem(*t)
	pointer := weak.Make(item)
	for {
		entry, exists := x.items.LoadOrStore(revision, pointer)
		if !exists {
			runtime.AddCleanup(item, func(x *index) { x.items.CompareAndDelete(revision, pointer) }, x)
			return item
		}
		if other := entry.(weak.Pointer[Item]).Value(); other != nil {
			return other
		}
		x.items.CompareAndDelete(revision, entry) // its cleanup has not run yet
	}
}
