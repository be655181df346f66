package upload_test

import (
	"encoding/base64"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/tesd/tesd/cmd/tesd/internal/release/publish/upload"
	"github.com/tesd/tesd/internal/test/testenv"
)

// Manifests that ask for provenance.
const (
	signedWithScope    = `{"name": "@co/a", "version": "1.0.0", "repository": "r", "publishConfig": {"provenance": true}}`
	signedWithoutScope = `{"name": "a", "version": "1.0.0", "repository": "r", "publishConfig": {"provenance": true}}`
)

// onGitHub returns the variables of a job that can sign, and some more.
func onGitHub(more ...string) []string {
	return append([]string{"GITHUB_ACTIONS=true", "ACTIONS_ID_TOKEN_REQUEST_URL=u"}, more...)
}

// TestProvenanceThatWouldBeRejected checks that tesd refuses it before the build, and nothing else.
func TestProvenanceThatWouldBeRejected(t *testing.T) {
	testenv.SkipUnlessWide(t)
	useFakeManagers(t)
	const (
		released    = `SAYS={"versions": ["0.9.0"]}`
		needsAccess = "cannot upload @co/a: npm adds provenance to a new or private package only if its access is public"
		ofBun       = "cannot upload a: the settings ask for provenance, which Bun cannot generate"
	)
	isNew := onGitHub("SAYS=E404", "STATUS=1")
	scoped := files{"package.json": signedWithScope}
	plain := files{"package.json": signedWithoutScope}
	withBun := files{"package.json": signedWithoutScope, "bun.lockb": ""}
	withPNPM := files{"package.json": signedWithScope, "pnpm-lock.yaml": ""}
	toHouse := files{"package.json": signedWithScope, ".npmrc": "@co:registry=" + house}
	onGitLab := func(runner, visibility string) []string {
		claims := base64.RawURLEncoding.EncodeToString([]byte(`{"runner_environment": "` + runner + `"}`))
		return []string{"GITLAB_CI=true", "SIGSTORE_ID_TOKEN=e30." + claims + ".x", "CI_PROJECT_VISIBILITY=" + visibility}
	}
	const otherRepository = "the manifests of a name another repository than acme/a"
	inAcme := onGitHub("GITHUB_REPOSITORY=acme/a")
	in := func(address string) files {
		return files{"package.json": `{"name": "a", "version": "1.0.0", "repository": {"url": "` + address + `"}, "publishConfig": {"provenance": true}}`}
	}
	event := t.TempDir()
	writeFile(t, event, "private", `{"repository": {"visibility": "private"}}`)
	for name, c := range map[string]checkoutCase{
		"Bun":               {files: withBun, environ: onGitHub(), wantRefusal: ofBun},
		"Bun by its .npmrc": {files: files{"package.json": `{"name": "a", "version": "1.0.0"}`, "bun.lockb": "", ".npmrc": "provenance=true"}, wantRefusal: ofBun},
		"an old Bun":        {files: withBun, environ: []string{"BUN_VERSION=1.4.3"}},
		"Bun without it":    {files: withBun, environ: []string{"npm_config_provenance=false"}},

		"a new package":                {files: scoped, environ: isNew, wantRefusal: needsAccess},
		"a new package with pnpm 11":   {files: withPNPM, environ: append(slices.Clip(isNew), "PNPM_VERSION=11.5.0"), wantRefusal: needsAccess},
		"a new package with pnpm 12":   {files: withPNPM, environ: append(slices.Clip(isNew), "npm_config_access=restricted")},
		"a new package that is public": {files: files{"package.json": signedWithScope, ".npmrc": "access=public"}, environ: isNew},
		"a new package without scope":  {files: plain, environ: isNew},
		"a released package":           {files: scoped, environ: onGitHub(released)},
		"an index that says private":   {files: toHouse, environ: onGitHub(released, "ACCESS=private"), wantRefusal: needsAccess},
		"an index that says public":    {files: toHouse, environ: onGitHub(released, "ACCESS=public")},

		"another owner":          {files: in("git+https://forge.example/old/a.git"), environ: inAcme, wantRefusal: otherRepository},
		"a longer name":          {files: in("https://forge.example/acme/a-js"), environ: inAcme, wantRefusal: otherRepository},
		"another case":           {files: in("github:Acme/a"), environ: inAcme, wantRefusal: otherRepository},
		"another one on GitLab":  {files: in("gitlab:old/a"), environ: append(onGitLab("gitlab-hosted", "public"), "CI_PROJECT_PATH=acme/a"), wantRefusal: otherRepository},
		"another one without it": {files: in("old/a"), environ: append(slices.Clip(inAcme), "npm_config_provenance=false")},
		"a short address":        {files: in("acme/a"), environ: inAcme},
		"an SSH address":         {files: in("git@forge.example:acme/a.git"), environ: inAcme},
		"the page of a folder":   {files: in("https://forge.example/acme/a/tree/main/p/a"), environ: inAcme},

		"a runner of GitHub":            {files: plain, environ: onGitHub("RUNNER_ENVIRONMENT=github-hosted")},
		"one's own on GitHub":           {files: plain, environ: onGitHub("RUNNER_ENVIRONMENT=self-hosted"), wantRefusal: "from a self-hosted runner"},
		"one's own and a private index": {files: toHouse, environ: onGitHub(released, "ACCESS=public", "RUNNER_ENVIRONMENT=self-hosted")},
		"one's own without it":          {files: plain, environ: onGitHub("RUNNER_ENVIRONMENT=self-hosted", "npm_config_provenance=false")},
		"private on GitHub":             {files: plain, environ: onGitHub("GITHUB_EVENT_PATH=" + event + "/private"), wantRefusal: "a repository that is private"},
		"a runner of GitLab":            {files: plain, environ: onGitLab("gitlab-hosted", "public")},
		"one's own on GitLab":           {files: plain, environ: onGitLab("self-hosted", "public"), wantRefusal: "from a self-hosted runner"},
		"internal on GitLab":            {files: plain, environ: onGitLab("gitlab-hosted", "internal"), wantRefusal: "a repository that is internal"},
	} {
		t.Run(name, func(t *testing.T) {
			c.flags = []string{"public"}
			b := c.open(t, nil)
			must(t, b.Locate(t.Context()))

			err := b.CheckRejections(t.Context())
			if err == nil {
				err = b.CheckProvenance(t.Context())
			}

			if c.wantRefusal == "" {
				must(t, err)
			} else {
				wantError(t, err, c.wantRefusal)
			}
		})
	}
}

