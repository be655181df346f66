package fsm_test

import (
	"maps"
	"slices"
	"strings"

	"github.com/tesd/tesd/fsm"
)

type modelReservation struct {
	state     fsm.ReservationState
	end       uint64
	born      int64
	reserved  []fsm.Change
	hotfix    bool // the request had From
	exclusive bool // its key is known not to have been replayed

	modelRelease
}

// modelRevert says what a transaction has to do with reverts. It has the fields for an original and those for a revert.
type modelRevert struct {
	undone   bool
	last     uint64
	original uint64
	reuse    bool
}

func (r *modelRegistry) reserve(op fsm.Reserve) outcome {
	before := maps.Clone(r.entities)
	o := r.bumpWithContents(op.Bump)
	if r.entities = before; o.Code != "" {
		return o
	}
	if op.Claim != nil {
		if refused := r.admit(op.Claim, o.Allocated); refused.Code != "" {
			return refused
		}
	}
	return outcome{Kind: "reserve", Reserved: o.Allocated}
}

// rerun notes that the idempotency key of a reservation was replayed.
func (m *model) rerun(r *modelRegistry, number uint64) {
	v := r.reservations[number]
	if v.exclusive = false; v.state == fsm.Abandoned && m.level >= fsm.LedgerLevel {
		v.born = m.age
	}
	r.reservations[number] = v
}

// undone reports whether a transaction was taken back.
func (r *modelRegistry) undone(revision uint64) bool {
	v := r.reverts[revision]
	return v.undone || v.original != 0 && r.reverts[v.original].last != revision
}

func oldestRevision(view fsm.View, id string) uint64 {
	if r, ok := view.Registry(id); ok {
		return r.OldestRevision()
	}
	return 1
}

// past returns an earlier result, if the machine still had it.
func (m *model) past(r *modelRegistry, id string, revision uint64) (o outcome, kept bool) {
	if revision < oldestRevision(m.before, id) {
		return outcome{}, false
	}
	o = r.log[revision-1].outcome
	o.Replayed = true
	return o, true
}

// unfinished returns a reservation, or why it cannot be ended.
func (r *modelRegistry) unfinished(number uint64) (modelReservation, outcome) {
	v, ok := r.reservations[number]
	if !ok {
		return v, outcome{Code: fsm.CodeNoReservation, Actual: decimal(number)}
	}
	if v.state == fsm.Committed && r.undone(v.end) {
		return v, outcome{Code: fsm.CodeReverted, Actual: decimal(v.end)}
	}
	return v, outcome{}
}

func (m *model) commit(r *modelRegistry, id string, op fsm.Commit) outcome {
	v, refused := r.unfinished(op.Reservation)
	if refused.Code != "" {
		return refused
	}
	ended := outcome{Code: fsm.CodeReservationEnded, Actual: decimal(op.Reservation)}
	if v.state == fsm.Freed || v.SupersededBy != 0 {
		return ended
	}
	if v.state == fsm.Committed {
		if first, kept := m.past(r, id, v.end); kept {
			return first
		}
		return ended
	}
	o := outcome{Kind: "commit", Reserved: v.reserved}
	renamed := slices.ContainsFunc(v.reserved, func(c fsm.Change) bool { return r.latest(c.EntityID) != c.EntityID })
	for _, c := range v.reserved {
		if renamed {
			c.EntityID, c.Cause = r.latest(c.EntityID), r.latest(c.Cause)
		}
		e, exists := r.entities[c.EntityID]
		if _, ok := r.read(c.EntityID, c.NewVersion); exists && ok && r.compare(e.ID, c.NewVersion, e.CurrentVersion) > 0 && !r.hidden(&v.Source, e.ID, c.NewVersion) {
			c.OldVersion, c.DisplayName, c.Type = e.CurrentVersion, e.DisplayName, e.Type
			r.move(&o, c)
		}
		if v.hotfix || renamed {
			o.Allocated = append(o.Allocated, c)
		}
	}
	return o
}

func (m *model) abandon(r *modelRegistry, id string, op fsm.Abandon) outcome {
	v, refused := r.unfinished(op.Reservation)
	if refused.Code != "" {
		return refused
	}
	ended := outcome{Code: fsm.CodeReservationEnded, Actual: decimal(op.Reservation)}
	if op.Run != "" && !v.claimed && !m.forJobs(v) {
		return outcome{Code: fsm.CodeInvalidRequest}
	}
	if v.state == fsm.Committed {
		return ended
	}
	after := m.outcomeAfter(v, op)
	isRepeat := v.state == fsm.Abandoned && !op.Reuse && after == v.outcome
	if _, hasLease := v.leases[op.Run]; hasLease && isRepeat {
		r.leave(op, after)
		return outcome{}
	}
	if v.state == fsm.Freed || isRepeat {
		if first, kept := m.past(r, id, v.end); kept {
			return first
		} else if v.state == fsm.Freed {
			return ended
		}
	}
	others := maps.Clone(v.leases)
	delete(others, op.Run)
	takesFromRun := m.level >= 11 && op.Reuse && (op.Run == "" || !v.claimed) && len(others) > 0
	if op.Exclusive && !v.exclusive || takesFromRun {
		return outcome{Code: fsm.CodeReservationShared, Actual: decimal(op.Reservation)}
	}
	if op.Run != "" && r.leave(op, after) {
		return outcome{}
	}
	if op.Run != "" { // it was the last run
		v.leases = nil
	}
	v.outcome = after
	r.reservations[op.Reservation] = v
	return outcome{Kind: "abandon", Reserved: v.reserved}
}

