package sweep

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/tesd/tesd/client/clienttest"
	"github.com/tesd/tesd/internal/test/forgetest"
	"github.com/tesd/tesd/internal/test/testenv"
)

// uploadCommand logs the version, the dist-tag and the code of a package. It fails for the package $REFUSED. A rerun may
// repeat it, which changes nothing if the code is the same.
const uploadCommand = `#!/bin/sh
[ "$TESD_ENTITY" != "$REFUSED" ] || exit 1
line=$(echo upload $TESD_ENTITY@$TESD_VERSION $npm_config_tag $(cat index.js))
[ "$TESD_RERUN" = 1 ] && grep -qxF "$line" "$WORLD/uploads" || echo "$line" >> "$WORLD/uploads"
`

// fakeNPM keeps its index in the same log. It accepts duplicates, so that only tesd can prevent them.
const fakeNPM = `#!/bin/sh
case $1 in
view)
	versions=$(sed -n "s/^upload ${4%@*}@\([^ ]*\).*/\"\1\"/p" "$WORLD/uploads" | paste -sd, -)
	[ -n "$versions" ] || { echo E404; exit 1; }
	echo "{\"versions\": [$versions]}" ;;
pack)
	[ "$3" != --ignore-scripts ] || exec cp "$WORLD/$2.tgz" .
	[ $# = 2 ] && tar -czf "${2#*=}/package.tgz" -C .. "${PWD##*/}" ;;
publish)
	cp "$2" "$WORLD/$TESD_ENTITY@$TESD_VERSION.tgz"
	echo "upload $TESD_ENTITY@$TESD_VERSION $3" $(tar -xzOf "$2" "$TESD_ENTITY/index.js") >> "$WORLD/uploads" ;;
esac
`

// functions are available to the scripts of a world, which run in the developer's clone.
const functions = `
save() { git add -A; git commit -qm "$1"; git push -q origin HEAD; }
change() { echo "$1" | tee -a core/index.js >> ui/index.js; save "$1"; }
clone() { rm -rf ../job; git clone -q -b "$(git branch --show-current)" "$ORIGIN" ../job; }
job() { clone; (cd ../job; tesd $ARGS); }
merge() {
	git fetch -q origin tesd/release/main; git merge -q --no-ff -m 'Merge the release' FETCH_HEAD
	git push -q origin main :tesd/release/main; git rev-parse HEAD > ../merged
}
`

// start creates two packages at 1.0.0, and a feature for both.
const start = `
git init -q --bare -b main ../remote; git init -q -b main; git remote add origin "$ORIGIN"; : > ../uploads
mkdir core ui; echo 'forge: github' > tesd.yaml
echo '{"private": true, "workspaces": ["core", "ui"]}' > package.json
echo '{"name": "core", "version": "1.0.0"}' > core/package.json
echo '{"name": "ui", "version": "1.0.0", "dependencies": {"core": "^1.0.0"}}' > ui/package.json
change 'chore: start'; git tag core@1.0.0; git tag ui@1.0.0; git push -q --tags
change 'feat: first'
`

// gitSettings takes the folder of the remote, and the address that stands for it.
const gitSettings = `[user]
name = Ada
email = ada@example.com
[maintenance]
auto = false
[receive]
autogc = false
[url %q]
insteadOf = %s
`

// installPrograms returns a folder with a build of tesd and the fake programs. Its subfolder "faulty" has the wrappers.
func installPrograms(t *testing.T, tesd string) string {
	testenv.Need(t, "git", "sh", "tar")
	git, err := exec.LookPath("git")
	must(t, err)
	bin := t.TempDir()
	must(t, os.Mkdir(filepath.Join(bin, "faulty"), 0o777))
	must(t, os.Symlink(tesd, filepath.Join(bin, "tesd")))
	for name, script := range map[string]string{
		"upload":     uploadCommand,
		"npm":        fakeNPM,
		"faulty/git": fmt.Sprintf(wrapper, "git", git, 128),
		"faulty/npm": fmt.Sprintf(wrapper, "npm", filepath.Join(bin, "npm"), 1),
	} {
		must(t, os.WriteFile(filepath.Join(bin, name), []byte(script), 0o777))
	}
	return bin
}

// A world has a remote, the clones of a developer and of a job, an index, a forge, and a cluster if the job needs one.
type world struct {
	t       *testing.T
	dir     string
	env     []string
	forge   *forgetest.StandIn
	network network
}

