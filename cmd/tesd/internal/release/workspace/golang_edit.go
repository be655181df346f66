package workspace

import (
	"cmp"
	"fmt"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/tesd/tesd/internal/text/phrase"
	"github.com/tesd/tesd/internal/version/ranges"
	"golang.org/x/mod/semver"
)

// updateLock updates vendor folders.
func (golang) updateLock(e *editor, _ string, members []*member) {
	for _, m := range members {
		e.updateGoVendor(m)
	}
}

// noteGoRequirements notes the requirements that stay because go.sum would need the checksum of an
// unpublished version, once for each required module. The direct requirements of a module that is
// released have a check of their own.
func (e *editor) noteGoRequirements() {
	positions := make(map[string][]string)
	for _, m := range e.members {
		if m.ecosystem != (golang{}) || m.pkg == nil || m.private {
			continue
		}
		// A local module that requires a new version raises the indirect requirements too.
		hasLocal := slices.ContainsFunc(m.requires, (*Dependency).hasPath)
		for _, d := range m.requires {
			v := e.moved[d.to]
			deservesNote := !e.releases(m)
			if d.Kind == Dev {
				deservesNote = hasLocal
			}
			if wanted := d.name + "@v" + v; deservesNote && d.remote && v != "" {
				positions[wanted] = append(positions[wanted], d.Position())
			}
		}
	}
	for _, wanted := range slices.Sorted(maps.Keys(positions)) {
		const note = `%s: no replace directive makes this requirement local; after the push, run "go get %s"`
		e.result.Notes = append(e.result.Notes, fmt.Sprintf(note, strings.Join(positions[wanted], ", "), phrase.ShellQuote(wanted)))
	}
}

// The list of a module's vendored modules, and the vendor folder of a Go workspace.
const (
	goVendorList = "vendor/modules.txt"
	goWorkVendor = "vendor"
)

// updateGoVendor copies the changed requirements of m to vendor/modules.txt, in lines such as
// "# example.com/core v1.2.0 => ../core". That is enough for a module that is replaced by a
// directory, because its code does not depend on the version.
func (e *editor) updateGoVendor(m *member) {
	moved := e.movedRanges(m)
	if len(moved) == 0 {
		return
	}
	for dir := m.dir; ; dir = path.Dir(dir) {
		switch f, err := e.dir.Read(path.Join(dir, goVendorList)); {
		case err != nil:
		case strings.HasPrefix(f.Text, "## workspace"):
			e.needsCommand(dir, goWorkVendor, "is out of date")
		case dir == m.dir:
			for _, d := range moved {
				if v := search(f, `(?m)^# `+regexp.QuoteMeta(d.name)+` (\S+) => `); v != nil && d.hasPath() {
					e.replace(v.Span, e.texts[d.at], d.On)
				} else {
					e.needsCommand(dir, goVendorList, "is out of date")
				}
			}
		}
		if dir == "." {
			return
		}
	}
}

// fillGoRequirements replaces the placeholders and the low bounds in the public modules that are
// released, because their users ignore replace directives. The go command then wants these versions
// in the local users of those modules too.
func (e *editor) fillGoRequirements() {
	type requirement struct{ from, to *member }
	filled := make(map[requirement]bool)
	for again := true; again; {
		again = false
		for _, m := range e.members {
			isPublished := e.releases(m) && !m.pkg.Private
			for _, d := range m.requires {
				v := cmp.Or(e.versions[d.On.ID], d.On.Released)
				if d.syntax != ranges.Go || v == "" || filled[requirement{m, d.to}] {
					continue
				}
				hasFilled := func(used *Dependency) bool { return used.hasPath() && filled[requirement{used.to, d.to}] }
				isLow := isPublished && d.IsGoPlaceholder() || e.raisedBound(m, d) != d.Range
				canFollow := d.IsGoPlaceholder() || d.linked && semver.Compare(d.Range, "v"+v) < 0
				if isLow || canFollow && slices.ContainsFunc(m.requires, hasFilled) {
					e.setRange(d, "v"+v)
					filled[requirement{m, d.to}] = true
					again = true
				}
			}
		}
	}
}

// IsGoPlaceholder reports whether d requires a local module at a version such as v0.0.0.
func (d *Dependency) IsGoPlaceholder() bool {
	return d.syntax == ranges.Go && d.hasPath() && !d.remote && isPlaceholder(d.Range)
}

// isIdlePlaceholder reports whether a Go module that is not released requires an arbitrary version of a local one, which
// can stay. It could not if the module's other local requirements needed the new version.
func (m *member) isIdlePlaceholder(d *Dependency) bool {
	if d.syntax != ranges.Go || !d.hasPath() || m.pkg != nil {
		return false
	}
	isArbitrary := d.On.Released != "" && d.Range != "v"+d.On.Released && d.Range != "v"+d.On.Version
	needsFurtherModules := func(used *Dependency) bool { return len(used.to.requires) > 0 }
	return isArbitrary && !slices.ContainsFunc(m.requires, needsFurtherModules)
}

// canKeepGoRequirement reports whether a Go module that is not released still builds with its old requirement on a module
// that is. It does not if it also uses another released module that requires the new version.
func (e *editor) canKeepGoRequirement(m *member, d *Dependency) bool {
	if d.syntax != ranges.Go || e.releases(m) {
		return false
	}
	isSame := func(other *Dependency) bool { return other.to == d.to }
	return !slices.ContainsFunc(m.requires, func(used *Dependency) bool {
		return e.versions[used.On.ID] != "" && slices.ContainsFunc(used.to.requires, isSame)
	})
}
