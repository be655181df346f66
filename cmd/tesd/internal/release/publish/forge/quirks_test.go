package forge_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/tesd/tesd/cmd/tesd/internal/release/publish/forge"
	"github.com/tesd/tesd/internal/test/forgetest"
)

// TestDraftBehindManyAssets checks that a draft is found and filled although long pages of releases
// time out, even if it is far down the list.
func TestDraftBehindManyAssets(t *testing.T) {
	s := forgetest.GitHub(t)
	s.SetQuirks(forgetest.Quirks{ManyAssets: true})
	for i := range 60 {
		s.AddRelease(forgetest.Release{Tag: fmt.Sprint("v", i), Draft: i == 0})
	}
	drafter := open(t, forge.GitHub, s.URL, forgetest.Token).(forge.Drafter)

	drafts, err := drafter.Drafts(t.Context())
	if err != nil || len(drafts) != 1 {
		t.Fatalf("Drafts() = %v, %v; want v0", drafts, err)
	}
	must(t, drafter.UpdateDraft(t.Context(), drafts["v0"].ID, forge.Release{Tag: "v0", Notes: "news", Draft: true}))
}

// TestUnseenBranch checks that a forge gets one minute to see the branch of a new pull request.
func TestUnseenBranch(t *testing.T) {
	for kind, s := range map[string]*forgetest.StandIn{forge.GitHub: forgetest.GitHub(t), forge.GitLab: forgetest.GitLab(t)} {
		t.Run(kind, func(t *testing.T) {
			s.SetQuirks(forgetest.Quirks{UnseenBranch: 10})
			var pauses []time.Duration
			f := openWithPauses(t, kind, s.URL, forgetest.Token, &pauses)
			b := forge.Branches{Head: "next", Base: "main"}

			_, err := f.CreatePullRequest(t.Context(), b, "Release", "")
			if err == nil || forge.Remedy(err) != "run the command again" {
				t.Errorf("got %v with the advice %q; want the advice to rerun", err, forge.Remedy(err))
			}
			if want := "[500ms 1s 2s 4s 8s 16s 28.5s]"; fmt.Sprint(pauses) != want {
				t.Errorf("the pauses are %v, want %s", pauses, want)
			}

			_, err = f.CreatePullRequest(t.Context(), b, "Release", "") // two refusals are left
			must(t, err)
		})
	}
}

// TestMergeRequestStaysADraft checks that an update keeps the prefix with which a person holds a
// merge request.
func TestMergeRequestStaysADraft(t *testing.T) {
	for title, want := range map[string]string{
		"Draft: old": "Draft: new", "[DRAFT] old": "[DRAFT] new", "(draft) old": "(draft) new", "old draft: x": "new",
	} {
		s := forgetest.GitLab(t)
		s.AddPull(forgetest.Pull{Head: "next", Base: "main", Title: title})
		f := open(t, forge.GitLab, s.URL, forgetest.Token)

		found, err := f.FindPullRequest(t.Context(), forge.Branches{Head: "next", Base: "main"}, forge.Opened)
		must(t, err)
		must(t, f.UpdatePullRequest(t.Context(), found, "new", ""))

		if got := s.Pulls()[0].Title; got != want {
			t.Errorf("%q has become %q, want %q", title, got, want)
		}
	}
}

// TestPullRequestStaysADraftOnGitea checks that an update keeps the prefixes of Gitea's setting
// WORK_IN_PROGRESS_PREFIXES.
func TestPullRequestStaysADraftOnGitea(t *testing.T) {
	titles := make(chan string, 1)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var edit struct{ Title string }
		if err := json.NewDecoder(r.Body).Decode(&edit); err != nil {
			t.Error(err)
		}
		titles <- edit.Title
		fmt.Fprint(w, "{}")
	}))
	defer server.Close()
	f := open(t, forge.Gitea, server.URL, forgetest.Token)

	for title, want := range map[string]string{"WIP: old": "WIP: new", "[wip] old": "[wip] new", "wipe": "new"} {
		must(t, f.UpdatePullRequest(t.Context(), &forge.PullRequest{Number: 1, Title: title}, "new", ""))
		if got := <-titles; got != want {
			t.Errorf("%q has become %q, want %q", title, got, want)
		}
	}
}
