// Package workspace reads the packages of a checkout, and computes the edits that give them new versions.
//
// [Load] lists the manifests once and lets each ecosystem turn them into members. Members that can be released become
// a [Package]; the others only have ranges. [Workspace.Edit] rewrites versions, ranges and lock files in memory, and
// [Write] stores the result. The package knows nothing about tags or the cluster.
package workspace

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"

	"deps.dev/util/pypi"
	"github.com/tesd/tesd/cmd/tesd/internal/release/manifest"
	"github.com/tesd/tesd/internal/version"
	"golang.org/x/mod/modfile"
)

// The names of the ecosystems.
const (
	NPM    = "npm"
	Go     = "go"
	Cargo  = "cargo"
	Python = "python"
)

// An ecosystem is a family of package managers that share a manifest format.
type ecosystem interface {
	String() string

	// load adds the members of the checkout to l.
	load(l *loader)

	// spell returns a version as the ecosystem writes it, or an error if m cannot have it.
	spell(m *member, v string) (string, error)

	// updateLock repeats the edits of e in the lock file of the workspace at root.
	updateLock(e *editor, root string, members []*member)
}

// ecosystems returns all ecosystems. When they have packages with the same name, the first keeps it as its ID.
func ecosystems() []ecosystem { return []ecosystem{npm{}, cargo{}, python{}, golang{}} }

// A Workspace holds all packages of a checkout.
type Workspace struct {
	Packages    []*Package        // sorted by ID
	Skipped     []string          // names of members that cannot be released
	SkippedDirs []string          // their directories
	Notes       []string          // what was left out, and why
	Warnings    []string          // those of the Notes that call for action
	Errors      []error           // invalid members, which are left out
	Undeclared  map[string]string // names of the public manifests outside of workspaces, by directory
	Unread      []Unread          // versions in manifests that no ecosystem reads
	Documents   []string          // the files in Markdown, reStructuredText or plain text

	dir      *manifest.Dir
	options  Options
	tree     *tree
	members  []*member
	index    map[memberKey]*member
	byID     map[string]*Package
	broken   *manifest.File // the first manifest of a member that does not parse
	patterns map[*manifest.File][]pattern
}

// An Unread is a version in a manifest that no ecosystem reads, with the settings that would make it a package.
type Unread struct {
	ID   string
	File File
}

// Package returns the package with the given ID, or nil.
func (w *Workspace) Package(id string) *Package { return w.byID[id] }

// Named returns the package that a name means in its ecosystem, or nil. Python spells a name in many ways.
func (w *Workspace) Named(name string) *Package {
	if p := w.byID[name]; p != nil {
		return p
	}
	if m := w.index[memberKey{ecosystem: npm{}, name: name}]; m != nil {
		return m.pkg
	}
	name = pypi.CanonPackageName(strings.TrimPrefix(name, Python+"/"))
	if m := w.index[memberKey{ecosystem: python{}, name: name}]; m != nil {
		return m.pkg
	}
	return nil
}

// NameInChangesets returns what a changeset calls a package. Changesets only knows the names in
// package.json, whichever IDs the settings give.
func (w *Workspace) NameInChangesets(p *Package) string {
	if p.Ecosystem == NPM && w.Named(p.Name) == p {
		return p.Name
	}
	return p.ID
}

// MemberNames returns the names in all manifests of the checkout, even in those that are not released.
func (w *Workspace) MemberNames() (names []string) {
	for _, m := range w.members {
		names = append(names, m.name)
	}
	return names
}

// MemberDirs returns the directories of all members, even of those that are not released.
func (w *Workspace) MemberDirs() (dirs []string) {
	for _, m := range w.members {
		dirs = append(dirs, m.dir)
	}
	return dirs
}

// IsIgnored reports whether git ignores a file or a directory, so that other clones lack it.
func (w *Workspace) IsIgnored(name string) bool { return w.tree.ignores(name) }

// IsIdleExclusion reports whether a pattern of [Options.Exclude] matches nothing. One that points into an excluded
// directory may match there.
func (w *Workspace) IsIdleExclusion(pattern string) bool {
	isInside := func(dir string) bool { return within(path.Join(".", pattern), dir) }
	return slices.Contains(w.tree.unmatched, pattern) && !slices.ContainsFunc(w.tree.skipped, isInside)
}

// DeclaredName returns the name of the package in the content of a manifest, or "".
func DeclaredName(name string, content []byte) string {
	if path.Base(name) == "go.mod" {
		return modfile.ModulePath(content)
	}
	root := parseContent(name, content)
	if python := cmp.Or(root.Str("project", "name"), root.Str("tool", "poetry", "name")); python != "" {
		return pypi.CanonPackageName(python)
	}
	return cmp.Or(root.Str("name"), root.Str("package", "name"))
}

