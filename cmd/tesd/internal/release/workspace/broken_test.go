package workspace_test

import (
	"maps"
	"strings"
	"testing"

	"github.com/tesd/tesd/cmd/tesd/internal/release/workspace"
)

// TestBroken checks that a file that cannot be parsed stops only the packages that it can affect.
func TestBroken(t *testing.T) {
	intact := map[string]string{
		"js/package.json":       `{"private": true, "workspaces": ["oak", "elm"]}`,
		"js/oak/package.json":   `{"name": "oak", "version": "1.0.0"}`,
		"rs/Cargo.toml":         `workspace.members = ["*"]`,
		"rs/ash/Cargo.toml":     `package = {name = "ash", version = "1.0.0"}`,
		"py/pyproject.toml":     `tool.uv.workspace.members = ["*"]`,
		"py/fir/pyproject.toml": `project = {name = "fir", version = "1.0.0"}`,
		"go/go.work":            "use ./yew\nuse ./elm",
		"go/yew/go.mod":         "module yew",
	}
	const damaged = "<<<<<<< HEAD\n@: [\"\n"
	type files = map[string]string
	for name, c := range map[string]struct {
		files   files
		named   string // the folder that the settings give to elm
		exclude []string
		want    string // the packages that must not be released
	}{
		"npm's root":       {files: files{"js/package.json": damaged}, want: "oak"},
		"pnpm's workspace": {files: files{"js/pnpm-workspace.yaml": damaged}, want: "oak"},
		"Yarn's settings":  {files: files{"js/.yarnrc.yml": damaged}, want: "oak"},
		"above the root":   {files: files{"package.json": damaged}, want: "oak"},
		"Cargo's root":     {files: files{"rs/Cargo.toml": damaged}, want: "ash"},
		"uv's root":        {files: files{"py/pyproject.toml": damaged}, want: "fir"},
		"go.work":          {files: files{"go/go.work": damaged}, want: "yew"},
		"binary go.work":   {files: files{"go/go.work": "\xff\xfe\x00"}, want: "yew"},
		"release-please":   {files: files{"release-please-config.json": damaged}, want: "ash fir oak yew"},

		"template":      {files: files{"js/starter/package.json": damaged}, named: "js/starter"},
		"other member":  {files: files{"js/elm/package.json": damaged}},
		"module above":  {files: files{"go/go.mod": damaged}},
		"lock file":     {files: files{"js/pnpm-lock.yaml": damaged}},
		"fixture":       {files: files{"js/oak/test/package.json": damaged}},
		"excluded file": {files: files{"js/lerna.json": damaged}, exclude: []string{"js/lerna.json"}},
		"empty YAML":    {files: files{"js/.yarnrc.yml": "", "js/pnpm-workspace.yaml": "# nothing"}},
		"unusual JSON":  {files: files{"js/lerna.json": "\ufeff{\"version\": [], // comment\n}"}},

		"comment for Bun": {files: files{"js/package.json": `{/* x */ "packageManager": "bun@1.3.0", "private": true, "workspaces": ["oak"]}`}},
		"comment for npm": {files: files{"js/package.json": `{/* x */ "private": true, "workspaces": ["oak"]}`}, want: "oak"},

		"empty deno.json":      {files: files{"js/deno.json": "", "js/deno.jsonc": "// nothing\n"}},
		"comments in jsr.json": {files: files{"js/jsr.json": "{/* comment */}"}},
		"empty lerna.json":     {files: files{"js/lerna.json": ""}, want: "oak"},
		"YAML 1.2": {files: files{
			"js/.yarnrc.yml":         "%YAML 1.2\n---\nnodeLinker: pnp",
			"js/pnpm-workspace.yaml": "# members\r\n%YAML  1.2 # current\r\n---\r\npackages: [oak]",
		}},
	} {
		t.Run(name, func(t *testing.T) {
			all := maps.Clone(intact)
			maps.Copy(all, c.files)
			options := workspace.Options{Exclude: c.exclude}
			if c.named != "" {
				options.Packages = map[string]workspace.PackageOptions{"elm": {Dir: c.named}}
			}

			w, err := workspace.Load(checkout(t, all), options)
			must(t, err)

			var stopped []string
			for _, p := range w.Packages {
				if p.Broken != nil {
					stopped = append(stopped, p.ID)
				}
			}
			if got := strings.Join(stopped, " "); got != c.want {
				t.Errorf("the files %q stop %q, want %q", c.files, got, c.want)
			}
		})
	}
}

// TestExcludedBrokenFile checks that a broken file is not reported if it is excluded.
func TestExcludedBrokenFile(t *testing.T) {
	for _, name := range []string{"pnpm-workspace.yaml", "lerna.json", "elm/package.json", "Cargo.toml", "pyproject.toml", "go.mod"} {
		t.Run(name, func(t *testing.T) {
			dir := checkout(t, map[string]string{
				"package.json":     `{"private": true, "workspaces": ["*"]}`,
				"oak/package.json": `{"name": "oak", "version": "1.0.0"}`,
				name:               `@: ["`,
			})

			w, err := workspace.Load(dir, workspace.Options{Exclude: []string{name}})
			must(t, err)

			if len(w.Errors) > 0 || len(w.Warnings) > 0 {
				t.Errorf("got the errors %q and the warnings %q, want none", w.Errors, w.Warnings)
			}
		})
	}
}

// TestUnreadableRequirements checks that a file of requirements that cannot be read is an error,
// since a release would otherwise miss the project's dependencies.
func TestUnreadableRequirements(t *testing.T) {
	dir := checkout(t, map[string]string{
		"pyproject.toml": `project = {name = "fir", version = "1.0.0", dynamic = ["dependencies"]}
			tool.setuptools.dynamic.dependencies.file = ["requirements.txt", "generated.txt"]`,
		"requirements.txt": "o\x00a\x00k\x00",
	})

	w, err := workspace.Load(dir, workspace.Options{})
	must(t, err)

	if len(w.Errors) != 1 || !strings.Contains(w.Errors[0].Error(), "requirements.txt: starts with a zero byte") {
		t.Errorf("got the errors %q, want one that names the file and the cause", w.Errors)
	}
}
