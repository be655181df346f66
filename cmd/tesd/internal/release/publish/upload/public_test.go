package upload_test

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/tesd/tesd/cmd/tesd/internal/release/publish/upload"
	"github.com/tesd/tesd/internal/test/testenv"
)

// packingTool stands in for the package managers, because the real ones would call the public indexes. Its wheel has the platform
// $PLATFORM and the requirement $REQUIRES. As npm, it prints $TRIAL for trusted publishing, and is then logged out unless it has
// a $TOKEN. As Yarn, it has the setting $SIGNS.
const packingTool = `#!/bin/sh
name=${PWD##*/}
case $1 in
  config) [ "$3" != npmPublishProvenance ] || echo "$SIGNS" ;;
  whoami) [ -z "$TRIAL" ] || [ -n "$TOKEN" ] || { echo ENEEDAUTH; exit 1; } ;;
  publish) echo "$TRIAL" ;;
  pack) tar -czf "${3:-${2#*=}/a.tgz}" -C .. "$name" ;;
  package) for flag; do case $flag in --target-dir=*) dir=${flag#*=}/package ;; esac; done
    mkdir "$dir"; tar -czf "$dir/a-1.0.0.crate" -C .. "$name/Cargo.toml" ;;
  build) mkdir a.dist-info
    version=$(sed -n "s/^version = '\(.*\)'/\1/p" pyproject.toml) # or else the one that git describes
    printf 'Name: %s\nVersion: %s\nRequires-Dist: %s\n' "$name" "${version:-0.9.0+1.gabcdef}" "${REQUIRES:-reef}" > a.dist-info/METADATA
    zip -qr "$3/$name-1.0.0-py3-none-${PLATFORM:-any}.whl" a.dist-info; rm -r a.dist-info ;;
esac
`

func usePackingTool(t *testing.T) {
	testenv.Need(t, "sh", "tar", "zip")
	bin := t.TempDir()
	for _, tool := range []string{"npm", "yarn", "cargo", "uv", "poetry"} {
		writeFile(t, bin, tool, packingTool)
	}
	t.Setenv("PATH", bin+":"+os.Getenv("PATH"))
}

