package fsm

import (
	"iter"
	"slices"
	"strings"

	"github.com/tesd/tesd/fsm/internal/packed"
)

// A Timeline orders the versions of one registry by time. It is immutable, and not part of the state: a reader derives it
// when it needs one, so that bumps need not maintain it. The zero value is an empty timeline.
//
// A timeline is complete only for the state that [Timeline.Update] was given. It can also have stale keys, of versions that
// have since been removed or have changed position or state, so a query checks each key against the ledger.
type Timeline struct {
	revision uint64     // the registry's revision at the last update
	keys     packed.Map // lane, timeKey → nothing
	lanes    *laneList  // those that have keys, without the lanes of single entities
}

// A laneList is an immutable linked list. Unlike a slice, it keeps [Timeline] comparable.
type laneList struct {
	lane lane
	next *laneList
}

func (list *laneList) all() (lanes []lane) {
	for ; list != nil; list = list.next {
		lanes = append(lanes, list.lane)
	}
	return lanes
}

func (list *laneList) contains(l lane) bool {
	return list != nil && (list.lane == l || list.next.contains(l))
}

// A lane is the part of a timeline with the versions of one scheme in one state. A query reads only the lanes that it
// selects, so that it finds ten releases among a million build numbers without looking at those. Each version is in two
// lanes: one for all entities, and one for its own.
type lane struct {
	scheme   string // with its format, because the keys of versions depend on it
	state    VersionState
	entityID string // "" for all
}

// laneOf returns the lane for all entities in which an entry belongs.
func (r *registry) laneOf(e *ledgerEntry) lane {
	return lane{scheme: r.slot(e.id).scheme.String(), state: e.state}
}

// only returns the part of a lane with the versions of one entity, or the whole lane if entityID is empty.
func (l lane) only(entityID string) lane {
	l.entityID = entityID
	return l
}

func (l lane) prefix() string {
	return l.scheme + separator + string(rune(l.state)) + l.entityID + separator
}

// SchemeFamilies returns the names of the schemes, with "calver" for all calendar formats.
func SchemeFamilies() []string { return []string{"semver", "counter", "numeric", "pep440", "calver"} }

func schemeFamily(scheme string) string {
	family, _, _ := strings.Cut(scheme, ":")
	return family
}

// keysOf returns two keys for each entry whose time is known: one in the lane for all entities, and one in that
// of its own entity. It also adds new lanes to t.lanes.
func (t *Timeline) keysOf(r *registry, entries iter.Seq[ledgerEntry]) (keys []string) {
	for e := range entries {
		if e.timestamp == 0 {
			continue
		}
		l := r.laneOf(&e)
		if !t.lanes.contains(l) {
			t.lanes = &laneList{lane: l, next: t.lanes}
		}
		key := r.positionOf(&e).timeKey()
		keys = append(keys, l.prefix()+key, l.only(e.id).prefix()+key)
	}
	return keys
}

// Update returns a timeline that is complete for r. It usually reads only the transactions that t lacks. It reads the whole
// ledger if t is empty or newer than r, or if those transactions do not tell what has changed. Calls on the same timeline must
// not overlap.
func (t Timeline) Update(r Registry) (Timeline, error) {
	switch {
	case !r.state.has(ledgerIsComplete) || t.revision == r.registry.revision:
		return t, nil
	case t.revision == 0 || t.revision > r.registry.revision || t.revision+1 < r.registry.oldest:
		return r.timeline(), nil
	}
	next := Timeline{revision: r.registry.revision, keys: t.keys.Clone(), lanes: t.lanes}
	reader := r.reader()
	for revision := reader.history.Next(t.revision); revision <= next.revision; revision = reader.history.Next(revision) {
		tx, err := reader.transaction(revision)
		if err != nil {
			return t, err
		}
		if t.needsRebuild(r.registry, &tx) {
			return r.timeline(), nil
		}
		touched, err := r.touchedBy(&tx)
		if err != nil {
			return t, err
		}
		for _, key := range next.keysOf(r.registry, slices.Values(touched)) {
			next.keys.Swap(key, []byte{})
		}
	}
	return next, nil
}

// needsRebuild reports whether a transaction may have moved versions to other lanes that touchedBy cannot find. This is so
// after a change of scheme, and after a revert whose original transaction the history no longer has.
func (t Timeline) needsRebuild(r *registry, tx *Transaction) bool {
	switch tx.Kind {
	case KindRevert:
		return r.holds.mark(tx.Revision).original < r.oldest
	case KindPut, KindApply:
		return slices.ContainsFunc(tx.Versions(), func(c Change) bool { return slices.ContainsFunc(r.familySlots(c.EntityID), t.hasOtherScheme) })
	}
	return false
}

// hasOtherScheme reports whether the timeline has versions of an entity under a scheme that the entity no longer has.
func (t Timeline) hasOtherScheme(s *slot) bool {
	scheme := s.scheme.String()
	for _, l := range t.lanes.all() {
		if l.scheme == scheme {
			continue
		}
		for range t.keys.Scan(l.only(s.def.ID).prefix(), "") {
			return true
		}
	}
	return false
}

// touchedBy returns the entries whose time or state a transaction may have changed.
func (r Registry) touchedBy(tx *Transaction) (entries []ledgerEntry, _ error) {
	changes := tx.Versions()
	if tx.Kind == KindRevert { // it changes the state of the versions that the original transaction released
		original, err := r.reader().transaction(r.registry.holds.mark(tx.Revision).original)
		if err != nil {
			return nil, err
		}
		changes = original.Versions()
	}
	for _, c := range changes {
		if c.NewVersion != "" { // a deletion has none
			entries = append(entries, r.registry.findAll(c.EntityID, c.NewVersion)...)
		}
	}
	return entries, nil
}

// timeline builds a timeline from the whole ledger.
func (r Registry) timeline() Timeline {
	t := Timeline{revision: r.registry.revision}
	keys := t.keysOf(r.registry, r.registry.search(VersionFilter{}))
	slices.Sort(keys)
	t.keys = packed.FromKeys(keys)
	return t
}

// A TimedRegistry is a registry with a timeline that is complete for it.
type TimedRegistry struct {
	Registry Registry
	Timeline Timeline
}

// next returns the first position in a lane after p, if there is one. p may be from another registry. Ties in time are ordered by
// registry id, so this registry's positions in p's millisecond then come either all before p or all after it.
func (t *TimedRegistry) next(l lane, p Position) (Position, bool) {
	start := timePrefix(p.Timestamp)
	switch id := t.Registry.registry.id; {
	case id == p.RegistryID:
		start = p.timeKey() + separator // the lowest key above that of p
	case id < p.RegistryID:
		start = timePrefix(p.Timestamp - 1) // skip p's millisecond; older times come later
	}
	for key := range t.Timeline.keys.Scan(l.prefix(), start) {
		return decodeTimeKey(t.Registry.registry.id, key), true
	}
	return Position{}, false
}
