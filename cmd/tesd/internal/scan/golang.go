package scan

import (
	"bytes"
	"os/exec"
	"path"
	"slices"
	"strings"

	"deps.dev/util/semver"
	"golang.org/x/mod/modfile"
	"golang.org/x/mod/module"
	gosemver "golang.org/x/mod/semver"
)

// goModule is a module of the checkout, before its version is known.
type goModule struct {
	dir  string
	in   *manifest
	file *modfile.File
}

// goModules reads Go modules. Their versions are the tags of git. Without a tag it is that in versions.yaml, the file
// of OpenTelemetry's multimod, or the highest one that another module requires.
func (s *scanner) goModules() {
	var modules []goModule
	for _, dir := range s.folders["go.mod"] {
		if ignored(dir) {
			continue
		}
		var file *modfile.File
		m := s.read(path.Join(dir, "go.mod"), func(m *manifest) (err error) {
			file, err = modfile.Parse(m.path, m.text, nil)
			return err // it has the file and the line
		})
		switch {
		case m == nil:
		case file.Module == nil:
			s.fail(m, 0, "the module has no name")
		default:
			modules = append(modules, goModule{dir, m, file})
		}
	}
	if len(modules) == 0 {
		return
	}
	sets, required := s.moduleSets(), make(map[string]string)
	for _, m := range modules {
		for _, r := range m.file.Require {
			if v := r.Mod; !module.IsPseudoVersion(v.Version) && gosemver.Compare(v.Version, required[v.Path]) > 0 {
				required[v.Path] = v.Version
			}
		}
	}
	prefix, tags := gitTags(s.dir)
	for _, m := range modules {
		name := m.file.Module.Mod.Path
		at := m.file.Module.Syntax.Start.Byte
		set, inSet := sets[name]
		if inSet && set.version == "" {
			s.note(m.in, at, "%s is left out of the releases in versions.yaml", name)
			continue
		}
		version := newestTag(tags, path.Join(prefix, m.dir), name)
		if version == "" {
			version = set.version
		}
		if version == "" {
			if version = required[name]; version == "" {
				version = "v0.0.0"
			}
			s.note(m.in, at, "%s has no tag with its version, so it starts at %s", name, version[1:])
		}
		p := &pkg{id: name, system: semver.Go, version: version[1:], at: set.at, shared: set.name}
		for _, r := range m.file.Require {
			if module.IsPseudoVersion(r.Mod.Version) { // a commit, or what stands there beside a replace directive
				continue
			}
			line := m.in.text[r.Syntax.Start.Byte:r.Syntax.End.Byte]
			start := r.Syntax.Start.Byte + bytes.LastIndex(line, []byte(r.Mod.Version))
			major := gosemver.Major(r.Mod.Version)[1:]
			if major == "0" || major == "1" { // all others have a path of their own
				major = "[01]"
			}
			v := &value{key: r.Syntax.Start.Byte + bytes.Index(line, []byte(r.Mod.Path))}
			p.needs = append(p.needs, need{name: r.Mod.Path, text: r.Mod.Version, dev: r.Indirect,
				at: &place{m.in, v, v, start, start + len(r.Mod.Version), major + `\.`}})
		}
		s.add(p, m.in, &value{start: at}, false)
	}
}

// ignored reports whether the go command ignores a folder.
func ignored(dir string) bool {
	return slices.ContainsFunc(strings.Split(dir, "/"), func(name string) bool {
		return name == "vendor" || name == "testdata" || name[0] == '_'
	})
}

// gitTags returns the tags of the repository that a folder is in, and the path of the folder there. Without git there
// are none.
func gitTags(dir string) (prefix string, tags []string) {
	where, err := exec.Command("git", "-C", dir, "rev-parse", "--show-prefix").Output()
	if err != nil {
		return "", nil
	}
	list, err := exec.Command("git", "-C", dir, "tag", "--list").Output()
	if err != nil {
		return "", nil
	}
	return strings.TrimSpace(string(where)), strings.Fields(string(list))
}

// newestTag returns the highest version of the module in a folder; "" if it has no tag.
func newestTag(tags []string, dir, name string) (newest string) {
	_, major, _ := module.SplitPathVersion(name)
	if base := path.Base(dir); major != "" && "/"+base == major { // a new major version can have a folder, which tags do not name
		dir = path.Dir(dir)
	}
	prefix := ""
	if dir != "." && dir != "" {
		prefix = dir + "/"
	}
	for _, tag := range tags {
		version, ok := strings.CutPrefix(tag, prefix)
		if ok && gosemver.Canonical(version) == version && module.CheckPathMajor(version, major) == nil && gosemver.Compare(version, newest) > 0 {
			newest = version
		}
	}
	return newest
}

// moduleSet is what versions.yaml says of a module. The version of one that is not released is empty.
type moduleSet struct {
	name, version string
	at            *place
}

// moduleSets reads versions.yaml, by the paths of the modules.
func (s *scanner) moduleSets() map[string]moduleSet {
	if !slices.Contains(s.folders["versions.yaml"], ".") {
		return nil
	}
	m := s.read("versions.yaml", (*manifest).readYAML)
	if m == nil {
		return nil
	}
	sets := make(map[string]moduleSet)
	for _, set := range m.top.get("module-sets").all() {
		version := set.get("version")
		if !gosemver.IsValid(version.str()) {
			s.fail(m, set.start, "%s has no version such as v1.2.3", set.name)
			continue
		}
		at := m.whole(version)
		at.start++ // after the v
		for _, name := range set.get("modules").all() {
			sets[name.text] = moduleSet{set.name, version.text, at}
		}
	}
	for _, name := range m.top.get("excluded-modules").all() {
		sets[name.text] = moduleSet{}
	}
	return sets
}