// TestRulesOfPublicIndexes checks that a package that a public index would reject is caught when it is packed.
//
// The package managers are fakes that variables control. PLATFORM and REQUIRES go into the wheel. TRIAL is what npm prints when it
// tries trusted publishing, TOKEN logs it in, and SIGNS is Yarn's setting for provenance. Provenance needs a repository in the
// manifest.
func TestRulesOfPublicIndexes(t *testing.T) {
	usePackingTool(t)
	crate := func(fields string) files {
		return files{"a/Cargo.toml": "[package]\nname = 'a'\nversion = '1.0.0'\n" + fields}
	}
	node := func(fields string) files {
		return files{"a/package.json": `{"name": "a", "version": "1.0.0"` + fields + "}"}
	}
	const (
		project    = "[project]\nname = '%s'\nversion = '1.0.0'\n"
		signed     = `, "publishConfig": {"provenance": true}`
		repository = `, "repository": {"url": "git+https://forge.invalid/a.git"}`
		token      = "UV_PUBLISH_TOKEN=t"
		idToken    = "PYPI_ID_TOKEN=t"
	)
	nodeWith := func(file, text string) files { return files{"a/package.json": node("")["a/package.json"], file: text} }
	python := files{"a/pyproject.toml": fmt.Sprintf(project, "a")}
	twoPython := files{"a/pyproject.toml": fmt.Sprintf(project, "a"), "b/pyproject.toml": fmt.Sprintf(project, "b")}
	automatic := []string{"NPM_ID_TOKEN=t", "TRIAL=npm verbose oidc Enabling provenance"}
	otherIndexes := []string{"npm_config_registry=http://127.0.0.1:1/", "CARGO_REGISTRY_DEFAULT=own", "UV_PUBLISH_URL=http://127.0.0.1:1/"}
	for name, c := range map[string]struct {
		files      files
		environ    []string
		want       string // what the public index refuses; empty for nothing
		anyAddress bool   // every address counts as that of the public index
		noAddress  bool   // no address does
	}{
		"no description": {files: crate("license = 'MIT'"), want: "a crate without a description"},
		"no license":     {files: crate("description = 'x'"), want: "a crate without a license"},
		"license":        {files: crate("description = 'x'\nlicense = 'MIT'")},
		"license file":   {files: crate("description = 'x'\nlicense-file = 'COPYING'")},
		"inherited fields": {files: files{
			"Cargo.toml":   "[workspace]\nmembers = ['a']\npackage = {description = 'x', license = 'MIT'}",
			"a/Cargo.toml": crate("description.workspace = true\nlicense.workspace = true")["a/Cargo.toml"],
		}},

		"no provenance":             {files: node("")},
		"provenance by manifest":    {files: node(signed), want: "provenance without"},
		"provenance by variable":    {files: node(""), environ: []string{"NPM_CONFIG_PROVENANCE=true"}, want: "provenance without"},
		"provenance by .npmrc":      {files: nodeWith("a/.npmrc", "provenance = true"), want: "provenance without"},
		"automatic provenance":      {files: node(""), environ: automatic, want: "provenance without", anyAddress: true},
		"automatic despite a token": {files: node(""), environ: append(automatic, "TOKEN=t"), want: "provenance without", anyAddress: true},
		"provenance by the user":    {files: nodeWith("home/.npmrc", "provenance=true"), want: "provenance without"},
		"provenance turned off":     {files: nodeWith("a/.npmrc", "provenance=true"), environ: []string{"NPM_CONFIG_PROVENANCE=false"}},
		"provenance of Yarn":        {files: nodeWith("a/.yarnrc.yml", ""), environ: []string{"SIGNS=true"}, want: "provenance without", anyAddress: true},
		"Yarn beside npm's setting": {files: nodeWith("a/.yarnrc.yml", ""), environ: []string{"SIGNS=false", "NPM_CONFIG_PROVENANCE=true"}},
		"declined provenance":       {files: node(`, "publishConfig": {"provenance": false}`), environ: automatic},
		"repository":                {files: node(signed + repository), environ: automatic},

		"URL":         {files: python, environ: []string{token, "REQUIRES=reef @ git+https://git.example/reef ; extra == 'x'"}, want: "a URL as the requirement of reef"},
		"plain Linux": {files: python, environ: []string{token, "PLATFORM=linux_x86_64"}, want: "a wheel for plain linux_*"},
		"an own index named pypi": {
			files:   files{"a/pyproject.toml": fmt.Sprintf(project, "a") + "[[tool.uv.index]]\nname = 'pypi'\npublish-url = 'up'\n"},
			environ: []string{token, "UV_PUBLISH_INDEX=pypi", "PLATFORM=linux_x86_64"}, want: "a wheel for plain linux_*", noAddress: true,
		},
		"manylinux":    {files: python, environ: []string{token, "PLATFORM=manylinux_2_17_x86_64.musllinux_1_1_x86_64"}},
		"Raspberry Pi": {files: python, environ: []string{token, "PLATFORM=linux_armv7l"}},

		"ID token for one package":  {files: python, environ: []string{idToken, "UV_PUBLISH_TOKEN="}},
		"ID token for two packages": {files: twoPython, environ: []string{idToken, "UV_PUBLISH_TOKEN="}, want: "an ID token"},
		"stored token for two":      {files: twoPython, environ: []string{idToken, token}},
		"new ID token for each":     {files: twoPython, environ: []string{"ACTIONS_ID_TOKEN_REQUEST_URL=u"}},
	} {
		t.Run(name, func(t *testing.T) {
			root := t.TempDir()
			for name, text := range c.files {
				writeFile(t, root, name, text)
			}
			wantIf := func(what, got string, isExpected bool) {
				t.Helper()
				if strings.Contains(got, "the public index refuses "+c.want) != (isExpected && c.want != "") {
					t.Errorf("%s: got %q", what, got)
				}
			}
			for _, isPublic := range []bool{true, false} {
				environ := append([]string{"HOME=" + root + "/home", "PATH=" + os.Getenv("PATH")}, c.environ...)
				if !isPublic {
					environ = append(environ, otherIndexes...)
				}
				b := newBatch(t, root, environ, packagesOf(artifactsOf(t, root)))
				if err := b.Check(t.Context()); err != nil {
					t.Fatal(err)
				}
				isPublic = (isPublic || c.anyAddress) && !c.noAddress

				// A real run fails, but only if it goes to the public index.
				wantIf(fmt.Sprint("a real run with public=", isPublic), fmt.Sprint(b.pack()), isPublic)

				// A rerun only warns.
				b.IsSpent = true
				if err := b.pack(); err != nil {
					t.Errorf("a rerun: %v", err)
				}
				wantIf(fmt.Sprint("a rerun with public=", isPublic), b.log, isPublic)
				b.IsSpent, b.log = false, ""

				// A dry run warns for any index.
				run := func(ctx context.Context, _ *upload.Package, cmd *exec.Cmd) error { return b.run(ctx, cmd) }
				if _, err := b.Pack(t.Context(), upload.PackOptions{Dir: t.TempDir(), DryRun: true, Run: run}); err != nil {
					t.Fatal(err)
				}
				wantIf(fmt.Sprint("a dry run with public=", isPublic), b.log, true)
			}
		})
	}
}

