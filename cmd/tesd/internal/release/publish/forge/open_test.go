package forge

import (
	"errors"
	"fmt"
	"strings"
	"testing"
)

// TestOpen checks that the address of the API follows from the git remote, and that a CI job's token goes only to the server that
// runs the job. TESD_FORGE_TOKEN takes precedence. want has the address with the header's value in brackets, or a part of the
// error. For GitLab, "private" and "job" name the header. No request is sent.
func TestOpen(t *testing.T) {
	const (
		own      = "TESD_FORGE_TOKEN=own "
		onGitHub = "GITHUB_ACTIONS=true GITHUB_SERVER_URL=https://code.example GITHUB_API_URL=https://api.code.example GITHUB_TOKEN=job "
		onGitLab = "GITLAB_CI=true CI_SERVER_URL=https://code.example/lab CI_API_V4_URL=https://code.example/lab/api/v4 CI_JOB_TOKEN=job "
	)
	for _, c := range []struct{ remote, repository, kind, env, want string }{
		{remote: "git@github.com:acme/ui.git", env: own, want: "https://api.github.com/repos/acme/ui [Bearer own]"},
		{remote: "ada@corp.example@github.com:acme/ui.git", env: own, want: "https://api.github.com/repos/acme/ui [Bearer own]"},
		{remote: "acme@acme.ghe.com:acme/ui.git", env: own, want: "https://api.acme.ghe.com/repos/acme/ui [Bearer own]"},
		{remote: "https://x:secret@GitHub.com/acme/ui/", env: own, want: "https://api.github.com/repos/acme/ui [Bearer own]"},
		{
			remote: "https://code.example/acme/ui",
			kind:   "github",
			env:    own,
			want:   "https://code.example/api/v3/repos/acme/ui [Bearer own]",
		},
		{remote: "https://code.example/acme/ui", env: onGitHub, want: "https://api.code.example/repos/acme/ui [Bearer job]"},
		{remote: "https://code.example/acme/ui", env: onGitHub + own, want: "https://api.code.example/repos/acme/ui [Bearer own]"},
		{
			remote: "https://code.example/acme/ui",
			env:    onGitHub + "GITEA_ACTIONS=true",
			want:   "https://code.example/api/v1/repos/acme/ui [token job]",
		},
		{
			remote: "https://code.example/tea/acme/ui.git",
			kind:   "gitea",
			env:    own,
			want:   "https://code.example/tea/api/v1/repos/acme/ui [token own]",
		},
		{
			remote: "ssh://git@code.example:2222/acme/ui.git", repository: "https://code.example:3000/tea/acme/ui",
			kind: "gitea", env: own, want: "https://code.example:3000/tea/api/v1/repos/acme/ui [token own]",
		},
		{
			remote: "ssh://git@gitlab.example/acme/web/ui.git",
			env:    own,
			want:   "https://gitlab.example/api/v4/projects/acme%2Fweb%2Fui private [own]",
		},
		{
			remote: "https://code.example/lab/acme/ui.git",
			env:    onGitLab,
			want:   "https://code.example/lab/api/v4/projects/acme%2Fui job [job]",
		},
		{
			remote: "http://127.0.0.1:3000/acme/ui",
			kind:   "gitea",
			env:    own,
			want:   "http://127.0.0.1:3000/api/v1/repos/acme/ui [token own]",
		},

		// The job runs on another server than the one that hosts the remote.
		{remote: "https://gitea.example/acme/ui", env: onGitHub, want: "there is no token for gitea.example"},
		{remote: "https://code.example:8443/acme/ui", kind: "github", env: onGitHub, want: "there is no token for code.example:8443"},
		{
			remote: "https://github.example/acme/ui",
			env:    onGitHub + own,
			want:   "https://github.example/api/v3/repos/acme/ui [Bearer own]",
		},
		// tesd.yaml cannot redirect the token.
		{
			remote: "git@code.example:acme/ui", repository: "https://other.example/acme/ui", kind: "gitea", env: own,
			want: "https://code.example/api/v1/repos/acme/ui [token own]",
		},

		{remote: "http://code.example/acme/ui", kind: "gitea", env: own, want: "only sent over HTTPS"},
		{remote: "http://192.0.2.1:3000/acme/ui", kind: "gitea", env: own, want: "forge-releases: false"},
		{remote: "https://code.example/acme/ui", env: own, want: `set "forge" in tesd.yaml`},
		{remote: "/srv/acme/ui.git", kind: "gitea", env: own, want: "not on a forge"},
		{remote: `C:/srv/acme/ui.git`, kind: "gitea", env: own, want: "not on a forge"},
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

// TestOpenRefusesPossibleAlias checks that no token goes to a host that may be an SSH alias. Only
// with TESD_FORGE_TOKEN is that more than a missing forge.
func TestOpenRefusesPossibleAlias(t *testing.T) {
	for name, c := range map[string]struct {
		env             map[string]string
		wantUnavailable bool
	}{
		"a token":         {env: map[string]string{"TESD_FORGE_TOKEN": "own"}},
		"no token":        {wantUnavailable: true},
		"a blank token":   {env: map[string]string{"TESD_FORGE_TOKEN": " \n"}, wantUnavailable: true},
		"the job's token": {env: map[string]string{"GITHUB_ACTIONS": "true", "GITHUB_TOKEN": "job"}, wantUnavailable: true},
	} {
		t.Run(name, func(t *testing.T) {
			const want = `the host gitlab.example of the remote may be an SSH alias; set "repository"`

			_, err := Open(Options{Remote: "git@gitlab.example:acme/ui", MayBeAlias: true, Getenv: func(name string) string { return c.env[name] }})

			if !strings.Contains(fmt.Sprint(err), want) || errors.Is(err, ErrUnavailable) != c.wantUnavailable {
				t.Errorf("got %v; want %q, and ErrUnavailable: %t", err, want, c.wantUnavailable)
			}
		})
	}
}
