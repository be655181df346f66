package fsm

import (
	"cmp"
	"encoding/binary"
	"iter"
	"math"
	"slices"
	"strings"

	"github.com/tesd/tesd/fsm/internal/packed"
)

// A Timeline orders the versions of one registry by time. It is immutable, and no part of the state: a reader derives it
// when it needs one, so that bumps need not maintain it. The zero value is an empty timeline.
//
// Keys are only added. The ledger has the last word, so a timeline also serves earlier states of its registry.
type Timeline struct {
	revision uint64     // up to which it is complete
	keys     packed.Map // lane, timeKey → nothing
	lanes    *laneList  // those that have keys
}

// A laneList is an immutable linked list. A slice would keep callers from comparing timelines.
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
// selects, so that it finds ten releases among a million build numbers without looking at those.
type lane struct {
	scheme string // see [SchemeFamilies]
	state  VersionState
}

func (r *registry) laneOf(e *ledgerEntry) lane { return lane{r.slot(e.id).schemeFamily(), e.state} }

func (l lane) prefix() string { return l.scheme + separator + string(rune(l.state)) }

// SchemeFamilies returns the names of the schemes, with "calver" for all calendar formats.
func SchemeFamilies() []string { return []string{"semver", "counter", "numeric", "pep440", "calver"} }

func (s *slot) schemeFamily() string {
	family, _, _ := strings.Cut(s.scheme.String(), ":")
	return family
}

// keyOf returns the key of an entry, and notes its lane.
func (t *Timeline) keyOf(r *registry, e *ledgerEntry) string {
	l := r.laneOf(e)
	if !t.lanes.contains(l) {
		t.lanes = &laneList{l, t.lanes}
	}
	return l.prefix() + timeKey(e.timestamp, e.id, e.text)
}

// A Position is the place of a version among those of all registries: newest first, and then by the other fields.
type Position struct {
	Timestamp                     int64
	RegistryID, EntityID, Version string
}

func (p Position) compare(q Position) int {
	if p.Timestamp != q.Timestamp {
		return cmp.Compare(q.Timestamp, p.Timestamp)
	}
	return cmp.Or(strings.Compare(p.RegistryID, q.RegistryID), strings.Compare(p.EntityID, q.EntityID), strings.Compare(p.Version, q.Version))
}

// timeKey sorts like the positions in one registry.
func timeKey(timestamp int64, id, version string) string {
	return timePrefix(timestamp) + id + separator + version
}

const timePrefixSize = 8

func timePrefix(timestamp int64) string {
	return string(binary.BigEndian.AppendUint64(nil, uint64(math.MaxInt64-timestamp)))
}

// Update returns a timeline that is complete for r. It reads the transactions that t lacks, or the whole ledger if t is
// empty or the history no longer has them. Calls on the same timeline must not overlap.
func (t Timeline) Update(r Registry) (Timeline, error) {
	switch {
	case r.s.level < LedgerLevel || t.revision >= r.r.revision:
		return t, nil
	case t.revision == 0 || t.revision+1 < r.r.oldest:
		return r.timeline(VersionFilter{}), nil
	}
	next := Timeline{r.r.revision, t.keys.Clone(), t.lanes}
	reader := r.reader()
	for revision := t.revision + 1; revision <= next.revision; revision++ {
		tx, err := reader.transaction(revision)
		if err != nil {
			return t, err
		}
		for _, e := range r.r.touchedBy(&tx) {
			if e.timestamp != 0 {
				next.keys.Swap(next.keyOf(r.r, &e), []byte{})
			}
		}
	}
	return next, nil
}

// touchedBy returns the entries to which a transaction may have given another time or lane.
func (r *registry) touchedBy(tx *Transaction) (entries []ledgerEntry) {
	if tx.Kind == KindRevert { // it also changes the state of versions that it does not list
		return slices.Collect(r.search(VersionFilter{}))
	}
	for _, c := range tx.Versions() {
		switch {
		case tx.Kind == KindPut || tx.Kind == KindApply: // which can change the scheme
			entries = slices.AppendSeq(entries, r.search(VersionFilter{EntityID: c.EntityID}))
		case c.NewVersion != "":
			entries = append(entries, r.ledger.find(r.slot(c.EntityID), c.NewVersion))
		}
	}
	return entries
}

// timeline builds a timeline with the versions that the indexes of the ledger find for a filter.
func (r Registry) timeline(f VersionFilter) Timeline {
	t := Timeline{revision: r.r.revision, keys: packed.New()}
	var keys []string
	for e := range r.r.search(f) {
		if e.timestamp != 0 {
			keys = append(keys, t.keyOf(r.r, &e))
		}
	}
	slices.Sort(keys)
	for _, key := range slices.Backward(keys) { // a packed.Map grows fastest at its front
		t.keys.Swap(key, []byte{})
	}
	return t
}

