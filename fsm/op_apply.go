package fsm

import (
	"slices"
	"strings"

	"github.com/tesd/tesd/fsm/internal/canonical"
	"github.com/tesd/tesd/fsm/internal/codec"
	"github.com/tesd/tesd/fsm/internal/revisions"
)

// Apply makes a registry match a list of entities. Versions of entities that exist stay, whatever the list says. With
// Prune, entities that are not in the list are deleted.
type Apply struct {
	Entities []Entity
	Prune    bool
}

func (Apply) kind() Kind { return KindApply }

func (op Apply) check(c *checker) { checkEntities(c, op.Entities) }

func (op Apply) encode(e *codec.Encoder) {
	e.Bool(op.Prune)
	encodeEntities(e, op.Entities)
}

func decodeApply(d *codec.Decoder) Op {
	return Apply{
		Prune:    d.Bool(),
		Entities: decodeEntities(d),
	}
}

// appendRequest writes the hash of the entities in their place, because the history would otherwise keep a whole registry.
func (op Apply) appendRequest(dst []byte) []byte {
	o := canonical.Open(dst)
	o.Uint("count", uint64(len(op.Entities)))
	o.Bool("prune", op.Prune)
	o.String("sha256", hashEntities(op.Entities))
	return o.Close()
}

// named returns the entities of the list, and those that the command deletes.
func (op Apply) named(r Registry) (ids []string) {
	listed := make(map[string]bool, len(op.Entities))
	for i := range op.Entities {
		listed[op.Entities[i].ID] = true
	}
	ids = r.namedByWrite(op.Entities...)
	if op.Prune {
		for id, s := range r.registry.slots.Scan {
			if !s.gone && !listed[id] {
				ids = append(ids, id)
			}
		}
	}
	return ids
}

func (op Apply) reach(r *registry) int {
	if op.Prune {
		return len(op.Entities) + r.entities
	}
	return len(op.Entities)
}

func (op Apply) plan(r Registry) (*Plan, *Refusal) {
	plan, refusal := r.registry.planApply(r.state.level, &op)
	if refusal != nil {
		return nil, refusal
	}
	return &Plan{Changes: plan.changes}, nil
}

// applied is what an [Apply] changes.
type applied struct {
	slots   map[string]*slot // the new ones, also of deleted entities
	changes []Change         // in order: parents before children, siblings by id, and then what is deleted
}

// planApply finds out what an [Apply] changes, and checks the registry as it would be afterwards.
func (r *registry) planApply(level featureLevel, op *Apply) (*applied, *Refusal) {
	if len(op.Entities) == 0 {
		return nil, refuseContent("", []Finding{{FindingEmpty, "", "there are no entities to apply"}})
	}
	plan := &applied{slots: make(map[string]*slot)}
	after := make([]Entity, 0, max(r.entities, len(op.Entities)))
	listed := make(map[string]bool, len(op.Entities))
	ids := r.slots.Len()
	for i := range op.Entities {
		e := r.inherit(op.Entities[i])
		old, known := r.slots.Get(e.ID)
		exists := known && !old.gone
		next := newSlot(r.id, &e, revisions.List{})
		switch {
		case exists:
			e.CurrentVersion, next.revs = old.version, old.revs
			next = next.withVersion(r.id, old.version)
		case e.CurrentVersion == "":
			return nil, refuseContent(e.ID, []Finding{{FindingBadVersion, e.ID, "a new entity needs a currentVersion"}})
		case known:
			next.revs = old.revs
			if refusal := r.checkReturn(level, &e, old, true); refusal != nil {
				return nil, refusal
			}
		default:
			ids++
		}
		if !exists || next.digest != old.digest {
			plan.slots[e.ID] = next
		}
		after = append(after, e)
		listed[e.ID] = true
	}
	var deleted []Change
	for id, s := range r.slots.Scan {
		switch {
		case s.gone || listed[id]:
		case op.Prune:
			plan.slots[id] = s.deleted(r.id)
			deleted = append(deleted, s.change(""))
		default:
			after = append(after, s.entity())
		}
	}
	if len(after) > MaxEntities {
		return nil, refuse(CodeTooLarge, "", "100000 entities", "")
	}
	if ids > MaxIDs {
		return nil, refuse(CodeTooLarge, "", "1000000 ids, those of deleted entities among them,", "")
	}
	var report Report
	report.checkStructure(after)
	if !report.Valid() {
		return nil, refuseContent("", report.Errors)
	}
	plan.addChanges(r, after)
	plan.changes = append(plan.changes, deleted...)
	return plan, nil
}

// addChanges lists the entities that have a new slot. It walks the tree that they form afterwards, to get the order of a.changes.
func (a *applied) addChanges(r *registry, after []Entity) {
	slices.SortFunc(after, func(a, b Entity) int { return strings.Compare(b.ID, a.ID) }) // the last first, for the stack
	children := make(map[string][]*Entity)
	for i := range after {
		children[after[i].ParentVersionID] = append(children[after[i].ParentVersionID], &after[i])
	}
	for stack := children[""]; len(stack) > 0; {
		e := stack[len(stack)-1]
		stack = append(stack[:len(stack)-1], children[e.ID]...)
		if a.slots[e.ID] == nil {
			continue
		}
		change := Change{EntityID: e.ID, NewVersion: e.CurrentVersion, DisplayName: e.DisplayName, Type: e.Type}
		if old := r.live(e.ID); old != nil {
			change.OldVersion = old.version
		}
		a.changes = append(a.changes, change)
	}
}

func (op Apply) execute(d *draft) (Result, *Refusal) {
	plan, refusal := d.r.planApply(d.m.level, &op)
	if refusal != nil {
		return Result{}, refusal
	}
	if len(plan.changes) == 0 {
		return Result{Revision: d.r.revision}, nil
	}
	d.begin()
	d.t.Changes = plan.changes
	for _, change := range plan.changes {
		d.set(plan.slots[change.EntityID])
	}
	return d.commit(), nil
}

// PlanApply returns the revision and the changes of [View.Plan].
func (v View) PlanApply(c Command) (revision uint64, changes []Change, _ *Refusal) {
	plan, refusal := v.Plan(c)
	return plan.Revision, plan.Changes, refusal
}
