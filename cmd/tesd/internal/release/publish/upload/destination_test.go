package upload_test

import (
	"cmp"
	"fmt"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/tesd/tesd/cmd/tesd/internal/release/publish/upload"
	"github.com/tesd/tesd/internal/test/indextest"
	"github.com/tesd/tesd/internal/test/testenv"
)

type files = map[string]string

// TestDescribeIndex checks which index tesd derives from the files and variables of each package manager. It warns if
// the choice may be a mistake, and refuses if the settings conflict or could make a private package public.
func TestDescribeIndex(t *testing.T) {
	const (
		node   = `{"name": "@co/a", "version": "1.0.0"}`
		python = "[project]\nname = 'a'\nversion = '1.0.0'\n"
		poetry = python + "[tool.poetry]\n"
		source = poetry + "[[tool.poetry.source]]\nname = 'wheels'\nurl = 'https://wheels.example/'\n"
		trial  = "[repositories.testing]\nurl = 'https://trial.example/'\n"
		inRoot = "npm_package_json=ROOT/package.json"
		// A package manager sets this variable when it runs a script, and may then export its own registry too.
		script = "npm_lifecycle_event=release"

		auth         = "home/.config/pypoetry/auth.toml"
		password     = "POETRY_HTTP_BASIC_WHEELS_PASSWORD=p"
		job          = "CI=true" // which has no keyring
		skipped      = "PyPI (sources without a token for uploads: wheels)"
		mayBePrivate = "set repositories.wheels.url in its poetry.toml to the address for uploads. To make it public on PyPI, give it the upload command"
	)
	uvIndex := func(name, host string) files {
		return files{"pyproject.toml": fmt.Sprintf("%s[[tool.uv.index]]\nname = '%s'\npublish-url = 'https://%s/'\n", python, name, host)}
	}
	withUserAddress := uvIndex("corp", "own.example")
	withUserAddress["home/.config/uv/uv.toml"] = "publish-url = 'other'"
	withUserUV := files{"pyproject.toml": python, "home/.config/uv/uv.toml": "publish-url = 'own'"}
	withSource := files{"pyproject.toml": source}
	twoRepositories := files{"pyproject.toml": poetry, "poetry.toml": trial + "[repositories.own]\nurl = 'up'\n"}
	own := files{"package.json": node, ".npmrc": "registry = 'https://own.example/' # ours\n"}
	for name, c := range map[string]struct {
		files   files    // the home folder is "home"
		environ []string // ROOT stands for the checkout

		want        string // the index
		wantDoubt   string // a part of the warning; empty if there must be none
		wantRefusal string // a part of the error, if there must be one
	}{
		"npm's default": {files: files{"package.json": node}, want: "the default registry"},
		"a password": {
			files:   files{"package.json": node, ".npmrc": "registry=https://ada:${PW}@own.example/"},
			environ: []string{"PW=secret"},
			want:    "https://own.example/",
		},
		"the user's scope": {
			files: files{"package.json": node, ".npmrc": "registry=general", "home/.npmrc": "@co:registry=scoped"},
			want:  "scoped",
		},
		"a variable": {files: own, environ: []string{"npm_config_registry=chosen"}, want: "chosen"},
		"a script's variable": {
			files:       own,
			environ:     []string{script, "npm_config_registry=exported"},
			wantRefusal: ".npmrc names the registry https://own.example/",
		},
		"the user's variable in a script": {
			files:     own,
			environ:   []string{script, inRoot, "npm_config_registry=chosen"},
			want:      "chosen",
			wantDoubt: ".npmrc names the registry",
		},
		"a script of Yarn": {
			files:       own,
			environ:     []string{script, inRoot, "npm_config_user_agent=yarn/1.22.22", "npm_config_registry=exported"},
			wantRefusal: ".npmrc names",
		},
		"a script of another folder": {
			files:       files{"lib/package.json": node, "lib/.npmrc": "registry=own", ".npmrc": "registry=exported"},
			environ:     []string{script, inRoot, "npm_config_registry=exported"},
			wantRefusal: "lib/.npmrc names",
		},
		"a script outside the workspace": {
			files:       files{"lib/package.json": node, "lib/.npmrc": "registry=own", "home/.npmrc": "registry=exported"},
			environ:     []string{script, inRoot, "npm_config_registry=exported"},
			wantRefusal: "lib/.npmrc names",
		},
		"a script that agrees": {
			files: own, environ: []string{script, "npm_config_registry=https://own.example"}, want: "https://own.example",
		},
		"Yarn's file": {
			files: files{"package.json": node, ".yarnrc.yml": "npmRegistryServer: down\nnpmPublishRegistry: up"}, want: "up",
		},
		"pnpm's file": {
			files: files{"package.json": node, ".npmrc": "registry=other", "pnpm-workspace.yaml": "registry: own"},
			want:  "own",
		},
		"Bun's file": {files: files{"package.json": node, "bun.lockb": "", "bunfig.toml": "install.registry.url = 'own'"}, want: "own"},
		"a crate": {
			files: files{"Cargo.toml": "[package]\nname = 'a'\nversion = '1.0.0'\npublish = ['testing']\n"}, want: "testing",
		},

		"uv's default":         {files: files{"pyproject.toml": python}, want: "PyPI"},
		"the user's uv":        {files: withUserUV, want: "own"},
		"uv with another file": {files: withUserUV, environ: []string{"UV_CONFIG_FILE=" + os.DevNull}, want: "PyPI"},
		"uv without files":     {files: withUserUV, environ: []string{"UV_NO_CONFIG=1"}, want: "PyPI"},
		"uv with files":        {files: withUserUV, environ: []string{"UV_NO_CONFIG=0"}, want: "own"},
		"uv's file further up": {files: files{"lib/pyproject.toml": python, "uv.toml": "publish-url = 'own'"}, want: "own"},
		"uv's nearer table": {
			files: files{"lib/pyproject.toml": python + "[tool.uv]\npackage = true", "uv.toml": "publish-url = 'own'"},
			want:  "PyPI",
		},
		"uv's only index": {files: uvIndex("latest", "ada:secret@own.example"), want: "latest (https://own.example/)"},
		"a test name": {
			files:     uvIndex("TestPyPI", "own.example"),
			want:      "TestPyPI (https://own.example/)",
			wantDoubt: "UV_PUBLISH_INDEX",
		},
		"a test host": {
			files:     uvIndex("trial", "ada:secret@test.example"),
			want:      "trial (https://test.example/)",
			wantDoubt: "trial (https://test.example/)",
		},
		"a chosen test index": {
			files:   uvIndex("testing", "own.example"),
			environ: []string{"UV_PUBLISH_INDEX=testing"},
			want:    "testing (https://own.example/)",
		},
		"an address beside it": {
			files: uvIndex("testing", "own.example"), environ: []string{"UV_PUBLISH_URL=chosen"}, want: "chosen",
		},
		"the project before the user": {files: withUserAddress, want: "corp (https://own.example/)"},

		"a source with a token": {
			files: withSource, environ: []string{"POETRY_PYPI_TOKEN_WHEELS=t"}, want: "wheels (https://wheels.example/)",
		},
		"a source with a login": {
			files: files{"pyproject.toml": source, auth: "pypi-token.wheels = 't'"},
			want:  "wheels (https://wheels.example/)",
		},
		"a source for look-ups": {
			files: files{"pyproject.toml": source, "poetry.toml": "repositories.wheels.url = 'up'"}, want: "wheels (up)",
		},
		"a test repository": {
			files:     files{"pyproject.toml": poetry, "poetry.toml": trial},
			want:      "testing (https://trial.example/)",
			wantDoubt: "POETRY_REPOSITORIES_NAME_URL",
		},
		"a repository beside it": {
			files:   files{"pyproject.toml": poetry, "poetry.toml": trial},
			environ: []string{"POETRY_REPOSITORIES_OWN_URL=up"},
			want:    "own (up)",
		},
		"a chosen one for trials": {
			files:   files{"pyproject.toml": poetry, "poetry.toml": trial},
			environ: []string{"POETRY_REPOSITORIES_TESTING_URL=up"},
			want:    "testing (up)",
		},
		"two repositories":      {files: twoRepositories, wantRefusal: "set POETRY_REPOSITORIES_NAME_URL for only that one"},
		"the chosen one of two": {files: twoRepositories, environ: []string{"POETRY_REPOSITORIES_OWN_URL=up"}, want: "own (up)"},
		"a token among the settings": {
			files: files{"pyproject.toml": source, "home/.config/pypoetry/config.toml": "pypi-token.wheels = 't'"},
			want:  "wheels (https://wheels.example/)",
		},

		"a source for downloads": {files: withSource, environ: []string{job, "POETRY_PYPI_TOKEN_WHEELS="}, want: skipped},
		"a source and a stored token": {
			files:   files{"pyproject.toml": source, auth: "pypi-token.pypi = 't'"},
			environ: []string{"POETRY_KEYRING_ENABLED=false"},
			want:    skipped,
		},
		"a source and a keyring": {files: withSource, wantRefusal: mayBePrivate},
		"a source with a password": {
			files:       files{"pyproject.toml": source, auth: "pypi-token.pypi = 't'"},
			environ:     []string{job, password},
			wantRefusal: mayBePrivate,
		},
		"a stored password": {
			files:     files{"pyproject.toml": source, auth: "[http-basic.wheels]\nusername = 'ada'"},
			environ:   []string{job},
			want:      "wheels (https://wheels.example/)",
			wantDoubt: "set repositories.wheels.url",
		},
		"the only login": {
			files:     withSource,
			environ:   []string{job, password},
			want:      "wheels (https://wheels.example/)",
			wantDoubt: "set repositories.wheels.url",
		},
		"a login and a keyring": {files: withSource, environ: []string{password}, wantRefusal: mayBePrivate},
		"two logins": {
			files: withSource, environ: []string{job, password, "POETRY_HTTP_BASIC_PYPI_PASSWORD=p"}, wantRefusal: mayBePrivate,
		},
		"a password in the address": {
			files:       files{"pyproject.toml": strings.Replace(source, "//", "//ada:secret@", 1)},
			environ:     []string{job},
			wantRefusal: mayBePrivate,
		},
		"the public index by name": {
			files:       files{"pyproject.toml": source, "poetry.toml": "repositories.pypi.url = 'up'"},
			environ:     []string{job, password},
			wantRefusal: mayBePrivate,
		},
		"broken settings of uv": {files: files{"pyproject.toml": python, "uv.toml": "[[index"}, wantRefusal: "set UV_PUBLISH_URL"},
		"broken settings and a variable": {
			files: files{"pyproject.toml": python, "uv.toml": "[[index"}, environ: []string{"UV_PUBLISH_URL=own"}, want: "own",
		},
		"broken settings of Bun":    {files: files{"package.json": node, "bun.lock": "{}", "bunfig.toml": "[install"}, wantRefusal: "bunfig.toml:1"},
		"broken settings of Poetry": {files: files{"pyproject.toml": poetry, "poetry.toml": "[repositories"}, wantRefusal: "poetry.toml:1"},
		"a source that is chosen": {
			files: withSource, environ: []string{password, "POETRY_REPOSITORIES_WHEELS_URL=up"}, want: "wheels (up)",
		},
		"a password and a public token": {
			files: withSource, environ: []string{job, password, "POETRY_PYPI_TOKEN_PYPI=t"}, wantRefusal: mayBePrivate,
		},
	} {
		t.Run(name, func(t *testing.T) {
			root := t.TempDir()
			for name, text := range c.files {
				writeFile(t, root, name, text)
			}
			environ := []string{"HOME=" + filepath.Join(root, "home")}
			for _, pair := range c.environ {
				environ = append(environ, strings.Replace(pair, "=ROOT", "="+root, 1))
			}
			got, doubt, err := upload.DescribeIndex(t.Context(), root, environ, artifactsOf(t, root)[0], false)
			if c.wantRefusal != "" {
				wantError(t, err, c.wantRefusal)
				return
			}
			if got != c.want || err != nil {
				t.Errorf("got the index %q and the error %v; want %q", got, err, c.want)
			}
			if (doubt == "") != (c.wantDoubt == "") || !strings.Contains(doubt, c.wantDoubt) {
				t.Errorf("got the warning %q; want %q", doubt, c.wantDoubt)
			}
		})
	}
}

