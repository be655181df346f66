package workspace

import (
	"slices"

	"github.com/tesd/tesd/cmd/tesd/internal/manifest"
)

// A Copy is text that repeats the version of a package where its ecosystem does not look for it.
type Copy struct {
	Of           *Package
	Path         string
	Line, Column int // from 1, and in bytes from 0
	Old, New     string
}

// A copyIndex lists the lines with copies by their file.
type copyIndex map[string][]int

func indexCopies(copies []Copy) copyIndex {
	index := make(copyIndex)
	for _, c := range copies {
		index[c.Path] = append(index[c.Path], c.Line)
	}
	return index
}

func (index copyIndex) raises(m *member, d *Dependency) bool {
	at := d.at
	return (m.pkg == nil || m.private && auxiliary(m.dir)) && at.File != nil && index[at.File.Path] != nil && slices.Contains(index[at.File.Path], at.Line())
}

// moveCopies replaces the copies, except those that are the version of a package or a range, which have their own rules.
func (e *editor) moveCopies(copies []Copy) {
	if copies == nil {
		return
	}
	managed, unreleased := make(map[*manifest.File][]manifest.Span), make(map[manifest.Span][]*member)
	for at := range e.checked {
		managed[at.File] = append(managed[at.File], at)
	}
	for _, m := range e.members {
		for _, d := range m.requires {
			if !d.remote || !d.linked { // "workspace:" outside of a workspace is in a template for publishing
				managed[d.at.File] = append(managed[d.at.File], d.at)
			}
		}
		for _, at := range m.locations {
			if m.pkg != nil {
				managed[at.File] = append(managed[at.File], at.Span)
			} else {
				unreleased[at.Span] = append(unreleased[at.Span], m)
			}
		}
	}
	for _, c := range copies {
		f, err := e.dir.Read(c.Path)
		if err != nil || e.tree.excludes(c.Path) {
			continue
		}
		at, ok := f.Find(c.Line, c.Column, c.Old)
		if !ok || slices.ContainsFunc(managed[f], at.Overlaps) {
			continue
		}
		managed[f] = append(managed[f], at) // of copies that overlap, the first counts
		if e.texts[at] != "" {
			continue
		}
		e.replace(at, c.New, c.Of)
		e.result.Copied = append(e.result.Copied, c.Path)
		for _, m := range unreleased[at] { // such as the private root of a workspace, which lock files list
			e.moved[m], e.follows[m] = c.New, c.Of
		}
	}
	slices.Sort(e.result.Copied)
	e.result.Copied = slices.Compact(e.result.Copied)
}
