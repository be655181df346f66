package workspace_test

import (
	"maps"
	"regexp"
	"strings"
	"testing"

	"github.com/tesd/tesd/cmd/tesd/internal/release/config"
	"github.com/tesd/tesd/cmd/tesd/internal/release/workspace"
)

// releaseAll gives every package the version 2.0.0, and returns the description of [testCase.run].
func releaseAll(t *testing.T, files map[string]string, o workspace.Options) string {
	dir := checkout(t, files)
	w, err := workspace.Load(dir, o)
	must(t, err)
	c := testCase{Options: o, Versions: make(map[string]string)}
	for _, p := range w.Packages {
		c.Versions[p.ID] = "2.0.0"
	}
	description, _ := c.run(dir)
	return description
}

// TestFollowingAdvice checks that the advice in each message about a workspace works. The test gives every package the version
// 2.0.0, and then adopts the settings in the message, or rewrites the files as it says. The message must then be gone.
//
// want lists the packages with their old versions. "tags" means that the version is only in tags, and "follows a" that the new
// version of a forces a release of the package.
func TestFollowingAdvice(t *testing.T) {
	type files = map[string]string
	const (
		members = `{"private": true, "workspaces": ["*"]}`
		a       = `{"name": "a", "version": "1.0.0"}`
		crates  = "[workspace]\nmembers = ['*']\n"
		crateA  = "package = {name = 'a', version = '1.0.0'}\n"
		crateB  = "package = {name = 'b', version = '1.0.0'}\n"
		pythonB = "[project]\nname = 'b'\nversion = '1.0.0'\n"
	)
	json5 := files{"pnpm-workspace.yaml": "packages: ['*']", "a/package.json": a, "b/package.json5": `{name: "b", version: "1.0.0"}`}
	for name, c := range map[string]struct {
		files   files
		advice  string
		rewrite files // nil for the settings in the message; an empty text removes a file
		want    string
	}{
		"no version": {
			files:   files{"package.json": members, "a/package.json": a, "b/package.json": `{"name": "b"}`},
			advice:  `add "version": "0.0.0"`,
			rewrite: files{"b/package.json": `{"name": "b", "version": "0.0.0"}`},
			want:    "a 1.0.0\nb 0.0.0",
		},
		"duplicated name": {
			files:  files{"package.json": members, "a/package.json": `{"name": "a", "version": "0.1.0"}`, "b/package.json": a},
			advice: "to leave this one out",
			want:   "a 1.0.0",
		},
		"unread manifest": {
			files:  files{"package.json": a, "java/pom.xml": "<project><artifactId>lib</artifactId><version>1.2.0</version></project>"},
			advice: "to release this version",
			want:   "a 1.0.0\nlib 1.2.0",
		},
		"JSON5, excluded": {files: json5, advice: "convert it to package.json, or add", want: "a 1.0.0"},
		"JSON5, converted": {
			files:   json5,
			advice:  "convert it to package.json",
			rewrite: files{"b/package.json5": "", "b/package.json": `{"name": "b", "version": "1.0.0"}`},
			want:    "a 1.0.0\nb 1.0.0",
		},
		"development dependency in a cycle": {
			files: files{
				"Cargo.toml":   crates,
				"a/Cargo.toml": crateA + "dependencies.b = {path = '../b', version = '1.0.0'}",
				"b/Cargo.toml": crateB + "dev-dependencies.a = {path = '../a', version = '=1.0.0'}",
			},
			advice:  "give the dependency only a path",
			rewrite: files{"b/Cargo.toml": crateB + "dev-dependencies.a = {path = '../a'}"},
			want:    "a 1.0.0, follows b\nb 1.0.0",
		},
		"range that excludes the version": {
			files: files{
				"pyproject.toml":   "[tool.uv]\nworkspace.members = ['a', 'b']\n",
				"a/pyproject.toml": "[project]\nname = 'a'\nversion = '1.0.0'\n",
				"b/pyproject.toml": pythonB + "dependencies = ['a>=1.0.0,!=2.*']",
			},
			advice:  "edit it by hand",
			rewrite: files{"b/pyproject.toml": pythonB + "dependencies = ['a>=2.0.0']"},
			want:    "a 1.0.0, pep440\nb 1.0.0, pep440",
		},
	} {
		t.Run(name, func(t *testing.T) {
			var options workspace.Options
			said := releaseAll(t, c.files, options)
			if !strings.Contains(said, c.advice) {
				t.Fatalf("got\n%swant the advice %q", said, c.advice)
			}
			if c.rewrite == nil {
				advised := regexp.MustCompile(`add to tesd.yaml: (.*)`).FindStringSubmatch(said)[1]
				settings, err := config.Parse(config.FileName, []byte(advised))
				must(t, err)
				options = settings.Workspace()
			}
			followed := maps.Clone(c.files)
			maps.Copy(followed, c.rewrite)
			maps.DeleteFunc(followed, func(_, text string) bool { return text == "" })
			if got := releaseAll(t, followed, options); got != c.want+"\n" {
				t.Errorf("got\n%swant\n%s", got, c.want)
			}
		})
	}
}
