package workspace

import (
	"errors"
	"fmt"
	"path"
	"slices"
)

// A BrokenFile exists, but cannot be parsed. The packages are loaded as if it were missing, so they
// can have the wrong workspace, group or index.
type BrokenFile struct {
	Path string
	Err  error // starts with the path

	ecosystem ecosystem // that reads the file; nil if it concerns all of them
}

// Concerns reports whether tesd reads the file for the ecosystem with the given name.
func (f BrokenFile) Concerns(ecosystem string) bool {
	return f.ecosystem == nil || f.ecosystem.String() == ecosystem
}

// governs reports whether the file can describe the workspace of an ecosystem at root. A go.mod
// describes only its own module, even if others are nested in it.
func (f BrokenFile) governs(e ecosystem, root string) bool {
	return e != nil && f.Concerns(e.String()) && within(root, path.Dir(f.Path)) && path.Base(f.Path) != "go.mod"
}

// noteBroken records that the current ecosystem cannot parse a file, unless that file is excluded.
func (l *loader) noteBroken(name string, err error) {
	if !l.tree.excludes(name) {
		l.brokenFiles = append(l.brokenFiles, BrokenFile{Path: name, Err: err, ecosystem: l.ecosystem})
	}
}

// reportBroken adds the error of a file to [Workspace.Errors], unless that file is excluded.
func (l *loader) reportBroken(name string, err error) {
	if !l.tree.excludes(name) {
		l.Errors = append(l.Errors, err)
	}
}

// noteListed records that a workspace lists the member in dir, whose manifest has the name base.
func (l *loader) noteListed(dir, base string) { l.listed[path.Join(dir, base)] = true }

// markBroken sets [Package.Broken].
//
// A member with a broken manifest is usually left out. But if tesd.yaml names its folder, it looks
// like a package without a manifest, which would be tagged without an edit or an upload. That is
// right for a template, which no workspace lists.
func (l *loader) markBroken() {
	for _, f := range l.brokenFiles {
		for _, m := range l.members {
			if m.pkg == nil || m.pkg.Broken != nil {
				continue
			}
			isNamed := m.id != "" && m.dir == path.Dir(f.Path)
			if f.governs(m.ecosystem, m.root) || isNamed && l.mayBeListed(f) {
				m.pkg.Broken = &f
			}
		}
	}
}

// mayBeListed reports whether f is the manifest of a member that a workspace lists, or whether the
// file that would list it is broken too.
func (l *loader) mayBeListed(f BrokenFile) bool {
	dir := path.Dir(f.Path)
	isAbove := func(other BrokenFile) bool { return dir != "." && other.governs(f.ecosystem, path.Dir(dir)) }
	return l.listed[f.Path] || slices.ContainsFunc(l.brokenFiles, isAbove)
}

// AdviseRepair adds advice to an error that a broken manifest can have caused, such as that a
// package is unknown. If no manifest is broken, it returns err.
func (w *Workspace) AdviseRepair(err error) error {
	if len(w.broken) == 0 {
		return err
	}
	return errors.Join(err, fmt.Errorf("%s cannot be parsed, which may be the cause, so repair it first", w.broken[0].Path))
}
