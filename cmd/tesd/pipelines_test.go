package main

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"fmt"
	"maps"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"syscall"
	"testing"

	"github.com/tesd/tesd/cmd/tesd/internal/cli"
	"github.com/tesd/tesd/internal/test/testenv"
	"go.yaml.in/yaml/v4"
)

// A step is a script of a GitHub workflow or action.
type step struct {
	Run string
	Env map[string]string
}

type declaredInputs map[string]struct{ Default any }

// values returns the values of expressions: the defaults of the inputs, overridden by a YAML map.
func (d declaredInputs) values(t *testing.T, with string) map[string]string {
	values := make(map[string]string)
	for name, input := range d {
		if input.Default != nil {
			values[name] = fmt.Sprint(input.Default)
		}
	}
	maps.Copy(values, parseYAML[map[string]string](t, "{"+with+"}"))
	return values
}

func parseYAML[T any](t *testing.T, text string) (v T) {
	t.Helper()
	if err := yaml.Unmarshal([]byte(text), &v); err != nil {
		t.Fatal(err)
	}
	return v
}

// step returns the command of a step. It replaces the expressions of GitHub and GitLab in the step's variables.
func (r *runner) step(s step, values map[string]string) *exec.Cmd {
	expression := regexp.MustCompile(`\$[{[]{2} (?:inputs\.)?(\S+) [}\]]{2}`)
	cmd := r.shell(s.Run)
	for name, value := range s.Env {
		cmd.Env = append(cmd.Env, name+"="+expression.ReplaceAllStringFunc(value, func(e string) string {
			return values[expression.FindStringSubmatch(e)[1]]
		}))
	}
	return cmd
}

// action returns the commands of the action's two steps.
func (r *runner) action(with string) (install, release *exec.Cmd) {
	action := parseYAML[struct {
		Inputs declaredInputs
		Runs   struct{ Steps []step }
	}](r.t, r.source("action.yml"))
	values := action.Inputs.values(r.t, with)
	return r.step(action.Runs.Steps[0], values), r.step(action.Runs.Steps[1], values)
}

// gitlab returns the command of the template's job.
func (r *runner) gitlab(with string) *exec.Cmd {
	head, body, _ := strings.Cut(r.source("packaging/gitlab.yml"), "\n---\n")
	s := step{Env: make(map[string]string)}
	for _, job := range parseYAML[map[string]struct {
		Variables map[string]any
		Script    []string
	}](r.t, body) {
		s.Run = `export TESD_TOKEN=$(curl -sH "Authorization: Bearer $ACTIONS_ID_TOKEN_REQUEST_TOKEN" "$ACTIONS_ID_TOKEN_REQUEST_URL&audience=tesd" | jq -r .value)` +
			"\n" + strings.Join(job.Script, "\n")
		for name, value := range job.Variables {
			if long, ok := value.(map[string]any); ok {
				value = long["value"]
			}
			s.Env[name] = value.(string)
		}
	}
	return r.step(s, parseYAML[struct {
		Spec struct{ Inputs declaredInputs }
	}](r.t, head).Spec.Inputs.values(r.t, with))
}

// newPipelineRunner returns a runner whose cluster accepts only the identity of the job, and has the entities a and b.
func newPipelineRunner(t *testing.T) *runner {
	r := newRunner(t)
	testenv.Need(t, "curl", "jq", "git")
	version := cli.ReadBuild().Version
	name := fmt.Sprintf("tesd_%s_%s_%s.tar.gz", version, runtime.GOOS, runtime.GOARCH)
	archive := packed(t, "tesd", "#!/bin/sh\nexec "+commandName+` "$@"`)
	github, identity := newGitHub(t, map[string][]byte{
		"/v" + version + "/install.sh":    []byte(r.source("packaging/install.sh")),
		"/v" + version + "/" + name:       archive,
		"/v" + version + "/checksums.txt": fmt.Appendf(nil, "%x  %s\n", sha256.Sum256(archive), name),
	})
	r.want(r.shell(`echo '[{"id":"a","currentVersion":"1.0.0"},{"id":"b","currentVersion":"1.0.0"}]' | tesd apply -`), 0, "")
	tesd(t, r.env, "trust", "add", "ci", "--issuer", github, "--claim", "repository=harbor/ui", "--allow", "admin")
	r.requireTokens()
	root, err := filepath.Abs("../..")
	if err != nil {
		t.Fatal(err)
	}
	r.env = append(append(r.env, identity...), "TESD_DOWNLOADS="+github, "GITHUB_ACTION_PATH="+root, "RUNNER_TEMP="+r.dir,
		"GITHUB_PATH="+r.dir+"/path", "GITHUB_OUTPUT="+r.dir+"/output", "GITHUB_RUN_ID=7", "GITHUB_SHA=4e8f8e5", "CI_PIPELINE_ID=8", "CI_COMMIT_SHA=4e8f8e5")
	tesd(t, r.env, "list", "--identity", "github")
	return r
}

