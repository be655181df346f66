package fsm

import (
	"cmp"

	"github.com/tesd/tesd/internal/version"
)

// A backfill is the progress of filling a ledger from the state of an older feature level. It advances in bounded
// steps, one per [Upgrade], so that no log entry stalls the cluster.
type backfill struct {
	// start <= next <= registry.revision+1. The history is not trimmed during a backfill, so start stays its oldest revision.
	start uint64
	next  uint64 // revision to post next

	// If history was dropped, entities and reservations supply what they still know. These are the next ones to visit.
	entity      string
	reservation uint64
}

// backfillStep is roughly how many versions one step enters.
const backfillStep = 10_000

// backfill runs one step and reports whether all ledgers are complete.
func (m *Machine) backfill() bool {
	budget := m.backfillStep
	for _, id := range m.names {
		r, _ := m.registries.Get(id)
		if r.ledger != nil && r.ledger.backfill == nil {
			continue
		}
		r = m.writable(r)
		if r.ledger == nil {
			r.ledger = newLedger()
			r.ledger.backfill = &backfill{start: r.oldest, next: r.oldest}
		}
		f := filler{Registry: Registry{&m.state, r}, backfill: r.ledger.backfill, budget: budget}
		done := f.postHistory()
		if done && f.start > 1 { // some history was dropped
			done = f.enterCurrentVersions() && f.enterReservations()
		}
		m.rehash(r)
		if !done {
			return false
		}
		r.ledger.backfill = nil
		budget = f.budget // the next registry gets what is left
	}
	return true
}

// A filler runs one step for one registry. Its methods report whether they finished within the budget.
type filler struct {
	Registry
	*backfill
	budget int // roughly how many more versions this step may enter
}

// postHistory posts the kept transactions. Before the ledger, Reuse needed no permission, so it applies to every entity.
func (f *filler) postHistory() bool {
	for reader := f.reader(); f.next <= f.registry.revision && f.budget > 0; {
		t := intact(reader.transaction(f.next))
		p := posting{ledger: f.registry.ledger, view: f.Registry, t: &t, mayFree: func(string) bool { return true }}
		p.post() // advances f.next
		f.budget -= 1 + len(t.Versions())
	}
	return f.next > f.registry.revision
}

// enterCurrentVersions enters the current version of each entity, because the transaction that released it may have been dropped.
func (f *filler) enterCurrentVersions() (done bool) {
	done = true
	f.registry.slots.Ascend(f.entity, func(id string, s *slot) bool {
		f.entity = id
		if f.budget <= 0 {
			done = false
			return false
		}
		f.registry.ledger.setHorizonIfUnset(s, s.version)
		f.registry.ledger.assumeReleased(s, s.version)
		f.budget--
		return true
	})
	if done {
		f.entity = "\xff" // above every id, so that later steps visit no entity
	}
	return done
}

// enterReservations enters the versions of the reservations that were made in the dropped history.
func (f *filler) enterReservations() bool {
	for v := range f.registry.holds.after(f.reservation) {
		if v.number >= f.start {
			break
		}
		if f.budget <= 0 {
			return false
		}
		f.reservation = v.number
		f.budget--
		switch f.registry.holds.stateOf(v) { // the versions of a freed or reverted one are not entered
		case Open:
			f.enter(v, VersionReserved, v.number)
		case Abandoned:
			f.enter(v, VersionAbandoned, v.number)
		case Committed:
			f.enter(v, VersionReleased, v.end)
		}
	}
	return true
}

// enter adds the versions of a reservation to the ledger. It fills in only the fields that the history did not supply.
func (f *filler) enter(v *reservation, state VersionState, revision uint64) {
	t := intact(v.transaction())
	ref := requestOf(&t).Ref
	for _, c := range t.Reserved {
		e := f.registry.ledger.find(f.registry.slot(c.EntityID), c.NewVersion)
		if e.revision == 0 {
			e.state = state
			e.revision = revision
			e.reservation = v.number
		}
		e.timestamp = cmp.Or(e.timestamp, t.Timestamp)
		e.ref = cmp.Or(e.ref, ref)
		f.registry.ledger.put(e)
		f.budget--
	}
}

// notePriorVersions recovers what a transaction reveals about the dropped history: each version that it replaced must have been
// released, and is entered as such. The first version that the backfill sees of an entity also becomes its [ledger.horizon].
func (p posting) notePriorVersions() {
	for _, c := range p.t.Changes {
		s := p.view.registry.slot(c.EntityID)
		p.setHorizonIfUnset(s, cmp.Or(c.OldVersion, c.NewVersion))
		if c.OldVersion != "" {
			p.assumeReleased(s, c.OldVersion)
		}
	}
}

// setHorizonIfUnset keeps the first horizon of an entity, which is the oldest because the backfill goes forward in time.
func (l *ledger) setHorizonIfUnset(s *slot, text string) {
	if key := tableHorizons + s.def.ID; l.records.Get(key) == nil {
		l.set(key, []byte(text))
	}
}

// horizon returns the version below which the ledger may lack versions of an entity. It is zero if none are missing.
func (l *ledger) horizon(s *slot) version.Version {
	if text := l.records.Get(tableHorizons + s.def.ID); text != nil {
		return s.parse(string(text))
	}
	return version.Version{}
}

// assumeReleased enters a version that has been current, if the transaction that released it is unknown.
func (l *ledger) assumeReleased(s *slot, text string) {
	if e := l.find(s, text); !e.exists() {
		e.state = VersionReleased
		l.put(e)
	}
}

// mayBeLost reports whether v may have been allocated in the history that was dropped before the backfill. If
// someone recorded a lower version of the same line, tesd trusts that they recorded the rest of that line too.
func (l *ledger) mayBeLost(s *slot, v version.Version) bool {
	if v.Compare(l.horizon(s)) >= 0 {
		return false
	}
	low, _ := v.ParentLine().Bounds()
	for _, id := range l.family(s.def.ID) {
		for e := range l.between(id, low, v.Key()) {
			if e.recorded {
				return false
			}
		}
	}
	return true
}
