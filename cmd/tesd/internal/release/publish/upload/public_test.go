package upload_test

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"os/exec"
	"slices"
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
  config) case $3 in
    npmPublishProvenance) echo "$SIGNS" ;;
    registry) echo "${npm_config_registry:-https://public.example/}" ;;
  esac ;;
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

// A ruleCase is a checkout, and the finding that packing it must report. A finding is written as
// the first words after "the public index refuses". A case without findings is accepted everywhere.
type ruleCase struct {
	files   files
	environ []string

	// These findings fail a first run, and are only warnings in a rerun.
	wantPublic  string // The environment names no private index.
	wantPrivate string // The environment names a private index for npm, Cargo and uv.

	// wantDryRun is the warning of a dry run, in both environments.
	wantDryRun string
}

const noFinding = ""

func (c ruleCase) check(t *testing.T) {
	root := t.TempDir()
	for name, text := range c.files {
		writeFile(t, root, name, text)
	}
	public := append([]string{"HOME=" + root + "/home", "PATH=" + os.Getenv("PATH")}, c.environ...)
	private := slices.Concat(public, []string{
		"npm_config_registry=http://127.0.0.1:1/", "CARGO_REGISTRY_DEFAULT=own", "UV_PUBLISH_URL=http://127.0.0.1:1/",
	})
	t.Run("public", func(t *testing.T) { checkRuns(t, root, public, c.wantPublic, c.wantDryRun) })
	t.Run("private", func(t *testing.T) { checkRuns(t, root, private, c.wantPrivate, c.wantDryRun) })
}

// checkRuns packs the checkout in root as a first run, a rerun and a dry run do.
func checkRuns(t *testing.T, root string, environ []string, want, wantDryRun string) {
	b := newBatch(t, root, environ, packagesOf(artifactsOf(t, root)))
	if err := b.check(); err != nil {
		t.Fatal(err)
	}
	t.Run("first run", func(t *testing.T) {
		err := b.pack()
		if want != noFinding {
			wantFinding(t, fmt.Sprint(err), want)
		} else if err != nil {
			t.Errorf("got %v, want no error", err)
		}
	})
	t.Run("rerun", func(t *testing.T) {
		b.Phase, b.log = upload.Begun, ""
		for _, p := range b.Packages {
			p.IsAccepted = true // a fake tool lists every version
		}
		if err := b.pack(); err != nil {
			t.Fatalf("got %v, want no error", err)
		}
		wantFinding(t, b.log, want)
	})
	t.Run("dry run", func(t *testing.T) {
		b.State, b.log = upload.State{IsDryRun: true}, ""
		run := func(ctx context.Context, _ *upload.Package, cmd *exec.Cmd) error { return b.run(ctx, cmd) }
		if _, err := b.Pack(t.Context(), upload.PackOptions{Dir: t.TempDir(), Run: run}); err != nil {
			t.Fatalf("got %v, want no error", err)
		}
		wantFinding(t, b.log, wantDryRun)
	})
}

func wantFinding(t *testing.T, got, want string) {
	t.Helper()
	const prefix = "the public index refuses "
	switch {
	case want == noFinding && strings.Contains(got, prefix):
		t.Errorf("got %q, want no finding", got)
	case want != noFinding && !strings.Contains(got, prefix+want):
		t.Errorf("got %q, want it to contain %q", got, prefix+want)
	}
}

// TestRulesOfPublicCargoIndex checks that a crate without a description or a license is caught when
// it is packed.
func TestRulesOfPublicCargoIndex(t *testing.T) {
	testenv.SkipUnlessWide(t)
	usePackingTool(t)
	const crate = "[package]\nname = 'a'\nversion = '1.0.0'\n"
	for name, c := range map[string]ruleCase{
		"no description": {
			files:       files{"a/Cargo.toml": crate + "license = 'MIT'"},
			wantPublic:  "a crate without a description",
			wantPrivate: noFinding,
			wantDryRun:  "a crate without a description",
		},
		"no license": {
			files:       files{"a/Cargo.toml": crate + "description = 'x'"},
			wantPublic:  "a crate without a license",
			wantPrivate: noFinding,
			wantDryRun:  "a crate without a license",
		},
		"license": {
			files: files{"a/Cargo.toml": crate + "description = 'x'\nlicense = 'MIT'"},
		},
		"license file": {
			files: files{"a/Cargo.toml": crate + "description = 'x'\nlicense-file = 'COPYING'"},
		},
		"inherited fields": {
			files: files{
				"Cargo.toml":   "[workspace]\nmembers = ['a']\npackage = {description = 'x', license = 'MIT'}",
				"a/Cargo.toml": crate + "description.workspace = true\nlicense.workspace = true",
			},
		},
	} {
		t.Run(name, c.check)
	}
}

