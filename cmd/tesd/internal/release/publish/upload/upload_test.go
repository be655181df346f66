package upload_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/rogpeppe/go-internal/txtar"
	"github.com/tesd/tesd/cmd/tesd/internal/release/publish/upload"
	"github.com/tesd/tesd/cmd/tesd/internal/release/workspace"
	"github.com/tesd/tesd/internal/test/indextest"
	"github.com/tesd/tesd/internal/test/testenv"
)

// A fixture is an archive in testdata. Its comment is a script that prepares the workspace in repo. The script
// user/judge.sh installs the uploaded packages into an empty project and uses them.
type fixture struct {
	*testing.T
	dir       string
	index     *indextest.Index
	artifacts []workspace.Artifact // dependencies first
}

func newFixture(t *testing.T, tool string, index *indextest.Index) *fixture {
	testenv.Need(t, tool)
	archive, err := txtar.ParseFile("testdata/" + tool + ".txtar")
	if err != nil {
		t.Fatal(err)
	}
	f := &fixture{T: t, dir: t.TempDir(), index: index}
	if err := txtar.Write(archive, f.dir); err != nil {
		t.Fatal(err)
	}
	f.sh("repo", string(archive.Comment))
	f.artifacts = artifactsOf(t, filepath.Join(f.dir, "repo"))
	return f
}

func artifactsOf(t *testing.T, root string) (artifacts []workspace.Artifact) {
	w, err := workspace.Load(root, workspace.Options{})
	if err != nil {
		t.Fatal(err)
	}
	for _, p := range w.Packages {
		artifacts = append(artifacts, p.Artifacts(p.Version)...)
	}
	slices.SortFunc(artifacts, func(a, b workspace.Artifact) int { return strings.Compare(a.Dir, b.Dir) })
	return artifacts
}

func (f *fixture) sh(dir, script string) string {
	f.Helper()
	cmd := exec.Command("sh", "-ec", script)
	cmd.Dir, cmd.Env = filepath.Join(f.dir, dir), f.index.Environ
	output, err := cmd.CombinedOutput()
	if err != nil {
		f.Fatalf("%s: %v\n%s", script, err, output)
	}
	return string(output)
}

func (f *fixture) batch(environ []string, artifacts ...workspace.Artifact) *batch {
	return newBatch(f.T, filepath.Join(f.dir, "repo"), environ, packagesOf(artifacts))
}

// packagesOf returns packages each of which depends on the previous one. They count as released,
// because an index that keeps nothing could not confirm a first upload.
func packagesOf(artifacts []workspace.Artifact) (packages []*upload.Package) {
	var needs []string
	for _, a := range artifacts {
		packages = append(packages, &upload.Package{
			ID: a.Name, Version: a.Version, Dir: a.Dir, Artifacts: []workspace.Artifact{a}, Needs: needs, HasRelease: true,
		})
		needs = []string{a.Name}
	}
	return packages
}

// A batch is an [upload.Batch] whose commands get no other environment than environ.
type batch struct {
	*upload.Batch
	t        *testing.T
	root     string
	checkout *upload.Checkout
	environ  []string
	home     string                // set only for a [checkoutCase]
	execute  func(*exec.Cmd) error // runs a command that packs or uploads

	prepared []string         // see [upload.PackOptions.Prepared]
	archives []upload.Archive // set by pack
	lastEnv  []string         // of the last upload of a [checkoutCase]

	mu  sync.Mutex
	log string
}

// newBatch returns a located batch for tests that are not about the statement of an index. As if by
// --index, its packages may go to the public index, to loopback, and to two registries of Cargo.
func newBatch(t *testing.T, root string, environ []string, packages []*upload.Package) *batch {
	for _, args := range [][]string{{"init", "-q", root}, {"-C", root, "add", ".", ":!*/vendor"}} {
		if output, err := exec.Command("git", args...).CombinedOutput(); err != nil {
			t.Fatalf("git %s: %v\n%s", args, err, output)
		}
	}
	b := &batch{t: t, root: root, checkout: upload.Open(root, environ), environ: environ, execute: (*exec.Cmd).Run}
	b.checkout.OtherIndexes = []string{"public", "127.0.0.1", "own", "set"}
	b.open(packages)
	return b
}

