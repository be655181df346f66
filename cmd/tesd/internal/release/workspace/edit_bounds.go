package workspace

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/tesd/tesd/internal/text/phrase"
	"github.com/tesd/tesd/internal/version"
	"github.com/tesd/tesd/internal/version/ranges"
)

// warnOfLowBounds names, in one warning, the requirements of released packages that accept an older sibling than the one
// they are built with. If ui starts to use a feature of core 1.1.0 but keeps ^1.0.0, it fails for users who have core 1.0.0.
// Only the author knows whether that is so, and therefore the range stays.
func (e *editor) warnOfLowBounds() {
	var low []string
	for _, m := range e.members {
		if !e.releases(m) || !m.pkg.IsDistributed() {
			continue
		}
		for _, d := range m.requires {
			isForUsers := (d.Kind == Runtime || d.Kind == Optional) && !d.build
			if !isForUsers || d.On == m.pkg || d.On.Private {
				continue
			}
			d = cmp.Or(d.catalog, d)
			built := d.to.spellIfValid(cmp.Or(e.versions[d.On.ID], d.On.Released))
			if built != "" && e.acceptsOlder(d, built) {
				low = append(low, fmt.Sprintf("%s allows %s below %s (%s)", m.pkg.ID, d.On.ID, built, d.Position()))
			}
		}
	}
	if low != nil {
		e.result.Warnings = append(e.result.Warnings, "this release accepts older siblings than it is built with: "+
			phrase.List(slices.Compact(low))+". Raise a lower bound if the package relies on the newer version")
	}
}

// acceptsOlder reports whether a range, as the edit leaves it, accepts a release that may lack features of the version
// that its package is built with. A release that only patches separate from that version lacks none.
func (e *editor) acceptsOlder(d *Dependency, built string) bool {
	switch {
	case d.syntax == ranges.Go:
		if e.releases(d.to) { // the requirement moves, or the plan has said that it cannot
			return false
		}
	case d.implicit, d.to.placeholder: // the upload writes the current version
		return false
	case d.linked && d.Range == "": // Cargo and Poetry cannot publish a bare path, so it has no bound to raise
		return false
	case !d.Tied(): // the package is built with a version from the index
		return false
	}
	prefix := strings.TrimSuffix(d.at.Text, d.Range)
	text := strings.TrimPrefix(cmp.Or(e.texts[d.at], d.at.Text), prefix)
	if e.keepsBound(d, text, built) {
		return false
	}
	current := d.On.Parse(built)
	return slices.ContainsFunc(e.opts.Releases[d.On.ID], func(release string) bool {
		older := d.On.Parse(release)
		isPlaceholder := release == "0.0.0" // a cluster creates an entity with it
		lacksFeatures := older.Compare(current) < 0 && older.Final().StepTo(current.Final()) != version.Patch
		return lacksFeatures && !isPlaceholder && d.syntax.Accepts(text, d.to.spellIfValid(release))
	})
}

// keepsBound reports whether a range has a bound that tesd has chosen not to raise, either in this release of both
// packages, or in any. For example, Cargo's "1" keeps its precision. A range such as * has no bound.
func (e *editor) keepsBound(d *Dependency, text, built string) bool {
	if !strings.ContainsAny(text, "0123456789") {
		return false
	}
	raised, _ := d.syntax.Move(text, built, built)
	return e.releases(d.to) || raised == text
}
