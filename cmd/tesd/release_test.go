package main

import (
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/tesd/tesd/cmd/tesd/internal/cli"
	"github.com/tesd/tesd/internal/test/testenv"
)

// A runner runs shell scripts in a directory of its own, with tesd on the PATH and a "tesd dev" cluster.
type runner struct {
	t   *testing.T
	dir string
	env []string
}

func newRunner(t *testing.T) *runner {
	testenv.Need(t, "bash")
	dev := start(t, nil, "dev", "--port-base", "0")
	r := &runner{t: t, dir: t.TempDir()}
	r.env = []string{
		"TESD_ENDPOINTS=" + strings.Join(strings.Fields(dev.out.await(t, `three nodes is ready:\n(.*)\n`)[1]), ","),
		"PATH=" + r.dir + ":" + os.Getenv("PATH"), "TMPDIR=" + r.dir, "GORACE=atexit_sleep_ms=0",
	}
	r.program("tesd", "exec "+commandName+` "$@"`)
	return r
}

// program installs a script. A shell writes it, because a file that this process has open during a fork cannot be executed.
func (r *runner) program(name, script string) {
	cmd := r.shell("cat > " + name + "; chmod +x " + name)
	cmd.Stdin = strings.NewReader("#!/bin/sh\n" + script)
	r.want(cmd, 0, "")
}

// requireTokens revokes anonymous access, and leaves an admin token in the file "token".
func (r *runner) requireTokens() {
	r.want(r.shell("tesd token create root --allow admin > token; tesd token revoke anonymous --token-file token"), 0, "")
}

// source returns a file of the repository.
func (r *runner) source(path string) string {
	text, err := os.ReadFile(filepath.Join("../..", path))
	if err != nil {
		r.t.Fatal(err)
	}
	return string(text)
}

// recipe returns the first code block of a section in docs/registry/releases.md.
func (r *runner) recipe(heading string) string {
	return regexp.MustCompile("(?s)# " + heading + "\n.*?```\\w+\n(.*?)```").FindStringSubmatch(r.source("docs/registry/releases.md"))[1]
}

func (r *runner) shell(script string) *exec.Cmd {
	cmd := exec.CommandContext(r.t.Context(), "bash", "-eo", "pipefail", "-c", script)
	cmd.Dir, cmd.Env = r.dir, slices.Concat(os.Environ(), r.env)
	return cmd
}

// want runs a command, checks its exit code and that its output contains text, and returns the output.
func (r *runner) want(cmd *exec.Cmd, code int, text string) string {
	r.t.Helper()
	return r.background(cmd, "")(code, text)
}

// background starts a command and waits until its output matches ready. finish does the rest of want. It returns only
// when all processes of the command have exited.
func (r *runner) background(cmd *exec.Cmd, ready string) (finish func(code int, text string) string) {
	r.t.Helper()
	out := newTranscript()
	cmd.Stdout, cmd.Stderr = out, out
	if err := cmd.Start(); err != nil {
		r.t.Fatal(err)
	}
	out.await(r.t, ready)
	return func(code int, text string) string {
		r.t.Helper()
		if err := cmd.Wait(); cmd.ProcessState.ExitCode() != code || !strings.Contains(out.String(), text) {
			r.t.Errorf("got %v, want exit code %d and %q in:\n%s", err, code, text, out)
		}
		return out.String()
	}
}

// TestLatestRecipe checks that the manual's recipe leaves the tag latest at the highest final version.
// @harbor/ui starts at 5.0.2.
func TestLatestRecipe(t *testing.T) {
	testenv.SkipUnlessLong(t)
	t.Parallel()
	testenv.Need(t, "jq")
	r := newRunner(t)
	r.program("job", "tesd release $1 @harbor/ui -- true\n"+r.recipe("Moving a `latest` tag"))

	// The fake npm writes the tag to a file. On its first call, a job for 5.2.0 overtakes the one for 5.1.0.
	r.program("npm", `if mkdir overtaken; then job minor; fi; echo "$3" > "$4"`)

	// Neither the overtaken job, a pre-release nor a hotfix may leave another version there.
	for _, scope := range []string{"minor", "premajor", "patch --from 5.1.x"} {
		r.want(r.shell("job '"+scope+"'; cat latest"), 0, "@harbor/ui@5.2.0\n")
	}
}

