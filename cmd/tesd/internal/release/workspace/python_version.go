package workspace

import (
	"cmp"
	"fmt"
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/lazyregexp"
	"github.com/tesd/tesd/cmd/tesd/internal/release/manifest"
	"github.com/tesd/tesd/internal/version/ranges"
)

// findVersion finds the version where the build backend does, as far as that is possible without running code.
func (p *pythonProject) findVersion() {
	m, tool := p.member, p.root.Get("tool")
	if static := p.root.Get("project", "version"); static != nil {
		m.setVersion(static)
	} else if tool.Str("poetry-dynamic-versioning", "enable") != "true" {
		m.setVersion(cmp.Or(tool.Get("poetry", "version"), p.dynamicVersion()))
	}
	switch {
	case m.version == "" && p.versionFromTags():
		m.version, m.tagsOnly, m.tagFilter = "0.0.0", true, p.tagFilter()
	case m.version == "":
		if p.root.Get("project") == nil || p.root.Get("project", "dynamic") != nil {
			p.guessVersion()
		}
	case path.Base(m.locations[0].File.Path) == "Cargo.toml", path.Base(m.locations[0].File.Path) == "package.json":
		m.locations[0].foreign = true
	default: // many projects repeat the version
		for _, v := range []*manifest.Value{tool.Get("poetry", "version"), p.conventionalVersion()} {
			if v.Str() == m.version && v.Span != m.locations[0].Span {
				m.setVersion(v)
			}
		}
	}
	if m.version == "" && !m.private {
		m.unreadable = true
		m.skip = fmt.Sprintf(`%s has no version that tesd can find, so it is left out; add to tesd.yaml: `+
			`packages: {%[1]q: {files: [{path: FILE, pattern: '__version__ = .([\w.+-]+)'}]}}`, m.name)
	}
}

// dynamicVersion returns the version that the build backend's settings point to, or nil:
//
//	tool.hatch.version.path = "src/core/__about__.py"
//	tool.setuptools.dynamic.version = { attr = "core.__version__" }
//	version = file: VERSION (in setup.cfg)
func (p *pythonProject) dynamicVersion() *manifest.Value {
	tool, backend := p.root.Get("tool"), p.root.Str("build-system", "build-backend")
	hatch := cmp.Or(tool.Get("hatch", "version"), p.parse("hatch.toml").Get("version"))
	source := cmp.Or(hatch, tool.Get("pdm", "version"), tool.Get("scikit-build", "metadata", "version"))
	setuptools, cfg := tool.Get("setuptools", "dynamic", "version"), p.cfg.Str("metadata", "version")
	switch file := cmp.Or(source.Str("path"), source.Str("input")); {
	case backend == "maturin" || tool.Get("maturin") != nil:
		return p.crateVersion(cmp.Or(tool.Str("maturin", "manifest-path"), "Cargo.toml"))
	case source.Str("source") == "nodejs":
		return p.parse(cmp.Or(file, "package.json")).Get("version")
	case file != "":
		if pattern := cmp.Or(source.Str("pattern"), source.Str("regex")); pattern != "" && pattern != "true" {
			return search(p.read(file), pattern)
		}
		return p.assigned(p.read(file), `(?i:__version__|version)`, maxHops)
	case backend == "mesonpy":
		return search(p.read("meson.build"), `(?s)^project\([^()]*?\bversion *: *'([^']+)'`)
	case setuptools.Get("attr") != nil, strings.HasPrefix(cfg, "attr:"):
		attr := cmp.Or(setuptools.Str("attr"), strings.TrimSpace(strings.TrimPrefix(cfg, "attr:")))
		i := strings.LastIndexByte(attr, '.')
		return p.assigned(p.module(attr[:max(i, 0)]), regexp.QuoteMeta(attr[i+1:]), maxHops)
	case setuptools.Get("file") != nil:
		return search(p.read(cmp.Or(oneOrMany(setuptools.Get("file"))...).Str()), wholeFile)
	case strings.HasPrefix(cfg, "file:"):
		return search(p.read(strings.TrimSpace(cfg[len("file:"):])), wholeFile)
	}
	return cmp.Or(p.cfg.Get("metadata", "version"), p.setupArgument("version"))
}

