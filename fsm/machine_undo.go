package fsm

import (
	"fmt"
	"maps"
	"slices"

	"github.com/tesd/tesd/fsm/internal/canonical"
)

// An Undo takes a cluster back to an earlier state, but keeps what must never be taken back: the versions and reservation numbers
// that were handed out later, and the credentials that were withdrawn. See docs/decisions/0035-the-continuous-backup.md.
//
// It first watches a machine go on from that state, through [Undo.Apply] and [Undo.SkipTo]. [Undo.Finish] then compares the two
// states. That needs no rule for each kind of command, because a ledger has every version, however it was allocated. Only what
// the last state has forgotten must be noted on the way: deleted registries, freed versions, and earlier grants of [Anonymous].
type Undo struct {
	kept       View
	later      *Machine
	registries map[string]*laterRegistry
	anonymous  *Grant // what every grant of Anonymous since the kept state allows; nil for everything
	report     Undone
}

// A laterRegistry is what an [Undo] has seen of a registry.
type laterRegistry struct {
	revision uint64          // of the last transaction
	last     *registry       // its last known state, even if it was deleted afterwards
	versions []EntityVersion // of all later transactions, because the last ledger lacks those that were freed
}

// Undone says what an [Undo] did.
type Undone struct {
	Transactions map[string]uint64 // how many were undone in each registry
	First        []Transaction     // the first of them, up to maxUndoneListed
	Audit        []AuditEntry      // the changes of the cluster that were undone
	Versions     int               // that stay taken although the kept state lacks them
	Ended        []string          // reservations of the kept state whose versions may have gone to other jobs

	Revoked     []string // tokens and trusts of the kept state that stay revoked, and Anonymous if it stays restricted
	Placeholder string   // the name of an admin token whose secret nobody has, if no other administrator is left
	Doubts      []string // why some later versions may not be taken
}

const maxUndoneListed = 20

// NewUndo returns an undo to the present state of a machine.
func NewUndo(m *Machine) *Undo {
	u := &Undo{kept: m.View(), later: m, registries: make(map[string]*laterRegistry), anonymous: m.access.named(Anonymous)}
	u.report.Transactions = make(map[string]uint64)
	return u
}

func (u *Undo) registry(id string) *laterRegistry {
	if u.registries[id] == nil {
		r := u.kept.s.registryOrEmpty(id).registry
		u.registries[id] = &laterRegistry{revision: r.revision, last: r}
	}
	return u.registries[id]
}

// Apply applies the next entry to the machine, as [Machine.Apply] does. It looks at the state after each command, because one
// entry can both bump an entity and delete its registry.
func (u *Undo) Apply(index uint64, entry Entry) {
	m := u.later
	m.Apply(index, Entry{Stamp: entry.Stamp})
	for i := range entry.Commands {
		before := m.access
		result := m.apply(&entry.Commands[i])
		if result.Transaction != nil {
			u.noteTransaction(result.Transaction)
		}
		if r, ok := m.registries.Get(result.Registry); ok && !r.deleted {
			u.registry(r.id).last = r
		}
		if m.access != before {
			u.restrictAnonymous()
		}
	}
}

// SkipTo continues with a machine that has a later state, because the log up to there is missing. The histories stand in for
// that log.
func (u *Undo) SkipTo(m *Machine) error {
	for r := range u.kept.Registries() {
		if id := r.ID(); m.registryOrEmpty(id).registry.deleted && !u.later.registryOrEmpty(id).registry.deleted {
			u.doubt("registry %s was deleted during a gap in the log, so its last versions are unknown", id)
		}
	}
	u.later = m
	u.restrictAnonymous()
	for r := range m.View().Registries() {
		seen := u.registry(r.ID())
		seen.last = r.registry
		if r.OldestRevision() > seen.revision+1 {
			u.doubt("neither the log nor the history has the revisions %d to %d of registry %s, so versions that they freed stay free",
				seen.revision+1, r.OldestRevision()-1, r.ID())
		}
		for t, err := range r.History(seen.revision) {
			if err != nil {
				return err
			}
			u.noteTransaction(&t)
		}
	}
	return nil
}

