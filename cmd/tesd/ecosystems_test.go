package main

import (
	"bytes"
	"encoding/json"
	"flag"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/tesd/tesd/client/clienttest"
	"github.com/tesd/tesd/internal/test/testenv"
)

var (
	workspaceSeeds = flag.Uint64("workspace-seeds", 1, "number of random workspaces for each package manager")
	workspaceTools = flag.String("workspace-tools", testenv.Scale(mainTools, mainTools, allTools), "package managers that judge them")
)

const (
	mainTools = "npm,cargo,uv,go"
	allTools  = mainTools + ",pnpm,yarn,bun"
)

// A packageManager describes how to generate a workspace for a tool, and how the tool judges it. In the templates, NAME
// and VERSION belong to the package; X, Y and NEXT are its major, minor and next major number.
type packageManager struct {
	root     map[string]string
	manifest string
	member   string
	source   [2]string // a file that the package needs, and its content
	anchor   string    // dependencies are inserted after this text
	requires []string
	lock     string // writes the lock file
	judge    string // fails unless the ranges resolve locally; prints the versions
	listed   string // a package in the output of judge, without white space
}

func packageManagers() map[string]packageManager {
	node := func(protocol, lock, judge string, root map[string]string) packageManager {
		root["package.json"] = `{"private": true, "workspaces": ["p*"]}`
		root["pz/package.json"] = `{"name": "pz", "private": true, "version": "1.0.0"}`
		m := packageManager{
			root: root, manifest: "package.json", anchor: `"dependencies": {`, lock: lock,
			member: "{\n  \"name\": \"NAME\",\n  \"version\": \"VERSION\",\n  \"dependencies\": {\"pz\": \"" + protocol + "*\"}\n}\n",
			judge:  judge + " && cat p*/package.json", listed: `"name":"NAME","version":"VERSION"`,
		}
		for r := range strings.SplitSeq("VERSION,^VERSION,~VERSION,X,X.Y.x,*,>=X.Y <NEXT,^0.0.1 || ^VERSION,X.Y - X.99", ",") {
			m.requires = append(m.requires, `"NAME": "`+protocol+r+`", `)
		}
		return m
	}
	return map[string]packageManager{
		"npm":  node("", "npm install --offline --no-audit --no-fund", "npm ls --offline --all && npm install --offline --no-audit --package-lock-only", map[string]string{}),
		"pnpm": node("workspace:", "pnpm install --offline --no-frozen-lockfile", "pnpm install --offline --frozen-lockfile", map[string]string{"pnpm-workspace.yaml": "packages: [p*]\n"}),
		"yarn": node("", "yarn install --no-immutable", "yarn install --immutable", map[string]string{".yarnrc.yml": "enableNetwork: false\nenableTelemetry: false\n"}),
		"bun":  node("", "bun install", "bun install --frozen-lockfile && bun install", map[string]string{}),
		"cargo": {
			root:     map[string]string{"Cargo.toml": "[workspace]\nresolver = '2'\nmembers = ['p*']\n"},
			manifest: "Cargo.toml", member: "[package]\nname = 'NAME'\nversion = \"VERSION\"\n\n[dependencies]\n",
			source: [2]string{"src/lib.rs", ""}, anchor: "[dependencies]\n",
			requires: []string{
				"NAME = {path = '../NAME', version = '=VERSION'}\n", "NAME = {path = '../NAME', version = 'X.Y'}\n",
				"NAME.version = '~VERSION'\nNAME.path = '../NAME'\n", "NAME = {path = '../NAME'}\n", "NAME = {path = '../NAME', version = 'X.*'}\n",
				"my-NAME = {package = 'NAME', path = '../NAME', version = '>=X.Y, <NEXT'}\n", "NAME = {path = '../NAME', version = '*'}\n",
			},
			lock: "cargo generate-lockfile --offline", judge: "cargo metadata --offline --locked --format-version 1", listed: `"name":"NAME","version":"VERSION"`,
		},
		"uv": {
			root: map[string]string{
				"pyproject.toml": "[tool.uv]\nworkspace.members = ['p?']\n[tool.uv.sources]\n" +
					"p0.workspace = true\np1.workspace = true\np2.workspace = true\np3.workspace = true\np4.workspace = true\n",
				// uv ignores the range of a member, but pip will not once it is published.
				"check.py": `import glob
from pip._vendor import tomli
from pip._vendor.packaging.requirements import Requirement
projects = {f[:2]: tomli.loads(open(f).read())["project"] for f in glob.glob("p?/pyproject.toml")}
for p in projects.values():
    for r in map(Requirement, p["dependencies"]):
        assert r.specifier.contains(projects[r.name]["version"], prereleases=True), r
`},
			manifest: "pyproject.toml", member: "[project]\nname = 'NAME'\nversion = \"VERSION\"\nrequires-python = '>=3.8'\ndependencies = [\n]\n", anchor: "dependencies = [\n",
			requires: []string{"'NAME==VERSION',\n", "'NAME ~= X.Y',\n", "'NAME~=VERSION',\n", "'NAME>=X.Y,<NEXT; os_name == \"posix\"',\n", "'NAME==X.*',\n", "'NAME',\n"},
			lock:     "uv lock --offline", judge: "uv lock --offline --check && python3 check.py && cat uv.lock", listed: `name="NAME"version="VERSION"`,
		},
		"go": {
			manifest: "go.mod", source: [2]string{"a.go", "package a\n"}, anchor: "go 1.22\n",
			member: "module example.com/NAME\n\ngo 1.22\n\nreplace (\n" +
				"\texample.com/p0 => ../p0\n\texample.com/p1 => ../p1\n\texample.com/p2 => ../p2\n\texample.com/p3 => ../p3\n)\n",
			requires: []string{"require example.com/NAME vVERSION\n"},
			lock:     "for p in p?; do go -C $p mod tidy; done", judge: "for p in p?; do go -C $p build; go -C $p mod tidy -diff; done; git tag", listed: "NAME/vVERSION",
		},
	}
}

