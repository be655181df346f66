package convert_test

import (
	"fmt"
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
			want: "out by pkgRoot in .releaserc",
		},
		{name: "YAML", files: files{".releaserc.yml": "pkgRoot: out\r\n"}, want: "out by pkgRoot in .releaserc.yml"},
		{name: "code", files: files{"release.config.mjs": "export default {pkgRoot: 'out'}"}, want: "out by pkgRoot in release.config.mjs"},
		{name: "computed", files: files{"release.config.js": "export default {pkgRoot: dir}"}, want: "FOLDER by pkgRoot in release.config.js"},
		{name: "comment", files: files{"release.config.js": "  // pkgRoot: 'out'"}},
		{name: "own folder", files: files{".releaserc": `{"pkgRoot": "."}`}},
		{name: "with a command", files: files{".releaserc": "pkgRoot: out", "tesd.yaml": "packages: {oak: {upload: npm publish ./out}}"}},
		{
			name: "Lerna", files: files{"lerna.json": `{"packages": ["."], "command": {"publish": {"contents": "dist"}}}`},
			want: "dist by command.publish.contents in lerna.json",
		},
		{
			name: "Lerna's flag", files: files{"package.json": `{"name": "oak", "version": "1.0.0", "scripts": {"r": "lerna publish --contents lib"}}`},
			want: "lib by --contents in package.json",
		},
		{name: "release-it", files: files{".release-it.toml": "npm.publishPath = 'dist'"}, want: "dist by publishPath in .release-it.toml"},
		{name: "Nx", files: files{"project.json": `{"options": {"packageRoot": "dist/oak"}}`}, want: "FOLDER by packageRoot in project.json"},
		{name: "directory with npm", files: files{"package.json": fromDist}, want: "dist by publishConfig.directory in package.json"},
		{name: "directory with pnpm", files: files{"package.json": fromDist, "pnpm-lock.yaml": "", ".releaserc": "pkgRoot: dist"}},
		{
			name: "member of a workspace", files: files{"package.json": `{"private": true, "workspaces": ["p/*"]}`, "p/oak/package.json": fromDist},
			want: "cd ../.. && npm publish ./p/oak/dist by publishConfig.directory in p/oak/package.json",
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

			var got []string
			for _, f := range convert.Folders(projectToConvert(t, checkout, nil)) {
				command, _, _ := strings.Cut(strings.TrimPrefix(f.Command, "npm publish ./"), " $")
				got = append(got, fmt.Sprintf("%s by %s", command, f.Source))
			}

			if got := strings.Join(got, "; "); got != c.want {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}
