package fsm

import (
	"cmp"

	"github.com/tesd/tesd/fsm/internal/revisions"
)

// A withholding is the part of an [Undo] that keeps the later versions of one registry from being handed out again.
type withholding struct {
	m     *Machine
	r     *registry // of the kept state; writable
	later *laterRegistry

	added int // versions that the kept state lacked

	// contested has the unfinished reservations of the kept state that lost a version later. Another job may have published
	// that version, so the first job must not get it back.
	contested map[uint64]bool
}

func (w *withholding) keepAllTaken() {
	last := w.later.last
	if last.ledger == nil { // it was deleted before it was seen with one
		return
	}
	for _, s := range last.slots.Scan {
		w.keepFirstVersion(s)
	}
	for e := range last.ledger.entries("", "") {
		w.keepTaken(e)
	}
	for _, v := range w.later.versions {
		if e := last.ledger.find(last.slot(v.EntityID), v.Version); e.state == 0 { // freeing it may be the very mistake
			e.timestamp = last.stamp
			w.keepTaken(e)
		}
	}
	w.m.rehash(w.r)
}

// keepFirstVersion turns an entity that was created later into one that was deleted at its first version. The registry file
// that created it can then be applied again, but the entity cannot start lower and be bumped to that version.
func (w *withholding) keepFirstVersion(later *slot) {
	id := later.def.ID
	if w.r.live(id) != nil {
		return
	}
	old := w.r.slot(id)
	var first ledgerEntry
	for e := range w.later.last.ledger.entries(id+separator, "") { // highest first
		_, err := later.scheme.Parse(e.text)
		if e.initial && err == nil && (old == nil || w.r.ledger.find(old, e.text).state == 0) {
			first = e
		}
	}
	var revs revisions.List
	if old != nil {
		if first.state == 0 {
			return
		}
		revs = old.revs
	}
	e := bareEntity(id)
	e.Scheme = later.def.Scheme
	e.CurrentVersion = cmp.Or(first.text, later.version)
	s := newSlot(w.r.id, e, revs).deleted(w.r.id)
	w.m.sum.Sub(w.r.set(s))
	w.m.sum.Add(s.sum)
	if first.state != 0 {
		w.put(ledgerEntry{id: id, key: first.key, text: first.text, state: VersionReleased, initial: true, timestamp: first.timestamp})
		w.added++
	}
}

// keepTaken enters a later version as abandoned, unless the kept state has it. If anything happened to the version later, it may
// have been published, so it is marked as recorded, which keeps Reuse from freeing it.
func (w *withholding) keepTaken(later ledgerEntry) {
	s := w.r.slot(later.id)
	e := w.r.ledger.find(s, later.text)
	isUnchanged := e.state == later.state && e.revision == later.revision && e.upload == later.upload && e.recorded == later.recorded
	switch {
	case e.state == 0 || e.text != later.text: // two spellings can be different versions in the entity's next scheme
		e = s.ledgerEntry(later.text)
		e.state = VersionAbandoned
		e.timestamp = later.timestamp
		e.ref = later.ref
		w.added++
	case isUnchanged || e.initial:
		return
	case e.pending() && e.reservation != 0 && e.reservation != later.reservation:
		w.contested[e.reservation] = true
	}
	e.recorded = true
	w.put(e)
}

func (w *withholding) put(e ledgerEntry) {
	w.r.ledger.essential = true // the history does not show the entry
	w.r.ledger.put(e)
}
