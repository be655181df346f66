package fsm_test

import (
	"cmp"
	"slices"
	"strings"

	"github.com/tesd/tesd/fsm"
)

// The model treats all ids of an entity as one. Its generator never links two entities that both have a past, so no version is in the
// ledger twice. TestLinkedEntities covers those.

func formerOf(e fsm.Entity) string { return *cmp.Or(e.Formerly, new("")) }

// latest returns the id that an entity has now.
func (r *modelRegistry) latest(id string) string { return cmp.Or(r.renamed[id], id) }

func (r *modelRegistry) same(a, b string) bool { return r.latest(a) == r.latest(b) }

// renames reports whether a request gives an entity another id.
func (r *modelRegistry) renames(e fsm.Entity) bool {
	return formerOf(e) != "" && r.latest(formerOf(e)) != e.ID
}

// stored returns the entity that a request for e stores.
func (r *modelRegistry) stored(e fsm.Entity) fsm.Entity {
	old := r.entities[e.ID]
	if r.renames(e) {
		old = r.last(r.latest(formerOf(e)))
		old.Group = r.entities[old.ID].Group // a deleted entity has left its group
		e.CurrentVersion = old.CurrentVersion
	}
	e.Formerly = cmp.Or(e.Formerly, r.last(e.ID).Formerly)
	return inherit(e, old)
}

// continues reports whether a put edits an entity, or gives a deleted one a new id. r may be nil.
func (r *modelRegistry) continues(e fsm.Entity) bool {
	if r == nil {
		return false
	}
	_, exists := r.entities[e.ID]
	return exists || r.renames(e) && r.last(r.latest(formerOf(e))).ID != ""
}

// usesFormerID reports whether a request takes a former id without renaming the entity back.
func (r *modelRegistry) usesFormerID(e fsm.Entity) bool {
	return r.latest(e.ID) != e.ID && r.latest(e.ID) != formerOf(e)
}

// link makes the id of a stored entity the latest, and gives its scheme to the former ones.
func (r *modelRegistry) link(e fsm.Entity) {
	if old := r.latest(formerOf(e)); r.renames(e) {
		for id, latest := range r.renamed {
			if latest == old {
				r.renamed[id] = e.ID
			}
		}
		r.renamed[old] = e.ID
		if owner, ok := r.owners[old]; ok {
			r.owners[e.ID] = owner
		}
		r.changed[e.ID] = r.changed[old]
	}
	for id, grave := range r.graves {
		if id != e.ID && r.same(id, e.ID) {
			grave.Scheme = e.Scheme
			r.graves[id] = grave
		}
	}
}

// ids returns all ids of an entity.
func (r *modelRegistry) ids(id string) []string {
	ids := []string{r.latest(id)}
	for former := range r.renamed {
		if r.same(former, id) {
			ids = append(ids, former)
		}
	}
	return ids
}

// rename gives an entity another of its three possible ids, mostly in the way of "tesd rename".
func (g releaseDice) rename() fsm.Op {
	d, old := g.dice, g.existing().ID
	first := strings.ToLower(strings.TrimSuffix(old, "2"))
	id := pick(d, slices.DeleteFunc([]string{first, strings.ToUpper(first), first + "2"}, func(id string) bool { return id == old })...)
	op := fsm.Apply{Delete: []string{old}}
	for e := range g.r.Entities("") {
		before := modelJSON(e)
		if e.ID == old {
			e.ID, e.Formerly, e.CurrentVersion = id, &old, pick(d, "", "9.9.9")
			e.Scheme, e.Group, e.Labels = pick(d, "", "", e.Scheme, d.scheme()), nil, nil
		}
		if e.ParentVersionID == old {
			e.ParentVersionID = id
		}
		e.DependsOn = slices.Clone(e.DependsOn)
		for i := range e.DependsOn {
			if e.DependsOn[i].ID == old {
				e.DependsOn[i].ID = id
			}
		}
		if modelJSON(e) != before {
			op.Entities = append(op.Entities, e)
		}
	}
	if d.rarely(10) {
		op.Delete = nil
	}
	return op
}

// anyID returns one of the ids that an entity has had, mostly the latest.
func (g releaseDice) anyID(id string) string {
	family := g.r.Family(id)
	return pick(g.dice, family[0], pick(g.dice, family...))
}
