package forge

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"time"
)

// giteaMaxNotes is the size of the column for notes in MySQL, the smallest among Gitea's databases.
const giteaMaxNotes = 65_535

// giteaLastPause ends the wait for a new repository. Gitea counts it as empty, and so has no pull requests, until a
// background task has seen the first push.
const giteaLastPause = 8 * time.Second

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
	matches := func(p *githubPull) bool { return p.Head.Label == b.Head && p.Base.Ref == b.Base && p.has(s) }
	for pause := firstBackoff; ; pause *= 2 {
		found, err := find(ctx, g.api, g.repo+"/pulls", query, matches)
		if !hasStatus(err, http.StatusNotFound) {
			return found.convert(), err
		}
		if pause > giteaLastPause {
			return nil, fmt.Errorf("%w; turn on pull requests in the settings of the repository, or try again if its first push has just arrived", err)
		}
		g.logf("%s has no pull requests for this repository yet; waiting in case it is still processing the first push", g.root.Host)
		select {
		case <-time.After(pause):
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}
