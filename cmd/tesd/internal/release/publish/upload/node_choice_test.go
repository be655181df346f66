package upload_test

import (
	"cmp"
	"fmt"
	"maps"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/tesd/tesd/cmd/tesd/internal/release/publish/upload"
	"github.com/tesd/tesd/internal/test/indextest"
	"github.com/tesd/tesd/internal/test/testenv"
)

// The registries of the table tests.
const (
	house       = "https://house.example/"
	mirror      = "https://mirror.example/"
	ofUser      = "https://user.example/"
	npmsPublic  = "https://public.example/"
	yarnsPublic = "https://public.yarnpkg.example/"
)

// choiceTool stands in for each package manager. It prints only the settings that a case gives it
// in variables, so tesd reads the others from the files. It packs $PACKED as the manifest.
// The comment in it has the texts by which tesd recognizes pnpm and Bun.
const choiceTool = `#!/bin/sh
# ERR_PNPM_GIT_NOT_CORRECT_BRANCH, bunx npm login
case "${0##*/} $*" in
  *" --dry-run"*) echo "Registry: $ANSWER" ;;
  *" view "* | "bun info"*) echo "$LISTED" ;;
  "bun --version") echo "$BUN_VERSION" ;;
  "pnpm --version") echo "${PNPM_VERSION:-10.0.0}" ;;
  "pnpm config get registry"*) echo "${npm_config_registry:-$PNPM_REGISTRY}" ;;
  "pnpm config get @co:registry"*) echo "$PNPM_SCOPE" ;;
  "npm --version") echo 11.15.0 ;;
  "npm config get globalconfig"*) ;;
  "npm config get registry --global"*) echo "$NPM_DEFAULT" ;;
  "npm config"*) echo "$NPM_ERROR"; [ -z "$NPM_ERROR" ] ;;
  "yarn config get npmPublishRegistry"*) echo "\"$YARN_UPLOADS\"" ;;
  "yarn config get npmRegistryServer"*) echo "\"$YARN_DOWNLOADS\"" ;;
  *destination=*)
    for last; do :; done
    cd "${last#*=}"; mkdir package; echo "$PACKED" > package/package.json; tar -czf a.tgz package ;;
esac
`

// A choiceCase is a checkout with the package @co/a in packages/a, and its destination.
type choiceCase struct {
	files   files // the home folder is "home", whose .npmrc names ofUser by default
	environ []string
	stages  bool
	config  string // the fields of publishConfig
	packed  string // the same in the archive; if it is empty, nothing is packed
	isSpent bool   // it is a rerun

	want        string // the registry in the line "uploaded"
	wantWarning string // a part of it; empty if there must be none
	wantRefusal string // a part of the error, if there must be one
}

func manifestWith(config string) string {
	return `{"name": "@co/a", "version": "1.0.0", "publishConfig": {` + config + `}}`
}

func field(key, address string) string { return fmt.Sprintf("%q: %q", key, address) }

// runChoices finds the destination in each case with fake package managers. All cases have the
// files of base.
func runChoices(t *testing.T, base files, cases map[string]choiceCase) {
	useChoiceTool(t)
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			b := c.newBatch(t, base)

			err := b.Check(t.Context())
			if err == nil && c.packed != "" {
				err = b.pack()
			}

			if c.wantRefusal != "" {
				wantError(t, err, c.wantRefusal)
				return
			}
			if route := b.Packages[0].Route(); err != nil || !strings.Contains(route+" ", " to "+c.want+" ") {
				t.Errorf("got the route %q and the error %v; want %s", route, err, c.want)
			}
			if (b.log == "") != (c.wantWarning == "") || !strings.Contains(b.log, c.wantWarning) {
				t.Errorf("got the log %q; want %q", b.log, c.wantWarning)
			}
		})
	}
}

func useChoiceTool(t *testing.T) {
	testenv.Need(t, "sh", "tar")
	bin := t.TempDir()
	for _, tool := range []string{"npm", "pnpm", "yarn", "bun"} {
		writeFile(t, bin, tool, choiceTool)
	}
	t.Setenv("PATH", bin+":"+os.Getenv("PATH"))
}

func (c choiceCase) newBatch(t *testing.T, base files) *batch {
	root := t.TempDir()
	all := files{"packages/a/package.json": manifestWith(c.config), "home/.npmrc": "registry=" + ofUser}
	maps.Copy(all, base)
	maps.Copy(all, c.files)
	for name, text := range all {
		writeFile(t, root, name, text)
	}
	environ := []string{
		"PATH=" + os.Getenv("PATH"), "HOME=" + filepath.Join(root, "home"), "npm_package_json=" + filepath.Join(root, "package.json"),
		"NPM_DEFAULT=" + npmsPublic, "PACKED=" + manifestWith(c.packed),
	}
	b := newBatch(t, root, append(environ, c.environ...), nil)
	b.checkout.Stages = c.stages
	b.open(packagesOf(artifactsOf(t, root)))
	b.IsSpent = c.isSpent
	return b
}

