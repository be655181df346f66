package workspace

import "slices"

// A declaration is an entry that members take from a file of their workspace, such as a range in a catalog.
type declaration struct {
	file string
	keys []string
}

// SharedFiles returns the files with declarations that packages take over: the dependencies and the package table of a
// Cargo workspace, and the catalogs of pnpm, Yarn and Bun.
func (w *Workspace) SharedFiles() []string {
	var files []string
	for _, p := range w.Packages {
		for _, m := range p.members {
			for _, d := range m.inherits {
				if !slices.Contains(files, d.file) {
					files = append(files, d.file)
				}
			}
		}
	}
	return files
}

// Affected returns the packages that use a declaration which differs between two contents of one of the
// [Workspace.SharedFiles]. An entry that is new affects nobody, because its first user has to change too.
func (w *Workspace) Affected(file string, before, after []byte) []*Package {
	old, now := parseContent(file, before), parseContent(file, after)
	changed := func(d declaration) bool {
		was, is := old.Get(d.keys...), now.Get(d.keys...)
		return d.file == file && was != nil && is != nil && !was.Equal(is)
	}
	var affected []*Package
	for _, p := range w.Packages {
		if slices.ContainsFunc(p.members, func(m *member) bool { return slices.ContainsFunc(m.inherits, changed) }) {
			affected = append(affected, p)
		}
	}
	return affected
}
