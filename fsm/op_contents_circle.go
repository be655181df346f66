package fsm

import (
	"errors"
	"fmt"
	"slices"
)

// maxCirclePins limits how many pins one command follows in search of a circle.
const maxCirclePins = 200_000

// A filling is a version with the contents that a command wants to give it.
type filling struct {
	EntityVersion
	contents Contents
}

// A versionName is the same for all ids of an entity, and for all spellings of its version.
type versionName struct{ id, key string }

func (r *registry) versionName(v EntityVersion) versionName {
	s := r.slot(r.latest(v.EntityID))
	if s == nil { // a [Describe] can pin anything
		return versionName{}
	}
	return versionName{s.def.ID, s.parse(v.Version).Key()}
}

// errTooManyPins says that findCircle has given up.
var errTooManyPins = errors.New("lead to too many nested pins to rule out a circle: pin fewer products")

// findCircle returns an error if one of the versions would contain itself, at any depth. A stored
// circle among other versions is no obstacle, and neither is one that the new contents break.
func (r *registry) findCircle(fillings []filling) error {
	proposed := make(map[versionName]Contents)
	for _, f := range fillings {
		name := r.versionName(f.EntityVersion)
		proposed[name] = append(proposed[name], f.contents...)
	}
	followed := 0
	for _, f := range fillings {
		goal, seen := r.versionName(f.EntityVersion), make(map[versionName]bool)
		for _, first := range f.contents {
			for queue := (Contents{first}); len(queue) > 0; queue = queue[1:] {
				followed++
				name := r.versionName(queue[0])
				switch {
				case name == goal:
					return fmt.Errorf("%s would contain itself through %s: remove that pin, or pin an older version", f.name(), first.name())
				case followed+len(queue) > maxCirclePins:
					return errTooManyPins
				case seen[name]:
					continue
				}
				seen[name] = true
				queue = append(queue, proposed[name]...)
				for _, e := range r.findAll(queue[0].EntityID, queue[0].Version) {
					queue = append(queue, r.ledger.contents(&e)...)
				}
			}
		}
	}
	return nil
}

// checkCircle refuses the contents of a planned bump if they lead to its new version. Only a
// [Describe] can have pinned a version so early, so a doubt does not stop the release.
func (b Bump) checkCircle(r Registry, plan *Plan) *Refusal {
	id := b.product()
	if !r.state.has(circlesAreRefused) || !r.registry.ledger.isPinned(id) {
		return nil
	}
	all := slices.Concat(plan.Changes, plan.Allocated)
	next := all[slices.IndexFunc(all, func(c Change) bool { return c.EntityID == id })].NewVersion
	err := r.registry.findCircle([]filling{{EntityVersion{id, next}, *b.Contents}})
	if err == nil || errors.Is(err, errTooManyPins) {
		return nil
	}
	return refuseField(r.registry.slot(id), "contents", err)
}
