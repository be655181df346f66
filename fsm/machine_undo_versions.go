package fsm

import (
	"cmp"
	"maps"
	"slices"
	"strconv"

	"github.com/tesd/tesd/fsm/internal/revisions"
	"github.com/tesd/tesd/internal/version"
)

// A withholding is the part of an [Undo] that keeps the later versions of one registry from being handed out again.
type withholding struct {
	m     *Machine
	r     *registry // of the kept state; writable
	later *laterRegistry

	withheld int // the number of versions that the kept state lacked

	// contested has the unfinished reservations of the kept state that lost a version later. Another job may have published
	// that version, so the first job must not get it back.
	contested map[uint64]bool
}

// keepAllTaken adds every later version to the ledger of the kept state. It first gives the later entities a slot, which the
// ledger needs. It then copies the versions of the last ledger, and finally those that are missing there because they were freed.
func (w *withholding) keepAllTaken() {
	last := w.later.last
	if last.ledger == nil { // the registry was deleted during a gap in the log, which SkipTo has reported as a doubt
		return
	}
	for id := range last.slots.Scan {
		for _, member := range last.ledger.family(id) {
			w.addDeleted(member, last.slot(last.latest(id)))
		}
	}
	for e := range last.ledger.entries("", "") {
		w.keepTaken(e)
	}
	for _, v := range w.later.versions {
		if e := last.find(last.slot(v.EntityID), v.Version); e.state == 0 { // freeing it may be the mistake that is being undone
			e.timestamp = last.stamp
			w.keepTaken(e)
		}
	}
	w.m.rehash(w.r)
}

// addDeleted turns an entity that was created later into one that was deleted at its first version. The registry file that created it
// can then be applied again, but the entity cannot start lower and be bumped to that version.
//
// later is the latest slot of its family. The version of a former id may not fit the family's scheme.
func (w *withholding) addDeleted(id string, later *slot) {
	if w.r.live(id) != nil || w.r.ledger.isRenamed(id) { // a family already has a slot, whose scheme must stay
		return
	}
	first := w.firstVersion(id, later)
	var revs revisions.List
	if old := w.r.slot(id); old != nil {
		if first.state == 0 { // it is deleted in the kept state, and did not return at a new version
			return
		}
		revs = old.revs
	}
	e := bareEntity(id)
	e.Scheme = later.def.Scheme
	e.CurrentVersion = cmp.Or(first.text, w.versionBeforeRename(id, later))
	s := newSlot(w.r.id, e, revs).deleted(w.r.id)
	w.m.sum.Sub(w.r.set(s))
	w.m.sum.Add(s.sum)
	if first.state != 0 {
		w.put(ledgerEntry{id: id, key: first.key, text: first.text, state: VersionReleased, initial: true, timestamp: first.timestamp})
		w.withheld++
	}
}

// firstVersion returns the lowest version at which an id was created after the kept state, or an entry without a state.
// It ignores versions that the scheme of the later slot cannot parse, because addDeleted gives the entity that scheme.
func (w *withholding) firstVersion(id string, later *slot) (first ledgerEntry) {
	for e := range w.later.last.ledger.entries(id+separator, "") { // highest first
		if _, err := later.scheme.Parse(e.text); e.initial && err == nil && w.r.findAll(id, e.text) == nil {
			first = e
		}
	}
	return first
}

// versionBeforeRename returns a version for an id that has no first version of its own, because it came from a rename. If possible,
// that is the kept version of the entity, so that repeating the rename does not move the entity.
func (w *withholding) versionBeforeRename(id string, later *slot) string {
	for _, member := range w.later.last.ledger.family(id) {
		if s := w.r.live(member); s != nil && s.def.Scheme == later.def.Scheme {
			return s.version
		}
	}
	return later.version
}

// keepTaken adds a later version as abandoned, under each id of its entity that lacks it. The kept state may not know that
// those ids belong together.
func (w *withholding) keepTaken(later ledgerEntry) {
	isNew := true
	family := w.later.last.ledger.family(later.id)
	for _, id := range family {
		for _, e := range w.r.findAll(id, later.text) {
			w.protect(e)
			isNew = false
		}
	}
	if isNew {
		w.withheld++
	}
	for _, id := range family {
		s := w.r.slot(w.r.latest(id))
		// Equal versions with different spellings can be different versions in the entity's next scheme.
		if e := w.r.ledger.find(s, later.text); w.r.findAll(id, later.text) == nil || e.text != later.text {
			e = s.ledgerEntry(later.text)
			e.state = VersionAbandoned
			e.timestamp, e.ref = later.timestamp, later.ref
			w.put(e)
		}
	}
}

// protect keeps Reuse from freeing a version of the kept state if anything happened to it later, because it may have been
// published then.
func (w *withholding) protect(e ledgerEntry) {
	last := w.later.last
	if e.revision == 0 || e.initial || last.slot(e.id) == nil { // no transaction can free it
		return
	}
	later := last.ledger.find(last.slot(e.id), e.text)
	isSame := e.state == later.state && e.revision == later.revision && e.upload == later.upload && e.recorded == later.recorded
	if isSame && w.r.ledger.isKept(&e) == last.ledger.isKept(&later) {
		return
	}
	if e.pending() && e.reservation != later.reservation { // its reservation lost the version later
		w.contested[e.reservation] = true
	}
	e.recorded = true // Reuse never frees a recorded version
	w.put(e)
}

// raisedCounters returns the highest later number of each counter that can still hand out a lower one after keepAllTaken.
// Operators raise a counter to skip numbers that may be in use. The undo cannot repeat that, because it may be the mistake.
func (w *withholding) raisedCounters() (raised []EntityVersion) {
	last := w.later.last
	highest := make(map[string]uint64)
	for _, v := range w.later.versions {
		number, err := strconv.ParseUint(v.Version, 10, 64)
		if err != nil || last.ledger == nil {
			continue
		}
		if last.find(last.slot(v.EntityID), v.Version).state != VersionReleased { // the old cluster could still hand out lower numbers too
			continue
		}
		for _, id := range last.ledger.family(v.EntityID) {
			highest[id] = max(highest[id], number)
		}
	}
	for _, id := range slices.Sorted(maps.Keys(highest)) {
		if w.hasFreeNumberBelow(id, highest[id]) {
			raised = append(raised, EntityVersion{id, strconv.FormatUint(highest[id], 10)})
		}
	}
	return raised
}

// hasFreeNumberBelow reports whether id is a counter with a free number between its version and limit.
func (w *withholding) hasFreeNumberBelow(id string, limit uint64) bool {
	s := w.r.slot(id)
	if s == nil || s.scheme != (version.Counter{}) || w.r.latest(id) != id {
		return false
	}
	current, err := strconv.ParseUint(s.version, 10, 64)
	if err != nil {
		return false
	}
	for number := limit; number > current; number-- {
		if w.r.findAll(id, strconv.FormatUint(number, 10)) == nil {
			return true
		}
	}
	return false
}

func (w *withholding) put(e ledgerEntry) {
	w.r.ledger.essential = true // the history does not show the entry
	w.r.ledger.put(e)
}
