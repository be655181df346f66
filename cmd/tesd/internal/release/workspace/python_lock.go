package workspace

import (
	"cmp"
	"path"
	"slices"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/release/manifest"
	"github.com/tesd/tesd/internal/version"
	"github.com/tesd/tesd/internal/version/ranges"
)

// updateLock updates the entries of local projects in uv.lock and poetry.lock. uv writes:
//
//	[[package]]
//	name = "core"
//	version = "1.2.0"
//	source = { editable = "libs/core" }
func (p python) updateLock(e *editor, root string, members []*member) {
	uv, poetry := e.lockFile(root, "uv.lock"), e.lockFile(root, "poetry.lock")
	for _, entry := range slices.Concat(uv.All("package"), poetry.All("package")) {
		source := entry.Get("source")
		dir := cmp.Or(source.Str("editable"), source.Str("virtual"), source.Str("directory"), source.Str("url"))
		m := e.index[memberKey{ecosystem: p, dir: path.Join(root, dir)}]
		if dir == "" || m == nil {
			continue
		}
		e.copyVersion(entry, m)
		e.copySpecifiers(append([]*manifest.Value{entry.Get("metadata", "requires-dist")}, entry.All("metadata", "requires-dev")...), m)
	}
	if m := e.index[memberKey{ecosystem: p, dir: root}]; m != nil {
		settings := uv.Get("manifest")
		e.copySpecifiers(append([]*manifest.Value{settings.Get("constraints"), settings.Get("overrides")}, settings.All("dependency-groups")...), m)
	}
	// These have a hash of the ranges.
	if !e.updatePoetryHash(poetry, e.index[memberKey{ecosystem: p, dir: root}]) {
		e.staleLock(root, "poetry.lock", members)
	}
	e.staleLock(root, "pdm.lock", members)
}

// copySpecifiers updates the ranges of m in lists of uv.lock. uv keeps a range only where the
// requirement has no source.
//
//	requires-dist = [{ name = "core", specifier = ">=1.2,<2" }]
func (e *editor) copySpecifiers(lists []*manifest.Value, m *member) {
	for _, d := range e.movedRanges(m) {
		old := uvSpecifier(d.Range)
		for _, list := range lists {
			for _, v := range list.All() {
				if at := v.Get("specifier"); at != nil && v.Str("name") == m.canonical(d.name) && uvSpecifier(at.Text) == old {
					e.replace(at.Span, uvSpecifier(e.texts[d.at]), d.On)
				}
			}
		}
	}
}

// uvSpecifier returns a range as uv writes it: without spaces, and sorted by version. For example,
// "<2, >=1.2" becomes ">=1.2,<2".
func uvSpecifier(text string) string {
	parts := strings.Split(strings.ReplaceAll(text, " ", ""), ",")
	bound := func(part string) version.Version { return ranges.Python.Parse(strings.Trim(part, "<>=!~.*")) }
	slices.SortStableFunc(parts, func(a, b string) int { return bound(a).Compare(bound(b)) })
	return strings.Join(parts, ",")
}
