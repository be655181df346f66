package fsm

import (
	"bytes"
	"cmp"
	"slices"
)

// Up to 0.14.0, a backup had the lowest level that its content needed, and neither the contents of
// a bump or a reservation nor tableKept raised that. A state below [ProductLevel] can therefore
// have both, and every rule that reads them must check for its feature.
//
// For example, shop pins auth 1.1.0, which marks that version as kept. Release 0.6.0 restores a backup of that state, and ignores the
// mark: a revert with Reuse frees 1.1.0, and the next bump gets it again. After an upgrade, this build replays those two commands. If it
// honored the mark, the bump would get 1.2.0, although its signed receipt says 1.1.0.

// ContentsEcosystem marks a requirement as a pin. The ledger stores the contents of a version as such requirements in its details.
const ContentsEcosystem = "tesd"

// contents returns the pins among the requirements, sorted by id.
func (d *Details) contents() (list Contents) {
	for _, r := range d.Requires {
		if r.Ecosystem == ContentsEcosystem {
			list = append(list, EntityVersion{EntityID: r.Name, Version: r.Range})
		}
	}
	list.sort()
	return list
}

// contents returns the contents of a version, or nil. A [Describe] does not check its pins, so they may name anything.
func (l *ledger) contents(e *ledgerEntry) Contents {
	details, _ := l.details(&e.details)
	return details.contents()
}

func (l *ledger) hasContents(e *ledgerEntry) bool {
	for ordinal := range e.details.requirements() {
		if l.packageOf(ordinal).Ecosystem == ContentsEcosystem {
			return true
		}
	}
	return false
}

// isPinned reports whether any contents have ever named an entity, under any of its ids.
func (l *ledger) isPinned(id string) bool {
	return slices.ContainsFunc(l.family(id), func(member string) bool {
		return l.ordinal(Package{ContentsEcosystem, member}.key()) != 0
	})
}

// products returns all ids of the entities that have ever had contents.
func (l *ledger) products() map[string]bool {
	ids := make(map[string]bool)
	for u := range l.usages("") {
		if u.Ecosystem != ContentsEcosystem {
			continue
		}
		for _, id := range l.family(u.entityID) {
			ids[id] = true
		}
	}
	return ids
}

// haveOtherContents reports whether both entries have contents, and those differ.
func (l *ledger) haveOtherContents(a, b *ledgerEntry) bool {
	if bytes.Equal(a.details.body().requires, b.details.body().requires) { // as for a copy, whose pins need not be decoded
		return false
	}
	return l.hasContents(a) && l.hasContents(b) && !slices.Equal(l.contents(a), l.contents(b))
}

// storeContents replaces the contents of a version, and keeps its other details. ref becomes its commit if it has none. The list
// must come from [Contents.resolve].
func (r *registry) storeContents(e ledgerEntry, ref string, list Contents) {
	details, notes := r.ledger.details(&e.details)
	details.Commit = cmp.Or(details.Commit, ref)
	details.Requires = slices.DeleteFunc(details.Requires, func(r Requirement) bool { return r.Ecosystem == ContentsEcosystem })
	for _, pin := range list {
		details.Requires = append(details.Requires, Requirement{Package{ContentsEcosystem, pin.EntityID}, pin.Version})
	}
	r.ledger.describe(e, &details, notes)
	r.ledger.noteDescribe(r.revision)
	r.keep(list)
}

// setReleaseRef is [ledger.setRef] for a version that is about to be released. If the version was reserved with
// contents, the ref of the reservation was stored as the commit in its details, so the new ref replaces that commit too.
func (r Registry) setReleaseRef(e *ledgerEntry, ref string) {
	before := e.ref
	r.registry.ledger.setRef(e, ref)
	reservedWithContents := e.pending() && e.details.commit != ""
	if r.state.has(versionsHaveContents) && reservedWithContents && e.ref != before {
		e.details.commit = ref
	}
}

// forgetContents removes the contents from the pending versions of a reservation. It is for a rerun that brings none: that run may
// publish other pins, and an older client stores them only after its commit.
func (d *draft) forgetContents(reserve *Transaction) {
	for _, c := range reserve.Reserved {
		e := d.r.ledger.find(d.r.slot(c.EntityID), c.NewVersion)
		if e.reservation == reserve.Revision && e.pending() && e.details.commit != "" {
			d.changeLedger(func(l *ledger) {
				l.remove(e) // also takes the commit out of the ref index
				e.details = storedDetails{}
				l.put(e)
			})
		}
	}
}

// noteContentsSet records that the history has a transaction of [KindContents].
// Nothing reads that, but it is part of the state hash.
func (l *ledger) noteContentsSet(revision uint64) { l.setNumber(tableContentsSet, revision) }

// keep protects pinned versions against Reuse. If one were allocated again, its pin would name another build.
func (r *registry) keep(pins Contents) {
	for _, pin := range pins {
		if e := r.findNamed(pin); r.ledger.needsKeeping(&e) {
			r.ledger.keep(&e)
		}
	}
}

func keptKey(e *ledgerEntry) string { return tableKept + e.id + separator + e.text }

func (l *ledger) isKept(e *ledgerEntry) bool { return l.records.Get(keptKey(e)) != nil }

// needsKeeping reports whether a revert with Reuse could free a version.
func (l *ledger) needsKeeping(e *ledgerEntry) bool {
	isRevertible := !e.pending() && !e.initial
	isProtected := e.recorded || e.upload != "" || l.isKept(e)
	return isRevertible && !isProtected
}

func (l *ledger) keep(e *ledgerEntry) {
	l.set(keptKey(e), []byte{})
	l.essential = true
}
