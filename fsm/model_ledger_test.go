package fsm_test

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/version"
)

// A modelEntry is a version in the ledger. The model keeps its ledger from the first transaction on, so comparing it
// with the machine's also tests the backfill.
type modelEntry struct {
	fsm.VersionInfo
	bump     fsm.Target // that named the entity; see once
	initial  bool       // the entity was created with it
	recorded bool
	kept     bool // a product contains it, or it was recorded again

	details   *fsm.Details
	described uint64 // the revision that stored them

	vague bool // its allocation was dropped from the history before the upgrade
	lost  bool // it is vague, and the machine does not list it
}

func (e *modelEntry) pending() bool {
	return e.State == fsm.VersionReserved || e.State == fsm.VersionAbandoned
}

// find returns the entry of a version, or nil. Among equal versions it prefers the same spelling.
func (r *modelRegistry) find(id, text string) (found *modelEntry) {
	for i := range r.ledger {
		if e := &r.ledger[i]; r.same(e.EntityID, id) && e.Version == text {
			return e
		} else if r.same(e.EntityID, id) && r.compare(id, e.Version, text) == 0 && (found == nil || e.Version > found.Version) {
			found = e
		}
	}
	return found
}

func (r *modelRegistry) allocated(id, text string) bool {
	if r.level < fsm.LedgerLevel {
		v, _ := refParse(text)
		v.build = ""
		return r.given[id+" "+v.String()]
	}
	e := r.find(id, text)
	return e != nil && !e.lost || slices.ContainsFunc(r.ids(id), func(holder string) bool {
		return r.held[holdName(holder, r.parse(id, text))] || e != nil && r.held[holdName(holder, version.Adopt(version.SemVer{}, e.Version))]
	})
}

// holdName depends on how a scheme spells the version. So reuse after a change of scheme may leave a number unavailable.
func holdName(id string, v version.Version) string { return id + " " + fmt.Sprintln(v.Series()) }

// hold notes the versions that a command reserves, reverts or frees.
func (m *model) hold(r *modelRegistry, c fsm.Command, changes []fsm.Change, reuse bool) {
	for _, change := range changes {
		if id := change.EntityID; !reuse || m.mayFree(c, id) {
			r.held[holdName(id, r.parse(id, change.NewVersion))] = !reuse
			if reuse && c.Kind() == fsm.KindRevert {
				for _, holder := range r.ids(id) {
					delete(r.held, holdName(holder, r.parse(id, change.NewVersion)))
				}
			}
		}
	}
}

// leaveSemVer keeps 2.0.0 allocated when 2.0.0+b7 becomes a version of its own.
func (r *modelRegistry) leaveSemVer(id string) {
	for _, e := range r.ledger {
		if plain, _, _ := strings.Cut(e.Version, "+"); e.EntityID == id && !e.lost && r.find(id, plain) == nil {
			r.ledger = append(r.ledger, modelEntry{EntityID: id, Version: plain, State: fsm.VersionAbandoned})
		}
	}
}

// enter adds a version that the next transaction releases.
func (r *modelRegistry) enter(id, text, ref string) *modelEntry {
	r.remove(id, text)
	r.ledger = append(r.ledger, modelEntry{EntityID: id, Version: text})
	e := &r.ledger[len(r.ledger)-1]
	r.release(e, ref)
	return e
}

func (r *modelRegistry) release(e *modelEntry, ref string) {
	if e.pending() && e.details != nil && ref != "" && ref != e.Ref {
		e.details = &fsm.Details{Commit: ref, Requires: e.details.Requires}
	}
	e.State, e.Revision, e.Timestamp, e.Ref = fsm.VersionReleased, r.revision()+1, r.now, cmp.Or(ref, e.Ref)
}

func (r *modelRegistry) remove(id, text string) {
	r.ledger = slices.DeleteFunc(r.ledger, func(e modelEntry) bool { return r.same(e.EntityID, id) && e.Version == text })
}

