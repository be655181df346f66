package fsm

import "strconv"

// Revert takes a bump, a batch or a commit back: the entities that it moved get the versions from before. The numbers stay
// taken, unless Reuse says that nothing was published. A revert without Reuse can be taken back, too.
type Revert struct {
	Revision uint64 // of the transaction
	Rest     bool   // leave out the entities that have moved since
	Reuse    bool
	Reason   string
}

func (Revert) kind() Kind                   { return KindRevert }
func (Revert) reach(r *registry) int        { return min(r.entities, typicalReach) }
func (op Revert) named(r Registry) []string { return r.namedByTransaction(op.Revision) }
func (op Revert) check(c *checker)          { c.text("reason", op.Reason, MaxReason) }

func (op Revert) encode(e *encoder) {
	e.uint(op.Revision)
	e.bool(op.Rest)
	e.bool(op.Reuse)
	e.string(op.Reason)
}

func decodeRevert(d *decoder) Op { return Revert{d.uint(), d.bool(), d.bool(), d.string()} }

func (op Revert) appendRequest(dst []byte) []byte {
	j := openObject(dst)
	j.optional("reason", op.Reason)
	j.bool("rest", op.Rest)
	j.bool("reuse", op.Reuse)
	j.uint("revision", op.Revision)
	return j.close()
}

// revertMark says how a transaction takes part in reverts. A revert of a revert brings the original transaction back, so
// there is one original for a whole chain of reverts.
type revertMark struct {
	original uint64 // of a revert: the transaction that it takes back or brings back
	final    bool   // of a revert: nobody can take it back, because of Reuse

	last   uint64 // of an original: the last revert
	undone bool   // of an original: it is taken back
}

func (k revertMark) hash(registryID string, revision uint64) Hash {
	return newDigest("tesd revert").string(registryID).uint(revision).uint(k.original).bool(k.final).uint(k.last).bool(k.undone).sum()
}

func (k revertMark) encode(e *encoder) {
	e.uint(k.original)
	e.uint(k.last)
	e.flags(k.final, k.undone)
}

func decodeRevertMark(d *decoder) revertMark {
	k := revertMark{original: d.uint(), last: d.uint()}
	flags := d.flags(2)
	k.final, k.undone = flags&1 != 0, flags&2 != 0
	return k
}

// reverted reports whether a transaction was taken back.
func (l *holds) reverted(revision uint64) bool {
	if l == nil {
		return false
	}
	mark, ok := l.reverts.Get(revision)
	if ok && mark.original != 0 {
		original, _ := l.reverts.Get(mark.original)
		return original.last != revision
	}
	return mark.undone
}

func (d *draft) mark(revision uint64, mark revertMark) {
	if old, ok := d.r.holds.reverts.Set(revision, mark); ok {
		d.m.sum.sub(old.hash(d.r.id, revision))
	}
	d.m.sum.add(mark.hash(d.r.id, revision))
}

func (op Revert) execute(d *draft) (Result, *Refusal) {
	t, refusal := d.m.revertible(d.r, op)
	if refusal != nil {
		return Result{}, refusal
	}
	back, moved := d.r.planRevert(t.Changes)
	if len(moved) > 0 && (!op.Rest || len(back) == 0) {
		refusal := refuse(CodeVersionConflict, moved[0].EntityID, "", strconv.Itoa(len(back)))
		refusal.Findings = moved
		return Result{}, refusal
	}
	d.begin()
	d.needHolds()
	d.t.Changes = back
	for _, change := range back {
		d.set(change.EntityID, d.r.live(change.EntityID).withVersion(d.r.id, change.NewVersion))
	}
	for _, change := range append(t.Changes, t.Reserved...) {
		version, _ := ParseVersion(change.NewVersion)
		if op.Reuse {
			d.free(change.EntityID, version)
		} else {
			d.take(change.EntityID, version)
		}
	}
	result := d.commit()
	result.Entities = d.r.entitiesAfter(back)
	original, mark := op.Revision, revertMark{undone: true}
	if t.Kind == KindRevert {
		revert, _ := d.r.holds.reverts.Get(op.Revision)
		original = revert.original
		mark, _ = d.r.holds.reverts.Get(original)
		mark.undone = !mark.undone
	}
	mark.last = result.Revision
	d.mark(original, mark)
	d.mark(result.Revision, revertMark{original: original, final: op.Reuse})
	return result, nil
}

// revertible returns the transaction that op takes back.
func (m *Machine) revertible(r *registry, op Revert) (Transaction, *Refusal) {
	t, err := r.transaction(r.origin(m.cluster.ClusterID), op.Revision)
	revision := strconv.FormatUint(op.Revision, 10)
	switch err {
	case nil:
	case ErrNoRevision:
		return t, refuse(CodeNoRevision, "", "", revision)
	case ErrCompacted:
		return t, refuse(CodeCompacted, "", "", revision)
	default:
		panic("fsm: reading the transaction to revert: " + err.Error())
	}
	switch {
	case r.holds.reverted(op.Revision):
		return t, refuse(CodeReverted, "", "", revision)
	case t.Kind == KindBump, t.Kind == KindBatch, t.Kind == KindCommit:
		return t, nil
	case t.Kind != KindRevert:
		return t, refuseShape([]Problem{{"revision", "is a " + t.Kind.String() + "; only a bump, a batch, a commit and a revert can be taken back"}})
	}
	if mark, _ := r.holds.reverts.Get(op.Revision); mark.final {
		return t, refuseShape([]Problem{{"revision", "is a revert that released its numbers, which is final"}})
	}
	if op.Reuse {
		return t, refuseShape([]Problem{{"reuse", "goes only with a bump, a batch or a commit, not with a revert"}})
	}
	return t, nil
}

// maxMoved limits how many entities a refusal names.
const maxMoved = 100

// planRevert returns the changes that take other changes back, and a finding for each entity that has moved since.
func (r *registry) planRevert(changes []Change) (back []Change, moved []Finding) {
	index := make(map[string]int, len(changes)) // a batch can move an entity several times
	for _, change := range changes {
		if i, ok := index[change.EntityID]; ok {
			back[i].OldVersion = change.NewVersion
			continue
		}
		index[change.EntityID] = len(back)
		back = append(back, Change{
			EntityID: change.EntityID, OldVersion: change.NewVersion, NewVersion: change.OldVersion, DisplayName: change.DisplayName, Type: change.Type,
		})
	}
	kept := back[:0]
	for _, change := range back {
		s, _ := r.slots.Get(change.EntityID) // slots are never removed
		if !s.gone && s.version == change.OldVersion {
			change.DisplayName, change.Type = s.def.DisplayName, s.def.Type
			kept = append(kept, change)
			continue
		}
		now := "it is at " + s.version
		if s.gone {
			now = "it was deleted"
		}
		if len(moved) < maxMoved {
			moved = append(moved, Finding{FindingMoved, change.EntityID, now + ", not at " + change.OldVersion})
		}
	}
	return kept, moved
}
