package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/rogpeppe/go-internal/testscript"
	"github.com/rogpeppe/go-internal/txtar"
	"github.com/tesd/tesd/client/clienttest"
	"github.com/tesd/tesd/internal/test/testenv"
)

// gitEnviron isolates git from the user's settings.
func gitEnviron() []string {
	return []string{
		"GIT_CONFIG_GLOBAL=" + os.DevNull, "GIT_CONFIG_NOSYSTEM=1", "GIT_TEMPLATE_DIR=",
		"GIT_CONFIG_COUNT=1", "GIT_CONFIG_KEY_0=maintenance.auto", "GIT_CONFIG_VALUE_0=false",
		"GIT_AUTHOR_NAME=Ada", "GIT_AUTHOR_EMAIL=ada@example.com", "GIT_COMMITTER_NAME=Ada", "GIT_COMMITTER_EMAIL=ada@example.com",
	}
}

// npmCheckout has two independent packages and a dependent. The script $JOB reports its variables, and fails for the
// package $FAIL.
const npmCheckout = `
-- npm/package.json --
{"private": true, "workspaces": ["p/*"]}
-- npm/p/core/package.json --
{"name": "core", "version": "1.0.0"}
-- npm/p/icons/package.json --
{"name": "icons", "version": "0.3.0"}
-- npm/p/app/package.json --
{"name": "app", "version": "1.0.0", "dependencies": {"core": "^1.0.0"}}
-- job.sh --
echo "job ${PWD##*/} $TESD_VERSION rerun=$TESD_RERUN backport=$TESD_BACKPORT"
[ "${PWD##*/}" != "$FAIL" ] || exit 42
`

// TestPublish runs the scripts in testdata/publish with real git repositories and a node of their own. Their commands are:
//
//	tesd ARGS…                    runs tesd, which must succeed; in a long run, each publish must match its plan
//	exits N ARGS…                 runs tesd, which must exit with N
//	plans 'ID@VERSION…' ARGS…     checks the result of tesd plan
//	git ARGS…                     runs git
//	init DIR TAG…                 enters DIR, makes it a repository with one tagged commit, and pushes it to a new origin
//	clone DIR ARGS…               clones that origin and enters the clone
//	commit MESSAGE [FILE [TEXT]]  writes FILE and commits everything; \n is a line break
//	changeset ID SCOPE WORD       commits .changeset/WORD.md with the summary WORD
//	guide PAGE HEADING            runs the first block of commands below a heading of a page in docs
//	infers TEXT…                  checks that tesd init would add a setting with each text
//	suggests TEXT…                checks that tesd init would add a comment with each text
func TestPublish(t *testing.T) { runCheckoutScripts(t, "testdata/publish") }

func runCheckoutScripts(t *testing.T, dir string) {
	testenv.Need(t, "git")
	commands := make(map[string]func(*testscript.TestScript, bool, []string))
	for name, command := range map[string]func(checkoutScript, ...string){
		"tesd": checkoutScript.tesd, "exits": checkoutScript.exits, "plans": checkoutScript.plans, "git": checkoutScript.git,
		"init": checkoutScript.init, "clone": checkoutScript.clone, "commit": checkoutScript.commit, "changeset": checkoutScript.changeset,
		"guide": checkoutScript.guide, "infers": checkoutScript.infers, "suggests": checkoutScript.suggests,
	} {
		commands[name] = func(ts *testscript.TestScript, negated bool, args []string) {
			if negated {
				ts.Fatalf("%s cannot be negated", name)
			}
			command(checkoutScript{ts}, args...)
		}
	}
	runScripts(t, testscript.Params{
		Dir:  dir,
		Cmds: commands,
		Setup: func(e *testscript.Env) error {
			tb := e.T().(testing.TB)
			skipUnlessInSample(tb)
			e.Vars = append(e.Vars, gitEnviron()...)
			e.Setenv("TESD_ENDPOINTS", clienttest.New(tb).URL)
			e.Values["init"] = os.Getenv("TESD_TEST_INIT") != ""
			e.Setenv("TESD_REGISTRY", "ui")
			e.Setenv("TESD", commandName)
			e.Setenv("LEVEL11", newNodeAtLevel(tb, 11, time.Now))
			e.Setenv("JOB", filepath.Join(e.WorkDir, "job.sh"))
			e.Setenv("CR", "\r")
			e.Setenv("BOM", "\ufeff")
			e.Setenv("GORACE", "atexit_sleep_ms=0")
			return txtar.Write(txtar.Parse([]byte(npmCheckout)), e.WorkDir)
		},
	})
}

type checkoutScript struct{ *testscript.TestScript }

func (s checkoutScript) git(args ...string) { s.Check(s.Exec("git", args...)) }

func (s checkoutScript) tesd(args ...string) {
	if s.isDueForInit(args) {
		s.compareWithInit(args)
	}
	if testenv.Long() && args[0] == "publish" {
		s.publishAsPlanned(args)
		return
	}
	s.Check(s.Exec(commandName, args...))
}

