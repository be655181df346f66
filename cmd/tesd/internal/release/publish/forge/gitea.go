package forge

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"time"
)

// giteaMaxNotes is the size of the column for notes in MySQL, the smallest among Gitea's databases.
const giteaMaxNotes = 65_535

// giteaLastPause ends a wait for the background task in which Gitea processes a push. Until that task has seen the first
// push, Gitea counts a repository as empty, and so has no pull requests.
const giteaLastPause = 8 * time.Second

// giteaTaskEnd is the time that the task gets to finish, after it has shown a sign of its work.
const giteaTaskEnd = time.Second

// gitea has only the calls in which Gitea's API differs from GitHub's, on which it is modeled.
type gitea struct{ *github }

func newGitea(a *api, project string) gitea {
	g := gitea{newGitHub(a, project)}
	a.header = http.Header{"Authorization": {"token " + a.token}, "Accept": {"application/json"}}
	return g
}

func giteaFields(r Release) object {
	return object{
		"tag_name": r.Tag, "name": cutTitle(r.Title), "body": cutText(r.Notes, giteaMaxNotes), "draft": r.Draft,
		"prerelease": r.Prerelease,
	}
}

func (g gitea) Drafts(ctx context.Context) (map[string]Draft, error) {
	return g.listDrafts(ctx, url.Values{"draft": {"true"}, "limit": {"50"}}, "limit")
}

// KeepDrafts waits until Gitea has processed the push, because Gitea then publishes each draft of a new tag. A new tag
// cannot have had any other release, so those that it has afterwards become drafts again.
func (g gitea) KeepDrafts(ctx context.Context, tags []string) error {
	if len(tags) == 0 {
		return nil
	}
	waitErr := g.awaitTag(ctx, tags[len(tags)-1]) // even after an error, hide what is public by now
	if err := g.sleep(ctx, giteaTaskEnd); err != nil {
		return err
	}
	for _, tag := range tags {
		published, err := g.publishedRelease(ctx, tag)
		if published != nil {
			err = g.editRelease(ctx, published.ID, object{"draft": true})
		}
		if err != nil {
			return err
		}
	}
	return waitErr
}

// awaitTag waits until the latest activities of the repository mention a tag. They are the only sign in the API that Gitea
// processes a push. Not every token may read them, and other activities can crowd the tag out. The full wait, which is many
// times what the task needs, must then do, because no rerun would learn more. Any other failure is an error if it lasts.
func (g gitea) awaitTag(ctx context.Context, tag string) (err error) {
	type activity struct {
		Ref string `json:"ref_name"`
	}
	for pause := firstBackoff; pause <= giteaLastPause; pause *= 2 {
		var activities []activity
		err = g.call(ctx, http.MethodGet, g.repo+"/activities/feeds?limit=50", nil, &activities)
		if slices.Contains(activities, activity{"refs/tags/" + tag}) {
			return nil
		}
		if err := g.sleep(ctx, pause); err != nil {
			return err
		}
	}
	if hasStatus(err, http.StatusUnauthorized) || hasStatus(err, http.StatusForbidden) || hasStatus(err, http.StatusNotFound) {
		return nil
	}
	return err
}

func (g gitea) UpdateDraft(ctx context.Context, id int64, r Release) error {
	return g.editRelease(ctx, id, giteaFields(r))
}

func (g gitea) CreateRelease(ctx context.Context, r Release) error {
	err := g.call(ctx, http.MethodPost, g.repo+"/releases", giteaFields(r), &struct{}{})
	if hasStatus(err, http.StatusConflict) {
		return nil
	}
	return err
}

// FindPullRequest reads all pull requests of the base branch, because Gitea cannot filter by the other one. Once that
// branch is deleted, only the label still has its name.
func (g gitea) FindPullRequest(ctx context.Context, b Branches, s State) (*PullRequest, error) {
	if s == Merging {
		return nil, nil
	}
	query := url.Values{"state": {githubState(s)}, "base_branch": {b.Base}, "limit": {"50"}}
	matches := func(p *githubPull) bool { return p.Head.Label == b.Head && p.Base.Ref == b.Base && p.has(s) }
	for pause := firstBackoff; ; pause *= 2 {
		found, err := find(ctx, g.api, g.repo+"/pulls", query, maxPullPages, matches)
		if !hasStatus(err, http.StatusNotFound) {
			return found.convert(), err
		}
		if pause > giteaLastPause {
			return nil, fmt.Errorf("%w; turn on pull requests in the settings of the repository, or try again if its first push has just arrived", err)
		}
		g.logf("%s has no pull requests for this repository yet; waiting in case it is still processing the first push", g.root.Host)
		if err := g.sleep(ctx, pause); err != nil {
			return nil, err
		}
	}
}

// UpdatePullRequest keeps a prefix such as "WIP: ", which is how Gitea marks a draft by default.
func (g gitea) UpdatePullRequest(ctx context.Context, p *PullRequest, title, body string) error {
	return g.github.UpdatePullRequest(ctx, p, keepPrefix(`wip:|\[wip\]`, p.Title, title), body)
}
