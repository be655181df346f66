package fsm

import (
	"cmp"
	"slices"
	"strconv"

	"github.com/tesd/tesd/fsm/internal/revisions"
	"github.com/tesd/tesd/internal/version"
)

// A withholding is the part of an [Undo] that keeps the later versions of one registry from being handed out again. It adds them to
// the kept state as abandoned, under every id of their entity and in their exact spelling. Three rules decide the rest:
//
//  1. A version that the kept state has not released takes its facts from the last state; see machine_undo_facts.go.
//  2. A later id counts as deleted at its first version. If it came from a rename, that is the lowest version to which the entity
//     went back. So repeating the creation or the rename moves nothing.
//  3. A request that has lost a version to another job cannot get it again, and frees nothing; see machine_undo_requests.go.
type withholding struct {
	u     *Undo
	m     *Machine
	r     *registry // of the kept state; writable
	later *laterRegistry

	keptRevision uint64                          // the revision of r before the undo added any
	copiedNotes  map[notesLocation]notesLocation // where the history of r has the later notes
	created      map[EntityVersion]bool          // the first versions of later entities, which r has as released
	checkedPins  map[string]bool                 // the ids that noteUnlinkedPins has seen
	withheld     int                             // the number of versions that the kept state lacked
}

// keepAllTaken adds every later version to the ledger of the kept state. It first gives the later entities a slot, which the
// ledger needs. It then copies the versions of the last ledger, and those that are missing there
// because they were freed. Finally, it takes the numbers that counters have skipped.
func (w *withholding) keepAllTaken() {
	last := w.later.last
	if last.ledger == nil { // the registry was deleted during a gap in the log, which SkipTo has reported as a doubt
		return
	}
	w.closeContested()
	ids := last.allIDs()
	for _, id := range ids {
		w.addCreated(id)
	}
	for _, id := range ids { // after the creations, because a rename can continue a later entity
		w.addRenamed(id)
	}
	for e := range last.ledger.entries("", "") {
		w.keepTaken(e)
	}
	for _, v := range w.later.versions {
		if w.later.wasFreed(v) { // freeing it may be the mistake that is being undone
			e := last.slot(v.EntityID).ledgerEntry(v.Version)
			e.timestamp = last.stamp
			w.keepTaken(e)
		}
	}
	for _, id := range ids {
		w.keepSkipped(id)
	}
	w.m.rehash(w.r)
}

// allIDs returns each id that an entity has had, once.
func (r *registry) allIDs() (ids []string) {
	for id := range r.slots.Scan {
		if r.latest(id) == id {
			ids = append(ids, r.ledger.family(id)...)
		}
	}
	return ids
}

// wasFreed reports whether the last ledger lacks a later version. An equal one with another spelling may have replaced it.
func (l *laterRegistry) wasFreed(v EntityVersion) bool {
	equal := l.last.findAll(v.EntityID, v.Version)
	if !l.allocated[v] { // the transaction may only have spelled a known version in another way
		return equal == nil
	}
	return !slices.ContainsFunc(equal, func(e ledgerEntry) bool { return e.text == v.Version })
}

// addCreated turns an entity that was created later into one that was deleted at its first version. The registry file that created it
// can then be applied again, but the entity cannot start lower and be bumped to that version.
func (w *withholding) addCreated(id string) {
	if w.r.live(id) != nil || w.r.latest(id) != id {
		return
	}
	last := w.later.last
	model := last.slot(last.latest(id))
	if w.r.ledger.isRenamed(id) { // the kept family has a scheme, which all its slots must share
		model = w.r.slot(id)
	}
	first := w.firstVersion(id, model)
	if !first.exists() {
		return
	}
	initial := w.addDeleted(id, model, first.text).ledgerEntry(first.text)
	initial.state, initial.initial, initial.timestamp = VersionReleased, true, first.timestamp
	w.putWithFacts(initial, first)
	w.created[EntityVersion{id, first.text}] = true
	w.withheld++
}

// addRenamed gives a slot to an id that has no first version of its own, because it came from a rename. A rename to a deleted id moves
// the entity up to the version of that id. So the id is deleted at the lowest version that the entity can have when the rename is
// repeated: its kept one, or one to which a later revert took it.
func (w *withholding) addRenamed(id string) {
	if w.r.slot(id) != nil || w.r.ledger.isRenamed(id) {
		return
	}
	family := w.later.last.ledger.family(id)
	model := w.predecessor(family)
	lowest := model.version
	for _, member := range family {
		for _, text := range w.later.revertedTo[member] {
			v, err := model.scheme.Parse(text)
			if err == nil && v.Compare(model.parse(lowest)) < 0 {
				lowest = text
			}
		}
	}
	w.addDeleted(id, model, lowest)
}

// predecessor returns the slot of the kept state that a later family continues, and prefers one that exists. If the kept state
// has none, it returns the family's slot in the last state.
func (w *withholding) predecessor(family []string) *slot {
	var deleted *slot
	for _, member := range family {
		s := w.r.slot(w.r.latest(member))
		if s != nil && !s.gone {
			return s
		}
		deleted = cmp.Or(deleted, s)
	}
	return cmp.Or(deleted, w.later.last.slot(family[0]))
}

// addDeleted adds or replaces the slot of a deleted entity. It gets the scheme of another slot, which must be able to parse the version.
func (w *withholding) addDeleted(id string, model *slot, version string) *slot {
	var revs revisions.List
	if old := w.r.slot(id); old != nil {
		revs = old.revs
	}
	e := bareEntity(id)
	e.Scheme, e.CurrentVersion = model.def.Scheme, version
	s := newSlot(w.r.id, e, revs).deleted(w.r.id)
	w.m.sum.Sub(w.r.set(s))
	w.m.sum.Add(s.sum)
	return s
}