// TestPoetryTokenOfAnotherPackage checks that a token for the public index does not make b public by accident, when the
// job also has a password for b's private source. Both remedies in the refusal must work.
func TestPoetryTokenOfAnotherPackage(t *testing.T) {
	usePackingTool(t)
	const (
		project = "[project]\nname = '%s'\nversion = '1.0.0'\n[tool.poetry]\n"
		source  = "[[tool.poetry.source]]\nname = 'corp'\nurl = 'http://127.0.0.1:1/'\n"
		public  = "with poetry to PyPI"
	)
	for name, c := range map[string]struct {
		settingsOfB, scriptOfB string
		want                   []string // the routes of a and b; nil for a refusal
	}{
		"no setting":          {},
		"the advised setting": {settingsOfB: "repositories.corp.url = 'up'", want: []string{public, "with poetry to corp (up)"}},
		"the advised command": {scriptOfB: "poetry publish --build", want: []string{public, "with its command"}},
	} {
		t.Run(name, func(t *testing.T) {
			root := t.TempDir()
			writeFile(t, root, "a/pyproject.toml", fmt.Sprintf(project, "a"))
			writeFile(t, root, "b/pyproject.toml", fmt.Sprintf(project, "b")+source)
			writeFile(t, root, "b/poetry.toml", c.settingsOfB)
			packages := packagesOf(artifactsOf(t, root))
			packages[1].Script = c.scriptOfB
			environ := []string{"HOME=" + root, "CI=true", "POETRY_PYPI_TOKEN_PYPI=t", "POETRY_HTTP_BASIC_CORP_PASSWORD=p"}
			err := newBatch(t, root, environ, packages).Check(t.Context())
			if c.want == nil {
				wantError(t, err, "set repositories.corp.url in its poetry.toml")
				wantError(t, err, `public on PyPI, give it the upload command "poetry publish --build"`)
			} else if got := []string{packages[0].Route(), packages[1].Route()}; err != nil || !slices.Equal(got, c.want) {
				t.Errorf("got %q, %v; want %q", got, err, c.want)
			}
		})
	}
}

