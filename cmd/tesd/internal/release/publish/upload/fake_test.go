package upload_test

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"testing"

	"github.com/tesd/tesd/cmd/tesd/internal/release/publish/upload"
	"github.com/tesd/tesd/internal/test/indextest"
	"github.com/tesd/tesd/internal/test/testenv"
)

// fakeTool logs its arguments. As "config --list" it prints $SETTINGS, and as "build" or "package" it makes an archive.
// As "owner" it needs Cargo's token for the registry "own".
const fakeTool = `#!/bin/sh
echo "$*" >> "$CALLS"
case $1 in
  owner) [ -n "$CARGO_REGISTRIES_OWN_TOKEN" ] || { echo "no token found"; exit 101; } ;;
  config) printf '%s\n' "$SETTINGS" ;;
  pip) echo "a was not found in the package registry"; exit 1 ;;
  build) mkdir a; printf 'Name: a\nVersion: 1.0.0\n' > a/PKG-INFO; tar -czf "$3/a-1.0.0.tar.gz" a ;;
  package) [ "$2" != --list ] || exec echo Cargo.toml
    mkdir "${4#*=}/package"; tar -czf "${4#*=}/package/a-1.0.0.crate" -C .. "${PWD##*/}/Cargo.toml" ;;
esac
`

// TestUploadsGoToTheConfiguredIndex checks that each package manager is told to upload to the index in its settings,
// and that an ambiguous choice uploads nothing. The test uses fake package managers, because a real one without
// settings would call a public index.
func TestUploadsGoToTheConfiguredIndex(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("the fake package managers are shell scripts")
	}
	const (
		python = "[project]\nname = 'a'\nversion = '1.0.0'\n"
		poetry = python + "[tool.poetry]\n"
		// The fake Poetry prints SETTINGS as its configuration.
		listed = `SETTINGS=repositories.listed.url = "http://127.0.0.1:1/"`
		set    = "POETRY_REPOSITORIES_IN_HOUSE_URL=http://127.0.0.1:1/"
		index  = "[[tool.uv.index]]\nurl = 'http://127.0.0.1:1/'\npublish-url = 'http://127.0.0.1:1/'\n"
	)
	bin := t.TempDir()
	for _, tool := range []string{"poetry", "uv", "cargo"} {
		writeFile(t, bin, tool, fakeTool)
	}
	t.Setenv("PATH", bin+":"+os.Getenv("PATH"))
	for name, c := range map[string]struct {
		file, text string
		environ    []string
		want       string // matches the end of the last call, or of the error
	}{
		// The call ends in the folder of the archives, so it names no repository.
		"Poetry's default":   {file: "pyproject.toml", text: poetry, want: `/upload-\d+`},
		"Poetry's settings":  {file: "pyproject.toml", text: poetry, environ: []string{listed}, want: "--repository=listed"},
		"Poetry's variables": {file: "pyproject.toml", text: poetry, environ: []string{set}, want: "--repository=in-house"},
		"two repositories": {
			file:    "pyproject.toml",
			text:    poetry,
			environ: []string{set, "POETRY_REPOSITORIES_OTHER_URL=u"},
			want:    "the variable applies to every package",
		},
		"a variable first": {file: "pyproject.toml", text: poetry, environ: []string{listed, set}, want: "--repository=in-house"},
		// The call ends in the archive, so it names no index.
		"uv's default":    {file: "pyproject.toml", text: python, want: ".tar.gz"},
		"uv's only index": {file: "pyproject.toml", text: python + index + "name = 'one'\n", want: "--index=one"},
		"two indexes": {
			file: "pyproject.toml",
			text: python + index + "name = 'one'\n" + index + "name = 'two'\n",
			want: "the variable applies to every package",
		},
		"the chosen one of two": {
			file:    "pyproject.toml",
			text:    python + index + "name = 'one'\n" + index + "name = 'two'\n",
			environ: []string{"UV_PUBLISH_INDEX=two"},
			want:    "--index=two",
		},
		"Cargo's default": {file: "Cargo.toml", text: cargoTOML, want: "--registry=crates-io --no-verify --allow-dirty"},
		"Cargo's variable": {
			file: "Cargo.toml", text: cargoTOML, environ: []string{"CARGO_REGISTRY_DEFAULT=set"}, want: "--registry=set .*",
		},
		"the crate's only registry": {
			file:    "Cargo.toml",
			text:    cargoTOML + "publish = ['own']\n",
			environ: []string{"CARGO_REGISTRY_DEFAULT=set"},
			want:    "--registry=own .*",
		},
	} {
		t.Run(name, func(t *testing.T) {
			root, calls := t.TempDir(), filepath.Join(t.TempDir(), "calls")
			writeFile(t, root, c.file, c.text)
			environ := append(c.environ, "CALLS="+calls, "HOME="+t.TempDir(), "PATH="+os.Getenv("PATH"))
			b := newBatch(t, root, environ, packagesOf(artifactsOf(t, root)))
			err := cmp.Or(b.pack(), b.upload(upload.Options{}))
			log, _ := os.ReadFile(calls)
			got := strings.TrimSpace(string(log))
			if err != nil {
				got = err.Error()
			}
			if !regexp.MustCompile(c.want+"$").MatchString(got) || err != nil && strings.Contains(string(log), "publish") {
				t.Errorf("got %v after the calls\n%swant %q", err, log, c.want)
			}
		})
	}
}

