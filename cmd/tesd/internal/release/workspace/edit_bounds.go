package workspace

import (
	"cmp"
	"fmt"
	"slices"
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

// ships reports whether users get a new version of m.
func (e *editor) ships(m *member) bool { return e.moved[m] != "" && m.pkg.IsDistributed() }

// raisedBound is like [Dependency.raisedBound], if the edit raises the bounds of m.
func (e *editor) raisedBound(m *member, d *Dependency) string {
	isShipped := e.ships(m) && d.On != m.pkg || slices.ContainsFunc(d.users, e.ships)
	if !e.opts.Raise || e.opts.KeepBounds || !isShipped {
		return d.Range
	}
	if next := e.versions[d.On.ID]; d.IsBare && next != "" && m.pkg.Parse(e.versions[m.pkg.ID]).IsPrerelease() {
		return d.firstBound(next) // only a pre-release may require one
	}
	return d.raisedBound(d.On.standing(), cmp.Or(e.versions[d.On.ID], d.On.Released))
}

// raisedBound returns the range with its lower bound at built, which is the released version that
// the checkout has. The range stays if users do not install the dependency, if built is a
// pre-release, or if only patches separate it from the bound.
func (d *Dependency) raisedBound(s Standing, built string) string {
	v := d.On.Parse(built)
	if built == "" || v.IsPrerelease() || d.On.Retracts(built) {
		return d.Range
	}
	lagsBehind := built == s.Released && v.Compare(d.On.Parse(s.Version)) > 0
	if d.IsBare && !lagsBehind { // otherwise the member would not meet the bound
		return d.firstBound(built)
	}
	if !d.isForUsers() || !d.movableAt(s) || !d.raisable() || !d.startsBelow(fmt.Sprintf("%d.%d.0", v.Part(0), v.Part(1))) {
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

// isForUsers reports whether the users of the dependent get a release of the dependency with it.
func (d *Dependency) isForUsers() bool {
	return (d.Kind == Runtime || d.Kind == Optional || d.users != nil) && !d.build && !d.On.Private
}

// firstBound returns the range for a bare requirement, such as ">=1.2.0", if it gets one.
func (d *Dependency) firstBound(built string) string {
	if !d.isForUsers() || d.remote || d.to.placeholder {
		return d.Range
	}
	public, _, _ := strings.Cut(d.to.spellIfValid(built), "+") // a bound cannot have a local part
	return ">=" + public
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