// crateVersion returns the version of the crate from which maturin builds the project, or nil.
func (p *pythonProject) crateVersion(cargoManifest string) *manifest.Value {
	m := p.member
	dir := path.Dir(path.Join(m.dir, cargoManifest))
	for _, crate := range p.loader.members {
		if crate.ecosystem != (cargo{}) || crate.dir != dir || crate.version == "" {
			continue
		}
		crate.outside = crate.outside && p.loader.isOutside(m.dir) // its lock file and dependents must follow
		if m.canonical(crate.name) == m.canonical(m.name) {
			m.name = crate.name // one package
		}
		return &manifest.Value{Span: crate.locations[0].Span}
	}
	return nil
}

// versionFromTags reports whether a plugin of the build backend derives the version from git. Signs
// of one are `requires = ["hatch-vcs"]` or a table [tool.setuptools_scm].
func (p *pythonProject) versionFromTags() bool {
	hints := p.root.Str("tool", "hatch", "version", "source") + " " + p.root.Str("tool", "pdm", "version", "source")
	for _, v := range slices.Concat(p.root.All("build-system", "requires"), p.root.All("tool")) {
		hints += " " + v.Key.Text + v.Text
	}
	if p.root.Get("tool", "setuptools_scm") == nil && p.root.Get("tool", "setuptools", "dynamic", "version") != nil {
		hints = strings.ReplaceAll(hints, "scm", "") // it only lists the files
	}
	plugin := regexp.MustCompile(`(\b|_)(scm|vcs|pbr)\b|versioningit|versioneer|(dynamic|git)[-_]versioning`)
	return plugin.MatchString(hints) || search(p.script, `\b(use_scm_version|versioneer|pbr)\b`) != nil
}

// tagFilter returns the settings that select the project's tags, such as `tag_regex = "core-(.+)"`,
// or else "all". Projects with equal settings have the same version.
func (p *pythonProject) tagFilter() string {
	const setting = `(?m)(tag[-_.](regex|pattern|prefix|filter)|describe[-_]command|^(pattern|match|prefix)\b).*(\n+([^\w\[\n].*|[^=\[\n]+$))*`
	return cmp.Or(strings.Join(regexp.MustCompile(setting).FindAllString(p.member.at.File.Text, -1), "\n"), "all")
}

// versionModules returns the files in which projects usually keep their version: the module that is
// named like the project, and some of its submodules. For acme-core, these include
// acme_core/__init__.py and acme_core/_version.py.
func (p *pythonProject) versionModules() (files []*manifest.File) {
	name := strings.ReplaceAll(p.member.name, "-", "_")
	lower := strings.ToLower(name)
	flit := p.root.Get("tool", "flit")
	for _, module := range slices.Compact([]string{
		cmp.Or(flit.Str("module", "name"), flit.Str("metadata", "module"), lower),
		name,
		strings.ReplaceAll(lower, "_", "."), // a namespace package, such as zope.interface
		strings.TrimPrefix(strings.TrimPrefix(lower, "python_"), "django_"),
	}) {
		if p.module(module) == nil {
			continue
		}
		for _, inner := range []string{"", ".__version__", "._version", ".version", ".__about__"} {
			files = append(files, p.module(module+inner))
		}
	}
	return files
}