// parseContent returns nil if the content of a file is invalid.
func parseContent(name string, content []byte) *manifest.Value {
	if f, err := manifest.Decode(name, content); err == nil && f.Parse() == nil {
		return f.Root
	}
	return nil
}

// Root returns the absolute path of the checkout.
func (w *Workspace) Root() string { return w.dir.Path }

// Describes reports whether a file is the manifest of a member, and whether that member is a package.
func (w *Workspace) Describes(name string) (isMember, isPackage bool) {
	for _, e := range ecosystems() {
		if m := w.index[memberKey{ecosystem: e, dir: path.Dir(name)}]; m != nil && m.at.File.Path == name {
			return !m.outside, m.pkg != nil
		}
	}
	return false, false
}

// A Package is a unit of release. Members of different ecosystems with the same name and version are one package.
type Package struct {
	ID        string // Name, unless [Options] renames it or another ecosystem has the name: then "cargo/NAME"
	Name      string
	Ecosystem string // empty if only [Options] describes the package
	Dir       string
	Dirs      []string // Dir, and its directories in other ecosystems
	Manifest  string
	Position  string // of the name, as "file:line"
	Scheme    string // empty for SemVer
	Version   string // without a leading "v"
	TagsOnly  bool   // no file has the version, and Version is only a lower bound
	TagPrefix string // of a Go module: "v" or "DIR/v"
	Private   bool
	Group     string // the same for all packages that share one version

	// Broken, if set, is a file that must be repaired before the package is released.
	Broken *BrokenFile

	// Virtual is set for the root of a uv workspace that has nothing of its own to upload. It gets
	// versions, notes and tags as a public package does.
	Virtual bool

	// Dependencies has an element for each mention of another package.
	Dependencies []*Dependency

	// Released is the last release that the checkout contains. The caller sets it, if it knows.
	Released string

	members []*member
}

// A member is what one manifest describes.
type member struct {
	ecosystem   ecosystem // nil if only [Options] describes it
	name        string
	at          manifest.Span // the name, or else the start of the manifest
	dir         string
	root        string // directory of its workspace
	version     string
	locations   []location
	tagsOnly    bool
	placeholder bool   // its manifest keeps a version that means nothing, so ranges for it stay too
	written     string // the version in its manifest, if that is a placeholder
	tagFilter   string // the settings by which its build backend selects tags, if it reads any
	private     bool
	onlyScripts bool   // Python: nothing says what to build; see [Package.IsHelper]
	unpackaged  bool   // see [pythonProject.isUnpackaged]
	virtual     bool   // see [loader.findVirtualRoots]
	outside     bool   // no part of the project's workspaces, such as an example; only its path dependencies count
	locked      bool   // a lock file pins what it needs from other workspaces to published versions
	skip        string // why it is not released
	unreadable  bool   // it is skipped only because its version cannot be found
	retracted   []*modfile.Retract
	sourceDirs  []string // of a Go module: its packages that have a version.go
	privateDirs []string // see [Artifact.PrivateDirs]
	requires    []*Dependency
	declared    []*Dependency // also those on anything but packages
	inherits    []declaration

	id  string   // from [Options]
	pkg *Package // nil if it is not released
}

// A location is a place in a file that has the version of a member.
type location struct {
	manifest.Span
	foreign bool // in the manifest of another ecosystem, so it has SemVer's spelling
	highest bool // has the highest version of all members that share it
	custom  bool // from [Options]
	field   field
}

// setVersion takes the version of m from a value, if there is one.
func (m *member) setVersion(v *manifest.Value) {
	if v != nil && v.Kind == manifest.Scalar && v.Text != "" && v.Text != "null" {
		m.addLocation(location{Span: v.Span})
	}
}

func (m *member) addLocation(at location) {
	at.Span = trimV(at.Span)
	if m.locations = append(m.locations, at); len(m.locations) == 1 {
		m.version, m.tagsOnly = at.Text, false
	}
}

// trimV returns a version without its leading "v".
func trimV(at manifest.Span) manifest.Span {
	if len(at.Text) > 1 && at.Text[0] == 'v' {
		return at.Slice(1, len(at.Text))
	}
	return at
}

func (m *member) spell(v string) (string, error) {
	if m.ecosystem == nil {
		return v, nil
	}
	return m.ecosystem.spell(m, v)
}

