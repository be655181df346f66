package workspace

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/release/manifest"
	"github.com/tesd/tesd/internal/version/ranges"
	"golang.org/x/mod/modfile"
	"golang.org/x/mod/module"
	"golang.org/x/mod/semver"
)

// golang reads go.mod. The version of a module is in its tags, and sometimes in versions.yaml, the file of
// OpenTelemetry's multimod.
type golang struct{}

func (golang) String() string { return Go }

// spell returns v if the module can have that version. For example, 2.0.0 needs a path with /v2.
func (golang) spell(m *member, v string) (string, error) {
	tag := "v" + v
	if semver.Canonical(tag) != tag {
		return "", errors.New("a Go module needs a strict SemVer version without build metadata")
	}
	if prefix, major, _ := module.SplitPathVersion(m.name); module.CheckPathMajor(tag, major) != nil {
		if semver.Compare(semver.Major(tag), "v2") >= 0 {
			separator := cmp.Or(major, "/")[:1] // a dot in gopkg.in/yaml.v2
			prefix += separator + semver.Major(tag)
		}
		return "", fmt.Errorf("this major version needs the module path %s", prefix)
	}
	return v, nil
}

// GoTagPrefix returns what precedes the version in the tags of a module, given its directory in the
// repository. For example.com/repo/api/v2 in api or in api/v2, it returns "api/v".
func GoTagPrefix(name, dir string) string {
	if _, major, _ := module.SplitPathVersion(name); major == "/"+path.Base(dir) { // tags omit a major subdirectory
		dir = path.Dir(dir)
	}
	return path.Join(dir, "v")
}

func (g golang) load(l *loader) {
	first := len(l.members)
	cache := make(map[string][]goReplace)
	for _, dir := range l.tree.dirs["go.mod"] {
		g.add(l, dir, goWorkReplaces(l, dir, cache))
	}
	byName, byDir := make(map[string]*member), make(map[string]*member)
	for _, m := range l.members[first:] {
		byDir[m.dir] = m
		if !m.outside {
			byName[m.name] = m
		}
	}
	for _, dir := range l.tree.dirs["version.go"] {
		top := dir
		for top != "." && !l.tree.has(top, "go.mod") {
			top = path.Dir(top)
		}
		if m := byDir[top]; m != nil && !auxiliary(relative(top, dir)) {
			m.sourceDirs = append(m.sourceDirs, dir)
		}
	}
	guessGoVersions(l.members[first:], byName)
	if len(byName) > 0 {
		g.loadModuleSets(l, byName)
	}
}

// guessGoVersions gives each module the highest version that another one requires. Only the tags would know better.
func guessGoVersions(modules []*member, byName map[string]*member) {
	for _, m := range modules {
		for _, d := range m.requires {
			to := byName[d.name]
			if to == nil || m.outside || module.IsPseudoVersion(d.Range) || semver.Compare(d.Range, "v"+to.version) <= 0 {
				continue
			}
			if v, err := to.spell(d.Range[1:]); err == nil && !Retracts(to.retracted, v) {
				to.version = v
			}
		}
	}
}

// add adds the module in dir. shared has the replace directives of its go.work.
func (g golang) add(l *loader, dir string, shared []goReplace) {
	name := path.Join(dir, "go.mod")
	isHidden := !l.wanted[dir] && dir != "." && slices.ContainsFunc(strings.Split(dir, "/"), goCommandSkips)
	mustParse := !isHidden && !auxiliary(dir)
	f, err := l.dir.Read(name)
	if err != nil {
		l.parse(name, mustParse) // reports it
		return
	}
	mod, err := modfile.Parse(name, []byte(f.Text), nil)
	if err != nil {
		l.noteBroken(name, err)
	}
	if err != nil && mustParse {
		l.reportBroken(name, err)
		l.broken = cmp.Or(l.broken, f)
	}
	if err != nil || mod.Module == nil { // an empty go.mod only cuts a directory out of the module around it
		return
	}
	m := l.add(dir, dir, f, nil)
	m.name, m.at = mod.Module.Mod.Path, f.Span(mod.Module.Syntax.Start.Byte, mod.Module.Syntax.End.Byte)
	prefix, major, _ := module.SplitPathVersion(m.name)
	isImportable := strings.HasSuffix(prefix, "/"+dir)
	isFixture := auxiliary(dir) && !l.wanted[dir] && !isImportable
	m.version, m.tagsOnly = cmp.Or(module.PathMajorPrefix(major), "v0")[1:]+".0.0", true
	m.outside = isHidden || isFixture
	m.private = auxiliary(dir)
	m.retracted = mod.Retract
	g.require(l, m, mod.Require, append(goReplaces(f, dir, mod.Replace), shared...))
}

// goCommandSkips reports whether the go command ignores a directory with this name.
func goCommandSkips(name string) bool {
	return name == "vendor" || name == "testdata" || name[0] == '_' || name[0] == '.'
}

// require adds the requirements of a module. Of two directives that replace the same thing, the
// later one counts.
//
//	require example.com/core v1.2.0
//	replace example.com/core => ../core        // for any version
//	replace example.com/core v1.2.0 => ../core // takes precedence, and repeats the version
func (golang) require(l *loader, m *member, requirements []*modfile.Require, directives []goReplace) {
	replaces := make(map[module.Version]goReplace)
	for _, r := range directives {
		replaces[r.old] = r
	}
	var downloaded map[module.Version]bool
	if !l.options.MoveGoRequirements {
		downloaded = goChecksums(l, m.dir)
	}
	for _, r := range requirements {
		d := &Dependency{syntax: ranges.Go, name: r.Mod.Path, Range: r.Mod.Version}
		d.at = goVersion(m.at.File, r.Syntax, r.Mod)
		if r.Indirect {
			d.Kind = Dev
		}
		replace, namesVersion := replaces[r.Mod]
		if namesVersion {
			d.copies = []manifest.Span{replace.at}
		} else {
			replace = replaces[module.Version{Path: d.name}]
		}
		d.dir = replace.dir
		d.linked = d.hasPath() && !isPlaceholder(d.Range)
		// A module that is downloaded cannot require a version before that is pushed.
		isDownloaded := !d.hasPath() && (replace.old.Path != "" || downloaded[r.Mod])
		d.remote = isDownloaded || d.at.Text == ""
		m.requires = append(m.requires, d)
	}
}

