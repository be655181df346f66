// Legacy: this file exists only for "tesd restore --journal". Nothing new may depend on it.

package fsm

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"github.com/tesd/tesd/fsm/internal/revisions"
)

// A Recovery adds the transactions that a backup lacks to its state. See docs/decisions/0034-the-journal.md.
//
// Each lost transaction becomes exactly one new one, and none becomes a reservation. Suppose that the backup ends at revision 7,
// which is an open reservation of app 1.1.0:
//
//	revision  in the journal        after the recovery
//	8         commit 7              the same commit, because the backup has that reservation
//	9         reserve app 1.2.0     an empty record; 1.2.0 is abandoned
//	10        commit 9              a record of 1.2.0, because there is no reservation 9 to commit
//	11        reserve app 1.3.0     an empty record; 1.3.0 is abandoned
//
// The job of reservation 11 may still be running. Its version stays taken, and it cannot commit another job's release, because
// the new transactions get other revisions; see [Machine.SkipRevisions].
type Recovery struct {
	// Versions counts the versions that the backup lacked.
	Versions int

	// Dropped lists the contents and labels that the recovery knows of, but does not restore.
	Dropped []string

	m        *Machine
	entities map[string]map[string]*lostEntity // by registry and id
	replaced map[transactionName]uint64        // the new revision of each lost transaction
}

// A lostEntity says what happened to an entity after the backup.
type lostEntity struct {
	definition *Entity // the last that was given, or nil; unless defined is set, the backup may have a newer one
	defined    bool    // it was created or edited, and not deleted afterwards
	created    bool
	labelled   bool // a put gave it labels
}

// Recover starts a recovery. Call it after [Machine.Refound], and before the machine applies any log.
func (m *Machine) Recover() *Recovery {
	m.upgradeTo(entitiesHaveFormerIDs)
	return &Recovery{m: m, entities: make(map[string]map[string]*lostEntity), replaced: make(map[transactionName]uint64)}
}

func (rec *Recovery) entity(registry, id string) *lostEntity {
	if rec.entities[registry] == nil {
		rec.entities[registry] = make(map[string]*lostEntity)
	}
	if rec.entities[registry][id] == nil {
		rec.entities[registry][id] = new(lostEntity)
	}
	return rec.entities[registry][id]
}

// Define notes the complete definition of an entity. It takes effect in [Recovery.Finish], because it may refer to
// entities that later transactions create.
func (rec *Recovery) Define(registry string, e Entity) {
	e.Scheme = cmp.Or(e.Scheme, "semver") // an empty scheme or group would keep the old one
	e.Group = new(e.group())
	e.CurrentVersion = ""
	rec.entity(registry, e.ID).definition = &e
}

// DeleteRegistry deletes a registry, or keeps its id from being used if it does not exist.
func (rec *Recovery) DeleteRegistry(id string) {
	rec.m.retireRegistry(id)
	delete(rec.entities, id)
}

// unknownRevision is the revision of a ledger entry that no transaction of the restored cluster accounts for.
const unknownRevision = 0

// lostRequest holds the fields of [Transaction.Request] that a recovery needs.
type lostRequest struct {
	Ref, Commit, Tree     string
	Reservation, Revision uint64
	Reuse                 bool
	Versions, Requests    []Recorded // of a record and of a batch
	Uploads               []Upload
	Claim                 struct{ Source Source }

	ID                         string // of a put
	Formerly, Labels, Contents json.RawMessage
}

// renames returns the former ids that a request states. A put has a single one, and an apply or a migrate has a list.
func (r lostRequest) renames() (all []lostRename) {
	single := lostRename{EntityID: r.ID}
	if json.Unmarshal(r.Formerly, &single.FormerID) == nil {
		return []lostRename{single}
	}
	_ = json.Unmarshal(r.Formerly, &all) // it is usually absent
	return all
}

