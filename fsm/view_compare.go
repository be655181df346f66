package fsm

import (
	"cmp"
	"maps"
	"slices"
	"strings"
)

// These limits bound one comparison of contents.
const (
	maxCompareSteps = 100_000    // versions and pins that it looks at
	maxCompareBytes = 8 << 20    // of the versions that it returns
	maxViaBytes     = 24_000_000 // of the lists in [Difference.Via], which a response repeats for each difference
)

// A Difference is a product or a component whose version differs between the two sides of a comparison.
//
// The ledger does not know which commits a version has. It assumes that a version follows the highest lower one that was released
// before it, which gives each version a line of predecessors. If the order of releases was 1.1.0, 1.2.0, 1.1.1 and 1.3.0, then the
// line of 1.3.0 is 1.2.0 and 1.1.0, and does not have the hotfix.
//
// The contents of a product can cast doubt on that assumption; see [shipment.mayHaveLost].
type Difference struct {
	// Via lists the nested products that contain the entity, outermost first.
	Via []string

	// Old and New are the two sides. Old is zero if the entity was added, and New is zero if it was
	// removed. Their ids differ after a rename.
	Old, New EntityVersion

	// Releases, Missing, Later and Partial are sorted with the highest version first.
	Releases []VersionInfo // Releases lists the versions that are only on the line of New.
	Missing  []VersionInfo // Missing lists the versions that are only on the line of Old.
	Later    []string      // Later lists the versions between Old and New on neither line.
	Partial  []string      // Partial lists the Releases that New may include only in part.

	// Lacking lists the sides of a nested product that have no contents, each as ENTITY@VERSION.
	Lacking []string
}

// HasContents reports whether a version is in the ledger, and whether it has contents. It needs [LedgerLevel].
func (r Registry) HasContents(v EntityVersion) (exists, hasContents bool) {
	e := r.registry.findNamed(v)
	return e.exists(), r.registry.ledger.hasContents(&e)
}

// MayHaveContents is a quick check that reports false only if no version of the registry has contents.
func (r Registry) MayHaveContents() bool {
	return r.registry.ledger != nil && r.registry.ledger.hasPins
}

// A comparison is one call of [Registry.Compare].
type comparison struct {
	annotator
	details       bool
	steps, size   int
	viaSize       int   // above maxViaBytes, the comparison adds no differences, but still finds the versions of those that it has
	shipmentSteps int   // see maxShipmentSteps
	err           error // the first failure to read the history, or why the caller has given up
}

func (c *comparison) mustStop() bool {
	c.err = cmp.Or(c.err, c.state.interrupted())
	return c.steps >= maxCompareSteps || c.size >= maxCompareBytes || c.err != nil
}

// Compare returns the differences between two versions: first that of the product itself, then those of its components, and then
// those within nested products. Unless both versions have contents, there is only the first. complete is false if there was too
// much to list.
func (r Registry) Compare(from, to EntityVersion, details bool) (all []Difference, complete bool, _ error) {
	from.Version = r.registry.findNamed(from).text
	to.Version = r.registry.findNamed(to).text
	if from == to {
		return nil, true, nil
	}
	c := comparison{annotator: annotator{Registry: r}, details: details}
	all = c.expand(Difference{Old: from, New: to})
	removed := r.registry.removedPins(all)
	for i := 0; i < len(all) && !c.mustStop(); i++ {
		d := &all[i]
		old, next := r.registry.findNamed(d.Old), r.registry.findNamed(d.New)
		if d.Old.EntityID == "" { // it may have moved here from another part of the product
			old = removed[r.registry.latest(d.New.EntityID)]
		}
		c.addVersions(d, &old, &next)
	}
	complete = !c.mustStop() && c.viaSize <= maxViaBytes
	return all, complete, c.err
}

