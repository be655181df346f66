package upload_test

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/tesd/tesd/cmd/tesd/internal/release/publish/upload"
	"github.com/tesd/tesd/internal/test/indextest"
	"github.com/tesd/tesd/internal/test/testenv"
)

func wantError(t *testing.T, err error, text string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		t.Errorf("got %v, want %q", err, text)
	}
}

// TestCargoRegistryRefuses checks that tesd waits for a Cargo registry's rate limit for up to --wait, and does not take a yanked
// version for a successful upload. The workspace has the crate kelp, which goes first, and reef, which needs it.
func TestCargoRegistryRefuses(t *testing.T) {
	testenv.SkipUnlessLong(t)
	t.Parallel()
	f := newFixture(t, "cargo", indextest.Cargo(t))
	refuseOnce := func(method string, status int, detail string) {
		var refused atomic.Bool
		f.index.Intercept(func(w http.ResponseWriter, r *http.Request) bool {
			if r.Method != method || refused.Swap(true) {
				return false
			}
			http.Error(w, fmt.Sprintf(`{"errors": [{"detail": %q}]}`, detail), status)
			return true
		})
	}
	limitUntil := func(method string, next time.Time) {
		refuseOnce(method, http.StatusTooManyRequests, "Please try again after "+next.UTC().Format(http.TimeFormat)+" and see the manual.")
	}
	b := f.batch(f.index.Environ, f.artifacts[0])
	b.Wait = 30 * time.Minute

	// A look-up waits for the rate limit to end.
	limitUntil(http.MethodGet, time.Now())
	if existing, err := b.Existing(t.Context(), stopAtOnce); err != nil || len(existing) > 0 || !strings.Contains(b.log, "limits the rate") {
		t.Fatalf("Existing() = %v, %v after\n%s", existing, err, b.log)
	}
	if _, err := os.Stat(f.dir + "/repo/Cargo.lock"); err == nil {
		t.Error("the look-up has written a lock file")
	}
	b.log = ""
	if err := b.pack(); err != nil {
		t.Fatal(err)
	}

	// A yanked version is refused as a duplicate, although the index does not list it.
	refuseOnce(http.MethodPut, http.StatusBadRequest, "crate version `1.0.0` is already uploaded")
	wantError(t, b.upload(upload.Options{Rerun: true}), "does not list it")

	// An upload waits for a short limit, but not for one beyond --wait.
	limitUntil(http.MethodPut, time.Now().Add(time.Hour))
	wantError(t, b.upload(upload.Options{}), "would exceed --wait 30m")
	limitUntil(http.MethodPut, time.Now())
	if err := b.upload(upload.Options{}); err != nil || !strings.Contains(b.log, "limits the rate") {
		t.Fatalf("got %v after\n%s", err, b.log)
	}

	// A rerun packs the crate that the index has together with the one that it lacks.
	b = f.batch(f.index.Environ, f.artifacts...)
	if err := b.pack(); err != nil {
		t.Fatal(err)
	}
	if err := b.upload(upload.Options{Rerun: true}); err != nil || !strings.Contains(b.log, "kelp@1.0.0 is already in the index") {
		t.Fatalf("got %v after\n%s", err, b.log)
	}
}

// TestCrateAwaitsScript checks that crates which need one with an upload script are judged by their lists of files,
// because Cargo cannot pack them earlier. Here shoal needs reef, which needs kelp. The independent tide is still
// inspected.
func TestCrateAwaitsScript(t *testing.T) {
	testenv.SkipUnlessLong(t)
	t.Parallel()
	f := newFixture(t, "cargo", indextest.Cargo(t))
	for name, dependency := range map[string]string{"shoal": `reef = {path = "../reef", version = "1.0.0", registry = "local"}`, "tide": ""} {
		writeFile(t, f.dir, "repo/p/"+name+"/Cargo.toml", "[package]\nname = '"+name+"'\nversion = '1.0.0'\nedition = '2021'\n[dependencies]\n"+dependency)
		writeFile(t, f.dir, "repo/p/"+name+"/src/lib.rs", "")
	}
	packages := packagesOf(artifactsOf(t, f.dir+"/repo"))
	packages[0].Script = "cargo publish --allow-dirty --no-verify" // kelp
	packages[3].Needs = nil                                        // tide
	b := newBatch(t, f.dir+"/repo", f.index.Environ, packages)
	writeFile(t, f.dir, "repo/p/shoal/login.toml", "made up")
	wantError(t, b.pack(), "cannot upload shoal with files that git does not track")
	must(t, os.Remove(f.dir+"/repo/p/shoal/login.toml"))
	if err := b.pack(); err != nil || !strings.HasSuffix(b.log, "the lists of files of reef@1.0.0, shoal@1.0.0\n") {
		t.Fatalf("got %v after\n%s", err, b.log)
	}
	if len(b.archives) != 1 || b.archives[0].Name != "tide-1.0.0.crate" {
		t.Errorf("the inspected archives are %v", b.archives)
	}

	// Cargo packs again, so a file that a script adds in the meantime would go out.
	writeFile(t, f.dir, "repo/p/shoal/login.toml", "made up")
	writeFile(t, f.dir, "repo/p/tide/login.toml", "made up")
	err := b.upload(upload.Options{})
	for _, name := range []string{"shoal", "tide"} {
		wantError(t, err, name+"@1.0.0: the package has gained these files since tesd inspected it: login.toml.")
		must(t, os.Remove(f.dir+"/repo/p/"+name+"/login.toml"))
	}
	must(t, b.Upload(t.Context(), packages[2], upload.Options{Uncommitted: true, Run: b.run}))
	must(t, b.Upload(t.Context(), packages[3], upload.Options{Uncommitted: true, Run: b.run}))
}