// origins returns the new versions of changes, each with its ref and its time. A record states those per version, and so does
// a batch for an exact version. The defaults are the ref of the bump or of the whole request, and timestamp.
func (r lostRequest) origins(changes []Change, timestamp int64) (versions []Recorded) {
	named := make(map[EntityVersion]Recorded)
	for _, v := range slices.Concat(r.Versions, r.Requests) {
		named[EntityVersion{v.EntityID, v.Version}] = v
	}
	refs := r.batchRefs(changes)
	for i, c := range changes {
		v := named[EntityVersion{c.EntityID, c.NewVersion}]
		versions = append(versions, Recorded{
			EntityID: c.EntityID, Version: c.NewVersion, Ref: cmp.Or(v.Ref, refs[i], r.Ref), ReleasedAt: cmp.Or(v.ReleasedAt, timestamp),
		})
	}
	return versions
}

// batchRefs returns the ref of the bump that made each change of a batch, or "" if that is unknown. A receipt does not say which
// bump made which change. So the ref is known only if all bumps agree, or if each change of the entity has a bump that names it.
func (r lostRequest) batchRefs(changes []Change) []string {
	named := make(map[string][]string) // the refs of the bumps that name an entity, in order
	agree := len(r.Requests) > 0
	for _, bump := range r.Requests {
		named[bump.EntityID] = append(named[bump.EntityID], bump.Ref)
		agree = agree && bump.Ref == r.Requests[0].Ref
	}
	if agree {
		return slices.Repeat([]string{r.Requests[0].Ref}, len(changes))
	}
	total := make(map[string]int) // the number of an entity's changes
	for _, c := range changes {
		total[c.EntityID]++
	}
	refs := make([]string, len(changes))
	seen := make(map[string]int)
	for i, c := range changes {
		if own := named[c.EntityID]; len(own) == total[c.EntityID] {
			refs[i] = own[seen[c.EntityID]]
		}
		seen[c.EntityID]++
	}
	return refs
}

// Enter adds the next lost transaction of a registry. The ids of its registry and entities must be valid.
func (rec *Recovery) Enter(t Transaction) {
	if rec.m.registryOrEmpty(t.RegistryID).registry.deleted {
		return
	}
	var request lostRequest
	_ = json.Unmarshal(t.Request, &request) // the versions do not depend on it
	reason := fmt.Sprintf("from the journal: %v by %s", t.Kind, t.Actor)
	if versions := t.Versions(); request.Contents != nil && len(versions) > 0 {
		rec.drop("the contents of %s@%s in %s", versions[0].EntityID, versions[0].NewVersion, t.RegistryID)
	}
	if request.Labels != nil {
		rec.entity(t.RegistryID, request.ID).labelled = true
	}
	repeated := rec.repeat(&t, request, reason)
	r := rec.m.writable(rec.m.registryOrEmpty(t.RegistryID).registry)
	r.ledger.essential = true // the history will not show all versions
	if !repeated {
		rec.record(r, &t, request, reason)
	}
	rec.replaced[transactionName{r.ordinal, t.Revision}] = r.revision
	for _, v := range request.origins(t.Reserved, t.Timestamp) { // they stay taken, because their job may have published them
		rec.take(r, v, VersionAbandoned, unknownRevision)
	}
	rec.m.rehash(r)
}

// repeat runs the command of a transaction that refers to an earlier one, and reports whether that made a new transaction. A refusal
// is expected if the earlier one was lost too.
func (rec *Recovery) repeat(t *Transaction, request lostRequest, reason string) bool {
	r := rec.m.registryOrEmpty(t.RegistryID)
	next := r.Revision() + 1
	var op Op
	switch {
	case t.Kind == KindProgress:
		op = Progress{Reservation: request.Reservation, Commit: request.Commit, Tree: request.Tree, Uploads: request.Uploads}
	case t.Kind == KindCommit:
		op = Commit{Reservation: request.Reservation, Ref: request.Ref, Reason: reason}
	case t.Kind == KindAbandon:
		if r.HasLeases() { // in the releases that wrote journals, any abandon ended them
			d := draft{m: rec.m, r: r.registry}
			d.changeLedger(func(l *ledger) { l.endLeases(request.Reservation) })
		}
		op = Abandon{Reservation: request.Reservation, Reuse: request.Reuse, Reason: reason}
	case t.Kind == KindRevert:
		target := cmp.Or(rec.replaced[transactionName{r.registry.ordinal, request.Revision}], request.Revision)
		revert := Revert{Revision: target, Rest: true, Reason: reason}
		// Edits and deletions wait for Finish, so the revert could now move an entity that it left out in the old cluster.
		if plan, _ := revert.plan(r); plan == nil || len(plan.Changes) != len(t.Changes) {
			return false
		}
		op = revert
	default:
		return false
	}
	made := rec.m.runAsSystem(t.RegistryID, op).Transaction
	return made != nil && made.Revision >= next // a command that has already taken effect returns its old transaction
}

