package workspace

import (
	"cmp"
	"errors"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"deps.dev/util/pypi"
	"github.com/bmatcuk/doublestar/v4"
	"github.com/tesd/tesd/cmd/tesd/internal/release/manifest"
	"github.com/tesd/tesd/internal/version/ranges"
)

// python reads pyproject.toml, setup.cfg and the literals in setup.py, and the workspaces of uv, Rye and Hatch.
type python struct{}

func (python) String() string { return Python }

// spell also accepts the SemVer pre-releases that have a counterpart: 1.0.0-rc.1 is 1.0.0rc1.
func (python) spell(_ *member, v string) (string, error) {
	parsed := ranges.Python.Parse(v)
	if parsed.IsZero() || !parsed.IsPrerelease() && ranges.NPM.Parse(v).IsPrerelease() { // 1.0.0-0 is a post-release
		return "", errors.New("PEP 440 has only the pre-releases a, b, rc and dev")
	}
	if strings.Contains(v, "-") {
		v = pypi.CanonVersion(v)
	}
	return v, nil
}

func (p python) load(l *loader) {
	roots := make(map[string]string) // of the members that a workspace declares
	l.sources = make(map[string]map[string]*manifest.Value)
	first := len(l.members)
	rootIsWorkspace := false
	for _, dir := range parentsFirst(l.tree.dirs["pyproject.toml"], l.tree.dirs["setup.cfg"], l.tree.dirs["setup.py"]) {
		// Python needs no workspace, so a repository may keep more projects beside the one in its root.
		inUsualDir := slices.Contains([]string{"packages", "projects", "libs", "plugins", "py", "python"}, path.Dir(dir))
		isSibling := inUsualDir && !rootIsWorkspace && !auxiliary(dir)
		outside := roots[dir] == "" && !isSibling && l.isOutside(dir)
		root := l.parse(path.Join(dir, "pyproject.toml"), !outside && l.tree.has(dir, "pyproject.toml"))
		m := p.add(l, dir, cmp.Or(roots[dir], dir), root)
		if m == nil {
			continue
		}
		if m.outside = outside; outside {
			continue
		}
		workspace := cmp.Or(root.Get("tool", "uv", "workspace"), root.Get("tool", "rye", "workspace"))
		if dir == "." {
			rootIsWorkspace = workspace != nil
		}
		isPublic := m.name != "" && !m.private
		l.covered[dir] = workspace != nil || isPublic
		for _, found := range p.expand(l, dir, root, workspace) {
			roots[found] = dir
		}
		for _, d := range m.requires {
			if d.hasPath() && !auxiliary(d.dir) {
				roots[d.dir] = cmp.Or(roots[d.dir], d.dir)
			}
		}
	}
	for _, m := range l.members[first:] {
		if root := roots[m.dir]; root != "" { // it can come before the manifest that declares it
			m.root, m.outside = root, false
		}
		m.locked = l.tree.has(m.root, "uv.lock", "poetry.lock", "pdm.lock")
	}
	adoptCompanions(l.members[first:])
}

// adoptCompanions includes the undeclared projects that evidently are released with a member: their names start with the
// same word, and they have the same version or read the same tags.
func adoptCompanions(members []*member) {
	type kinship struct{ family, version, tagFilter string }
	of := func(m *member) kinship {
		family, _, _ := strings.Cut(m.canonical(m.name), "-")
		return kinship{family, m.version, m.tagFilter}
	}
	released := make(map[kinship]bool)
	for _, m := range members {
		hasTellingVersion := m.version != "" && (m.tagsOnly || !IsInitial(m.version))
		if hasTellingVersion && !m.outside && !m.private {
			released[of(m)] = true
		}
	}
	for _, m := range members {
		// A project that reads the same tags is a companion even if its own directory has a name such as "testdata".
		isAuxiliary := auxiliary(path.Dir(m.dir)) || (auxiliary(m.dir) && !m.tagsOnly)
		if released[of(m)] && !m.private && !isAuxiliary {
			m.outside = false
		}
	}
}

