package fsm

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/tesd/tesd/fsm/internal/canonical"
	"github.com/tesd/tesd/internal/version"
)

// MaxTargets limits the targets of a [Bump] and the versions of a [Record].
const MaxTargets = 10_000

// A Target is one of several entities that a [Bump] names. Its fields are those of a Bump.
type Target struct {
	EntityID string
	Scope    Scope
	Version  string
	Preid    string
	From     string
}

func (t Target) check(c *checker) {
	switch {
	case t.Version == "" && !t.Scope.Valid():
		c.add("scope", "is not major, minor, patch, premajor, preminor, prepatch, prerelease, release or next")
	case t.Version != "" && t.Scope != 0:
		c.add("version", "cannot be combined with a scope")
	case t.Version != "":
		c.version("version", t.Version)
	}
	c.preid(t.Preid, t.Scope.IsPre())
	c.from(t.From)
}

func (t Target) appendJSON(dst []byte) []byte {
	o := canonical.Open(dst)
	o.String("entityId", t.EntityID)
	o.Optional("from", t.From)
	o.Optional("preid", t.Preid)
	if t.Scope != 0 {
		o.String("scope", t.Scope.String())
	}
	o.Optional("version", t.Version)
	return o.Close()
}

// targets returns what the bump names, without the defaults of the request.
func (b *Bump) targets() []Target {
	if b.Targets != nil {
		return *b.Targets
	}
	return []Target{{EntityID: b.EntityID, Scope: b.Scope, Version: b.Version, Preid: b.Preid, From: b.From}}
}

func (b Bump) hasFrom() bool {
	return b.From != "" || slices.ContainsFunc(b.targets(), func(t Target) bool { return t.From != "" })
}

// addTargets adds the targets of a bump to the cascade. It sorts them first, so that their order has no effect.
func (c *cascade) addTargets(b *Bump) *Refusal {
	targets := b.targets()
	order := make([]int, len(targets)) // sort indexes, because errors name a target's position in the request
	for i := range order {
		order[i] = i
	}
	slices.SortStableFunc(order, func(i, j int) int {
		s, t := &targets[i], &targets[j]
		return cmp.Or(cmp.Compare(s.EntityID, t.EntityID), cmp.Compare(s.Version, t.Version), cmp.Compare(s.From, t.From),
			cmp.Compare(s.Scope, t.Scope), cmp.Compare(s.Preid, t.Preid))
	})
	for _, i := range order {
		t, path := targets[i], ""
		if b.Targets != nil {
			path = fmt.Sprintf("targets[%d].", i)
		}
		t.From = cmp.Or(t.From, b.From)
		if t.Scope.IsPre() {
			t.Preid = cmp.Or(t.Preid, b.Preid)
		}
		s := c.r.live(t.EntityID)
		if s == nil {
			return refuseEntity(CodeEntityNotFound, t.EntityID)
		}
		if actual := c.version(s); b.ExpectedVersion != "" && b.ExpectedVersion != actual {
			return refuseConflict(t.EntityID, b.ExpectedVersion, actual)
		}
		if refusal := c.addTarget(c.node(s), t, path); refusal != nil {
			return refusal
		}
	}
	return nil
}

// addTarget marks an entity as named, and either starts a wave at it or notes its exact version. It refuses targets in one
// group that contradict each other. path is the target's place in the request, for errors.
func (c *cascade) addTarget(n *node, t Target, path string) *Refusal {
	s, u := n.slot, n.unit
	contradictsEntity := n.named && n.from != t.From
	contradictsGroup := u.named && u.from.IsZero() != (t.From == "") // either all targets in a group have a From, or none
	if contradictsEntity || contradictsGroup {
		return refuseField(s, path+"from", fmt.Errorf("the targets for %s count from different versions: use one request for each line", u))
	}
	if !n.named {
		c.roots = append(c.roots, n)
	}
	n.named, u.named = true, true
	n.from = t.From
	if t.From != "" {
		if refusal := c.countFrom(u, t.From, path); refusal != nil {
			return refusal
		}
	}
	if t.Version == "" {
		step, err := s.scheme.Adapt(c.step(t.Scope, t.Preid))
		if err != nil && step.Scope == t.Scope { // the scheme has the scope, so it objects to the preid
			return refuseField(s, path+"preid", err)
		} else if err != nil {
			return refuseField(s, path+"scope", err)
		}
		// In SemVer, a From such as 1.4 is accepted only if the entity has had 1.4.0. Otherwise the caller may have meant 1.4.x.
		if s.def.Scheme == "" && isPartial(t.From) && !c.r.allocated(c.level, s, s.parse(t.From)) {
			return refuseField(s, path+"from", fmt.Errorf("%s is ambiguous: write %[1]s.x for the line, or %v", t.From, s.parse(t.From)))
		}
		c.seed(n, step)
		return nil
	}
	exact, err := s.scheme.Parse(t.Version)
	if err == nil && !u.exact.IsZero() && u.exact.Compare(exact) != 0 {
		err = fmt.Errorf("%s cannot get both %v and %v: name one version", u, u.exact, exact)
	}
	if err != nil {
		return refuseField(s, path+"version", err)
	}
	u.exact = exact
	return nil
}

// countFrom sets u.from to the From of a target, which is either a version or a line such as 1.4.x. A line stands for its highest
// release. A group counts from the highest version among its targets.
func (p *planner) countFrom(u *unit, from, path string) *Refusal {
	s := u.members[0]
	base, err := s.scheme.Parse(from)
	if line, ok := version.ParseLine(from); ok {
		if u.lines[from] { // another member of the group has resolved it
			return nil
		}
		low, high := line.Bounds()
		base = p.highestRelease(u, low, high)
		if base.IsZero() {
			return refuseVersion(CodeLineNotFound, s.def.ID, from).
				because("%s has no release in line %s: count from an exact version, or record earlier releases with \"tesd record\"", u, from)
		}
		if u.lines == nil {
			u.lines = make(map[string]bool)
		}
		u.lines[from] = true
		base, err = s.scheme.Parse(base.String()) // it may date from another scheme
	}
	if err != nil {
		return refuseField(s, path+"from", err)
	}
	if base.Compare(u.from) > 0 {
		u.from, u.fromText, u.fromPath = base, from, path+"from"
	}
	return nil
}

// isPartial reports whether text consists of one or two numbers. As a From, 1.4 could mean the version 1.4.0 or the line 1.4.x.
func isPartial(text string) bool {
	return text != "" && strings.Trim(text, "v0123456789.") == "" && strings.Count(text, ".") < 2
}