// TestChoiceWithRealTools checks each refusal about a registry against the real package manager. If
// the refusal is ignored, the package goes to the wrong registry that the message names. After
// following the advice, the registry "house" gets both the look-up and the upload.
func TestChoiceWithRealTools(t *testing.T) {
	testenv.SkipUnlessLong(t)
	// In the files, URL stands for the server, whose folders are the registries, and NAME for the package.
	const (
		plain      = `{"name": "NAME", "version": "1.0.0"}`
		withOwn    = `{"name": "NAME", "version": "1.0.0", "publishConfig": {"registry": "URL/house/"}}`
		withScope  = `{"name": "NAME", "version": "1.0.0", "publishConfig": {"@co:registry": "URL/house/"}}`
		lerna      = `{"command": {"publish": {"registry": "URL/house/"}}}`
		setOwn     = "Set publishConfig.registry in a/package.json"
		setScope   = `Set "@co:registry" in the publishConfig of a/package.json`
		houseScope = "@co:registry=URL/house/\n"
		usersScope = "@co:registry=URL/user/\n"
	)
	chooseOwn := files{"a/package.json": withOwn}
	chooseScope := files{"a/package.json": withScope}
	stripped := files{"a/plain.json": plain, "a/package.json": `{"scripts": {"prepack": "cp plain.json package.json"}, ` + withOwn[1:]}
	onlyLerna := files{"package.json": `{"private": true}`, "lerna.json": `{"packages": ["a"]}`, ".npmrc": houseScope}
	for _, c := range []struct {
		situation, tool, name string
		files                 files
		usersNPMRC            string
		advice                string
		cure                  files
	}{
		{
			situation: "a hidden root", tool: "pnpm10", name: "a",
			files:  files{".npmrc": "registry=URL/house/\n", "a/.npmrc": "save-exact=true\n"},
			advice: setOwn, cure: chooseOwn,
		},
		{
			situation: "a hidden scope", tool: "pnpm10", name: "@co/a",
			files: files{".npmrc": houseScope, "a/.npmrc": "save-exact=true\n"}, usersNPMRC: usersScope,
			advice: setScope, cure: chooseScope,
		},
		{
			situation: "registries", tool: "pnpm10", name: "@co/a",
			files:  files{"pnpm-workspace.yaml": "registries: {'@co': 'URL/house/'}\n"},
			advice: setOwn, cure: chooseOwn,
		},
		{situation: "Lerna's registry", tool: "npm", name: "a", files: files{"lerna.json": lerna}, advice: setOwn, cure: chooseOwn},
		{situation: "Lerna's registry", tool: "pnpm", name: "@co/a", files: files{"lerna.json": lerna}, advice: setOwn, cure: chooseOwn},
		{situation: "Lerna's registry", tool: "yarn", name: "@co/a", files: files{"lerna.json": lerna}, advice: setOwn, cure: chooseOwn},
		{situation: "Lerna's registry", tool: "bun", name: "a", files: files{"lerna.json": lerna}, advice: setOwn, cure: chooseOwn},
		{situation: "Lerna's scope", tool: "npm", name: "@co/a", files: onlyLerna, usersNPMRC: usersScope, advice: setScope, cure: chooseScope},
		{
			situation: "Lerna's scope", tool: "bun", name: "@co/a", files: onlyLerna, usersNPMRC: usersScope,
			advice: `Set "@co" under [install.scopes] in a/bunfig.toml`, cure: files{"a/bunfig.toml": "[install.scopes]\n'@co' = 'URL/house/'"},
		},
		{situation: "a lost registry", tool: "npm", name: "a", files: stripped, advice: "Keep the registry", cure: chooseOwn},
		{situation: "a lost registry", tool: "pnpm", name: "@co/a", files: stripped, advice: "Keep the registry", cure: chooseOwn},
		{situation: "a lost registry", tool: "yarn", name: "a", files: stripped, advice: "Keep the registry", cure: chooseOwn},
		{
			situation: "the setting scope", tool: "npm", name: "a",
			files:  files{"a/package.json": withOwn, ".npmrc": "scope=co\n" + usersScope},
			advice: "Then remove that setting", cure: files{".npmrc": usersScope},
		},
		{
			situation: "the setting scope", tool: "pnpm10", name: "@other/a",
			files:  files{"a/package.json": withOwn, ".npmrc": "scope=@co\n" + usersScope},
			advice: "Then remove that setting", cure: files{".npmrc": usersScope},
		},
		{
			situation: "a scope in publishConfig", tool: "pnpm11.22", name: "@co/a", files: chooseScope,
			advice: `set "@co:registry" in .npmrc`, cure: files{".npmrc": houseScope},
		},
		{
			situation: "a scope in publishConfig", tool: "bun1.3", name: "@co/a", files: chooseScope,
			advice: `set "@co:registry" in .npmrc`, cure: files{".npmrc": houseScope},
		},
		{
			situation: "bunfig.toml", tool: "bun1.3", name: "a", files: files{"bunfig.toml": "install.registry = 'URL/house/'"},
			advice: `set "registry" in .npmrc`, cure: files{".npmrc": "registry=URL/house/\n"},
		},
	} {
		t.Run(c.situation+" with "+c.tool, func(t *testing.T) {
			r := newRegistries(t, c.tool, c.name, c.usersNPMRC)
			r.write(files{"package.json": `{"private": true, "workspaces": ["a"]}`, "a/package.json": plain})
			r.write(c.files)
			r.sh("repo", r.setUp)

			b := r.batch(r.index.Environ, artifactsOf(t, r.dir+"/repo")...)
			refusal := cmp.Or(b.Check(t.Context()), b.pack())
			for _, part := range []string{r.index.URL + "/house", r.index.URL + "/user", c.advice} {
				wantError(t, refusal, part)
			}
			r.wantRequest("PUT user", b.upload(upload.Options{}))

			r.write(c.cure)
			b = r.batch(r.index.Environ, artifactsOf(t, r.dir+"/repo")...)
			r.wantRequest("GET house", cmp.Or(b.Check(t.Context()), b.LookUp(t.Context())[0].Err))
			r.wantRequest("PUT house", cmp.Or(b.pack(), b.upload(upload.Options{})))
		})
	}
}