// open replaces the packages. The checkout still knows the settings, for which it has had to start the package manager.
func (b *batch) open(packages []*upload.Package) {
	b.openUnlocated(packages)
	b.Locate(b.t.Context()) // every later step repeats a refusal
}

func (b *batch) openUnlocated(packages []*upload.Package) {
	logf := func(format string, args ...any) {
		b.mu.Lock()
		defer b.mu.Unlock()
		b.log += fmt.Sprintf(format+"\n", args...)
	}
	warnf := func(format string, args ...any) { logf("warning: "+format, args...) }
	var err error
	b.Batch, err = b.checkout.NewBatch(b.t.Context(), packages, upload.State{}, 0, logf, warnf)
	if err != nil {
		b.t.Fatal(err)
	}
}

func (b *batch) run(_ context.Context, cmd *exec.Cmd) error {
	cmd.Env = slices.Concat(b.environ, cmd.Env)
	return b.execute(cmd)
}

// check takes the steps that precede the look-ups.
func (b *batch) check() error {
	if err := b.Locate(b.t.Context()); err != nil {
		return err
	}
	return b.Check(b.t.Context())
}

// stopAtOnce is an [upload.NoAnswer] that makes each missing answer an error.
func stopAtOnce(_ string, err error) error { return err }

func (b *batch) offer(a workspace.Artifact) (workspace.Offer, error) {
	offers, err := b.Offers(b.t.Context(), []workspace.Artifact{a}, stopAtOnce)
	return offers[a.Key()], err
}

func (b *batch) pack() (err error) {
	run := func(ctx context.Context, _ *upload.Package, cmd *exec.Cmd) error { return b.run(ctx, cmd) }
	b.archives, err = b.Pack(b.t.Context(), upload.PackOptions{Dir: b.t.TempDir(), Uncommitted: true, HasBuild: true, Prepared: b.prepared, Run: run})
	return err
}

func (b *batch) upload(o upload.Options) error {
	o.Run = b.run
	o.Uncommitted = true
	return b.Each(b.t.Context(), "uploading", func(p *upload.Package) error {
		return errors.Join(b.Upload(b.t.Context(), p, o), b.Finish(b.t.Context(), p))
	})
}

func (b *batch) wantMissing(want bool) {
	b.t.Helper()
	for _, l := range b.LookUp(b.t.Context()) {
		if l.Missing != want || l.Err != nil {
			b.t.Fatalf("LookUp() = %+v; want Missing to be %v", l, want)
		}
	}
}

