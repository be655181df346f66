// Package forgetest runs forges on loopback: the real Gitea, and stand-ins for GitHub and GitLab.
package forgetest

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/tesd/tesd/internal/test/loopback"
	"github.com/tesd/tesd/internal/test/testenv"
)

// giteaConfig turns off everything that would call another machine.
const giteaConfig = `WORK_PATH = %[1]s
[server]
HTTP_ADDR = %[2]s
HTTP_PORT = %[3]s
ROOT_URL = http://%[2]s:%[3]s/
DISABLE_SSH = true
OFFLINE_MODE = true
[database]
DB_TYPE = sqlite3
SQLITE_JOURNAL_MODE = WAL
[security]
INSTALL_LOCK = true
PASSWORD_HASH_ALGO = pbkdf2_v1
[cron.update_checker]
ENABLED = false
[log]
LEVEL = Error
`

// A Gitea is a running Gitea with the users ada, whose token it has, and bob.
type Gitea struct {
	URL   string
	Token string

	command func(args ...string) *exec.Cmd // runs the program gitea with the settings of this server
}

// StartGitea starts Gitea, which takes several seconds.
func StartGitea(t testing.TB) *Gitea {
	testenv.Need(t, "gitea")
	ports, err := loopback.Claim(1)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(ports.Release)
	dir, err := os.MkdirTemp("", "gitea-") // another user cannot enter t.TempDir
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	host, port, _ := net.SplitHostPort(ports.Addresses[0])
	config := filepath.Join(dir, "app.ini")
	if err := os.WriteFile(config, fmt.Appendf(nil, giteaConfig, dir, host, port), 0o600); err != nil {
		t.Fatal(err)
	}
	environ := testenv.Confine(t, dir)
	gitea := func(args ...string) *exec.Cmd {
		cmd := exec.Command("gitea", append(args, "--config", config)...)
		cmd.Dir, cmd.Env = dir, environ
		dropRoot(t, cmd, dir, config)
		return cmd
	}
	var output []byte
	for _, args := range [][]string{
		{"migrate"},
		{"admin", "user", "create", "--username=bob", "--random-password", "--email=bob@example.com"},
		{"admin", "user", "create", "--username=ada", "--random-password", "--email=ada@example.com", "--must-change-password=false", "--access-token"},
	} {
		if output, err = gitea(args...).CombinedOutput(); err != nil {
			t.Fatalf("gitea %s: %v\n%s", args[0], err, output)
		}
	}
	_, token, _ := strings.Cut(string(output), "Access token was successfully created... ")
	testenv.Serve(t, gitea("web"), ports.Addresses[0])
	g := &Gitea{URL: "http://" + ports.Addresses[0], command: gitea}
	g.Token, _, _ = strings.Cut(token, "\n")
	return g
}

// NewToken returns a token of ada that has only one scope.
func (g *Gitea) NewToken(t testing.TB, scope string) string {
	output, err := g.command("admin", "user", "generate-access-token", "--raw", "--username=ada", "--token-name="+scope, "--scopes="+scope).Output()
	if err != nil {
		t.Fatalf("creating a token with the scope %s: %v\n%s", scope, err, output)
	}
	return strings.TrimSpace(string(output))
}

// CreateRepository creates an empty repository of ada, and returns its URL with credentials.
func (g *Gitea) CreateRepository(t testing.TB, name string) string {
	g.Call(t, http.MethodPost, "/user/repos", fmt.Sprintf(`{"name": %q, "default_branch": "main"}`, name))
	return strings.Replace(g.URL, "://", "://ada:"+g.Token+"@", 1) + "/ada/" + name + ".git"
}

// Merge merges a pull request in a style such as "merge", "squash" or "rebase", and deletes its branch.
func (g *Gitea) Merge(t testing.TB, repository string, number int, style string) {
	t.Helper()
	g.Call(t, http.MethodPost, fmt.Sprintf("/repos/ada/%s/pulls/%d/merge", repository, number), fmt.Sprintf(`{"Do": %q, "delete_branch_after_merge": true}`, style))
}

// Call sends a request that must succeed to a path below /api/v1, and returns the response. Gitea processes pushes in the
// background, so the request is repeated while Gitea asks for that.
func (g *Gitea) Call(t testing.TB, method, path, body string) string {
	t.Helper()
	for poll := time.Tick(100 * time.Millisecond); ; <-poll {
		req, err := http.NewRequest(method, g.URL+"/api/v1"+path, strings.NewReader(body))
		if err != nil {
			t.Fatal(err)
		}
		req.Header = http.Header{"Authorization": {"token " + g.Token}, "Content-Type": {"application/json"}}
		resp, err := http.DefaultClient.Do(req)
		if err != nil {
			t.Fatal(err)
		}
		text, _ := io.ReadAll(resp.Body)
		resp.Body.Close()
		if resp.StatusCode < http.StatusBadRequest {
			return string(text)
		} else if !strings.Contains(string(text), "try again later") {
			t.Fatalf("%s %s: %s: %s", method, path, resp.Status, text)
		}
	}
}