// publishAsPlanned runs "tesd publish", and checks that it releases what "tesd plan" has predicted.
func (s checkoutScript) publishAsPlanned(args []string) {
	planArgs, isPredictable := planOf(args)
	if !isPredictable {
		s.Check(s.Exec(commandName, args...))
		return
	}
	planErr := s.Exec(commandName, planArgs...)
	planned := s.ReadFile("stdout")
	if s.Getenv("TESD_OUTPUTS") == "" {
		s.Setenv("TESD_OUTPUTS", s.inWork(".outputs"))
		defer s.Setenv("TESD_OUTPUTS", "")
	}
	s.Check(s.Exec(commandName, args...))
	said := s.ReadFile("stderr")
	// In these cases, publish has had another remote or work tree than the plan.
	if regexp.MustCompile("has moved on|was rewritten|undid").MatchString(said) {
		return
	}
	// The plan does not know the command, and so does not know that there are uploads to repeat.
	if strings.Contains(said, "cannot tell whether its uploads have ended") {
		return
	}
	if planErr != nil {
		s.Fatalf("publish has succeeded, but %v has failed: %v", planArgs, planErr)
	}

	// The outputs end with the run's own versions.
	outputs := regexp.MustCompile(`(?m)^releases=(.*)$`).FindAllStringSubmatch(s.ReadFile(s.Getenv("TESD_OUTPUTS")), -1)
	var reported []struct{ Name, Version string }
	s.Check(json.Unmarshal([]byte(outputs[len(outputs)-1][1]), &reported))
	count := 0
	for _, m := range regexp.MustCompile(`(?m)^tesd: released (\d+) package`).FindAllStringSubmatch(said, -1) {
		count, _ = strconv.Atoi(m[1]) // the last one, because COMMAND may call tesd
	}
	var released []string
	for _, r := range reported[len(reported)-count:] {
		released = append(released, r.Name+"@"+r.Version)
	}
	if want := s.versionsIn(planned); !slices.Equal(released, want) {
		s.Fatalf("publish has released %v, but the plan had %v", released, want)
	}
}

// planOf returns the arguments of the "tesd plan" that predicts a "tesd publish". No plan predicts a snapshot, which
// pull request was merged, or how a running release will end. A dry run releases nothing.
func planOf(publish []string) (args []string, isPredictable bool) {
	args = []string{"plan", "-o", "json"}
	for i := 1; i < len(publish) && publish[i] != "--"; i++ {
		switch arg := publish[i]; arg {
		case "--snapshot", "--pull-request", "--wait", "--dry-run":
			return nil, false
		case "--push", "--push=false", "--upload", "--upload=false", "--each", "--take-over", "--command-sets-dist-tags":
		case "--accept-upload", "--build", "--index", "--lease", "--jobs", "--kill-after", "--test", "-o":
			i++
		default:
			args = append(args, arg)
		}
	}
	return args, true
}

// versionsIn returns each release of a plan in JSON as "ID@VERSION".
func (s checkoutScript) versionsIn(text string) (versions []string) {
	var plan struct {
		Releases []struct{ EntityID, NewVersion string }
	}
	s.Check(json.Unmarshal([]byte(text), &plan))
	for _, r := range plan.Releases {
		versions = append(versions, r.EntityID+"@"+r.NewVersion)
	}
	return versions
}

func (s checkoutScript) exits(args ...string) {
	err := s.Exec(commandName, args[1:]...)
	if exit, ok := errors.AsType[*exec.ExitError](err); !ok || strconv.Itoa(exit.ExitCode()) != args[0] {
		s.Fatalf("got %v, want exit code %s", err, args[0])
	}
}

func (s checkoutScript) plans(args ...string) {
	s.tesd(append([]string{"plan", "-o", "json"}, args[1:]...)...)
	if got := s.versionsIn(s.ReadFile("stdout")); strings.Join(got, " ") != args[0] {
		s.Fatalf("the plan has %v", got)
	}
}

func (s checkoutScript) inWork(name string) string { return filepath.Join(s.Getenv("WORK"), name) }

func (s checkoutScript) init(args ...string) {
	s.Check(s.Chdir(s.inWork(args[0])))
	s.git("init", "-q", "-b", "main")
	s.commit("chore: start")
	for _, tag := range args[1:] {
		s.git("tag", tag)
	}
	s.Setenv("ORIGIN", s.inWork(args[0]+".git"))
	s.git("clone", "-q", "--bare", ".", s.Getenv("ORIGIN"))
	s.git("remote", "add", "origin", s.Getenv("ORIGIN"))
	s.git("config", "push.default", "current")
}

func (s checkoutScript) clone(args ...string) {
	s.git(append([]string{"clone", "-q", s.Getenv("ORIGIN"), s.inWork(args[0])}, args[1:]...)...)
	s.Check(s.Chdir(s.inWork(args[0])))
}

func (s checkoutScript) commit(args ...string) {
	unescape := strings.NewReplacer(`\n`, "\n").Replace
	if len(args) > 1 {
		name, text := s.MkAbs(args[1]), args[0]
		if len(args) > 2 {
			text = args[2]
		}
		s.Check(os.MkdirAll(filepath.Dir(name), 0o777))
		s.Check(os.WriteFile(name, []byte(unescape(text)+"\n"), 0o666))
	}
	s.git("add", "-A")
	s.git("commit", "-q", "--allow-empty", "-m", unescape(args[0]))
}

func (s checkoutScript) changeset(args ...string) {
	s.commit(args[2], ".changeset/"+args[2]+".md", fmt.Sprintf("---\n%q: %s\n---\n\n%s", args[0], args[1], args[2]))
}

func (s checkoutScript) guide(args ...string) {
	page, err := os.ReadFile("../../docs/" + args[0])
	s.Check(err)
	_, rest, _ := strings.Cut(string(page), "# "+args[1]+"\n")
	_, rest, _ = strings.Cut(rest, "```sh\n")
	block, _, found := strings.Cut(rest, "```")
	if !found {
		s.Fatalf("the guide has no commands below %q", args[1])
	}
	s.Check(s.Exec("sh", "-ec", block))
}
