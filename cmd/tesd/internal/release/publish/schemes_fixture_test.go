package publish_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/client/clienttest"
	"github.com/tesd/tesd/cmd/tesd/internal/release/checkout"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan"
	"github.com/tesd/tesd/cmd/tesd/internal/release/publish"
	"github.com/tesd/tesd/internal/test/testenv"
)

// The manifests that a product can have.
const (
	packageJSON = "package.json"
	pyproject   = "pyproject.toml"
)

// A product is a git repository with two packages. app has the scheme under test, and pins lib,
// which has the usual scheme of its ecosystem. The clock starts on February 10, 2026.
type product struct {
	scheme
	t        *testing.T
	dir      string
	settings string         // further lines of tesd.yaml
	cluster  *client.Client // nil for offline runs
	now      time.Time
	changes  int

	uploadFails bool
	printed     string            // by the last run
	uploads     map[string]upload // of the last run, by package
}

// An upload is what the user's command has seen of a package.
type upload struct {
	version, manifest string
	isBackport        bool
}

func newProduct(t *testing.T, s scheme, withCluster bool) *product {
	testenv.Need(t, "git")
	p := &product{scheme: s, t: t, dir: t.TempDir(), now: time.Date(2026, 2, 10, 12, 0, 0, 0, time.UTC)}
	if withCluster {
		p.cluster = clienttest.New(t).Client()
	}
	p.git("init", "--quiet", "--template=", "--initial-branch=main")
	return p
}

func (p *product) environ() []string {
	return []string{
		"PATH=" + os.Getenv("PATH"), "GIT_CONFIG_GLOBAL=" + os.DevNull, "GIT_CONFIG_NOSYSTEM=1",
		"GIT_CONFIG_COUNT=1", "GIT_CONFIG_KEY_0=maintenance.auto", "GIT_CONFIG_VALUE_0=false",
		"GIT_AUTHOR_NAME=Ada", "GIT_AUTHOR_EMAIL=ada@example.com",
		"GIT_COMMITTER_NAME=Ada", "GIT_COMMITTER_EMAIL=ada@example.com",
	}
}

func (p *product) git(args ...string) string {
	p.t.Helper()
	cmd := exec.Command("git", args...)
	cmd.Dir, cmd.Env = p.dir, p.environ()
	out, err := cmd.CombinedOutput()
	if err != nil {
		p.t.Fatalf("git %v: %v\n%s", args, err, out)
	}
	return string(out)
}

func (p *product) write(name, text string) {
	p.t.Helper()
	name = filepath.Join(p.dir, name)
	if err := errors.Join(os.MkdirAll(filepath.Dir(name), 0o777), os.WriteFile(name, []byte(text), 0o666)); err != nil {
		p.t.Fatal(err)
	}
}

// writeManifest gives a package a version, and pins for some others, each as "NAME VERSION".
func (p *product) writeManifest(name, version string, pins ...string) {
	var needs, sources string
	for _, pin := range pins {
		on, pinned, _ := strings.Cut(pin, " ")
		needs = fmt.Sprintf("%q: %q", on, pinned)
		if p.manifest == pyproject {
			needs, sources = strconv.Quote(on+"=="+pinned), on+" = {workspace = true}"
		}
	}
	text := fmt.Sprintf(`{"name": %q, "version": %q, "dependencies": {%s}}`, name, version, needs)
	if p.manifest == pyproject {
		text = fmt.Sprintf("[project]\nname = %q\nversion = %q\ndependencies = [%s]\n[tool.uv.sources]\n%s\n", name, version, needs, sources)
	}
	p.write("p/"+name+"/"+p.manifest, text)
}

// writeSettings writes the workspace and tesd.yaml. packages is the setting of that name.
func (p *product) writeSettings(packages string) {
	root := `{"private": true, "workspaces": ["p/*"]}`
	if p.manifest == pyproject {
		root = "[tool.uv.workspace]\nmembers = [\"p/*\"]\n"
	}
	p.write(p.manifest, root)
	p.write("tesd.yaml", "infer: false\ntag: '{name}@{version}'\npackages: {"+packages+"}\n"+p.settings)
}

// addApp writes app with a version, and does not release it.
func (p *product) addApp(version string, pins ...string) {
	p.writeSettings(fmt.Sprintf("app: {scheme: %q}", p.name))
	p.writeManifest("app", version, pins...)
}

