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
		onlyLogin    = "wheels (https://wheels.example/); doubt: set repositories.wheels.url"
		mayBePrivate = "refused: set repositories.wheels.url in its poetry.toml to the address for uploads. To make it public on PyPI, give it the upload command"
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
		files   files // the home folder is "home"
		environ []string
		want    string // the index, or a part of the error after "refused: ", or "INDEX; doubt: " and a part of the warning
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
			files:   own,
			environ: []string{script, "npm_config_registry=exported"},
			want:    "refused: .npmrc names the registry https://own.example/",
		},
		"the user's variable in a script": {
			files:   own,
			environ: []string{script, inRoot, "npm_config_registry=chosen"},
			want:    "chosen; doubt: .npmrc names the registry",
		},
		"a script of Yarn": {
			files:   own,
			environ: []string{script, inRoot, "npm_config_user_agent=yarn/1.22.22", "npm_config_registry=exported"},
			want:    "refused: .npmrc names",
		},
		"a script of another folder": {
			files:   files{"lib/package.json": node, "lib/.npmrc": "registry=own", ".npmrc": "registry=exported"},
			environ: []string{script, inRoot, "npm_config_registry=exported"},
			want:    "refused: lib/.npmrc names",
		},
		"a script outside the workspace": {
			files:   files{"lib/package.json": node, "lib/.npmrc": "registry=own", "home/.npmrc": "registry=exported"},
			environ: []string{script, inRoot, "npm_config_registry=exported"},
			want:    "refused: lib/.npmrc names",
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
			files: uvIndex("TestPyPI", "own.example"), want: "TestPyPI (https://own.example/); doubt: UV_PUBLISH_INDEX",
		},
		"a test host": {
			files: uvIndex("trial", "ada:secret@test.example"),
			want:  "trial (https://test.example/); doubt: trial (https://test.example/)",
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
			files: files{"pyproject.toml": poetry, "poetry.toml": trial},
			want:  "testing (https://trial.example/); doubt: POETRY_REPOSITORIES_NAME_URL",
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
		"two repositories":      {files: twoRepositories, want: "refused: set POETRY_REPOSITORIES_NAME_URL for only one of them"},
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
		"a source and a keyring": {files: withSource, want: mayBePrivate},
		"a source with a password": {
			files:   files{"pyproject.toml": source, auth: "pypi-token.pypi = 't'"},
			environ: []string{job, password},
			want:    mayBePrivate,
		},
		"a stored password": {
			files:   files{"pyproject.toml": source, auth: "[http-basic.wheels]\nusername = 'ada'"},
			environ: []string{job},
			want:    onlyLogin,
		},
		"the only login":        {files: withSource, environ: []string{job, password}, want: onlyLogin},
		"a login and a keyring": {files: withSource, environ: []string{password}, want: mayBePrivate},
		"two logins": {
			files: withSource, environ: []string{job, password, "POETRY_HTTP_BASIC_PYPI_PASSWORD=p"}, want: mayBePrivate,
		},
		"a password in the address": {
			files:   files{"pyproject.toml": strings.Replace(source, "//", "//ada:secret@", 1)},
			environ: []string{job},
			want:    mayBePrivate,
		},
		"the public index by name": {
			files:   files{"pyproject.toml": source, "poetry.toml": "repositories.pypi.url = 'up'"},
			environ: []string{job, password},
			want:    mayBePrivate,
		},
		"broken settings of uv": {files: files{"pyproject.toml": python, "uv.toml": "[[index"}, want: "refused: set UV_PUBLISH_URL"},
		"broken settings and a variable": {
			files: files{"pyproject.toml": python, "uv.toml": "[[index"}, environ: []string{"UV_PUBLISH_URL=own"}, want: "own",
		},
		"broken settings of Poetry": {files: files{"pyproject.toml": poetry, "poetry.toml": "[repositories"}, want: "refused: poetry.toml:1"},
		"a source that is chosen": {
			files: withSource, environ: []string{password, "POETRY_REPOSITORIES_WHEELS_URL=up"}, want: "wheels (up)",
		},
		"a password and a public token": {
			files: withSource, environ: []string{job, password, "POETRY_PYPI_TOKEN_PYPI=t"}, want: mayBePrivate,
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
			got, doubt, err := upload.DescribeIndex(t.Context(), root, environ, artifactsOf(t, root)[0])
			want, wantDoubt, hasDoubt := strings.Cut(c.want, "; doubt: ")
			if refusal, isRefused := strings.CutPrefix(c.want, "refused: "); isRefused {
				wantError(t, err, refusal)
			} else if got != want || err != nil || hasDoubt != (doubt != "") || !strings.Contains(doubt, wantDoubt) {
				t.Errorf("got %q, %q, %v; want %q", got, doubt, err, c.want)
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

// TestNamedRegistryGetsTheUpload checks that the registry that tesd names in its log is the one that receives the
// upload. The test lets the real tools choose between registries, which are folders of one server. The environment asks
// for colors and for silence, which must not hide the answers of the registry.
func TestNamedRegistryGetsTheUpload(t *testing.T) {
	testenv.SkipUnlessLong(t)
	t.Parallel()
	const (
		plain       = `{"name": "@co/a", "version": "1.0.0"}`
		withOwn     = `{"name": "@co/a", "version": "1.0.0", "publishConfig": {"registry": "URL/own/"}}`
		scopedNPMRC = "@co:registry=URL/scope/\n"
	)
	noise := []string{"GITHUB_ACTIONS=true", "FORCE_COLOR=1", "npm_config_loglevel=silent", "npm_config_reporter=silent", "pnpm_config_reporter=silent"}
	for _, tool := range []string{"npm", "pnpm", "yarn", "bun"} {
		for name, c := range map[string]files{
			"general":            {"a/package.json": plain, "a/.npmrc": "registry=URL/member/\n"},
			"scope":              {"a/package.json": plain, ".npmrc": scopedNPMRC},
			"scope and manifest": {"a/package.json": withOwn, ".npmrc": scopedNPMRC},
		} {
			t.Run(tool+"/"+name, func(t *testing.T) {
				t.Parallel()
				testenv.Need(t, tool)
				f := &fixture{T: t, dir: t.TempDir(), index: indextest.EmptyNPM(t)}
				all := files{"package.json": `{"private": true, "workspaces": ["a"]}`}
				maps.Copy(all, c)
				for _, folder := range []string{"member", "scope", "own"} {
					all[".npmrc"] += strings.TrimPrefix(f.index.URL, "http:") + "/" + folder + "/:_authToken=t\n"
				}
				for name, text := range all {
					writeFile(t, f.dir+"/repo", name, strings.ReplaceAll(text, "URL", f.index.URL))
				}
				f.sh("repo", map[string]string{"pnpm": "echo 'packages: [a]' > pnpm-workspace.yaml", "yarn": "yarn install", "bun": "bun install"}[tool])

				// Note the registry of the first upload, and refuse any later one.
				var received atomic.Value
				f.index.Intercept(func(w http.ResponseWriter, r *http.Request) bool {
					if r.Method != http.MethodPut {
						return false
					}
					folder, _, _ := strings.Cut(r.URL.Path, "/@co")
					if received.Swap(f.index.URL+folder) == nil {
						return false
					}
					http.Error(w, `{"error": "cannot publish over the previously published versions"}`, http.StatusForbidden)
					return true
				})
				b := f.batch(slices.Concat(f.index.Environ, noise), artifactsOf(t, f.dir+"/repo")...)
				if err := cmp.Or(b.Check(t.Context()), b.pack(), b.upload(upload.Options{})); err != nil {
					t.Fatal(err)
				}
				if want := fmt.Sprintf("uploaded @co/a@1.0.0 with %s to %s", tool, received.Load()); strings.TrimRight(b.log, "/\n") != want {
					t.Errorf("got %q, want %q", b.log, want)
				}

				// A second upload is recognized as a version that exists.
				b.wantMissing(true)
				wantError(t, b.upload(upload.Options{}), upload.ErrExists.Error())
			})
		}
	}
}
