package forge

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"path"
	"strings"
	"time"

	"github.com/tesd/tesd/cmd/tesd/internal/release/git"
	"github.com/tesd/tesd/internal/text/hostname"
)

// TokenVariable is the environment variable with the token for the forge.
const TokenVariable = "TESD_FORGE_TOKEN"

// ErrUnavailable means that the remote is not on a known forge, or that there is no token for it.
var ErrUnavailable = errors.New("no forge can be used")

// An unavailableError is [ErrUnavailable] with the reason as its text.
type unavailableError string

func (e unavailableError) Error() string      { return string(e) }
func (unavailableError) Is(target error) bool { return target == ErrUnavailable }

// ErrNoForge is the kind of [ErrUnavailable] that no setting can resolve, because the remote is a folder or the like.
var ErrNoForge error = unavailableError("is not on a forge")

// Options describe a repository.
type Options struct {
	Remote     string // the URL of the remote, in any form that git accepts
	RemoteName string // for messages; empty for origin
	MayBeAlias bool   // nobody has stated that the host of Remote is also that of the forge's API
	Repository string // its web address, if known; it supplies the scheme and the port for a remote that uses SSH
	Kind       string // empty if the CI environment or the address tells
	NoReleases bool   // the caller needs only pull requests
	Getenv     func(string) string
	Logf       func(format string, args ...any) // is told of long waits

	Wait  time.Duration                              // how long all requests together may wait for rate limits
	Sleep func(context.Context, time.Duration) error // makes each pause; nil for the real clock
}

// Open returns the repository on the forge that hosts a remote. It sends no request. The error can be [ErrUnavailable].
func Open(o Options) (Forge, error) {
	remote, ok := parseRemote(o.Remote)
	if !ok {
		return nil, fmt.Errorf("the remote %q %w", cmp.Or(o.RemoteName, "origin"), ErrNoForge)
	}
	if o.MayBeAlias {
		return nil, aliasError(remote, strings.TrimSpace(o.Getenv(TokenVariable)) != "")
	}
	ci := currentCI(o.Getenv)
	if !remote.isOn(ci.server) {
		ci = ciSystem{} // its addresses and its token belong to another server
	}
	kind := cmp.Or(o.Kind, ci.kind, kindOfHost(remote.Hostname()))
	if kind == "" {
		return nil, unavailableError(fmt.Sprintf(`the kind of forge at %s is unknown; set "forge" in tesd.yaml to github, gitlab or gitea`, remote.Host))
	}
	if kind != ci.kind {
		ci = ciSystem{}
	}
	token := cmp.Or(strings.TrimSpace(o.Getenv(TokenVariable)), ci.token)
	if token == "" {
		return nil, unavailableError(fmt.Sprintf("there is no token for %s; set %s", remote.Host, TokenVariable))
	}
	server, project := remote.locate(kind, ci.server, o.Repository)
	root, err := url.Parse(strings.TrimSuffix(cmp.Or(ci.api, apiOf(kind, server)), "/"))
	if err != nil || !hostname.IsSecure(root) {
		return nil, fmt.Errorf("the token for %s is only sent over HTTPS, but the forge's address has no HTTPS.\n"+
			"To release without calling the forge, use --push, and set \"forge-releases: false\" in tesd.yaml", remote.Host)
	}
	a := &api{root: root, token: token, header: http.Header{"Authorization": {"Bearer " + token}}, logf: o.Logf, sleep: o.Sleep, patience: o.Wait}
	if a.sleep == nil {
		a.sleep = sleep
	}
	switch kind {
	case GitHub:
		return newGitHub(a, project), nil
	case GitLab:
		return newGitLab(a, project, token == o.Getenv("CI_JOB_TOKEN"), o.NoReleases), nil
	}
	return newGitea(a, project), nil
}

// aliasError refuses to call the host of an SSH remote. Without a token, nobody has asked for that
// call, so the error is only [ErrUnavailable].
func aliasError(r remote, hasToken bool) error {
	problem := fmt.Sprintf(`the host %s of the remote may be an SSH alias; set "repository" in tesd.yaml to the repository's web address, `+
		"which must have that host or its HostName", r.Hostname())
	if !hasToken {
		return unavailableError(problem)
	}
	return fmt.Errorf("tesd sends %s nowhere, because %s.\n"+
		"To release without a commit, give the remote its HTTPS address, or unset %[1]s and use --push", TokenVariable, problem)
}

// A ciSystem is what the environment of a job says about the server that runs it.
type ciSystem struct{ kind, server, api, token string }

