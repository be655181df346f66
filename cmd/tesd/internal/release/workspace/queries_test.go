package workspace_test

import (
	"fmt"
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
	for _, c := range []struct{ file, old, new, want string }{
		{"Cargo.toml", "version = '1',", "version = '2',", "a"},
		{"Cargo.toml", "version = '1', optional = true", "optional = true, version = '1'", ""},
		{"Cargo.toml", "2021", "2024", "b"},
		{"Cargo.toml", "1.0.0", "1.1.0", ""},
		{"Cargo.toml", "[workspace]", "[", ""},
		{"pnpm-workspace.yaml", "^1.0.0", "^2.0.0", "c"},
		{"pnpm-workspace.yaml", "^0.5.0", "^0.6.0", "d"},
	} {
		got := ""
		for _, p := range w.Affected(c.file, []byte(files[c.file]), []byte(strings.Replace(files[c.file], c.old, c.new, 1))) {
			got += p.ID
		}
		if got != c.want {
			t.Errorf("%s with %q affects %q, want %q", c.file, c.new, got, c.want)
		}
	}
}

func TestNeedsUnreleased(t *testing.T) {
	for _, c := range []struct {
		field, text, released string
		want                  bool
	}{
		{"dependencies", "^1.0.0", "", true},
		{"dependencies", "^1.0.0", "1.0.0", false},
		{"dependencies", "^1.1.0", "1.0.0", true},
		{"dependencies", "workspace:^", "1.0.0", true},
		{"dependencies", "workspace:*", "1.0.0", true},
		{"dependencies", "workspace:*", "1.0.0 1.1.0", false},
		{"dependencies", "catalog:", "1.0.0", true},
		{"dependencies", "0.5.0", "", false},
		{"devDependencies", "^1.0.0", "", false},
	} {
		w := load(t, map[string]string{
			"pnpm-workspace.yaml": "packages: [a, b]\ncatalog: {a: ^1.1.0}\n",
			"a/package.json":      `{"name": "a", "version": "1.1.0"}`,
			"b/package.json":      fmt.Sprintf(`{"name": "b", "version": "1.0.0", %q: {"a": %q}}`, c.field, c.text),
		})
		if got := w.Package("b").Dependencies[0].NeedsUnreleased(strings.Fields(c.released)); got != c.want {
			t.Errorf("%+v: got %v", c, got)
		}
	}
}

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
