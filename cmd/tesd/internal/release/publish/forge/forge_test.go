package forge_test

import (
	"context"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/tesd/tesd/cmd/tesd/internal/release/publish/forge"
	"github.com/tesd/tesd/internal/test/forgetest"
)

func open(t *testing.T, kind, server, token string) forge.Forge {
	t.Helper()
	return openWithPauses(t, kind, server, token, new([]time.Duration))
}

// openWithPauses returns a forge that may wait for five minutes. It only notes its pauses.
func openWithPauses(t *testing.T, kind, server, token string, pauses *[]time.Duration) forge.Forge {
	t.Helper()
	f, err := forge.Open(forge.Options{
		Remote: server + "/acme/ui.git", Kind: kind, Logf: t.Logf, Wait: 5 * time.Minute,
		Getenv: func(name string) string { return map[string]string{forge.TokenVariable: token}[name] },
		Sleep: func(_ context.Context, d time.Duration) error {
			*pauses = append(*pauses, d)
			return nil
		},
	})
	if err != nil {
		t.Fatal(err)
	}
	return f
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// checkReleasesAndPullRequests makes every kind of request, and checks the result in the stand-in.
func checkReleasesAndPullRequests(t *testing.T, kind string, s *forgetest.StandIn) {
	ctx, f := t.Context(), open(t, kind, s.URL, forgetest.Token)
	must(t, f.Check(ctx))

	long := "```\n" + strings.Repeat("ü is two bytes\n", 100_000)
	release := forge.Release{Tag: "@acme/ui@1.0.1", Title: "ui", Notes: long, Backport: true}
	for _, want := range []bool{false, true} {
		if has, err := f.HasRelease(ctx, release.Tag); has != want || err != nil {
			t.Fatalf("HasRelease() = %v, %v", has, err)
		}
		must(t, f.CreateRelease(ctx, release))
	}
	if all := s.Releases(); len(all) != 1 || all[0].Latest || !utf8.ValidString(all[0].Notes) ||
		!strings.HasSuffix(all[0].Notes, "bytes\n```\n\n… The rest is in the changelog.") {
		t.Fatalf("the releases are %.200v", all)
	}

	if drafter, ok := f.(forge.Drafter); ok {
		useDrafts(t, f, drafter)
	}

	b := forge.Branches{Head: "tesd/release/main", Base: "main"}
	const none = 0
	wantPull := func(state forge.State, want int) *forge.PullRequest {
		t.Helper()
		got, err := f.FindPullRequest(ctx, b, state)
		if must(t, err); got == nil && want != none || got != nil && got.Number != want {
			t.Fatalf("FindPullRequest(%d) = %v, want number %d", state, got, want)
		}
		return got
	}
	wantPull(forge.Opened, none)
	first, err := f.CreatePullRequest(ctx, b, "one", long)
	must(t, err)
	must(t, f.UpdatePullRequest(ctx, first, "two", "notes"))
	if p := s.Pulls()[0]; p.Title != "two" || p.Body != "notes" {
		t.Errorf("the pull request is %v", p)
	}
	wantPull(forge.Opened, 1)
	wantPull(forge.Merged, none)
	s.MarkMerged(1, "4e8f8e5")

	// Later pull requests move the merged one to another page.
	second, err := f.CreatePullRequest(ctx, b, "three", "")
	must(t, err)
	must(t, f.ClosePullRequest(ctx, second.Number))
	for range 3 {
		s.AddPull(forgetest.Pull{Head: b.Head, Base: b.Base, FromFork: true})
		s.AddPull(forgetest.Pull{Head: b.Head, Base: b.Base, FromFork: true, Closed: true, MergeCommit: "of a stranger"})
	}
	wantPull(forge.Opened, none)
	if merged := wantPull(forge.Merged, 1); merged.Commit != "4e8f8e5" {
		t.Errorf("the merge commit is %q", merged.Commit)
	}
}

// useDrafts creates a draft, moves it to a later page of the list, and publishes it.
func useDrafts(t *testing.T, f forge.Forge, drafter forge.Drafter) {
	ctx := t.Context()
	for _, r := range []forge.Release{{Tag: "v2", Notes: "early", Draft: true}, {Tag: "v3"}, {Tag: "v4"}} {
		must(t, f.CreateRelease(ctx, r))
	}
	drafts, err := drafter.Drafts(ctx)
	if must(t, err); len(drafts) != 1 || drafts["v2"].Notes != "early" {
		t.Fatalf("the drafts are %v", drafts)
	}
	for _, want := range []bool{false, true} {
		if has, err := f.HasRelease(ctx, "v2"); has != want || err != nil {
			t.Fatalf("HasRelease() = %v, %v", has, err)
		}
		must(t, drafter.UpdateDraft(ctx, drafts["v2"].ID, forge.Release{Tag: "v2"}))
	}
}

// TestGitHub checks that tesd can create and find releases, drafts and pull requests on a fake GitHub. Creating a release twice is
// harmless, long notes are cut, and pull requests from forks are ignored.
func TestGitHub(t *testing.T) { checkReleasesAndPullRequests(t, forge.GitHub, forgetest.GitHub(t)) }

// TestGitLab checks that tesd can create and find releases and merge requests on a fake GitLab. Creating a release twice is
// harmless, long notes are cut, and merge requests from forks are ignored.
func TestGitLab(t *testing.T) { checkReleasesAndPullRequests(t, forge.GitLab, forgetest.GitLab(t)) }

// TestNotesRunNoQuickActionsOnGitLab checks that a line such as /merge in a description is indented, so that GitLab
// does not run it as a command.
func TestNotesRunNoQuickActionsOnGitLab(t *testing.T) {
	s := forgetest.GitLab(t)
	_, err := open(t, forge.GitLab, s.URL, forgetest.Token).CreatePullRequest(t.Context(), forge.Branches{Head: "a", Base: "b"}, "title", "A note.\n\n/merge\n\r/close\n")
	if must(t, err); s.Pulls()[0].Body != "A note.\n\n /merge\n /close\n" {
		t.Errorf("the description is %q", s.Pulls()[0].Body)
	}
}

// TestFailuresOfTheServer checks which failures of a forge are retried, and after which pauses. The forge gives the
// case's response the given number of times, and then works. A draft is not retried if the failed request may have
// created it.
//
// The pauses for a rate limit may add up to --wait, which is five minutes here. Each is as long as the forge asks, but at least
// 1s, 2s, 4s and so on. If the forge names no time, they start at a minute and double. A server error gets three retries.
func TestFailuresOfTheServer(t *testing.T) {
	elsewhere := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { t.Error("a redirect was followed") }))
	defer elsewhere.Close()
	for name, c := range map[string]struct {
		status int
		header http.Header
		body   string
		times  int
		want   string // in the error; empty for success
		pauses string
		draft  bool
	}{
		"short rate limit":        {status: 429, header: http.Header{"Retry-After": {"20"}}, times: 6, pauses: "20s 20s 20s 20s 20s 32s"},
		"endless rate limit":      {status: 429, header: http.Header{"Retry-After": {"100"}}, times: 9, want: "would exceed --wait", pauses: "1m40s 1m40s 1m40s"},
		"long rate limit":         {status: 403, header: http.Header{"Retry-After": {"3600"}}, times: 1, want: "a pause of 1h0m0s would exceed --wait"},
		"rate limit until a date": {status: 429, header: http.Header{"Retry-After": {"Sun, 06 Nov 1994 08:49:37 GMT"}}, times: 1, pauses: "1s"},
		"rate limit has ended":    {status: 403, header: http.Header{"X-Ratelimit-Remaining": {"0"}, "X-Ratelimit-Reset": {"1"}}, times: 2, pauses: "1s 2s"},
		"secondary rate limit":    {status: 403, body: `{"message": "a secondary rate limit"}`, times: 2, pauses: "1m0s 2m0s"},
		"bare rate limit":         {status: 429, times: 1, pauses: "1m0s", draft: true},
		"broken server":           {status: 502, times: 9, want: "502", pauses: "500ms 1s 2s"},
		"draft may exist":         {status: 502, times: 1, want: "502", draft: true},
		"no permission":           {status: 403, body: `{"message": "not accessible"}`, times: 1, want: "not accessible"},
		"echoed token":            {status: 401, body: `{"message": "bad ` + forgetest.Token + `"}`, times: 1, want: `"bad ***"}; the token is not valid`},
		"login page":              {status: 200, header: http.Header{"Content-Type": {"text/html"}}, body: "<html>", times: 1, want: "the response (text/html) is not"},
		"redirect":                {status: 307, header: http.Header{"Location": {elsewhere.URL}}, times: 1, want: "never sent across a redirect"},
	} {
		t.Run(name, func(t *testing.T) {
			s := forgetest.GitHub(t)
			s.Intercept(func(w http.ResponseWriter, _ *http.Request) bool {
				if c.times--; c.times < 0 {
					return false
				}
				maps.Copy(w.Header(), c.header)
				w.WriteHeader(c.status)
				io.WriteString(w, c.body)
				return true
			})
			var pauses []time.Duration
			err := openWithPauses(t, forge.GitHub, s.URL, forgetest.Token, &pauses).CreateRelease(t.Context(), forge.Release{Tag: "v1", Draft: c.draft})
			if fmt.Sprint(pauses) != "["+c.pauses+"]" {
				t.Errorf("the pauses are %v, want %s", pauses, c.pauses)
			}
			if (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
				t.Errorf("got %v, want %q", err, c.want)
			}
		})
	}
}