// TestNamedRegistryGetsTheUpload checks that the registry that tesd names in its log is the one that receives the upload. The
// real tools choose between up to two registries, and need not agree, so a case does not say which one wins.
func TestNamedRegistryGetsTheUpload(t *testing.T) {
	testenv.SkipUnlessLong(t)
	t.Parallel()
	// The registries are the folders "member", "scope" and "own" of one server, whose address replaces URL.
	const (
		plain       = `{"name": "@co/a", "version": "1.0.0"}`
		withOwn     = `{"name": "@co/a", "version": "1.0.0", "publishConfig": {"registry": "URL/own/"}}`
		scopedNPMRC = "@co:registry=URL/scope/\n"
	)
	settings := map[string]files{
		"general":            {"a/package.json": plain, "a/.npmrc": "registry=URL/member/\n"},
		"scope":              {"a/package.json": plain, ".npmrc": scopedNPMRC},
		"scope and manifest": {"a/package.json": withOwn, ".npmrc": scopedNPMRC},
	}
	// Each of these commands leaves the file by which tesd recognizes the tool. npm needs none.
	setUp := map[string]string{"npm": "", "pnpm": "echo 'packages: [a]' > pnpm-workspace.yaml", "yarn": "yarn install", "bun": "bun install"}
	// A job may ask for colors and for silence, which must not hide the answers of the registry.
	noise := []string{"GITHUB_ACTIONS=true", "FORCE_COLOR=1", "npm_config_loglevel=silent", "npm_config_reporter=silent", "pnpm_config_reporter=silent"}

	for tool, command := range setUp {
		for name, ownFiles := range settings {
			t.Run(tool+"/"+name, func(t *testing.T) {
				t.Parallel()
				testenv.Need(t, tool)
				f := &fixture{T: t, dir: t.TempDir(), index: indextest.EmptyNPM(t)}
				f.writeWorkspace(ownFiles, "member", "scope", "own")
				f.sh("repo", command)
				receiver := f.acceptOneUpload()

				b := f.batch(slices.Concat(f.index.Environ, noise), artifactsOf(t, f.dir+"/repo")...)
				if err := cmp.Or(b.Check(t.Context()), b.pack(), b.upload(upload.Options{})); err != nil {
					t.Fatal(err)
				}
				want := fmt.Sprintf("uploaded @co/a@1.0.0 with %s to %s", tool, receiver.Load())
				if strings.TrimRight(b.log, "/\n") != want {
					t.Errorf("got the log %q, want %q", b.log, want)
				}

				// The index keeps no upload, so the version still looks missing. tesd must recognize the refusal of a second
				// upload, despite the noise.
				b.wantMissing(true)
				wantError(t, b.upload(upload.Options{}), upload.ErrExists.Error())
			})
		}
	}
}

