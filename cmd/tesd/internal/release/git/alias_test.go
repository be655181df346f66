package git

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/tesd/tesd/internal/test/testenv"
)

// TestResolveAlias checks that an SSH alias gives way to the forge's host, and that a forge's own
// name stays. The real ssh reads the settings, and connects to nothing.
func TestResolveAlias(t *testing.T) {
	testenv.Need(t, "git", "ssh")
	for _, c := range []struct{ name, host, hostName, repository, want string }{
		{name: "second account", host: "github.work", hostName: "github.com", want: "github.com"},
		{name: "alias in the settings", host: "github.work", hostName: "ssh.github.com", repository: "https://github.work/a/b", want: "github.com"},
		{name: "port 443", host: "altssh.gitlab.com", hostName: "%h", want: "gitlab.com"},
		{name: "public forge through a proxy", host: "github.com", hostName: "proxy.example", want: "github.com"},
		{name: "own forge", host: "gitlab.work", hostName: "code.corp.example", want: "code.corp.example"},
		{name: "single word", host: "Work", hostName: "code.corp.example", want: "code.corp.example"},
		{name: "separate SSH server", host: "code.corp.example", hostName: "ssh.corp.example", want: "code.corp.example"},
		{name: "tunnel", host: "code.corp.example", hostName: "127.0.0.1", want: "code.corp.example"},
		{name: "load balancer", host: "code.corp.example", hostName: "lb.cloud.example", want: "code.corp.example"},
		{name: "machine in a VPN", host: "corp.example", hostName: "box", want: "corp.example"},
		{name: "host with a suffix", host: "code.corp.example.work", hostName: "code.corp.example", want: "code.corp.example"},
		{name: "confirmed target", host: "git.corp.work", hostName: "code.example", repository: "https://code.example/a/b", want: "code.example"},
		{name: "confirmed name", host: "code.example", hostName: "cloud.example", repository: "https://code.example/a/b", want: "code.example"},
		{name: "unrelated address", host: "gitlab.corp.example", hostName: "192.0.2.1", repository: "https://code.example/a/b", want: "gitlab.corp.example"},
		{name: "domain behind a load balancer", host: "acme.test", hostName: "lb.cloud.example", want: "acme.test"},
		{name: "intranet", host: "gitlab", hostName: "192.0.2.1", want: "gitlab"},
		{name: "intranet behind a load balancer", host: "gitlab.internal", hostName: "lb.cloud.example", want: "gitlab.internal"},
		{name: "absolute target", host: "work", hostName: "code.corp.example.", want: "code.corp.example"},
		{name: "mirror", host: "code.example", hostName: "%h", repository: "https://other.example/a/b", want: "code.example"},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := &Repo{Root: t.TempDir(), env: append(os.Environ(), "GIT_SSH_COMMAND=ssh -F settings")}
			if err := os.WriteFile(filepath.Join(r.Root, "settings"), []byte("Host "+c.host+"\nHostName "+c.hostName), 0o600); err != nil {
				t.Fatal(err)
			}
			remote, err := r.ResolveAlias(t.Context(), "git@"+c.host+":a/b.git", c.repository)
			if got, want := WebAddress(remote), "https://"+c.want+"/a/b"; got != want || err != nil {
				t.Errorf("got %s, %v; want %s", got, err, want)
			}
		})
	}
}