// TestCallsOfNPM checks that npm uploads a workspace member from the root, because npm 10 ignores an archive in the folder of a
// member. With Lerna or pnpm, the upload runs in the package's folder. want has that folder and the flags.
//
// Unless a variable overrides them, the access comes from the settings of Changesets, and the dist-tag is an explicit latest
// because a higher version was withdrawn.
func TestCallsOfNPM(t *testing.T) {
	testenv.Need(t, "sh")
	bin := t.TempDir()
	const tool = `#!/bin/sh
case $1 in
  pack) tar -czf "${2#*=}/a.tgz" -C .. "${PWD##*/}" ;;
  publish) shift 2; echo "${PWD##*/} $*" > "$CALLS" ;;
esac
`
	writeFile(t, bin, "npm", tool)
	writeFile(t, bin, "pnpm", tool)
	t.Setenv("PATH", bin+":"+os.Getenv("PATH"))
	const members, lerna = `{"private": true, "workspaces": ["a"]}`, `{"packages": ["a"]}`
	for _, c := range []struct{ file, text, variable, want string }{
		{"package.json", members, "npm_config_access=", "repo --tag=latest --access=public"},
		{"package.json", members, "npm_config_access=restricted", "repo --tag=latest --access=restricted"},
		{"lerna.json", lerna, "npm_config_tag=edge", "a --tag=edge --access=public"}, // npm reads the .npmrc of this folder
		{
			"package.json", `{"private": true, "workspaces": ["a"], "packageManager": "pnpm@10.0.0"}`, "NPM_CONFIG_TAG=edge",
			"a --no-git-checks --prefix=. --tag=edge --access=public",
		},
	} {
		root, calls := filepath.Join(t.TempDir(), "repo"), filepath.Join(t.TempDir(), "calls")
		writeFile(t, root, "package.json", `{"private": true}`)
		writeFile(t, root, c.file, c.text)
		writeFile(t, root, "a/package.json", `{"name": "a", "version": "1.0.0"}`)
		writeFile(t, root, "a/.npmrc", "")
		writeFile(t, root, ".changeset/config.json", `{"access": "public"}`)
		environ := []string{"CALLS=" + calls, c.variable, "PATH=" + os.Getenv("PATH")}
		b := newBatch(t, root, environ, packagesOf(artifactsOf(t, root)))
		if err := b.pack(); err != nil {
			t.Fatal(err)
		}
		err := b.upload(upload.Options{BelowWithdrawn: true})
		if got, _ := os.ReadFile(calls); err != nil || string(got) != c.want+"\n" {
			t.Errorf("%+v: got %q, %v", c, got, err)
		}
	}
}

// TestLookUpOfPaddedVersion checks that a lookup finds 26.01.0 as npm stores it, without the zero,
// and as Yarn does.
func TestLookUpOfPaddedVersion(t *testing.T) {
	testenv.Need(t, "sh")
	bin, root := t.TempDir(), t.TempDir()
	writeFile(t, bin, "yarn", "#!/bin/sh\n[ $1 != npm ] || echo \"$LISTING\"\n")
	t.Setenv("PATH", bin+":"+os.Getenv("PATH"))
	writeFile(t, root, "package.json", `{"name": "a", "version": "1.0.0", "packageManager": "yarn@4.0.0"}`)
	artifacts := artifactsOf(t, root)
	artifacts[0].Version = "26.01.0"
	for listed, wantMissing := range map[string]bool{"26.1.0": false, "26.01.0": false, "26.10.0": true} {
		b := newBatch(t, root, []string{`LISTING={"versions":["` + listed + `"]}`}, packagesOf(artifacts))

		got := b.LookUp(t.Context())[0]

		if got.Err != nil || got.Missing != wantMissing {
			t.Errorf("with %s in the index, got Missing %t and the error %v, want %t", listed, got.Missing, got.Err, wantMissing)
		}
	}
}

