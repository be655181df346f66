package httpapi_test

import (
	"context"
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/coreos/go-oidc/v3/oidc/oidctest"
	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/httpapi"
	"github.com/tesd/tesd/internal/auth/oidc"
)

// issuer is an OIDC issuer on loopback.
type issuer struct {
	t    *testing.T
	url  string
	key  *ecdsa.PrivateKey
	asks atomic.Int64 // how often somebody has fetched its keys

	mu      sync.Mutex
	server  oidctest.Server
	instead http.HandlerFunc // responds if it is not nil
}

func newIssuer(t *testing.T) *issuer {
	i := &issuer{t: t}
	i.rotate()
	web := httptest.NewServer(i)
	t.Cleanup(web.Close)
	i.url = web.URL
	i.server.SetIssuer(i.url)
	return i
}

func (i *issuer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	i.mu.Lock()
	instead := i.instead
	i.mu.Unlock()
	if r.URL.Path == "/.well-known/openid-configuration" {
		i.asks.Add(1)
	}
	if instead != nil {
		instead(w, r)
		return
	}
	i.mu.Lock()
	defer i.mu.Unlock()
	i.server.ServeHTTP(w, r)
}

// respond makes the issuer respond in another way, or as usual if it is nil.
func (i *issuer) respond(instead http.HandlerFunc) {
	i.mu.Lock()
	defer i.mu.Unlock()
	i.instead = instead
}

// rotate replaces the key.
func (i *issuer) rotate() {
	i.mu.Lock()
	defer i.mu.Unlock()
	i.key = newKey(i.t)
	i.server.PublicKeys = []oidctest.PublicKey{{PublicKey: i.key.Public(), KeyID: "k1", Algorithm: "ES256"}}
}

func newKey(t *testing.T) *ecdsa.PrivateKey {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	return key
}

type claims map[string]any

// sign returns a token with the claims, which some changes replace. A change to nil removes a claim.
func (i *issuer) sign(all claims, changes claims) string {
	return i.signWith(i.key, "ES256", all, changes)
}

func (i *issuer) signWith(key crypto.PrivateKey, algorithm string, all, changes claims) string {
	all = maps.Clone(all)
	all["iss"] = i.url
	maps.Copy(all, changes)
	maps.DeleteFunc(all, func(_ string, v any) bool { return v == nil })
	text, err := json.Marshal(all)
	if err != nil {
		i.t.Fatal(err)
	}
	return oidctest.SignIDToken(key, "k1", algorithm, string(text))
}

// gitHubClaims has the claims that the documents of GitHub Actions list, for a push to the branch main.
func gitHubClaims(now time.Time) claims {
	return claims{
		"jti": "c2b1e1e0-0000-4000-8000-000000000001", "sub": "repo:harbor/ui:ref:refs/heads/main", "aud": "tesd",
		"ref": "refs/heads/main", "ref_type": "branch", "ref_protected": "true", "sha": "5f1c0c5d2d3e4f5061728394a5b6c7d8e9f00112",
		"repository": "harbor/ui", "repository_id": "7401", "repository_owner": "harbor", "repository_owner_id": "65",
		"repository_visibility": "private", "actor": "ada", "actor_id": "12", "workflow": "release", "event_name": "push",
		"workflow_ref": "harbor/ui/.github/workflows/release.yml@refs/heads/main", "head_ref": "", "base_ref": "",
		"job_workflow_ref": "harbor/ui/.github/workflows/release.yml@refs/heads/main", "runner_environment": "github-hosted",
		"run_id": "9000000001", "run_number": "10", "run_attempt": "2",
		"iat": now.Unix(), "nbf": now.Add(-time.Minute).Unix(), "exp": now.Add(5 * time.Minute).Unix(),
	}
}

// gitLabClaims has the claims that the documents of GitLab list, for a job of a protected branch.
func gitLabClaims(now time.Time) claims {
	return claims{
		"jti": "c2b1e1e0-0000-4000-8000-000000000002", "sub": "project_path:harbor/docs:ref_type:branch:ref:main", "aud": "tesd",
		"namespace_id": "72", "namespace_path": "harbor", "project_id": "20", "project_path": "harbor/docs",
		"user_id": "1", "user_login": "ada", "user_email": "ada@harbor.example", "user_access_level": "developer",
		"user_identities": []any{claims{"provider": "github", "extern_uid": "2435223452345"}},
		"groups_direct":   []any{"harbor/writers", "harbor/releasers"},
		"pipeline_id":     "574", "pipeline_source": "push", "job_id": "302", "ref": "main", "ref_type": "branch",
		"ref_path": "refs/heads/main", "ref_protected": "true", "environment": "production", "environment_protected": "true",
		"runner_id": 1000000000001, "runner_environment": "self-hosted", "sha": "714a629c0b401fdce83e847fc9589983fc6f46bc",
		"project_visibility": "internal", "ci_config_ref_uri": "gitlab.example/harbor/docs//.gitlab-ci.yml@refs/heads/main",
		"iat": now.Unix(), "nbf": now.Add(-5 * time.Second).Unix(), "exp": now.Add(time.Hour).Unix(),
	}
}