// TestGiteaIsGivenTimeAfterTheFirstPush checks that a 404 for the list of pull requests is retried, since Gitea gives
// one just after the first push.
func TestGiteaIsGivenTimeAfterTheFirstPush(t *testing.T) {
	var requests atomic.Int32
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if requests.Add(1) == 1 {
			http.NotFound(w, r)
			return
		}
		io.WriteString(w, "[]")
	}))
	defer server.Close()
	found, err := open(t, forge.Gitea, server.URL, forgetest.Token).FindPullRequest(t.Context(), forge.Branches{Head: "next", Base: "main"}, forge.Merged)
	if found != nil || err != nil {
		t.Errorf("FindPullRequest() = %v, %v", found, err)
	}
}

// TestDraftsAmongManyReleases checks that the search for drafts stops after ten pages of 100 releases, because GitHub
// refuses the eleventh.
func TestDraftsAmongManyReleases(t *testing.T) {
	s := forgetest.GitHub(t)
	s.Intercept(func(w http.ResponseWriter, r *http.Request) bool {
		if r.FormValue("page") == "11" {
			http.Error(w, `{"message": "Only the first 1000 results are available."}`, http.StatusUnprocessableEntity)
			return true
		}
		w.Header().Set("Link", `<next>; rel="next"`)
		fmt.Fprintf(w, `[%s{"tag_name": "v%s", "draft": true}]`, strings.Repeat("{},", 99), r.FormValue("page"))
		return true
	})
	drafts, err := open(t, forge.GitHub, s.URL, forgetest.Token).(forge.Drafter).Drafts(t.Context())
	if err != nil || len(drafts) != 10 {
		t.Errorf("Drafts() = %v, %v; want one draft from each of ten pages", drafts, err)
	}
}

// TestGiteaWithoutActivities checks that drafts count as kept if the token may not read the activities, but not if Gitea fails
// to list them.
func TestGiteaWithoutActivities(t *testing.T) {
	for status, wantErr := range map[int]bool{http.StatusForbidden: false, http.StatusBadGateway: true} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if strings.Contains(r.URL.Path, "/activities/") {
				w.WriteHeader(status)
			} else {
				http.NotFound(w, r)
			}
		}))
		t.Cleanup(server.Close)
		keeper := open(t, "gitea", server.URL, forgetest.Token).(forge.DraftKeeper)
		if err := keeper.KeepDrafts(t.Context(), []string{"v1.0.0"}); (err != nil) != wantErr {
			t.Errorf("with the status %d, KeepDrafts() = %v; want an error: %v", status, err, wantErr)
		}
	}
}