// TestLookUpsAskTheIndexOfTheUpload checks that tesd looks a version up in the index to which it uploads. Asking
// another would keep a rerun from finishing, and would give private names away.
func TestLookUpsAskTheIndexOfTheUpload(t *testing.T) {
	testenv.Need(t, "sh")
	bin := t.TempDir()

	// Each fake package manager answers questions about its settings, and logs other calls with their folder.
	for _, name := range []string{"npm", "pnpm", "bun", "yarn", "poetry"} {
		writeFile(t, bin, name, `#!/bin/sh
case $* in
  "config get npmScopes --json") echo "$SCOPES" ;;
  "config get npmPublishRegistry --json") echo null ;;
  "config get npmRegistryServer --json") echo '"//127.0.0.1/general"' ;;
  "config get @co:registry") echo "$SCOPES" ;;
  config* | --version) ;;
  *) echo "${PWD##*/}: $* $YARN_NPM_REGISTRY_SERVER" >> "$CALLS" ;;
esac
`)
	}
	t.Setenv("PATH", bin+":"+os.Getenv("PATH"))
	const (
		members = `{"private": true, "workspaces": ["a"]}`
		lerna   = `{"packages": ["a"]}`
		scoped  = `{"name": "@co/a", "version": "1.0.0"}`
	)
	type files = map[string]string
	yarn := files{"package.json": members, ".yarnrc.yml": "", "a/package.json": scoped}
	for name, c := range map[string]struct {
		files  files
		scopes string
		want   string // matches the calls, each with its folder, and then the error
	}{
		"a member of npm": {files: files{"package.json": members}, want: `^repo: whoami.*\nrepo: view`},
		"npm with Lerna":  {files: files{"lerna.json": lerna}, want: `^a: whoami.*\na: view`},
		"Bun with Lerna":  {files: files{"lerna.json": lerna, "bun.lockb": ""}, want: `^a: pm whoami.*\na: info`},
		"pnpm with a member's settings": {
			files: files{"package.json": members, "pnpm-lock.yaml": "", "a/.npmrc": ""},
			want:  `^a: whoami --prefix=\. \na: view .* --prefix=\.`,
		},
		"pnpm with two registries": {
			files:  files{"package.json": `{"name": "@co/a", "version": "1.0.0", "publishConfig": {"registry": "//127.0.0.1/own"}}`, "pnpm-lock.yaml": ""},
			scopes: "//127.0.0.1/scope",
			want:   `view .* --registry=//127.0.0.1/own`,
		},
		"Yarn with a member's settings": {
			files: files{"package.json": members, ".yarnrc.yml": "", "a/.yarnrc.yml": ""},
			want:  `^a: npm whoami.*\na: npm info .*/general`,
		},
		"Yarn with one registry for a scope": {
			files:  yarn,
			scopes: `{"co": {"npmRegistryServer": "//127.0.0.1/up/", "npmPublishRegistry": "//127.0.0.1/up"}}`,
			want:   `npm info .*/up\n<nil>`,
		},
		"Yarn with two registries for a scope": {
			files:  yarn,
			scopes: `{"co": {"npmRegistryServer": "//127.0.0.1/down", "npmPublishRegistry": "//127.0.0.1/up"}}`,
			want:   `whoami.*\nthe settings allow no look-up`,
		},
		"Yarn with a scope for downloads": {
			files: yarn, scopes: `{"co": {"npmRegistryServer": "//127.0.0.1/down"}}`, want: `whoami.*\nthe settings allow no look-up`,
		},
		"Poetry with a pre-release": {
			files: files{"pyproject.toml": "[tool.poetry]\nname = 'a'\nversion = '1.0.0rc0'\n"}, want: ` a a==1.0.0rc0 `,
		},
	} {
		t.Run(name, func(t *testing.T) {
			root := filepath.Join(t.TempDir(), "repo")
			calls := filepath.Join(t.TempDir(), "calls")
			if c.files["package.json"] == members || c.files["lerna.json"] != "" {
				writeFile(t, root, "package.json", `{"private": true}`)
				writeFile(t, root, "a/package.json", `{"name": "a", "version": "1.0.0"}`)
			}
			for name, text := range c.files {
				writeFile(t, root, name, text)
			}
			b := newBatch(t, root, []string{"CALLS=" + calls, "SCOPES=" + c.scopes}, packagesOf(artifactsOf(t, root)))
			b.Phase = upload.Reserved // a new release would make both calls at the same time
			err := errors.Join(b.check(), b.LookUp(t.Context())[0].Err)
			log, _ := os.ReadFile(calls)
			if got := fmt.Sprint(string(log), err); !regexp.MustCompile(c.want).MatchString(got) {
				t.Errorf("got\n%s\nwant %q", got, c.want)
			}
		})
	}
}

