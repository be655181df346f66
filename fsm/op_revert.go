package fsm

import (
	"cmp"
	"slices"
	"strconv"

	"github.com/tesd/tesd/fsm/internal/canonical"
	"github.com/tesd/tesd/fsm/internal/codec"
	"github.com/tesd/tesd/fsm/internal/digest"
)

// Revert undoes a bump, a batch, a commit or a record: the entities that it moved get their previous versions. The numbers stay
// allocated, unless Reuse says that nothing was published. A revert without Reuse can itself be reverted.
type Revert struct {
	Revision uint64 // Revision identifies the transaction to revert.
	Rest     bool   // Rest leaves out the entities whose versions have changed since Revision.
	Reuse    bool
	Reason   string
}

func (Revert) kind() Kind            { return KindRevert }
func (Revert) reach(r *registry) int { return r.guessReach() }
func (op Revert) check(c *checker)   { c.text("reason", op.Reason, MaxReason) }

// named returns the latest ids, because those are the entities that the revert moves.
func (op Revert) named(r Registry) []string {
	ids := r.namedByTransaction(op.Revision)
	for i, id := range ids {
		ids[i] = r.registry.latest(id)
	}
	return ids
}

func (op Revert) encode(e *codec.Encoder) {
	e.Uint(op.Revision)
	e.Bool(op.Rest)
	e.Bool(op.Reuse)
	e.String(op.Reason)
}

func decodeRevert(d *codec.Decoder) Op {
	return Revert{
		Revision: d.Uint(),
		Rest:     d.Bool(),
		Reuse:    d.Bool(),
		Reason:   d.String(),
	}
}

func (op Revert) appendRequest(dst []byte) []byte {
	j := canonical.Open(dst)
	j.Optional("reason", op.Reason)
	j.Bool("rest", op.Rest)
	j.Bool("reuse", op.Reuse)
	j.Uint("revision", op.Revision)
	return j.Close()
}

// A revertMark records the role of a transaction in a chain of reverts. Reverting a revert restores the original transaction,
// so a whole chain has one original. The mark of a revert uses the first two fields, and the mark of an original the last two.
//
//	revision 5  bump         last 9, not undone
//	revision 7  reverts 5    original 5
//	revision 9  reverts 7    original 5
type revertMark struct {
	original uint64 // the transaction that this revert undoes or restores
	final    bool   // this revert used Reuse, so it cannot be reverted

	last   uint64 // the latest revert in this transaction's chain
	undone bool   // this transaction is currently reverted
}

func (k revertMark) hash(registryID string, revision uint64) Hash {
	return digest.New("tesd revert").String(registryID).Uint(revision).Uint(k.original).Bool(k.final).Uint(k.last).Bool(k.undone).Hash()
}

// The flags of an encoded revertMark.
const (
	markFinal codec.Flags = 1 << iota
	markUndone

	markFlags codec.Flags = 1<<iota - 1 // all of them
)

func (k revertMark) encode(e *codec.Encoder) {
	e.Uint(k.original)
	e.Uint(k.last)
	e.Flags(markFinal.If(k.final), markUndone.If(k.undone))
}

func decodeRevertMark(d *codec.Decoder) (k revertMark) {
	k.original = d.Uint()
	k.last = d.Uint()
	flags := d.Flags(markFlags)
	k.final = flags.Has(markFinal)
	k.undone = flags.Has(markUndone)
	return k
}

// mark returns the role of a transaction in a chain of reverts, or the zero mark if it has none.
func (h *holds) mark(revision uint64) (mark revertMark) {
	if h != nil {
		mark, _ = h.reverts.Get(revision)
	}
	return mark
}

// reverted reports whether a transaction has been reverted. In a chain of reverts, each one but the last has been.
func (h *holds) reverted(revision uint64) bool {
	mark := h.mark(revision)
	if mark.original != 0 { // the transaction is itself a revert
		return h.mark(mark.original).last != revision
	}
	return mark.undone
}

// setMark sets or replaces the mark of a transaction.
func (d *draft) setMark(revision uint64, mark revertMark) {
	if old, ok := d.r.holds.reverts.Set(revision, mark); ok {
		d.m.sum.Sub(old.hash(d.r.id, revision))
	}
	d.m.sum.Add(mark.hash(d.r.id, revision))
}

// plan takes back the changes of the transaction, and its versions that did not become current. It refuses if an entity has
// moved since, unless Rest is set and something else is left to revert.
func (op Revert) plan(r Registry) (*Plan, *Refusal) {
	t, refusal := op.target(r)
	if refusal != nil {
		return nil, refusal
	}
	changes, _ := r.registry.underLatestIDs(t.Changes)
	back, moved := r.registry.planRevert(changes)
	plan := &Plan{Changes: back}
	if t.Allocated != nil {
		plan.Allocated = slices.Clone(back)
		for _, c := range t.notCurrent() {
			c.OldVersion, c.NewVersion, c.Cause = c.NewVersion, c.OldVersion, ""
			plan.Allocated = append(plan.Allocated, c)
		}
	}
	nothingLeft := len(plan.Changes) == 0 && len(plan.Allocated) == 0
	if len(moved) == 0 || (op.Rest && !nothingLeft) {
		return plan.finish(r.registry), nil
	}
	refusal = refuseEntity(CodeVersionConflict, moved[0].EntityID)
	refusal.Findings = moved
	// Actual tells the caller how much a revert with Rest would still cover; see Refusal.Error.
	switch {
	case nothingLeft:
		refusal.Actual = "0"
	case r.state.has(revertCountsEntities):
		refusal.Actual = r.registry.countOthers(&t, back)
	default:
		refusal.Actual = countVersions(plan)
	}
	return nil, refusal
}

