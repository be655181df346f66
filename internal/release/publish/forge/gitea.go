package forge

import (
	"context"
	"net/http"
	"net/url"
)

// giteaMaxNotes is the size of the column for notes in MySQL, the smallest among Gitea's databases.
const giteaMaxNotes = 65_535

// gitea has only the calls in which Gitea's API differs from GitHub's, on which it is modeled.
type gitea struct{ *github }

func newGitea(a *api, project string) gitea {
	g := gitea{newGitHub(a, project)}
	a.header = http.Header{"Authorization": {"token " + a.token}, "Accept": {"application/json"}}
	return g
}

func (g gitea) CreateRelease(ctx context.Context, r Release) error {
	err := g.call(ctx, http.MethodPost, g.repo+"/releases", object{
		"tag_name": r.Tag, "name": cutTitle(r.Title), "body": cutText(r.Notes, giteaMaxNotes), "prerelease": r.Prerelease,
	}, &struct{}{})
	if hasStatus(err, http.StatusConflict) {
		return nil
	}
	return err
}

// FindPullRequest reads all pull requests of the base branch, because Gitea cannot filter by the other one. Once that
// branch is deleted, only the label still has its name.
func (g gitea) FindPullRequest(ctx context.Context, b Branches, s State) (*PullRequest, error) {
	query := url.Values{"state": {githubState(s)}, "base_branch": {b.Base}, "limit": {"50"}}
	found, err := find(ctx, g.api, g.repo+"/pulls", query, func(p *githubPull) bool {
		return p.Head.Label == b.Head && p.Base.Ref == b.Base && p.has(s)
	})
	return found.convert(), err
}