// expand returns the difference of a product, followed by all differences inside it. A nested product that changes in the same way in
// several places is expanded only at the first, which also ends a cycle. One that was added or removed is compared with an empty list.
func (c *comparison) expand(product Difference) []Difference {
	r := c.registry
	contentsOf := func(v EntityVersion) Contents { return r.ledger.contents(new(r.findNamed(v))) }
	all := []Difference{product}
	before, after := contentsOf(product.Old), contentsOf(product.New)
	if before == nil || after == nil {
		return all
	}
	all = append(all, r.differences(before, after, product.Via)...)
	products := r.ledger.products()
	expanded := map[[2]EntityVersion]bool{{product.Old, product.New}: true}
	for i := 1; i < len(all) && !c.mustStop(); i++ { // all is also the queue, and grows during the loop
		d := &all[i]
		pair := [2]EntityVersion{d.Old, d.New}
		if expanded[pair] || !products[d.EntityID()] {
			continue
		}
		expanded[pair] = true
		var pins [2]Contents
		for side, v := range pair {
			pins[side] = contentsOf(v)
			if pins[side] == nil && v.EntityID != "" {
				d.Lacking = append(d.Lacking, v.name())
			}
		}
		c.steps += len(pins[0]) + len(pins[1]) + len(d.Via)
		if d.Lacking != nil {
			continue
		}
		via := append(slices.Clone(d.Via), d.EntityID())
		viaSize := textSize(via...) + len(via)*len(`"",`)
		for _, nested := range r.differences(pins[0], pins[1], via) {
			c.viaSize += viaSize
			if c.viaSize > maxViaBytes {
				return all
			}
			all = append(all, nested)
		}
	}
	return all
}

// removedPins returns the components that were removed from some part of a product, by their latest ids. If such
// a component was added to another part, it has only moved, and [Registry.Compare] lists its releases since the
// removed version. Of several removed versions the highest counts, because the product already had that one.
func (r *registry) removedPins(all []Difference) map[string]ledgerEntry {
	removed := make(map[string]ledgerEntry)
	for _, d := range all {
		if d.New.EntityID != "" {
			continue
		}
		id := r.latest(d.Old.EntityID)
		if e := r.findNamed(d.Old); e.key > removed[id].key { // keys sort like versions, and above the empty key of a missing entry
			removed[id] = e
		}
	}
	return removed
}

// differences pairs the pins of two lists by their id, or else by their family. It returns the pairs that differ, sorted by id.
// via becomes their [Difference.Via].
func (r *registry) differences(before, after Contents, via []string) (all []Difference) {
	unpaired := make(map[string]EntityVersion, len(before))
	for _, pin := range before {
		unpaired[pin.EntityID] = pin
	}
	for _, pin := range after {
		all = append(all, Difference{Via: via, Old: unpaired[pin.EntityID], New: pin})
		delete(unpaired, pin.EntityID)
	}
	for i := range all { // a pin that is still alone may have been renamed
		for _, id := range r.ledger.family(all[i].New.EntityID) {
			if all[i].Old.EntityID == "" {
				all[i].Old = unpaired[id]
				delete(unpaired, id)
			}
		}
	}
	for _, id := range slices.Sorted(maps.Keys(unpaired)) { // the remaining old pins were removed
		all = append(all, Difference{Via: via, Old: unpaired[id]})
	}
	all = slices.DeleteFunc(all, func(d Difference) bool { return d.Old == d.New })
	slices.SortStableFunc(all, func(a, b Difference) int { return strings.Compare(a.EntityID(), b.EntityID()) })
	return all
}

// EntityID returns the id on the new side, or on the old side for a component that was removed.
func (d *Difference) EntityID() string { return cmp.Or(d.New.EntityID, d.Old.EntityID) }