// start makes the first commit, which has released lib 1.4.2 and a version of app.
func (p *product) start(version string) {
	p.writeManifest("lib", "1.4.2")
	p.release(version)
	p.git("tag", "lib@1.4.2")
}

// startWithoutApp makes a first commit that has released only lib 1.4.2.
func (p *product) startWithoutApp() {
	p.writeSettings("")
	p.writeManifest("lib", "1.4.2")
	p.commit("chore: start")
	p.git("tag", "lib@1.4.2")
}

// release releases app without tesd.
func (p *product) release(version string) {
	p.addApp(version, "lib 1.4.2")
	p.change("app", "feat: news")
	p.git("tag", "app@"+version)
}

func (p *product) commit(title string) {
	p.git("add", "--all")
	p.git("commit", "--quiet", "--allow-empty", "--message", title)
}

// change commits a new file of a package.
func (p *product) change(name, title string) {
	p.changes++
	p.write(fmt.Sprintf("p/%s/change%d.txt", name, p.changes), title)
	p.commit(title)
}

// branch switches to a new branch, which starts at a commit.
func (p *product) branch(name, start string) { p.git("switch", "--quiet", "--create", name, start) }

// merge merges a commit into a branch, and stays there.
func (p *product) merge(branch string, args ...string) {
	p.git("switch", "--quiet", branch)
	p.git(append([]string{"merge", "--quiet", "--no-edit"}, args...)...)
}

// Check implements [publish.Runner].
func (*product) Check(context.Context, []*plan.Release) error { return nil }

// RunScript implements [publish.Runner].
func (*product) RunScript(context.Context, string, string, publish.Job) error { return nil }

var errUpload = errors.New("the upload has failed")

// Run implements [publish.Runner]. It takes note of an upload.
func (p *product) Run(_ context.Context, cmd *exec.Cmd, job publish.Job) error {
	if p.uploadFails {
		return errUpload
	}
	r := job.Releases[0]
	manifest, err := os.ReadFile(filepath.Join(cmd.Dir, p.manifest))
	p.uploads[r.EntityID] = upload{version: r.NewVersion, manifest: string(manifest), isBackport: r.Backport}
	return err
}

// options completes the options for a run, and forgets the last one.
func (p *product) options(o publish.Options) publish.Options {
	p.printed, p.uploads = "", make(map[string]upload)
	var mu sync.Mutex
	logf := func(format string, args ...any) {
		mu.Lock()
		defer mu.Unlock()
		p.printed += fmt.Sprintf(format+"\n", args...)
	}
	o.Options = checkout.Options{Dir: p.dir, Environ: p.environ(), Logf: logf}
	o.Now, o.Client = p.now, p.cluster
	return o
}

// run runs "tesd publish --each" without judging it.
func (p *product) run(o publish.Options) (*publish.Result, error) {
	o = p.options(o)
	o.Each, o.Command = true, []string{"git"} // any program that exists, because Run does not start it
	o.CommandSetsDistTags = true
	if p.cluster == nil {
		o.Offline, o.Client = true, clienttest.New(p.t).Client()
	}
	return publish.Publish(p.t.Context(), o, p)
}

// propose commits the result of "tesd plan --write", as the merge of a release pull request does.
func (p *product) propose() {
	p.t.Helper()
	if _, err := publish.Write(p.t.Context(), p.options(publish.Options{}), nil); err != nil {
		p.t.Fatal(err)
	}
	p.commit("chore: release")
}

// fail makes a run whose uploads fail.
func (p *product) fail() {
	p.t.Helper()
	p.uploadFails = true
	if _, err := p.run(publish.Options{}); !errors.Is(err, errUpload) {
		p.t.Fatalf("got the error %v, want %v", err, errUpload)
	}
	p.uploadFails = false
}

// expectRefusal checks that a run is refused for a reason, before it uploads or tags anything.
func (p *product) expectRefusal(o publish.Options, reason string) {
	p.t.Helper()
	before := p.git("tag")
	_, err := p.run(o)
	_, isConflict := errors.AsType[*plan.ConflictError](err)
	_, isUsage := errors.AsType[*plan.UsageError](err)
	if !isConflict && !isUsage || !regexp.MustCompile(reason).MatchString(err.Error()) {
		p.t.Fatalf("got the error %v and the uploads %v, want a refusal that matches %q", err, p.uploads, reason)
	}
	if after := p.git("tag"); len(p.uploads) > 0 || after != before {
		p.t.Errorf("the refused run has left the uploads %v and the tags %q", p.uploads, after)
	}
}

