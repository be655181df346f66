package upload

import (
	"cmp"
	"os"
	"path"
	"slices"
	"strings"

	"github.com/bmatcuk/doublestar/v4"
	"github.com/tesd/tesd/cmd/tesd/internal/release/manifest"
)

// Two build backends silently leave an ignored file out of the wheel, although the manifest names
// it. Hatchling does unless "artifacts" has it, and Poetry unless its entry asks for that format.

// builtFilesAdvice names the settings that put an ignored file into a wheel.
const builtFilesAdvice = `For Hatchling, list them in "artifacts" under [tool.hatch.build]. ` +
	`For Poetry, give their entry the format ["sdist", "wheel"]. If users don't need them, remove the entry`

// lostFromWheel returns the entries of the manifest that name ignored files, none of which the
// wheel has.
func (t *workTree) lostFromWheel(a *artifact, wheel []string) (lost []string) {
	if wheel == nil {
		return nil
	}
	entries, takesAnyFolder := wheelEntries(a.Manifest)
	for _, entry := range entries {
		pattern := path.Join(".", entry)
		if a.Manifest.Get("tool", "hatch") != nil && !strings.Contains(strings.TrimSuffix(entry, "/"), "/") { // as in .gitignore
			pattern = "**/" + pattern
		}
		names, _ := doublestar.Glob(os.DirFS(t.path(a.Dir)), pattern+"{,/**}", doublestar.WithFilesOnly(), doublestar.WithNoFollow())
		names = slices.DeleteFunc(names, func(name string) bool { return path.Base(name)[0] == '.' }) // such as .gitkeep
		isBuilt := func(name string) bool {
			file := path.Join(a.Dir, name)
			top := topmostIn(t.ignored, file)
			isInNamedFolder := takesAnyFolder && top != file && strings.HasPrefix(path.Join(a.Dir, entry)+"/", top+"/")
			isInImportPackage := slices.ContainsFunc(foldersUp(file), func(dir string) bool { return t.tracked[dir+"/__init__.py"] })
			return top != "" && path.Ext(name) != ".pyc" && (isInNamedFolder || isInImportPackage)
		}
		explainsEntry := func(name string) bool { return t.tracked[path.Join(a.Dir, name)] || isInWheel(name, wheel) }
		if slices.ContainsFunc(names, isBuilt) && !slices.ContainsFunc(names, explainsEntry) {
			lost = append(lost, entry)
		}
	}
	return lost
}

// wheelEntries returns the patterns of a pyproject.toml that may be meant for the wheel. Unless
// takesAnyFolder is set, the wheel has only import packages.
func wheelEntries(pyproject *manifest.Value) (entries []string, takesAnyFolder bool) {
	for _, entry := range pyproject.All("tool", "poetry", "include") {
		if entry.Get("format") == nil {
			entries = append(entries, cmp.Or(entry.Str("path"), entry.Text))
		}
	}
	if !strings.HasPrefix(pyproject.Str("build-system", "build-backend"), "hatchling") {
		return entries, false
	}
	build := pyproject.Get("tool", "hatch", "build")
	setting := func(key string) []string { return textsIn(cmp.Or(build.Get("targets", "wheel", key), build.Get(key))) }
	entries = slices.Concat(setting("include"), setting("only-include"), setting("artifacts"))
	return entries, setting("include") != nil && setting("packages") == nil && setting("only-include") == nil
}

// isInWheel reports whether a wheel has a file of the project. It can drop a prefix such as src/,
// or move the file into its data folder.
func isInWheel(name string, wheel []string) bool {
	return slices.ContainsFunc(wheel, func(packed string) bool {
		return strings.HasSuffix("/"+name, "/"+packed) || strings.Contains(packed, ".data/") && path.Base(packed) == path.Base(name)
	})
}

// hasHook reports whether the build backend runs code of the project, or of a plugin.
func (p pythonPackage) hasHook() bool {
	build := p.Manifest.Get("tool", "hatch", "build")
	hooks := cmp.Or(build.Get("hooks"), build.Get("targets", "sdist", "hooks"), build.Get("targets", "wheel", "hooks"),
		p.Manifest.Get("tool", "poetry", "build"))
	return hooks != nil || p.has(p.Dir, "setup.py") || p.has(p.Dir, "pdm_build.py")
}

// mayBeRemoved is [selection.mayBeRemoved]. The backends add files of their own to a source archive.
func (p pythonPackage) mayBeRemoved() func(name string) bool {
	hasHook := p.hasHook()
	added := []string{"PKG-INFO", "setup.cfg", "setup.py", "pyproject.toml.orig", ".gitignore", ".hgignore"}
	return func(name string) bool { return hasHook && !slices.Contains(added, name) }
}