// startTrusting starts a server that checks the tokens of issuers. Only root may do anything else.
func startTrusting(t *testing.T, now func() time.Time) *harness {
	node := newFakeNode(keepAll)
	h := startWith(t, node, func(cfg *httpapi.Config) {
		cfg.Now = now
		cfg.Issuers = oidc.New(cfg.Log.(*recorder), now)
	})
	h.migrate("", example())
	h.grant("root", "admin")
	h.change(fsm.RevokeAccess{Name: fsm.Anonymous})
	return h
}

func (h *harness) trust(name, issuer string, allow string, claims ...string) {
	h.t.Helper()
	body, err := json.Marshal(client.TrustRequest{Name: name, Issuer: issuer, Audience: "tesd", Claims: claims, Allow: []string{allow}})
	if err != nil {
		h.t.Fatal(err)
	}
	if r := h.post("/cluster/trusts", string(body), bearer("root")); r.status != 200 {
		h.t.Fatal(r.body)
	}
}

const shopBump = `{"scope":"patch","entityId":"component:shop"}`

// TestTokensOfIssuers checks that an OIDC token gets the rights of the first trust that matches its claims, and that any
// other gets a 401 with the reason. GitHub's token is for the branch main of harbor/ui, and GitLab's is for a member of
// harbor/releasers. The time is 12:13:20, and GitHub's token is valid for five minutes.
func TestTokensOfIssuers(t *testing.T) {
	now := time.UnixMilli(firstStamp)
	h := startTrusting(t, func() time.Time { return now })
	github, gitlab, other := newIssuer(t), newIssuer(t), newIssuer(t)

	// Each trust has a name, an issuer, a right, and the claims that it requires.
	h.trust("ui-dev", github.url, "read", "repository=harbor/ui", "ref=refs/heads/dev-?")
	h.trust("ui-main", github.url, "bump:component:*", "repository=harbor/*", "ref=refs/heads/main", "run_attempt=?")
	h.trust("ui-too", github.url, "admin", "repository=harbor/*")
	h.trust("docs", gitlab.url, "bump", "groups_direct=harbor/rel*", "runner_id=1000000000001")

	// The receipt names the trust and the token's subject.
	for _, c := range []struct {
		issuer *issuer
		claims claims
		actor  string
	}{
		{github, gitHubClaims(now), "ui-main:repo:harbor/ui:ref:refs/heads/main"}, // and not ui-too, which is later
		{gitlab, gitLabClaims(now), "docs:project_path:harbor/docs:ref_type:branch:ref:main"},
	} {
		got := decodeAs[client.BumpResponse](h.post("/version/bump", shopBump, bearer(c.issuer.sign(c.claims, nil))))
		receipt := decodeAs[client.Receipt](h.get(fmt.Sprintf("/version/receipts/%d", got.Revision), bearer("root")))
		if !strings.Contains(receipt.Payload, `"actor":"`+c.actor+`"`) {
			t.Errorf("the receipt does not name %s: %s", c.actor, receipt.Payload)
		}
	}

	// The rights of a later trust that also matches do not count.
	babel := strings.Replace(shopBump, "component:shop", "@babel/core", 1)
	h.post("/version/bump", babel, bearer(github.sign(gitHubClaims(now), nil))).wantFailure(403, client.CodeForbidden)

	for name, c := range map[string]struct{ token, message string }{
		"issuer": {other.sign(gitHubClaims(now), nil), `the cluster does not trust the issuer of the token, "` + other.url + `"`},
		"audience": {
			github.sign(gitHubClaims(now), claims{"aud": []string{"https://github.com/harbor", "tesd2"}}),
			`the claim "aud" of the token is "https://github.com/harbor, tesd2", which the trust "ui-dev" does not accept`,
		},
		"claim": {
			gitlab.sign(gitLabClaims(now), claims{"runner_id": 7}),
			`the claim "runner_id" of the token is "7", which the trust "docs" does not accept`,
		},
		"missing claim": {
			gitlab.sign(gitLabClaims(now), claims{"groups_direct": nil}),
			`the token has no claim "groups_direct", which the trust "docs" needs`,
		},
		"subject": {
			github.sign(gitHubClaims(now), claims{"sub": nil}),
			"the subject of the token is empty, too long, or has control characters",
		},
		"signature": {
			github.signWith(other.key, "ES256", gitHubClaims(now), nil),
			"no key of " + github.url + " has signed the token",
		},
		"HS256": {
			github.signWith([]byte("a secret of at least 32 characters"),
				"HS256", gitHubClaims(now), nil), `the token has the signature algorithm "HS256"; ` +
				`the cluster accepts [RS256 RS384 RS512 PS256 PS384 PS512 ES256 ES384 ES512 EdDSA]`,
		},
		"none":             {"eyJhbGciOiJub25lIn0.e30.", `the token has the signature algorithm "none"; the cluster accepts [RS256 RS384 RS512 PS256 PS384 PS512 ES256 ES384 ES512 EdDSA]`},
		"expired":          {github.sign(gitHubClaims(now.Add(-time.Hour)), nil), "the token expired at 2025-11-23T11:18:20Z"},
		"never expires":    {github.sign(gitHubClaims(now), claims{"exp": nil}), "the token has no expiry"},
		"not yet valid":    {github.sign(gitHubClaims(now.Add(time.Hour)), nil), "the token is not valid: "},
		"not really a JWT": {"a.b.c", "the cluster does not know this token, and it is not an OIDC token either"},
	} {
		t.Run(name, func(t *testing.T) {
			r := h.post("/version/bump", shopBump, bearer(c.token))
			if e := r.wantFailure(401, client.CodeUnauthenticated); !strings.HasPrefix(e.Message, c.message) {
				t.Errorf("got %s\nwant %s", e.Message, c.message)
			}
			if strings.Contains(r.body, c.token) {
				t.Error("the response has the token")
			}
		})
	}
	if n := other.asks.Load(); n > 0 {
		t.Errorf("an issuer that nobody trusts was asked %d times", n)
	}
}

