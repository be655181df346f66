package scan

import (
	"slices"
	"strings"

	"deps.dev/util/pypi"
	"deps.dev/util/semver"
	"github.com/tesd/tesd/fsm"
)

// key returns the name of a package for comparisons. Packages of different ecosystems do not need each other.
func key(system semver.System, name string) string {
	if system == semver.PyPI {
		name = pypi.CanonPackageName(name)
	}
	return system.String() + " " + name
}

// follow adds what a package needs to its entity, and the places of the ranges to the entities that it needs.
func (s *scanner) follow(p *pkg, entities map[*pkg]*fsm.Entity, byName map[string]*pkg) {
	steps := make(map[*pkg]fsm.Scope) // the smallest one that leaves a range; 0 for none
	tied := make(map[*pkg]bool)       // the last range of a package decides whether the two have to do with each other
	for _, n := range p.needs {
		other := byName[key(p.system, n.name)]
		if other == nil || other.id == p.id {
			continue
		}
		r := s.rangeOf(other, n)
		if r == nil {
			tied[other] = false
			continue
		}
		current, _ := fsm.ParseVersion(other.version) // it has been checked
		step := r.smallestStep(current)
		if p.system == semver.Go && n.text == "v"+other.version { // a module gets the version that it requires, and no newer one
			step = fsm.Patch
		}
		if tied[other] = r.includes(current); tied[other] {
			s.addRange(entities[other], n, current, step)
		} else {
			s.note(n.at.in, n.at.start, "%s is at %s, and not in %s, so %s does not follow it", other.id, other.version, n.text, p.id)
		}
		if !n.dev && step > steps[other] { // a smaller step has a higher number
			steps[other] = step
		}
	}
	e := entities[p]
	for other, step := range steps {
		if !tied[other] {
			continue
		}
		next := fsm.Dependency{ID: other.id, From: step.String()}
		if i := slices.IndexFunc(e.DependsOn, func(d fsm.Dependency) bool { return d.ID == other.id }); i < 0 {
			e.DependsOn = append(e.DependsOn, next)
		} else if known, _ := fsm.ParseScope(e.DependsOn[i].From); step > known { // in another ecosystem
			e.DependsOn[i] = next
		}
	}
	sortByID(e.DependsOn)
}

func sortByID(all []fsm.Dependency) {
	slices.SortFunc(all, func(a, b fsm.Dependency) int { return strings.Compare(a.ID, b.ID) })
}

// versions is a range of versions.
type versions struct {
	system semver.System
	*semver.Constraint
}

// rangeOf returns the range in which a package needs another one, or nil if that is no range of versions.
func (s *scanner) rangeOf(other *pkg, n need) *versions {
	text, local := strings.CutPrefix(n.text, "workspace:")
	if local && (text == "*" || text == "^" || text == "~") { // it is published with the current version
		text = strings.TrimPrefix(text, "*") + other.version
	}
	c, err := other.system.ParseConstraint(text)
	if err != nil {
		s.note(n.at.in, n.at.start, "%q is no range of versions, so nothing follows %s here", n.text, other.id)
		return nil
	}
	if set := c.Set(); set.Empty() {
		s.fail(n.at.in, n.at.start, "no version satisfies the range %q of %s", n.text, other.id)
		return nil
	}
	return &versions{other.system, c}
}

func (r *versions) includes(v fsm.Version) bool {
	if r.system == semver.Go {
		return r.Match("v" + v.String())
	}
	return r.Match(v.String())
}

// smallestStep returns the smallest step from a version that leaves the range; 0 if none does.
func (r *versions) smallestStep(from fsm.Version) fsm.Scope {
	for _, step := range []fsm.Scope{fsm.Patch, fsm.Minor, fsm.Major} {
		if next, err := from.Bump(step); err == nil && !r.includes(next) {
			return step
		}
	}
	return 0
}

// addRange adds the version in a range to the files of the entity whose version it is. The range changes when a version
// leaves it. A pre-release changes each time, because nobody wants it in the range of a final version.
func (s *scanner) addRange(e *fsm.Entity, n need, current fsm.Version, step fsm.Scope) {
	text := strings.TrimPrefix(n.text, "workspace:")
	if text == "*" || text == "^" || text == "~" {
		return
	}
	text = strings.TrimLeft(text, "^~=>v ")
	v, err := fsm.ParseVersion(text)
	if err == nil && v == current && v.Pre != "" {
		step = fsm.Patch
	}
	switch {
	case step == 0:
	case err != nil:
		next, _ := current.Bump(step) // which left the range before
		s.note(n.at.in, n.at.start, "tesd cannot change the range %q: do it yourself before %s gets to %s", n.text, e.ID, next)
	default:
		at := *n.at
		at.start = at.end - len(text)
		from := ""
		if step != fsm.Patch {
			from = step.String()
		}
		s.addFile(e, &at, from)
	}
}