// TestNestedCommands checks that tesd inside the command of "tesd release" uses the outer call's endpoints, token and
// registry, and not the stale ones in the environment.
func TestNestedCommands(t *testing.T) {
	testenv.SkipUnlessWide(t)
	t.Parallel()
	r := newRunner(t)
	r.want(r.shell(`echo '[{"id":"a","currentVersion":"1.0.0","files":[{"path":"V","pattern":"v=(.*)"}]},{"id":"b","currentVersion":"2.0.0"}]' |
		tesd apply - --registry team; echo v=1.0.0 > V`), 0, "")
	r.requireTokens()
	const outer = `TESD_TOKEN=stale TESD_ENDPOINTS=ftp://stale tesd release patch a --idempotency-key job --registry team \
		--endpoints "$TESD_ENDPOINTS" --token-file <(cat token) -- `

	// Releasing a inside its own release is refused.
	r.want(r.shell(outer+`tesd release patch b -- tesd release patch a -- true`), cli.ExitConflict, "inside the release of a 1.0.1")

	// stamp writes the reserved version.
	r.want(r.shell(outer+`sh -c 'tesd stamp; cat V; exit 1'`), 1, "v=1.0.1")

	// An inner release has its own version, and is not a rerun although the outer one is.
	r.want(r.shell(outer+`tesd release minor b -- sh -c 'echo "$TESD_VERSION, rerun ${TESD_RERUN-unset}"'`), 0, "2.1.0, rerun unset")
}

// A signalCase is a command that gets a signal and then input, once it has printed "started". The signal 0 has no effect.
type signalCase struct {
	command string
	signal  syscall.Signal
	input   string
	code    int
	want    string
}

// checkSignals runs the cases in order. They can call the program "prompt", which reads a line from the terminal.
func (r *runner) checkSignals(cases []signalCase) {
	r.t.Helper()
	r.program("prompt", `echo started; read code < /dev/tty; echo "got $code"`)
	for _, c := range cases {
		cmd := r.shell("exec env --default-signal " + c.command)
		stdin, err := cmd.StdinPipe()
		if err != nil {
			r.t.Fatal(err)
		}
		finish := r.background(cmd, "started")
		cmd.Process.Signal(c.signal)
		io.WriteString(stdin, c.input)
		finish(c.code, c.want)
	}
}

// TestReleaseSignals checks that a signal or Ctrl-C ends a release without freeing its version, despite --reuse. Under
// nohup, SIGHUP is ignored. In a terminal, which script provides, the command can prompt for input.
//
// A signal gives the exit code 128 plus its number. @harbor/ui starts at 5.0.2, and the first two cases use up 5.0.3 and 5.0.4.
func TestReleaseSignals(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("needs the Linux versions of script and env")
	}
	t.Parallel()
	testenv.Need(t, "script", "setsid")
	r := newRunner(t)
	r.program("upload", `sleep 600 & echo started; wait`) // a background process ignores SIGINT
	const release = "tesd release patch @harbor/ui --reuse -- "
	r.checkSignals([]signalCase{
		{command: "setsid " + release + "upload", signal: syscall.SIGINT, code: 130, want: "Other releases will skip it"},
		{command: release + "upload", signal: syscall.SIGHUP, code: 129, want: "Other releases will skip it"},
		{
			command: "nohup " + release + "sh -c 'echo started; read line'", signal: syscall.SIGHUP, input: "\n",
			code: 0, want: "is at 5.0.5",
		},
		{command: "script -qec 'exec " + release + "prompt' /dev/null", input: "123456\n", code: 0, want: "got 123456"},
		{command: "script -qec 'exec " + release + "upload' /dev/null", input: "\x03", code: 130, want: "Other releases will skip it"},
	})
}

// TestCommitOutlastsTokenService checks that a published version is committed even if getting a token takes long. The
// test takes the token service down after the command, for longer than --timeout. @harbor/ui starts at 5.0.2.
func TestCommitOutlastsTokenService(t *testing.T) {
	testenv.SkipUnlessLong(t)
	t.Parallel()
	r := newRunner(t)
	token := strings.TrimSpace(tesd(t, r.env, "token", "create", "job", "--allow", "admin"))
	var failures atomic.Int64
	service := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if _, err := os.Stat(r.dir + "/published"); err == nil && failures.Add(1) <= 7 { // 4.5 s of backoff
			w.WriteHeader(http.StatusServiceUnavailable)
			return
		}
		io.WriteString(w, `{"value":"`+token+`"}`)
	}))
	defer service.Close()
	r.env = append(r.env, "ACTIONS_ID_TOKEN_REQUEST_URL="+service.URL, "ACTIONS_ID_TOKEN_REQUEST_TOKEN=secret")
	r.want(r.shell("tesd release patch @harbor/ui --identity github --timeout 4s -- touch published"), 0, "is at 5.0.3")
}