// TestOldCargoUploadsWithoutInspection checks that with Cargo 1.89, a workspace is uploaded without being packed first.
// The fake cargo logs its arguments, prints $SAYS, and writes nothing.
func TestOldCargoUploadsWithoutInspection(t *testing.T) {
	testenv.Need(t, "sh")
	bin, root := t.TempDir(), t.TempDir()
	writeFile(t, bin, "cargo", "#!/bin/sh\necho \"$*\" >> ../calls; echo \"$SAYS\"\n")
	t.Setenv("PATH", bin+":"+os.Getenv("PATH"))
	writeFile(t, root, "repo/Cargo.toml", "[workspace]\nmembers = ['a', 'b']\n")
	for _, name := range []string{"a", "b"} {
		writeFile(t, root, "repo/"+name+"/Cargo.toml", "[package]\nname = '"+name+"'\nversion = '1.0.0'\npublish = ['own']\n")
	}
	root += "/repo"
	withCargo := func(says string) *batch {
		return newBatch(t, root, []string{"SAYS=" + says}, packagesOf(artifactsOf(t, root)))
	}

	// An unreadable version is an error, and a newer Cargo is expected to pack.
	wantError(t, withCargo("hello").pack(), `cargo --version has printed "hello"`)
	wantError(t, withCargo("cargo 1.100.0").pack(), "b@1.0.0: cargo has reported success, but has written no archive")

	b := withCargo("cargo 1.89.0 (c24e10642 2025-06-23)")
	if err := errors.Join(b.pack(), b.upload(upload.Options{})); err != nil || !strings.Contains(b.log, "Cargo 1.89 cannot pack") {
		t.Fatalf("got %v after\n%s", err, b.log)
	}
	if calls, _ := os.ReadFile(root + "/calls"); !strings.HasSuffix(string(calls), "publish --package=b --registry=own --allow-dirty\n") {
		t.Errorf("the calls are\n%s", calls)
	}

	// Submodules need no archive. Here, the one that is not checked out is inside another one.
	f := &fixture{T: t, dir: root, index: &indextest.Index{Environ: testenv.Confine(t, t.TempDir())}}
	f.sh(".", `submodule() { mkdir $1; touch .gitmodules; git update-index --add --cacheinfo 160000,$(printf %040d 1),$1; }
		submodule b/vendor; cd b/vendor; git init -q; submodule inner`)
	wantError(t, withCargo("cargo 1.89.0").pack(), "would include the submodule b/vendor/inner,")

	// If git fails there, tesd cannot know what is missing.
	writeFile(t, root, "b/vendor/.git/index", "damaged")
	wantError(t, b.pack(), "checking the files within b/vendor")
}

