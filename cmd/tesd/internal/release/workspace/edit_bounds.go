package workspace

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/tesd/tesd/internal/version/ranges"
)

// warnOfLowBounds names, in one warning, the requirements of released packages that accept an older sibling than the one
// they are built with. If ui starts to use a feature of core 1.1.0 but keeps ^1.0.0, it fails for users who have core 1.0.0.
// Only the author knows whether that is so, and therefore the range stays.
func (e *editor) warnOfLowBounds() {
	var low []string
	for _, m := range e.members {
		if !e.releases(m) || m.pkg.Private {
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
			strings.Join(slices.Compact(low), ", ")+". Raise a lower bound if the package relies on the newer version")
	}
}

// acceptsOlder reports whether a range, as the edit leaves it, starts below the version that its package is built with.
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
	return d.syntax.StartsBelow(text, built)
}
