package upload_test

import (
	"cmp"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/tesd/tesd/cmd/tesd/internal/release/publish/upload"
	"github.com/tesd/tesd/internal/test/indextest"
	"github.com/tesd/tesd/internal/test/testenv"
)

// runDestinations is [runCases] with every index of the table tests allowed.
func runDestinations(t *testing.T, base files, cases map[string]checkoutCase) {
	for name, c := range cases {
		c.flags = []string{"public", "house.example", "mirror.example"}
		cases[name] = c
	}
	runCases(t, base, cases)
}

// TestDestinationOfNodePackage checks that tesd finds the registry to which npm, pnpm, Yarn or Bun
// would upload. The user's .npmrc names mirror.
func TestDestinationOfNodePackage(t *testing.T) {
	const ofTown = "scope=@town\n@town:registry=" + house + "\n"
	pnpm10 := []string{"PNPM_VERSION=10.0.0"}
	runDestinations(t, files{"package.json": packageJSON, "~/.npmrc": "registry=" + mirror}, map[string]checkoutCase{
		"npm's default":    {files: files{"~/.npmrc": ""}, want: "the default registry"},
		"the project":      {files: files{".npmrc": "registry = '" + house + "' # ours"}, want: house},
		"a variable":       {files: files{".npmrc": "registry=" + mirror}, environ: []string{"npm_config_registry=" + house}, want: house},
		"the user's scope": {files: files{".npmrc": "registry=" + mirror, "~/.npmrc": "@co:registry=" + house}, want: house},

		"the setting scope":             {files: files{".npmrc": ofTown}, want: house},
		"the package's scope beats it":  {files: files{".npmrc": ofTown + "@co:registry=" + mirror}, want: mirror},
		"that scope without a registry": {files: files{".npmrc": "scope=@town"}, want: mirror},
		"that scope beats the manifest": {
			files: files{".npmrc": ofTown, "package.json": publishing("registry", mirror)}, wantRefusal: "would send @co/a to " + house,
		},

		"Yarn's file":    {files: files{".yarnrc.yml": "npmRegistryServer: " + mirror + "\nnpmPublishRegistry: " + house}, want: house},
		"Yarn's default": {files: files{".yarnrc.yml": "npmRegistryServer: " + yarnsPublic}, want: yarnsPublic},
		"npm ignores the file of Yarn 1": {
			files: files{"yarn.lock": "# yarn lockfile v1\n", ".yarnrc": `registry "` + house + `"`}, want: mirror,
		},

		"pnpm 10 reads .npmrc":       {files: files{"pnpm-lock.yaml": "", ".npmrc": "registry=" + house}, environ: pnpm10, want: house},
		"pnpm 10 skips its own file": {files: files{"pnpm-workspace.yaml": "registry: " + house}, environ: pnpm10, want: mirror},
		"pnpm's file without an answer": {
			files: files{"pnpm-workspace.yaml": "registry: " + house}, environ: []string{"ANSWER="}, isSpent: true, want: house,
		},
		"Bun's file without an answer": {
			files: files{"bun.lockb": "", "bunfig.toml": "install.registry.url = '" + house + "'"}, environ: []string{"ANSWER="}, isSpent: true, want: house,
		},
		"a login in Bun's address": {
			files:   files{"bun.lockb": "", "bunfig.toml": "install.scopes.co = '" + house + ":_authToken=secret'"},
			environ: []string{"ANSWER="}, isSpent: true, want: house,
		},
		"broken settings of Bun": {files: files{"bun.lockb": "", "bunfig.toml": "[install"}, wantRefusal: "bunfig.toml:1"},
		"broken settings of Bun's user, without an answer": {
			files: files{"bun.lockb": "", "~/.bunfig.toml": "[install"}, environ: []string{"ANSWER="}, wantRefusal: ".bunfig.toml:1",
		},
		"broken settings of Bun when npm stages": {
			files: files{"bun.lockb": "", "bunfig.toml": "[install"}, stages: true, wantRefusal: "bunfig.toml:1",
		},
	})
}

// TestDestinationOfPoetry checks that tesd chooses the only repository that could receive uploads,
// and that only the user chooses between two.
func TestDestinationOfPoetry(t *testing.T) {
	const (
		source = withPoetry + "[[tool.poetry.source]]\nname = 'wheels'\nurl = '" + house + "'\n"
		wheels = "wheels (" + house + ")"
	)
	two := files{"poetry.toml": "repositories = {lab.url = '" + mirror + "', own.url = '" + mirror + "'}"}
	runDestinations(t, files{"pyproject.toml": source}, map[string]checkoutCase{
		"a source for downloads":     {environ: []string{"POETRY_PYPI_TOKEN_WHEELS="}, want: "PyPI"},
		"a source with a token":      {environ: []string{"POETRY_PYPI_TOKEN_WHEELS=t"}, want: wheels},
		"a stored token":             {files: files{"~/.config/pypoetry/auth.toml": "pypi-token.wheels = 't'"}, want: wheels},
		"a token among the settings": {files: files{"~/.config/pypoetry/config.toml": "pypi-token.wheels = 't'"}, want: wheels},
		"a repository":               {files: files{"poetry.toml": "repositories.wheels.url = '" + mirror + "'"}, want: "wheels (" + mirror + ")"},
		"the chosen one of two":      {files: two, environ: []string{"POETRY_REPOSITORIES_OWN_URL=" + house}, want: "own (" + house + ")"},
		"two repositories": {
			files: two,
			wantRefusal: "If all packages go to the same index, set POETRY_REPOSITORIES_NAME_URL for only that one; " +
				"the variable applies to every package",
		},
		"the listed one of two": {files: two, indexes: indexes{"own": {"a"}}, want: "own (" + mirror + ")"},
		"listed as public":      {files: two, indexes: indexes{"public": {"a"}}, want: "PyPI"},
	})
}

// TestNamedRegistryGetsTheUpload checks that the registry that tesd names in its log is the one
// that receives the upload. The real tools choose between up to two registries, and need not agree,
// so a case does not say which one wins.
func TestNamedRegistryGetsTheUpload(t *testing.T) {
	testenv.SkipUnlessMatrices(t)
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
				writeFile(t, f.dir+"/repo", ".gitignore", "/.npmrc\n") // a tracked one would state the registry
				f.sh("repo", command)
				receiver := f.acceptOneUpload()

				b := f.batch(slices.Concat(f.index.Environ, noise))
				b.checkout.Indexes = make(indexes) // tesd prints the path only of a stated address
				for _, folder := range []string{"", "member", "scope", "own"} {
					b.checkout.Indexes[f.index.URL+"/"+folder] = []string{"*"}
				}
				b.open(packagesOf(artifactsOf(t, b.root)))
				err := b.check()
				if err != nil && name == "scope and manifest" { // only the manifest's registry is stated
					wantError(t, err, "but a/package.json names")
					b.Phase, b.checkout.OtherIndexes = upload.Begun, []string{f.index.URL + "/scope"}
					must(t, cmp.Or(b.check(), b.pack(), b.upload(upload.Options{})))
					if got := receiver.Load(); got != f.index.URL+"/scope" {
						t.Errorf("tesd has refused the scope's registry, but the upload goes to %s", got)
					}
					return
				}
				must(t, cmp.Or(err, b.pack(), b.upload(upload.Options{})))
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

			login, err := upload.JobLogin(t.Context(), root, nil, artifactsOf(t, root)[0])

			must(t, err)
			if got := login.Registry; got != c.want {
				t.Errorf("the job logs in to %q; want %q", got, c.want)
			}
		})
	}
}
