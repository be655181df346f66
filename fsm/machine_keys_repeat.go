package fsm

import (
	"slices"

	"github.com/tesd/tesd/fsm/internal/tree"
)

// A repeat is a command with a new idempotency key that finds its work already done: a bump with
// Once, or a second commit or abandon. It makes no transaction, and gets the result of an earlier
// one. Its key must keep that result, or a late copy of an abandon could end a run that has joined
// since.
//
// The result of a commit or an abandon can be large, so the history keeps it while the key lives.
// That of a bump is saved with the key instead. Its transaction may be gone already, and a nightly
// job with Once would otherwise hold the history for as long as its ref stays the same.
type repeat struct {
	allocated []Change // the version of a bump; empty for a commit or an abandon
}

func (r *savedResult) repeats() bool { return r != nil && r.repeat != nil }

// readsHistory reports whether a replay reads the transaction of the key. r may be nil.
func (r *savedResult) readsHistory() bool {
	return r == nil || r.repeats() && len(r.repeat.allocated) == 0
}

// countRepeat updates Machine.repeatedEnds for a key that enters or leaves the log of keys.
func (m *Machine) countRepeat(k *keyEntry, delta int) {
	if !k.Saved.repeats() || !k.Saved.readsHistory() {
		return
	}
	ends, ok := m.repeatedEnds[k.Registry]
	if !ok {
		ends = tree.New[uint64, int]()
		m.repeatedEnds[k.Registry] = ends
	}
	count, _ := ends.Get(k.Revision)
	if count+delta == 0 {
		ends.Delete(k.Revision)
	} else {
		ends.Set(k.Revision, count+delta)
	}
}

// replayOnce returns the saved result of a bump with Once, unless its version was reverted. It asks
// the ledger, because the mark of a revert expires with the history.
func (r *registry) replayOnce(k *keyEntry) (Result, *Refusal) {
	allocated := k.Saved.repeat.allocated
	stands := func(e ledgerEntry) bool { return e.revision == k.Revision && e.state == VersionReleased }
	if !slices.ContainsFunc(r.findAll(allocated[0].EntityID, allocated[0].NewVersion), stands) {
		return Result{Replayed: true}, refuseRevision(CodeReverted, k.Revision)
	}
	return Result{Revision: k.Revision, Allocated: allocated, Entities: r.entitiesAfter(allocated), Replayed: true}, nil
}
