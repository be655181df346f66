package main

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/coreos/go-oidc/v3/oidc/oidctest"
	"github.com/tesd/tesd/cmd/tesd/internal/cli"
	"github.com/tesd/tesd/internal/test/testenv"
)

// newGitHub starts a server that signs tokens for a job of GitHub Actions, and serves the files by their paths. The job
// has the variables that it returns.
func newGitHub(t *testing.T, files map[string][]byte) (url string, job []string) {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	issuer := &oidctest.Server{PublicKeys: []oidctest.PublicKey{{PublicKey: key.Public(), KeyID: "k", Algorithm: "ES256"}}}
	var asked atomic.Int64
	github := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if file, ok := files[r.URL.Path]; ok {
			w.Write(file)
			return
		}
		if r.URL.Path != "/token" {
			issuer.ServeHTTP(w, r)
			return
		}
		if r.Header.Get("Authorization") != "Bearer secret-of-the-job" || r.FormValue("api-version") != "2.0" {
			w.WriteHeader(http.StatusForbidden)
			return
		}
		if asked.Add(1) == 1 { // it can fail for a moment
			w.WriteHeader(http.StatusBadGateway)
			return
		}
		claims := fmt.Sprintf(`{"iss":"http://%s","sub":"repo:harbor/ui:ref:refs/heads/main","aud":%q,"repository":"harbor/ui","exp":%d}`,
			r.Host, r.FormValue("audience"), time.Now().Add(5*time.Minute).Unix())
		json.NewEncoder(w).Encode(map[string]string{"value": oidctest.SignIDToken(key, "k", "ES256", claims)})
	}))
	t.Cleanup(github.Close)
	issuer.SetIssuer(github.URL)
	return github.URL, []string{"ACTIONS_ID_TOKEN_REQUEST_URL=" + github.URL + "/token?api-version=2.0", "ACTIONS_ID_TOKEN_REQUEST_TOKEN=secret-of-the-job"}
}

// TestTrust checks that a job of GitHub Actions can release with its OIDC token alone, and only within the rights of
// the trust. A fake GitHub signs tokens for the branch main of harbor/ui. The job asks for them with "secret-of-the-job".
func TestTrust(t *testing.T) {
	t.Parallel()
	testenv.Need(t, "true")
	github, job := newGitHub(t, nil)
	dev := start(t, nil, "dev", "--port-base", "0")
	urls := strings.Fields(dev.out.await(t, `three nodes is ready:\n(.*)\n`)[1])
	env := []string{"TESD_ENDPOINTS=" + strings.Join(urls, ",")}

	// Lock the cluster, and trust the repositories of harbor.
	admin := append(env, "TESD_TOKEN="+strings.TrimSpace(tesd(t, env, "token", "create", "root", "--allow", "admin")))
	tesd(t, admin, "token", "revoke", "anonymous")
	got := tesd(t, admin, "trust", "add", "github", "--issuer", github, "--claim", "repository=harbor/*", "--allow", "read", "--allow", "bump:@harbor/*")
	for _, want := range []string{"\ngithub  http", " tesd      repository=harbor/*  read bump:@harbor/*  all ", " by root\n"} {
		if !strings.Contains(got, want) {
			t.Errorf("the trusts have no %q:\n%s", want, got)
		}
	}

	// The job releases through each node, and the history names it.
	job = slices.Clip(append(env, job...))
	for _, url := range urls {
		tesd(t, job, "release", "patch", "@harbor/ui", "--identity", "github", "--endpoints", url, "--", "true")
	}
	if got := tesd(t, admin, "history", "--last", "1", "-o", "json"); !strings.Contains(got, `"actor": "github:repo:harbor/ui:ref:refs/heads/main"`) {
		t.Errorf("the history does not name the job:\n%s", got)
	}

	// Each mistake has its exit code and message. The cases run in order, and the last two remove the trust and try
	// again.
	for _, c := range []struct {
		env  []string
		code int
		args string
		want string
	}{
		{job, cli.ExitNotAllowed, "bump patch component:berth-planner --identity github", `"github" may not bump "component:berth-planner"`},
		{job, cli.ExitNotAllowed, "list --identity github:other", `the claim "aud" of the token is "other", which the trust "github" does not accept`},
		{env, cli.ExitUsage, "list --identity github", `permissions have "id-token: write"`},
		{job, cli.ExitUsage, "list --identity gitlab", "which can be TESD_TOKEN"},
		{job, cli.ExitUsage, "list --identity github --token-file x", "mutually exclusive"},
		{append(job, "ACTIONS_ID_TOKEN_REQUEST_TOKEN=wrong"), cli.ExitUnavailable, "list --identity github", "tesd: getting a token: GitHub responded with 403 Forbidden\n"},
		{append(job, "ACTIONS_ID_TOKEN_REQUEST_URL=http://github.example"), cli.ExitUsage, "list --identity github", "must begin with https://"},
		{admin, cli.ExitUsage, "trust add x --issuer https://issuer.example --allow read", "--claim is missing"},
		{admin, cli.ExitFailed, "trust add x --issuer issuer.example --claim a=b --allow read", "issuer: must be a URL such as https://gitlab.example"},
		{admin, cli.ExitNotFound, "trust remove x", `there is no trust "x"`},
		{admin, cli.ExitDone, "trust remove github", ""},
		{job, cli.ExitNotAllowed, "list --identity github", "the cluster does not trust the issuer of the token"},
	} {
		var told strings.Builder
		if code := run(t.Context(), strings.Fields(c.args), c.env, strings.NewReader(""), &told, &told); code != c.code || !strings.Contains(told.String(), c.want) {
			t.Errorf("tesd %s exited with %d, not %d and %q:\n%s", c.args, code, c.code, c.want, &told)
		}
		if strings.Contains(told.String(), "secret-of-the-job") {
			t.Error("the output has the secret of the job")
		}
	}
}