// TestPipelineInputs checks that each input has the same effect in the GitHub action and in the GitLab template.
//
// The entities a and b start at 1.0.0, and the default scope is patch. A row has the inputs of a job, its exit code, and a part of
// its output.
func TestPipelineInputs(t *testing.T) {
	testenv.SkipUnlessLong(t)
	const run = `, run: 'echo "got $TESD_VERSION"'`
	for name, job := range map[string]func(*runner, string) *exec.Cmd{
		"gitlab": (*runner).gitlab,
		"github": func(r *runner, with string) *exec.Cmd {
			_, release := r.action(with)
			return release
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := newPipelineRunner(t)
			r.env = append(r.env, "SCOPE=mine") // a variable of the user, which the job must not overwrite

			// The jobs run in order within one pipeline. So a job that repeats the inputs of a finished one is skipped,
			// and one that repeats a failed one gets its version.
			for _, c := range []struct {
				with string
				code int
				want string
			}{
				{`entity: a, scope: preminor, preid: rc` + run, 0, "got 1.1.0-rc.0\n"},
				{`entity: a, scope: release` + run, 0, "got 1.1.0\n"},
				{`entity: a, scope: release, run: exit 1`, 0, "was skipped"},
				{`entity: a, run: false | cat`, 1, "1.1.1 was not released"}, // the script runs with pipefail
				{`entity: a, run: 'tesd stamp --reservation $TESD_RESERVATION && echo "$SCOPE $TESD_VERSION"'`, 0, "mine 1.1.1\n"},
				{`entity: a, run: exit 1`, 0, "was skipped"},
				{`entity: a, key: second, name: second`, 0, "nothing is published"}, // takes 1.1.2, although it has no script
				{`entity: a, from: 1.0.x` + run, 0, "got 1.0.1\n"},
				{`targets: b=major a=patch` + run, 0, "got 2.0.0\ntesd: b is at 2.0.0.\ntesd: a is at 1.1.3."},
				// With once, all jobs of a commit get the same version, and none is skipped.
				{`entity: b, once: true` + run, 0, "got 2.0.1\n"},
				{`entity: b, once: true` + run, 0, "got 2.0.1\n"},
				{`entity: b, once: true, publish: true`, 2, "not both"},
			} {
				r.want(job(r, c.with), c.code, c.want)
			}

			// With publish, the job releases a checkout.
			r.want(r.shell(`git init -q repo; cd repo; git config user.name CI; git config user.email ci@example.com
				echo '{"name":"lib","version":"1.0.0"}' > package.json; git add .; git commit -qm start; git tag v1.0.0`), 0, "")
			publish := job(r, `publish: true, targets: lib=minor, run: cat package.json`)
			publish.Dir += "/repo"
			r.want(publish, 0, `"version":"1.1.0"`)

			// With each and push, it releases two packages, pushes their tags, and lists them in its output.
			r.want(r.shell(`git init -q -b main two; git init -q --bare two.git; cd two; mkdir c d; git remote add origin ../two.git
				echo '{"private":true,"workspaces":["*"]}' > package.json
				for p in c d; do echo '{"name":"'$p'","version":"1.0.0"}' > $p/package.json; done
				git add .; git -c user.name=A -c user.email=a@example.com commit -qm start; rm -f ../output`), 0, "")
			publish = job(r, `each: true, push: true, targets: c=minor d=patch, run: 'echo "got $TESD_VERSION"'`)
			publish.Dir += "/two"
			r.want(publish, 0, "got 1.0.1")
			r.want(r.shell("git -C two.git tag"), 0, "c@1.1.0")
			r.want(r.shell("cat output || cat two/tesd.env"), 0, `=[{"name":"c","version":"1.1.0"},{"name":"d","version":"1.0.1"}]`)

			// The defaults of the inputs leave the settings alone.
			r.want(r.shell(`cd two; rm -f tesd.env; echo 'publish: {push: true, offline: true, remote: upstream}' > tesd.yaml
				git add .; git -c user.name=A -c user.email=a@example.com commit -qm settings`), 0, "")
			publish = job(r, `publish: true, remote: origin, targets: c=major`)
			publish.Dir += "/two"
			r.want(publish, 0, "")
			r.want(r.shell("git -C two.git tag"), 0, "c@2.0.0")
			if name == "github" { // GitLab cannot tell false from a missing input
				publish = job(r, `publish: true, push: false, remote: origin, targets: d=major`)
				publish.Dir += "/two"
				r.want(publish, 0, "Now run: git push")
			}
		})
	}
}

