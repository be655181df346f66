package histories

import (
	"bytes"
	"cmp"
	"context"
	_ "embed"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tesd/tesd/client/clienttest"
	"github.com/tesd/tesd/internal/test/forgetest"
	"github.com/tesd/tesd/internal/test/testenv"
)

//go:embed testdata/team.sh
var teamFunctions string

// commandTimeout ends a command that hangs, such as a job that waits for a release that nobody is running.
const commandTimeout = 2 * time.Minute

// A world is what surrounds one team: a folder, a cluster and a forge. The team changes it only through lines of shell,
// so those lines are a script that does the same again.
type world struct {
	t       *testing.T
	dir     string
	cluster *clienttest.Server
	forge   *forgetest.StandIn
	environ []string
	lines   []string
}

func newWorld(t *testing.T, binary string) *world {
	w := &world{t: t, dir: t.TempDir(), cluster: clienttest.New(t), forge: forgetest.GitHub(t)}
	w.forge.Intercept(w.refusePage)
	w.environ = append(testenv.Confine(t, w.dir),
		"W="+w.dir, "TESD="+binary, "TESD_ENDPOINTS="+w.cluster.URL, "TESD_REGISTRY="+registry,
		"FORGE="+w.forge.URL, "TESD_FORGE_TOKEN="+forgetest.Token, "TESD_COMMAND_SETS_DIST_TAGS=true")
	return w
}

const registry = "team"

// refusePage lets the forge follow the functions refuse_pages and repair of the script.
func (w *world) refusePage(response http.ResponseWriter, r *http.Request) bool {
	if r.Method != http.MethodPost || !strings.HasSuffix(r.URL.Path, "/releases") {
		return false
	}
	body, _ := io.ReadAll(r.Body)
	r.Body = io.NopCloser(bytes.NewReader(body))
	var page struct {
		Tag string `json:"tag_name"`
	}
	if err := json.Unmarshal(body, &page); err != nil {
		return false
	}
	refused := w.read("refused")
	if slices.Contains(w.read("refuse-pages"), packageOf(page.Tag)) {
		refused = append(refused, "page "+page.Tag)
		text := strings.Join(refused, "\n") + "\n"
		if err := os.WriteFile(filepath.Join(w.dir, "refused"), []byte(text), 0o666); err != nil {
			w.t.Error(err)
		}
	}
	if !slices.Contains(refused, "page "+page.Tag) {
		return false
	}
	http.Error(response, `{"message": "Validation Failed"}`, http.StatusUnprocessableEntity)
	return true
}

// A result is what a command has left behind.
type result struct {
	exit           int
	stdout, stderr string
}

func (w *world) shell(text string) result {
	ctx, cancel := context.WithTimeout(w.t.Context(), commandTimeout)
	defer cancel()
	var stdout, stderr strings.Builder
	cmd := exec.CommandContext(ctx, "sh", "-c", text)
	cmd.Dir = w.dir
	cmd.Env = w.environ
	cmd.Stdout = &stdout
	cmd.Stderr = &stderr
	cmd.WaitDelay = time.Second
	if err := cmd.Run(); cmd.ProcessState == nil {
		w.t.Fatal(err)
	}
	return result{cmd.ProcessState.ExitCode(), stdout.String(), stderr.String()}
}

// try runs a line of the script that may fail.
func (w *world) try(line string) result {
	r := w.shell(teamFunctions + line)
	w.lines = append(w.lines, fmt.Sprintf("%s  # exits with %d", line, r.exit))
	return r
}

// do runs a line of the script that must succeed.
func (w *world) do(format string, args ...any) {
	line := fmt.Sprintf(format, args...)
	w.lines = append(w.lines, line)
	w.look(line)
}

// look runs a command that is not part of the script, and returns its output.
func (w *world) look(command string) string {
	r := w.shell(teamFunctions + command)
	if r.exit != 0 {
		w.t.Fatalf("%s: exit code %d: %s\nafter:\n%s", command, r.exit, r.stderr, strings.Join(w.lines, "\n"))
	}
	return r.stdout
}

// script returns everything that has happened, as a script that starts with a comment.
func (w *world) script(comment string) string {
	const header = `#!/bin/sh
# %s
#
# This script needs tesd on the PATH or in TESD, and TESD_ENDPOINTS of a scratch cluster. If it uses FORGE, run it with
# "go test ./internal/test/histories -run Script -v -histories.script FILE".
: "${TESD_ENDPOINTS:?}"
export W="${W:-$(mktemp -d)}" TESD_REGISTRY="${TESD_REGISTRY:-team-$$}"
export TESD_COMMAND_SETS_DIST_TAGS=true # the upload command only writes a file

%s
# The history.
%s
`
	return fmt.Sprintf(header, strings.ReplaceAll(comment, "\n", "\n# "), teamFunctions, strings.Join(w.lines, "\n"))
}

