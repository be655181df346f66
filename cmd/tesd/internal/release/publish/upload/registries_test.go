package upload_test

import (
	"cmp"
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

// TestStatedIndexWithRealTools checks tesd's idea of the destination against the real package
// manager. The repository states the registry "house", but the settings lead to "user", where the
// package does go once --index allows that. After the cure, "house" gets the look-up and the
// upload.
func TestStatedIndexWithRealTools(t *testing.T) {
	testenv.SkipUnlessMatrices(t)
	// In the files, URL stands for the server, whose folders are the registries, and NAME for the
	// package.
	const (
		plain      = `{"name": "NAME", "version": "1.0.0"}`
		withOwn    = `{"name": "NAME", "version": "1.0.0", "publishConfig": {"registry": "URL/house/"}}`
		withScope  = `{"name": "NAME", "version": "1.0.0", "publishConfig": {"@co:registry": "URL/house/"}}`
		general    = "registry=URL/house/\n"
		houseScope = "@co:registry=URL/house/\n"
		usersScope = "@co:registry=URL/user/\n"
	)
	chooseOwn := files{"a/package.json": withOwn}
	chooseScope := files{"a/package.json": withScope}
	stripped := files{"a/plain.json": plain, "a/package.json": `{"scripts": {"prepack": "cp plain.json package.json"}, ` + withOwn[1:]}
	for _, c := range []struct {
		situation, tool, name string
		usersNPMRC            string
		files, cure           files
	}{
		{situation: "a hidden root", tool: "pnpm10", name: "a", files: files{".npmrc": general, "a/.npmrc": "save-exact=true\n"}, cure: chooseOwn},
		{
			situation: "a hidden scope", tool: "pnpm10", name: "@co/a", usersNPMRC: usersScope,
			files: files{".npmrc": houseScope, "a/.npmrc": "save-exact=true\n"}, cure: chooseScope,
		},
		{
			situation: "registries", tool: "pnpm10", name: "@co/a",
			files: files{"pnpm-workspace.yaml": "packages: [a]\nregistries: {'@co': 'URL/house/'}\n"}, cure: chooseOwn,
		},
		{situation: "a lost registry", tool: "npm", name: "a", files: stripped, cure: chooseOwn},
		{situation: "a lost registry", tool: "pnpm", name: "@co/a", files: stripped, cure: chooseOwn},
		{situation: "a lost registry", tool: "yarn", name: "a", files: stripped, cure: chooseOwn},
		{
			situation: "the setting scope", tool: "npm", name: "a",
			files: files{"a/package.json": withOwn, ".npmrc": "scope=co\n" + usersScope}, cure: files{".npmrc": usersScope},
		},
		{
			situation: "the setting scope", tool: "pnpm10", name: "@other/a",
			files: files{"a/package.json": withOwn, ".npmrc": "scope=@co\n" + usersScope}, cure: files{".npmrc": usersScope},
		},
		{
			situation: ".env", tool: "bun", name: "a",
			files: files{".npmrc": general, ".env": "NPM_CONFIG_REGISTRY=URL/user/"}, cure: files{".npmrc": "", ".env": "NPM_CONFIG_REGISTRY=URL/house/"},
		},
		{situation: "a scope in publishConfig", tool: "pnpm11.22", name: "@co/a", files: chooseScope, cure: files{".npmrc": houseScope}},
		{situation: "a scope in publishConfig", tool: "bun1.3", name: "@co/a", files: chooseScope, cure: files{".npmrc": houseScope}},
		{situation: "bunfig.toml", tool: "bun1.3", name: "a", files: files{"bunfig.toml": "install.registry = 'URL/house/'"}, cure: files{".npmrc": general}},
	} {
		t.Run(c.situation+" with "+c.tool, func(t *testing.T) {
			r := newRegistries(t, c.tool, c.name, c.usersNPMRC)
			r.write(files{"package.json": `{"private": true, "workspaces": ["a"]}`, "a/package.json": plain})
			r.sh("repo", r.setUp)
			r.write(c.files)
			b := r.batchForHouse()

			wantError(t, cmp.Or(b.Locate(t.Context()), b.pack()), "names "+r.index.URL+"/house/ for it")
			r.wantRequest("", nil)

			b.Phase, b.checkout.OtherIndexes = upload.Begun, []string{r.index.URL + "/user/"}
			r.wantRequest("PUT user", cmp.Or(b.pack(), b.upload(upload.Options{})))

			r.write(c.cure)
			b = r.batchForHouse()
			r.wantRequest("GET house", cmp.Or(b.check(), b.LookUp(t.Context())[0].Err))
			r.wantRequest("PUT house", cmp.Or(b.pack(), b.upload(upload.Options{})))
		})
	}
}

// registries is a fixture whose server has the registries "user", which is the default, and
// "house".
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
	r.last.Store("")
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
// and returns that name. Only the full run has other old versions than pnpm 10.
func useVersion(t *testing.T, program string) (tool string) {
	tool = strings.TrimRight(program, "0123456789.")
	if program != tool && program != "pnpm10" {
		testenv.SkipUnlessFull(t)
	}
	testenv.Need(t, program)
	file, _ := exec.LookPath(program)
	bin := t.TempDir()
	if err := os.Symlink(file, filepath.Join(bin, tool)); err != nil {
		t.Fatal(err)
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

// batchForHouse returns a batch whose packages may only go to the registry "house".
func (r *registries) batchForHouse() *batch {
	b := r.batch(r.index.Environ)
	b.checkout.Permissions = upload.Permissions{Indexes: indexes{r.index.URL + "/house/": {"*"}}}
	b.openUnlocated(packagesOf(artifactsOf(r.T, b.root)))
	return b
}
