package upload_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tesd/tesd/cmd/tesd/internal/release/publish/upload"
	"github.com/tesd/tesd/internal/test/indextest"
	"github.com/tesd/tesd/internal/test/testenv"
)

// TestHooks checks that an upload by tesd runs the same lifecycle scripts, in the same order, as the package manager's own publish
// command. That command uploads 1.0.0 to give the expected log, and tesd then uploads 1.0.1.
func TestHooks(t *testing.T) {
	testenv.SkipUnlessMatrices(t)
	t.Parallel()
	for tool, c := range map[string]struct{ lockFile, dir, publish string }{
		"npm":  {"package-lock.json", "member", "npm publish"},
		"pnpm": {"pnpm-workspace.yaml", ".", "pnpm publish --no-git-checks"},
		"bun":  {"bun.lockb", ".", "bun publish"},
		"yarn": {".yarnrc.yml", ".", "touch yarn.lock; yarn install --no-immutable; yarn npm publish"},
	} {
		t.Run(tool, func(t *testing.T) {
			t.Parallel()
			testenv.Need(t, tool)
			f := &fixture{T: t, dir: t.TempDir(), index: indextest.EmptyNPM(t)}
			repo, log := filepath.Join(f.dir, "repo"), filepath.Join(f.dir, "log")
			scripts := make(map[string]string)
			for hook := range strings.FieldsSeq("prepublish prepublishOnly prepack prepare postpack publish postpublish") {
				scripts[hook] = fmt.Sprintf("echo %s $npm_package_name >> %s", hook, log)
			}
			setVersion := func(version string) {
				manifest, _ := json.Marshal(map[string]any{"name": tool + "-kelp", "version": version, "scripts": scripts})
				writeFile(t, repo, c.dir+"/package.json", string(manifest))
			}
			takeLog := func() string {
				text, err := os.ReadFile(log)
				if err := errors.Join(err, os.Remove(log)); err != nil {
					t.Fatal(err)
				}
				return string(text)
			}
			writeFile(t, repo, c.lockFile, "")
			if c.dir != "." {
				writeFile(t, repo, "package.json", `{"private": true, "workspaces": ["member"]}`)
			}
			setVersion("1.0.0")
			f.sh("repo/"+c.dir, c.publish)
			want := takeLog()
			if tool == "yarn" { // it cannot upload an archive, so it packs again
				want += want
			}

			release := func(version string) {
				setVersion(version)
				b := f.batch(f.index.Environ, artifactsOf(t, repo)...)
				if err := b.pack(); err != nil {
					t.Fatal(err)
				}
				if err := b.upload(upload.Options{}); err != nil {
					t.Fatal(err)
				}
			}
			release("1.0.1")
			if got := takeLog(); got != want {
				t.Errorf("tesd runs\n%swant\n%s", got, want)
			}

			if tool == "npm" {
				writeFile(t, repo, ".npmrc", "ignore-scripts=true\n")
				release("1.0.2")
				got, _ := os.ReadFile(log) // npm 10 runs prepare despite the setting
				if len(got) > 0 && string(got) != "prepare npm-kelp\n" {
					t.Errorf("with ignore-scripts, tesd runs\n%s", got)
				}
			}
		})
	}
}