// read returns the lines of a file in the world's folder, or none if it does not exist.
func (w *world) read(name string) []string {
	text, _ := os.ReadFile(filepath.Join(w.dir, name))
	return linesOf(string(text))
}

func linesOf(text string) []string {
	return strings.FieldsFunc(text, func(r rune) bool { return r == '\n' })
}

// An upload is a line of the index.
type upload struct {
	version  string // as PACKAGE@VERSION, which is also its tag
	tree     string
	rerun    bool     // the command had TESD_RERUN=1
	changes  []string // the files of the package that changes have added
	manifest string   // package.json, as the work tree had it
}

func (w *world) index() (uploads []upload) {
	for _, line := range w.read("index") {
		facts, manifest, _ := strings.Cut(line, "|")
		fields := strings.Fields(facts)
		uploads = append(uploads, upload{fields[0], fields[1], fields[2] == "rerun=1", fields[3:], manifest})
	}
	return uploads
}

// changesInClone returns the files that changes have added to each package, as the clone of the job has them.
func (w *world) changesInClone() map[string][]string {
	changes := make(map[string][]string)
	for _, pkg := range allPackages() {
		paths, _ := filepath.Glob(filepath.Join(w.dir, "job", "p", pkg, "*.js"))
		for _, path := range paths {
			changes[pkg] = append(changes[pkg], filepath.Base(path))
		}
	}
	return changes
}

// manifestsInClone returns the package.json of each package, as the clone of the job has it.
func (w *world) manifestsInClone() map[string]string {
	manifests := make(map[string]string)
	for _, pkg := range allPackages() {
		manifests[pkg] = strings.Join(w.read(filepath.Join("job", "p", pkg, "package.json")), "\n")
	}
	return manifests
}

// A remote is what the forge has at one moment.
type remote struct {
	refs  string            // all of them, with their objects
	tags  map[string]string // their trees, by name
	pages []string          // the tags that have one
}

func (w *world) remote() remote {
	r := remote{tags: make(map[string]string)}
	r.refs = w.look(`git -C origin.git for-each-ref --format='%(refname) %(tree)%(*tree) %(objectname)' refs/heads refs/tags refs/tesd`)
	for _, line := range linesOf(r.refs) {
		fields := strings.Fields(line)
		if tag, ok := strings.CutPrefix(fields[0], "refs/tags/"); ok {
			r.tags[tag] = fields[1]
		}
	}
	for _, page := range w.forge.Releases() {
		r.pages = append(r.pages, page.Tag)
	}
	return r
}

// openPullRequest returns the number of the open release pull request, or 0.
func (w *world) openPullRequest() int {
	return 1 + slices.IndexFunc(w.forge.Pulls(), func(p forgetest.Pull) bool { return !p.Closed })
}

func packageOf(version string) string {
	pkg, _, _ := strings.Cut(version, "@")
	return pkg
}

func isPrerelease(version string) bool { return strings.Contains(version, "-") }

// finalsOfCore returns the final versions of core that have a tag, highest first.
func (r remote) finalsOfCore() (versions [][3]int) {
	for tag := range r.tags {
		var v [3]int
		if _, err := fmt.Sscanf(tag, "core@%d.%d.%d", &v[0], &v[1], &v[2]); err == nil && !isPrerelease(tag) {
			versions = append(versions, v)
		}
	}
	slices.SortFunc(versions, func(a, b [3]int) int { return cmp.Or(b[0]-a[0], b[1]-a[1], b[2]-a[2]) })
	return versions
}

func tagOfCore(v [3]int) string { return fmt.Sprintf("core@%d.%d.%d", v[0], v[1], v[2]) }

// newestTag returns the highest final tag of core.
func (r remote) newestTag() string { return tagOfCore(r.finalsOfCore()[0]) }

// oldLine returns the highest final tag of core outside its highest minor line, or "".
func (r remote) oldLine() string {
	versions := r.finalsOfCore()
	for _, v := range versions {
		if highest := versions[0]; v[0] != highest[0] || v[1] != highest[1] {
			return tagOfCore(v)
		}
	}
	return ""
}
