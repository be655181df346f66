package publish

import (
	"cmp"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/tesd/tesd/cmd/tesd/internal/release/checkout"
	"github.com/tesd/tesd/cmd/tesd/internal/release/config"
	"github.com/tesd/tesd/cmd/tesd/internal/release/git"
	"github.com/tesd/tesd/cmd/tesd/internal/release/history"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan"
	"github.com/tesd/tesd/cmd/tesd/internal/release/workspace"
	"github.com/tesd/tesd/internal/test/testenv"
	"github.com/tesd/tesd/internal/version"
)

// A scenario is what a run has found. It is about the npm packages a and b, whose 1.0.0 is tagged at the commit "start".
// The commits have names in place of ids, and change no files, so only arguments and raised manifests start a release:
//
//	start ── one ── two ── head ── later    origin/main
//	  └───── side                           origin/side
//
// Any other name, such as "lost", is that of a commit which the clone lacks.
type scenario struct {
	settings string
	files    map[string]string // in addition to the manifests, or in their place
	branch   string            // the default is main
	tags     string            // further ones, each as "NAME=COMMIT"
	ledger   []string          // each as "ID@VERSION KIND from COMMIT"; see [allocation] for the kinds

	args    string
	preid   string
	state   history.State
	repeats string // the versions of the release that the run repeats, each as "ID@VERSION"
}

// A fixture is the situation of a scenario, with a checkout that has no git unless a test gives it one.
type fixture struct {
	*situation
	checkout *checkout.Checkout
	printed  []string
}

func (s scenario) open(t *testing.T) *fixture {
	t.Helper()
	settings, err := config.Parse(config.FileName, []byte("infer: false\n"+s.settings))
	must(t, err)
	f := &fixture{}
	f.checkout = &checkout.Checkout{Root: s.writeFiles(t), Config: settings, Logf: func(format string, args ...any) {
		f.printed = append(f.printed, fmt.Sprintf(format, args...))
	}}
	project, err := plan.Configure(settings, s.facts(t, f.checkout))
	must(t, err)
	arguments, err := project.ParseArguments(strings.Fields(s.args), s.preid)
	must(t, err)
	h := &history.History{Project: project}
	f.situation = &situation{findings: &findings{history: h, project: project, arguments: arguments}, state: s.state}
	if s.state != history.StateNew {
		f.earlier = f.release(s.repeats)
	}
	return f
}

func (s scenario) writeFiles(t *testing.T) string {
	texts := map[string]string{
		"package.json":   `{"private": true, "workspaces": ["*"]}`,
		"a/package.json": `{"name": "a", "version": "1.0.0"}`,
		"b/package.json": `{"name": "b", "version": "1.0.0"}`,
	}
	maps.Copy(texts, s.files)
	files := make(fstest.MapFS)
	for name, text := range texts {
		files[name] = &fstest.MapFile{Data: []byte(text)}
	}
	dir := t.TempDir()
	must(t, os.CopyFS(dir, files))
	return dir
}

func (s scenario) facts(t *testing.T, c *checkout.Checkout) *plan.Facts {
	w, err := workspace.Load(c.Root, c.Config.Workspace())
	must(t, err)
	facts := &plan.Facts{Workspace: w, Histories: make(map[string]plan.VersionHistory)}
	facts.ChangesetFolder, err = w.ChangesetFolder()
	must(t, err)
	facts.Branch = plan.Branch{Name: cmp.Or(s.branch, "main"), IsDefault: s.branch == ""}

	facts.Ancestry.Add(&plan.Commit{ID: "head", Parents: []string{"two"}})
	facts.Ancestry.Add(&plan.Commit{ID: "two", Parents: []string{"one"}})
	facts.Ancestry.Add(&plan.Commit{ID: "one", Parents: []string{"start"}})
	facts.Ancestry.Add(&plan.Commit{ID: "start"})

	tags := make(map[string]plan.Tag)
	for tag := range strings.FieldsSeq("a@1.0.0=start b@1.0.0=start " + s.tags) {
		name, commit, _ := strings.Cut(tag, "=")
		tags[name] = plan.Tag{Name: name, Commit: commit}
	}
	facts.Tags = plan.NewTagIndex(tags)

	for _, line := range s.ledger {
		words := strings.Fields(line)
		id, text, _ := strings.Cut(words[0], "@")
		a := allocation(t, words[1])
		a.Version = version.Adopt(version.SemVer{}, text)
		a.Ref = words[3]
		if facts.Histories[id] == nil {
			facts.Histories[id] = make(plan.VersionHistory)
		}
		facts.Histories[id][a.Version.Key()] = a
	}
	return facts
}

// allocation returns a version as package history describes it.
func allocation(t *testing.T, kind string) *plan.Allocation {
	a, ok := map[string]*plan.Allocation{
		"released":            {State: plan.Released, LedgerState: plan.Released},
		"abandoned":           {State: plan.Abandoned, LedgerState: plan.Abandoned},
		"withdrawn":           {State: plan.Reverted, LedgerState: plan.Reverted},
		"unrecorded":          {State: plan.Released, LedgerState: plan.Abandoned},
		"orphaned":            {State: plan.Released, LedgerState: plan.Released, Orphaned: true},
		"orphaned-unrecorded": {State: plan.Released, LedgerState: plan.Abandoned, Orphaned: true},
		"released-offline":    {State: plan.Released},
		"abandoned-offline":   {State: plan.Abandoned},
		"recorded":            {State: plan.Released, LedgerState: plan.Released},
	}[kind]
	if !ok {
		t.Fatalf("unknown kind of allocation %q", kind)
	}
	if kind != "recorded" {
		a.Command = plan.BareCommand
	}
	if kind != "recorded" && a.IsInCluster() {
		a.Reservation = 7
	}
	return a
}

