package fsm

import (
	"maps"
	"slices"
)

// This file has rule 3 of a [withholding]: a request that has lost a version to another job cannot get it again, and frees nothing.
//
// Suppose that job A gets build 42 in revision 5, with an idempotency key or with Once. After the kept state, a revert frees 42, and
// job B ships it. The kept state would give 42 to a rerun of A. So revision 5 is contested: its key is dropped, and Once is refused.

// A transactionName identifies a transaction within a cluster.
type transactionName struct {
	registry uint32 // ordinal
	revision uint64
}

// closeContested ends the requests that have lost a version, and protects every version of the kept state that may have been published later.
func (w *withholding) closeContested() {
	contested := make(map[uint64]bool)
	for e := range w.r.ledger.entries("", "") {
		if e.canBeFreed() && w.later.hasLost(&e) {
			contested[e.revision] = true
		}
	}
	var endangered []ledgerEntry // the ledger must not change during a scan
	for e := range w.r.ledger.entries("", "") {
		if e.canBeFreed() && (contested[e.revision] || w.hasChanged(&e)) {
			endangered = append(endangered, e)
		}
	}
	for _, e := range endangered {
		w.protect(e)
	}
	for _, e := range endangered {
		if contested[e.revision] {
			w.refuseOnce(e)
		}
	}
	for _, revision := range slices.Sorted(maps.Keys(contested)) { // after protect, because ending a reservation frees its versions
		w.closeRequest(revision)
	}
}

// canBeFreed reports whether the version belongs to a transaction that could be abandoned or reverted with Reuse.
func (e *ledgerEntry) canBeFreed() bool { return e.revision != 0 && !e.initial }

// hasLost reports whether the request that got a version in the kept state has lost it. A reservation loses a version as soon as
// that is freed. A release loses it only if another job gets it, because otherwise the undo simply takes back the revert.
func (l *laterRegistry) hasLost(kept *ledgerEntry) bool {
	last := l.last.own(kept)
	if kept.pending() {
		return last.reservation != kept.reservation
	}
	if last.revision == kept.revision {
		return false
	}
	wasAllocated := func(id string) bool { return l.allocated[EntityVersion{id, kept.text}] } // even if it was then freed again
	return l.last.findAll(kept.id, kept.text) != nil || slices.ContainsFunc(l.last.ledger.family(kept.id), wasAllocated)
}

// hasChanged reports whether anything happened later to a version of the kept state.
func (w *withholding) hasChanged(kept *ledgerEntry) bool {
	last := w.later.last.own(kept)
	if kept.state != last.state || kept.revision != last.revision {
		return true
	}
	return kept.upload != last.upload || kept.recorded != last.recorded || w.r.ledger.isKept(kept) != w.later.last.ledger.isKept(&last)
}

// protect keeps Reuse from freeing a version. Below usedVersionsAreKept, only a recorded version is safe. That mark is the second
// choice, because it makes a release look like the copy of one under another id; see [ledger.sameRelease].
func (w *withholding) protect(e ledgerEntry) {
	if w.m.has(usedVersionsAreKept) {
		w.r.ledger.keep(&e)
		return
	}
	e.recorded = true
	w.put(e)
}

// refuseOnce makes a bump with Once find that the bump of an entry was reverted, as it would in the last state.
func (w *withholding) refuseOnce(e ledgerEntry) {
	e = w.r.own(&e) // protect may have changed it
	if e.signature == "" {
		return
	}
	w.r.ledger.remove(e) // the ref index contains the signature
	w.r.ledger.noteFreed(e)
	e.signature = ""
	w.put(e)
}

// closeRequest keeps the request of a revision from being repeated. The revision is a bump, a reserve or a commit.
func (w *withholding) closeRequest(revision uint64) {
	w.u.closed[transactionName{w.r.ordinal, revision}] = true
	holds := w.r.holds
	if holds == nil {
		return
	}
	if number, isCommit := holds.ended.Get(revision); isCommit {
		// A repeated commit needs no key to get its first result, but is refused if the reservation is freed. The reservation
		// must stay, because it decides who may revert the commit.
		freed := *holds.reservation(number)
		delete(w.m.reservationKeys, freed.key)
		freed.state = Freed
		freed.key, freed.request = keyName{}, [16]byte{}
		d := draft{m: w.m, r: w.r}
		d.setReservation(&freed)
		return
	}
	if holds.reservation(revision) == nil {
		return
	}
	w.r.ledger.endLeases(revision)                                                                                 // they had ended when the versions were freed
	if w.m.runAsSystem(w.r.id, Abandon{Reservation: revision, Reuse: true, Reason: undoneReason}).Refusal == nil { // also drops the key
		w.u.note("Reservation %d of registry %s has ended, because its versions were freed later and may have gone to another job.", revision, w.r.id)
	}
}

// dropClosedKeys removes the idempotency keys of the transactions that [withholding.closeRequest] has closed.
func (u *Undo) dropClosedKeys(m *Machine) {
	if len(u.closed) == 0 {
		return
	}
	m.dropKeys(func(k *keyEntry) bool {
		namesTransaction := k.Saved == nil || k.Saved.repeats()
		return namesTransaction && u.closed[transactionName{k.Registry, k.Revision}]
	})
}
