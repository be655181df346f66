package forgetest

import (
	"fmt"
	"net/http"
	"testing"
)

// GitLab starts a stand-in for GitLab.
func GitLab(t testing.TB) *StandIn {
	const project = "/api/v4/projects/acme%2Fui"
	mux := http.NewServeMux()
	s := newStandIn(t, "Private-Token", Token, mux)
	describe := func(number int) object {
		p := s.listed(number)
		return object{
			"id": 1000 + number, "iid": number, "web_url": fmt.Sprint(s.URL, "/acme/ui/-/merge_requests/", number),
			"source_project_id": p.sourceID(), "target_project_id": 1, "sha": "the head", "merge_commit_sha": nil, "squash_commit_sha": p.MergeCommit,
			// Only the title marks a draft. Source: GitLab's lib/gitlab/regex/merge_requests.rb.
			"title": p.Title, "state": gitlabState(p),
		}
	}
	// Source: the rule releases_disabled in GitLab's app/policies/project_policy.rb.
	handleReleases := func(pattern string, handle http.HandlerFunc) {
		mux.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) {
			if s.quirks.ReleasesOff {
				reply(w, http.StatusForbidden, object{"message": "403 Forbidden"})
				return
			}
			handle(w, r)
		})
	}
	handleReleases("GET "+project+"/releases", func(w http.ResponseWriter, _ *http.Request) { reply(w, http.StatusOK, []object{}) })
	handleReleases("GET "+project+"/releases/{tag}", s.getRelease)
	handleReleases("POST "+project+"/releases", func(w http.ResponseWriter, r *http.Request) {
		f := fields(r)
		if s.hasRelease(f["tag_name"]) {
			reply(w, http.StatusConflict, object{"message": "Release already exists"})
			return
		}
		s.releases = append(s.releases, Release{Tag: f["tag_name"], Title: f["name"], Notes: f["description"]})
		reply(w, http.StatusCreated, object{"tag_name": f["tag_name"]})
	})
	mux.HandleFunc("GET "+project+"/merge_requests", func(w http.ResponseWriter, r *http.Request) {
		s.listPulls(w, r, func(p Pull) bool {
			return p.Head == r.FormValue("source_branch") && p.Base == r.FormValue("target_branch") && gitlabState(p) == r.FormValue("state")
		}, describe)
	})
	mux.HandleFunc("POST "+project+"/merge_requests", func(w http.ResponseWriter, r *http.Request) {
		if s.quirks.UnseenBranch > 0 { // Source: github.com/renovatebot/renovate/issues/44498.
			s.quirks.UnseenBranch--
			reply(w, http.StatusBadRequest, object{"message": object{"source_branch": []string{"does not exist"}}})
			return
		}
		f := fields(r)
		if number := s.open(Pull{Head: f["source_branch"], Base: f["target_branch"], Title: f["title"], Body: f["description"]}); number == 0 {
			reply(w, http.StatusConflict, object{"message": []string{"Another open merge request already exists for this source branch"}})
		} else {
			s.replyOpened(w, describe(number))
		}
	})
	mux.HandleFunc("PUT "+project+"/merge_requests/{number}", func(w http.ResponseWriter, r *http.Request) {
		f := fields(r)
		reply(w, http.StatusOK, describe(s.edit(r, f["title"], f["description"], f["state_event"] == "close")))
	})
	return s
}

func gitlabState(p Pull) string {
	switch {
	case p.isMerging:
		return "locked"
	case p.MergeCommit != "":
		return "merged"
	case p.Closed:
		return "closed"
	}
	return "opened"
}
