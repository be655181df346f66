package workspace_test

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/tesd/tesd/cmd/tesd/internal/release/workspace"
)

func load(t *testing.T, files map[string]string) *workspace.Workspace {
	t.Helper()
	w, err := workspace.Load(checkout(t, files), workspace.Options{})
	must(t, err)
	return w
}

// TestAffected checks that a change to a file of the whole workspace affects only the packages that inherit the changed
// value.
func TestAffected(t *testing.T) {
	files := map[string]string{
		"Cargo.toml":          "[workspace]\nmembers = ['a', 'b']\npackage = {version = '1.0.0', edition = '2021'}\ndependencies.x = {version = '1', optional = true}\n",
		"a/Cargo.toml":        "package = {name = 'a', version.workspace = true}\ndependencies.x.workspace = true\n",
		"b/Cargo.toml":        "package = {name = 'b', version.workspace = true, edition.workspace = true}\n",
		"pnpm-workspace.yaml": "packages: [c, d]\ncatalog: {x: ^1.0.0}\ncatalogs: {old: {x: ^0.5.0}}\n",
		"c/package.json":      `{"name": "c", "version": "1.0.0", "dependencies": {"x": "catalog:"}}`,
		"d/package.json":      `{"name": "d", "version": "1.0.0", "dependencies": {"x": "catalog:old"}}`,
	}
	w := load(t, files)
	if got := w.SharedFiles(); !slices.Equal(got, []string{"Cargo.toml", "pnpm-workspace.yaml"}) {
		t.Errorf("SharedFiles() = %v", got)
	}
	for _, c := range []struct{ name, file, old, new, want string }{
		{name: "an inherited dependency", file: "Cargo.toml", old: "version = '1',", new: "version = '2',", want: "a"},
		{
			name: "only the order of keys", file: "Cargo.toml", old: "version = '1', optional = true",
			new: "optional = true, version = '1'", want: "",
		},
		{name: "an inherited edition", file: "Cargo.toml", old: "2021", new: "2024", want: "b"},
		{name: "the shared version itself", file: "Cargo.toml", old: "1.0.0", new: "1.1.0", want: ""},
		{name: "a file that cannot be parsed", file: "Cargo.toml", old: "[workspace]", new: "[", want: ""},
		{name: "the default catalog", file: "pnpm-workspace.yaml", old: "^1.0.0", new: "^2.0.0", want: "c"},
		{name: "a named catalog", file: "pnpm-workspace.yaml", old: "^0.5.0", new: "^0.6.0", want: "d"},
	} {
		t.Run(c.name, func(t *testing.T) {
			got := ""
			for _, p := range w.Affected(c.file, []byte(files[c.file]), []byte(strings.Replace(files[c.file], c.old, c.new, 1))) {
				got += p.ID
			}
			if got != c.want {
				t.Errorf("%s with %q affects %q, want %q", c.file, c.new, got, c.want)
			}
		})
	}
}

