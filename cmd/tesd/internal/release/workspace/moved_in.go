package workspace

import (
	"cmp"
	"path"
	"regexp"
	"slices"
	"strings"

	"deps.dev/util/pypi"
	"github.com/tesd/tesd/cmd/tesd/internal/release/manifest"
)

// MayMeanPublished reports whether a dependency on a package with a placeholder can be uploaded as
// it is, provided that the package was published elsewhere. That holds if the placeholder can be a
// real version, such as 3.2.0, or if the upload accepts any version.
func (d *Dependency) MayMeanPublished() bool {
	d = cmp.Or(d.catalog, d)
	acceptsAny := !d.implicit && (d.Range == "" || d.Range == "*")
	return d.to.placeholder && (acceptsAny || !strings.HasPrefix(d.to.written, "0.0.0"))
}

// File returns the path of the file that has the requirement.
func (d *Dependency) File() string { return d.at.File.Path }

// WasDownloadedIn reports whether an earlier content of one of the dependent's files takes the
// package from an index.
func (d *Dependency) WasDownloadedIn(file string, content []byte) bool {
	var names []string
	switch root := parseContent(file, content); {
	case d.to.ecosystem == (npm{}):
		names = npmDownloads(root)
	case d.to.ecosystem == (cargo{}):
		names = cargoDownloads(root)
	case path.Base(file) == "pyproject.toml":
		names = pyprojectDownloads(root)
	default: // setup.py, setup.cfg or requirements.txt, with a text such as core[cli]>=1.2
		for _, match := range regexp.MustCompile(`([\w.-]+)(?:\[[\w, -]*\])? *[=~<>]=`).FindAllSubmatch(content, -1) {
			names = append(names, string(match[1]))
		}
	}
	return slices.ContainsFunc(names, func(name string) bool { return d.to.canonical(name) == d.to.canonical(d.to.name) })
}

// DeclaresPrivate reports whether the content of a manifest makes an npm or Python package private.
func DeclaresPrivate(file string, content []byte) bool {
	root := parseContent(file, content)
	project := pythonProject{root: root}
	return root.Str("private") == "true" || project.isPrivate()
}

// npmDownloads returns what every user of a package takes from the registry. Other dependencies
// prove nothing, because npm finds a private member by a plain range too.
func npmDownloads(root *manifest.Value) (names []string) {
	for _, v := range slices.Concat(root.All("dependencies"), root.All("peerDependencies")) {
		name, spec := v.Key.Text, strings.TrimPrefix(v.Text, catalogField)
		hasSource := strings.ContainsAny(spec, ":/") // such as "workspace:*" or "acme/core#main"
		isOptional := root.Str("peerDependenciesMeta", name, "optional") == "true"
		if !hasSource && !isOptional && !bundles(root, name) {
			names = append(names, name)
		}
	}
	return names
}

// cargoDownloads finds core in `core = "1.2"` and in `base = {package = "core", version = "1.2"}`.
func cargoDownloads(root *manifest.Value) (names []string) {
	for _, table := range append([]*manifest.Value{root, root.Get("workspace")}, root.All("target")...) {
		for _, v := range slices.Concat(table.All("dependencies"), table.All("build-dependencies"), table.All("dev-dependencies")) {
			if !bypassesIndex(v) {
				names = append(names, cmp.Or(v.Str("package"), v.Key.Text))
			}
		}
	}
	return names
}

// pyprojectDownloads returns the required dependencies for which a project names no other source
// than an index.
func pyprojectDownloads(root *manifest.Value) (names []string) {
	for _, v := range root.All("project", "dependencies") {
		hasURL := strings.Contains(v.Text, "@")
		if parsed, err := pypi.ParseDependency(v.Text); err == nil && !hasURL {
			names = append(names, parsed.Name)
		}
	}
	poetry := root.All("tool", "poetry", "dependencies")
	for _, v := range poetry {
		if v.Str("optional") != "true" {
			names = append(names, v.Key.Text)
		}
	}
	hasSource := make(map[string]bool)
	for _, v := range slices.Concat(poetry, root.All("tool", "uv", "sources")) {
		if bypassesIndex(v) || slices.ContainsFunc(v.All(), bypassesIndex) { // a table, or a list of them
			hasSource[pypi.CanonPackageName(v.Key.Text)] = true
		}
	}
	return slices.DeleteFunc(names, func(name string) bool { return hasSource[pypi.CanonPackageName(name)] })
}

// bypassesIndex reports whether a dependency's table for Cargo, Poetry or uv names another source.
func bypassesIndex(table *manifest.Value) bool {
	return cmp.Or(table.Get("path"), table.Get("git"), table.Get("url"), table.Get("workspace")) != nil
}