func (u *Undo) doubt(format string, args ...any) {
	u.report.Doubts = append(u.report.Doubts, fmt.Sprintf(format, args...))
}

func (u *Undo) noteTransaction(t *Transaction) {
	seen := u.registry(t.RegistryID)
	if t.Revision <= seen.revision { // the result of a repeated request
		return
	}
	u.report.Transactions[t.RegistryID] += t.Revision - seen.revision
	seen.revision = t.Revision
	if len(u.report.First) < maxUndoneListed {
		u.report.First = append(u.report.First, *t)
	}
	for _, c := range t.Versions() {
		if c.NewVersion != "" {
			seen.versions = append(seen.versions, EntityVersion{c.EntityID, c.NewVersion})
		}
	}
}

// Finish edits a machine that [Restore] made from a backup of the kept state. It gives the machine a new cluster id, because
// the old cluster signed other transactions with the revisions that follow.
func (u *Undo) Finish(m *Machine, clusterID string) (Undone, error) {
	if err := m.Refound(clusterID); err != nil {
		return Undone{}, err
	}
	u.later.upgradeTo(recordsCanBeReverted)
	m.upgradeTo(feature(u.later.level))
	u.listAudit()
	u.keepCredentialsWithdrawn(m) // first, because new transactions name the signing key
	for _, id := range u.later.names {
		_, existed := u.kept.Registry(id)
		switch last := u.later.registryOrEmpty(id).registry; {
		case !last.deleted:
			u.registry(id).last = last // the upgrade may have given it a ledger
			u.finishRegistry(m, u.registry(id))
		case existed:
			u.finishRegistry(m, u.registry(id))
		default:
			m.retireRegistry(id)
		}
	}
	return u.report, nil
}

// listAudit reports the later entries of the audit log, except for those whose effect stays or is not part of a backup.
func (u *Undo) listAudit() {
	var last uint64
	if log := u.kept.AuditLog(); len(log) > 0 {
		last = log[len(log)-1].Number
	}
	notUndone := []string{"token.revoke", "trust.remove", "key.rotate", "node.add", "node.remove", "node.remove.request"}
	for _, entry := range u.later.auditLog {
		_, existed := u.kept.Registry(entry.Subject)
		staysDeleted := entry.Action == "registry.delete" && !existed
		if entry.Number > last && !staysDeleted && !slices.Contains(notUndone, entry.Action) {
			u.report.Audit = append(u.report.Audit, entry)
		}
	}
}

const undoneReason = "undone by a restore"

// finishRegistry keeps the later revisions and versions of a registry taken.
func (u *Undo) finishRegistry(m *Machine, later *laterRegistry) {
	r := m.writable(m.registryOrEmpty(later.last.id).registry)
	for r.revision < later.revision { // the number of a reservation is its revision
		m.commitEmptyRecord(r)
	}
	w := withholding{m: m, r: r, later: later, contested: make(map[uint64]bool)}
	w.keepAllTaken()
	u.report.Versions += w.added
	for _, v := range w.raisedCounters() {
		u.doubt(`the counter %[1]s was raised later, and the numbers that it skipped are free again; `+
			`unless that was the mistake, run "tesd record %[1]s %[2]s --registry %[3]s"`, v.EntityID, v.Version, r.id)
	}
	for _, number := range slices.Sorted(maps.Keys(w.contested)) {
		// This ends the reservation for good, and drops its idempotency key. Its versions can no longer be freed.
		if m.runAsSystem(r.id, Abandon{Reservation: number, Reuse: true, Reason: undoneReason}).Refusal == nil {
			u.report.Ended = append(u.report.Ended, fmt.Sprintf("reservation %d of registry %s", number, r.id))
		}
	}
}

// commitEmptyRecord uses up the next revision of a writable registry.
func (m *Machine) commitEmptyRecord(r *registry) {
	request := canonical.Open(nil)
	request.String("reason", undoneReason)
	request.Name("versions")
	request.Dst = append(request.Dst, "[]"...)
	d := &draft{m: m, r: r, c: &Command{Actor: System.Actor, Op: Record{}}, request: request.Close()}
	d.begin()
	d.commit()
}
