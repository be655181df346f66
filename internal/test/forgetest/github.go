package forgetest

import (
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"testing"
	"unicode/utf8"
)

// GitHub starts a stand-in for GitHub Enterprise Server.
func GitHub(t testing.TB) *StandIn {
	const repo = "/api/v3/repos/acme/ui"
	mux := http.NewServeMux()
	s := newStandIn(t, "Authorization", "Bearer "+Token, mux)
	invalid := func(w http.ResponseWriter, code string) {
		reply(w, http.StatusUnprocessableEntity, object{"message": "Validation Failed", "errors": []object{{"code": code}}})
	}
	describe := func(number int) object {
		p := s.listed(number)
		o := object{
			"number": number, "title": p.Title, "html_url": fmt.Sprint(s.URL, "/acme/ui/pull/", number), "merged_at": nil, "merge_commit_sha": "a test merge",
			"head": object{"ref": p.Head, "repo": object{"id": p.sourceID()}}, "base": object{"ref": p.Base, "repo": object{"id": 1}},
		}
		if p.MergeCommit != "" {
			o["merged_at"], o["merge_commit_sha"] = "2026-01-02T12:00:00Z", p.MergeCommit
		}
		return o
	}
	mux.HandleFunc("GET "+repo, func(w http.ResponseWriter, _ *http.Request) { reply(w, http.StatusOK, object{"id": 1}) })
	mux.HandleFunc("GET "+repo+"/releases/tags/{tag}", s.getRelease)
	mux.HandleFunc("POST "+repo+"/releases", func(w http.ResponseWriter, r *http.Request) {
		switch f := fields(r); {
		case s.hasRelease(f["tag_name"]):
			invalid(w, "already_exists")
		case utf8.RuneCountInString(f["body"]) > 125_000:
			invalid(w, "custom")
		default:
			s.releases = append(s.releases, githubRelease(f))
			reply(w, http.StatusCreated, object{"id": len(s.releases)})
		}
	})
	mux.HandleFunc("GET "+repo+"/releases", func(w http.ResponseWriter, r *http.Request) {
		// Source: github.com/astral-sh/rye/pull/1475 and github.com/tcnksm/ghr/issues/163.
		if size, err := strconv.Atoi(r.FormValue("per_page")); s.quirks.ManyAssets && (err != nil || size > 10) {
			w.WriteHeader(http.StatusGatewayTimeout)
			return
		}
		all := []object{}
		for i, release := range slices.Backward(s.releases) {
			all = append(all, object{"id": i + 1, "tag_name": release.Tag, "name": release.Title, "body": release.Notes, "draft": release.Draft})
		}
		s.replyWithPage(w, r, all)
	})
	mux.HandleFunc("PATCH "+repo+"/releases/{id}", func(w http.ResponseWriter, r *http.Request) {
		id, _ := strconv.Atoi(r.PathValue("id"))
		f := fields(r)
		// Source: github.com/openclaw/openclaw/pull/139297. Creating such a draft succeeds.
		if f["make_latest"] == "true" && (f["draft"] == "true" || f["prerelease"] == "true") {
			reply(w, http.StatusUnprocessableEntity, object{"message": "Latest release cannot be draft or prerelease."})
			return
		}
		s.releases[id-1] = githubRelease(f)
		reply(w, http.StatusOK, object{"id": id})
	})
	mux.HandleFunc("GET "+repo+"/pulls", func(w http.ResponseWriter, r *http.Request) {
		s.listPulls(w, r, func(p Pull) bool {
			return "acme:"+p.Head == r.FormValue("head") && p.Base == r.FormValue("base") && p.Closed == (r.FormValue("state") == "closed")
		}, describe)
	})
	mux.HandleFunc("POST "+repo+"/pulls", func(w http.ResponseWriter, r *http.Request) {
		if s.quirks.UnseenBranch > 0 { // Source: github.com/mislav/hub/pull/1294 and issues/1518.
			s.quirks.UnseenBranch--
			reply(w, http.StatusUnprocessableEntity, object{"message": "Validation Failed", "errors": []object{{"field": "head", "code": "invalid"}}})
			return
		}
		if f := fields(r); utf8.RuneCountInString(f["body"]) > 65_536 {
			invalid(w, "custom")
		} else if number := s.open(Pull{Head: f["head"], Base: f["base"], Title: f["title"], Body: f["body"]}); number == 0 {
			invalid(w, "custom")
		} else {
			s.replyOpened(w, describe(number))
		}
	})
	mux.HandleFunc("PATCH "+repo+"/pulls/{number}", func(w http.ResponseWriter, r *http.Request) {
		f := fields(r)
		reply(w, http.StatusOK, describe(s.edit(r, f["title"], f["body"], f["state"] == "closed")))
	})
	// The stand-in has no repository, so the caller merges and names the commit.
	mux.HandleFunc("PUT "+repo+"/pulls/{number}/merge", func(w http.ResponseWriter, r *http.Request) {
		number := s.edit(r, "", "", true)
		s.pulls[number-1].MergeCommit = fields(r)["merge_commit_sha"]
		reply(w, http.StatusOK, describe(number))
	})
	return s
}

// githubRelease returns the release that the fields of a request describe.
func githubRelease(f map[string]string) Release {
	return Release{
		Tag: f["tag_name"], Title: f["name"], Notes: f["body"],
		Prerelease: f["prerelease"] == "true", Latest: f["make_latest"] != "false", Draft: f["draft"] == "true",
	}
}