// TestPackageExtensions checks that the field is refused only if npm 12 would find it in the
// archive.
func TestPackageExtensions(t *testing.T) {
	const refusal = `npm 12 refuses to upload a package.json with the field "packageExtensions"`
	public, npm12 := []string{"public"}, []string{"NPM_VERSION=12.2.3"}
	withPNPM := files{"pnpm-lock.yaml": ""}
	runCases(t, files{"package.json": packageWith(`"packageExtensions": {}`)}, map[string]checkoutCase{
		"npm 12":            {flags: public, built: files{}, environ: npm12, wantRefusal: refusal},
		"older npm":         {flags: public, built: files{}},
		"removed by a hook": {flags: public, inArchive: files{"package.json": packageJSON}, environ: npm12},
		"pnpm 10":           {flags: public, built: files{}, files: withPNPM, environ: append(npm12, "PNPM_VERSION=10.0.0"), wantRefusal: refusal},
		"pnpm 12":           {flags: public, built: files{}, files: withPNPM, environ: npm12},
	})
}

// TestFlagsThatUploadsNeed checks the end of the command that uploads.
func TestFlagsThatUploadsNeed(t *testing.T) {
	useFakeManagers(t)
	withPNPM := files{"package.json": packageJSON, "pnpm-lock.yaml": ""}
	for name, c := range map[string]struct {
		files        files
		environ      []string
		wantEnd      string
		wantVariable string
	}{
		"npm signs a package without a scope": {files: files{"package.json": signedWithoutScope}, environ: onGitHub(), wantEnd: ".tgz --access=public"},
		"a scope never becomes public":        {files: files{"package.json": signedWithScope}, environ: onGitHub(), wantEnd: ".tgz"},
		"Bun without provenance": {
			files: files{"package.json": signedWithoutScope, "bun.lockb": ""}, environ: []string{"npm_config_provenance=false"},
			wantEnd: ".tgz --no-provenance",
		},
		"pnpm 9 would hand a flag on": {files: withPNPM, environ: []string{"PNPM_VERSION=9.15.9"}, wantEnd: ".tgz", wantVariable: "npm_config_git_checks=false"},
		"pnpm 12":                     {files: withPNPM, wantEnd: ".tgz --no-git-checks"},
	} {
		t.Run(name, func(t *testing.T) {
			b := checkoutCase{files: c.files, environ: c.environ, flags: []string{"public"}}.open(t, nil)
			must(t, b.Locate(t.Context()))
			must(t, b.pack())

			must(t, b.upload(upload.Options{}))

			if !strings.HasSuffix(b.requests(), c.wantEnd+"\n") {
				t.Errorf("got the calls\n%swant the last to end in %q", b.requests(), c.wantEnd)
			}
			if c.wantVariable != "" && !slices.Contains(b.lastEnv, c.wantVariable) {
				t.Errorf("the upload lacks %s", c.wantVariable)
			}
		})
	}
}

