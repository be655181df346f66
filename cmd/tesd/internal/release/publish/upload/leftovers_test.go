package upload_test

import (
	"cmp"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tesd/tesd/cmd/tesd/internal/release/publish/upload"
	"github.com/tesd/tesd/internal/test/testenv"
)

// setAside moves one file of the checkout out of the way, as a rerun does.
func (b *batch) setAside(name string) error {
	here, there := filepath.Join(b.root, name), filepath.Join(b.t.TempDir(), "aside")
	return b.SetAside(b.t.Context(), upload.Leftovers{
		Files:    []string{name},
		SetAside: func() error { return os.Rename(here, there) },
		PutBack:  func() error { return os.Rename(there, here) },
	})
}

// TestHiddenSettings checks, for Cargo, uv and Poetry, that a rerun is refused only if an untracked
// file chooses the index. The script hidden_settings.txtar in cmd/tesd tells the story for npm.
func TestHiddenSettings(t *testing.T) {
	testenv.SkipUnlessWide(t)
	testenv.Need(t, "sh", "tar")
	bin := t.TempDir()
	for _, tool := range []string{"poetry", "uv", "cargo"} {
		writeFile(t, bin, tool, strings.Replace(fakeTool, "  owner)", "  info | pip) exit 1 ;; # no version is listed\n  owner)", 1))
	}
	t.Setenv("PATH", bin+":"+os.Getenv("PATH"))
	const python = "[project]\nname = 'a'\nversion = '1.0.0'\n"
	uv := files{"pyproject.toml": python}
	poetry := files{"pyproject.toml": python + "[tool.poetry]\n"}
	crate := files{
		"Cargo.toml":              "[package]\nname = 'a'\nversion = '1.0.0'\ndescription = 'a'\nlicense = 'MIT'\npublish = ['own']\n",
		"home/.cargo/config.toml": "registries.own.index = '" + ofUser + "'",
	}
	for name, c := range map[string]struct {
		files          files
		leftover, text string
		isRefused      bool
	}{
		"uv's index":          {files: uv, leftover: "uv.toml", text: "publish-url = '" + house + "'", isRefused: true},
		"uv's other settings": {files: uv, leftover: "uv.toml", text: "no-cache = true"},
		"Poetry's repository": {files: poetry, leftover: "poetry.toml", text: "repositories.own.url = '" + house + "'", isRefused: true},
		"Cargo's address":     {files: crate, leftover: ".cargo/config.toml", text: "registries.own.index = '" + house + "'", isRefused: true},
		"Cargo's jobs":        {files: crate, leftover: ".cargo/config.toml", text: "build.jobs = 1"},
	} {
		t.Run(name, func(t *testing.T) {
			root := t.TempDir()
			for name, text := range c.files {
				writeFile(t, root, name, text)
			}
			writeFile(t, root, c.leftover, c.text)
			environ := []string{"CALLS=" + os.DevNull, "HOME=" + root + "/home", "PATH=" + os.Getenv("PATH")}
			b := newBatch(t, root, environ, packagesOf(artifactsOf(t, root)))

			err := cmp.Or(b.setAside(c.leftover), b.pack())

			if c.isRefused {
				wantError(t, err, "untracked settings aside: "+c.leftover)
			} else if err != nil {
				t.Error(err)
			}
		})
	}
}

// TestHiddenSettingsOfRealTools checks that each tool's own untracked settings stop a rerun, even
// those that tesd's prediction does not read.
func TestHiddenSettingsOfRealTools(t *testing.T) {
	testenv.SkipUnlessLong(t)
	for _, c := range []struct{ tool, leftover, text string }{
		{tool: "npm", leftover: ".npmrc", text: "scope=co\n@co:registry=URL/house/"},
		{tool: "pnpm", leftover: ".npmrc", text: "registry=URL/house/"},
		{tool: "yarn", leftover: ".yarnrc.yml", text: "npmPublishRegistry: URL/house/"},
		{tool: "bun", leftover: ".env", text: "NPM_CONFIG_REGISTRY=URL/house/"},
	} {
		t.Run(c.tool, func(t *testing.T) {
			r := newRegistries(t, c.tool, "a", "")
			r.write(files{"package.json": `{"name": "a", "version": "1.0.0"}`, c.leftover: c.text})
			r.sh("repo", r.setUp)
			b := r.batch(r.index.Environ, artifactsOf(t, r.dir+"/repo")...)

			err := cmp.Or(b.Check(t.Context()), b.setAside(c.leftover), b.pack())

			for _, part := range []string{"go to " + r.index.URL + "/user", "instead of " + r.index.URL + "/house", c.leftover} {
				wantError(t, err, part)
			}
		})
	}
}
