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

// encodeEditsWithText is [encodeEdits] before editsKeepNoText. It keeps every old value, and checks
// the size, without commas, only between entities.
func encodeEditsWithText(revised []redefinition) (list []byte, hasMore bool) {
	const keepsOld = true
	list = []byte("[")
	count := 0
	for _, r := range revised {
		if len(list)-count > maxEditBytes { // each edit follows a bracket or a comma
			return append(list, ']'), true
		}
		for _, e := range editsBetween(flattenByPath(r.old), flattenByPath(r.next)) {
			list = e.appendTo(list, r.next.ID, keepsOld)
			count++
		}
	}
	return append(list, ']'), false
}

// flattenByPath is [Entity.flatten] with a field for each path of a file. Its value is the JSON of
// all files with that path, without a separator.
func flattenByPath(e *Entity) map[string]string {
	fields := e.flatten()
	joined := make(map[string][]byte)
	for _, file := range e.Files {
		joined[file.Path] = file.appendJSON(joined[file.Path])
	}
	for _, file := range e.Files {
		if name := "files." + file.Path; fields[name] == "" {
			fields[name] = string(joined[file.Path])
		}
	}
	return fields
}
