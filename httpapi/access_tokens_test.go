package httpapi_test

import (
	"crypto/sha256"
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cluster"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/httpapi"
)

// TestNewGrantsKeepTheirLimits checks that a token or a trust that is created over HTTP works only
// in its registries, and that the token expires.
func TestNewGrantsKeepTheirLimits(t *testing.T) {
	now := time.UnixMilli(firstStamp)
	h := startTrusting(t, func() time.Time { return now })
	github := newIssuer(t)
	const limits = `"allow":["read"],"registry":"shop"`
	token := fmt.Sprintf(`{"name":"ci","sha256":"%x","expiresAt":%d,%s}`, sha256.Sum256([]byte("ci")), firstStamp+60_000, limits)
	trust := fmt.Sprintf(`{"name":"gh","issuer":%q,"audience":"tesd","claims":["repository=harbor/*"],%s}`, github.url, limits)
	decodeAs[client.TokensResponse](h.post("/cluster/tokens", token, bearer("root")))
	decodeAs[client.TrustsResponse](h.post("/cluster/trusts", trust, bearer("root")))

	for _, secret := range []string{"ci", github.sign(gitHubClaims(now), nil)} {
		decodeAs[client.OwnersResponse](h.get("/registries/shop/version/owners", bearer(secret)))
		h.get("/registries/other/version/owners", bearer(secret)).wantFailure(403, client.CodeForbidden)
	}
	now = now.Add(time.Minute)
	h.get("/registries/shop/version/owners", bearer("ci")).wantFailure(401, client.CodeUnauthenticated)
}

// TestFlawedGrants checks that a request for a token or a trust with one flaw is refused. Many of
// these flaws would allow more than the administrator meant.
func TestFlawedGrants(t *testing.T) {
	h := start(t)
	for name, c := range map[string]struct {
		operation string // in routeRequests
		old, new  string // the change to its valid body
		want      string // in the message
	}{
		"the cluster's own name":  {operation: "createToken", old: "new", new: "system", want: "is reserved"},
		"a colon in the name":     {operation: "createToken", old: "new", new: "anonymous:x", want: "name: "},
		"a secret for anonymous":  {operation: "createToken", old: "new", new: "anonymous", want: "sha256: "},
		"a hash of zeros":         {operation: "createToken", old: "ab", new: "00", want: "sha256: "},
		"a short hash":            {operation: "createToken", old: `ab"`, new: `"`, want: "64 hex digits"},
		"text after the hash":     {operation: "createToken", old: `ab"`, new: `abzz"`, want: "64 hex digits"},
		"no rule":                 {operation: "createToken", old: `"read"`, new: "", want: "allow: "},
		"an unknown verb":         {operation: "createToken", old: "read", new: "all", want: "is not read, bump"},
		"a limited administrator": {operation: "createToken", old: "read", new: "admin:docs:*", want: "cannot be limited"},
		"an empty limit":          {operation: "createToken", old: "read", new: "bump:", want: "ends after the colon"},
		"no issuer":               {operation: "addTrust", old: "https://issuer.example", new: "", want: "issuer: "},
		"no audience":             {operation: "addTrust", old: "tesd", new: "", want: "audience: "},
		"no claim":                {operation: "addTrust", old: `"repository=acme/*"`, new: "", want: "claims: "},
		"a claim without a name":  {operation: "addTrust", old: "repository", new: "", want: "neither can be empty"},
		"a claim without a glob":  {operation: "addTrust", old: "acme/*", new: "", want: "neither can be empty"},
		"a claim without =":       {operation: "addTrust", old: "=", new: ":", want: "claims[0]: "},
	} {
		valid := routeRequests[c.operation]
		r := h.post(valid.path, strings.ReplaceAll(valid.body, c.old, c.new))
		if r.status != 400 || !strings.Contains(r.failure().Message, c.want) {
			t.Errorf("%s: got %d %s, want 400 with %q", name, r.status, r.body, c.want)
		}
	}
}

