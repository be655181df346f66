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

// TestOnlyNewPNPMIsAskedToStage checks that a rerun with an upload command calls "pnpm stage" only if
// pnpm has that command. An older one would run the user's script of that name.
func TestOnlyNewPNPMIsAskedToStage(t *testing.T) {
	testenv.Need(t, "sh")
	bin := t.TempDir()
	// The comment has the text by which tesd recognizes pnpm. The file "pinned" has its version.
	writeFile(t, bin, "pnpm", "#!/bin/sh\n# ERR_PNPM_GIT_NOT_CORRECT_BRANCH\ncase $1 in --version) cat pinned ;; stage) : > \"$STAGED\" ;; esac\n")
	writeFile(t, bin, "npm", "#!/bin/sh\n")
	t.Setenv("PATH", bin+":"+os.Getenv("PATH"))
	for name, c := range map[string]struct {
		files     files
		wantAsked bool
	}{
		"pnpm 11.2":               {files: files{"pinned": "11.2.0"}},
		"pnpm 11.3":               {files: files{"pinned": "11.3.0"}, wantAsked: true},
		"a member pins pnpm 11.2": {files: files{"pinned": "11.3.0", "a/pinned": "11.2.0", "a/.npmrc": ""}},
	} {
		t.Run(name, func(t *testing.T) {
			root, staged := t.TempDir(), filepath.Join(t.TempDir(), "staged")
			for name, text := range c.files {
				writeFile(t, root, name, text)
			}
			writeFile(t, root, "pnpm-workspace.yaml", "packages: [a]")
			writeFile(t, root, "a/package.json", `{"name": "a", "version": "1.0.0"}`)
			writeFile(t, root, ".env.local", "")
			scripted := &upload.Package{ID: "a", Version: "1.0.0", Script: "true", ScriptArtifacts: artifactsOf(t, root)}
			b := newBatch(t, root, []string{"STAGED=" + staged, "HOME=" + t.TempDir(), "PATH=" + os.Getenv("PATH")}, []*upload.Package{scripted})
			b.checkout.Stages = true

			err := cmp.Or(b.setAside(".env.local"), b.upload(upload.Options{Rerun: true}))

			_, statErr := os.Stat(staged)
			if isAsked := statErr == nil; err != nil || isAsked != c.wantAsked {
				t.Errorf("got the error %v and a call of pnpm stage: %t; want no error and %t", err, isAsked, c.wantAsked)
			}
		})
	}
}
