package stamp

import (
	"path"
	"slices"
	"strings"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cmd/tesd/internal/lazyregexp"
	"github.com/tesd/tesd/cmd/tesd/internal/release/manifest"
	"github.com/tesd/tesd/cmd/tesd/internal/release/workspace"
)

// bind finds the entity of each package. The evidence is, from the strongest: the name and a file that has the
// version; the name alone, as after a move; a pattern that finds the version, as with an ID chosen by hand.
func bind(w *workspace.Workspace, entities []*entity) map[*workspace.Package]*entity {
	byID, byPath := make(map[string]*entity), indexFiles(entities)
	for _, e := range entities {
		byID[e.ID] = e
	}
	bound, moved := make(map[*workspace.Package]*entity), make(map[*entity]bool)
	link := func(p *workspace.Package, e *entity) { bound[p], e.packages = e, append(e.packages, p) }
	for _, p := range w.Packages {
		for _, e := range []*entity{byID[p.ID], byID[p.Name], byID[p.Ecosystem+"/"+p.Name]} {
			if bound[p] == nil && e != nil && slices.ContainsFunc(e.Files, func(f client.File) bool { return hasVersion(p, f) }) {
				link(p, e)
			}
		}
	}
	for _, p := range w.Packages {
		e := byID[p.ID]
		if bound[p] != nil || e == nil || e.packages != nil {
			continue
		}
		scanned := slices.ContainsFunc(e.Files, func(f client.File) bool { return shapeOf(f, p.Name) != handWritten })
		if len(e.Files) == 0 || len(p.Locations()) == 0 || p.Group != "" || scanned {
			link(p, e)
			moved[e] = true
		}
	}
	for _, p := range w.Packages {
		for _, at := range p.Locations() {
			for _, e := range byPath[at.File.Path] {
				if bound[p] == nil && !moved[e] && (byID[p.ID] == nil || !e.cascaded()) && e.finds(at) {
					link(p, e)
				}
			}
		}
	}
	return bound
}

func indexFiles(entities []*entity) map[string][]*entity {
	byPath := make(map[string][]*entity)
	for _, e := range entities {
		for _, f := range e.Files {
			byPath[path.Clean(f.Path)] = append(byPath[path.Clean(f.Path)], e)
		}
	}
	return byPath
}

// hasVersion reports whether a file is the manifest of a package or has its version.
func hasVersion(p *workspace.Package, f client.File) bool {
	name := path.Clean(f.Path)
	return name == p.Manifest || slices.ContainsFunc(p.Locations(), func(at manifest.Span) bool { return at.File.Path == name })
}

// finds reports whether a pattern of the entity matches exactly this version.
func (e *entity) finds(at manifest.Span) bool {
	return slices.ContainsFunc(e.Files, func(f client.File) bool {
		if path.Clean(f.Path) != at.File.Path || f.From != "" {
			return false
		}
		groups, err := find(at.File, f.Pattern)
		return err == nil && groups[1] == at
	})
}

// A shape says where an element of an entity's files comes from. What a scan wrote describes the checkout as it was, so
// the parsers supersede it. Only earlier releases wrote patterns for ranges.
type shape int

const (
	handWritten shape = iota
	scannedVersion
	scannedRange
)

var (
	scannedGroup    = lazyregexp.New(`\(\[\^.{1,2}\]\+\).{1,2}$|\\S\+\)$`)
	versionKey      = lazyregexp.New(`(?i)^(\(\?m\)\^\s*|\\A.*|\\\[(package|project|workspace\\\.package)\\\].*)?["_]*version["_]*\s*[:=][\w =]*["']?v?\(?$`)
	cargoDependency = lazyregexp.New(`\\\{.*version\s*=|dependencies.*version\s*=`)
)

// shapeOf guesses whether a person or "tesd scan" wrote the pattern of f, which belongs to the
// package with the given name. For the package core and a package.json:
//
//	"version": "([^"]+)"  scannedVersion
//	"core": "\^([^"]+)"   scannedRange
//	"version": "(.*)"     handWritten
func shapeOf(f client.File, name string) shape {
	group := scannedGroup.FindStringIndex(f.Pattern)
	base := path.Base(f.Path)
	switch {
	case f.Replacement != "" || f.Description != "" || group == nil:
		return handWritten
	case strings.HasPrefix(f.Pattern, lineAnchor), base == "versions.yaml":
		return scannedVersion
	case versionKey.MatchString(f.Pattern[:group[0]]) && (workspace.IsManifest(base) || path.Ext(base) == ".py"):
		return scannedVersion
	case base == "go.mod", base == "Cargo.toml" && cargoDependency.MatchString(f.Pattern):
		return scannedRange
	}
	fold := func(text string) string {
		text = strings.ReplaceAll(strings.ToLower(text), `\`, "")
		return strings.ReplaceAll(strings.ReplaceAll(text, "_", "-"), ".", "-")
	}
	before := fold(f.Pattern[:group[0]])
	if i := strings.LastIndex(before, fold(name)); i >= 0 && workspace.IsManifest(base) {
		after := strings.TrimLeft(before[i+len(name):], " ")
		if strings.IndexAny(after, `"=<>~[(`) == 0 || strings.HasPrefix(after, "-version") {
			return scannedRange
		}
	}
	return handWritten
}

// lineAnchor starts a pattern that counts lines.
const lineAnchor = `\A(?:.*\n){`
