package workspace

import (
	"errors"
	"fmt"
	"path"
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

// markBroken sets [Package.Broken].
func (l *loader) markBroken() {
	for _, f := range l.brokenFiles {
		for _, m := range l.members {
			if m.pkg != nil && m.pkg.Broken == nil && f.governs(m.ecosystem, m.root) {
				m.pkg.Broken = &f
			}
		}
	}
}

// AdviseRepair adds advice to an error that a broken manifest can have caused, such as that a
// package is unknown. If no manifest is broken, it returns err.
func (w *Workspace) AdviseRepair(err error) error {
	if w.broken == nil {
		return err
	}
	return errors.Join(err, fmt.Errorf("%s cannot be parsed, which may be the cause, so repair it first", w.broken.Path))
}
