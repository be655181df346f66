package fsm

import "strconv"

// This file has the algorithms that a feature has replaced. They run only for old log entries, and in clusters that still
// have nodes of an old release. They must never change, not even where they are wrong.

// commitBeforeEnd is [draft.commitEnd] before endPrecedesTrimming. Committing first trims the history, which can expire the
// very reservation that is about to end. That reservation then returns with its idempotency key, but without its release.
func (d *draft) commitBeforeEnd(v *reservation, state ReservationState, plan *Plan) Result {
	result := d.commitPlan(plan)
	if v.key != (keyName{}) {
		d.m.reservationKeys[v.key] = reservationName{d.r.ordinal, v.number}
	}
	d.end(v, state)
	return result
}

// countVersions is [countOthers] before revertCountsEntities. It counts an entity once for each version that the plan
// takes back.
func countVersions(plan *Plan) string {
	return strconv.Itoa(max(len(plan.Changes), len(plan.Allocated)))
}
