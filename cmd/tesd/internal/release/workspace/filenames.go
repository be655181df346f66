package workspace

import (
	"path"
	"slices"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/lazyregexp"
)

var lockFile = lazyregexp.New(`\b(lock(b|file|\.json|\.ya?ml|\.txt)?|shrinkwrap\.json|go(\.work)?\.sum)$`)

// IsLockFile reports whether a path has the name of a package manager's lock file.
func IsLockFile(name string) bool { return lockFile.MatchString(name) }

// IsGenerated reports whether a tool writes a file, so that a search for versions must skip it.
func IsGenerated(name string) bool {
	vendored := strings.Contains("/"+name, "/vendor/")
	isBuilt := strings.HasSuffix(name, ".min.js") || strings.HasSuffix(name, "-min.js") || strings.Contains("/"+name, "/dist/")
	return vendored || isBuilt || IsLockFile(name) || path.Base(name) == "go.mod"
}

// IsManifest reports whether [Load] looks for packages in files with this name.
func IsManifest(name string) bool {
	switch path.Base(name) {
	case "package.json", "pnpm-workspace.yaml", "lerna.json", "go.mod", "versions.yaml", "Cargo.toml", "pyproject.toml", "setup.cfg", "setup.py":
		return true
	}
	return false
}

// IsDocument reports whether a file, by its name, is in Markdown, reStructuredText or plain text.
func IsDocument(name string) bool {
	return slices.Contains([]string{".md", ".markdown", ".rst", ".txt", ""}, strings.ToLower(path.Ext(name)))
}

// auxiliary reports whether a directory, by its path, holds tests, examples or other people's code.
func auxiliary(dir string) bool {
	for name := range strings.SplitSeq(dir, "/") {
		switch strings.TrimSuffix(strings.Trim(strings.ToLower(name), "_"), "s") {
		case "test", "testdata", "test-data", "test_data", "e2e", "fixture", "example", "sample", "demo", "template", "fuzz",
			"bench", "benche", "benchmark", "doc", "playground", "vendor", "third_party", "third-party":
			return true
		}
		if name != "." && name[0] == '.' || strings.Contains(name, "{{") {
			return true
		}
	}
	return false
}

// versionKey returns the keys, separated by spaces, that can have the version in a manifest that no ecosystem reads.
func versionKey(base string) string {
	switch ext := path.Ext(base); {
	case base == "Chart.yaml", base == "pubspec.yaml", base == "composer.json",
		base == "deno.json", base == "deno.jsonc", base == "jsr.json", base == "jsr.jsonc":
		return "version"
	case base == "gradle.properties":
		return "version VERSION_NAME"
	case base == "pom.xml":
		return "project.version project.properties.revision"
	case base == "Directory.Build.props", ext == ".csproj", ext == ".fsproj", ext == ".vbproj":
		return "Project.PropertyGroup.Version Project.PropertyGroup.VersionPrefix"
	}
	return ""
}

// IsFromPackageManager reports whether a package manager writes a file of an archive, and not the
// build. Only an npm package can bundle its dependencies.
func IsFromPackageManager(ecosystem, name string) bool {
	isLock := slices.Contains([]string{"Cargo.lock", "uv.lock", "poetry.lock", "npm-shrinkwrap.json"}, name)
	isBundled := ecosystem == NPM && strings.HasPrefix(name, "node_modules/")
	return isLock || isBundled || strings.Contains(name, ".egg-info/")
}
