package fsm

import (
	"cmp"
	"iter"
	"math"
	"slices"
	"strings"
)

// A NewestFilter selects versions of several registries. Zero fields match everything.
type NewestFilter struct {
	// VersionFilter selects versions within each registry. Its After field must be empty.
	VersionFilter

	// Schemes, if set, selects only entities whose current scheme is in this comma-separated list
	// of [SchemeFamilies].
	Schemes string

	// Since, if set, selects only versions at or after this time, in Unix milliseconds.
	Since int64

	// SkipInitial omits the versions for which [VersionInfo.Initial] is true.
	SkipInitial bool

	// After, if not nil, is the position of the last result of the previous page.
	After *Position
}

func (f *NewestFilter) selectsLane(l lane) bool {
	otherState := f.State != 0 && l.state != f.State
	otherScheme := f.Schemes != "" && !slices.Contains(strings.Split(f.Schemes, ","), schemeFamily(l.scheme))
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
	return Position{Timestamp: v.Timestamp, RegistryID: v.RegistryID, Revision: v.Revision, EntityID: v.EntityID, Version: v.Version}
}

// Newest iterates over the versions of several registries, newest first. It omits those whose time is unknown.
func Newest(registries []TimedRegistry, f NewestFilter) iter.Seq2[RegistryVersion, error] {
	return newest(registries, f, defaultFewRefs)
}

// defaultFewRefs is how many keys of the ref index a query sorts without trying the timelines first.
const defaultFewRefs = 512

// newest is Newest with a parameter that affects only its speed. Tests lower it, so that short histories take every path.
func newest(registries []TimedRegistry, f NewestFilter, fewRefs int) iter.Seq2[RegistryVersion, error] {
	return func(yield func(RegistryVersion, error) bool) {
		annotators := make(map[*registry]*annotator)
		for m := range f.find(registries, fewRefs) {
			r := m.view
			if annotators[r.registry] == nil {
				annotators[r.registry] = &annotator{Registry: r}
			}
			info, err := annotators[r.registry].info(m.entry, f.Details)
			if !yield(RegistryVersion{r.registry.id, info}, err) || err != nil {
				return
			}
		}
		for _, t := range registries {
			if err := t.Registry.state.interrupted(); err != nil { // find may have stopped early
				yield(RegistryVersion{}, err)
				return
			}
		}
	}
}

// A match is a ledger entry that a filter selects.
type match struct {
	view  Registry
	entry ledgerEntry
}

func (m *match) position() Position { return m.view.registry.positionOf(&m.entry) }

// find iterates over the matches in order.
//
// There are two ways to find a ref. Walking the timelines, which do not index refs, is fast if many recent versions
// match. Sorting the candidates from the ref index is fast if there are few. find sorts right away if there are
// fewer than fewRefs candidates, or if the query is for an exact version, where a walk would skip nearly everything.
//
// Otherwise it walks, and switches to sorting once it has skipped more than a quarter as many versions as it would have to sort.
// Counting the candidates is itself expensive, so find repeats that comparison only when the number of skipped versions doubles.
func (f *NewestFilter) find(registries []TimedRegistry, fewRefs int) iter.Seq[*match] {
	return func(yield func(*match) bool) {
		// The index takes over after the last match, and not after the last skipped key. That key may be a stale one, whose
		// version is still to come at the same position in another lane.
		lastMatch := cmp.Or(f.After, &Position{Timestamp: math.MaxInt64}).complete(registries)
		yieldFromIndex := func() {
			for _, m := range f.sorted(registries, lastMatch) {
				if !yield(m) {
					return
				}
			}
		}
		if f.Version != "" || f.hasFewerRefs(registries, fewRefs) {
			yieldFromIndex()
			return
		}
		skipped := 0
		skipBudget := fewRefs / 2
		for c := range f.walk(registries, lastMatch) {
			if c.Registry.state.interrupted() != nil {
				return
			}
			if e, found := c.entry(); found && f.selects(c.Registry.registry, &e) {
				if !yield(&match{c.Registry, e}) {
					return
				}
				lastMatch = c.at
				continue
			}
			skipped++
			if skipped < skipBudget {
				continue
			}
			if f.hasFewerRefs(registries, 4*skipped) {
				yieldFromIndex()
				return
			}
			skipBudget *= 2
		}
	}
}

// hasFewerRefs reports whether the filter has a ref for which the ref indexes have fewer than limit keys.
func (f *NewestFilter) hasFewerRefs(registries []TimedRegistry, limit int) bool {
	if f.Ref == "" {
		return false
	}
	keys := 0
	for _, t := range registries {
		if !t.Registry.state.has(ledgerIsComplete) {
			continue
		}
		for range t.Registry.registry.ledger.refKeys(f.Ref) {
			keys++
			if keys == limit {
				return false
			}
		}
	}
	return true
}

// sorted returns the matches after a position, as the indexes of the ledgers find them.
func (f *NewestFilter) sorted(registries []TimedRegistry, after Position) (matches []*match) {
	for _, t := range registries {
		if !t.Registry.state.has(ledgerIsComplete) {
			continue
		}
		r := t.Registry.registry
		for e := range r.searchFamily(f.VersionFilter) {
			if t.Registry.state.interrupted() != nil {
				return nil
			}
			m := &match{t.Registry, e}
			inPeriod := e.timestamp != 0 && e.timestamp >= f.Since && m.position().compare(after) > 0
			if inPeriod && f.selectsLane(r.laneOf(&e)) && f.selects(r, &e) {
				matches = append(matches, m)
			}
		}
	}
	slices.SortFunc(matches, func(a, b *match) int { return a.position().compare(b.position()) })
	return matches
}

// A timelineCursor is a position in one lane of a registry.
type timelineCursor struct {
	*TimedRegistry
	lane lane
	at   Position
}

// walk merges the selected lanes of all registries, and iterates over their positions after start.
func (f *NewestFilter) walk(registries []TimedRegistry, start Position) iter.Seq[*timelineCursor] {
	return func(yield func(*timelineCursor) bool) {
		var queue []*timelineCursor // sorted, so that the newest version is last
		advance := func(c *timelineCursor) {
			var found bool
			c.at, found = c.next(c.lane, c.at)
			if found && c.at.Timestamp >= f.Since {
				i, _ := slices.BinarySearchFunc(queue, c, func(a, b *timelineCursor) int { return b.at.compare(a.at) })
				queue = slices.Insert(queue, i, c)
			}
		}
		for i, t := range registries {
			for _, l := range t.Timeline.lanes.all() {
				if !f.selectsLane(l) {
					continue
				}
				for _, id := range t.Registry.Family(f.EntityID) { // without an entity, the only id is "", which selects the whole lane
					advance(&timelineCursor{TimedRegistry: &registries[i], lane: l.only(id), at: start})
				}
			}
		}
		for len(queue) > 0 {
			c := queue[len(queue)-1]
			queue = queue[:len(queue)-1]
			if !yield(c) {
				return
			}
			advance(c)
		}
	}
}

// entry returns the version at the cursor, unless the ledger has removed it or given it another position or lane.
func (c *timelineCursor) entry() (ledgerEntry, bool) {
	r := c.Registry.registry
	s := r.slot(c.at.EntityID)
	if s == nil {
		return ledgerEntry{}, false
	}
	e := r.ledger.find(s, c.at.Version)
	wholeLane := lane{scheme: c.lane.scheme, state: c.lane.state}
	return e, r.positionOf(&e) == c.at && r.laneOf(&e) == wholeLane
}
