package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/rogpeppe/go-internal/testscript"
	"github.com/spf13/cobra"
	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cmd/tesd/internal/cli"
	"github.com/tesd/tesd/internal/test/loopback"
	"github.com/tesd/tesd/internal/test/testenv"
)

// commandName runs tesd in a process of its own. It never logs a task as slow, because a busy
// machine would then change the output.
const commandName = "tesd-of-the-tests"

func TestMain(m *testing.M) {
	testenv.OverlapWaits()
	testenv.KeepFilesInMemory()
	testenv.CollectLessGarbage()
	testscript.Main(suite{m}, map[string]func(){commandName: func() { runProcess(0) }, "lose-lease": loseLease})
}

// loseLease is a command for the build or the upload of a script. It ends the leases on the job's
// reservation, as the cluster does once a job has been paused for too long.
func loseLease() {
	check := func(err error) {
		if err != nil {
			log.Fatal(err)
		}
	}
	c, err := client.NewFromEnv()
	check(err)
	number, err := strconv.ParseUint(os.Getenv("TESD_RESERVATION"), 10, 64)
	check(err)
	r, err := c.Reservation(context.Background(), number)
	check(err)
	for _, run := range r.Release.Runs {
		_, err := c.Abandon(context.Background(), number, client.AbandonRequest{Run: run})
		check(err)
	}
}

// suite calls [testenv.Run] only if this process runs the tests. When it plays the command, it keeps the variables that a test
// has given it.
type suite struct{ m *testing.M }

func (s suite) Run() int { return testenv.Run(s.m) }

// run runs a command line and returns its exit code.
func run(ctx context.Context, args, environ []string, stdin io.Reader, stdout, stderr io.Writer) int {
	a := &cli.App{Environ: environ, Stdin: stdin, Stdout: stdout, Stderr: stderr}
	return a.Run(ctx, commands(a), args)
}

// TestEveryCommandHasHelp checks that the help of each command has a description and an example,
// and that it wraps at 80 columns even on a wider terminal.
func TestEveryCommandHasHelp(t *testing.T) {
	var check func(c *cobra.Command)
	check = func(c *cobra.Command) {
		if c.Short == "" || c.Long == "" {
			t.Errorf("%s lacks a short text or a long one", c.CommandPath())
		}
		var help bytes.Buffer
		args := append(strings.Fields(c.CommandPath())[1:], "--help")
		if code := run(t.Context(), args, []string{"TESD_FORCE_TTY=200"}, nil, &help, &help); code != cli.ExitDone {
			t.Errorf("%s --help exits with %d", c.CommandPath(), code)
		}
		if !strings.Contains(help.String(), "\nExamples:\n  "+c.CommandPath()) {
			t.Errorf("%s --help has no example that begins with the command:\n%s", c.CommandPath(), &help)
		}
		for _, line := range regexp.MustCompile(`.{81,}`).FindAllString(help.String(), -1) {
			t.Errorf("%s --help has a line of more than 80 columns:\n%s", c.CommandPath(), line)
		}
		for _, below := range c.Commands() {
			check(below)
		}
	}
	check(commands(&cli.App{}))
}

// TestWrongArguments checks that each command answers a surplus, empty or missing argument with a message that names
// it, and with its usage.
func TestWrongArguments(t *testing.T) {
	environ := []string{"TESD_ENDPOINTS=ftp://nowhere"} // a command that accepts the arguments must not call a real cluster
	var check func(c *cobra.Command)
	check = func(c *cobra.Command) {
		for _, below := range c.Commands() {
			check(below)
		}
		if c.HasSubCommands() {
			return
		}
		refuse := func(want string, args ...string) {
			var stderr bytes.Buffer
			code := run(t.Context(), append(strings.Fields(c.CommandPath())[1:], args...), environ, nil, &stderr, &stderr)
			if want += "\nUsage: " + c.UseLine() + "\n"; code != cli.ExitUsage || !strings.HasPrefix(stderr.String(), "tesd: "+want) {
				t.Errorf("%s %q exits with %d and prints\n%swant\n%s", c.CommandPath(), args, code, &stderr, want)
			}
		}
		switch c.Name() {
		case "release":
			refuse("put -- before the command: tesd release minor x -- make 'a b'", "minor", "x", "make", "a b")
			refuse("-- <COMMAND> is missing", "minor", "x", "--")
		case "changeset", "plan", "publish":
			refuse("PACKAGE=SCOPE is empty", "x", "x", "")
		case "record":
			refuse("name an entity and its versions, or pass --tags", "x")
		case "label":
			refuse("KEY=VALUE|KEY- is missing", "x")
		case "stamp": // takes any number
			refuse("ENTITY is empty", "x", "x", "")
		default:
			refuse(`unexpected argument "x"`, "x", "x", "x")
		}

		// If the usage line starts with a required argument, leave that out.
		if needed := regexp.MustCompile(`^\w+ ([A-Z]\S*|<[^ ]*>)`).FindStringSubmatch(c.Use); needed != nil {
			refuse(needed[1] + " is missing")
		}
	}
	check(commands(&cli.App{}))
}

// TestVersion compares the version of the command with the newest release in CHANGELOG.md.
func TestVersion(t *testing.T) {
	log, err := os.ReadFile("../../CHANGELOG.md")
	if err != nil {
		t.Fatal(err)
	}
	newest := regexp.MustCompile(`(?m)^## \[(\d.*?)\]`).FindSubmatch(log)
	if got := cli.ReadBuild().Version; newest == nil || got != string(newest[1]) {
		t.Errorf("the version is %s, but the newest release is %s", got, newest)
	}
}

