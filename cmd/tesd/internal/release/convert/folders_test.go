package convert_test

import (
	"strings"
	"testing"

	"github.com/tesd/tesd/cmd/tesd/internal/release/convert"
)

// TestFolders checks that a setting of another tool which uploads a built folder is found, until
// the package has an upload of its own.
func TestFolders(t *testing.T) {
	type files = map[string]string
	const fromDist = `{"name": "oak", "version": "1.0.0", "publishConfig": {"directory": "dist"}}`
	for _, c := range []struct {
		name  string
		files files
		want  string
	}{
		{name: "none"},
		{
			name: "semantic-release", files: files{".releaserc": `{"plugins": [["@semantic-release/npm", {"pkgRoot": "./out/"}]]}`},
			want: "pkgRoot in .releaserc",
		},
		{name: "YAML", files: files{".releaserc.yml": "pkgRoot: out\r\n"}, want: "pkgRoot in .releaserc.yml"},
		{name: "code", files: files{"release.config.mjs": "export default {pkgRoot: 'out'}"}, want: "pkgRoot in release.config.mjs"},
		{name: "computed", files: files{"release.config.js": "export default {pkgRoot: dir}"}, want: "pkgRoot in release.config.js"},
		{name: "comment", files: files{"release.config.js": "  // pkgRoot: 'out'"}},
		{name: "own folder", files: files{".releaserc": `{"pkgRoot": "."}`}},
		{name: "with a command", files: files{".releaserc": "pkgRoot: out", "tesd.yaml": "packages: {oak: {upload: npm publish ./out}}"}},
		{
			name: "Lerna", files: files{"lerna.json": `{"packages": ["."], "command": {"publish": {"contents": "dist"}}}`},
			want: "contents in lerna.json",
		},
		{
			name: "Lerna's flag", files: files{"package.json": `{"name": "oak", "version": "1.0.0", "scripts": {"r": "lerna publish --contents lib"}}`},
			want: "--contents in package.json",
		},
		{name: "release-it", files: files{".release-it.toml": "npm.publishPath = 'dist'"}, want: "publishPath in .release-it.toml"},
		{name: "Nx", files: files{"project.json": `{"options": {"packageRoot": "dist/oak"}}`}, want: "packageRoot in project.json"},
		{name: "Nx with the sources", files: files{"project.json": `{"options": {"packageRoot": "{projectRoot}"}}`}},
		{name: "Nx below the sources", files: files{"nx.json": `{"packageRoot": "{projectRoot}/dist"}`}, want: "packageRoot in nx.json"},
		{name: "value on the next line", files: files{".releaserc": "pkgRoot:\n  out"}, want: "pkgRoot in .releaserc"},
		{name: "permission of a job", files: files{".releaserc": "contents: write"}},
		{name: "directory that an upload refuses", files: files{"package.json": fromDist}},
		{name: "directory with pnpm", files: files{"package.json": fromDist, "pnpm-lock.yaml": "", ".releaserc": "pkgRoot: dist"}},
		{
			name: "Lerna in a member", files: files{
				"package.json":       `{"private": true, "workspaces": ["p/*"]}`,
				"p/oak/package.json": `{"name": "oak", "version": "1.0.0", "lerna": {"command": {"publish": {"directory": "dist"}}}}`,
			},
			want: "directory in p/oak/package.json",
		},
		{
			name: "folder of a package", files: files{
				"package.json": `{"private": true, "workspaces": ["lib"]}`, ".releaserc": "pkgRoot: lib",
				"lib/package.json": `{"name": "oak", "version": "1.0.0"}`,
			},
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			checkout := files{"package.json": `{"name": "oak", "version": "1.0.0"}`}
			for name, text := range c.files {
				checkout[name] = text
			}

			got := convert.Folders(projectToConvert(t, checkout, nil))

			if got := strings.Join(got, "; "); got != c.want {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}