// TestFollowingAdviceOnLookUps checks that a look-up fails with advice if uv or Poetry has only an address for uploads, and that
// the index which the user then names is asked. The fake tools log what they are given.
func TestFollowingAdviceOnLookUps(t *testing.T) {
	testenv.Need(t, "sh")
	bin := t.TempDir()
	writeFile(t, bin, "uv", "#!/bin/sh\nfor file; do :; done; cat \"$file\" >> \"$CALLS\"\n")
	writeFile(t, bin, "poetry", "#!/bin/sh\n[ $1 != search ] || cat \"$3/pyproject.toml\" >> \"$CALLS\"\n")
	t.Setenv("PATH", bin+":"+os.Getenv("PATH"))
	const python, address = "[project]\nname = 'a'\nversion = '1.0.0'\n", "http://127.0.0.1:1/simple"
	lookUp := func(manifest string, environ ...string) (asked string, err error) {
		root, calls := t.TempDir(), filepath.Join(t.TempDir(), "calls")
		writeFile(t, root, "pyproject.toml", manifest)
		environ = append(environ, "CALLS="+calls, "HOME="+t.TempDir(), "PATH="+os.Getenv("PATH"))
		err = newBatch(t, root, environ, packagesOf(artifactsOf(t, root))).LookUp(t.Context())[0].Err
		log, _ := os.ReadFile(calls) // missing if no index was asked
		return string(log), err
	}

	const uvUploads = "UV_PUBLISH_URL=http://127.0.0.1:1/upload"
	_, err := lookUp(python, uvUploads)
	wantError(t, err, "set UV_PUBLISH_CHECK_URL, which applies to every package")
	if asked, err := lookUp(python, uvUploads, "UV_PUBLISH_CHECK_URL="+address); err != nil || !strings.Contains(asked, address) {
		t.Errorf("uv: got %v after\n%s", err, asked)
	}

	const poetryUploads = "POETRY_REPOSITORIES_OWN_URL=http://127.0.0.1:1/upload"
	_, err = lookUp(python+"[tool.poetry]\n", poetryUploads)
	wantError(t, err, `add a source named "own" to pyproject.toml`)
	withSource := python + "[[tool.poetry.source]]\nname = 'own'\nurl = '" + address + "'\n"
	if asked, err := lookUp(withSource, poetryUploads); err != nil || !strings.Contains(asked, address) {
		t.Errorf("Poetry: got %v after\n%s", err, asked)
	}
}

// TestEveryMemberIsPackedDespiteFailures checks that one run reports the mistakes of all packages. The fake npm fails
// for a and b. It packs c, whose archive then lacks its main file.
func TestEveryMemberIsPackedDespiteFailures(t *testing.T) {
	testenv.Need(t, "sh")
	bin, root := t.TempDir(), t.TempDir()
	writeFile(t, bin, "npm", "#!/bin/sh\ntest -e packs && tar -czf \"${2#*=}/a.tgz\" -C .. \"${PWD##*/}\"\n")
	t.Setenv("PATH", bin+":"+os.Getenv("PATH"))
	writeFile(t, root, "package.json", `{"private": true, "workspaces": ["a", "b", "c"]}`)
	for _, name := range []string{"a", "b", "c"} {
		writeFile(t, root, name+"/package.json", `{"name": "`+name+`", "version": "1.0.0", "main": "missing.js"}`)
	}
	writeFile(t, root, "c/packs", "")
	err := newBatch(t, root, []string{"PATH=" + os.Getenv("PATH")}, packagesOf(artifactsOf(t, root))).pack()
	for _, want := range []string{"packing a@1.0.0", "packing b@1.0.0", "cannot upload c@1.0.0"} {
		wantError(t, err, want)
	}
}

