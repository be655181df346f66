package fsm

import (
	"iter"
	"strings"
)

// MaxDependencies is how many dependencies an entity can have.
const MaxDependencies = 1_000

// Dependency gives an entity a patch bump whenever another entity takes a large enough step.
type Dependency struct {
	ID   string `json:"id" doc:"The id of the other entity."`
	From string `json:"from" default:"patch" doc:"The smallest step of the other entity that counts: patch, minor or major."`
}

// from returns From as a scope. It cannot fail, because checkStep has accepted From before the entity was stored.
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
			one.add("id", "is duplicated")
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

// dependent is an entity that depends on another one.
type dependent struct {
	def  *Entity // shared with the entity's slot
	from Scope   // the smallest step that bumps it
}

// dependentsOf iterates over the entities that depend on another one, in order.
func (r *registry) dependentsOf(id string) iter.Seq[dependent] {
	return func(yield func(dependent) bool) {
		prefix := childKey(id, "")
		r.dependents.Ascend(prefix, func(key string, f dependent) bool { return strings.HasPrefix(key, prefix) && yield(f) })
	}
}

// setDependent adds an entity to the index of dependents, or removes it.
func (r *registry) setDependent(def *Entity, add bool) {
	for _, d := range def.DependsOn {
		if key := childKey(d.ID, def.ID); add {
			r.dependents.Set(key, dependent{def: def, from: d.from()})
		} else {
			r.dependents.Delete(key)
		}
	}
}
