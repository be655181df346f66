package upload_test

import (
	"context"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"testing"
	"time"

	"github.com/tesd/tesd/cmd/tesd/internal/release/publish/upload"
	"github.com/tesd/tesd/cmd/tesd/internal/release/workspace"
)

const outdated = "they may be outdated: dist/a.js"

// openBuilt returns a workspace whose sources are from 2020, and whose a/dist/a.js is from 2021.
// The package a has a script, and depends on b through c.
func openBuilt(t *testing.T, script string) *batch {
	sources := files{
		"package.json": `{"private": true, "workspaces": ["a"]}`, ".gitignore": "dist",
		"a/package.json": packageWith(`"files": ["dist"], "scripts": {"` + script + `": "make"}`),
		"a/a.ts":         "", "a/CHANGELOG.md": "", "b/b.ts": "", "other/c.ts": "",
	}
	b := checkoutCase{flags: []string{"public"}}.open(t, sources)
	for name := range sources {
		b.writeInYear(2020, name)
	}
	b.writeInYear(2021, "a/dist/a.js")
	between := &workspace.Package{ID: "c", Dependencies: []*workspace.Dependency{{On: &workspace.Package{ID: "b"}}}}
	b.Packages[0].Member = &workspace.Package{ID: "a", Dependencies: []*workspace.Dependency{{On: between}}}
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

// packWithoutBuild starts a run without publish.build, in which hook does the work of the hooks.
func (b *batch) packWithoutBuild(hook func()) error {
	started := time.Now()
	b.open(b.Packages)
	hook()
	_, err := b.Pack(b.t.Context(), upload.PackOptions{
		Dir: b.t.TempDir(), Started: started,
		Owners: func(file string) []string { return []string{path.Dir(file)} },
		Run:    func(ctx context.Context, _ *upload.Package, cmd *exec.Cmd) error { return b.run(ctx, cmd) },
	})
	return err
}

// TestIncrementalBuildIsCurrent checks that files which no hook has had to write are current, unless
// a source is newer.
func TestIncrementalBuildIsCurrent(t *testing.T) {
	useFakeManagers(t)
	for name, c := range map[string]struct{ script, newer, want string }{
		"nothing is newer":          {script: "prepack"},
		"a source is":               {script: "prepack", newer: "a/a.ts", want: outdated},
		"that of a dependency is":   {script: "prepack", newer: "b/b.ts", want: outdated},
		"that of another member is": {script: "prepack", newer: "other/c.ts"},
		"the manifest is":           {script: "prepare", newer: "a/package.json"},
		"the changelog is":          {script: "prepublishOnly", newer: "a/CHANGELOG.md"},
		"the script is no hook":     {script: "build", want: outdated},
		"the hook comes too late":   {script: "postpack", want: outdated},
	} {
		t.Run(name, func(t *testing.T) {
			b := openBuilt(t, c.script)
			if c.newer != "" {
				b.writeInYear(2022, c.newer)
			}

			err := b.packWithoutBuild(func() {})

			if c.want == "" {
				must(t, err)
			} else {
				wantError(t, err, c.want)
			}
		})
	}
}

// TestCachedBuildIsCurrent checks that files which a cache restores with old times are current, also
// in the next run, in which the cache has nothing to do, but not after a source has changed.
func TestCachedBuildIsCurrent(t *testing.T) {
	useFakeManagers(t)
	b := openBuilt(t, "prepack")
	b.writeInYear(2019, "a/dist/a.js")
	wantError(t, b.packWithoutBuild(func() {}), outdated)

	must(t, b.packWithoutBuild(func() { b.writeInYear(2019, "a/dist/a.js") }))
	must(t, b.packWithoutBuild(func() {}))

	must(t, os.Chtimes(filepath.Join(b.root, "a/a.ts"), time.Time{}, time.Now()))
	wantError(t, b.packWithoutBuild(func() {}), outdated)
}

// TestEarlierBuildCountsOnlyForItsVersion checks that what one release has built does not pass in
// the next, even if only the manifest has changed.
func TestEarlierBuildCountsOnlyForItsVersion(t *testing.T) {
	useFakeManagers(t)
	b := openBuilt(t, "build")
	must(t, b.packWithoutBuild(func() { b.writeInYear(2021, "a/dist/a.js") }))
	must(t, b.packWithoutBuild(func() {}))

	b.Packages[0].Artifacts[0].Version = "1.0.1"
	b.write(files{"a/package.json": `{"name": "@co/a", "version": "1.0.1", "files": ["dist"]}`})

	wantError(t, b.packWithoutBuild(func() {}), outdated)
}

// TestChmodIsNoBuild checks that an old program stays old if a hook only makes it executable.
func TestChmodIsNoBuild(t *testing.T) {
	useFakeManagers(t)
	b := openBuilt(t, "prepack")
	b.writeInYear(2022, "a/a.ts")

	err := b.packWithoutBuild(func() { must(t, os.Chmod(filepath.Join(b.root, "a/dist/a.js"), 0o755)) })

	wantError(t, err, outdated)
}