// TestRefusals checks that missing credentials and unsupported settings are refused before an upload. A package manager
// would report them too late, or not at all.
func TestRefusals(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("the fake package managers are shell scripts")
	}
	const (
		python = "[project]\nname = 'a'\nversion = '1.0.0'\n"
		poetry = python + "[tool.poetry]\n"
		crate  = "[package]\nname = 'a'\nversion = '1.0.0'\npublish = ['own']\n"
		// The fake Poetry prints SETTINGS as its configuration.
		noKeyring = "SETTINGS=keyring.enabled = false"
		fromDist  = `{"name": "a", "version": "1.0.0", "publishConfig": {"directory": "dist"}}`
	)
	type files = map[string]string // the home folder is "home"
	bin := t.TempDir()
	for _, tool := range []string{"poetry", "uv", "npm", "pnpm", "cargo"} {
		writeFile(t, bin, tool, fakeTool)
	}
	t.Setenv("PATH", bin+":"+os.Getenv("PATH"))
	for name, c := range map[string]struct {
		files   files
		environ []string
		want    string // in the error; empty for success
	}{
		"uv without a token": {files: files{"pyproject.toml": python}, want: "set UV_PUBLISH_TOKEN"},
		"uv with an empty token": {
			files: files{"pyproject.toml": python}, environ: []string{"UV_PUBLISH_TOKEN="}, want: "set UV_PUBLISH_TOKEN",
		},
		"uv with a token": {files: files{"pyproject.toml": python}, environ: []string{"UV_PUBLISH_TOKEN=t"}, want: ""},
		"uv with an identity": {
			files: files{"pyproject.toml": python}, environ: []string{"ACTIONS_ID_TOKEN_REQUEST_URL=u"}, want: "",
		},
		"uv with a user in URL": {
			files: files{"pyproject.toml": python}, environ: []string{"UV_PUBLISH_URL=http://a:b@127.0.0.1:1/"}, want: "",
		},
		"uv with netrc": {files: files{"pyproject.toml": python, "home/.netrc": "default login a password b"}, want: ""},
		"uv with a keyring": {
			files: files{"pyproject.toml": python, "home/.config/uv/uv.toml": "keyring-provider = 'subprocess'"}, want: "",
		},

		"Poetry with a keyring": {files: files{"pyproject.toml": poetry}, want: ""},
		"Poetry without a keyring": {
			files: files{"pyproject.toml": poetry}, environ: []string{noKeyring}, want: "set POETRY_PYPI_TOKEN_PYPI",
		},
		"Poetry in a job": {
			files:   files{"pyproject.toml": poetry},
			environ: []string{"CI=true", "POETRY_PYPI_TOKEN_PYPI="},
			want:    "set POETRY_PYPI_TOKEN_PYPI",
		},
		"Poetry with a job keyring": {
			files: files{"pyproject.toml": poetry}, environ: []string{"CI=true", "POETRY_KEYRING_ENABLED=true"}, want: "",
		},
		"Poetry with a login": {
			files:   files{"pyproject.toml": poetry, "home/.config/pypoetry/auth.toml": "[pypi-token]"},
			environ: []string{noKeyring},
			want:    "",
		},
		"Poetry with another token": {
			files:   files{"pyproject.toml": poetry},
			environ: []string{noKeyring, "POETRY_REPOSITORIES_IN_HOUSE_URL=http://127.0.0.1:1/", "POETRY_PYPI_TOKEN_PYPI=t"},
			want:    "set POETRY_PYPI_TOKEN_IN_HOUSE",
		},

		"Cargo without a token": {files: files{"Cargo.toml": crate}, want: "set CARGO_REGISTRIES_OWN_TOKEN"},
		"Cargo with a token":    {files: files{"Cargo.toml": crate}, environ: []string{"CARGO_REGISTRIES_OWN_TOKEN=t"}, want: ""},

		"npm with a directory":  {files: files{"package.json": fromDist}, want: "only pnpm"},
		"pnpm with a directory": {files: files{"package.json": fromDist, "pnpm-lock.yaml": ""}, want: ""},
	} {
		t.Run(name, func(t *testing.T) {
			root := t.TempDir()
			for name, text := range c.files {
				writeFile(t, root, name, text)
			}
			environ := append(c.environ, "CALLS="+os.DevNull, "HOME="+filepath.Join(root, "home"))
			err := newBatch(t, root, environ, packagesOf(artifactsOf(t, root))).check()
			if (err == nil) != (c.want == "") || !strings.Contains(fmt.Sprint(err), c.want) {
				t.Errorf("got %v, want %q", err, c.want)
			}
		})
	}
}