// TestAction checks that the GitHub action installs tesd, gives all jobs of a workflow run one version, and abandons a
// canceled release.
//
// The workflow run has the id 7, and the entities a and b start at 1.0.0.
func TestAction(t *testing.T) {
	testenv.SkipUnlessWide(t)
	t.Parallel()
	r := newPipelineRunner(t)
	installs := []string{""}
	if testenv.Long() {
		installs = append(installs, "install: source")
	}
	for _, with := range installs {
		install, release := r.action(with)
		r.want(install, 0, "")
		r.want(release, 0, "")
		r.want(r.shell(`"$(cat path)/tesd" version; rm -r "$(cat path)" path`), 0, "")
	}

	// An earlier version of the action failed in this workflow run. Its key consists of the ids of the run and the entity.
	r.want(r.shell("tesd release patch a --identity github --idempotency-key 7-a -- false"), 1, "1.0.1 was not released")
	for _, c := range []struct{ attempt, jobs, want string }{
		{attempt: "1", jobs: "1", want: "got 1.0.1"},
		{attempt: "1", jobs: "1", want: "got 1.0.1"},                         // another job of the run
		{attempt: "2", jobs: "3", want: "got 1.0.1"},                         // a rerun in a matrix
		{attempt: "2", jobs: "1", want: "::warning::The script was skipped"}, // a rerun of a single job, whose version is released
	} {
		_, release := r.action(`entity: a, run: 'echo "got $TESD_VERSION"', strategy.job-total: ` + c.jobs)
		release.Env = append(release.Env, "GITHUB_RUN_ATTEMPT="+c.attempt)
		r.want(release, 0, c.want)
		r.want(r.shell("cat output; rm output"), 0, "version=1.0.1\n")
	}

	// A canceled job abandons its reservation.
	_, release := r.action(`entity: b, run: "sh -c 'echo started; exec sleep 600'; true"`)
	finish := r.background(release, "started")
	release.Process.Signal(syscall.SIGTERM)
	finish(143, "canceled")
	r.want(r.shell("tesd reservations --all --entity b --identity github"), 0, "failed")
}