// post updates the ledger for the next transaction. Bumps and records have already entered their versions.
func (m *model) post(r *modelRegistry, c fsm.Command, o outcome) {
	for _, change := range o.Changes {
		for _, id := range r.ids(change.EntityID) {
			if before := m.registries[c.Registry]; before != nil && before.last(id).Scheme == "" && r.last(id).Scheme != "" {
				r.leaveSemVer(id)
			}
		}
		if change.OldVersion == "" && r.find(change.EntityID, change.NewVersion) == nil {
			r.enter(change.EntityID, change.NewVersion, "").initial = true
		}
	}
	for _, change := range o.Reserved {
		e := r.find(change.EntityID, change.NewVersion)
		switch op := c.Op.(type) {
		case fsm.Reserve:
			e.State, e.Reservation, e.bump = fsm.VersionReserved, o.Revision, fsm.Target{}
		case fsm.Commit:
			if e.pending() {
				r.release(e, op.Ref)
				e.Reason = cmp.Or(op.Reason, e.Reason)
			} else if e.State == fsm.VersionReverted { // it was recorded, and that was reverted
				r.release(e, "")
				e.Reason = cmp.Or(op.Reason, e.Reason)
			}
		case fsm.Abandon:
			if op.Reuse && !e.recorded && e.Upload == "" && m.mayFree(c, e.EntityID) {
				r.remove(e.EntityID, e.Version)
			} else if e.pending() {
				e.State = fsm.VersionAbandoned
			}
		}
	}
	switch op := c.Op.(type) {
	case fsm.Reserve:
		m.hold(r, c, o.Reserved, false)
	case fsm.Abandon:
		if op.Reuse {
			m.hold(r, c, o.Reserved, true)
		}
	case fsm.Revert:
		op.Reuse = m.frees(r, op)
		m.hold(r, c, slices.Concat(r.log[op.Revision-1].Changes, r.log[op.Revision-1].Reserved), op.Reuse)
		m.postRevert(r, c, op, o)
	}
}

func (m *model) postRevert(r *modelRegistry, c fsm.Command, op fsm.Revert, o outcome) {
	original := r.log[cmp.Or(r.reverts[op.Revision].original, op.Revision)-1]
	for _, change := range original.versions() {
		e := r.find(change.EntityID, change.NewVersion)
		leftOut := original.madeCurrent(change) && !slices.ContainsFunc(o.Changes, func(c fsm.Change) bool { return r.same(c.EntityID, change.EntityID) })
		if original.Revision < oldestRevision(m.before, c.Registry) { // only what the revert itself lists changes its state
			leftOut = !slices.ContainsFunc(o.versions(), func(c fsm.Change) bool {
				return r.same(c.EntityID, change.EntityID) && (c.OldVersion == change.NewVersion || c.NewVersion == change.NewVersion)
			})
		}
		switch {
		case e == nil || e.Revision != original.Revision || leftOut:
		case r.undone(original.Revision):
			e.State = fsm.VersionReleased
		case op.Reuse && !e.recorded && !e.kept && e.Upload == "" && m.mayFree(c, e.EntityID):
			r.freed = append(r.freed, *e)
			r.remove(e.EntityID, e.Version)
		default:
			e.State = fsm.VersionReverted
		}
	}
}

func (m *model) mayFree(c fsm.Command, id string) bool {
	return m.level < fsm.LedgerLevel || m.refusal(c, fsm.VerbBump, []string{id}).Code == ""
}

// once returns the result of a bump that was made before.
func (r *modelRegistry) once(b fsm.Bump) (o outcome, found bool) {
	for i, e := range slices.Concat(r.freed, r.ledger) {
		e.EntityID, e.bump.EntityID = r.latest(e.EntityID), r.latest(e.bump.EntityID)
		if e.vague || e.Ref != b.Ref || e.bump != modelTargets(b)[0] {
			continue
		}
		if entity := r.entities[e.EntityID]; i >= len(r.freed) && e.State == fsm.VersionReleased {
			entity.CurrentVersion = e.Version
			return outcome{Revision: e.Revision, Replayed: true, Allocated: []fsm.Change{modelChange(entity, e.Version)}, Entities: []string{e.EntityID + " " + e.Version}}, true
		}
		o = outcome{Code: fsm.CodeReverted, Actual: decimal(e.Revision)}
	}
	return o, o.Code != ""
}

