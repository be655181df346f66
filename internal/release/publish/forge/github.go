package forge

import (
	"context"
	"net/http"
	"net/url"
	"strconv"
	"strings"
)

// GitHub's limits on texts. It counts characters, so they are safe as numbers of bytes.
const (
	githubMaxNotes       = 125_000
	githubMaxDescription = 65_536
)

type github struct {
	*api
	owner string
	repo  string // the path of the repository in the API
}

func newGitHub(a *api, project string) *github {
	a.header.Set("Accept", "application/vnd.github+json")
	a.header.Set("X-GitHub-Api-Version", "2022-11-28")
	owner, name, _ := strings.Cut(project, "/")
	return &github{a, owner, "/repos/" + url.PathEscape(owner) + "/" + url.PathEscape(name)}
}

func (g *github) Check(ctx context.Context) error {
	return g.call(ctx, http.MethodGet, g.repo, nil, &struct{}{})
}

func (g *github) HasRelease(ctx context.Context, tag string) (bool, error) {
	return g.exists(ctx, g.repo+"/releases/tags/"+url.PathEscape(tag))
}

func (g *github) CreateRelease(ctx context.Context, r Release) error {
	err := g.call(ctx, http.MethodPost, g.repo+"/releases", object{
		"tag_name": r.Tag, "name": cutTitle(r.Title), "body": cutText(r.Notes, githubMaxNotes),
		"prerelease": r.Prerelease, "make_latest": strconv.FormatBool(!r.Prerelease && !r.Backport),
	}, &struct{}{})
	if hasStatus(err, http.StatusUnprocessableEntity) && strings.Contains(err.Error(), "already_exists") {
		return nil
	}
	return err
}

// A githubPull is a pull request of GitHub or Gitea.
type githubPull struct {
	Number      int
	URL         string `json:"html_url"`
	MergedAt    string `json:"merged_at"`
	MergeCommit string `json:"merge_commit_sha"`
	Head, Base  struct {
		Ref, Label string
		Repo       struct{ ID int64 }
	}
}

func (p *githubPull) has(s State) bool {
	return p.Head.Repo.ID == p.Base.Repo.ID && (s == Merged) == (p.MergedAt != "")
}

func (p *githubPull) convert() *PullRequest {
	if p == nil {
		return nil
	}
	return &PullRequest{Number: p.Number, URL: p.URL, Commit: p.MergeCommit}
}

// githubState returns the state under which GitHub and Gitea list a pull request.
func githubState(s State) string {
	if s == Merged {
		return "closed"
	}
	return "open"
}

func (g *github) FindPullRequest(ctx context.Context, b Branches, s State) (*PullRequest, error) {
	query := url.Values{"state": {githubState(s)}, "head": {g.owner + ":" + b.Head}, "base": {b.Base}, "sort": {"created"}, "direction": {"desc"}, "per_page": {"100"}}
	found, err := find(ctx, g.api, g.repo+"/pulls", query, func(p *githubPull) bool { return p.Head.Ref == b.Head && p.has(s) })
	return found.convert(), err
}

func (g *github) CreatePullRequest(ctx context.Context, b Branches, title, body string) (*PullRequest, error) {
	var created githubPull
	err := g.call(ctx, http.MethodPost, g.repo+"/pulls", object{
		"head": b.Head, "base": b.Base, "title": cutTitle(title), "body": cutText(body, githubMaxDescription),
	}, &created)
	return created.convert(), err
}

func (g *github) UpdatePullRequest(ctx context.Context, number int, title, body string) error {
	return g.editPull(ctx, number, object{"title": cutTitle(title), "body": cutText(body, githubMaxDescription)})
}

func (g *github) ClosePullRequest(ctx context.Context, number int) error {
	return g.editPull(ctx, number, object{"state": "closed"})
}

func (g *github) editPull(ctx context.Context, number int, fields object) error {
	return g.call(ctx, http.MethodPatch, g.repo+"/pulls/"+strconv.Itoa(number), fields, &struct{}{})
}
