package scan

import (
	"path"
	"regexp"
	"slices"
	"strings"

	"deps.dev/util/pypi"
	"deps.dev/util/semver"
	"github.com/bmatcuk/doublestar/v4"
)

// python reads the workspaces of uv, and single packages.
func (s *scanner) python() {
	tops := s.tops("pyproject.toml", "")
	for i := 0; i < len(tops); i++ {
		top := tops[i]
		root := s.read(path.Join(top, "pyproject.toml"), (*manifest).readTOML)
		if root == nil {
			continue
		}
		workspace := root.top.get("tool", "uv", "workspace")
		if workspace == nil && root.top.get("project") == nil { // only for tools
			tops = append(tops, s.tops("pyproject.toml", top)...)
			continue
		}
		excluded := func(dir string) bool {
			return slices.ContainsFunc(workspace.get("exclude").all(), func(v *value) bool {
				return doublestar.MatchUnvalidated(path.Join(top, v.text), dir)
			})
		}
		s.addPython(root)
		for _, dir := range s.members(top, "pyproject.toml", workspace.get("members").all(), root, excluded) {
			if m := s.read(path.Join(dir, "pyproject.toml"), (*manifest).readTOML); m != nil {
				s.addPython(m)
			}
		}
	}
}

func (s *scanner) addPython(m *manifest) {
	project := m.top.get("project")
	if project == nil { // only the settings of tools
		return
	}
	name, version := project.get("name"), project.get("version")
	p := &pkg{id: name.str(), system: semver.PyPI, version: semVer(version.str())}
	if version != nil {
		p.at = m.whole(version)
	}
	read := func(list *value, dev bool) {
		for _, v := range list.all() {
			d, err := pypi.ParseDependency(v.text)
			if v.kind != '"' || err != nil { // another group, or a URL
				continue
			}
			n := need{name: d.Name, text: d.Constraint, dev: dev, at: m.whole(v)}
			if i := strings.Index(v.text, d.Constraint); i > 0 {
				n.at.start += i
				n.at.end = n.at.start + len(d.Constraint)
			}
			p.needs = append(p.needs, n)
		}
	}
	for _, group := range m.top.get("dependency-groups").all() {
		read(group, true)
	}
	read(m.top.get("tool", "uv", "dev-dependencies"), true)
	read(project.get("dependencies"), false)
	for _, extra := range project.get("optional-dependencies").all() {
		read(extra, false)
	}
	dynamic := slices.ContainsFunc(project.get("dynamic").all(), func(v *value) bool { return v.text == "version" })
	if source := m.top.get("tool", "hatch", "version", "path"); dynamic && source != nil {
		s.readSource(p, path.Join(path.Dir(m.path), source.text))
	}
	s.add(p, m, name, dynamic)
}

// readSource reads a version from the source file that hatch finds it in, with the pattern of hatch.
func (s *scanner) readSource(p *pkg, name string) {
	source := s.read(name, func(*manifest) error { return nil })
	if source == nil {
		return
	}
	pattern := regexp.MustCompile(`(?m)^(?:__version__|VERSION)(?: ?: ?str)? *= *["']v?([^"'\n]+)["']`)
	if found := pattern.FindSubmatchIndex(source.text); found != nil {
		version := &value{key: found[0], start: found[2], end: found[3]}
		p.version, p.at = semVer(string(source.text[version.start:version.end])), source.whole(version)
	}
}

// semVer writes a version of Python in the form of SemVer: 1.0.0rc1 as 1.0.0-rc.1. Python reads both as the same.
func semVer(version string) string {
	v, err := semver.PyPI.Parse(version)
	if err != nil || !v.IsPrerelease() {
		return version
	}
	canon := pypi.CanonVersion(version)
	letter := strings.IndexFunc(canon, func(r rune) bool { return r >= 'a' && r <= 'z' })
	if letter < 0 {
		return version
	}
	digit := letter + strings.IndexAny(canon[letter:], "0123456789")
	return strings.TrimSuffix(canon[:letter], ".") + "-" + canon[letter:digit] + "." + canon[digit:]
}
