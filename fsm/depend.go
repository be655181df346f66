package fsm

import (
	"iter"
	"slices"
	"strings"
)

// MaxDependencies is how many dependencies an entity can have.
const MaxDependencies = 1_000

// Dependency makes an entity follow another one: when that moves far enough, this one moves by a patch.
type Dependency struct {
	ID   string `json:"id" doc:"The id of the other entity."`
	From string `json:"from" default:"patch" doc:"The smallest step of the other entity that counts: patch, minor or major."`
}

// from returns From as a scope. It has been checked.
func (d Dependency) from() Scope {
	scope, _ := ParseScope(d.From)
	return scope
}

func checkDependencies(c *checker, all []Dependency) {
	if len(all) > MaxDependencies {
		c.add("dependsOn", "has %d dependencies, the limit is %d", len(all), MaxDependencies)
		return
	}
	seen := make(map[string]bool, len(all))
	for i, d := range all {
		one := checker{}
		one.err("id", CheckEntityID(d.ID))
		if seen[d.ID] {
			one.add("id", "stands twice")
		}
		seen[d.ID] = true
		checkStep(&one, d.From)
		c.element("dependsOn", i, one.problems)
	}
}

func checkStep(c *checker, from string) {
	if from != "patch" && from != "minor" && from != "major" {
		c.add("from", "is not patch, minor or major")
	}
}

// dependent is an entity that follows another one.
type dependent struct {
	def  *Entity // of its slot
	from Scope   // the smallest step that it follows
}

// dependentsOf iterates over the entities that follow another one, in order.
func (r *registry) dependentsOf(id string) iter.Seq[dependent] {
	return func(yield func(dependent) bool) {
		prefix := childKey(id, "")
		r.dependents.Ascend(prefix, func(key string, f dependent) bool { return strings.HasPrefix(key, prefix) && yield(f) })
	}
}

// setDependent adds an entity to the followers of what it depends on, or removes it there.
func (r *registry) setDependent(def *Entity, follows bool) {
	for _, d := range def.DependsOn {
		if key := childKey(d.ID, def.ID); follows {
			r.dependents.Set(key, dependent{def, d.from()})
		} else {
			r.dependents.Delete(key)
		}
	}
}

// reached is an entity that a cascade with dependencies has come to.
type reached struct {
	slot   *slot
	offers [2]offer // by the scope of the request, and by a patch, as a dependent
	next   string   // its new version, once it is decided

	cause   *reached // the first decided entity that gave it its scope
	brought *reached // the last entity of which it is the cause
	before  *reached // the one before that, with the same cause
}

// offer is a scope that reaches an entity.
type offer struct {
	steps int // from the named entity; 0 for no offer
	cause *reached
}

// follow raises an entity with everything that follows it. A parent hands its own scope to its linked children, and
// dependents move by a patch. Each entity moves once, by the highest scope that reaches it. They are decided in this
// order: the highest scope first, then the fewest steps from the named entity, then by id.
func (p *planner) follow(top *slot, b *Bump) *Refusal {
	first := &reached{slot: top}
	all := map[*Entity]*reached{top.def: first}
	waves := [2][][]*reached{{{first}}} // who is to be decided, by the kind of offer and its steps
	reach := func(def *Entity, kind, steps int, cause *reached) {
		at := all[def]
		if at == nil {
			at = &reached{slot: p.r.live(def.ID)}
			all[def] = at
		}
		o := &at.offers[kind]
		if at.next != "" || o.steps != 0 && o.steps <= steps {
			return
		}
		if o.steps = steps; o.cause == nil {
			o.cause = cause
		}
		for len(waves[kind]) <= steps {
			waves[kind] = append(waves[kind], nil)
		}
		waves[kind][steps] = append(waves[kind][steps], at)
	}
	dependent := 1 // the kind of offer that a dependent gets
	if b.Scope == Patch {
		dependent = 0
	}
	for kind, request := range []Bump{{Scope: b.Scope, Preid: b.Preid}, {Scope: Patch}} {
		for steps := 0; steps < len(waves[kind]); steps++ {
			slices.SortFunc(waves[kind][steps], compareReached)
			for _, at := range waves[kind][steps] {
				if at.next != "" {
					continue
				}
				id, cause := at.slot.def.ID, at.offers[kind].cause
				old, next, refusal := p.raise(at.slot, &request, at == first)
				if refusal != nil && (at == first || refusal.Code != CodeNotPrerelease) {
					return refusal
				}
				if refusal == nil {
					if at.next, at.cause = next.String(), cause; cause != nil {
						at.before, cause.brought = cause.brought, at
					}
					cause = at
					step := old.StepTo(next)
					for f := range p.r.dependentsOf(id) {
						if step <= f.from && (next.Pre == "" || isPre(p.version(p.r.live(f.def.ID)))) {
							reach(f.def, dependent, steps+1, at)
						}
					}
				} // else a release leaves out a final version, but goes on below it, and a dependency may still raise it
				for child := range childrenOf(p.r.linked, id) {
					reach(p.r.live(child).def, kind, steps+1, cause)
				}
			}
		}
	}
	p.Changes, p.Entities = slices.Grow(p.Changes, len(all)), slices.Grow(p.Entities, len(all))
	return p.addTree(first)
}

func compareReached(a, b *reached) int { return strings.Compare(a.slot.def.ID, b.slot.def.ID) }

// addTree adds an entity and all that it brought along to the plan: depth first, and siblings by id.
func (p *planner) addTree(first *reached) *Refusal {
	for stack := []*reached{first}; len(stack) > 0; {
		top := len(stack) - 1
		at := stack[top]
		if refusal := p.add(at.slot, p.version(at.slot), at.next); refusal != nil {
			return refusal
		}
		if at.cause != nil {
			p.Changes[len(p.Changes)-1].Cause = at.cause.slot.def.ID
			p.weight += len(at.cause.slot.def.ID)
		}
		stack = stack[:top]
		for next := at.brought; next != nil; next = next.before {
			stack = append(stack, next)
		}
		slices.SortFunc(stack[top:], func(a, b *reached) int { return compareReached(b, a) })
	}
	return nil
}

func isPre(version string) bool {
	v, _ := ParseVersion(version) // versions in the state can be parsed
	return v.Pre != ""
}