// firstVersion returns the lowest version at which an id was created after the kept state, or an entry without a state.
// It ignores versions that the scheme of the model cannot parse, because addCreated gives the entity that scheme.
func (w *withholding) firstVersion(id string, model *slot) (first ledgerEntry) {
	for e := range w.later.last.ledger.entries(id+separator, "") { // highest first
		if _, err := model.scheme.Parse(e.text); e.initial && err == nil && w.r.findAll(id, e.text) == nil {
			first = e
		}
	}
	return first
}

// keepTaken makes sure that each id of an entity has one of its later versions. The kept state may not know that those ids belong
// together. later has no state if the last ledger lacks the version, because it was freed.
func (w *withholding) keepTaken(later ledgerEntry) {
	family := w.later.last.ledger.family(later.id)
	hasVersion := func(id string) bool { return w.r.findAll(id, later.text) != nil }
	if !slices.ContainsFunc(family, hasVersion) {
		w.withheld++
	}
	isReleased := w.isReleased(&later)
	for _, id := range family {
		if w.r.latest(id) != id { // the kept state knows that it is a former id, so its entity has a turn of its own
			continue
		}
		e := w.keptEntry(id, &later)
		if e.exists() && !w.supersedes(&later, &e) {
			continue
		}
		facts := later
		if isReleased && e.reservation == 0 { // a copy under another id only keeps the version taken, and needs no details
			facts = ledgerEntry{ref: later.ref}
		}
		w.r.ledger.remove(e) // also takes its refs out of the index

		if !e.exists() || e.reservation != later.reservation { // no reservation of the kept state has the version any longer
			e = ledgerEntry{id: e.id, key: e.key, text: e.text, state: VersionAbandoned, timestamp: later.timestamp}
		}
		w.putWithFacts(e, facts)
	}
}

// keptEntry returns the entry that the kept family of a latest id has for a later version, or a new one without a state. Only the
// same spelling counts, because equal versions with different spellings can be different versions in the entity's next scheme.
func (w *withholding) keptEntry(id string, later *ledgerEntry) ledgerEntry {
	e := w.r.slot(id).ledgerEntry(later.text)
	for _, kept := range w.r.findAll(id, later.text) {
		if kept.text == later.text && (!e.exists() || kept.id == later.id) {
			e = kept
		}
	}
	return e
}

// supersedes reports whether an entry of the last ledger has the facts for an entry of the kept one. If merged entities have a
// version twice, each id takes the facts of its own entry.
func (w *withholding) supersedes(later, kept *ledgerEntry) bool {
	if !later.exists() || w.later.last.isMereCopy(later) || !kept.pending() {
		return false
	}
	own := w.later.last.own(kept)
	if kept.id == later.id || !own.exists() {
		return true
	}
	// After a merge, a leftover with facts of its own looks like a copy too. So a copy keeps its facts if it belongs to another
	// entity, or if the other entry is a leftover as well, and so has nothing new.
	return w.later.last.isMereCopy(&own) && !w.areTwoEntities(kept.id, later.id) && !later.isLeftover()
}

// areTwoEntities reports whether two ids belong to different entities that both exist in the kept state.
func (w *withholding) areTwoEntities(a, b string) bool {
	first, second := w.r.live(w.r.latest(a)), w.r.live(w.r.latest(b))
	return first != nil && second != nil && first != second
}

// isLeftover reports whether an entry only keeps a version taken and belongs to no transaction. An undo adds such entries, and so
// can a change of scheme or a recovery from a legacy journal.
func (e *ledgerEntry) isLeftover() bool { return e.state == VersionAbandoned && e.revision == 0 }

// isMereCopy reports whether an entry is a leftover, and another id of its family has the version too.
func (r *registry) isMereCopy(e *ledgerEntry) bool { return e.isLeftover() && r.isDuplicate(e) }

// keepSkipped keeps the numbers taken that a counter has skipped later. Operators move a counter
// from 41 to 1000 because the numbers in between may be in use elsewhere. No ledger has those, so
// they become a span. A move that was reverted or only reserved does not count, because the old
// cluster could still hand out the lower numbers too.
func (w *withholding) keepSkipped(id string) {
	s := w.r.slot(id)
	if s == nil || s.scheme != (version.Counter{}) || w.r.latest(id) != id {
		return
	}
	series, current := seriesOf(id, s.parse(s.version))
	highest := w.later.last.ledger.highestNumber(id)
	for number := highest; number > current; number-- {
		if w.r.findAll(id, strconv.FormatUint(number, 10)) == nil {
			d := &draft{m: w.m, r: w.r}
			d.needHolds()
			d.takeSpan(span{series: series, first: current + 1, last: highest})
			w.u.note("The counter %s in registry %s was moved ahead later, so it continues above %d. "+
				"If that move was the mistake, revert it on the old cluster, and restore again.", id, w.r.id, highest)
			return
		}
	}
}

// highestNumber returns the highest release of an entity that a counter could have, or 0.
func (l *ledger) highestNumber(id string) (highest uint64) {
	for _, member := range l.family(id) {
		for e := range l.entries(member+separator, "") { // highest first
			v, err := version.Counter{}.Parse(e.text)
			if err == nil && e.state == VersionReleased {
				highest = max(highest, v.Part(0))
				break
			}
		}
	}
	return highest
}

func (w *withholding) put(e ledgerEntry) {
	w.r.ledger.essential = true // the history does not show the entry
	w.r.ledger.put(e)
}
