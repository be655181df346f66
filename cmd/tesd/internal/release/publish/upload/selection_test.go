package upload

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/tesd/tesd/cmd/tesd/internal/release/workspace"
)

func TestSelectionReachesSubmodule(t *testing.T) {
	const (
		node   = `{"name": "a", "version": "1.0.0"`
		crate  = "[package]\nname = 'a'\nversion = '1.0.0'\n"
		python = "[project]\nname = 'a'\nversion = '1.0.0'\n"
		hatch  = python + "[build-system]\nbuild-backend = 'hatchling.build'\n"
	)
	type files = map[string]string
	for _, c := range []struct {
		files     files
		submodule string
		want      bool
	}{
		{files{"package.json": node + "}"}, "deps/core", true},
		{files{"package.json": node + "}", ".npmignore": "# tests\ncore/\n"}, "deps/core", false},
		{files{"package.json": node + "}", ".npmignore": "/core\n*.md\n"}, "deps/core", true},
		{files{"package.json": node + "}", ".npmignore": "*\n!dist/**\n"}, "deps/core", false},
		{files{"package.json": node + "}", ".npmignore": "deps/*\n!deps/core/src\n"}, "deps/core", true},
		{files{"package.json": node + `, "files": ["dist", "*.js"]}`}, "deps/core", false},
		{files{"package.json": node + `, "files": ["./deps/"]}`}, "deps/core", true},
		{files{"package.json": node + `, "files": ["deps/*/src/*.c"]}`}, "deps/core", true},
		{files{"package.json": node + `, "files": ["deps", "!deps/core"]}`}, "deps/core", false},
		{files{"package.json": node + `, "files": ["deps", "!**/*.md"]}`}, "deps/core", true},
		{files{"package.json": `{"private": true, "workspaces": ["a"]}`, "a/package.json": node + "}"}, "a-data", false},
		{files{"package.json": node + "}", ".gitignore": "deps\n"}, "deps/core", false},
		{files{"package.json": node + "}", ".gitignore": "deps\n", ".npmignore": ""}, "deps/core", true},
		{files{"package.json": node + `, "files": ["deps"]}`, ".gitignore": "deps\n"}, "deps/core", true},
		{files{"package.json": node + `, "files": ["deps"]}`, "deps/.npmignore": "/core\n"}, "deps/core", false},
		{files{"package.json": node + "}", ".npmignore": "core\n", "deps/.npmignore": "!core\n"}, "deps/core", true},
		{files{"package.json": `{"private": true, "workspaces": ["a"]}`, ".npmignore": "deps\n", "a/package.json": node + "}"}, "a/deps/core", false},

		{files{"Cargo.toml": crate}, "deps/core", true},
		{files{"Cargo.toml": crate + "exclude = ['/deps/**']\n"}, "deps/core", false},
		{files{"Cargo.toml": crate + "include = ['src', 'README.md', 'LICENSE*']\n"}, "deps/core", false},
		{files{"Cargo.toml": crate + "include = ['/src', '/*.c']\n"}, "deps/core", false},
		{files{"Cargo.toml": crate + "include = ['/src', '*.c']\n"}, "deps/core", true},
		{files{"Cargo.toml": crate + "include = ['/src', 'core/']\n"}, "deps/core", true},

		{files{"pyproject.toml": python}, "deps/core", false},
		{files{"pyproject.toml": python}, "src/a/data", true},
		{files{"pyproject.toml": python, "MANIFEST.in": "recursive-include deps *.c\n"}, "deps/core", true},
		{files{"pyproject.toml": python + "[tool.poetry]\ninclude = [{path = 'deps'}]\n"}, "deps/core", true},
		{files{"pyproject.toml": hatch}, "deps/core", true},
		{files{"pyproject.toml": hatch + "[tool.hatch.build.targets.sdist]\ninclude = ['/src']\n"}, "deps/core", false},
		{files{"pyproject.toml": hatch + "[tool.hatch.build.targets.sdist]\ninclude = ['*.c']\n"}, "deps/core", true},
		{files{"pyproject.toml": hatch + "[tool.hatch.build.targets.sdist]\nonly-include = ['core']\n"}, "deps/core", false},
	} {
		root := t.TempDir()
		for name, text := range c.files {
			name = filepath.Join(root, name)
			if err := os.MkdirAll(filepath.Dir(name), 0o777); err != nil {
				t.Fatal(err)
			}
			if err := os.WriteFile(name, []byte(text), 0o666); err != nil {
				t.Fatal(err)
			}
		}
		w, err := workspace.Load(root, workspace.Options{})
		if err != nil {
			t.Fatal(err)
		}
		m := Open(root, nil).manager(w.Packages[0].Artifacts("1.0.0")[0])
		if got := m.selection([]string{"src/a/__init__.py"}).reaches(c.submodule); got != c.want {
			t.Errorf("%v reaches %s: got %v, want %v", c.files, c.submodule, got, c.want)
		}
	}
}
