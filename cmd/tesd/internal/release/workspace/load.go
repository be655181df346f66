package workspace

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/bmatcuk/doublestar/v4"
	"github.com/tesd/tesd/cmd/tesd/internal/release/manifest"
)

// Load reads the packages below dir. An invalid member does not stop it: see [Workspace.Errors].
func Load(dir string, opts Options) (*Workspace, error) {
	d, err := manifest.Open(dir)
	if err != nil {
		return nil, err
	}
	return LoadDir(d, opts)
}

// LoadDir is like [Load], for a caller that reads other files of the same directory.
func LoadDir(dir *manifest.Dir, opts Options) (*Workspace, error) {
	for _, pattern := range opts.Exclude {
		if !doublestar.ValidatePattern(pattern) {
			return nil, fmt.Errorf("exclude: invalid pattern %q", pattern)
		}
	}
	t, err := readTree(dir, opts.Exclude)
	if err != nil {
		return nil, err
	}
	w := &Workspace{dir: dir, options: opts, tree: t, byID: make(map[string]*Package), patterns: make(map[*manifest.File][]pattern)}
	l := &loader{Workspace: w, wanted: make(map[string]bool), failed: make(map[string]bool)}
	l.Notes, l.Warnings, l.Documents = t.notes, slices.Clone(t.notes), t.documents
	for _, p := range opts.Packages {
		if p.Dir != "" {
			l.wanted[path.Clean(p.Dir)] = true
		}
	}
	if !opts.IgnoreReleasePlease {
		for _, p := range l.parse("release-please-config.json", false).All("packages") {
			l.wanted[path.Clean(p.Key.Text)] = true
		}
	}
	for _, l.ecosystem = range ecosystems() {
		l.covered = make(map[string]bool)
		l.ecosystem.load(l)
	}
	if err := l.configure(); err != nil {
		return nil, errors.Join(append(l.Errors, l.AdviseRepair(err))...)
	}
	l.assemble()
	l.markBroken() // before resolve reads the lock files, which do not count
	l.resolve()
	l.findVirtualRoots()
	l.findPrivateDirs()
	suggestions := append(l.suggestUndeclared(), l.suggestUnread()...)
	l.Notes = slices.Concat(l.Notes, abridge(l.minor), abridge(suggestions))
	return w, nil
}

// A loader collects the members of a checkout.
type loader struct {
	*Workspace
	ecosystem ecosystem                             // the one that is loading
	covered   map[string]bool                       // its packages and workspaces, below which only declared members count
	wanted    map[string]bool                       // directories that the configuration names as packages
	sources   map[string]map[string]*manifest.Value // cache of uvSources
	minor     []string                              // notes about private members, tests and examples
	failed    map[string]bool                       // files that have been reported

	brokenFiles []BrokenFile
}

// note records something that needs no action.
func (l *loader) note(at manifest.Span, format string, args ...any) {
	l.Notes = append(l.Notes, at.Errorf(format, args...).Error())
}

// warn records something that the user should act on.
func (l *loader) warn(at manifest.Span, format string, args ...any) {
	l.note(at, format, args...)
	l.Warnings = append(l.Warnings, l.Notes[len(l.Notes)-1])
}

// warnOfOmission warns that a member is not released, unless it is private, a test or an example.
func (l *loader) warnOfOmission(m *member, format string, args ...any) {
	if m.private || auxiliary(m.dir) {
		l.leaveOut(m, format, args...)
	} else {
		l.warn(m.at, format, args...)
	}
}

// leaveOut notes why a member is not released.
func (l *loader) leaveOut(m *member, format string, args ...any) {
	if m.private || auxiliary(m.dir) {
		l.minor = append(l.minor, m.at.Errorf(format, args...).Error())
	} else {
		l.note(m.at, format, args...)
	}
}

func (l *loader) fail(at manifest.Span, format string, args ...any) {
	l.Errors = append(l.Errors, at.Errorf(format, args...))
}