// goWorkReplaces returns the replace directives of the nearest go.work in dir or above it.
func goWorkReplaces(l *loader, dir string, cache map[string][]goReplace) []goReplace {
	replaces, ok := cache[dir]
	if ok {
		return replaces
	}
	name := path.Join(dir, "go.work")
	switch f, err := l.dir.Read(name); {
	case err == nil:
		replaces = loadGoWork(l, dir, f)
	case !errors.Is(err, fs.ErrNotExist):
		l.noteBroken(name, fmt.Errorf("%s: %w", name, err))
	case dir != ".":
		replaces = goWorkReplaces(l, path.Dir(dir), cache)
	}
	cache[dir] = replaces
	return replaces
}

// loadGoWork records the modules that the go.work in dir lists, and returns its replace directives.
func loadGoWork(l *loader, dir string, f *manifest.File) []goReplace {
	work, err := modfile.ParseWork(f.Path, []byte(f.Text), nil)
	if err != nil {
		l.noteBroken(path.Join(dir, "go.work"), err)
		return nil
	}
	return goReplaces(f, dir, work.Replace)
}

// ModulePath returns the path of a Go module, and "" for any other package.
func (p *Package) ModulePath() string {
	for _, m := range p.members {
		if m.ecosystem == (golang{}) {
			return m.name
		}
	}
	return ""
}

// IsInGoWork reports whether p is a Go module that the nearest go.work lists.
func (w *Workspace) IsInGoWork(p *Package) bool {
	for dir := p.Dir; p.ModulePath() != ""; dir = path.Dir(dir) {
		if f, err := w.dir.Read(path.Join(dir, "go.work")); err == nil {
			work, err := modfile.ParseWork(f.Path, []byte(f.Text), nil) // a broken one stops the release
			return err == nil && slices.ContainsFunc(work.Use, func(use *modfile.Use) bool { return path.Join(dir, use.Path) == p.Dir })
		}
		if dir == "." {
			break
		}
	}
	return false
}

// isPlaceholder reports whether v is a dummy version for a replaced module: v0.0.0, or a
// pseudo-version that follows no tag, such as v0.0.0-00010101000000-000000000000.
func isPlaceholder(v string) bool {
	base, err := module.PseudoVersionBase(v)
	return v == "v0.0.0" || err == nil && base == ""
}

// goChecksums returns the module versions that the go.sum in dir lists, in lines such as
// "example.com/core v1.2.0/go.mod h1:...".
func goChecksums(l *loader, dir string) map[module.Version]bool {
	versions := make(map[module.Version]bool)
	if f, err := l.dir.Read(path.Join(dir, "go.sum")); err == nil {
		for line := range strings.Lines(f.Text) {
			if field := strings.Fields(line); len(field) > 1 {
				versions[module.Version{Path: field[0], Version: strings.TrimSuffix(field[1], "/go.mod")}] = true
			}
		}
	}
	return versions
}

// A goReplace is a replace directive.
type goReplace struct {
	old module.Version
	at  manifest.Span // of old.Version
	dir string        // empty if the replacement is another module
}

func goReplaces(f *manifest.File, dir string, directives []*modfile.Replace) (all []goReplace) {
	for _, r := range directives {
		replace := goReplace{old: r.Old, at: goVersion(f, r.Syntax, r.Old)}
		if r.New.Version == "" {
			replace.dir = path.Join(dir, r.New.Path)
		}
		all = append(all, replace)
	}
	return all
}

// goVersion returns the span of the version that follows a module path. It is empty unless the
// version is canonical. In "replace a v1.2.0 => b v1.3.0", it finds v1.2.0.
func goVersion(f *manifest.File, line *modfile.Line, mod module.Version) manifest.Span {
	text, _, _ := strings.Cut(f.Text[line.Start.Byte:line.End.Byte], "=>")
	i := strings.LastIndex(text, mod.Version)
	if i < 0 {
		return f.Span(line.Start.Byte, line.Start.Byte)
	}
	return f.Span(line.Start.Byte+i, line.Start.Byte+i+len(mod.Version))
}

// loadModuleSets applies versions.yaml, the file of OpenTelemetry's multimod:
//
//	module-sets:
//	  stable: {version: v1.2.0, modules: [example.com/core]}
//	excluded-modules: [example.com/tools]
func (golang) loadModuleSets(l *loader, modules map[string]*member) {
	root := l.parse("versions.yaml", l.tree.has(".", "versions.yaml"))
	for _, set := range root.All("module-sets") {
		if !semver.IsValid(set.Str("version")) {
			l.fail(set.Key, "%s has no version such as v1.2.3", set.Key.Text)
			continue
		}
		for _, name := range set.All("modules") {
			if m := modules[name.Text]; m != nil {
				m.private = false
				m.setVersion(set.Get("version"))
			}
		}
	}
	for _, name := range root.All("excluded-modules") {
		if m := modules[name.Text]; m != nil {
			m.skip = m.name + " is excluded in versions.yaml, so it is left out"
		}
	}
}
