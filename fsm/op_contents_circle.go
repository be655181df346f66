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
		return versionName{v.EntityID, v.Version}
	}
	return versionName{s.def.ID, s.parse(v.Version).Key()}
}

// errTooManyPins says that findCircle has given up.
var errTooManyPins = errors.New("lead to too many nested pins to rule out a circle: pin fewer products")

// A circleError says that a version would contain itself through one of its pins.
type circleError struct{ version, pin EntityVersion }

func (e circleError) Error() string {
	return fmt.Sprintf("%s would contain itself through %s: remove that pin, or pin an older version", e.version.name(), e.pin.name())
}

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
					return circleError{f.EntityVersion, first}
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

// mergedPins returns where the pins of an id also lead once it is merged with another family. If
// shop 1.1.0 has contents, a pin of store 1.1.0 then leads to them, as if store 1.1.0 contained
// shop 1.1.0. The versions that the id has itself come first, because only a [Describe] can have
// pinned another one.
func (r *registry) mergedPins(id string, other []string) []filling {
	if r.ledger == nil || slices.Contains(other, id) || !r.ledger.isPinned(id) {
		return nil
	}
	var known, unknown []filling
	for _, otherID := range other {
		for e := range r.ledger.entries(otherID+separator, "") {
			if !r.ledger.hasContents(&e) {
				continue
			}
			f := filling{EntityVersion{id, e.text}, Contents{{otherID, e.text}}}
			switch own := r.findNamed(f.EntityVersion); {
			case !own.exists():
				unknown = append(unknown, f)
			case !r.ledger.hasContents(&own): // otherwise both have the same, see sharedVersion
				known = append(known, f)
			}
		}
	}
	return append(known, unknown...)
}

// checkMergedPins reports a circle that the merges of a request would close. pins are their
// [registry.mergedPins], and families has the new family of each id. A doubt stops no merge,
// because the caller could do nothing to remove it.
func (r *registry) checkMergedPins(report *Report, pins []filling, families map[string][]string) {
	circle, isFound := errors.AsType[circleError](r.findCircle(pins))
	if !isFound {
		return
	}
	report.fail(FindingFormerExists, families[circle.pin.EntityID][0],
		"%s contains %s, so after the merge it would contain itself: "+
			`first remove the pin that leads there, with "tesd record %s %s --contents FILE --replace --reason TEXT"`,
		circle.pin.name(), circle.version.name(), circle.pin.EntityID, circle.pin.Version)
}