func (rec *Recovery) drop(format string, args ...any) {
	rec.Dropped = append(rec.Dropped, fmt.Sprintf(format, args...))
}

// record commits a transaction that releases the same versions as t, and makes the same ones current. A [Record] could
// not do that, because it makes the highest version current.
func (rec *Recovery) record(r *registry, t *Transaction, request lostRequest, reason string) {
	op, changes, released := rec.effects(r, t)
	versions := request.origins(released, t.Timestamp)
	d := &draft{m: rec.m, r: r, c: &Command{Actor: System.Actor, Op: op}, request: recordRequest(reason, versions)}
	d.begin()
	for _, c := range slices.Concat(t.Changes, t.Allocated, t.Reserved) {
		if r.slot(c.EntityID) == nil { // the ledger needs a slot, and a deleted entity has one
			d.set(newSlot(r.id, bareEntity(c.EntityID), revisions.List{}).deleted(r.id))
		}
	}
	for _, c := range t.Versions() { // t replaces earlier uses of its versions, and unfinished releases on its branch
		r.forgetFreed(c, t)
		if earlier := r.unfinished(c.EntityID, request.Claim.Source.Branch); earlier != nil {
			d.supersede(earlier)
		}
	}
	plan := &Plan{Allocated: released}
	for _, c := range changes {
		if s := r.live(c.EntityID); s != nil {
			c.OldVersion = s.version
		}
		if rec.makeCurrent(d, c) {
			c.Type = r.slot(c.EntityID).def.Type
			plan.Changes = append(plan.Changes, c)
		}
	}
	for _, lost := range request.renames() {
		d.rename(lost)
	}
	d.commitPlan(plan.finish(r))
	for _, v := range versions { // committing a record does not write its ledger entries; see posting.post
		rec.take(r, v, VersionReleased, r.revision)
	}
	for _, c := range changes { // a revert that lowered a version took the higher one back
		if s := r.slot(c.EntityID); t.Kind == KindRevert && s.parse(c.OldVersion).Compare(s.parse(c.NewVersion)) > 0 {
			rec.take(r, Recorded{EntityID: c.EntityID, Version: c.OldVersion}, VersionReverted, unknownRevision)
		}
	}
}

// effects returns what the replacement of t must do: op gives it its kind, changes become current, and released enter the ledger.
func (rec *Recovery) effects(r *registry, t *Transaction) (op Op, changes, released []Change) {
	switch t.Kind {
	case KindPut, KindApply, KindMigrate, KindDelete: // only a new entity has a new version; edits and deletions wait for Finish
		created := rec.creations(r.id, t.Changes)
		return Apply{}, created, created
	case KindReserve, KindAbandon, KindJoin, KindProgress, KindDescribe, KindContents: // these release nothing
		return Record{}, nil, nil
	case KindRevert:
		return Record{}, t.Changes, t.Changes
	}
	return Record{}, t.Changes, t.Versions() // a hotfix is released without becoming current
}

// forgetFreed removes the ref and the details from a version that t hands out although an earlier job had it. The old
// cluster must have freed that version in between, whereas a recovery frees nothing.
func (r *registry) forgetFreed(c Change, t *Transaction) {
	if t.Kind != KindBump && t.Kind != KindBatch && t.Kind != KindReserve && t.Kind != KindRecord {
		return
	}
	for _, e := range r.findAll(c.EntityID, c.NewVersion) {
		reusesAbandoned := e.state == VersionAbandoned && t.Kind != KindRecord // a record can release it without freeing it
		if e.state != VersionReverted && !reusesAbandoned {
			continue
		}
		r.ledger.noteFreed(e)
		r.ledger.remove(e)
		r.ledger.put(ledgerEntry{id: e.id, key: e.key, text: e.text, state: VersionAbandoned, timestamp: t.Timestamp})
	}
}