// expand returns the members of the workspace of uv or Rye at top, and of the workspaces in Hatch's
// environments.
//
//	[tool.hatch.envs.default]
//	workspace.members = ["libs/*", { path = "cli" }]
func (python) expand(l *loader, top string, root, workspace *manifest.Value) (dirs []string) {
	add := func(found []string, exclude []*manifest.Value) {
		dirs = append(dirs, slices.DeleteFunc(found, func(dir string) bool {
			return slices.ContainsFunc(exclude, func(v *manifest.Value) bool { return matches(top, v.Text, dir) })
		})...)
	}
	for _, pattern := range workspace.All("members") {
		add(l.expand(top, pattern, "pyproject.toml"), workspace.All("exclude"))
	}
	for _, env := range slices.Concat(root.All("tool", "hatch", "envs"), l.parse(path.Join(top, "hatch.toml"), false).All("envs")) {
		for _, v := range env.All("workspace", "members") { // they can be in other repositories
			add(l.tree.match(top, cmp.Or(v.Get("path"), v).Text, "pyproject.toml"), env.All("workspace", "exclude"))
		}
	}
	return dirs
}

// add adds the project in a directory. Its pyproject.toml, root, can be nil.
func (p python) add(l *loader, dir, top string, root *manifest.Value) *member {
	project := &pythonProject{loader: l, root: root, member: &member{dir: dir}} // replaced once the name is known
	if l.tree.has(dir, "setup.cfg") {
		project.cfg = l.parse(path.Join(dir, "setup.cfg"), false)
	}
	if l.tree.has(dir, "setup.py") {
		project.script, _ = l.dir.Read(path.Join(dir, "setup.py"))
	}
	poetry, flit := root.Get("tool", "poetry"), root.Get("tool", "flit", "metadata")
	name := cmp.Or(root.Get("project", "name"), poetry.Get("name"), project.cfg.Get("metadata", "name"), project.setupArgument("name"))
	if name == nil {
		name = cmp.Or(flit.Get("dist-name"), flit.Get("module"), project.guessName())
	}
	if name == nil && root == nil {
		return nil
	}
	m := l.add(dir, top, cmp.Or(name, root).File, name)
	project.member = m
	m.private = project.isPrivate()
	m.onlyScripts = !project.hasPackagingSettings() && !project.hasOwnModule()
	m.unpackaged = !m.private && project.isUnpackaged()
	if name != nil {
		project.findVersion()
	}
	if !l.wanted[dir] {
		project.leaveOutIfOnlyRoot()
	}
	project.addRequirements()
	return m
}

// A pythonProject holds the files that can describe a member. Each of them can be nil.
type pythonProject struct {
	loader    *loader
	member    *member
	root, cfg *manifest.Value // pyproject.toml and setup.cfg
	script    *manifest.File  // setup.py
}

// isPrivate reports whether pyproject.toml turns packaging off, or has a classifier such as
// "Private :: Do Not Upload".
func (p *pythonProject) isPrivate() bool {
	poetry := p.root.Get("tool", "poetry")
	if p.root.Str("tool", "uv", "package") == "false" || poetry.Str("package-mode") == "false" {
		return true
	}
	classifiers := slices.Concat(p.root.All("project", "classifiers"), poetry.All("classifiers"))
	return slices.ContainsFunc(classifiers, func(v *manifest.Value) bool { return strings.HasPrefix(v.Text, "Private ::") })
}

// isUnpackaged reports whether the project belongs to a uv workspace, and is not meant to be built.
// "uv init --bare" starts such a project:
//
//	[project]
//	name = "shore"
//	version = "0.1.0"
//
//	[tool.uv.workspace]
//	members = ["packages/*"]
//
// If uv is told to build it anyway, setuptools guesses its contents. For the root, these are the
// sources of all members, including the private ones.
func (p *pythonProject) isUnpackaged() bool {
	top := p.loader.parse(path.Join(p.member.root, "pyproject.toml"), false)
	workspace := cmp.Or(p.root.Get("tool", "uv", "workspace"), top.Get("tool", "uv", "workspace"))
	return workspace != nil && p.member.onlyScripts
}

