package workspace_test

import (
	"os"
	"strings"
	"testing"

	"github.com/tesd/tesd/cmd/tesd/internal/release/workspace"
	"golang.org/x/tools/txtar"
)

// TestRequirements checks which dependencies are listed for a package in each ecosystem: those that its users need,
// under their real names and with the workspace's ranges resolved. The files are a txtar archive.
func TestRequirements(t *testing.T) {
	for _, test := range []struct{ ecosystem, name, files, want string }{
		{"npm", "app", `
-- package.json --
{"private": true}
-- pnpm-workspace.yaml --
packages: [p/*]
catalog: {react: ^19.0.0}
-- p/a/package.json --
{"name": "a", "version": "1.2.0"}
-- p/b/package.json --
{"name": "b", "version": "2.0.0"}
-- p/app/package.json --
{"name": "app", "version": "1.0.0", "dependencies": {"a": "workspace:^", "b": "workspace:*", "old": "npm:@x/new@^3", "react": "catalog:"},
 "peerDependencies": {"react": "^19.0.0"}, "optionalDependencies": {"fsevents": "2"}, "devDependencies": {"vitest": "4"}}
-- test/fixture/package.json --
{"name": "app", "version": "1.0.0", "dependencies": {"wrong": "1"}}
`, "@x/new ^3, a ^1.2.0, b 2.0.0, fsevents 2, react ^19.0.0"},
		{"cargo", "app", `
-- Cargo.toml --
[workspace]
members = ["app", "lib"]
[workspace.dependencies]
serde = { version = "1.0.200", features = ["derive"] }
-- lib/Cargo.toml --
[package]
name = "lib"
version = "0.2.0"
-- app/Cargo.toml --
[package]
name = "app"
version = "1.0.0"
[dependencies]
serde.workspace = true
lib = { path = "../lib", version = "0.2" }
http1 = { package = "http", version = "1" }
fork = { git = "https://git.example/fork" }
[target.'cfg(unix)'.dependencies]
libc = "0.2"
[build-dependencies]
cc = "1"
[dev-dependencies]
insta = "1"
`, "fork https://git.example/fork, http 1, lib 0.2, libc 0.2, serde 1.0.200"},
		{"python", "my-app", `
-- pyproject.toml --
[build-system]
requires = ["hatchling>=1"]
[project]
name = "My_App"
version = "1.0"
dependencies = ["Typing_Extensions>=4,<5; python_version < '3.12'", "click"]
[project.optional-dependencies]
test = ["pytest>=8"]
`, "click , typing-extensions >=4,<5"},
		{"python", "app", `
-- pyproject.toml --
[tool.poetry]
name = "app"
version = "1.0"
[tool.poetry.dependencies]
python = "^3.12"
httpx = "^0.28"
`, "httpx ^0.28"},
		{"go", "git.example/app", `
-- go.mod --
module git.example/app
require (
	git.example/lib v1.4.0
	git.example/deep v0.1.0 // indirect
)
`, "git.example/lib v1.4.0"},
	} {
		t.Run(test.ecosystem+" "+test.name, func(t *testing.T) {
			files, err := txtar.FS(txtar.Parse([]byte(test.files)))
			if err != nil {
				t.Fatal(err)
			}
			dir := t.TempDir()
			if err := os.CopyFS(dir, files); err != nil {
				t.Fatal(err)
			}
			w, err := workspace.Load(dir, workspace.Options{})
			if err != nil {
				t.Fatal(err)
			}
			var list []string
			for _, r := range w.Requirements()[workspace.Name{Ecosystem: test.ecosystem, Name: test.name}] {
				list = append(list, r.Name.Name+" "+r.Range)
			}
			if got := strings.Join(list, ", "); got != test.want {
				t.Errorf("got %q, want %q", got, test.want)
			}
		})
	}
}