// creations notes which entities the changes create or delete, and returns those that create one.
func (rec *Recovery) creations(registry string, changes []Change) (creations []Change) {
	for _, c := range changes {
		e := rec.entity(registry, c.EntityID)
		e.defined = c.NewVersion != ""
		if c.OldVersion == "" {
			e.created = true
			creations = append(creations, c)
		}
	}
	return creations
}

// makeCurrent gives an entity a version, together with a scheme that can read it. It reports whether there is such a
// scheme. The scheme that the entity had at the time is unknown, but the ledger follows each change of scheme.
func (rec *Recovery) makeCurrent(d *draft, c Change) bool {
	s := d.r.slot(c.EntityID)
	e := bareEntity(c.EntityID)
	var schemes []string
	if !s.gone {
		if _, err := s.scheme.Parse(c.NewVersion); err == nil {
			d.set(s.withVersion(d.r.id, c.NewVersion))
			return true
		}
		*e = s.entity()
		e.Group = nil // its members need the same scheme
	}
	if newest := rec.entity(d.r.id, c.EntityID).definition; newest != nil && newest.Scheme != "semver" {
		schemes = append(schemes, newest.Scheme)
	}
	for _, scheme := range append(schemes, "", "counter", "numeric", "pep440") { // "" is SemVer
		e.Scheme = scheme
		if _, err := e.scheme().Parse(c.NewVersion); err == nil {
			e.CurrentVersion = c.NewVersion
			d.set(newSlot(d.r.id, e, s.revs))
			return true
		}
	}
	return false
}

// take adds a version to the ledger. VersionAbandoned never replaces the state of a version that is already there.
func (rec *Recovery) take(r *registry, v Recorded, state VersionState, revision uint64) {
	s := r.slot(v.EntityID)
	if s == nil {
		return
	}
	e := r.ledger.find(s, v.Version)
	if e.text != v.Version { // the two may differ in the entity's next scheme
		e = s.ledgerEntry(v.Version)
	}
	if r.findAll(v.EntityID, v.Version) == nil { // a rename continues at a version that the former id already has
		rec.Versions++
	}
	isNew := !e.exists()
	changesState := state != e.state && state != VersionAbandoned
	if isNew || changesState {
		e.state = state
		e.revision = revision
		e.timestamp = cmp.Or(v.ReleasedAt, e.timestamp)
	}
	e.recorded = e.recorded || !e.initial // so that no reuse frees it
	r.ledger.setRef(&e, v.Ref)
	r.ledger.put(e)
}

// Finish gives the entities their definitions, and deletes those that have come and gone since the backup. It returns the
// ids of the entities that have no definition that fits, by registry.
func (rec *Recovery) Finish() (undefined map[string][]string) {
	undefined = make(map[string][]string)
	for _, registry := range slices.Sorted(maps.Keys(rec.entities)) {
		var definitions []Entity
		for _, id := range slices.Sorted(maps.Keys(rec.entities[registry])) {
			switch e := rec.entities[registry][id]; {
			case e.defined && e.definition != nil:
				definitions = append(definitions, *e.definition)
				old, _ := rec.m.registryOrEmpty(registry).Entity(id)
				if e.definition.Labels == nil && (e.labelled || old.Labels != nil) { // release 0.6.0 wrote the journal
					rec.drop("any new labels of %s in %s", id, registry)
				}
			case e.defined && e.created:
				undefined[registry] = append(undefined[registry], id)
			case e.created:
				rec.m.runAsSystem(registry, Delete{id})
			}
		}
		if len(definitions) == 0 || rec.m.runAsSystem(registry, Apply{Entities: definitions}).Refusal == nil {
			continue
		}
		for _, e := range definitions { // one bad definition fails the whole apply, so save the others one by one
			if rec.m.runAsSystem(registry, Put{Entity: e}).Refusal != nil {
				undefined[registry] = append(undefined[registry], e.ID)
			}
		}
	}
	return undefined
}
