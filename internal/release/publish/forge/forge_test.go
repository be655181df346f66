package forge_test

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"unicode/utf8"

	"github.com/tesd/tesd/internal/release/publish/forge"
	"github.com/tesd/tesd/internal/test/forgetest"
)

func open(t *testing.T, kind, server, token string) forge.Forge {
	t.Helper()
	f, err := forge.Open(forge.Options{Remote: server + "/acme/ui.git", Kind: kind, Logf: t.Logf, Getenv: func(name string) string {
		return map[string]string{forge.TokenVariable: token}[name]
	}})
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

// useEverything makes every kind of request, and checks the result in the stand-in.
func useEverything(t *testing.T, kind string, s *forgetest.StandIn) {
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

	b := forge.Branches{Head: "tesd/release/main", Base: "main"}
	find := func(state forge.State, want int) *forge.PullRequest {
		t.Helper()
		got, err := f.FindPullRequest(ctx, b, state)
		if must(t, err); got == nil && want != 0 || got != nil && got.Number != want {
			t.Fatalf("FindPullRequest(%d) = %v, want number %d", state, got, want)
		}
		return got
	}
	find(forge.Opened, 0)
	first, err := f.CreatePullRequest(ctx, b, "one", long)
	must(t, err)
	must(t, f.UpdatePullRequest(ctx, first.Number, "two", "notes"))
	if p := s.Pulls()[0]; p.Title != "two" || p.Body != "notes" {
		t.Errorf("the pull request is %v", p)
	}
	find(forge.Opened, 1)
	find(forge.Merged, 0)
	s.MarkMerged(1, "4e8f8e5")

	// Later pull requests move the merged one to another page.
	second, err := f.CreatePullRequest(ctx, b, "three", "")
	must(t, err)
	must(t, f.ClosePullRequest(ctx, second.Number))
	for range 3 {
		s.AddPull(forgetest.Pull{Head: b.Head, Base: b.Base, FromFork: true})
		s.AddPull(forgetest.Pull{Head: b.Head, Base: b.Base, FromFork: true, Closed: true, MergeCommit: "of a stranger"})
	}
	find(forge.Opened, 0)
	if merged := find(forge.Merged, 1); merged.Commit != "4e8f8e5" {
		t.Errorf("the merge commit is %q", merged.Commit)
	}
}

func TestGitHub(t *testing.T) { useEverything(t, forge.GitHub, forgetest.GitHub(t)) }

func TestGitLab(t *testing.T) { useEverything(t, forge.GitLab, forgetest.GitLab(t)) }

func TestNotesRunNoQuickActionsOnGitLab(t *testing.T) {
	s := forgetest.GitLab(t)
	_, err := open(t, forge.GitLab, s.URL, forgetest.Token).CreatePullRequest(t.Context(), forge.Branches{Head: "a", Base: "b"}, "title", "A note.\n\n/merge\n\r/close\n")
	if must(t, err); s.Pulls()[0].Body != "A note.\n\n /merge\n /close\n" {
		t.Errorf("the description is %q", s.Pulls()[0].Body)
	}
}

func TestFailuresOfTheServer(t *testing.T) {
	elsewhere := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { t.Error("a redirect was followed") }))
	defer elsewhere.Close()
	for name, c := range map[string]struct {
		status int
		header http.Header
		body   string
		times  int
		want   string // in the error; empty for success
	}{
		"short rate limit":     {429, http.Header{"Retry-After": {"0"}}, "", 3, ""},
		"endless rate limit":   {429, http.Header{"Retry-After": {"0"}}, "", 9, "429 Too Many Requests"},
		"long rate limit":      {403, http.Header{"Retry-After": {"3600"}}, `{"message": "secondary rate limit"}`, 1, "secondary rate limit"},
		"rate limit has ended": {403, http.Header{"X-Ratelimit-Remaining": {"0"}, "X-Ratelimit-Reset": {"1"}}, "", 1, ""},
		"no permission":        {403, nil, `{"message": "not accessible"}`, 1, "not accessible"},
		"echoed token":         {401, nil, `{"message": "bad ` + forgetest.Token + `"}`, 1, `"bad ***"}; the token is not valid`},
		"login page":           {200, http.Header{"Content-Type": {"text/html"}}, "<html>", 1, "the response (text/html) is not"},
		"redirect":             {307, http.Header{"Location": {elsewhere.URL}}, "", 1, "never sent across a redirect"},
	} {
		t.Run(name, func(t *testing.T) {
			s := forgetest.GitHub(t)
			s.Intercept(func(w http.ResponseWriter, _ *http.Request) bool {
				if c.times--; c.times < 0 {
					return false
				}
				for name, values := range c.header {
					w.Header()[name] = values
				}
				w.WriteHeader(c.status)
				io.WriteString(w, c.body)
				return true
			})
			err := open(t, forge.GitHub, s.URL, forgetest.Token).CreateRelease(t.Context(), forge.Release{Tag: "v1"})
			if (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
				t.Errorf("got %v, want %q", err, c.want)
			}
		})
	}
}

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