// guessVersion handles a version that code computes or reads. It looks in the module that is named like the project, and
// then for the only other declaration.
func (p *pythonProject) guessVersion() {
	m := p.member
	m.setVersion(p.conventionalVersion())
	for _, f := range append(p.versionModules(), p.script) {
		if m.version == "" {
			m.setFields(fields(f))
		}
	}
	if m.version != "" || auxiliary(m.dir) {
		return
	}
	modules := p.metadataModules()
	if v := p.soleAssignment(modules, `__version__`); isPythonVersion(v) {
		m.setVersion(v)
		return
	}
	// In deeper modules, a name such as VERSION could mean the version of a protocol.
	modules = slices.DeleteFunc(modules, func(f *manifest.File) bool {
		depth := strings.Count(strings.TrimPrefix(relative(m.dir, f.Path), "src/"), "/")
		return depth > 1 && !strings.Contains(path.Base(f.Path), "version")
	})
	if v := p.soleAssignment(modules, `_*(?i:version)_*`); isPythonVersion(v) {
		m.setVersion(v)
		return
	}
	modules = slices.DeleteFunc(modules, func(f *manifest.File) bool { return fields(f) == nil })
	if len(modules) == 1 {
		m.setFields(fields(modules[0]))
	}
}

func isPythonVersion(v *manifest.Value) bool { return !ranges.Python.Parse(v.Str()).IsZero() }

// guessName returns the project's name if setup.py has it in a dictionary, as in
// `args = dict(name="core")`, or if a module has it, as in `__title__ = "core"`.
func (p *pythonProject) guessName() *manifest.Value {
	if search(p.script, `(setuptools|distutils)`) == nil || auxiliary(p.member.dir) {
		return nil
	}
	return cmp.Or(
		search(p.script, `^\s*\w+(?: *:[^=\n]+)? *= *(?:dict\(|\{)\s*["']?name["']? *[=:] *`+literal),
		p.soleAssignment(p.metadataModules(), `__(?:title|package_name)__`),
	)
}

var (
	metadataModule = lazyregexp.New(`^_*(init|about|version|meta(data)?|(pkg|package_)?info|release|const(ants)?)_*\.py$`)
	vendoredDir    = lazyregexp.New(`^_*(node_modules|extern|externals?|vendored)_*$`)
)

// metadataModules returns the readable modules of the project whose names are common for metadata.
func (p *pythonProject) metadataModules() (files []*manifest.File) {
	t, top := p.loader.tree, p.member.dir
	fs.WalkDir(os.DirFS(t.root.Path), top, func(name string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil, name == top: // readTree reports errors
		case entry.IsDir():
			isOtherCode := auxiliary(entry.Name()) || vendoredDir.MatchString(entry.Name())
			if isOtherCode || t.ignored[name] || t.excludes(name) || t.has(name, "setup.py", "pyproject.toml") {
				return fs.SkipDir
			}
		case metadataModule.MatchString(entry.Name()):
			files = append(files, p.read(relative(top, name)))
		}
		return nil
	})
	return slices.DeleteFunc(files, func(f *manifest.File) bool { return f == nil })
}

// soleAssignment returns the string that is assigned to a variable, if exactly one of the modules does so.
func (p *pythonProject) soleAssignment(modules []*manifest.File, name string) (found *manifest.Value) {
	for _, f := range modules {
		if v := p.assigned(f, name, 1); v != nil && found != nil {
			return nil
		} else if v != nil {
			found = v
		}
	}
	return found
}

// conventionalVersion looks for __version__, as Flit and most setup scripts do, or else for a file such as VERSION that
// the code names.
func (p *pythonProject) conventionalVersion() *manifest.Value {
	modules := p.versionModules()
	for _, f := range modules {
		if v := p.assigned(f, `(?:__version__|VERSION|version)`, maxHops); isPythonVersion(v) {
			return v
		}
	}
	for _, f := range append(modules, p.script) {
		file := search(f, `["']((?:[\w./]+/)?(?:VERSION|VERSION\.txt|version\.txt))["']`)
		for _, beside := range append([]*manifest.File{f}, modules...) {
			if file != nil && beside != nil {
				if v := search(p.read(path.Join(relative(p.member.dir, path.Dir(beside.Path)), file.Text)), wholeFile); v != nil {
					return v
				}
			}
		}
	}
	return nil
}

const (
	maxHops   = 3                    // imports and variables to follow
	wholeFile = `\A\s*(\S+)\s*\z`    // a file that has only a version
	literal   = `["']([^"'\n]+)["']` // a Python string
)