// newWorld returns a world in which the job of a scenario is about to start.
func newWorld(t *testing.T, bin string, s scenario) *world {
	w := &world{t: t, dir: t.TempDir(), forge: forgetest.GitHub(t)}
	origin := w.network.proxy(t, "forge", w.forge.URL) + "/acme/ui.git"
	cluster := "ftp://nowhere"
	if !strings.Contains(s.args, "--offline") {
		cluster = w.network.proxy(t, "cluster", clienttest.New(t).URL)
	}
	w.env = []string{
		"PATH=" + bin + ":" + os.Getenv("PATH"), "HOME=" + w.dir, "TMPDIR=" + w.dir, "GIT_CONFIG_NOSYSTEM=1", "GIT_TEMPLATE_DIR=",
		"BIN=" + bin, "WORLD=" + w.dir, "ORIGIN=" + origin, "ARGS=" + s.args,
		"TESD_ENDPOINTS=" + cluster, "TESD_FORGE_TOKEN=" + forgetest.Token,
		"TESD_INDEX=public", "TESD_COMMAND_SETS_DIST_TAGS=true", // the fake npm names no registry, and the command is a file
	}
	must(t, os.WriteFile(w.path(".gitconfig"), fmt.Appendf(nil, gitSettings, "file://"+w.path("remote"), origin), 0o666))
	must(t, os.Mkdir(w.path("dev"), 0o777))
	w.sh(start + s.before + "\ngit -C ../job rev-parse HEAD > ../source")
	if merge, err := os.ReadFile(w.path("merged")); err == nil {
		w.forge.MarkMerged(1, strings.TrimSpace(string(merge)))
	}
	return w
}

func (w *world) path(name string) string { return filepath.Join(w.dir, name) }

// try runs a script with more variables, and returns its output and its exit code.
func (w *world) try(script string, env ...string) (string, int) {
	cmd := exec.CommandContext(w.t.Context(), "sh", "-ec", functions+script)
	cmd.Dir = w.path("dev")
	cmd.Env = slices.Concat(w.env, env)
	output, err := cmd.CombinedOutput()
	if cmd.ProcessState == nil {
		w.t.Fatal(err)
	}
	return string(output), cmd.ProcessState.ExitCode()
}

// sh runs a script that must succeed, and returns the lines of its output.
func (w *world) sh(script string) []string {
	output, code := w.try(script)
	if code != 0 {
		w.t.Fatalf("%s\nexits with %d:\n%s", script, code, output)
	}
	return strings.FieldsFunc(output, func(r rune) bool { return r == '\n' })
}

// An outcome is what a job has done.
type outcome struct {
	code   int
	output string
	calls  []call
	facts  []string // see [world.facts]
}

// run runs the job with a fault.
func (w *world) run(f fault) (o outcome) {
	w.network.reset(f)
	o.output, o.code = w.try(`cd ../job; PATH=$BIN/faulty:$PATH tesd $ARGS`, "FAIL_KIND="+f.kind, fmt.Sprint("FAIL_NTH=", f.nth), "FAIL_MODE="+f.mode)
	o.calls = numberCalls(append(w.network.reset(fault{}), w.sh("cat ../calls")...))
	o.facts = w.facts()
	return o
}

// rerun runs the job again without a fault, in a fresh clone.
func (w *world) rerun() (o outcome) {
	o.output, o.code = w.try(`clone; cd ../job; git reset -q --hard $(cat ../source); tesd $ARGS`)
	o.facts = w.facts()
	return o
}

// facts returns what users can see: the uploads, each line of each branch and tag, the release pages and the pull requests.
// It masks the commit ids, dates and ports, in which two worlds differ.
func (w *world) facts() []string {
	facts := w.sh(`cat ../uploads; cd ../remote; git grep -n '' $(git for-each-ref --format='%(refname)' refs/heads refs/tags)`)
	for _, page := range w.forge.Releases() {
		facts = append(facts, fmt.Sprintf("page %#v", page))
	}
	for i, pull := range w.forge.Pulls() {
		facts = append(facts, fmt.Sprintf("pull %d %#v", i+1, pull))
	}
	varying := regexp.MustCompile(`\b[0-9a-f]{7,}\b|\d{4}-\d\d-\d\d|127\.0\.0\.1:\d+`)
	for i, fact := range facts {
		facts[i] = varying.ReplaceAllString(fact, "*")
		if slices.Contains(facts[:i], facts[i]) {
			facts[i] = "a second " + facts[i]
		}
	}
	return facts
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