// TestAdviceAboutArchives checks that the advice works in each refusal that building again cannot repair. A case is
// named by its advice.
func TestAdviceAboutArchives(t *testing.T) {
	usePackingTool(t)
	const project = "[project]\nname = 'a'\nversion = '1.0.0'\n"
	for advice, c := range map[string]struct {
		file, text, platform string
		repaired, script     string // the new text of the manifest, or the upload command
	}{
		// Without a version in the manifest, the fake uv builds 0.9.0+1.gabcdef instead of 1.0.0.
		"put the version into the manifest": {file: "pyproject.toml", text: "[project]\nname = 'a'\ndynamic = ['version']\n", repaired: project},
		"Build one for manylinux, with an upload command": {
			file: "pyproject.toml", text: project, platform: "linux_x86_64",
			script: "mkdir dist; PLATFORM=manylinux_2_17_x86_64 uv build --out-dir dist; uv publish dist/*manylinux*.whl",
		},
		// The archive lacks its main file, as if the package were built into another folder.
		"an upload command in tesd.yaml that publishes that folder": {
			file: "package.json", text: `{"name": "a", "version": "1.0.0", "main": "src/index.js"}`, script: "npm publish ../dist/a",
		},
	} {
		t.Run(advice, func(t *testing.T) {
			root := t.TempDir()
			repaired := cmp.Or(c.repaired, c.text)
			writeFile(t, root, "a/"+c.file, repaired)
			artifacts := artifactsOf(t, root) // a real run has the version from the tags
			release := func(manifest, script string) error {
				writeFile(t, root, "a/"+c.file, manifest)
				packages := packagesOf(artifacts)
				packages[0].Script = script
				b := newBatch(t, root, []string{"PATH=" + os.Getenv("PATH"), "UV_PUBLISH_TOKEN=t", "PLATFORM=" + c.platform}, packages)
				if err := cmp.Or(b.Check(t.Context()), b.pack()); err != nil {
					return err
				}
				return b.upload(upload.Options{})
			}
			wantError(t, release(c.text, ""), advice)
			if err := release(repaired, c.script); err != nil {
				t.Error(err)
			}
		})
	}
}
