package git

import (
	"cmp"
	"os"
	"path/filepath"
	"testing"

	"github.com/tesd/tesd/internal/test/testenv"
)

// TestResolveAlias checks that the web host of an SSH remote is a public forge, or else one that
// somebody has stated. The real ssh reads the settings, and connects to nothing.
func TestResolveAlias(t *testing.T) {
	testenv.Need(t, "git", "ssh")
	const stated, none = "https://code.example/a/b", ""
	for _, c := range []struct{ name, user, host, hostName, repository, variable, want string }{
		{name: "second account", host: "github.work", hostName: "github.com", want: "https://github.com/a/b"},
		{
			name: "alias in the settings", host: "github.work", hostName: "ssh.github.com", repository: "https://github.work/a/b",
			want: "https://github.com/a/b",
		},
		{name: "a user's name with an @", user: "ada@corp.example", host: "github.work", hostName: "github.com", want: "https://github.com/a/b"},
		{name: "port 443", host: "altssh.gitlab.com", hostName: "%h", want: "https://gitlab.com/a/b"},
		{name: "public forge through a proxy", host: "github.com", hostName: "proxy.example", want: "https://github.com/a/b"},

		{name: "stated target", host: "Work", hostName: "code.example", repository: stated, want: stated},
		{name: "absolute target", host: "work", hostName: "code.example.", repository: stated, want: stated},
		{name: "stated name", host: "code.example", hostName: "127.0.0.1", repository: stated, want: stated},
		{name: "GitHub's server", host: "work", hostName: "code.example", variable: "GITHUB_SERVER_URL=https://code.example", want: stated},
		{name: "GitLab's server", host: "code.example", hostName: "%h", variable: "CI_SERVER_URL=https://code.example", want: stated},

		{name: "unstated target", host: "gitlab.work", hostName: "code.example", want: none},
		{name: "ssh knows no other host", host: "code.example", hostName: "%h", want: none},
		{name: "resembles a public forge", host: "github.com.example", hostName: "%h", want: none},
		{name: "a third host", host: "git.example", hostName: "192.0.2.1", repository: stated, want: none},
		{name: "another server's job", host: "git.example", hostName: "%h", variable: "CI_SERVER_URL=https://code.example", want: none},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := &Repo{Root: t.TempDir(), env: []string{"PATH=" + os.Getenv("PATH"), "GIT_SSH_COMMAND=ssh -F settings", c.variable}}
			if err := os.WriteFile(filepath.Join(r.Root, "settings"), []byte("Host "+c.host+"\nHostName "+c.hostName), 0o600); err != nil {
				t.Fatal(err)
			}

			remote, err := r.ResolveAlias(t.Context(), cmp.Or(c.user, "git")+"@"+c.host+":a/b.git", c.repository)

			if got := WebAddress(remote); got != c.want || err != nil {
				t.Errorf("got %q, %v; want %q", got, err, c.want)
			}
		})
	}
}

// TestRemoteWithoutSSHIsNoAlias checks that any other remote states its own host.
func TestRemoteWithoutSSHIsNoAlias(t *testing.T) {
	for _, remote := range []string{"https://git.example/a/b.git", "/srv/a/b.git"} {
		if got, err := new(Repo).ResolveAlias(t.Context(), remote, "https://code.example/a/b"); got != remote || err != nil {
			t.Errorf("got %q, %v; want %q", got, err, remote)
		}
	}
}