// TestActionChoosesItsSource checks that the action downloads tesd for a release tag or from a named mirror, and
// otherwise compiles it. The test replaces Go and the installer with programs that only report their use.
func TestActionChoosesItsSource(t *testing.T) {
	testenv.SkipUnlessWide(t)
	t.Parallel()
	r := newRunner(t)
	r.program("go", "echo compiled")
	r.want(r.shell("mkdir packaging"), 0, "")
	r.program("packaging/install.sh", `echo "release $TESD_RELEASE from ${TESD_DOWNLOADS:-the default}."`)
	r.env = append(r.env, "GITHUB_ACTION_PATH="+r.dir, "GITHUB_PATH="+r.dir+"/path", "GITHUB_SERVER_URL=https://forge.example",
		"TESD_DOWNLOADS=", "TESD_RELEASE=", "GITEA_ACTIONS=")
	for _, c := range []struct{ ref, install, variable, want string }{
		{ref: "v1.2.3", want: "release 1.2.3 from https://forge.example/harbor/tools/releases/download."},
		{ref: "v1.2.3", variable: "TESD_DOWNLOADS=https://mirror.example", want: "release 1.2.3 from https://mirror.example."},
		// Gitea also takes actions from other servers, so harbor/tools on its own server could be a stranger's.
		{ref: "v1.2.3", variable: "GITEA_ACTIONS=true", want: "release 1.2.3 from the default."},
		{ref: "v1.2.3", install: "source", want: "compiled"},
		{ref: "v1.2.x", want: "compiled"},
		{ref: "main", want: "compiled"},
		{ref: "main", variable: "TESD_DOWNLOADS=https://mirror.example", want: "from https://mirror.example."},
	} {
		install, _ := r.action(fmt.Sprintf("github.action_repository: harbor/tools, github.action_ref: %s, install: %q", c.ref, c.install))
		install.Env = append(install.Env, strings.Fields(c.variable)...)
		r.want(install, 0, c.want)
	}
}

// TestActionKeepsTokenOnItsServer checks that the job's token is passed on only if the remote is on the job's own
// server. The test replaces tesd with a program that prints the token for the forge.
func TestActionKeepsTokenOnItsServer(t *testing.T) {
	testenv.SkipUnlessLong(t)
	t.Parallel()
	r := newRunner(t)
	r.want(r.shell(`git init -q; git remote add origin https://here.example/acme/ui; git remote add upstream https://other.example/acme/ui`), 0, "")
	r.program("tesd", `echo "token=$TESD_FORGE_TOKEN."`)
	for _, c := range []struct{ settings, with, want string }{
		{settings: "push: true", want: "token=job."},
		{settings: "push: true", with: "remote: upstream", want: "token=."},
		{settings: "push: true, remote: upstream", want: "token=."},
		{settings: "push: true, remote: upstream", with: "remote: origin", want: "token=job."},
	} {
		r.want(r.shell("echo 'publish: {"+c.settings+"}' > tesd.yaml"), 0, "")
		_, release := r.action("publish: true, github.token: job, " + c.with)
		release.Env = append(release.Env, "GITHUB_SERVER_URL=https://here.example")
		r.want(release, 0, c.want)
	}
}

// TestMatrixRecipe checks the workflow in docs/registry/releases.md: each build gets the reserved 5.1.0, which becomes
// current only with the last job. Until then, @harbor/ui stays at the 5.0.2 of the example registry.
func TestMatrixRecipe(t *testing.T) {
	testenv.SkipUnlessWide(t)
	t.Parallel()
	r := newPipelineRunner(t)
	workflow := parseYAML[struct {
		Env  map[string]string
		Jobs map[string]struct{ Steps []step }
	}](t, r.recipe("Build matrices"))
	r.env = append(r.env, "TESD_IDENTITY="+workflow.Env["TESD_IDENTITY"])
	r.want(r.step(workflow.Jobs["reserve"].Steps[1], nil), 0, "")
	values := map[string]string{"needs.reserve.outputs.json": r.want(r.shell("sed s/^json=// output"), 0, "")}
	r.program("publish.sh", `echo "$TESD_VERSION after $(tesd get @harbor/ui -o version)"`)
	for range 2 {
		r.want(r.step(workflow.Jobs["build"].Steps[1], values), 0, "5.1.0 after 5.0.2")
	}
	r.want(r.step(workflow.Jobs["commit"].Steps[1], values), 0, "")
	r.want(r.shell("tesd get @harbor/ui -o version"), 0, "5.1.0")
}

// packed returns a tar.gz archive with one program.
func packed(t *testing.T, name, content string) []byte {
	t.Helper()
	var b bytes.Buffer
	zip := gzip.NewWriter(&b)
	files := tar.NewWriter(zip)
	err := files.WriteHeader(&tar.Header{Name: name, Mode: 0o755, Size: int64(len(content))})
	if err == nil {
		_, err = files.Write([]byte(content))
	}
	if err != nil || files.Close() != nil || zip.Close() != nil {
		t.Fatal("cannot pack the program", err)
	}
	return b.Bytes()
}
