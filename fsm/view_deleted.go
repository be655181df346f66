package fsm

import "strings"

// DeletedRegistries returns the ids of the registries that have been deleted, in order. The list is never nil.
func (v View) DeletedRegistries() []string {
	ids := []string{}
	for id, r := range v.s.registries.Scan {
		if r.deleted {
			ids = append(ids, id)
		}
	}
	return ids
}

// ReadsAll reports whether a caller may read every registry, including those that do not exist yet. So the glob of its grant must
// be empty or consist of stars.
func (v View) ReadsAll(who Caller, now int64) bool {
	if v.s.access == nil || who == System {
		return true
	}
	g, refusal := v.s.grant(who, now, VerbRead, "")
	return refusal == nil && (g == nil || strings.Trim(g.Registries, "*") == "")
}