// TestLoginOfNPM checks that credentials are judged correctly where "npm whoami" does not tell: if the registry names
// no user, or the job exchanges an ID token.
func TestLoginOfNPM(t *testing.T) {
	testenv.SkipUnlessLong(t)
	t.Parallel()
	f := newFixture(t, "npm", indextest.EmptyNPM(t))
	f.index.Intercept(func(w http.ResponseWriter, r *http.Request) bool {
		isExchange := strings.Contains(r.URL.Path, "/oidc/token/exchange/")
		switch {
		case r.URL.Path == "/-/whoami":
			io.WriteString(w, "{}")
		case isExchange && r.Header.Get("Authorization") == "Bearer trusted":
			io.WriteString(w, `{"token": "short-lived"}`)
		case isExchange:
			http.Error(w, `{"message": "no such publisher"}`, http.StatusNotFound)
		default:
			return false
		}
		return true
	})
	checkJob := func(idToken string) error {
		environ := slices.Concat(f.index.LoggedOut, []string{"GITLAB_CI=true", "NPM_ID_TOKEN=" + idToken})
		return f.batch(environ, f.artifacts[0]).check()
	}
	if err := f.batch(f.index.Environ, f.artifacts[0]).check(); err != nil {
		t.Errorf("a registry that names no user: %v", err)
	}
	if err := checkJob("trusted"); err != nil {
		t.Errorf("a trusted job: %v", err)
	}
	if err := checkJob("other"); !errors.Is(err, upload.ErrCredentials) || !strings.Contains(err.Error(), "no such publisher") {
		t.Errorf("another job: %v", err)
	}

	testenv.Need(t, "pnpm")
	writeFile(t, f.dir, "repo/pnpm-lock.yaml", "")
	if err := checkJob("trusted"); err != nil {
		t.Errorf("a trusted job with pnpm: %v", err)
	}
	wantError(t, checkJob("other"), "pnpm has no valid token")
}

// TestWithoutEmptySecrets checks that the empty tokens of uv, Cargo and Poetry are removed from the environment, and
// nothing else.
func TestWithoutEmptySecrets(t *testing.T) {
	kept := []string{"NPM_TOKEN=", "UV_PUBLISH_PASSWORD=p", "UV_INDEX="}
	empty := []string{"UV_PUBLISH_TOKEN=", "CARGO_REGISTRY_TOKEN=", "CARGO_REGISTRIES_OWN_TOKEN=", "POETRY_PYPI_TOKEN_PYPI="}
	if got := upload.WithoutEmptySecrets(slices.Concat(empty, kept)); !slices.Equal(got, kept) {
		t.Errorf("got %q, want %q", got, kept)
	}
}

// TestEmptyPasswordOfUV checks that uv keeps an empty password only beside its own user name.
func TestEmptyPasswordOfUV(t *testing.T) {
	for _, c := range []struct {
		name, user, password string
		isKept               bool
	}{
		{name: "an index", user: "UV_INDEX_CORP_USERNAME=t", password: "UV_INDEX_CORP_PASSWORD=", isKept: true},
		{name: "an upload", user: "UV_PUBLISH_USERNAME=t", password: "UV_PUBLISH_PASSWORD=", isKept: true},
		{name: "two missing secrets", user: "UV_INDEX_CORP_USERNAME=", password: "UV_INDEX_CORP_PASSWORD="},
		{name: "the user of another index", user: "UV_INDEX_LAB_USERNAME=t", password: "UV_INDEX_CORP_PASSWORD="},
		{name: "Poetry", user: "POETRY_HTTP_BASIC_CORP_USERNAME=t", password: "POETRY_HTTP_BASIC_CORP_PASSWORD="},
	} {
		got := upload.WithoutEmptySecrets([]string{c.password, c.user})
		if slices.Contains(got, c.password) != c.isKept {
			t.Errorf("%s: got %q; want the password kept: %t", c.name, got, c.isKept)
		}
	}
}

// TestPythonIndexThatCannotBeAsked checks that a rerun which cannot compare the wheel in the index
// uploads the missing source archive, once a person has accepted the version.
func TestPythonIndexThatCannotBeAsked(t *testing.T) {
	testenv.SkipUnlessLong(t)
	t.Parallel()
	f := newFixture(t, "uv", indextest.Python(t))
	// An earlier run has uploaded only the wheel.
	f.sh("repo", "uv build --package kelp --wheel --out-dir ../built; uv publish ../built/*.whl")
	b := f.batch(append(slices.Clone(f.index.Environ), "UV_DEFAULT_INDEX=http://127.0.0.1:1/"), f.artifacts[0])
	if err := b.pack(); err != nil {
		t.Fatal(err)
	}
	wantError(t, b.upload(upload.Options{Rerun: true}), "--accept-upload kelp@1.0.0")
	b.Packages[0].IsAccepted = true
	must(t, b.upload(upload.Options{Rerun: true}))
	// This succeeds only if the index has the source archive.
	f.sh("user", "echo kelp | uv pip compile --no-deps --no-binary kelp -")
}
