package upload

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/tesd/tesd/cmd/tesd/internal/release/workspace"
)

// TestSelectionReachesSubmodule checks whether the files that a package selects for its archive could include those of
// a git submodule, by the rules of npm, Cargo and Python's build tools.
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
		{files: files{"package.json": node + "}"}, submodule: "deps/core", want: true},
		{files: files{"package.json": node + "}", ".npmignore": "# tests\ncore/\n"}, submodule: "deps/core", want: false},
		{files: files{"package.json": node + "}", ".npmignore": "/core\n*.md\n"}, submodule: "deps/core", want: true},
		{files: files{"package.json": node + "}", ".npmignore": "*\n!dist/**\n"}, submodule: "deps/core", want: false},
		{files: files{"package.json": node + "}", ".npmignore": "deps/*\n!deps/core/src\n"}, submodule: "deps/core", want: true},
		{files: files{"package.json": node + `, "files": ["dist", "*.js"]}`}, submodule: "deps/core", want: false},
		{files: files{"package.json": node + `, "files": ["./deps/"]}`}, submodule: "deps/core", want: true},
		{files: files{"package.json": node + `, "files": ["deps/*/src/*.c"]}`}, submodule: "deps/core", want: true},
		{files: files{"package.json": node + `, "files": ["deps", "!deps/core"]}`}, submodule: "deps/core", want: false},
		{files: files{"package.json": node + `, "files": ["deps", "!**/*.md"]}`}, submodule: "deps/core", want: true},
		{
			files:     files{"package.json": `{"private": true, "workspaces": ["a"]}`, "a/package.json": node + "}"},
			submodule: "a-data",
			want:      false,
		},
		{files: files{"package.json": node + "}", ".gitignore": "deps\n"}, submodule: "deps/core", want: false},
		{files: files{"package.json": node + "}", ".gitignore": "deps\n", ".npmignore": ""}, submodule: "deps/core", want: true},
		{files: files{"package.json": node + `, "files": ["deps"]}`, ".gitignore": "deps\n"}, submodule: "deps/core", want: true},
		{files: files{"package.json": node + `, "files": ["deps"]}`, "deps/.npmignore": "/core\n"}, submodule: "deps/core", want: false},
		{
			files:     files{"package.json": node + "}", ".npmignore": "core\n", "deps/.npmignore": "!core\n"},
			submodule: "deps/core",
			want:      true,
		},
		{
			files:     files{"package.json": `{"private": true, "workspaces": ["a"]}`, ".npmignore": "deps\n", "a/package.json": node + "}"},
			submodule: "a/deps/core",
			want:      false,
		},

		{files: files{"Cargo.toml": crate}, submodule: "deps/core", want: true},
		{files: files{"Cargo.toml": crate + "exclude = ['/deps/**']\n"}, submodule: "deps/core", want: false},
		{files: files{"Cargo.toml": crate + "include = ['src', 'README.md', 'LICENSE*']\n"}, submodule: "deps/core", want: false},
		{files: files{"Cargo.toml": crate + "include = ['/src', '/*.c']\n"}, submodule: "deps/core", want: false},
		{files: files{"Cargo.toml": crate + "include = ['/src', '*.c']\n"}, submodule: "deps/core", want: true},
		{files: files{"Cargo.toml": crate + "include = ['/src', 'core/']\n"}, submodule: "deps/core", want: true},

		{files: files{"pyproject.toml": python}, submodule: "deps/core", want: false},
		{files: files{"pyproject.toml": python}, submodule: "src/a/data", want: true},
		{files: files{"pyproject.toml": python, "MANIFEST.in": "recursive-include deps *.c\n"}, submodule: "deps/core", want: true},
		{files: files{"pyproject.toml": python + "[tool.poetry]\ninclude = [{path = 'deps'}]\n"}, submodule: "deps/core", want: true},
		{files: files{"pyproject.toml": hatch}, submodule: "deps/core", want: true},
		{
			files:     files{"pyproject.toml": hatch + "[tool.hatch.build.targets.sdist]\ninclude = ['/src']\n"},
			submodule: "deps/core",
			want:      false,
		},
		{
			files:     files{"pyproject.toml": hatch + "[tool.hatch.build.targets.sdist]\ninclude = ['*.c']\n"},
			submodule: "deps/core",
			want:      true,
		},
		{
			files:     files{"pyproject.toml": hatch + "[tool.hatch.build.targets.sdist]\nonly-include = ['core']\n"},
			submodule: "deps/core",
			want:      false,
		},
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
		m, err := Open(root, nil).manager(w.Packages[0].Artifacts("1.0.0")[0])
		if err != nil {
			t.Fatal(err)
		}
		if got := m.selection([]string{"src/a/__init__.py"}).reaches(c.submodule); got != c.want {
			t.Errorf("%v reaches %s: got %v, want %v", c.files, c.submodule, got, c.want)
		}
	}
}
