package forge

import (
	"fmt"
	"strings"
	"testing"
)

// TestOpen checks which token goes to which address. It sends no request.
func TestOpen(t *testing.T) {
	const (
		own      = "TESD_FORGE_TOKEN=own "
		onGitHub = "GITHUB_ACTIONS=true GITHUB_SERVER_URL=https://code.example GITHUB_API_URL=https://api.code.example GITHUB_TOKEN=job "
		onGitLab = "GITLAB_CI=true CI_SERVER_URL=https://code.example/lab CI_API_V4_URL=https://code.example/lab/api/v4 CI_JOB_TOKEN=job "
	)
	for _, c := range []struct{ remote, repository, kind, env, want string }{
		{"git@github.com:acme/ui.git", "", "", own, "https://api.github.com/repos/acme/ui [Bearer own]"},
		{"https://x:secret@GitHub.com/acme/ui/", "", "", own, "https://api.github.com/repos/acme/ui [Bearer own]"},
		{"https://code.example/acme/ui", "", "github", own, "https://code.example/api/v3/repos/acme/ui [Bearer own]"},
		{"https://code.example/acme/ui", "", "", onGitHub, "https://api.code.example/repos/acme/ui [Bearer job]"},
		{"https://code.example/acme/ui", "", "", onGitHub + own, "https://api.code.example/repos/acme/ui [Bearer own]"},
		{"https://code.example/acme/ui", "", "", onGitHub + "GITEA_ACTIONS=true", "https://code.example/api/v1/repos/acme/ui [token job]"},
		{"https://code.example/tea/acme/ui.git", "", "gitea", own, "https://code.example/tea/api/v1/repos/acme/ui [token own]"},
		{"ssh://git@code.example:2222/acme/ui.git", "https://code.example:3000/tea/acme/ui", "gitea", own, "https://code.example:3000/tea/api/v1/repos/acme/ui [token own]"},
		{"ssh://git@gitlab.example/acme/web/ui.git", "", "", own, "https://gitlab.example/api/v4/projects/acme%2Fweb%2Fui private [own]"},
		{"https://code.example/lab/acme/ui.git", "", "", onGitLab, "https://code.example/lab/api/v4/projects/acme%2Fui job [job]"},
		{"http://127.0.0.1:3000/acme/ui", "", "gitea", own, "http://127.0.0.1:3000/api/v1/repos/acme/ui [token own]"},

		// The job runs on another server than the one that hosts the remote.
		{"https://gitea.example/acme/ui", "", "", onGitHub, "there is no token for gitea.example"},
		{"https://code.example:8443/acme/ui", "", "github", onGitHub, "there is no token for code.example:8443"},
		{"https://github.example/acme/ui", "", "", onGitHub + own, "https://github.example/api/v3/repos/acme/ui [Bearer own]"},
		// tesd.yaml cannot redirect the token.
		{"git@code.example:acme/ui", "https://other.example/acme/ui", "gitea", own, "https://code.example/api/v1/repos/acme/ui [token own]"},

		{"http://code.example/acme/ui", "", "gitea", own, "only sent over HTTPS"},
		{"https://code.example/acme/ui", "", "", own, `set "forge" in tesd.yaml`},
		{"/srv/acme/ui.git", "", "gitea", own, "not on a forge"},
		{`C:/srv/acme/ui.git`, "", "gitea", own, "not on a forge"},
	} {
		env := make(map[string]string)
		for pair := range strings.FieldsSeq(c.env) {
			name, value, _ := strings.Cut(pair, "=")
			env[name] = value
		}
		f, err := Open(Options{Remote: c.remote, Repository: c.repository, Kind: c.kind, Getenv: func(name string) string { return env[name] }})
		got := fmt.Sprint(err)
		switch f := f.(type) {
		case *github:
			got = fmt.Sprint(f.root, f.repo, " ", f.header["Authorization"])
		case gitea:
			got = fmt.Sprint(f.root, f.repo, " ", f.header["Authorization"])
		case *gitlab:
			if got = fmt.Sprint(f.root, f.project, " private ", f.header["Private-Token"]); f.isJobToken {
				got = fmt.Sprint(f.root, f.project, " job ", f.header["Job-Token"])
			}
		}
		if !strings.Contains(got, c.want) {
			t.Errorf("%s with %s:\n got %s\nwant %s", c.remote, c.env, got, c.want)
		}
	}
}