// registries is a fixture whose server has the registries "user", which is the default, and "house".
type registries struct {
	*fixture
	name  string       // of the package
	setUp string       // a script that leaves the file by which tesd recognizes the package manager
	last  atomic.Value // the method and the registry of the last request, such as "PUT house"
}

func newRegistries(t *testing.T, tool, name, usersNPMRC string) *registries {
	tool = useVersion(t, tool)
	r := &registries{fixture: &fixture{T: t, dir: t.TempDir(), index: indextest.EmptyNPM(t)}, name: name}
	r.setUp = map[string]string{
		"pnpm": "echo 'packages: [a]' >> pnpm-workspace.yaml",
		"yarn": "yarn install",
		"bun":  `echo '{"lockfileVersion": 1, "workspaces": {"": {}}, "packages": {}}' > bun.lock`,
	}[tool]
	r.index.Intercept(func(_ http.ResponseWriter, request *http.Request) (answered bool) {
		r.last.Store(request.Method + " " + strings.Split(request.URL.Path, "/")[1])
		return false
	})

	// A variable would be an explicit choice, so only the user's files name the default.
	r.index.Environ = slices.DeleteFunc(r.index.Environ, func(pair string) bool { return strings.Contains(pair, r.index.URL) })
	logins := strings.ReplaceAll("HOST/user/:_authToken=t\nHOST/house/:_authToken=t\n", "HOST", strings.TrimPrefix(r.index.URL, "http:"))
	r.write(files{"../npmrc": "registry=URL/user/\nupdate-notifier=false\n" + usersNPMRC + logins})
	r.sh(".", `mv npmrc ~/.npmrc; sed -i.old '/^npmRegistryServer/s|$|/user|' ~/.yarnrc.yml`)
	return r
}

// useVersion puts a program such as pnpm10 or bun1.3 first into PATH, under the name of its tool,
// and returns that name. Only the full run has other old versions than pnpm 10, and a Node.js that
// is new enough for pnpm 11.
func useVersion(t *testing.T, program string) (tool string) {
	tool = strings.TrimRight(program, "0123456789.")
	links := map[string]string{tool: program}
	if program != tool && program != "pnpm10" {
		testenv.SkipUnlessFull(t)
	}
	if strings.HasPrefix(program, "pnpm11") {
		links["node"] = "node24"
	}
	bin := t.TempDir()
	for name, target := range links {
		testenv.Need(t, target)
		file, _ := exec.LookPath(target)
		if err := os.Symlink(file, filepath.Join(bin, name)); err != nil {
			t.Fatal(err)
		}
	}
	t.Setenv("PATH", bin+":"+os.Getenv("PATH"))
	return tool
}

func (r *registries) write(all files) {
	for name, text := range all {
		writeFile(r.T, r.dir+"/repo", name, strings.NewReplacer("URL", r.index.URL, "NAME", r.name).Replace(text))
	}
}

// wantRequest checks that a step has succeeded, and which request it has sent last.
func (r *registries) wantRequest(want string, err error) {
	r.Helper()
	if got := r.last.Swap(""); err != nil || got != want {
		r.Fatalf("got the request %q and the error %v; want %q", got, err, want)
	}
}
