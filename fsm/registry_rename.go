package fsm

import (
	"slices"

	"github.com/tesd/tesd/fsm/internal/canonical"
)

// This file has the rules by which a put, an apply or a migrate renames an entity. ledger_family.go states their invariants.

// maxFormerIDs limits the former ids of an entity, because every bump looks at each of them.
const maxFormerIDs = 8

// former returns the value of Formerly, or "".
func (e *Entity) former() string {
	if e.Formerly == nil {
		return ""
	}
	return *e.Formerly
}

// predecessor returns the slot of the entity that a request continues under a new id, or nil if the request renames nothing.
func (r *registry) predecessor(e *Entity) *slot {
	if e.former() == "" || r.live(e.ID) != nil || r.latest(e.former()) == e.ID {
		return nil
	}
	return r.slot(r.latest(e.former()))
}

// versionAfterRename returns the version at which an entity continues under a new id. If an unrelated entity was deleted under
// that id, the version must not fall below that entity's last one either.
func (r *registry) versionAfterRename(predecessor *slot, id string) string {
	earlier := r.slot(r.latest(id))
	if earlier != nil && predecessor.parse(earlier.version).Compare(predecessor.parse(predecessor.version)) > 0 {
		return earlier.version
	}
	return predecessor.version
}

// unite returns the family that has the ids of two others, with a given id as the latest.
func unite(latest string, a, b []string) []string {
	family := []string{latest}
	for _, id := range slices.Concat(a, b) {
		if !slices.Contains(family, id) {
			family = append(family, id)
		}
	}
	return family
}

// checkRenames reports the entities of a request that would share a family with another entity. after has the entities that exist
// after the request, or at least those of the families involved.
//
// A former id returns only if the request says that it replaces the latest one. Otherwise a pipeline that applies an outdated file
// would silently undo a rename.
func (r *registry) checkRenames(level featureLevel, report *Report, requested []Entity, after map[string]*Entity) {
	united := make(map[string][]string) // the families that earlier entities of the request have changed
	familyOf := func(id string) []string {
		if family, ok := united[id]; ok {
			return family
		}
		return r.ledger.family(id)
	}
	var pins []filling
	for i := range requested {
		e := &requested[i]
		if latest := r.latest(e.ID); latest != e.ID && latest != e.former() {
			report.fail(FindingFormerExists, e.ID, "%q is a former id; it is now %q: use that id, or rename the entity back with \"formerly: %[2]s\"", e.ID, latest)
			continue
		}
		if e.former() == "" {
			continue
		}
		family := unite(e.ID, familyOf(e.former()), familyOf(e.ID))
		rival := slices.IndexFunc(family, func(id string) bool { return id != e.ID && after[id] != nil })
		var shared string
		if level.has(mergesShareNoVersion) {
			shared = r.sharedVersion(familyOf(e.former()), familyOf(e.ID))
		}
		switch {
		case rival >= 0 && family[rival] == e.former():
			report.fail(FindingFormerExists, e.ID, "its former id %q would still exist: apply a file without it and prune, or use \"tesd rename\"", e.former())
		case rival >= 0:
			report.fail(FindingFormerExists, e.ID, "%q is a former id of %q, and only one entity can continue it", e.former(), family[rival])
		case shared != "":
			report.fail(FindingFormerExists, e.ID, "it cannot be merged with %q, because both have the version %s: "+
				`remove "formerly" and delete %[1]q instead, whose versions stay searchable; `+
				`to keep them from being handed out again, run "tesd record %[3]s --from-entity %[1]s"`, e.former(), shared, e.ID)
		case len(family) > 1+maxFormerIDs:
			report.fail(FindingFormerExists, e.ID, "it would have %d former ids, the limit is %d", len(family)-1, maxFormerIDs)
		default:
			if level.has(mergesCloseNoCircle) {
				pins = append(pins, r.mergedPins(e.ID, familyOf(e.former()))...)
				pins = append(pins, r.mergedPins(e.former(), familyOf(e.ID))...)
			}
			for _, id := range family {
				united[id] = family
			}
		}
	}
	r.checkMergedPins(report, pins, united)
}