// TestTenReleases takes random workspaces through pre-releases, 1.0, a hotfix and edits of their manifests. After each
// release, the package manager must accept the checkout offline without changing its lock file.
//
// A workspace has the packages p0 to p4. Only p0 has a fixed version at the start, 0.3.2.
func TestTenReleases(t *testing.T) {
	testenv.SkipUnlessMatrices(t)
	for tool := range strings.SplitSeq(*workspaceTools, ",") {
		for seed := range *workspaceSeeds {
			t.Run(fmt.Sprint(tool, "/", seed), func(t *testing.T) {
				testenv.Need(t, tool)
				t.Parallel()
				w := newRandomWorkspace(t, tool, seed)
				w.releaseAndCheck("p0=minor")
				w.releaseAndCheck(w.randomBump())
				w.sh("git branch maintenance") // with p0 at 0.4.0
				w.addDependencyToPackage(1 + w.IntN(4))
				w.commit()
				w.releaseAndCheck("p0=major", "--preid", "rc")
				w.sh("git commit --allow-empty -m 'Fix the candidate'")
				w.releaseAndCheck("p0=major", "--preid", "rc")
				w.releaseAndCheck("p0=major")
				if w.versions["p0"] != "1.0.0" {
					t.Errorf("p0 is at %s, want 1.0.0", w.versions["p0"])
				}
				w.addDependencyToPackage(4)
				w.commit()
				w.releaseAndCheck(w.randomBump())
				w.sh("git checkout maintenance && git commit --allow-empty -m Hotfix")
				w.releaseAndCheck("p0=patch", "--next-free")
				if w.versions["p0"] != "0.4.1" {
					t.Errorf("the hotfix of p0 is %s, want 0.4.1", w.versions["p0"])
				}
				w.sh("git checkout main")
				w.releaseAndCheck("p0=minor", w.randomBump(), "--next-free")
				w.releaseAndCheck(w.randomBump(), "--next-free")
				w.releaseAndCheck("p0=patch", "--next-free")
			})
		}
	}
}

// A randomWorkspace is a repository with the packages p0 to p4, each of which depends on some before it.
type randomWorkspace struct {
	*rand.Rand
	packageManager
	t        *testing.T
	dir      string
	env      []string
	idPrefix string
	versions map[string]string
	seen     map[string]bool // dependencies and releases
}