// TestRangeAfter checks which range the users of b get for a, which has released 1.1.0.
func TestRangeAfter(t *testing.T) {
	raise, keep := workspace.RangeOptions{Raise: true}, workspace.RangeOptions{KeepFiles: true}
	for _, c := range []struct {
		name, field, text string
		next              string // the new version of a
		options           workspace.RangeOptions
		want              string
	}{
		{name: "not released", text: "^1.0.0", want: "^1.0.0"},
		{name: "raised to the checkout's version", text: "^1.0.0", options: raise, want: "^1.1.0"},
		{name: "within the range", text: "^1.0.0", next: "1.2.0", want: "^1.0.0"},
		{name: "raised", text: "^1.0.0", next: "1.2.0", options: raise, want: "^1.2.0"},
		{name: "outside the range", text: "^1.0.0", next: "2.0.0", want: "^2.0.0"},
		{name: "merged as it is", text: "^1.0.0", next: "2.0.0", options: keep, want: "^1.0.0"},
		{name: "written by the upload", text: "workspace:^", next: "2.0.0", options: keep, want: "^2.0.0"},
		{name: "written by the upload, not released", text: "workspace:*", want: "1.1.0"},
		{name: "catalog", text: "catalog:", next: "1.2.0", options: raise, want: "^1.2.0"},
		{name: "older pin", text: "0.5.0", next: "2.0.0", want: "0.5.0"},
		{name: "candidate of a peer", field: "peerDependencies", text: "^1.0.0", next: "1.2.0-rc.0", want: "^1.0.0 || ^1.2.0-rc.0"},
		{name: "next candidate of a peer", field: "peerDependencies", text: "^1.0.0 || ^1.2.0-rc.0", next: "1.2.0-rc.1", want: "^1.0.0 || ^1.2.0-rc.1"},
		{name: "promotion of a peer", field: "peerDependencies", text: "^1.0.0 || ^1.2.0-rc.1", next: "1.2.0", want: "^1.0.0"},
		{name: "major candidate of a peer", field: "peerDependencies", text: "^1.0.0", next: "2.0.0-rc.0", want: "^2.0.0-rc.0"},
	} {
		t.Run(c.name, func(t *testing.T) {
			w := load(t, map[string]string{
				"pnpm-workspace.yaml": "packages: [a, b]\ncatalog: {a: ^1.1.0}\n",
				"a/package.json":      `{"name": "a", "version": "1.1.0"}`,
				"b/package.json":      fmt.Sprintf(`{"name": "b", "version": "1.0.0", %q: {"a": %q}}`, cmp.Or(c.field, "dependencies"), c.text),
			})
			standing := workspace.Standing{Version: "1.1.0", Released: "1.1.0"}

			if got := w.Package("b").Dependencies[0].RangeAfter(standing, c.next, c.options); got != c.want {
				t.Errorf("%q becomes %q, want %q", c.text, got, c.want)
			}
		})
	}
}

// TestPin checks that Pin makes b require exactly the new version of a, however it refers to the checkout's a. A
// requirement for the older 0.5.0 stays.
func TestPin(t *testing.T) {
	for requirement, want := range map[string]string{
		`"a": "^1.0.0"`:         `"a": "0.0.0-x"`,
		`"a": "workspace:^"`:    `"a": "0.0.0-x"`,
		`"a": "catalog:"`:       `"a": "0.0.0-x"`,
		`"a": "catalog:old"`:    `"a": "catalog:old"`,
		`"a": "0.5.0"`:          `"a": "0.5.0"`,
		`"z": "workspace:a@*"`:  `"z": "npm:a@0.0.0-x"`,
		`"z": "workspace:../a"`: `"z": "npm:a@0.0.0-x"`,
	} {
		w := load(t, map[string]string{
			"pnpm-workspace.yaml": "packages: [a, b]\ncatalog: {a: ^1.1.0}\ncatalogs: {old: {a: 0.5.0}}\n",
			"a/package.json":      `{"name": "a", "version": "1.1.0"}`,
			"b/package.json":      `{"name": "b", "version": "1.0.0", "dependencies": {` + requirement + `}}`,
		})
		edits, err := w.Pin(map[string]string{"a": "0.0.0-x", "b": "0.0.0-x"})
		if must(t, err); !strings.Contains(string(edits[1].New), want) {
			t.Errorf("%s: got %s, want %s", requirement, edits[1].New, want)
		}
	}
}