// sharedVersion returns a version that each of two families may have built on its own, or "". After
// a merge, that version would have two meanings. Reserved and abandoned versions count, because
// they may have been published, but not the leftovers of an undo.
func (r *registry) sharedVersion(former, later []string) string {
	if slices.Contains(later, former[0]) { // they are one family already
		return ""
	}
	for _, laterID := range later {
		s := r.slot(laterID)
		if s == nil {
			continue
		}
		for _, formerID := range former {
			for old := range r.ledger.entries(formerID+separator, "") {
				twin := r.ledger.find(s, old.text)
				if twin.exists() && !twin.isLeftover() && !old.isLeftover() && !r.beginsAtEndOf(&old, &twin) {
					return old.text
				}
			}
		}
	}
	return ""
}

// beginsAtEndOf reports whether the entity of twin was created at the last release of another, as
// happens when a rename is declared late. The two entries are then one build. The version that an
// entity was created with proves nothing, because unrelated ones often begin at the same.
func (r *registry) beginsAtEndOf(old, twin *ledgerEntry) bool {
	endsThere := !old.pending() && !old.initial && r.slot(old.id).version == old.text
	isLater := twin.revision > old.revision || twin.revision == 0 // an undo forgets the revision
	return endsThere && twin.initial && twin.ref == "" && isLater && r.ledger.sameRelease(old, twin)
}

// checkRename is checkRenames for a put, which deletes nothing.
func (r *registry) checkRename(level featureLevel, e Entity) *Refusal {
	after := make(map[string]*Entity)
	if s := r.live(r.latest(e.former())); s != nil {
		after[s.def.ID] = s.def
	}
	var report Report
	r.checkRenames(level, &report, []Entity{e}, after)
	if !report.Valid() {
		return refuseContent(e.ID, report.Errors)
	}
	return nil
}

// link records a rename: id becomes the latest id of the family of formerID, and inherits its owner. formerID is
// empty if there is no rename. In either case, link gives all former ids the scheme of id, so that their
// versions stay comparable. Call it for each entity of a request, after the transaction has set all its slots.
func (d *draft) link(id, formerID string) {
	l := d.r.ledger
	if formerID != "" && d.r.latest(formerID) != id {
		l.inheritOwner(id, d.r.latest(formerID))
		l.setFamily(unite(id, l.family(formerID), l.family(id)))
	}
	if !l.isRenamed(id) {
		return
	}
	scheme := d.r.slot(id).def.Scheme
	for _, s := range d.r.familySlots(id) {
		if s.def.Scheme == scheme {
			continue
		}
		e := s.entity()
		e.Scheme = scheme
		// The transaction does not name the former id, so it must not join the revisions of that id, as it would with d.set.
		next := newSlot(d.r.id, &e, s.revs).deleted(d.r.id)
		oldSum := d.r.set(next)
		d.m.sum.Sub(oldSum)
		d.m.sum.Add(next.sum)
	}
}

// appendRenames adds the former ids of entities to a request that otherwise has only their hash. The history thus shows every
// rename, which a recovery from a journal depends on.
func appendRenames(o *canonical.Object, entities []Entity) {
	var renamed []*Entity
	for i := range entities {
		if entities[i].former() != "" {
			renamed = append(renamed, &entities[i])
		}
	}
	if renamed == nil {
		return
	}
	o.Name("formerly")
	o.Dst = canonical.AppendArray(o.Dst, len(renamed), func(dst []byte, i int) []byte {
		rename := canonical.Open(dst)
		rename.String("entityId", renamed[i].ID)
		rename.String("formerId", renamed[i].former())
		return rename.Close()
	})
}

// underLatestIDs returns the changes of an earlier transaction with the ids that their entities have now, and whether any differs.
// If the transaction moved two entities that have been linked since, only the changes of the later id are carried over, so that
// no entity moves twice.
func (r *registry) underLatestIDs(changes []Change) (_ []Change, renamed bool) {
	if !slices.ContainsFunc(changes, func(c Change) bool { return r.latest(c.EntityID) != c.EntityID }) {
		return changes, false
	}
	moved := make(map[string]bool, len(changes))
	for _, c := range changes {
		moved[c.EntityID] = true
	}
	changes = slices.Clone(changes)
	for i, c := range changes {
		family := r.ledger.family(c.EntityID)
		// A family lists its latest id first, so first is the latest of the ids that the transaction moved.
		if first := slices.IndexFunc(family, func(id string) bool { return moved[id] }); family[first] == c.EntityID {
			changes[i].EntityID = family[0]
		}
		changes[i].Cause = r.latest(c.Cause)
	}
	return changes, true
}