// release returns an earlier release of HEAD with the run's arguments. Each version is given as "ID@VERSION".
func (f *fixture) release(versions string) *history.Release {
	r := &history.Release{Source: "head", Command: f.arguments.Command, Versions: make(map[*plan.Package]version.Version)}
	for _, t := range f.taggedVersions(versions) {
		r.Versions[t.Package] = t.Package.Parse(t.Version)
	}
	return r
}

// taggedVersions parses versions, each given as "ID@VERSION" or "ID@VERSION=COMMIT".
func (f *fixture) taggedVersions(text string) (versions []checkout.TaggedVersion) {
	for word := range strings.FieldsSeq(text) {
		name, commit, _ := strings.Cut(word, "=")
		id, v, _ := strings.Cut(name, "@")
		p := f.project.Package(id)
		versions = append(versions, checkout.TaggedVersion{Package: p, Version: v, Tag: p.TagFormat.Tag(v), Commit: commit})
	}
	return versions
}

// decide makes the plan without reading git. A rerun gets the versions of the release that it repeats.
func (f *fixture) decide(t *testing.T) *decision {
	t.Helper()
	request := plan.Request{Arguments: f.arguments}
	if f.earlier != nil {
		request.Pinned = f.earlier.Versions
	}
	bases, err := plan.Locate(f.project, request, nil)
	must(t, err)
	work, err := bases.FindWork(nil)
	must(t, err)
	made, err := plan.Make(bases, plan.Changes{Work: work})
	must(t, err)
	return &decision{situation: f.situation, Plan: made}
}

// uploader returns a user's command, which uploads nothing if it is empty.
func (f *fixture) uploader(command string) *userCommand {
	return &userCommand{checkout: f.checkout, args: strings.Fields(command)}
}

func (f *fixture) output() string { return strings.Join(f.printed, "\n") }

// A repository is the folder of a real one with the commits of the scenarios. Branches give them their names.
type repository string

func newRepository(t *testing.T) repository {
	testenv.Need(t, "git")
	stream := "commit refs/heads/start\ncommitter Ada <ada@example.com> 0 +0000\ndata 0\n"
	for _, pair := range [][2]string{{"one", "start"}, {"two", "one"}, {"head", "two"}, {"later", "head"}, {"side", "start"}} {
		stream += fmt.Sprintf("commit refs/heads/%s\ncommitter Ada <ada@example.com> 0 +0000\n", pair[0])
		stream += fmt.Sprintf("data <<END\n%s\nEND\nfrom refs/heads/%s\n", pair[0], pair[1])
	}
	stream += "reset refs/remotes/origin/main\nfrom refs/heads/later\n"
	stream += "reset refs/remotes/origin/side\nfrom refs/heads/side\n"

	dir := t.TempDir()
	for _, args := range [][]string{{"init", "--template="}, {"fast-import"}} {
		cmd := exec.Command("git", args...)
		cmd.Dir = dir
		cmd.Env = gitEnviron()
		cmd.Stdin = strings.NewReader(stream)
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("git %v: %v\n%s", args, err, out)
		}
	}
	return repository(dir)
}

// open opens the repository with some more variables.
func (r repository) open(t *testing.T, env ...string) *git.Repo {
	repo, err := git.Open(t.Context(), string(r), slices.Concat(gitEnviron(), env))
	must(t, err)
	return repo
}

// gitEnviron has neither the user's settings nor the variables of a CI system.
func gitEnviron() []string {
	return []string{
		"PATH=" + os.Getenv("PATH"), "GIT_CONFIG_GLOBAL=" + os.DevNull, "GIT_CONFIG_NOSYSTEM=1",
		"GIT_AUTHOR_NAME=Ada", "GIT_AUTHOR_EMAIL=ada@example.com",
		"GIT_COMMITTER_NAME=Ada", "GIT_COMMITTER_EMAIL=ada@example.com",
	}
}

// remoteWith returns a remote that has the tags of 1.0.0, and some more.
func remoteWith(tags ...string) *git.Remote {
	remote := &git.Remote{Tags: make(map[string]string)}
	for _, name := range append(tags, "a@1.0.0", "b@1.0.0") {
		remote.Tags[name] = "some commit"
	}
	return remote
}

// describe joins what a function says of each element of a list.
func describe[T any](list []T, separator string, text func(T) string) string {
	var texts []string
	for _, element := range list {
		texts = append(texts, text(element))
	}
	return strings.Join(texts, separator)
}

func describeTags(tags []checkout.TaggedVersion) string {
	return describe(tags, " ", func(t checkout.TaggedVersion) string { return t.Tag })
}

func describeReleases(releases []*plan.Release) string {
	return describe(releases, " ", (*plan.Release).String)
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func expect[T comparable](t *testing.T, got, want T) {
	t.Helper()
	if got != want {
		t.Errorf("got %#v, want %#v", got, want)
	}
}

// expectPart checks that a text has a part, or that both are empty.
func expectPart(t *testing.T, text, part string) {
	t.Helper()
	if !strings.Contains(text, part) || part == "" && text != "" {
		t.Errorf("got %q, want %q", text, part)
	}
}

// expectError is expectPart for the message of an error, which can be nil.
func expectError(t *testing.T, err error, part string) {
	t.Helper()
	if err != nil {
		expectPart(t, err.Error(), part)
	} else if part != "" {
		t.Errorf("got no error, want %q", part)
	}
}