// TestSlowCallsSayWhatTheyWaitFor checks that a command says whether it waits for a node that is silent, or for a
// cluster that refuses. The names "hang" and "fail.NO_LEADER" tell the fake node how to behave.
func TestSlowCallsSayWhatTheyWaitFor(t *testing.T) {
	t.Parallel()
	url := newFake(t).URL
	silent := start(t, nil, "list", "--endpoints", url, "--registry", "hang")
	refused := start(t, nil, "bump", "patch", "fail.NO_LEADER", "--endpoints", url)
	silent.log.await(t, "^Waiting for a response from "+url)
	refused.log.await(t, `^Waiting for the cluster: .*\(NO_LEADER\)`)
}

// brokenWriter is a pipe whose reader has gone.
type brokenWriter struct{}

func (brokenWriter) Write([]byte) (int, error) { return 0, errors.New("broken pipe") }

// TestOutputThatCannotBeWritten checks that a command fails with a message if it cannot write its output.
func TestOutputThatCannotBeWritten(t *testing.T) {
	var stderr bytes.Buffer
	if got := run(t.Context(), []string{"version"}, nil, nil, brokenWriter{}, &stderr); got != cli.ExitFailed {
		t.Errorf("exit code %d, want %d", got, cli.ExitFailed)
	}
	if want := "tesd: writing the output: broken pipe\n"; stderr.String() != want {
		t.Errorf("the message is %q, want %q", stderr.String(), want)
	}
}

// TestManyFindingsInOneLine checks that "tesd validate" gives each warning in a very long line the right column, counted in
// characters. Each entity is a cli-tool without a cliCommandName, which causes a warning at its id. The test takes minutes if
// the line is read again for each warning.
func TestManyFindingsInOneLine(t *testing.T) {
	testenv.SkipUnlessWide(t)
	const entities = 30_000
	registry, column := []byte("\n["), 2
	var want, got []int // columns
	for i := range entities {
		const name = `{"displayName":"ü","id":`
		rest := fmt.Sprintf(`"c:%d","type":"cli-tool","currentVersion":"1.0.0"},`, i)
		registry = append(registry, name+rest...)
		want = append(want, column+utf8.RuneCountInString(name))
		column += utf8.RuneCountInString(name + rest)
	}
	registry[len(registry)-1] = ']'
	var stdout bytes.Buffer
	if code := run(t.Context(), []string{"validate", "-", "-o", "json"}, nil, bytes.NewReader(registry), &stdout, &stdout); code != cli.ExitDone {
		t.Fatalf("exit code %d: %.1000s", code, &stdout)
	}
	var result struct{ Warnings []struct{ Line, Column int } }
	if err := json.Unmarshal(stdout.Bytes(), &result); err != nil {
		t.Fatal(err)
	}
	for _, w := range result.Warnings {
		if w.Line != 2 {
			t.Fatalf("a warning is about line %d", w.Line)
		}
		got = append(got, w.Column)
	}
	if !slices.Equal(got, want) {
		t.Errorf("%d columns differ from the %d that were expected", len(got), len(want))
	}
}

// transcript records what a command writes. Tests can read it while the command runs.
type transcript struct {
	mu      sync.Mutex
	text    bytes.Buffer
	changed chan struct{} // closed by the next write
}

func newTranscript() *transcript { return &transcript{changed: make(chan struct{})} }

func (s *transcript) Write(p []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	close(s.changed)
	s.changed = make(chan struct{})
	return s.text.Write(p)
}

func (s *transcript) String() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.text.String()
}

// await waits until the text matches pattern, and returns the match and its groups.
func (s *transcript) await(t *testing.T, pattern string) []string {
	t.Helper()
	return s.awaitWithin(t, pattern, 30*time.Second)
}

func (s *transcript) awaitWithin(t *testing.T, pattern string, limit time.Duration) []string {
	t.Helper()
	expr := regexp.MustCompile(pattern)
	deadline := time.After(limit)
	for {
		s.mu.Lock()
		found, changed := expr.FindStringSubmatch(s.text.String()), s.changed
		s.mu.Unlock()
		if found != nil {
			return found
		}
		select {
		case <-changed:
		case <-deadline:
			t.Fatalf("%s was not written, but:\n%s", pattern, s)
		}
	}
}

// running is a command that runs until stop ends it.
type running struct {
	out, log *transcript
	cancel   context.CancelFunc
	code     chan int
}

func start(t *testing.T, env []string, args ...string) *running {
	ctx, cancel := context.WithCancel(context.Background())
	r := &running{out: newTranscript(), log: newTranscript(), cancel: cancel, code: make(chan int, 1)}
	var group sync.WaitGroup
	group.Go(func() { r.code <- run(ctx, args, env, strings.NewReader(""), r.out, r.log) })
	t.Cleanup(func() {
		cancel()
		group.Wait()
		if t.Failed() {
			t.Logf("tesd %s has logged:\n%s", strings.Join(args, " "), r.log)
		}
	})
	return r
}

// stop ends the command and returns its exit code.
func (r *running) stop() int {
	r.cancel()
	return <-r.code
}

// freeAddress returns an address on loopback that no other test uses until this one ends.
func freeAddress(t *testing.T) string {
	t.Helper()
	ports, err := loopback.Claim(1)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(ports.Release)
	return ports.Addresses[0]
}

// tesd runs a command and returns its output. The command must exit with 0.
func tesd(t *testing.T, env []string, args ...string) (stdout string) {
	t.Helper()
	var out, log bytes.Buffer
	if code := run(t.Context(), args, env, strings.NewReader(""), &out, &log); code != cli.ExitDone {
		t.Fatalf("tesd %s exited with %d:\n%s", strings.Join(args, " "), code, &log)
	}
	return out.String()
}

func mustDo(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