func (r *modelRegistry) record(op fsm.Record) (o outcome) {
	added := make(map[string][]string)
	for _, v := range op.Versions {
		id := v.EntityID
		if _, exists := r.entities[id]; !exists {
			return outcome{Code: fsm.CodeEntityNotFound, EntityID: id}
		}
		if r.ownedByOther(id, op.Source) {
			return outcome{Code: fsm.CodeOtherRepository, EntityID: id}
		}
		text, ok := r.read(id, v.Version)
		if !ok {
			return outcome{Code: fsm.CodeInvalidRequest, EntityID: id}
		}
		e := r.find(id, text)
		switch {
		case slices.ContainsFunc(added[id], func(other string) bool { return r.compare(id, other, text) == 0 }):
			continue
		case e == nil:
			e = r.enter(id, text, "")
		case e.lost || e.pending():
			if r.release(e, v.Ref); e.lost {
				e.EntityID, e.Version = id, text
			}
		case e.initial && !e.vague && e.Ref == "" && v.ReleasedAt != 0 && (v.Ref != "" || r.level >= fsm.ProductLevel && !e.recorded && v.ReleasedAt < e.Timestamp):
		case e.State == fsm.VersionReleased && !e.recorded && slices.ContainsFunc(r.ids(id), func(id string) bool { return r.belowHorizon(id, text) }):
		default:
			e.kept = e.kept || r.level >= fsm.ProductLevel
			continue
		}
		e.recorded, e.Ref, e.Timestamp = true, cmp.Or(v.Ref, e.Ref), cmp.Or(v.ReleasedAt, e.Timestamp)
		added[id] = append(added[id], text)
	}
	for _, id := range slices.Sorted(maps.Keys(added)) {
		slices.SortFunc(added[id], func(a, b string) int { return r.compare(id, a, b) })
		for _, text := range added[id] {
			o.Kind, o.Allocated = "record", append(o.Allocated, modelChange(r.entities[id], text))
		}
		for _, text := range slices.Backward(added[id]) {
			if r.compare(id, text, r.entities[id].CurrentVersion) > 0 && !r.hidden(op.Source, id, text) {
				r.move(&o, modelChange(r.entities[id], text))
			}
		}
	}
	return o
}

// truncate notes that the history began at a later revision than 1 when the ledger was built.
func (r *modelRegistry) truncate(oldest uint64) {
	for _, entries := range [][]modelEntry{r.ledger, r.freed} {
		for i, e := range entries {
			entries[i].vague = cmp.Or(e.Reservation, e.Revision) < oldest
		}
	}
	r.horizons = make(map[string]string)
	for _, t := range r.log[oldest-1:] {
		for _, c := range t.Changes {
			r.horizons[c.EntityID] = cmp.Or(r.horizons[c.EntityID], c.OldVersion, c.NewVersion)
		}
	}
	for _, e := range r.ledger {
		r.horizons[e.EntityID] = cmp.Or(r.horizons[e.EntityID], r.last(e.EntityID).CurrentVersion)
	}
}

func (r *modelRegistry) belowHorizon(id, text string) bool {
	return r.horizons[id] != "" && r.compare(id, text, r.horizons[id]) < 0
}

// mayBeLost reports whether a version must be refused until its line has been recorded. The model also refuses what it
// knows to be lost, so that a gap in the horizon rule shows as a difference.
func (r *modelRegistry) mayBeLost(id, text string) bool {
	v, depth := r.parse(id, text), 3
	for depth > 0 && v.Part(depth) == 0 {
		depth--
	}
	vouched := slices.ContainsFunc(r.ledger, func(e modelEntry) bool {
		return r.same(e.EntityID, id) && e.recorded && r.compare(id, e.Version, text) < 0 && slices.Equal(line(r.parse(id, e.Version), depth), line(v, depth))
	})
	isBelow := func(id string) bool {
		return r.belowHorizon(id, text) && r.compare(id, text, r.last(id).CurrentVersion) < 0
	}
	return !vouched && (r.find(id, text) != nil || slices.ContainsFunc(r.ids(id), isBelow))
}

// line returns the first numbers of a version.
func line(v version.Version, depth int) []uint64 {
	return []uint64{v.Part(0), v.Part(1), v.Part(2), v.Part(3)}[:depth]
}

// highestRelease returns the highest released final version of any member in the lines from low to high, or "".
func (r *modelRegistry) highestRelease(members []string, low, high []uint64) (highest string) {
	for _, id := range members {
		for _, e := range r.ledger {
			if !r.same(e.EntityID, id) || e.lost || e.State != fsm.VersionReleased {
				continue
			}
			v := r.parse(id, e.Version)
			within := slices.Compare(low, line(v, len(low))) <= 0 && slices.Compare(line(v, len(low)), high) <= 0
			if within && !v.IsPrerelease() && (highest == "" || r.compare(id, e.Version, highest) > 0) {
				highest = v.String()
			}
		}
	}
	return highest
}