// A TimedRegistry is a registry with a timeline that is complete for it.
type TimedRegistry struct {
	Registry Registry
	Timeline Timeline
}

// next returns the first position in a lane after p, if there is one.
func (t *TimedRegistry) next(l lane, p Position) (Position, bool) {
	start := timePrefix(p.Timestamp)
	switch id := t.Registry.r.id; {
	case id == p.RegistryID:
		start = timeKey(p.Timestamp, p.EntityID, p.Version) + separator
	case id < p.RegistryID:
		start = timePrefix(p.Timestamp - 1)
	}
	for key := range t.Timeline.keys.Scan(l.prefix(), start) {
		id, version, _ := strings.Cut(key[timePrefixSize:], separator)
		timestamp := math.MaxInt64 - int64(binary.BigEndian.Uint64([]byte(key[:timePrefixSize])))
		return Position{timestamp, t.Registry.r.id, id, version}, true
	}
	return Position{}, false
}

// A NewestFilter selects versions of several registries. Zero fields match everything.
type NewestFilter struct {
	VersionFilter           // without its After
	Schemes       string    // any of these [SchemeFamilies], separated by commas, which the entity has now
	Since         int64     // Unix milliseconds, inclusive
	SkipInitial   bool      // see [VersionInfo.Initial]
	After         *Position // of the last result of the previous page
}

func (f *NewestFilter) selectsLane(l lane) bool {
	otherState := f.State != 0 && l.state != f.State
	otherScheme := f.Schemes != "" && !slices.Contains(strings.Split(f.Schemes, ","), l.scheme)
	return !otherState && !otherScheme
}

func (f *NewestFilter) selects(r *registry, e *ledgerEntry) bool {
	return f.matches(r, e) && !(f.SkipInitial && e.onlyInitial())
}

// A RegistryVersion is a version in the ledger of some registry.
type RegistryVersion struct {
	RegistryID string
	VersionInfo
}

// Position returns the place of the version in the results of [Newest].
func (v *RegistryVersion) Position() Position {
	return Position{v.Timestamp, v.RegistryID, v.EntityID, v.Version}
}

// A timelineCursor is the next version in one lane of a registry.
type timelineCursor struct {
	TimedRegistry
	lane      lane
	at        Position
	annotator annotator
}

// Newest iterates over the versions of several registries, newest first. It omits those whose time is unknown.
func Newest(registries []TimedRegistry, f NewestFilter) iter.Seq2[RegistryVersion, error] {
	return func(yield func(RegistryVersion, error) bool) {
		var queue []*timelineCursor // sorted, so that the newest version is last
		enqueue := func(c *timelineCursor) {
			var found bool
			if c.at, found = c.next(c.lane, c.at); found && c.at.Timestamp >= f.Since {
				i, _ := slices.BinarySearchFunc(queue, c, func(a, b *timelineCursor) int { return b.at.compare(a.at) })
				queue = slices.Insert(queue, i, c)
			}
		}
		start := *cmp.Or(f.After, &Position{Timestamp: math.MaxInt64})
		for _, t := range registries {
			if f.EntityID != "" || f.Ref != "" { // the ledger has better indexes for these
				t.Timeline = t.Registry.timeline(f.VersionFilter)
			}
			for _, l := range t.Timeline.lanes.all() {
				if f.selectsLane(l) {
					enqueue(&timelineCursor{t, l, start, annotator{Registry: t.Registry}})
				}
			}
		}
		for len(queue) > 0 {
			c := queue[len(queue)-1]
			queue = queue[:len(queue)-1]
			if e, found := c.entry(); found && f.selects(c.Registry.r, &e) {
				info, err := c.annotator.info(e, f.Details)
				if !yield(RegistryVersion{c.at.RegistryID, info}, err) || err != nil {
					return
				}
			}
			enqueue(c)
		}
	}
}

// entry returns the version at the cursor, unless the ledger has removed it or given it another time or lane.
func (c *timelineCursor) entry() (ledgerEntry, bool) {
	r := c.Registry.r
	s := r.slot(c.at.EntityID)
	if s == nil {
		return ledgerEntry{}, false
	}
	e := r.ledger.find(s, c.at.Version)
	return e, e.text == c.at.Version && e.timestamp == c.at.Timestamp && r.laneOf(&e) == c.lane
}