// TestWhatCountsAsAToken checks that a server without issuers refuses a JWT, and that a subprotocol
// carries a token only for a WebSocket.
func TestWhatCountsAsAToken(t *testing.T) {
	h := startClosed(t)
	github := newIssuer(t)
	h.trust("gh", github.url, "read", "repository=harbor/*")
	h.get("/version/registry", bearer(github.sign(gitHubClaims(h.now), nil))).wantFailure(401, client.CodeUnauthenticated)
	h.get("/version/registry", "Sec-WebSocket-Protocol: tes-token.root").wantFailure(401, client.CodeUnauthenticated)
}

// TestLookupOfUnknownTokens checks that a node asks the leader before it refuses a token, but for
// only four requests at once. Known tokens are served meanwhile.
func TestLookupOfUnknownTokens(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := startOnPipes(t, func(*httpapi.Config) {})
		h.grant("root", "admin")
		h.node.reading = func() { time.Sleep(time.Second) }
		h.node.readErr, h.node.readsStale = cluster.ErrNoLeader, true
		var lookups sync.WaitGroup
		defer lookups.Wait()
		for range 4 {
			lookups.Go(func() { h.get("/cluster", bearer("unknown")).wantFailure(503, client.CodeNoLeader) })
		}
		synctest.Wait()

		h.get("/cluster", bearer("unknown")).wantFailure(429, client.CodeTooManyRequests)
		decodeAs[client.ClusterStatus](h.get("/cluster", bearer("root")))
	})
}

// TestTrustsWithoutAnOwner checks that such a trust for a public issuer is refused, and that the
// list says why a stored one admits nobody.
func TestTrustsWithoutAnOwner(t *testing.T) {
	h := start(t)
	const request = `{"name":"new","issuer":"https://gitlab.com","audience":"tesd","claims":[%q],"allow":["bump"]}`
	h.post("/cluster/trusts", fmt.Sprintf(request, "ref=main")).wantFailure(400, client.CodeInvalidRequest)

	stored := &fsm.Trust{Issuer: "https://gitlab.com", Audience: "tesd", Claims: []fsm.Claim{{Name: "ref", Glob: "main"}}}
	h.change(fsm.AllowAccess{Grant: fsm.Grant{Name: "old", Rules: []fsm.Rule{{Verb: fsm.VerbBump}}, Trust: stored}})
	got := decodeAs[client.TrustsResponse](h.post("/cluster/trusts", fmt.Sprintf(request, "project_id=815"))).Trusts
	if len(got) != 2 || got[0].Problem != "" || !strings.Contains(got[1].Problem, "owner") {
		t.Errorf("got the trusts %+v, want a problem only for the old one", got)
	}
}

// TestRepeatedRemovals checks that a caller can repeat its own removal for a minute. Any other
// removal of something that is not there gets a 404.
func TestRepeatedRemovals(t *testing.T) {
	for _, path := range []string{"/cluster/tokens/old", "/cluster/trusts/gh", "/cluster/registries/old"} {
		t.Run(path, func(t *testing.T) {
			h := start(t)
			h.migrate("/registries/old", example())
			h.grant("old", "read")
			h.post("/cluster/trusts", routeRequests["addTrust"].body)
			h.grant("ada", "admin")
			h.grant("bob", "admin")
			remove := func(what, path, token string, want int) {
				t.Helper()
				if r := h.do("DELETE", path, "", bearer(token)); r.status != want {
					t.Errorf("%s: got %d %s, want %d", what, r.status, r.body, want)
				}
			}

			remove("the removal", path, "ada", 200)
			remove("its repeat", path, "ada", 200)
			remove("a typo", path+"x", "ada", 404)
			remove("another caller", path, "bob", 404)
			h.node.set(func() { h.node.stamp += 60_000 })
			remove("a minute later", path, "ada", 404)
		})
	}
}

// TestPublicNodeThatIsBehind checks that a public node which knows no grants yet serves no caller,
// and sends the client on to another node, because its token may be valid.
func TestPublicNodeThatIsBehind(t *testing.T) {
	node := newUnfoundedNode()
	node.readErr = cluster.ErrNoLeader
	h := startWith(t, node, func(cfg *httpapi.Config) { cfg.NeedsGrant = true })
	h.get("/cluster", bearer("root")).wantFailure(503, client.CodeNoLeader)
	h.post("/cluster/transfer", "").wantFailure(503, client.CodeNoLeader)
}