// TestKeysOfIssuers checks that a node fetches an issuer's keys when it has none, when they are an hour old, or when a
// signature is unknown, but at most once in ten seconds. If a fetch fails, the keys that it has stay in use.
func TestKeysOfIssuers(t *testing.T) {
	var clock atomic.Int64
	clock.Store(firstStamp)
	now := func() time.Time { return time.UnixMilli(clock.Load()) }
	h := startTrusting(t, now)
	i := newIssuer(t)
	h.trust("gh", i.url, "bump", "repository=harbor/ui")
	bump := func(key *ecdsa.PrivateKey) *reply {
		return h.post("/version/bump", shopBump, bearer(i.signWith(key, "ES256", gitHubClaims(now()), nil)))
	}
	wantTotalFetches := func(n int64) {
		t.Helper()
		if got := i.asks.Load(); got != n {
			t.Errorf("the issuer was asked %d times, not %d", got, n)
		}
	}

	// Each of five bad responses leaves the node without keys. Two bumps then cause one fetch and one line in the log.
	endless := func(w http.ResponseWriter, _ *http.Request) {
		for block := make([]byte, 64<<10); ; {
			if _, err := w.Write(block); err != nil {
				return
			}
		}
	}
	elsewhere := func(w http.ResponseWriter, r *http.Request) {
		http.Redirect(w, r, i.url+"/elsewhere", http.StatusFound)
	}
	impostor := func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, `{"issuer":"https://issuer.example"}`) }
	for n, c := range []struct {
		respond http.HandlerFunc
		logged  string
	}{
		{endless, "it has more than 1048576 bytes"},
		{elsewhere, "responded with 302 Found"},
		{impostor, `its discovery document names the issuer "https://issuer.example"`},
		{func(w http.ResponseWriter, _ *http.Request) {
			fmt.Fprintf(w, `{"issuer":%q,"jwks_uri":"ftp://127.0.0.1/keys"}`, i.url)
		}, "must begin with https://"},
		{func(w http.ResponseWriter, _ *http.Request) {
			fmt.Fprintf(w, `{"issuer":%q,"jwks_uri":%[1]q,"keys":[{"kty":"oct","k":"AAAA"}]}`, i.url)
		}, "has no key"},
	} {
		h.log.take()
		i.respond(c.respond)
		for range 2 {
			if e := bump(i.key).wantFailure(503, client.CodeNotReady); e.Message != oidc.ErrNoKeys.Error() {
				t.Error(e.Message)
			}
		}
		wantTotalFetches(int64(n + 1))
		if lines := h.log.take(); len(lines) != 1 {
			t.Errorf("the log has %v", lines)
		} else if !strings.Contains(fmt.Sprint(lines[0].fields["error"]), c.logged) {
			t.Errorf("the log has %v, not %s", lines[0].fields["error"], c.logged)
		}
		clock.Add(10_000)
	}

	// The issuer recovers. Unknown signatures right after that fetch cause no other.
	i.respond(nil)
	decodeAs[client.BumpResponse](bump(i.key))
	wantTotalFetches(6)
	for range 5 { // tokens of strangers cause few requests
		bump(newKey(t)).wantFailure(401, client.CodeUnauthenticated)
	}
	wantTotalFetches(6)
	clock.Add(10_000)

	// Ten seconds later, a new key is fetched, and replaces the old one.
	old := i.key
	i.rotate()
	decodeAs[client.BumpResponse](bump(i.key))
	wantTotalFetches(7)
	bump(old).wantFailure(401, client.CodeUnauthenticated)

	// The issuer is down when the keys are due again.
	i.respond(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(500) })
	clock.Add(time.Hour.Milliseconds())
	decodeAs[client.BumpResponse](bump(i.key))
	bump(newKey(t)).wantFailure(503, client.CodeNotReady) // it may be a new key of the issuer
	decodeAs[client.BumpResponse](bump(i.key))
	wantTotalFetches(8)

	i.respond(nil)
	i.rotate()
	clock.Add(-30 * time.Minute.Milliseconds()) // the node must not wait until its clock has caught up with the last fetch
	decodeAs[client.BumpResponse](bump(i.key))
	wantTotalFetches(9)

	withdrawn := i.key
	i.rotate()
	clock.Add(2 * time.Hour.Milliseconds()) // an idle node checks its keys before it uses them again
	bump(withdrawn).wantFailure(401, client.CodeUnauthenticated)
	wantTotalFetches(10)

	i.respond(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(500) })
	clock.Add(2 * time.Hour.Milliseconds())
	decodeAs[client.BumpResponse](bump(i.key))
	wantTotalFetches(11)
}