// TestRulesOfPublicNPMIndex checks that a package that would be published with provenance, but
// whose manifest names no repository, is caught when it is packed. [packingTool] explains the
// variables TRIAL, TOKEN and SIGNS.
func TestRulesOfPublicNPMIndex(t *testing.T) {
	testenv.SkipUnlessWide(t)
	usePackingTool(t)
	const (
		plain    = `{"name": "a", "version": "1.0.0"}`
		signed   = `{"name": "a", "version": "1.0.0", "publishConfig": {"provenance": true}}`
		unsigned = `{"name": "a", "version": "1.0.0", "publishConfig": {"provenance": false}}`
		complete = `{"name": "a", "version": "1.0.0", "publishConfig": {"provenance": true},
			"repository": {"url": "git+https://forge.invalid/a.git"}}`

		idToken   = "NPM_ID_TOKEN=t"
		automatic = "TRIAL=npm verbose oidc Enabling provenance"
	)
	for name, c := range map[string]ruleCase{
		"no provenance": {
			files: files{"a/package.json": plain},
		},
		"provenance by manifest": {
			files:       files{"a/package.json": signed},
			wantPublic:  "provenance without",
			wantPrivate: noFinding,
			wantDryRun:  "provenance without",
		},
		"provenance by variable": {
			files:       files{"a/package.json": plain},
			environ:     []string{"NPM_CONFIG_PROVENANCE=true"},
			wantPublic:  "provenance without",
			wantPrivate: noFinding,
			wantDryRun:  "provenance without",
		},
		"provenance by .npmrc": {
			files:       files{"a/package.json": plain, "a/.npmrc": "provenance = true"},
			wantPublic:  "provenance without",
			wantPrivate: noFinding,
			wantDryRun:  "provenance without",
		},
		"automatic provenance": {
			files:       files{"a/package.json": plain},
			environ:     []string{idToken, automatic},
			wantPublic:  "provenance without",
			wantPrivate: "provenance without",
			wantDryRun:  "provenance without",
		},
		"automatic despite a token": {
			files:       files{"a/package.json": plain},
			environ:     []string{idToken, automatic, "TOKEN=t"},
			wantPublic:  "provenance without",
			wantPrivate: "provenance without",
			wantDryRun:  "provenance without",
		},
		"provenance by the user": {
			files:       files{"a/package.json": plain, "home/.npmrc": "provenance=true"},
			wantPublic:  "provenance without",
			wantPrivate: noFinding,
			wantDryRun:  "provenance without",
		},
		"provenance turned off": {
			files:   files{"a/package.json": plain, "a/.npmrc": "provenance=true"},
			environ: []string{"NPM_CONFIG_PROVENANCE=false"},
		},
		"provenance of Yarn": {
			files:       files{"a/package.json": plain, "a/.yarnrc.yml": ""},
			environ:     []string{"SIGNS=true"},
			wantPublic:  "provenance without",
			wantPrivate: "provenance without",
			wantDryRun:  "provenance without",
		},
		"Yarn beside npm's setting": {
			files:   files{"a/package.json": plain, "a/.yarnrc.yml": ""},
			environ: []string{"SIGNS=false", "NPM_CONFIG_PROVENANCE=true"},
		},
		"declined provenance": {
			files:   files{"a/package.json": unsigned},
			environ: []string{idToken, automatic},
		},
		"repository": {
			files:   files{"a/package.json": complete},
			environ: []string{idToken, automatic},
		},
	} {
		t.Run(name, c.check)
	}
}

// TestRulesOfPublicPythonIndex checks that a wheel that the public index would reject is caught
// when it is packed, as is a single ID token for two packages. [packingTool] explains the variables
// PLATFORM and REQUIRES.
func TestRulesOfPublicPythonIndex(t *testing.T) {
	testenv.SkipUnlessWide(t)
	usePackingTool(t)
	const (
		projectA = "[project]\nname = 'a'\nversion = '1.0.0'\n"
		projectB = "[project]\nname = 'b'\nversion = '1.0.0'\n"
		token    = "UV_PUBLISH_TOKEN=t"
		idToken  = "PYPI_ID_TOKEN=t"
	)
	onePackage := files{"a/pyproject.toml": projectA}
	twoPackages := files{"a/pyproject.toml": projectA, "b/pyproject.toml": projectB}
	for name, c := range map[string]ruleCase{
		"URL": {
			files:       onePackage,
			environ:     []string{token, "REQUIRES=reef @ git+https://git.example/reef ; extra == 'x'"},
			wantPublic:  "a URL as the requirement of reef",
			wantPrivate: noFinding,
			wantDryRun:  "a URL as the requirement of reef",
		},
		"plain Linux": {
			files:       onePackage,
			environ:     []string{token, "PLATFORM=linux_x86_64"},
			wantPublic:  "a wheel for plain linux_*",
			wantPrivate: noFinding,
			wantDryRun:  "a wheel for plain linux_*",
		},
		"an own index named pypi": {
			files:       files{"a/pyproject.toml": projectA + "[[tool.uv.index]]\nname = 'pypi'\npublish-url = 'http://127.0.0.1:1/'\n"},
			environ:     []string{token, "UV_PUBLISH_INDEX=pypi", "PLATFORM=linux_x86_64"},
			wantPublic:  noFinding,
			wantPrivate: noFinding,
			wantDryRun:  "a wheel for plain linux_*",
		},
		"manylinux": {
			files:   onePackage,
			environ: []string{token, "PLATFORM=manylinux_2_17_x86_64.musllinux_1_1_x86_64"},
		},
		"Raspberry Pi": {
			files:   onePackage,
			environ: []string{token, "PLATFORM=linux_armv7l"},
		},
		"ID token for one package": {
			files:   onePackage,
			environ: []string{idToken, "UV_PUBLISH_TOKEN="},
		},
		"ID token for two packages": {
			files:       twoPackages,
			environ:     []string{idToken, "UV_PUBLISH_TOKEN="},
			wantPublic:  "an ID token",
			wantPrivate: noFinding,
			wantDryRun:  "an ID token",
		},
		"stored token for two": {
			files:   twoPackages,
			environ: []string{idToken, token},
		},
		"new ID token for each": {
			files:   twoPackages,
			environ: []string{"ACTIONS_ID_TOKEN_REQUEST_URL=u"},
		},
	} {
		t.Run(name, c.check)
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
				if err := cmp.Or(b.check(), b.pack()); err != nil {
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