// TestRealPackageManagers checks that tesd recognizes, in the output of each real package manager, a missing token, a version that
// exists, one that does not, and a refused look-up. TestUploadWithRealTools in cmd/tesd covers the ordinary release.
func TestRealPackageManagers(t *testing.T) {
	testenv.SkipUnlessMatrices(t)
	t.Parallel()
	npm := indextest.SharedNPM(t)
	for tool, start := range map[string]func(testing.TB) *indextest.Index{
		"npm": npm, "pnpm": npm, "yarn": npm, "bun": npm,
		"cargo": indextest.Cargo, "uv": indextest.Python, "poetry": indextest.Python,
	} {
		t.Run(tool, func(t *testing.T) {
			t.Parallel()
			f := newFixture(t, tool, start(t))
			if err := f.batch(f.index.LoggedOut, f.artifacts[0]).check(); !errors.Is(err, upload.ErrCredentials) {
				t.Errorf("without a token, Check gives %v", err)
			}
			artifact := f.artifacts[len(f.artifacts)-1] // its name has a scope, or needs to be normalized
			if tool == "cargo" {
				artifact = f.artifacts[0] // the other crate needs this one in the index
			}
			b := f.batch(f.index.Environ, artifact)
			if err := b.pack(); err != nil {
				t.Fatal(err)
			}
			if err := b.upload(upload.Options{}); err != nil {
				t.Fatal(err)
			}
			b.wantMissing(false)
			if err := b.upload(upload.Options{}); !errors.Is(err, upload.ErrExists) {
				t.Errorf("the second upload gives %v", err)
			}

			artifact.Version = "1.0.1"
			b.open(packagesOf([]workspace.Artifact{artifact}))
			b.wantMissing(true)
			offer, err := b.offer(artifact)
			if tool == "uv" || tool == "cargo" {
				if offer.Latest != "1.0.0" || !offer.IsPartial || err != nil {
					t.Errorf("Offer() = %+v, %v; want only the latest version, 1.0.0", offer, err)
				}
			} else if offer.Latest != "1.0.0" || !slices.Equal(offer.Versions, []string{"1.0.0"}) || err != nil {
				t.Errorf("Offer() = %+v, %v; want 1.0.0 as the only and the latest version", offer, err)
			}
			f.index.Intercept(func(w http.ResponseWriter, _ *http.Request) bool {
				http.Error(w, "{}", http.StatusUnauthorized)
				return true
			})
			if l := b.LookUp(t.Context())[0]; l.Err == nil {
				t.Errorf("after status 401, LookUp() = %+v", l)
			}

			// For a member outside the release, only a missing login is no failure.
			b.checkout.Artifacts = []workspace.Artifact{artifact}
			for status, cannotBeAsked := range map[int]bool{http.StatusUnauthorized: true, http.StatusNotImplemented: false, http.StatusOK: false} {
				f.index.Intercept(func(w http.ResponseWriter, _ *http.Request) bool {
					w.Header().Set("Content-Type", "text/html")
					w.WriteHeader(status)
					fmt.Fprint(w, `<a href="/in">Sign in</a>`)
					return true
				})
				b.open(nil)
				if offer, err := b.offer(artifact); err == nil || errors.Is(err, upload.ErrNoIndex) != cannotBeAsked {
					t.Errorf("after status %d, got %+v, %v; want an error that is ErrNoIndex: %t", status, offer, err, cannotBeAsked)
				}
			}
		})
	}
}

// TestCargoIndexThatIsDown checks that an index that drops the connection gives an error, and is not taken to have or
// to lack the version. A rerun would skip the upload of a version that exists.
func TestCargoIndexThatIsDown(t *testing.T) {
	f := newFixture(t, "cargo", indextest.Cargo(t))
	f.index.Intercept(func(http.ResponseWriter, *http.Request) bool { panic(http.ErrAbortHandler) })
	if l := f.batch(f.index.Environ, f.artifacts[0]).LookUp(t.Context())[0]; l.Err == nil || l.Missing {
		t.Errorf("LookUp() = %+v", l)
	}
}

// TestHalfUploadedPythonVersionIsCompleted checks that if the index refuses the second of a version's two files, a
// rerun uploads only that one.
func TestHalfUploadedPythonVersionIsCompleted(t *testing.T) {
	testenv.SkipUnlessLong(t)
	t.Parallel()
	f := newFixture(t, "uv", indextest.Python(t))
	b := f.batch(f.index.Environ, f.artifacts[0])
	var uploads atomic.Int32
	f.index.Intercept(func(w http.ResponseWriter, r *http.Request) bool {
		if r.Method == http.MethodPost && uploads.Add(1) == 2 {
			http.Error(w, "over quota", http.StatusForbidden)
			return true
		}
		return false
	})
	if err := b.pack(); err != nil {
		t.Fatal(err)
	}
	if err := b.upload(upload.Options{}); err == nil || errors.Is(err, upload.ErrExists) || !strings.Contains(err.Error(), "over quota") {
		t.Fatalf("the first upload gives %v", err)
	}
	// The ID token of a job is good for one call, so the rerun must not spend it on the file that the index has.
	// It adds one request to the two of the first run.
	if err := b.upload(upload.Options{Rerun: true}); err != nil || uploads.Load() != 3 {
		t.Fatalf("the rerun gives %v, after %d requests in all", err, uploads.Load())
	}

	// Users can now get both the wheel and the source archive.
	f.sh("user", "uv pip install --target wheel --only-binary kelp kelp; uv pip compile --no-deps --no-binary kelp - <<EOF\nkelp\nEOF")
}

