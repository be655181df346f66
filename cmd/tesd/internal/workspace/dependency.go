package workspace

import (
	"cmp"

	"github.com/tesd/tesd/cmd/tesd/internal/manifest"
)

// Kind says when a dependency is needed.
type Kind int

// The kinds of dependencies. Build dependencies are Runtime; indirect ones, constraints and overrides are Dev.
const (
	Runtime Kind = iota
	Dev
	Peer
	Optional
)

// A Dependency is one mention of a package in the manifest of another.
type Dependency struct {
	On    *Package
	Kind  Kind
	Range string // without a protocol such as "workspace:"

	syntax   syntax
	at       manifest.Span   // ends with Range
	copies   []manifest.Span // other places that must have the same text
	field    string          // npm: the object that has it
	key      string          // npm: its name there, which can be an alias
	name     string          // of the target
	dir      string          // of the target, if the manifest gives a path
	linked   bool            // resolves to the member whatever its version, so the range must accept that
	remote   bool            // does not resolve to the member, or not by a range
	implicit bool            // Range is only an operator; publishing appends the current version
	last     *Dependency     // npm: the last mention of the same package, which decides whether the two are tied
	to       *member
}

// Tied reports whether the dependent follows the package. A pin of an older version does not, nor does a dependency
// that comes from a package registry or has no range.
func (d *Dependency) Tied() bool { return !d.remote && cmp.Or(d.last, d).acceptsCurrent() }

// Accepts reports whether the range accepts a version. If the manifests lag behind [Package.Released], it judges the
// range as that release left it.
func (d *Dependency) Accepts(v string) bool {
	text := d.Range
	if d.implicit {
		text += cmp.Or(d.On.Released, d.On.Version)
	} else if current := d.On.current(); current != d.On.Version && !d.includes(text, current) {
		text, _ = d.syntax.move(text, d.spell(d.On.Version), d.spell(current))
	}
	return d.includes(text, v)
}

func (d *Dependency) acceptsCurrent() bool {
	p := d.On
	switch {
	case d.remote:
		return false
	case d.implicit, d.linked && d.syntax == goSyntax:
		return true
	case p.Released != "" && d.includes(d.Range, p.Released):
		return true
	case p.TagsOnly:
		return d.includes(d.Range, p.current())
	}
	return d.includes(d.Range, p.Version)
}

func (d *Dependency) includes(text, v string) bool { return d.syntax.accepts(text, d.spell(v)) }

func (d *Dependency) spell(v string) string {
	if spelled, err := d.to.spell(v); err == nil {
		return spelled
	}
	return v
}
