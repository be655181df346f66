package upload_test

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/tesd/tesd/cmd/tesd/internal/release/publish/upload"
)

const outdated = "they may be outdated: dist/a.js"

// openBuilt returns a workspace whose a/dist/a.js is from 2021. The package a has a hook.
func openBuilt(t *testing.T) *batch {
	b := checkoutCase{flags: []string{"public"}}.open(t, files{
		"package.json": `{"private": true, "workspaces": ["a"]}`, ".gitignore": "dist\n/a/README.md", "README.md": "built",
		"a/package.json": packageWith(`"files": ["dist"], "scripts": {"prepare": "husky"}`),
	})
	b.writeInYear(2021, "a/dist/a.js")
	return b
}

// writeInYear gives a file a modification time. It creates one that is missing.
func (b *batch) writeInYear(year int, name string) {
	if _, err := os.Stat(filepath.Join(b.root, name)); err != nil {
		b.write(files{name: "built"})
		must(b.t, os.Chmod(filepath.Join(b.root, name), 0o644))
	}
	must(b.t, os.Chtimes(filepath.Join(b.root, name), time.Time{}, time.Date(year, 1, 1, 0, 0, 0, 0, time.UTC)))
}

// packWithoutBuild starts a run for a commit without publish.build. hook stands for the hooks.
func (b *batch) packWithoutBuild(source string, hook func()) error {
	started := time.Now()
	b.open(b.Packages)
	hook()
	_, err := b.Pack(b.t.Context(), upload.PackOptions{
		Dir: b.t.TempDir(), Started: started, Source: source,
		Run: func(ctx context.Context, _ *upload.Package, cmd *exec.Cmd) error { return b.run(ctx, cmd) },
	})
	return err
}

// TestOnlyWritingIsBuilding checks that an old build stays old unless a hook writes its code.
func TestOnlyWritingIsBuilding(t *testing.T) {
	useFakeManagers(t)
	for name, c := range map[string]struct {
		hook func(*batch)
		want string
	}{
		"the hook does nothing": {hook: func(*batch) {}, want: outdated},
		"it copies a README":    {hook: func(b *batch) { b.writeInYear(2022, "a/README.md") }, want: outdated},
		"it copies other texts": {hook: func(b *batch) {
			b.writeInYear(2022, "a/dist/README.zh-CN.md")
			b.writeInYear(2022, "a/dist/LICENSE-BSD")
			b.writeInYear(2022, "a/dist/COPYING.LIB")
			b.writeInYear(2022, "a/dist/ThirdPartyNotices.txt")
			b.writeInYear(2022, "a/dist/3rdpartylicenses.txt")
		}, want: outdated},
		"it builds license-checker": {hook: func(b *batch) { b.writeInYear(2022, "a/dist/license-checker") }},
		"it builds history.js":      {hook: func(b *batch) { b.writeInYear(2022, "a/dist/history.js") }},
		"it makes a program":        {hook: func(b *batch) { must(b.t, os.Chmod(filepath.Join(b.root, "a/dist/a.js"), 0o755)) }, want: outdated},
		"it restores from a cache":  {hook: func(b *batch) { b.writeInYear(2019, "a/dist/a.js") }},
		"it copies only a README": {hook: func(b *batch) {
			must(b.t, os.RemoveAll(filepath.Join(b.root, "a/dist")))
			b.writeInYear(2022, "a/README.md")
		}},
	} {
		t.Run(name, func(t *testing.T) {
			b := openBuilt(t)

			err := b.packWithoutBuild("start", func() { c.hook(b) })

			if c.want == "" {
				must(t, err)
			} else {
				wantError(t, err, c.want)
			}
		})
	}
}

// TestEarlierBuildCountsOnlyForItsRelease checks that what a dry run has built passes in the next
// run, but only with the same version, commit and files.
func TestEarlierBuildCountsOnlyForItsRelease(t *testing.T) {
	useFakeManagers(t)
	for name, c := range map[string]struct {
		source, version string
		edits           files
		want            string
	}{
		"the same release": {source: "start", version: "1.0.0"},
		"another commit":   {source: "later", version: "1.0.0", want: outdated},
		"another version":  {source: "start", version: "1.0.1", want: outdated},
		"a changed file":   {source: "start", version: "1.0.0", edits: files{"a/dist/a.js": "of another branch"}, want: outdated},
		"another file":     {source: "start", version: "1.0.0", edits: files{"a/dist/b.js": "built"}, want: outdated},
	} {
		t.Run(name, func(t *testing.T) {
			b := openBuilt(t)
			must(t, b.packWithoutBuild("start", func() { b.writeInYear(2021, "a/dist/a.js") }))
			b.Packages[0].Artifacts[0].Version = c.version
			b.write(files{"a/package.json": `{"name": "@co/a", "version": "` + c.version + `", "files": ["dist"]}`})
			b.write(c.edits)

			err := b.packWithoutBuild(c.source, func() {})

			if c.want == "" {
				must(t, err)
			} else {
				wantError(t, err, c.want)
			}
		})
	}
}
