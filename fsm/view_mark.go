package fsm

import (
	"encoding/binary"
	"errors"
	"slices"
)

// A Mark names the last things that happened in a state. A continuous backup carries it, so that a
// cluster can tell without its log whether it has lost them; see [View.Lacks]. The zero Mark names
// nothing. Backups store its fields in this order and size.
type Mark struct {
	FirstRevision uint64 // FirstRevision tells the periods between jumps apart; see [Rollback].

	// These fields name the latest transaction of any registry. The hashes are shortened.
	Ordinal      uint32
	Revision     uint64
	RevisionHash uint64

	// These fields name the last entry of the audit log. A rollback and the upkeep after it do not
	// count, because a restore may leave those out; see [View.IsRollbackOf].
	Audit     uint64
	AuditHash uint64
}

func shorten(h Hash) uint64 { return binary.BigEndian.Uint64(h[:]) }

// Mark returns the mark of the state.
func (v View) Mark() Mark {
	mark := Mark{FirstRevision: v.s.firstRevision}
	var latest int64
	for _, r := range v.s.registries.Scan {
		if r.stamp > latest {
			latest = r.stamp
			mark.Ordinal, mark.Revision, mark.RevisionHash = r.ordinal, r.revision, shorten(r.lastHash)
		}
	}
	if log := beforeLastRollbacks(v.s.auditLog); len(log) > 0 {
		last := log[len(log)-1]
		mark.Audit, mark.AuditHash = last.Number, shorten(last.hash())
	}
	return mark
}

// beforeLastRollbacks cuts an audit log before the first rollback that only upkeep follows, if there is one.
func beforeLastRollbacks(log []AuditEntry) []AuditEntry {
	end := len(log)
	for i := len(log) - 1; i >= 0 && log[i].isUpkeep(); i-- {
		if log[i].Action == rollbackAction {
			end = i
		}
	}
	return log[:end]
}

// Lacks reports whether the state certainly does not continue the one that had a mark. It is the
// part of [View.CheckDescent] that needs no older state, and likewise counts only a contradiction.
func (v View) Lacks(mark Mark) bool {
	contradicts := func(e AuditEntry) bool {
		isOther := e.Number == mark.Audit && shorten(e.hash()) != mark.AuditHash
		return isOther || e.Number > mark.Audit && e.Action == registryUndoAction
	}
	if mark.Audit > 0 && (v.s.lastAudit().Number < mark.Audit || slices.ContainsFunc(v.s.auditLog, contradicts)) {
		return true
	}
	return v.s.firstRevision < mark.FirstRevision || v.LacksTransaction(mark)
}

// LacksTransaction is like [View.Lacks], but looks only at the transaction that the mark names.
func (v View) LacksTransaction(mark Mark) bool {
	if mark.Revision == 0 {
		return false
	}
	if int(mark.Ordinal) >= len(v.s.names) {
		return true
	}
	r, exists := v.Registry(v.s.names[mark.Ordinal])
	if !exists { // it was deleted, so no history is left to compare
		return false
	}
	t, err := r.Transaction(mark.Revision)
	return errors.Is(err, ErrNoRevision) || err == nil && shorten(t.Hash) != mark.RevisionHash
}