func newRandomWorkspace(t *testing.T, tool string, seed uint64) *randomWorkspace {
	emptyIndex := httptest.NewServer(http.NotFoundHandler())
	t.Cleanup(emptyIndex.Close)
	w := &randomWorkspace{
		Rand: rand.New(rand.NewPCG(seed, 0)), packageManager: packageManagers()[tool], t: t, dir: t.TempDir(),
		versions: map[string]string{}, seen: map[string]bool{},
		env: slices.Concat(testenv.Confine(t, t.TempDir()), gitEnviron(), []string{
			"TESD_ENDPOINTS=" + clienttest.New(t).URL, "TESD_REGISTRY=default", "TESD_UNCHECKED_DEPENDENCY=pz",
			"GOPROXY=off", "GOFLAGS=-buildvcs=false", "GOWORK=off",
			"npm_config_registry=" + emptyIndex.URL, "BUN_CONFIG_REGISTRY=" + emptyIndex.URL, "npm_config_update_notifier=false",
		}),
	}
	tag := "NAME@VERSION"
	if tool == "go" {
		w.idPrefix, tag = "example.com/", "NAME/vVERSION"
	}
	w.write(".gitignore", "node_modules\n.yarn\n.pnp.*\ntarget\n")
	for name, text := range w.root {
		w.write(name, text)
	}
	for i := range 5 {
		name := fmt.Sprint("p", i)
		if w.versions[name] = "0.3.2"; i > 0 {
			w.versions[name] = fmt.Sprintf("%d.%d.%d", w.IntN(2), w.IntN(3), 1+w.IntN(3))
		}
		w.write(name+"/"+w.manifest, w.fill(w.member, name))
		if w.source[0] != "" {
			w.write(name+"/"+w.source[0], w.source[1])
		}
		for range min(i, 2) {
			w.addDependencyToPackage(i)
		}
	}
	w.sh("git init -b main")
	w.commit()
	for name := range w.versions {
		w.sh("git tag " + w.fill(tag, name))
	}
	return w
}

func (w *randomWorkspace) fill(template, name string) string {
	var x, y int
	fmt.Sscanf(w.versions[name], "%d.%d", &x, &y)
	return strings.NewReplacer("NAME", name, "VERSION", w.versions[name], "NEXT", fmt.Sprint(x+1), "X", fmt.Sprint(x), "Y", fmt.Sprint(y)).Replace(template)
}

func (w *randomWorkspace) write(name, text string) {
	name = filepath.Join(w.dir, name)
	os.MkdirAll(filepath.Dir(name), 0o777)
	if err := os.WriteFile(name, []byte(text), 0o666); err != nil {
		w.t.Fatal(err)
	}
}

func (w *randomWorkspace) sh(script string) string {
	w.t.Helper()
	var stderr bytes.Buffer
	cmd := exec.Command("sh", "-ec", script)
	cmd.Dir, cmd.Env, cmd.Stderr = w.dir, w.env, &stderr
	out, err := cmd.Output()
	if err != nil {
		last, _ := exec.Command("git", "-C", w.dir, "show", "-U0", "--", ":!*.md").Output()
		w.t.Fatalf("%s: %v\n%s%s\n%s", script, err, out, &stderr, last)
	}
	return string(out)
}

func (w *randomWorkspace) commit() {
	w.sh(w.lock + "; git add -A; git commit --allow-empty -m 'Edit manifests'")
}

// addDependencyToPackage makes a package depend on one more, if there is one left.
func (w *randomWorkspace) addDependencyToPackage(i int) {
	for _, j := range w.Perm(i) {
		from, on := fmt.Sprint("p", i), fmt.Sprint("p", j)
		if w.seen[from+on] {
			continue
		}
		w.seen[from+on] = true
		line := w.fill(w.requires[w.IntN(len(w.requires))], on)
		w.write(from+"/"+w.manifest, strings.Replace(w.sh("cat "+from+"/"+w.manifest), w.anchor, w.anchor+line, 1))
		if w.idPrefix != "" {
			w.write(from+"/"+on+".go", fmt.Sprintf("package a\n\nimport _ %q\n", w.idPrefix+on))
		}
		return
	}
}

func (w *randomWorkspace) randomBump() string {
	scopes := []string{"patch", "minor", "major"}
	if w.idPrefix != "" { // v2 needs another module path
		scopes = scopes[:2]
	}
	return fmt.Sprintf("p%d=%s", 1+w.IntN(4), scopes[w.IntN(len(scopes))])
}

func (w *randomWorkspace) releaseAndCheck(args ...string) {
	w.t.Helper()
	line := strings.ReplaceAll(" "+strings.Join(args, " "), " p", " "+w.idPrefix+"p")
	var plan struct {
		Releases []struct{ Dir, NewVersion string }
	}
	if err := json.Unmarshal([]byte(w.sh(commandName+" plan -o json"+line)), &plan); err != nil || len(plan.Releases) == 0 {
		w.t.Fatalf("%s: %v, %v", line, plan, err)
	}
	w.t.Log(line, plan.Releases)
	w.sh(commandName + " publish" + line)
	listing := strings.Join(strings.Fields(w.sh(w.judge)), "")
	w.sh("git diff --exit-code")
	for _, r := range plan.Releases {
		w.versions[r.Dir] = r.NewVersion
		entry := w.fill(w.listed, r.Dir)
		if w.seen[entry] || !strings.Contains(listing, entry) {
			w.t.Fatalf("%s was released before, or is not in %s", entry, listing)
		}
		w.seen[entry] = true
	}
}