// spellIfValid is like spell, but returns v as it is if m cannot have that version.
func (m *member) spellIfValid(v string) string {
	if spelled, err := m.spell(v); err == nil {
		return spelled
	}
	return v
}

// SpellsAlike reports whether an ecosystem of the package writes two versions in the same way, as
// Python does with 1.1.0-preview.0 and 1.1.0-rc.0.
func (p *Package) SpellsAlike(a, b string) bool {
	return slices.ContainsFunc(p.members, func(m *member) bool { return m.spellIfValid(a) == m.spellIfValid(b) })
}

// CheckVersion returns an error if an ecosystem of the package would reject the version.
func (p *Package) CheckVersion(v string) error {
	if !version.Plausible(v) {
		return fmt.Errorf("%s: %q is not a version", p.ID, v)
	}
	for _, m := range p.members {
		if _, err := m.spell(v); err != nil {
			return m.at.Errorf("%s cannot have version %s: %w", p.ID, v, err)
		}
	}
	return nil
}

// IsScaffolding reports whether a crate or Go module seems to exist only for tests, benchmarks or documentation.
func (p *Package) IsScaffolding() bool {
	switch p.Ecosystem {
	case Cargo:
		return p.Private && (p.Version == "0.0.0" || auxiliary(p.Dir))
	case Go:
		return p.TagsOnly && (p.Private || strings.Contains("/"+p.Dir+"/", "/internal/"))
	}
	return false
}

// IsHelper reports whether a package is a Python project below the root that shows no sign of being
// meant for a build, such as a folder of scripts in which somebody has run "uv init".
func (p *Package) IsHelper() bool {
	return p.Dir != "." && !slices.ContainsFunc(p.members, func(m *member) bool { return !m.onlyScripts })
}

// HasRetractions reports whether a Go module has withdrawn versions.
func (p *Package) HasRetractions() bool {
	return slices.ContainsFunc(p.members, func(m *member) bool { return m.retracted != nil })
}

// InAuxiliaryDir reports whether a package is in a directory for tests, examples, documentation or build tools.
func (p *Package) InAuxiliaryDir() bool {
	top, _, _ := strings.Cut(p.Dir, "/")
	return auxiliary(p.Dir) || slices.Contains([]string{"tools", "scripts", "ci", "documentation", "website", "site", "www"}, strings.TrimPrefix(top, "_"))
}

// LooksAuxiliary is like [Package.InAuxiliaryDir], but also goes by a part of the name, as in "systest" or "db-bench".
func (p *Package) LooksAuxiliary() bool {
	words := []string{"test", "bench", "fuzz", "example", "sample", "playground", "demo", "docs", "xtask", "tooling"}
	isInName := func(word string) bool { return strings.Contains(path.Base(p.Dir), word) }
	return p.InAuxiliaryDir() || slices.ContainsFunc(words, isInName)
}

// Locations returns where the ecosystems of the package store its version.
func (p *Package) Locations() (spans []manifest.Span) {
	for _, m := range p.members {
		for _, at := range m.locations {
			if !at.custom && !at.highest && at.field == wholeVersion {
				spans = append(spans, at.Span)
			}
		}
	}
	return spans
}

// Declaration returns the first place that has the version, even one from [Options]. If that place splits the version
// into numbers, there is a span for each.
func (p *Package) Declaration() (spans []manifest.Span) {
	if whole := p.Locations(); whole != nil {
		return whole[:1]
	}
	for _, at := range p.members[0].locations {
		if at.field == wholeVersion && spans == nil {
			return []manifest.Span{at.Span}
		}
		if at.field != wholeVersion && (spans == nil || at.File == spans[0].File) {
			spans = append(spans, at.Span)
		}
	}
	return spans
}

// Parse is like [Package.ParseDeclared] with the scheme of the package. It returns the zero Version
// if the text is invalid.
func (p *Package) Parse(text string) version.Version {
	v, _ := p.ParseDeclared(p.scheme(), text)
	return v
}

// ParseListed is like [Package.Parse], for a version as an index spells it.
func (p *Package) ParseListed(text string) version.Version {
	if v := p.Parse(text); !v.IsZero() {
		return v
	}
	return p.Parse(unspellPython(p.scheme(), text))
}

func (p *Package) scheme() version.Scheme {
	scheme, _ := version.ParseScheme(p.Scheme) // Load has checked it
	return scheme
}

// IsInitial reports whether new packages usually start with this version, so that sharing it means nothing.
func IsInitial(v string) bool { return v == "0.0.0" || v == "0.0.1" || v == "0.1.0" || v == "1.0.0" }
