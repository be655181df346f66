package forge_test

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/tesd/tesd/cmd/tesd/internal/release/publish/forge"
	"github.com/tesd/tesd/internal/test/forgetest"
)

// TestFollowingAdviceOnJobToken checks that a GitLab job whose own token cannot list merge requests is told to set
// TESD_FORGE_TOKEN, and that this token then takes precedence.
func TestFollowingAdviceOnJobToken(t *testing.T) {
	server := forgetest.GitLab(t).URL
	environ := map[string]string{"GITLAB_CI": "true", "CI_SERVER_URL": server, "CI_API_V4_URL": server + "/api/v4", "CI_JOB_TOKEN": "job"}
	findPullRequest := func() error {
		f, err := forge.Open(forge.Options{Remote: server + "/acme/ui.git", Logf: t.Logf, Getenv: func(name string) string { return environ[name] }})
		must(t, err)
		_, err = f.FindPullRequest(t.Context(), forge.Branches{Head: "next", Base: "main"}, forge.Opened)
		return err
	}
	if err := findPullRequest(); err == nil || !strings.Contains(err.Error(), "set TESD_FORGE_TOKEN to a token") {
		t.Fatalf("got %v, want advice on the token", err)
	}
	environ["TESD_FORGE_TOKEN"] = forgetest.Token
	must(t, findPullRequest())
}

// TestFollowingAdviceOnMovedRepository checks that a redirect gives the advice to update the remote, and that the new
// address then works.
func TestFollowingAdviceOnMovedRepository(t *testing.T) {
	moved := forgetest.GitHub(t).URL
	former := httptest.NewServer(http.RedirectHandler(moved, http.StatusMovedPermanently))
	defer former.Close()
	findPullRequest := func(server string) error {
		_, err := open(t, "github", server, forgetest.Token).FindPullRequest(t.Context(), forge.Branches{Head: "next", Base: "main"}, forge.Opened)
		return err
	}
	if err := findPullRequest(former.URL); err == nil || !strings.Contains(err.Error(), "update the remote") {
		t.Fatalf("got %v, want advice on the remote", err)
	}
	must(t, findPullRequest(moved))
}

// TestRemedy checks that a failed write gets the advice to rerun only if a rerun can succeed.
func TestRemedy(t *testing.T) {
	for _, c := range []struct {
		name, body, want string
		status           int
	}{
		{name: "public repository", status: 403, want: "set TESD_FORGE_TOKEN to a token that may do that"},
		{name: "private repository", status: 404, want: "set TESD_FORGE_TOKEN to a token that may do that"},
		{name: "broken rule", status: 422, want: "correct what the forge objects to"},
		{name: "rate limit", status: 403, body: `{"message": "You have exceeded a secondary rate limit"}`, want: "run the command again"},
		{name: "concurrent job", status: 409, want: "run the command again"},
	} {
		t.Run(c.name, func(t *testing.T) {
			server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { http.Error(w, c.body, c.status) }))
			defer server.Close()
			_, err := open(t, "github", server.URL, forgetest.Token).CreatePullRequest(t.Context(), forge.Branches{Head: "next", Base: "main"}, "Release", "")
			if got := forge.Remedy(err); got != c.want {
				t.Errorf("Remedy(%v) = %q, want %q", err, got, c.want)
			}
		})
	}
}