// findVirtualRoots marks the roots of uv workspaces that are not meant to be built. uv does build a
// root that a member depends on, and nobody could install that member without the root.
func (l *loader) findVirtualRoots() {
	for _, p := range l.Packages {
		for _, m := range p.members {
			if m.unpackaged && m.at.File.Root.Get("tool", "uv", "workspace") != nil && !l.hasPublicDependent(m) {
				m.virtual = true
				p.Virtual = p.Artifacts(p.Version) == nil // it can have a twin in another ecosystem
			}
		}
	}
}

// hasPublicDependent reports whether the users of another public package need m.
func (l *loader) hasPublicDependent(m *member) bool {
	isNeeded := func(d *Dependency) bool { return d.to == m && d.Kind != Dev }
	return slices.ContainsFunc(l.Packages, func(p *Package) bool {
		return p != m.pkg && !p.Private && slices.ContainsFunc(p.Dependencies, isNeeded)
	})
}

// hasPackagingSettings reports whether the project says that it is built, or what goes into it.
func (p *pythonProject) hasPackagingSettings() bool {
	tool := p.root.Get("tool")
	settings := cmp.Or(
		p.root.Get("build-system"), tool.Get("setuptools"), tool.Get("flit"),
		tool.Get("poetry", "packages"), tool.Get("hatch", "build"), tool.Get("pdm", "build"),
		p.cfg.Get("metadata"), p.cfg.Get("options"), // other sections belong to tools such as flake8
	)
	return settings != nil || tool.Str("uv", "package") == "true" || p.script != nil || p.read("MANIFEST.in") != nil
}

// hasOwnModule reports whether the project has a package or a module of its name, or any package in
// src. A package needs no __init__.py. A folder with other projects does not count.
func (p *pythonProject) hasOwnModule() bool {
	t, m := p.loader.tree, p.member
	has := func(folder, pattern string) bool {
		dir := path.Join(m.dir, folder)
		modules, _ := doublestar.Glob(os.DirFS(filepath.Join(t.root.Path, dir)), pattern, doublestar.WithNoFollow())
		holdsProject := slices.ContainsFunc(t.dirs["pyproject.toml"], func(other string) bool { return within(other, dir) })
		return modules != nil && !holdsProject && !t.ignores(dir)
	}
	name := strings.ReplaceAll(m.canonical(m.name), "-", "_")
	return has(name, "**/*.py") || has("src/"+name, "**/*.py") || has("src", "*/**/*.py") || p.versionModules() != nil
}

// leaveOutIfOnlyRoot skips a project that only holds the tools for the others, as acme-monorepo may.
func (p *pythonProject) leaveOutIfOnlyRoot() {
	m := p.member
	isNeverBuilt := m.version == "0.0.0" && p.root.Get("build-system") == nil
	isNamedAsRoot := strings.HasSuffix(m.name, "workspace") || strings.HasSuffix(m.name, "monorepo")
	if p.root.Get("tool", "uv", "workspace") != nil && (m.private || isNeverBuilt || isNamedAsRoot) {
		m.unreadable, m.skip = false, "the root of the workspace is private, so it is left out"
	}
	if m.skip != "" || m.dir != "." || len(p.loader.tree.dirs["pyproject.toml"]) <= 1 {
		return
	}
	name := m.canonical(m.name)
	lastWord := name[strings.LastIndex(name, "-")+1:]
	if slices.Contains([]string{"monorepo", "workspace", "root"}, lastWord) && p.versionModules() == nil {
		m.private, m.skip = true, "the root of the workspace has no code, so it is left out"
	}
}