// TestWorkspaceChoosesItsPackageManager checks that the field packageManager or else the lock file decides the tool for
// uploads. Yarn 1 leaves them to npm.
func TestWorkspaceChoosesItsPackageManager(t *testing.T) {
	const node, python = `{"name": "a", "version": "1.0.0"}`, "[project]\nname = 'a'\nversion = '1.0.0'\n"
	for _, c := range []struct {
		want  string
		files map[string]string
	}{
		{"npm", map[string]string{"package.json": node}},
		{"npm", map[string]string{"package.json": node, "yarn.lock": "# yarn lockfile v1\n"}},
		{"yarn", map[string]string{"package.json": node, "yarn.lock": "\n__metadata:\n  version: 8\n"}},
		{"pnpm", map[string]string{"package.json": node, "pnpm-lock.yaml": ""}},
		{"bun", map[string]string{"package.json": node, "bun.lockb": ""}},
		{"pnpm", map[string]string{"package.json": `{"name": "a", "version": "1.0.0", "packageManager": "pnpm@10.0.0"}`, ".yarnrc.yml": ""}},
		{"npm", map[string]string{"package.json": `{"name": "a", "version": "1.0.0", "packageManager": "yarn@1.22.0"}`}},
		{"uv", map[string]string{"pyproject.toml": python}},
		{"poetry", map[string]string{"pyproject.toml": python, "poetry.lock": ""}},
	} {
		root := t.TempDir()
		for name, text := range c.files {
			writeFile(t, root, name, text)
		}
		if got, err := workspace.ManagerOf(root, artifactsOf(t, root)[0]); got.Name != c.want {
			t.Errorf("%v: got %q, %v; want %s", c.files, got.Name, err, c.want)
		}
	}
}

// TestTokenVariable checks that the variable for an upload token is named after the index in the package's settings.
func TestTokenVariable(t *testing.T) {
	const crate, poetry = "[package]\nname = 'a'\nversion = '1.0.0'\n", "[tool.poetry]\nname = 'a'\nversion = '1.0.0'\n"
	for want, files := range map[string]map[string]string{
		"CARGO_REGISTRY_TOKEN":            {"Cargo.toml": crate + "publish = ['crates-io']\n"},
		"CARGO_REGISTRIES_IN_HOUSE_TOKEN": {"Cargo.toml": crate, ".cargo/config.toml": "registry.default = 'in-house'\n"},
		"POETRY_PYPI_TOKEN_PYPI":          {"pyproject.toml": poetry},
		"POETRY_PYPI_TOKEN_IN_HOUSE":      {"pyproject.toml": poetry, "poetry.toml": "[repositories.in-house]\nurl = 'u'\n"},
	} {
		root := t.TempDir()
		for name, text := range files {
			writeFile(t, root, name, text)
		}
		login, err := upload.JobLogin(t.Context(), root, nil, artifactsOf(t, root)[0])
		must(t, err)
		if got := login.TokenVariable; got != want {
			t.Errorf("%v: got %s, want %s", files, got, want)
		}
	}
}

// TestDistTag checks npm's dist-tag for a version. A pre-release uses its own name, or "next" if that is "latest" or
// looks like a version.
func TestDistTag(t *testing.T) {
	for _, c := range []struct {
		version  string
		backport bool
		want     string
	}{
		{version: "1.0.0", want: ""},
		{version: "1.0.0+build-1", want: ""},
		{version: "1.0.1", backport: true, want: "backport"},
		{version: "1.0.0-rc.0", want: "rc"},
		{version: "1.0.1-beta.2", backport: true, want: "beta"},
		{version: "1.0.0-0", want: "next"},
		{version: "1.0.0-v2.0", want: "next"},
		{version: "1.0.0-latest.0", want: "next"},
	} {
		if got := upload.DistTag(c.version, c.backport); got != c.want {
			t.Errorf("DistTag(%q, %v) = %q, want %q", c.version, c.backport, got, c.want)
		}
	}
}

// TestUnknownEcosystemIsAnError checks that no package manager stands in for one that tesd lacks.
func TestUnknownEcosystemIsAnError(t *testing.T) {
	gem := workspace.Artifact{Ecosystem: "ruby", Name: "oak", Dir: ".", Root: "."}

	_, err := upload.Open(t.TempDir(), nil).NewBatch(t.Context(), packagesOf([]workspace.Artifact{gem}), upload.State{}, 1, t.Logf, t.Logf)

	wantError(t, err, `tesd knows no package manager for oak, whose ecosystem is "ruby"`)
}