// addVersions fills in d.Releases, d.Missing, d.Later and d.Partial. old and next are the ledger's entries for the two sides of d.
// It walks down from both versions until their lines of predecessors meet.
//
// For example, the order of releases was 1.1.0, 1.1.1, 1.2.0, 1.1.2 and 1.3.0, and a pin moves from 1.1.1 to 1.3.0. The walk finds
// 1.3.0 and 1.2.0 on the new line. 1.1.2 came after 1.2.0, so it is on neither line, and is listed as later. The lines meet at 1.1.1.
// If the old pin were 1.1.2, that version would be on the old line only, and so be listed as missing.
func (c *comparison) addVersions(d *Difference, old, next *ledgerEntry) {
	r := c.registry
	if !next.exists() { // as for a component that was removed
		return
	}
	if !old.exists() || r.latest(old.id) != r.latest(next.id) { // a new component has only the notes of its pin
		d.Releases = c.appendVersion(nil, next)
		return
	}
	top := next
	if old.key > next.key {
		top = old
	}
	oldLine, newLine := r.lineFrom(old), r.lineFrom(next)
	var shipped *shipment // it has all pins at any depth, so it is read only when it is needed
	for e := range r.versionsDownFrom(top) {
		c.steps++
		if r.isDuplicate(&e) {
			continue
		}
		onOld := oldLine.extend(&e)
		onNew := newLine.extend(&e)
		switch {
		case onOld && onNew, c.mustStop():
			return
		case onOld:
			d.Missing = c.appendVersion(d.Missing, r.releaseFor(&e, old.id))
		case onNew:
			d.Releases = c.appendVersion(d.Releases, r.releaseFor(&e, next.id))
			if e.is(next) {
				continue
			}
			if shipped == nil {
				shipped = new(c.shipmentOf(next))
			}
			if shipped.mayHaveLost(&e) {
				d.Partial = append(d.Partial, e.text)
			}
		case e.state == VersionReleased && e.key > old.key:
			d.Later = append(d.Later, e.text)
		}
	}
}

// releaseFor returns the entry whose notes describe e on the line of an id. That is e itself,
// unless e is only the version at which a merged entity was created, and the id has released that
// number.
func (r *registry) releaseFor(e *ledgerEntry, id string) *ledgerEntry {
	if !e.initial || e.recorded || e.details.commit != "" || e.id == id {
		return e
	}
	own := r.own(&ledgerEntry{id: id, text: e.text})
	if own.state == VersionReleased && !own.initial {
		return &own
	}
	return e
}

func (c *comparison) appendVersion(list []VersionInfo, e *ledgerEntry) []VersionInfo {
	info, err := c.info(*e, c.details)
	c.err = cmp.Or(c.err, err)
	c.size += info.size()
	return append(list, info)
}

// A releaseLine follows the predecessors of a version; see [Difference].
type releaseLine struct {
	r   *registry
	ids []string    // the family, starting with the tip's id; of several builds of one version, the line has that of the first id
	tip ledgerEntry // the lowest version that is known to be on the line
}

func (r *registry) lineFrom(e *ledgerEntry) releaseLine {
	return releaseLine{r: r, ids: r.ledger.familyPreferring(e.id), tip: *e}
}

// extend reports whether an entry is on the line, and if so makes it the tip. It must be called for all entries in descending order.
func (l *releaseLine) extend(e *ledgerEntry) bool {
	isOnLine := e.is(&l.tip) || l.canContinueWith(e) && !l.prefersOtherBuild(e)
	if !isOnLine {
		return false
	}
	if e.id != l.tip.id {
		l.ids = l.r.ledger.familyPreferring(e.id)
	}
	l.tip = *e
	return true
}

func (l *releaseLine) canContinueWith(e *ledgerEntry) bool {
	return e.key < l.tip.key && e.state == VersionReleased && e.precedes(&l.tip)
}

// prefersOtherBuild reports whether the line can continue with the same version under an id that comes before that of e.
// The order of the entries cannot decide this, because the two lines of a comparison may prefer different ids.
func (l *releaseLine) prefersOtherBuild(e *ledgerEntry) bool {
	return slices.ContainsFunc(l.ids[:slices.Index(l.ids, e.id)], func(id string) bool {
		other := l.r.findNamed(EntityVersion{id, e.text})
		return other.id == id && l.canContinueWith(&other)
	})
}

// precedes reports whether a version was released before a higher one.
func (e *ledgerEntry) precedes(higher *ledgerEntry) bool {
	switch {
	case e.initial && !e.recorded && e.revision <= higher.revision: // its time is only that of the entity's creation
		return true
	case e.isImported() || higher.isImported(): // the order of imports says nothing, but their dates do
		return cmp.Or(cmp.Compare(e.timestamp, higher.timestamp), cmp.Compare(e.revision, higher.revision)) <= 0
	}
	// A release is built when it is reserved, so it lacks a hotfix that was begun while it was being published.
	allocatedBefore := cmp.Or(e.reservation, e.revision) <= cmp.Or(higher.reservation, higher.revision)
	return allocatedBefore && e.revision <= higher.revision
}

// isImported reports whether the version was recorded without tesd having reserved it.
func (e *ledgerEntry) isImported() bool { return e.recorded && e.reservation == 0 }
