package git_test

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"testing"

	"github.com/tesd/tesd/cmd/tesd/internal/release/git"
	"github.com/tesd/tesd/internal/test/testenv"
)

// newClone returns a repository with one commit and the remote origin.git, in which a script has run. Git speaks German if it can.
func newClone(t *testing.T, script string) *git.Repo {
	t.Helper()
	testenv.Need(t, "git", "sh")
	cmd := exec.Command("sh", "-ec", `git init -q --template=; git init -q --template= --bare origin.git; git remote add origin origin.git
		git config user.name Ada; git config user.email ada@example.com; git commit -q --allow-empty -m start
		hook() { mkdir -p $1/hooks; printf '#!/bin/sh\n%s\n' "$3" > $1/hooks/$2; chmod +x $1/hooks/$2; }
		`+script)
	cmd.Dir = t.TempDir()
	cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "GIT_CONFIG_NOSYSTEM=1", "GIT_TERMINAL_PROMPT=0", "LC_ALL=C.UTF-8", "LANGUAGE=de"}
	if output, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, output)
	}
	repo, err := git.Open(t.Context(), cmd.Dir, cmd.Env)
	if err != nil {
		t.Fatal(err)
	}
	return repo
}

// TestRefusedMark checks with real pushes that only a rejected ref, a veto and denied credentials count as refusals.
func TestRefusedMark(t *testing.T) {
	testenv.SkipUnlessWide(t)
	// The server answers with the status in the path, and cuts off a successful response.
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		status, _ := strconv.Atoi(strings.Split(r.URL.Path, "/")[1])
		if status == http.StatusOK {
			w.Header().Set("Content-Length", "100")
		}
		w.Header().Set("WWW-Authenticate", "Basic")
		w.WriteHeader(status)
	}))
	defer server.Close()
	answers := func(user string, status int) string {
		return fmt.Sprintf("git remote set-url origin http://%s%s/%d", user, server.Listener.Addr(), status)
	}
	sshSays := func(text string) string {
		return fmt.Sprintf(`git config remote.origin.receivepack 'echo %q >&2; false'`, text)
	}
	for _, c := range []struct {
		name, setup string
		isRefusal   bool
	}{
		{name: "hidden ref", setup: "git -C origin.git config receive.hideRefs refs/tesd", isRefusal: true},
		{name: "hook of the remote", setup: "hook origin.git pre-receive 'exit 1'", isRefusal: true},
		{name: "silent veto", setup: "hook .git pre-push 'git status > /dev/null; exit 1'", isRefusal: true},
		{name: "talkative veto", setup: "hook .git pre-push 'echo ok - waits after a rate limit; exit 1'", isRefusal: true},
		{name: "rejection after a talkative hook", setup: "hook .git pre-push 'echo ok - HTTP 502'; hook origin.git update false", isRefusal: true},
		{name: "no password", setup: answers("", 401), isRefusal: true},
		{name: "wrong password", setup: answers("ada:wrong@", 401), isRefusal: true},
		{name: "forbidden", setup: answers("", 403), isRefusal: true},
		{name: "wrong key", setup: sshSays("Permission denied (publickey)."), isRefusal: true},

		{name: "truncated response", setup: answers("", 200)},
		{name: "bad gateway", setup: answers("", 502)},
		{name: "unknown message", setup: sshSays("out of kilter")},
		{name: "rejection with a server error", setup: "hook origin.git pre-receive 'echo Internal Server Error; exit 1'"},
		{name: "remote that cannot write the ref", setup: "touch origin.git/refs/tesd"},
		{name: "remote that dies after the local hook", setup: "hook .git pre-push 'echo ok - HTTP 403'; hook origin.git pre-receive 'kill -9 $PPID'"},
	} {
		t.Run(c.name, func(t *testing.T) {
			repo := newClone(t, c.setup)
			head, err := repo.Resolve(t.Context(), "HEAD")
			if err := errors.Join(err, repo.Mark(t.Context(), head, "started\n")); err != nil {
				t.Fatal(err)
			}
			err = repo.PushMark(t.Context(), head)
			if err == nil || errors.Is(err, git.ErrRefused) != c.isRefusal {
				t.Errorf("PushMark() = %v; want an error that is a refusal: %v", err, c.isRefusal)
			}
		})
	}
}

// TestFetchMissingCommit checks that a commit only counts as gone if the remote says so.
func TestFetchMissingCommit(t *testing.T) {
	for _, c := range []struct {
		name, setup string
		wantErr     bool
	}{
		{name: "the remote lacks it"},
		{name: "the remote serves only its refs", setup: "git config protocol.version 0"},
		{name: "the remote is down", setup: "git config remote.origin.uploadpack false", wantErr: true},
	} {
		t.Run(c.name, func(t *testing.T) {
			repo := newClone(t, "git push -q origin HEAD\n"+c.setup)
			isFetched, err := repo.FetchCommit(t.Context(), strings.Repeat("1", 40))
			if isFetched || (err != nil) != c.wantErr {
				t.Errorf("FetchCommit() = %v, %v; want false, and an error: %v", isFetched, err, c.wantErr)
			}
		})
	}
}