func currentCI(getenv func(string) string) ciSystem {
	switch {
	case getenv("GITEA_ACTIONS") == "true": // it also sets GitHub's variables
		return ciSystem{Gitea, getenv("GITHUB_SERVER_URL"), "", cmp.Or(getenv("GITEA_TOKEN"), getenv("GITHUB_TOKEN"))}
	case getenv("GITHUB_ACTIONS") == "true":
		return ciSystem{GitHub, getenv("GITHUB_SERVER_URL"), getenv("GITHUB_API_URL"), cmp.Or(getenv("GITHUB_TOKEN"), getenv("GH_TOKEN"))}
	case getenv("GITLAB_CI") == "true":
		return ciSystem{GitLab, getenv("CI_SERVER_URL"), getenv("CI_API_V4_URL"), cmp.Or(getenv("GITLAB_TOKEN"), getenv("CI_JOB_TOKEN"))}
	}
	return ciSystem{}
}

// kindOfHost recognizes hosts that are named after their forge, such as github.com and gitlab.example.com.
func kindOfHost(host string) string {
	switch label, _, _ := strings.Cut(host, "."); {
	case label == GitHub, label == GitLab, label == Gitea:
		return label
	case strings.HasSuffix(host, ".ghe.com"):
		return GitHub
	case host == "codeberg.org":
		return Gitea
	}
	return ""
}

func apiOf(kind, server string) string {
	switch {
	case kind == GitLab:
		return server + "/api/v4"
	case kind == Gitea:
		return server + "/api/v1"
	case server == "https://github.com":
		return "https://api.github.com"
	case strings.HasSuffix(server, ".ghe.com"): // GitHub Enterprise Cloud with data residency
		return strings.Replace(server, "://", "://api.", 1)
	}
	return server + "/api/v3"
}

// A remote is the address of a repository, without credentials and without ".git".
type remote struct{ *url.URL }

// parseRemote normalizes the URL of a remote: git@example.com:acme/ui.git becomes
// ssh://example.com/acme/ui. It reports false for a local path, and for a project without an owner.
func parseRemote(text string) (remote, bool) {
	u := git.ParseRemote(text)
	if u == nil {
		return remote{}, false
	}
	project := strings.TrimSuffix(strings.Trim(u.Path, "/"), ".git")
	return remote{&url.URL{Scheme: u.Scheme, Host: strings.ToLower(u.Host), Path: "/" + project}}, strings.Contains(project, "/")
}

func (r remote) isHTTP() bool { return r.Scheme == "https" || r.Scheme == "http" }

// isOn reports whether a web address is on the server of the remote. The port of SSH says nothing about that of the web server.
func (r remote) isOn(address string) bool {
	u, err := url.Parse(address)
	if err != nil {
		return false
	}
	if r.isHTTP() {
		return strings.EqualFold(u.Host, r.Host)
	}
	return strings.EqualFold(u.Hostname(), r.Hostname())
}

// locate returns the web address of the forge, and the path of the project on it. The forge may be
// installed below a path. On Gitea, https://example.com/git/acme/ui gives https://example.com/git
// and acme/ui. On GitLab, the project is git/acme/ui, unless ciServer ends in /git.
func (r remote) locate(kind, ciServer, repository string) (server, project string) {
	web := r
	configured, ok := parseRemote(repository)
	sameProject := ok && r.isOn(repository) && strings.HasSuffix(configured.Path, r.Path)
	if sameProject && configured.isHTTP() && !r.isHTTP() {
		web = configured
	} else if !r.isHTTP() {
		web = remote{&url.URL{Scheme: "https", Host: r.Hostname(), Path: r.Path}}
	}
	server = web.Scheme + "://" + web.Host
	prefix := strings.TrimSuffix(web.Path, r.Path)
	if kind != GitLab { // only GitLab has nested groups
		prefix = strings.TrimSuffix(path.Dir(path.Dir(web.Path)), "/")
	}
	if u, err := url.Parse(strings.TrimSuffix(ciServer, "/")); err == nil && ciServer != "" {
		server, prefix = u.Scheme+"://"+u.Host, u.Path
	}
	return server + prefix, strings.TrimPrefix(strings.TrimPrefix(web.Path, prefix+"/"), "/")
}

// KindOf returns the kind of forge that the address of a repository shows, or "".
func KindOf(address string) string {
	if r, ok := parseRemote(address); ok {
		return kindOfHost(r.Hostname())
	}
	return ""
}