// assigned returns the string that a module assigns to a variable, or nil. name is a regular
// expression. It reads these forms, and follows a chain of at most hops statements:
//
//	__version__ = "1.2.0"
//	__version__ = os.getenv("VERSION", "1.2.0")
//	__version__ = VERSION
//	from .about import VERSION as __version__
func (p *pythonProject) assigned(f *manifest.File, name string, hops int) *manifest.Value {
	if f == nil || hops == 0 {
		return nil
	}
	assignment := `^(?:\w+ *= *)*` + name + `(?: *:[^=\n]+)? *= *(?:\w+ *= *)*`
	if v := search(f, assignment+literal+`[ \t]*(?:#|$)`); v != nil {
		return v
	}
	if v := search(f, assignment+`\(?\s*os\.(?:environ|getenv)\b.*(?:,| or| else) *["'](\d+\.[\w.]+)["']`); v != nil && v.Text != "0.0.0" {
		return v // the default of a variable of the environment
	}
	if other := search(f, assignment+`(\w+)[ \t]*(?:#|$)`); other != nil {
		return p.assigned(f, other.Text, hops-1)
	}
	imported := regexp.MustCompile(`(?m)^from (\S+) import (?:\([^)]*?|.*?)\b(?:(\w+) as )?` + name + `\b`).FindStringSubmatch(f.Text)
	if imported == nil {
		return nil
	}
	module := imported[1]
	if strings.HasPrefix(module, ".") {
		module = relative(p.member.dir, path.Dir(f.Path)) + module
	}
	return p.assigned(p.module(module), cmp.Or(imported[2], name), hops-1)
}

// setupArgument returns a keyword argument of setup(), if it is a string or a variable that holds
// one. Examples are `setup(version="1.2.0")` and `setup(version=VERSION)`.
func (p *pythonProject) setupArgument(name string) *manifest.Value {
	argument := `(?s)\bsetup\((?:[^()]|\((?:[^()]|\([^()]*\))*\))*?\b` + name + ` *= *`
	if variable := search(p.script, argument+`(\w+)\s*[,)]`); variable != nil {
		return p.assigned(p.script, variable.Text, maxHops)
	}
	return search(p.script, argument+literal+`\s*[,)]`)
}

// module returns the source of a module, such as src/acme/core.py for "acme.core", or nil.
func (p *pythonProject) module(name string) *manifest.File {
	setuptools := p.root.Get("tool", "setuptools")
	dirs := []string{"src", ".", "lib", "python"}
	for _, v := range slices.Concat(setuptools.All("package-dir"), setuptools.All("packages", "find", "where")) {
		dirs = append(dirs, v.Text)
	}
	for _, dir := range dirs {
		base := path.Join(dir, strings.ReplaceAll(name, ".", "/"))
		if f := cmp.Or(p.read(base+"/__init__.py"), p.read(base+".py")); f != nil {
			return f
		}
	}
	return nil
}

// read returns a file of the project, or nil. A file that git ignores is generated, so it is not the source of a version.
func (p *pythonProject) read(name string) *manifest.File {
	name = path.Join(p.member.dir, name)
	if p.loader.tree.ignores(name) {
		return nil
	}
	f, _ := p.loader.dir.Read(name)
	return f
}

func (p *pythonProject) parse(name string) *manifest.Value {
	return p.loader.parse(path.Join(p.member.dir, name), false)
}

// search returns the group "version" or "value", or else the first group, of the first match in a file that can be nil.
func search(f *manifest.File, pattern string) *manifest.Value {
	if f == nil {
		return nil
	}
	re, err := regexp.Compile("(?m)" + pattern)
	if err != nil || re.NumSubexp() == 0 {
		return nil
	}
	i := 2 * max(re.SubexpIndex("version"), re.SubexpIndex("value"), 1)
	if m := re.FindStringSubmatchIndex(f.Text); m != nil && m[i] >= 0 {
		return &manifest.Value{Span: f.Span(m[i], m[i+1])}
	}
	return nil
}
