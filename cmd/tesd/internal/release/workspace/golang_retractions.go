package workspace

import (
	"path"
	"slices"

	"golang.org/x/mod/modfile"
	"golang.org/x/mod/module"
	"golang.org/x/mod/semver"
)

// Retracts reports whether a directive such as "retract [v1.0.0, v1.0.5]" covers a version.
func Retracts(directives []*modfile.Retract, v string) bool {
	return slices.ContainsFunc(directives, func(r *modfile.Retract) bool {
		return semver.Compare(r.Low, "v"+v) <= 0 && semver.Compare("v"+v, r.High) <= 0
	})
}

// Retracts reports whether the package is a Go module whose go.mod retracts a version.
func (p *Package) Retracts(v string) bool {
	return slices.ContainsFunc(p.members, func(m *member) bool { return Retracts(m.retracted, v) })
}

// A GoMod is what the go.mod of a tag says. The zero value stands for a missing or invalid file.
type GoMod struct {
	path      string
	retracted []*modfile.Retract
}

// GoModPaths returns the places where Go looks for the go.mod of a tag, the first that exists
// being the one. For the tag api/v2.1.0, these are api/v2/go.mod and api/go.mod.
func GoModPaths(tag string) []string {
	dir, v := path.Split(tag)
	if major := semver.Major(v); semver.Compare(major, "v2") >= 0 {
		return []string{dir + major + "/go.mod", dir + "go.mod"}
	}
	return []string{dir + "go.mod"}
}

// ParseGoMod reads a go.mod as Go reads that of a dependency, which may have unknown directives.
func ParseGoMod(content []byte) GoMod {
	f, err := modfile.ParseLax("go.mod", content, nil)
	if err != nil || f.Module == nil {
		return GoMod{}
	}
	return GoMod{path: f.Module.Mod.Path, retracted: f.Retract}
}

// Retracts reports whether the file retracts a version.
func (mod GoMod) Retracts(v string) bool { return Retracts(mod.retracted, v) }

// Continues reports whether the file has the path of the package's Go module, with the suffix that
// the version v needs. For example.com/api and 2.1.0, that is example.com/api/v2.
func (mod GoMod) Continues(p *Package, v string) bool {
	prefix, major, _ := module.SplitPathVersion(mod.path)
	hasPrefix := func(m *member) bool {
		own, _, _ := module.SplitPathVersion(m.name)
		return m.ecosystem == golang{} && own == prefix
	}
	return module.CheckPathMajor("v"+v, major) == nil && slices.ContainsFunc(p.members, hasPrefix)
}