// writeWorkspace writes a workspace with the member "a" into the folder "repo", with a token for each of some folders of the index.
// In the files, URL stands for the address of the index.
func (f *fixture) writeWorkspace(ownFiles files, registries ...string) {
	all := files{"package.json": `{"private": true, "workspaces": ["a"]}`}
	maps.Copy(all, ownFiles)
	for _, folder := range registries {
		all[".npmrc"] += strings.TrimPrefix(f.index.URL, "http:") + "/" + folder + "/:_authToken=t\n"
	}
	for name, text := range all {
		writeFile(f.T, f.dir+"/repo", name, strings.ReplaceAll(text, "URL", f.index.URL))
	}
}

// acceptOneUpload makes the index refuse every upload after the first as a duplicate. receiver gets the address of the registry
// to which a package of the scope @co was sent.
func (f *fixture) acceptOneUpload() (receiver *atomic.Value) {
	receiver = new(atomic.Value)
	f.index.Intercept(func(w http.ResponseWriter, r *http.Request) (answered bool) {
		if r.Method != http.MethodPut {
			return false
		}
		folder, _, _ := strings.Cut(r.URL.Path, "/@co")
		previous := receiver.Swap(f.index.URL + folder)
		if previous == nil {
			return false
		}
		http.Error(w, `{"error": "cannot publish over the previously published versions"}`, http.StatusForbidden)
		return true
	})
	return receiver
}