// parse returns the content of a file, or nil if it is missing or invalid. For a required file that is an error.
func (l *loader) parse(name string, required bool) *manifest.Value {
	f, err := l.dir.Read(name)
	if err != nil {
		err = fmt.Errorf("%s: %w", name, err)
	} else if err = f.Parse(); err == nil {
		return f.Root
	}
	if required || !errors.Is(err, fs.ErrNotExist) {
		l.noteBroken(name, err)
	}
	if required && !l.failed[name] {
		l.failed[name] = true
		l.reportBroken(name, err)
		if f != nil {
			l.broken = cmp.Or(l.broken, f)
		}
	}
	return nil
}

// read returns a file that has no syntax of its own, or nil. It reports why, unless the file is missing.
func (l *loader) read(name string) *manifest.File {
	f, err := l.dir.Read(name)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		l.reportBroken(name, fmt.Errorf("%s: %w", name, err))
	}
	return f
}

// add adds a member of the current ecosystem. The name can be nil.
func (l *loader) add(dir, root string, file *manifest.File, name *manifest.Value) *member {
	m := &member{ecosystem: l.ecosystem, dir: dir, root: root, at: file.Span(0, 0)}
	if name != nil {
		m.name, m.at = name.Text, name.Span
	}
	l.members = append(l.members, m)
	return m
}

// isOutside reports whether a manifest that no workspace declares is unrelated to what the project releases.
func (l *loader) isOutside(dir string) bool {
	if l.wanted[dir] {
		return false
	}
	for above := dir; above != "."; {
		if above = path.Dir(above); l.covered[above] {
			return true
		}
	}
	return auxiliary(dir)
}

// wantsBelow reports whether the settings name a package in a directory or below it.
func (l *loader) wantsBelow(top string) bool {
	for dir := range l.wanted {
		if within(dir, top) {
			return true
		}
	}
	return false
}

// expand returns the directories that have one of the manifests and match a member pattern of the workspace at top.
func (l *loader) expand(top string, pattern *manifest.Value, bases ...string) []string {
	full := path.Join(top, pattern.Text)
	switch {
	case pattern.Kind != manifest.Scalar || !doublestar.ValidatePattern(pattern.Text):
		l.fail(pattern.Span, "invalid member pattern %q", pattern.Text)
		return nil
	case !filepath.IsLocal(full) || path.IsAbs(pattern.Text):
		l.warn(pattern.Span, "%q leaves the root", pattern.Text)
		return nil
	}
	dirs := l.tree.match(top, pattern.Text, bases...)
	for _, link := range l.tree.links {
		if !matches(top, pattern.Text, link) || l.tree.excludes(link) {
			continue
		}
		if dir, _, err := l.dir.Resolve(link); err == nil && l.tree.has(dir, bases...) {
			dirs = append(dirs, dir)
		} else if err != nil && !errors.Is(err, fs.ErrNotExist) {
			l.warn(pattern.Span, "the link %s %v", link, err)
		}
	}
	if len(dirs) == 0 && !isGlob(pattern.Text) && !l.tree.excludes(full) {
		l.note(pattern.Span, "%s has no %s in this repository", full, bases[0])
	}
	return dirs
}

// A memberKey identifies a member by its directory, by its name in a workspace, or by its name among all packages.
type memberKey struct {
	ecosystem       ecosystem
	dir, root, name string
}

// find returns the member that a canonical name means in the workspace at root, or nil.
func (w *Workspace) find(e ecosystem, root, name string) *member {
	return cmp.Or(w.index[memberKey{ecosystem: e, root: root, name: name}], w.index[memberKey{ecosystem: e, name: name}])
}

