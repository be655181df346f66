package fsm

import (
	"errors"
	"fmt"
)

// CheckDescent returns an error that names something that an older state has, and that v would have if it continued that state.
// A restore of the older state continues it, whereas a wipe or a rollback does not.
//
// Only a contradiction counts. Months may lie between the two states, so v may have dropped the evidence.
func (v View) CheckDescent(older View) error {
	for id, old := range older.s.registries.Scan {
		r := v.s.registryOrEmpty(id)
		switch {
		case r.registry.deleted:
		case old.deleted:
			return fmt.Errorf("it lacks the deletion of registry %s", id)
		case !r.continues(Registry{older.s, old}):
			return fmt.Errorf("it lacks revision %d of registry %s", old.revision, id)
		}
	}
	if len(older.s.auditLog) == 0 {
		return nil
	}
	last := older.s.auditLog[len(older.s.auditLog)-1]
	for _, entry := range v.s.auditLog {
		if entry == last || v.s.auditLog[0].Number > last.Number {
			return nil
		}
	}
	return fmt.Errorf("it lacks the audit entry \"%s %s\"", last.Action, last.Subject)
}

// continues reports whether the last transaction of an older state of the registry is, or may have been, in its history.
func (r Registry) continues(older Registry) bool {
	last := older.Revision()
	if last == 0 {
		return true
	}
	t, err := r.Transaction(last)
	if !errors.Is(err, ErrCompacted) {
		return err == nil && t.Hash == older.LastHash()
	}
	// The ledger outlives the history. After a rollback, it has versions with an old revision but a new time.
	if l := r.registry.ledger; l != nil {
		for e := range l.entries("", "") {
			hasOldRevision := e.revision != 0 && e.revision <= last
			hasNewTime := e.timestamp > older.LastTimestamp() && !e.recorded // a record can have any date
			if hasOldRevision && hasNewTime && !older.hasEntry(e) {
				return false
			}
		}
	}
	return r.lineage().cluster(last) == older.lineage().cluster(last)
}

// hasEntry reports whether the ledger has a version with the same time. That time can be later than the last transaction after
// [Machine.ResetClock].
func (r Registry) hasEntry(e ledgerEntry) bool {
	s := r.registry.slot(e.id)
	return s != nil && r.registry.ledger != nil && r.registry.ledger.find(s, e.text).timestamp == e.timestamp
}
