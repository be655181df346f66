package workspace

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/tesd/tesd/internal/version/ranges"
	"golang.org/x/mod/semver"
)

// raiseLowBounds makes the released packages require the siblings that they are built with, even if
// those were released earlier. If ui starts to use a feature of core 1.1.0 but kept ^1.0.0, it
// would fail for users who have core 1.0.0. [editor.fillGoRequirements] does this for Go.
func (e *editor) raiseLowBounds() {
	for _, m := range e.members {
		for _, d := range m.requires {
			if d.syntax != ranges.Go && e.texts[d.at] == "" {
				if text := e.raisedBound(m, d); text != d.Range {
					e.setRange(d, text)
				}
			}
		}
	}
}

// raisedBound is like [Dependency.raisedBound], if the edit raises the bounds of m.
func (e *editor) raisedBound(m *member, d *Dependency) string {
	if !e.opts.Raise || e.opts.KeepBounds || e.moved[m] == "" || !m.pkg.IsDistributed() || d.On == m.pkg {
		return d.Range
	}
	return d.raisedBound(d.On.standing(), cmp.Or(e.versions[d.On.ID], d.On.Released))
}

// raisedBound returns the range with its lower bound at built, which is the released version that
// the checkout has. The range stays if users do not install the dependency, if built is a
// pre-release, or if only patches separate it from the bound.
func (d *Dependency) raisedBound(s Standing, built string) string {
	isForUsers := (d.Kind == Runtime || d.Kind == Optional) && !d.build && !d.On.Private
	if !isForUsers || built == "" || d.catalog != nil || !d.movableAt(s) || !d.raisable() {
		return d.Range
	}
	v := d.On.Parse(built)
	if v.IsPrerelease() || d.On.Retracts(built) || !d.startsBelow(fmt.Sprintf("%d.%d.0", v.Part(0), v.Part(1))) {
		return d.Range
	}
	spelled := d.to.spellIfValid(built)
	text, ok := d.syntax.Move(d.Range, spelled, spelled)
	// A manifest can lag behind the releases, and the range must go on resolving to the member.
	keepsMember := d.syntax == ranges.Go || d.includes(text, s.Version)
	if !ok || !keepsMember {
		return d.Range
	}
	return text
}

// startsBelow reports whether the range has a lower bound below v that it can spell more precisely.
// Cargo's "1" cannot, and * has no bound.
func (d *Dependency) startsBelow(v string) bool {
	if d.syntax == ranges.Go {
		return semver.Compare(d.Range, "v"+v) < 0
	}
	atV, _ := d.syntax.Move(d.Range, v, v)
	return strings.ContainsAny(d.Range, "0123456789") && atV != d.Range && !d.syntax.IsAbove(d.Range, v)
}