// resolve finds the member that each requirement refers to, and drops the requirements on anything but packages.
func (l *loader) resolve() {
	l.index = make(map[memberKey]*member)
	for _, m := range l.members {
		name := m.canonical(m.name)
		keys := []memberKey{{ecosystem: m.ecosystem, dir: m.dir}, {ecosystem: m.ecosystem, root: m.root, name: name}}
		if m.pkg != nil {
			keys = append(keys, memberKey{ecosystem: m.ecosystem, name: name})
		}
		for _, key := range keys {
			if l.index[key] == nil || m.pkg != nil {
				l.index[key] = m
			}
		}
	}
	for _, m := range l.members {
		m.declared = append(m.declared, m.requires...)
		m.requires = slices.DeleteFunc(m.requires, func(d *Dependency) bool {
			if d.namesWorkspace {
				d.to = l.index[memberKey{ecosystem: m.ecosystem, root: d.dir, name: m.canonical(d.name)}]
			} else if d.hasPath() {
				d.to = l.index[memberKey{ecosystem: m.ecosystem, dir: d.dir}]
			} else if d.to = l.find(m.ecosystem, m.root, m.canonical(d.name)); d.to != nil && d.to.root != m.root {
				d.remote = d.remote || m.outside || m.locked // m then gets a published version from the other workspace
			}
			return d.to == nil || d.to.pkg == nil
		})
		for _, d := range m.requires {
			if d.On = d.to.pkg; m.pkg != nil && m.pkg != d.On {
				m.pkg.Dependencies = append(m.pkg.Dependencies, d)
			}
		}
	}
	l.resolveNPM()
}

// suggestUndeclared returns notes on what to add to tesd.yaml for the public members that no workspace declares.
func (l *loader) suggestUndeclared() (notes []string) {
	const advice = "%s: %s is not a member of a workspace; to release it, add to tesd.yaml: packages: {%[2]q: {dir: %s}}"
	l.Undeclared = make(map[string]string)
	for _, m := range l.members {
		couldBeReleased := !m.private && m.name != "" && m.version != "" && l.byID[m.name] == nil
		isOnlyExample := auxiliary(m.dir) && len(l.Packages) > 0
		if m.outside && couldBeReleased && !isOnlyExample {
			l.Undeclared[m.dir] = m.name
			notes = append(notes, fmt.Sprintf(advice, m.at.Position(), m.name, m.dir))
		}
	}
	return notes
}

// suggestUnread returns notes on what to add to tesd.yaml for manifests that no ecosystem reads, such as pom.xml.
func (l *loader) suggestUnread() (notes []string) {
	const advice = "%s: to release this version, add to tesd.yaml: packages: {%q: {dir: %s, files: [{path: %s, key: %s}]}}"
	used := make(map[string]bool)
	for _, m := range l.members {
		for _, at := range m.locations {
			used[at.File.Path] = true
		}
	}
	for _, name := range l.tree.foreign {
		dir := path.Dir(name)
		if used[name] || auxiliary(dir) {
			continue
		}
		root := l.parse(name, false)
		if root == nil {
			continue
		}
		for key := range strings.FieldsSeq(versionKey(path.Base(name))) {
			at, err := root.File.Lookup(key)
			if isPlaceholder := strings.Contains(at.Text, "$") || at.Text == "0.0.0"; err != nil || isPlaceholder {
				continue
			}
			id := cmp.Or(root.Str("name"), root.Str("project", "artifactId"), filepath.Base(filepath.Join(l.dir.Path, dir)))
			if p := l.byID[id]; p != nil && p.Dir != dir {
				id += "-" + path.Base(dir)
			}
			l.Unread = append(l.Unread, Unread{id, File{Path: name, Key: key}})
			notes = append(notes, fmt.Sprintf(advice, at.Position(), id, dir, name, key))
			break
		}
	}
	return notes
}

// abridge shortens a long list of notes. Some workspaces have hundreds of test fixtures.
func abridge(notes []string) []string {
	const limit = 12
	if len(notes) <= limit {
		return notes
	}
	return append(notes[:limit/2], fmt.Sprintf("%d more packages are left out for similar reasons", len(notes)-limit/2))
}