// TestVirtualRoot checks that the root of a uv workspace is only uploaded if something shows that
// it is meant to be. It stays a public package either way, so that its versions and tags go on.
func TestVirtualRoot(t *testing.T) {
	const (
		app       = "project.name = 'app'\nproject.version = '1.0.0'\ntool.uv.sources.sea-shore.workspace = true\n"
		dependent = app + "project.dependencies = ['sea-shore']\n"
	)
	for _, c := range []struct {
		name       string
		file, text string // the text is appended to the file
		options    workspace.PackageOptions
		uploaded   bool
	}{
		{name: "a loose script", file: "main.py"},
		{name: "settings of a linter", file: "setup.cfg", text: "[flake8]\nmax-line-length = 100\n"},
		{name: "a member in a folder of its name", file: "sea_shore/pyproject.toml", text: "project.name = 'inner'"},
		{name: "an entry that only names its folder", file: "main.py", options: workspace.PackageOptions{Dir: "."}},
		{name: "a member that tests with it", file: "p/app/pyproject.toml", text: app + "dependency-groups.dev = ['sea-shore']"},
		{name: "a private dependent", file: "p/app/pyproject.toml", text: dependent + "tool.uv.package = false"},
		{name: "a public dependent", file: "p/app/pyproject.toml", text: dependent, uploaded: true},
		{name: "a build system", file: "pyproject.toml", text: "build-system.requires = ['hatchling']", uploaded: true},
		{name: "package = true", file: "pyproject.toml", text: "tool.uv.package = true", uploaded: true},
		{name: "settings of setuptools", file: "pyproject.toml", text: "tool.setuptools.packages = []", uploaded: true},
		{name: "options in setup.cfg", file: "setup.cfg", text: "[options]\npy_modules = main\n", uploaded: true},
		{name: "a setup script", file: "setup.py", uploaded: true},
		{name: "a module of its name", file: "sea_shore.py", uploaded: true},
		{name: "a package of its name", file: "sea_shore/__init__.py", uploaded: true},
		{name: "a namespace package of its name", file: "src/sea_shore/tide/moon.py", uploaded: true},
		{name: "a package of another name in src", file: "src/sea/__init__.py", uploaded: true},
		{name: "a namespace package of another name in src", file: "src/sea/core.py", uploaded: true},
		{name: "a loose script in src", file: "src/main.py"},
		{name: "private: false", file: "main.py", options: workspace.PackageOptions{Private: new(false)}, uploaded: true},
		{name: "an upload command", file: "main.py", options: workspace.PackageOptions{OwnUpload: true}, uploaded: true},
	} {
		t.Run(c.name, func(t *testing.T) {
			files := map[string]string{
				"pyproject.toml":        "project = {name = 'sea-shore', version = '0.1.0'}\ntool.uv.workspace.members = ['p/*']\n",
				"p/kelp/pyproject.toml": "project = {name = 'kelp', version = '0.1.0'}",
			}
			files[c.file] += c.text
			files[path.Join(path.Dir(c.file), "noxfile.py")] = ""
			options := workspace.Options{Packages: map[string]workspace.PackageOptions{"sea-shore": c.options}}

			w, err := workspace.Load(checkout(t, files), options)
			must(t, err)

			root := w.Package("sea-shore")
			uploaded := root.Artifacts("0.2.0") != nil
			if uploaded != c.uploaded || root.IsDistributed() != c.uploaded || root.Private {
				t.Errorf("uploaded = %t, want %t, for the public package %+v", uploaded, c.uploaded, root)
			}
		})
	}
}

// TestNestedWorkspaces checks that the workspaces of a member count only if Yarn may be in use.
func TestNestedWorkspaces(t *testing.T) {
	for _, c := range []struct {
		name  string
		locks []string
		want  bool
	}{
		{name: "no lock file", want: true},
		{name: "a shrinkwrap", locks: []string{"npm-shrinkwrap.json"}},
		{name: "Bun's binary lock file", locks: []string{"bun.lockb"}},
		{name: "Yarn and a shrinkwrap", locks: []string{"yarn.lock", "npm-shrinkwrap.json"}, want: true},
		{name: "Yarn and Bun's binary lock file", locks: []string{"yarn.lock", "bun.lockb"}, want: true},
		{name: "Yarn and npm's lock file", locks: []string{"yarn.lock", "package-lock.json"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			files := map[string]string{
				"package.json":     `{"private": true, "workspaces": ["a"]}`,
				"a/package.json":   `{"name": "a", "version": "1.0.0", "workspaces": ["b"]}`,
				"a/b/package.json": `{"name": "b", "version": "1.0.0"}`,
			}
			for _, name := range c.locks {
				files[name] = "{}"
			}

			got := load(t, files).Package("b") != nil

			if got != c.want {
				t.Errorf("b is a package: %t; want %t", got, c.want)
			}
		})
	}
}