// TestRegistriesOfPNPM checks that a job logs in to the registry that either form of the setting
// "registries" names, unless its pnpm is known not to upload an archive there.
func TestRegistriesOfPNPM(t *testing.T) {
	const (
		own     = "https://own.example/"
		byScope = "registries: {'@co': 'https://own.example/'}"
		byURL   = "registries: {'https://all.example/': {scopes: ['@']}, 'https://own.example/': {scopes: ['@x', '@co']}}"
		general = "registries: {'https://own.example/': {scopes: ['@']}}"
		lock    = "lockfileVersion: '9.0'"
		pnpm10  = `"packageManager": "pnpm@10.2.0",`
		pnpm12  = `"packageManager": "pnpm@12.1.0",`
	)
	engine := func(version string) string {
		return `"devEngines": {"packageManager": {"name": "pnpm", "version": "` + version + `"}},`
	}
	for _, c := range []struct{ name, pin, settings, lock, want string }{
		{name: "by scope", pin: pnpm12, settings: byScope, lock: lock, want: own},
		{name: "by URL", pin: pnpm12, settings: byURL, lock: lock, want: own},
		{name: "the default by name", pin: pnpm12, settings: "registries: {default: 'https://own.example/'}", want: own},
		{name: "the default by URL", pin: pnpm12, settings: general, want: own},
		{name: "the plain setting wins", pin: pnpm12, settings: general + "\nregistry: https://plain.example/", want: "https://plain.example/"},
		{name: "a variable in the URL", pin: pnpm12, settings: "registries: {'https://${HOST}/': {scopes: ['@co']}}"},
		{name: "pnpm 10 by scope", pin: pnpm10, settings: byScope},
		{name: "pnpm 10 by URL", pin: pnpm10, settings: byURL},
		{name: "a range within 10", pin: engine("^10.2.0"), settings: byScope},
		{name: "a range beyond 10", pin: engine(">=10"), settings: byScope, want: own},
		{name: "the job installs pnpm 10", settings: byScope, lock: lock},
		{name: "the job installs the latest", settings: byScope, want: own},
	} {
		t.Run(c.name, func(t *testing.T) {
			root := t.TempDir()
			writeFile(t, root, "package.json", `{`+c.pin+`"name": "@co/a", "version": "1.0.0"}`)
			writeFile(t, root, "pnpm-workspace.yaml", c.settings)
			writeFile(t, root, "pnpm-lock.yaml", c.lock)

			got := upload.JobLogin(t.Context(), root, artifactsOf(t, root)[0]).Registry

			if got != c.want {
				t.Errorf("the job logs in to %q; want %q", got, c.want)
			}
		})
	}
}
