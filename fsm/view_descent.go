package fsm

import (
	"errors"
	"fmt"
	"slices"
)

// CheckDescent checks that v continues an older state, as it does after a restore of that state, but not after a
// wipe or a rollback. The error names an undo, or a revision, a deletion or an audit entry that v lacks.
//
// Only a contradiction counts. Months may lie between the two states, so v may have dropped the evidence.
func (v View) CheckDescent(older View) error {
	for id, old := range older.s.registries.Scan {
		r := v.s.registryOrEmpty(id)
		switch {
		case r.registry.deleted: // no history is left to compare
		case old.deleted:
			return fmt.Errorf("it lacks the deletion of registry %s", id)
		case !r.continues(Registry{older.s, old}):
			return fmt.Errorf("it lacks revision %d of registry %s", old.revision, id)
		}
	}
	last := older.s.lastAudit()
	// The undo of one registry keeps the audit log, and a second deletion of that registry would hide its other traces.
	for _, entry := range v.s.auditLog {
		if entry.Number > last.Number && entry.Action == registryUndoAction {
			return fmt.Errorf("a restore has taken registry %s back", entry.Subject)
		}
	}
	if last.Number == 0 {
		return nil
	}
	wasDropped := len(v.s.auditLog) > 0 && v.s.auditLog[0].Number > last.Number
	if wasDropped || slices.Contains(v.s.auditLog, last) {
		return nil
	}
	return fmt.Errorf("it lacks the audit entry \"%s %s\"", last.Action, last.Subject)
}

// IsRollbackOf reports whether v is the state of a cluster that has frozen itself after a rollback, and
// has no transaction and no change of access that the lost state lacks. A restore of that state then loses nothing.
func (v View) IsRollbackOf(lost View) bool {
	for r := range v.Registries() {
		// The time decides if the lost state no longer has the transaction.
		kept := lost.s.registryOrEmpty(r.ID())
		if r.LastTimestamp() > lost.Stamp() || !kept.registry.deleted && !kept.continues(r) {
			return false
		}
	}
	hasFrozen := false
	for _, e := range v.s.auditLog {
		wasDropped := len(lost.s.auditLog) > 0 && e.Number < lost.s.auditLog[0].Number && e.Timestamp <= lost.Stamp()
		switch {
		case wasDropped || slices.Contains(lost.s.auditLog, e):
		case !e.isUpkeep():
			return false
		case e.Action == rollbackAction:
			hasFrozen = true
		}
	}
	return hasFrozen
}

// isUpkeep reports whether an entry concerns only what a restore sets anew: revisions, freezes and members.
func (a Audit) isUpkeep() bool {
	upkeep := []string{rollbackAction, "registry.freeze", "registry.unfreeze", "node.add", "node.remove", "node.remove.request"}
	return slices.Contains(upkeep, a.Action)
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
		for e := range l.entries("", "") { // of all entities
			hasOldRevision := e.revision != 0 && e.revision <= last
			hasNewTime := e.timestamp > older.LastTimestamp() && !e.recorded // a record can have any date
			if hasOldRevision && hasNewTime && !older.hasEntryAtSameTime(e) {
				return false
			}
		}
	}
	// The only evidence left is whether both states attribute the revision to the same cluster.
	return r.lineage().cluster(last) == older.lineage().cluster(last)
}

// hasEntryAtSameTime reports whether the ledger has the version of e with the timestamp of e. After
// [Machine.ResetClock], that timestamp can be later than the last transaction.
func (r Registry) hasEntryAtSameTime(e ledgerEntry) bool {
	s := r.registry.slot(e.id)
	return s != nil && r.registry.ledger != nil && r.registry.ledger.find(s, e.text).timestamp == e.timestamp
}