// expectWarning checks that the last run has printed a warning with a text.
func (p *product) expectWarning(text string) {
	p.t.Helper()
	if !regexp.MustCompile("warning: .*" + regexp.QuoteMeta(text)).MatchString(p.printed) {
		p.t.Errorf("got the messages %q, want a warning with %q", p.printed, text)
	}
}

// expectRelease checks that a run uploads and tags exactly the wanted versions, each given as
// NAME@VERSION, and that it keeps the invariants of every release.
func (p *product) expectRelease(o publish.Options, want ...string) {
	p.t.Helper()
	before := strings.Fields(p.git("tag"))
	result, err := p.run(o)
	if err != nil {
		p.t.Fatalf("got the error %v, want %v\n%s", err, want, p.printed)
	}
	var uploaded []string
	for _, name := range slices.Sorted(maps.Keys(p.uploads)) {
		uploaded = append(uploaded, name+"@"+p.uploads[name].version)
		p.judgeManifest(name)
		p.judgeOrder(name, before)
		if isPrerelease(p.uploads[name].version) != (o.Preid != "") {
			p.t.Errorf("a run with the preid %q has uploaded %s@%s", o.Preid, name, p.uploads[name].version)
		}
	}
	tagged := slices.DeleteFunc(strings.Fields(p.git("tag")), func(tag string) bool { return slices.Contains(before, tag) })
	reported := slices.Sorted(slices.Values(result.Names()))
	if !slices.Equal(uploaded, want) || !slices.Equal(tagged, want) || !slices.Equal(reported, want) {
		p.t.Fatalf("the run has uploaded %v, tagged %v and reported %v, want %v\n%s", uploaded, tagged, reported, want, p.printed)
	}
}

// judgeManifest checks that an upload has its own version, and pins those of the same run.
func (p *product) judgeManifest(name string) {
	p.t.Helper()
	manifest := p.uploads[name].manifest
	for other, u := range p.uploads {
		isMentioned := other == name || strings.Contains(manifest, `"`+other)
		if spelled := p.spell(u.version); isMentioned && !strings.Contains(manifest, spelled+`"`) {
			p.t.Errorf("the upload of %s lacks %s, the version of %s:\n%s", name, spelled, other, manifest)
		}
	}
}

// spell returns a version as the manifest has it.
func (p *product) spell(version string) string {
	if p.manifest == pyproject {
		return strings.NewReplacer("-beta.", "b", "-b.", "b").Replace(version)
	}
	return version
}

// judgeOrder checks that an upload counts as a backport exactly if it is below an earlier final
// release. Otherwise, it must have all work of main that this release has, which git decides.
func (p *product) judgeOrder(name string, earlierTags []string) {
	p.t.Helper()
	u, highest := p.uploads[name], ""
	for _, tag := range earlierTags {
		version, isOwn := strings.CutPrefix(tag, name+"@")
		if isOwn && !isPrerelease(version) && slices.Compare(numbers(version), numbers(highest)) > 0 {
			highest = version
		}
	}
	isBelow := slices.Compare(numbers(u.version), numbers(highest)) < 0
	if u.isBackport != isBelow {
		p.t.Errorf("%s@%s counts as a backport: %t, although the highest release is %q", name, u.version, u.isBackport, highest)
	}
	if isBelow || highest == "" {
		return
	}
	for lacking := range strings.FieldsSeq(p.git("rev-list", "--no-merges", name+"@"+highest, "^HEAD")) {
		if p.git("branch", "--all", "--contains", lacking, "--list", "main", "origin/main") != "" {
			p.t.Errorf("%s@%s replaces %s, but lacks its commit %s", name, u.version, highest, lacking)
		}
	}
}

func isPrerelease(version string) bool {
	return strings.ContainsAny(version, "abcdefghijklmnopqrstuvwxyz")
}

// numbers returns the numbers with which a version starts.
func numbers(version string) (list []int) {
	for field := range strings.SplitSeq(regexp.MustCompile(`^[\d.]*`).FindString(version), ".") {
		n, _ := strconv.Atoi(field)
		list = append(list, n)
	}
	return list
}