// TestUnknownAnswersStopALookUp checks that a version does not count as absent if pnpm may have asked another registry, or has
// printed something that is no answer.
func TestUnknownAnswersStopALookUp(t *testing.T) {
	testenv.Need(t, "sh")
	bin, root := t.TempDir(), t.TempDir()
	writeFile(t, bin, "npm", "#!/bin/sh\necho out of memory; exit 1\n")
	writeFile(t, bin, "pnpm", "#!/bin/sh\ncase $1 in --version) echo $VERSION ;; view) echo $ANSWER; esac\n")
	t.Setenv("PATH", bin+":"+os.Getenv("PATH"))
	writeFile(t, root, "package.json", `{"private": true, "workspaces": ["a"], "packageManager": "pnpm@10.0.0"}`)
	writeFile(t, root, "a/package.json", `{"name": "a", "version": "1.0.0"}`)
	writeFile(t, root, "a/.npmrc", "")
	lookUp := func(environ ...string) error {
		_, err := newBatch(t, root, environ, packagesOf(artifactsOf(t, root))).Existing(t.Context(), stopAtOnce)
		return err
	}

	wantError(t, lookUp("VERSION=10.0.0"), "cannot find the global settings of npm")
	wantError(t, lookUp("VERSION=11.0.0", "ANSWER=hello"), `pnpm has printed "hello"`)
	if err := lookUp("VERSION=11.0.0"); err != nil {
		t.Errorf("a pnpm that does not need npm: %v", err)
	}
}

func writeFile(t *testing.T, dir, name, text string) {
	name = filepath.Join(dir, name)
	if err := errors.Join(os.MkdirAll(filepath.Dir(name), 0o777), os.WriteFile(name, []byte(text), 0o777)); err != nil {
		t.Fatal(err)
	}
}

// TestUnpackagedMember checks that a member of a uv workspace that uv would not build is refused.
// The real uv would have to download setuptools.
func TestUnpackagedMember(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("the fake package managers are shell scripts")
	}
	bin := t.TempDir()
	writeFile(t, bin, "uv", strings.Replace(fakeTool, "mkdir a;", "mkdir a; touch a/main.py;", 1))
	t.Setenv("PATH", bin+":"+os.Getenv("PATH"))
	for settings, want := range map[string]bool{"": true, "[build-system]\nrequires = ['uv_build']\n": false} {
		root := t.TempDir()
		writeFile(t, root, "pyproject.toml", "tool.uv.workspace.members = ['app']\n")
		writeFile(t, root, "app/pyproject.toml", "[project]\nname = 'a'\nversion = '1.0.0'\n"+settings)
		environ := []string{"CALLS=" + os.DevNull, "HOME=" + t.TempDir(), "PATH=" + os.Getenv("PATH")}
		b := newBatch(t, root, environ, packagesOf(artifactsOf(t, root)))

		err := b.pack()

		if (err != nil) != want || want && !strings.Contains(err.Error(), "has no build system") {
			t.Errorf("with %q: got %v; want a refusal: %t", settings, err, want)
		}
	}
}

// TestOldPNPMBesideDevEngines checks that pnpm 10, which uploads through npm, can upload a member
// with an .npmrc although the workspace forbids npm. pnpm is fake, but npm is real.
func TestOldPNPMBesideDevEngines(t *testing.T) {
	testenv.SkipUnlessLong(t)
	testenv.Need(t, "npm", "sh")
	bin, root := t.TempDir(), t.TempDir()
	writeFile(t, bin, "pnpm", `#!/bin/sh
case $1 in
  --version) echo 10.0.0 ;;
  pack) tar -czf "${2#*=}/a.tgz" -C .. a/package.json ;;
  publish) test -n "$npm_config_globalconfig" ;;
esac
`)
	t.Setenv("PATH", bin+":"+os.Getenv("PATH"))
	writeFile(t, root, "package.json", `{"private": true, "workspaces": ["a"], "devEngines": {"packageManager": {"name": "pnpm"}}}`)
	writeFile(t, root, "pnpm-workspace.yaml", "packages: [a]\n")
	writeFile(t, root, "a/package.json", `{"name": "a", "version": "1.0.0"}`)
	writeFile(t, root, "a/.npmrc", "access=public\n")
	b := newBatch(t, root, indextest.EmptyNPM(t).Environ, packagesOf(artifactsOf(t, root)))

	if err := b.pack(); err != nil {
		t.Fatal(err)
	}
	if err := b.upload(upload.Options{}); err != nil {
		t.Errorf("the upload has failed: %v", err)
	}
}
