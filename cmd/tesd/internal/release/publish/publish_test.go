package publish_test

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"testing/fstest"
	"time"

	"github.com/tesd/tesd/client/clienttest"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan"
	"github.com/tesd/tesd/cmd/tesd/internal/release/publish"
	"github.com/tesd/tesd/internal/test/testenv"
)

// A command is a [publish.Runner] whose command ends with err.
type command struct {
	publish.Runner
	err error
}

func (command) Check(context.Context, []*plan.Release) error { return nil }

func (c command) Run(context.Context, *exec.Cmd, publish.Job) error { return c.err }

// TestRerunOnAnotherDayCreatesTheSameCommit checks that the rerun of a failed release creates an identical release commit,
// even in another clone and on another date.
func TestRerunOnAnotherDayCreatesTheSameCommit(t *testing.T) {
	testenv.Need(t, "git")
	env := append(os.Environ(), "GIT_CONFIG_GLOBAL="+os.DevNull, "GIT_CONFIG_NOSYSTEM=1",
		"GIT_AUTHOR_NAME=Ada", "GIT_AUTHOR_EMAIL=ada@example.com", "GIT_COMMITTER_NAME=Ada", "GIT_COMMITTER_EMAIL=ada@example.com")
	git := func(dir string, args ...string) string {
		cmd := exec.Command("git", args...)
		cmd.Dir, cmd.Env = dir, env
		out, err := cmd.CombinedOutput()
		if err != nil {
			t.Fatalf("git %v: %v\n%s", args, err, out)
		}
		return string(out)
	}
	first, second := t.TempDir(), filepath.Join(t.TempDir(), "clone")
	if err := os.CopyFS(first, fstest.MapFS{
		"package.json": {Data: []byte(`{"name": "one", "version": "1.0.0"}`)},
		"CHANGELOG.md": {Data: []byte("## 1.0.0 - 2020-01-01\n")},
	}); err != nil {
		t.Fatal(err)
	}
	for _, args := range [][]string{{"init"}, {"add", "."}, {"commit", "-m", "start"}, {"tag", "v1.0.0"}, {"clone", ".", second}} {
		git(first, args...)
	}

	// The first run creates its commit, but fails to upload.
	o := publish.Options{Dir: first, Environ: env, Logf: t.Logf, Client: clienttest.New(t).Client(), Now: time.Now(), Args: []string{"minor"}}
	o.Command = []string{"git"} // any program that exists, because the runner does not start it
	failure := errors.New("the upload failed")
	if _, err := publish.Publish(t.Context(), o, command{err: failure}); !errors.Is(err, failure) {
		t.Fatalf("the first run ended with %v, want %v", err, failure)
	}

	// Two days later, the job runs again in the second clone.
	o.Dir, o.Now = second, o.Now.AddDate(0, 0, 2)
	if _, err := publish.Publish(t.Context(), o, command{}); err != nil {
		t.Fatal(err)
	}
	if want, got := git(first, "show", "--no-decorate"), git(second, "show", "--no-decorate"); got != want {
		t.Errorf("the rerun created\n%s\nwant\n%s", got, want)
	}
}