// TestWatchEndsWithToken checks that a watch ends when its token expires.
func TestWatchEndsWithToken(t *testing.T) {
	t.Parallel()
	var clock atomic.Int64
	clock.Store(firstStamp)
	now := func() time.Time { return time.UnixMilli(clock.Load()) }
	h := startTrusting(t, now)
	i := newIssuer(t)
	h.trust("gh", i.url, "read", "repository=harbor/ui")
	c, err := client.New([]string{h.url}, client.WithToken(i.sign(gitHubClaims(now()), nil)))
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
	defer cancel()
	for _, err = range c.Watch(ctx, client.WatchOptions{}) {
		if err == nil {
			clock.Add((5 * time.Minute).Milliseconds()) // the lifetime of the token
		}
	}
	if failed, ok := errors.AsType[*client.Error](err); !ok || failed.Code != client.CodeUnauthenticated {
		t.Errorf("the watch ended with %v, want UNAUTHENTICATED", err)
	}
}

// TestTrustNeedsSafeIssuer checks that an issuer must be a URL without credentials, and must use HTTPS unless it is on
// loopback.
func TestTrustNeedsSafeIssuer(t *testing.T) {
	h := start(t)
	for issuer, message := range map[string]string{
		"http://issuer.example":              "must begin with https://, except on loopback",
		"http://192.0.2.1":                   "must begin with https://, except on loopback",
		"http://localhost.example":           "must begin with https://, except on loopback",
		"ftp://localhost":                    "must begin with https://, except on loopback",
		"https://gitlab.example#part":        "must be a URL such as https://gitlab.example",
		"https://gitlab.example:port":        "must be a URL such as https://gitlab.example",
		"token.actions.githubusercontent":    "must be a URL such as https://gitlab.example",
		"https://user:secret@gitlab.example": "must be a URL such as https://gitlab.example",
	} {
		body := strings.Replace(routeRequests["addTrust"].body, "https://issuer.example", issuer, 1)
		if e := h.post("/cluster/trusts", body).wantFailure(400, client.CodeInvalidRequest); e.Message != "issuer: "+message {
			t.Error(e.Message)
		}
	}
}