// TestPoetryNamesYoungVersions checks that solver.min-release-age hides no taken version. The fake
// Poetry finds the version only without that setting.
func TestPoetryNamesYoungVersions(t *testing.T) {
	writeFile(t, useFakeManagers(t), "poetry", `#!/bin/sh
case "$1 $POETRY_SOLVER_MIN_RELEASE_AGE" in "search 0") echo 'a 1.0.0 PyPI' ;; search*) echo 'No matching packages' ;; esac
`)
	b := checkoutCase{flags: []string{"public"}}.open(t, files{"pyproject.toml": withPoetry, "poetry.toml": "solver.min-release-age = 7"})
	must(t, b.Locate(t.Context()))

	if got := b.LookUp(t.Context())[0]; !got.IsComplete() {
		t.Errorf("got %+v, want a version that is taken", got)
	}
}

// TestCargoNamesYoungVersions checks that a minimum age in the user's settings hides no version.
// The fake Cargo acts as version 1.100 does with global-min-publish-age.
func TestCargoNamesYoungVersions(t *testing.T) {
	testenv.Need(t, "sh")
	bin, root := t.TempDir(), t.TempDir()
	writeFile(t, bin, "cargo", `#!/bin/sh
echo Updating the index
if [ "$CARGO_RESOLVER_INCOMPATIBLE_PUBLISH_AGE" = allow ]; then echo Adding a v1.5.0; else echo Adding a v0.9.0; fi
`)
	t.Setenv("PATH", bin+":"+os.Getenv("PATH"))
	writeFile(t, root, "Cargo.toml", cargoTOML)
	artifacts := artifactsOf(t, root)

	offer, err := newBatch(t, root, []string{"HOME=" + t.TempDir()}, packagesOf(artifacts)).offer(artifacts[0])

	if err != nil || offer.Latest != "1.5.0" {
		t.Errorf("got the latest version %q and the error %v, want 1.5.0", offer.Latest, err)
	}
}

// TestProposalKnowsOnlyItsOwnLimits checks that the job that proposes reports what the public index
// would reject, but not that it lacks an ID token.
func TestProposalKnowsOnlyItsOwnLimits(t *testing.T) {
	useFakeManagers(t)
	check := func(environ ...string) error {
		b := checkoutCase{environ: environ, flags: []string{"public"}}.open(t, files{"package.json": signedWithoutScope})
		b.Phase = upload.Proposed
		must(t, b.Locate(t.Context()))
		return b.CheckProvenance(t.Context())
	}

	must(t, check())
	wantError(t, check(onGitHub("RUNNER_ENVIRONMENT=self-hosted")...), "from a self-hosted runner")
}