func (m *model) revert(r *modelRegistry, id string, op fsm.Revert) outcome {
	if op.Revision == 0 || op.Revision > r.revision() {
		return outcome{Code: fsm.CodeNoRevision, Actual: decimal(op.Revision)}
	}
	t, kept := m.past(r, id, op.Revision)
	mark := r.reverts[op.Revision]
	switch {
	case !kept:
		return outcome{Code: fsm.CodeCompacted, Actual: decimal(op.Revision)}
	case r.undone(op.Revision):
		return outcome{Code: fsm.CodeReverted, Actual: decimal(op.Revision)}
	case t.Kind == "record" && m.level >= fsm.ReleaseLevel && !op.Reuse:
	case !strings.Contains("bump batch commit revert", t.Kind), t.Kind == "revert" && (mark.reuse || op.Reuse):
		return outcome{Code: fsm.CodeInvalidRequest}
	}
	first, last := make(map[string]string), make(map[string]string)
	var order []string
	for _, c := range t.Changes {
		c.EntityID = r.latest(c.EntityID)
		if _, again := first[c.EntityID]; !again {
			first[c.EntityID] = c.OldVersion
			order = append(order, c.EntityID)
		}
		last[c.EntityID] = c.NewVersion
	}
	o := outcome{Kind: "revert"}
	moved := ""
	for _, entity := range order {
		e, exists := r.entities[entity]
		if _, ok := r.read(entity, first[entity]); !ok || !exists || e.CurrentVersion != last[entity] {
			if moved == "" {
				moved = entity
			}
			continue
		}
		r.move(&o, modelChange(e, first[entity]))
	}
	o.Allocated = slices.Clone(o.Changes)
	for _, c := range t.Allocated {
		if !t.madeCurrent(c) {
			c.OldVersion, c.NewVersion, c.Cause = c.NewVersion, c.OldVersion, ""
			o.Allocated = append(o.Allocated, c)
		}
	}
	if moved != "" && (!op.Rest || o.Allocated == nil) {
		refused := outcome{Code: fsm.CodeVersionConflict, EntityID: moved, Actual: decimal(uint64(len(o.Allocated)))}
		if o.Allocated != nil && m.level >= fsm.ReleaseLevel {
			others := make(map[string]bool)
			refused.Actual = ""
			for i, c := range o.Allocated {
				if i < len(o.Changes) || !slices.Contains(order, r.latest(c.EntityID)) {
					others[r.latest(c.EntityID)] = true
					refused.Actual = decimal(uint64(len(others)))
				}
			}
		}
		return refused
	}
	return o
}

// frees reports whether the Reuse of a revert has an effect.
func (m *model) frees(r *modelRegistry, op fsm.Revert) bool {
	return op.Reuse && (m.level < 12 || r.log[op.Revision-1].Kind != "commit")
}

// noteNumbers notes what a transaction did to numbers, reservations and earlier transactions.
func (m *model) noteNumbers(r *modelRegistry, op fsm.Op, o outcome, started modelRelease) {
	give := func(changes []fsm.Change, given bool) {
		for _, c := range changes {
			v, _ := refParse(c.NewVersion)
			v.build = ""
			r.given[c.EntityID+" "+v.String()] = given
		}
	}
	end := func(number uint64, state fsm.ReservationState) {
		v := r.reservations[number]
		v.state, v.end, v.born = state, o.Revision, m.age
		if state != fsm.Abandoned || m.level < 11 {
			v.leases = nil
		}
		if state == fsm.Committed || !v.hasRuns() {
			v.outcome = fsm.Outcome{}
		}
		r.reservations[number] = v
	}
	switch op := op.(type) {
	case fsm.Bump, fsm.Batch:
		give(o.Changes, true)
	case fsm.Reserve:
		give(o.Reserved, true)
		r.reservations[o.Revision] = modelReservation{state: fsm.Open, reserved: o.Reserved, hotfix: hasFrom(op.Bump), exclusive: m.level >= fsm.LedgerLevel, modelRelease: started}
	case fsm.Commit:
		end(op.Reservation, fsm.Committed)
	case fsm.Abandon:
		state := fsm.Abandoned
		if op.Reuse {
			state = fsm.Freed
			give(o.Reserved, false)
			m.dropKey(op.Reservation, r)
		}
		end(op.Reservation, state)
	case fsm.Revert:
		t := r.log[op.Revision-1]
		op.Reuse = m.frees(r, op)
		if op.Reuse {
			give(t.Changes, false)
			give(t.Reserved, false)
		}
		original := op.Revision
		if t.Kind == "revert" {
			original = r.reverts[op.Revision].original
		}
		r.reverts[original] = modelRevert{undone: !r.reverts[original].undone, last: o.Revision}
		r.reverts[o.Revision] = modelRevert{original: original, reuse: op.Reuse}
	}
}

func (m *model) dropKey(reservation uint64, r *modelRegistry) {
	for name, k := range m.keys {
		if k.reserves && k.answer.Revision == reservation && m.registries[k.registry] == r {
			delete(m.keys, name)
		}
	}
}

// forget drops the reservations that the machine drops with its history.
func (m *model) forget(id string, r *modelRegistry) {
	oldest := oldestRevision(m.after, id)
	if oldest == oldestRevision(m.before, id) {
		return
	}
	due := func(v modelReservation) bool { return v.end < oldest && m.age-v.born >= modelDay }
	all := slices.Collect(maps.Values(r.reservations))
	for number, v := range r.reservations {
		// Abandoned reservations expire in order, so one that was rerun delays those after it.
		waits := v.state == fsm.Abandoned && (m.level < fsm.LedgerLevel ||
			slices.ContainsFunc(all, func(w modelReservation) bool { return w.state == fsm.Abandoned && w.end < v.end && !due(w) }))
		if v.state != fsm.Open && due(v) && !waits {
			delete(r.reservations, number)
			m.dropKey(number, r)
		}
	}
}
