package workspace

import (
	"cmp"
	"path"
	"slices"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/release/manifest"
)

const pnpmLock = "pnpm-lock.yaml"

// updatePNPMLocks updates the lock file of the workspace at root, and those of its members if they do not share one.
func (e *editor) updatePNPMLocks(root string, members []*member) {
	dirs := []string{root}
	var settings []*Dependency // overrides and entries of catalogs
	for _, m := range members {
		dirs = append(dirs, m.dir)
		if m.name == "" {
			settings = append(settings, m.requires...)
		}
	}
	for _, dir := range parentsFirst(dirs) {
		lock := e.lockFile(dir, pnpmLock)
		if lock == nil {
			continue
		}
		memberIn := func(rel string) *member { return e.index[memberKey{ecosystem: npm{}, dir: path.Join(dir, rel)}] }
		for _, d := range settings {
			e.updatePNPMSetting(lock, d)
			if d.override != nil && d.override.restricted && e.moved[d.to] != "" { // it may apply to other ranges now
				e.needsCommand(root, pnpmLock, "may be out of date")
			}
		}
		for _, importer := range lock.All("importers") {
			if m := memberIn(importer.Key.Text); m != nil {
				e.updateImporter(importer, m, settings)
			}
		}
		if m := memberIn("."); m != nil { // before version 9, a lock file for one project had no importers
			e.updateImporter(lock, m, settings)
		}
		for _, injected := range lock.All("packages") {
			if rel := injected.Str("resolution", "directory"); rel != "" && memberIn(rel) != nil {
				for _, d := range memberIn(rel).requires {
					e.copyRange(injected.Get(d.field, d.key), d)
				}
			}
		}
	}
}

// updatePNPMSetting updates an override or a catalog entry in pnpm-lock.yaml:
//
//	overrides: {core: 1.2.0}
//	catalogs: {default: {core: {specifier: ^1.2.0, version: 1.2.0}}}
func (e *editor) updatePNPMSetting(lock *manifest.Value, d *Dependency) {
	if d.override != nil {
		e.copyRange(lock.Get("overrides", d.key), cmp.Or(d.catalog, d))
		return
	}
	entry := lock.Get("catalogs", strings.TrimPrefix(d.field, catalogField), d.key)
	e.copyRange(entry.Get("specifier"), d)
	if entry.Str("version") == d.at.Text { // pnpm 12 repeats the range of a member
		e.copyRange(entry.Get("version"), d)
	} else if e.texts[d.at] != "" {
		e.copyVersion(entry, d.to)
	}
}

// updateImporter updates the ranges in an importer, which is the entry of m in pnpm-lock.yaml.
// Where an override applies, pnpm lists the override's range.
//
//	dependencies: {core: {specifier: ^1.2.0, version: link:../core}}
//	specifiers: {core: ^1.2.0} # before version 6 of the format
func (e *editor) updateImporter(importer *manifest.Value, m *member, settings []*Dependency) {
	for _, d := range m.requires {
		source := d
		for _, s := range settings {
			o := s.override
			if o == nil || o.name != d.key || o.restricted {
				continue
			}
			if o.parent == m.name || o.parent == "" && source == d {
				source = s
			}
		}
		e.copyRange(cmp.Or(importerEntry(importer, d).Get("specifier"), importer.Get("specifiers", d.key)), cmp.Or(source.catalog, source))
	}
}

// importerEntry returns how pnpm resolves a requirement of an importer, or nil.
func importerEntry(importer *manifest.Value, d *Dependency) *manifest.Value {
	if d.Kind == Peer { // installed automatically
		return importer.Get("dependencies", d.key)
	}
	return importer.Get(d.field, d.key)
}

// pnpmDownloads reports whether pnpm takes the dependency d of m from the registry although the
// workspace has that package. With this pnpm-lock.yaml, it downloads core, but links icons:
//
//	importers:
//	  libs/ui:
//	    dependencies:
//	      core: {specifier: ^1.2.0, version: 1.2.0}
//	      icons: {specifier: ^1.0.0, version: link:../icons}
func (l *loader) pnpmDownloads(m *member, d *Dependency) bool {
	dir := m.root
	if l.tree.has(m.dir, pnpmLock) {
		dir = m.dir
	} else if !l.tree.has(dir, pnpmLock) {
		return false
	}
	lock := l.parse(path.Join(dir, pnpmLock), true)
	catalog, inCatalog := strings.CutPrefix(d.field, catalogField)
	if !inCatalog {
		entry := importerEntry(lock.Get("importers", relative(dir, m.dir)), d)
		return entry.Str("version") != "" && !isLinked(entry)
	}
	// The entry of a catalog does not show whether it is a link, but the importers that use it do.
	linksEntry := func(field *manifest.Value) bool {
		name, ok := strings.CutPrefix(field.Str(d.key, "specifier"), catalogField)
		return ok && cmp.Or(name, defaultCatalog) == catalog && isLinked(field.Get(d.key))
	}
	return lock.Get("catalogs", catalog, d.key) != nil && !slices.ContainsFunc(lock.All("importers"), func(importer *manifest.Value) bool {
		return slices.ContainsFunc(importer.All(), linksEntry)
	})
}

// isLinked reports whether an entry of an importer resolves to a directory. Its version then looks
// like "link:../core" or "file:libs/core(react@19.0.0)".
func isLinked(entry *manifest.Value) bool {
	resolved, _, _ := strings.Cut(entry.Str("version"), "(") // without its peers
	return strings.Contains(resolved, "link:") || strings.Contains(resolved, "file:")
}