// countOthers tells a refused caller how many entities a revert with Rest would cover, or returns "" for none. Those are the
// entities of back, which have not moved since, and those whose versions in t never became current.
func (r *registry) countOthers(t *Transaction, back []Change) string {
	others := make(map[string]bool)
	for _, c := range t.Versions() {
		others[r.latest(c.EntityID)] = true
	}
	for _, c := range t.Changes {
		delete(others, r.latest(c.EntityID))
	}
	if n := len(others) + len(back); n > 0 {
		return strconv.Itoa(n)
	}
	return ""
}

// execute moves the entities back, and keeps the reverted versions taken, or frees them with Reuse.
// A commit says that its versions were published, so Reuse has no effect on it.
//
// The target may itself be a revert. Reverting that restores the original transaction, so each revert in such a chain toggles
// whether the original is undone; see [revertMark].
func (op Revert) execute(d *draft) (Result, *Refusal) {
	plan, refusal := op.plan(d.view())
	if refusal != nil {
		return Result{}, refusal
	}
	d.begin()
	d.needHolds()
	t := intact(d.view().reader().transaction(op.Revision))
	isKept := t.Kind == KindCommit && d.m.has(commitsAreKept)
	frees := op.Reuse && !isKept
	for _, change := range append(t.Changes, t.Reserved...) {
		if frees {
			for _, s := range d.r.familySlots(change.EntityID) { // an earlier revert may have taken it under another id
				d.free(s.change(change.NewVersion))
			}
		} else {
			d.take(change)
		}
	}
	original := cmp.Or(d.r.holds.mark(op.Revision).original, op.Revision) // the target itself, unless it is a revert
	wasUndone := d.r.holds.mark(original).undone
	d.setMark(original, revertMark{last: d.t.Revision, undone: !wasUndone})
	d.setMark(d.t.Revision, revertMark{original: original, final: frees})
	return d.commitPlan(plan), nil
}

// target returns the transaction to revert. It refuses one that is gone or reverted already, or whose kind cannot be undone.
func (op Revert) target(r Registry) (t Transaction, _ *Refusal) {
	switch {
	case op.Revision == 0 || op.Revision > r.registry.revision || r.Skipped(op.Revision):
		return t, refuseRevision(CodeNoRevision, op.Revision)
	case op.Revision < r.registry.oldest:
		return t, refuseRevision(CodeCompacted, op.Revision)
	case r.registry.holds.reverted(op.Revision):
		return t, refuseRevision(CodeReverted, op.Revision)
	}
	t = intact(r.Transaction(op.Revision))
	switch {
	case t.Kind == KindBump, t.Kind == KindBatch, t.Kind == KindCommit:
		return t, nil
	case t.Kind == KindRecord && !r.state.has(recordsCanBeReverted):
		return t, refuseShape([]Problem{{"revision", "is a record, which can be reverted only once all nodes run a newer tesd"}})
	case t.Kind != KindRevert && t.Kind != KindRecord:
		const revertible = "only a bump, a batch, a commit, a record and a revert can be reverted"
		article := "a "
		if t.Kind == KindApply || t.Kind == KindAbandon {
			article = "an "
		}
		return t, refuseShape([]Problem{{"revision", "is " + article + t.Kind.String() + "; " + revertible}})
	case r.registry.holds.mark(op.Revision).final:
		return t, refuseShape([]Problem{{"revision", "is a revert that freed its versions, which is final"}})
	}
	// What remains is a record or a revert. Neither has allocated a version, so neither has one to free.
	if op.Reuse {
		return t, refuseShape([]Problem{{"reuse", "applies only to a bump or a batch, not to a " + t.Kind.String()}})
	}
	return t, nil
}

// maxMoved limits how many entities a refusal names.
const maxMoved = 100

// planRevert returns the changes that undo other changes, and a finding for each entity that has moved since.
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
	// A change can be undone only if the entity is still at the version that it received, and its scheme accepts the old one.
	revertible := back[:0]
	for _, change := range back {
		s := r.slot(change.EntityID)
		_, err := s.scheme.Parse(change.NewVersion)
		if !s.gone && s.version == change.OldVersion && err == nil {
			change.DisplayName, change.Type = s.def.DisplayName, s.def.Type
			revertible = append(revertible, change)
			continue
		}
		reason := "it is at " + s.version + ", not at " + change.OldVersion
		if s.gone {
			reason = "it was deleted"
		} else if err != nil {
			reason = "its scheme has changed: " + err.Error()
		}
		if len(moved) < maxMoved {
			moved = append(moved, Finding{FindingMoved, s.def.ID, reason})
		}
	}
	return revertible, moved
}
