package httpapi_test

import (
	"bytes"
	"context"
	"crypto/sha256"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"text/tabwriter"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/gorilla/websocket"
	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cluster"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/httpapi"
)

// routeRequests has a valid request for every route, by its operation.
var routeRequests = map[string]struct{ method, path, body string }{
	"bump":            {"POST", "/version/bump", `{"scope":"patch","entityId":"component:shop"}`},
	"batch":           {"POST", "/version/batch", `{"requests":[{"scope":"patch","entityId":"component:shop"}]}`},
	"revert":          {"POST", "/version/revert", `{"revision":2}`},
	"reserve":         {"POST", "/version/reservations", `{"scope":"patch","entityId":"component:shop"}`},
	"reservations":    {"GET", "/version/reservations", ""},
	"reservation":     {"GET", "/version/reservations/3", ""},
	"commit":          {"POST", "/version/reservations/3/commit", "{}"},
	"abandon":         {"POST", "/version/reservations/3/abandon", "{}"},
	"join":            {"POST", "/version/reservations/3/join", `{"run":"b","leaseMillis":1000}`},
	"renew":           {"POST", "/version/reservations/3/renew", `{"run":"a"}`},
	"progress":        {"POST", "/version/reservations/3/progress", `{"commit":"c","tree":"t"}`},
	"owners":          {"GET", "/version/owners", ""},
	"migrate":         {"POST", "/version/migrate", `{"source":"x","entities":[{"id":"a","currentVersion":"1.0.0","updateStrategy":"independent","type":"component","displayName":"A"}]}`},
	"apply":           {"PUT", "/version/registry", `{"entities":[{"id":"component:shop","displayName":"New name"}]}`},
	"registry":        {"GET", "/version/registry", ""},
	"entity":          {"GET", "/version/entities/component:shop", ""},
	"put":             {"PUT", "/version/entities/component:shop", `{"id":"component:shop","updateStrategy":"independent","type":"component","displayName":"A"}`},
	"delete":          {"DELETE", "/version/entities/@babel/core", ""},
	"history":         {"GET", "/version/history", ""},
	"receipt":         {"GET", "/version/receipts/1", ""},
	"access":          {"GET", "/version/access", ""},
	"record":          {"POST", "/version/record", `{"versions":[{"entityId":"component:shop","version":"0.1.0"}]}`},
	"describe":        {"POST", "/version/describe", `{"versions":[{"entityId":"component:shop","version":"1.2.3","commit":"c"}]}`},
	"allEntities":     {"GET", "/entities?q=a", ""},
	"allReleases":     {"GET", "/releases", ""},
	"allReservations": {"GET", "/reservations", ""},
	"dependents":      {"GET", "/dependents?name=a", ""},
	"releases":        {"GET", "/version/releases", ""},
	"setContents":     {"POST", "/version/contents", `{"entityId":"component:shop","version":"1.2.3","ref":"c","contents":[{"entityId":"a","version":"1.0.0"}]}`},
	"containing":      {"GET", "/version/containing?component=component:shop@1.x", ""},
	"compare":         {"GET", "/version/compare?from=component:shop@1.2.3&to=component:shop@1.2.3", ""},
	"at":              {"GET", "/version/at?point=1", ""},
	"freeze":          {"POST", "/version/freeze", ""},
	"unfreeze":        {"POST", "/version/unfreeze", ""},
	"deleteRegistry":  {"DELETE", "/cluster/registries/unknown", ""},
	"audit":           {"GET", "/cluster/audit", ""},
	"keys":            {"GET", "/version/keys", ""},
	"watch":           {"GET", "/version/ws", ""}, // without an upgrade, which is refused later
	"events":          {"HEAD", "/version/events", ""},
	"health":          {"GET", "/version/health", ""},
	"registries":      {"GET", "/registries", ""},
	"cluster":         {"GET", "/cluster", ""},
	"addNode":         {"POST", "/cluster/nodes", `{"id":"n4","address":"127.0.0.1:9004"}`},
	"removeNode":      {"DELETE", "/cluster/nodes/n4", ""},
	"transfer":        {"POST", "/cluster/transfer", `{"to":"n2"}`},
	"rotateKey":       {"POST", "/cluster/keys/rotate", ""},
	"tokens":          {"GET", "/cluster/tokens", ""},
	"createToken":     {"POST", "/cluster/tokens", `{"name":"new","sha256":"` + strings.Repeat("ab", 32) + `","allow":["read"]}`},
	"revokeToken":     {"DELETE", "/cluster/tokens/new", ""},
	"trusts":          {"GET", "/cluster/trusts", ""},
	"addTrust":        {"POST", "/cluster/trusts", `{"name":"gh","issuer":"https://issuer.example","audience":"tesd","claims":["repository=acme/*"],"allow":["bump"]}`},
	"removeTrust":     {"DELETE", "/cluster/trusts/gh", ""}, // there is none,
	"backup":          {"GET", "/cluster/backup", ""},
	"logReader":       {"GET", "/cluster/log", ""}, // refused later, because it has no position
	"livez":           {"GET", "/livez", ""},
	"readyz":          {"GET", "/readyz", ""},
	"metrics":         {"GET", "/metrics", ""},
	"openapi":         {"GET", "/openapi.json", ""},
	"page":            {"GET", "/", ""},
	"pageFile":        {"GET", "/web/app.js", ""},
}

// verbs has the verb that each route needs, as docs/cluster/access.md says.
var verbs = map[string][]string{
	"bump":   {"bump", "batch", "revert", "reserve", "commit", "abandon", "record", "join", "renew", "progress", "describe", "setContents"},
	"write":  {"migrate", "apply", "put", "delete"},
	"read":   {"reservations", "reservation", "registry", "entity", "history", "receipt", "releases", "at", "containing", "compare", "owners", "access", "keys", "watch", "events", "registries", "allEntities", "allReleases", "allReservations", "dependents", "cluster", "metrics"},
	"admin":  {"addNode", "removeNode", "transfer", "rotateKey", "tokens", "createToken", "revokeToken", "trusts", "addTrust", "removeTrust", "freeze", "unfreeze", "deleteRegistry", "audit"},
	"backup": {"backup", "logReader"},
	"":       {"health", "livez", "readyz", "openapi", "page", "pageFile"},
}

// grant creates a token for all registries that never expires. Its secret is its name.
func (h *harness) grant(name string, rules ...string) {
	h.t.Helper()
	h.addGrant(fsm.Grant{Name: name}, rules)
}

// grantInRegistries is like grant, but only for the registries that match a pattern.
func (h *harness) grantInRegistries(name, pattern string, rules ...string) {
	h.t.Helper()
	h.addGrant(fsm.Grant{Name: name, Registries: pattern}, rules)
}

// grantUntil is like grant, but the token expires at a time in Unix milliseconds.
func (h *harness) grantUntil(name string, expires int64, rules ...string) {
	h.t.Helper()
	h.addGrant(fsm.Grant{Name: name, Expires: expires}, rules)
}

func (h *harness) addGrant(g fsm.Grant, rules []string) {
	h.t.Helper()
	if g.Name != fsm.Anonymous {
		g.Secret = sha256.Sum256([]byte(g.Name))
	}
	for _, text := range rules {
		rule, err := fsm.ParseRule(text)
		if err != nil {
			h.t.Fatal(err)
		}
		g.Rules = append(g.Rules, rule)
	}
	h.change(fsm.AllowAccess{Grant: g})
}

func (h *harness) change(op fsm.Op) {
	h.t.Helper()
	result, err := h.node.Propose(context.Background(), fsm.Command{Actor: fsm.System.Actor, Grant: fsm.System.Grant, Op: op})
	if err != nil || result.Refusal != nil {
		h.t.Fatal(err, result.Refusal)
	}
}

// startClosed is like start, but every request needs a token. The token root may do everything.
func startClosed(t *testing.T) *harness {
	t.Helper()
	h := start(t)
	h.grant("root", "admin")
	h.change(fsm.RevokeAccess{Name: fsm.Anonymous})
	return h
}

func bearer(token string) string { return "Authorization: Bearer " + token }

// TestAccess checks that each route admits only the callers that it should. The test sends a valid request to every
// route with eight kinds of tokens. The statuses are in testdata/access.txt.
func TestAccess(t *testing.T) {
	var table bytes.Buffer
	w := tabwriter.NewWriter(&table, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "route\tnone\twrong\texpired\trevoked\tother verb\tother entities\tother registry\tright")
	for _, verb := range []string{"", "read", "bump", "write", "admin", "backup"} {
		for _, operation := range verbs[verb] {
			r, ok := routeRequests[operation]
			if !ok {
				t.Fatalf("routeRequests has no request for %s", operation)
			}

			// Each route gets a new server, with a bump and a reservation for its request to refer to.
			h := start(t)
			h.post("/version/bump", `{"scope":"patch","entityId":"component:shop"}`)
			h.post("/version/reservations", `{"scope":"patch","entityId":"component:shop","claim":{"source":{"commit":"c"},"basis":0,"run":"a","leaseMillis":86400000}}`)
			h.grant("root", "admin")
			if operation == "revokeToken" {
				h.grant("new", "read")
			}

			// Create the tokens. Each but "right" has one flaw.
			right, other := verb, "read"
			if verb == "" {
				right = "read"
			}
			if right == "read" {
				other = "write"
			}
			h.grant("right", right)
			h.grant("revoked", right)
			h.grantUntil("expired", h.now.UnixMilli(), right)
			h.grant("other-verb", other)
			h.grantInRegistries("other-registry", "other-*", right)
			if right == "bump" || right == "write" {
				h.grant("other-entities", right+":docs:*")
			}
			h.change(fsm.RevokeAccess{Name: "revoked"})
			h.change(fsm.RevokeAccess{Name: fsm.Anonymous})

			// Write the route's row of the table.
			fmt.Fprintf(w, "%s %s", r.method, r.path)
			for _, token := range []string{"", "wrong", "expired", "revoked", "other-verb", "other-entities", "other-registry", "right"} {
				if token == "other-entities" && right != "bump" && right != "write" {
					fmt.Fprint(w, "\t-") // the verb cannot be limited
					continue
				}
				header := "Authorization: "
				if token != "" {
					header = bearer(token)
				}
				fmt.Fprintf(w, "\t%d", h.do(r.method, r.path, r.body, header, "Accept: text/html").status)
			}
			fmt.Fprintln(w)
		}
	}
	w.Flush()

	// The table must have every route of the OpenAPI document.
	document := openAPIDocument(t)
	for _, item := range document.Paths.Map() {
		for _, o := range item.Operations() {
			name := strings.TrimSuffix(strings.TrimSuffix(o.OperationID, "AtRoot"), "OfRegistry")
			if !slices.ContainsFunc(slices.Collect(maps.Values(verbs)), func(all []string) bool { return slices.Contains(all, name) }) {
				t.Errorf("route %s is new: say in verbs and routeRequests who may use it", name)
			}
		}
	}
	const golden = "testdata/access.txt"
	if *update {
		if err := os.WriteFile(golden, table.Bytes(), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(golden)
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(string(want), table.String()); diff != "" {
		t.Errorf("statuses (-want +got):\n%s", diff)
	}
}

// TestAccessToEntities checks the rights that depend on the content of a request: which entities it bumps, whether it is a
// dry run, and which registries it lists.
func TestAccessToEntities(t *testing.T) {
	h := start(t)
	h.grant("root", "admin")
	h.grant("shop", "bump:component:shop")
	h.grantInRegistries("reader", "tes-*", "read") // matches the default registry
	h.change(fsm.RevokeAccess{Name: fsm.Anonymous})

	bump := func(token, body string) *reply { return h.post("/version/bump", body, bearer(token)) }
	const shop, babel = `{"scope":"patch","entityId":"component:shop"}`, `{"scope":"patch","entityId":"@babel/core"}`

	// The token shop may bump its entity, but neither another one nor all of them.
	got := decodeAs[client.BumpResponse](bump("shop", shop))
	receipt := decodeAs[client.Receipt](h.get(fmt.Sprintf("/version/receipts/%d", got.Revision), bearer("reader")))
	if !strings.Contains(receipt.Payload, `"actor":"shop"`) {
		t.Errorf("the receipt does not name the token: %s", receipt.Payload)
	}
	if e := bump("shop", babel).wantFailure(403, client.CodeForbidden); e.Message != `"shop" may not bump "@babel/core" in registry "tes-registry-v1"` {
		t.Error(e.Message)
	}
	bump("shop", `{"scope":"patch"}`).wantFailure(403, client.CodeForbidden)

	// A reader's writes are refused before they reach the log.
	proposals := h.node.proposals
	bump("reader", shop).wantFailure(403, client.CodeForbidden)
	h.do("PUT", "/version/registry", `{"entities":[]}`, bearer("reader")).wantFailure(403, client.CodeForbidden)
	if h.node.proposals != proposals {
		t.Error("what a reader may not do went into the log")
	}

	// A trust cannot have the name anonymous. The valid request names it gh.
	trust := routeRequests["addTrust"]
	e := h.post(trust.path, strings.Replace(trust.body, "gh", fsm.Anonymous, 1), bearer("root")).wantFailure(400, client.CodeInvalidRequest)
	if !strings.Contains(e.Message, "for requests without a token") { // else everybody would get the rights of the trust
		t.Error(e.Message)
	}

	// A dry run needs the right to read, which shop lacks.
	dry := strings.Replace(shop, "{", `{"dryRun":true,`, 1)
	decodeAs[client.BumpResponse](bump("reader", dry))
	bump("shop", dry).wantFailure(403, client.CodeForbidden)

	if e := bump("", shop).wantFailure(401, client.CodeUnauthenticated); !strings.HasPrefix(e.Message, "the request needs a token;") {
		t.Error(e.Message)
	}

	// The list of registries omits those that the token may not read.
	h.post("/registries/other/version/migrate", `{"source":"x","entities":`+example()+`}`, bearer("root"))
	if all := decodeAs[client.RegistriesResponse](h.get("/registries", bearer("reader"))); len(all.Registries) != 1 {
		t.Errorf("a token for one registry sees %v", all.Registries)
	}
}

// TestRefusedBeforeParsing checks that each route refuses a caller without permission before it
// looks at the request, whose errors could reveal the registry. A write is authorized again later,
// so the valid requests of TestAccess cannot show this.
func TestRefusedBeforeParsing(t *testing.T) {
	h := startClosed(t)
	h.grant("backup", "backup")
	h.grant("not-admin", "read", "bump", "write", "backup")
	h.grant("not-backup", "read", "bump", "write")
	h.grant("bumper", "bump")
	h.grant("writer", "write")
	for verb, token := range map[string]string{"read": "backup", "bump": "writer", "write": "bumper", "backup": "not-backup", "admin": "not-admin"} {
		for _, operation := range verbs[verb] {
			if operation == "access" { // any valid token may ask
				continue
			}
			r := routeRequests[operation]
			path, _, _ := strings.Cut(r.path, "?")
			if got := h.do(r.method, path+"?unknown=1", "", bearer(token)).status; got != 403 {
				t.Errorf("an invalid request to %s with the token %s: got %d, want 403", operation, token, got)
			}
		}
	}
}

// TestAdministratorOfSomeRegistries checks that such a token can delete its registries, but neither
// administer the cluster nor learn about other registries.
func TestAdministratorOfSomeRegistries(t *testing.T) {
	h := start(t)
	h.migrate("/registries/tes-own", example())
	h.migrate("/registries/hidden", example())
	decodeAs[client.ReserveResponse](h.post("/registries/hidden/version/reservations", shopBump))
	h.grantInRegistries("team", "tes-*", "admin") // also matches the default registry
	h.grantInRegistries("star", "*", "admin")

	for _, token := range []string{"team", "star"} {
		h.get("/cluster/tokens", bearer(token)).wantFailure(403, client.CodeForbidden)
		h.get("/cluster/backup", bearer(token)).wantFailure(403, client.CodeForbidden)
	}
	h.get("/registries/hidden/version/health", bearer("team")).wantFailure(403, client.CodeForbidden)
	for token, want := range map[string]bool{"team": false, "star": true} {
		if r := h.get("/version/reservations/2", bearer(token)); strings.Contains(r.body, "hidden") != want {
			t.Errorf("%s is told %s, want a hint at the other registry: %t", token, r.body, want)
		}
	}
	decodeAs[client.RegistryWriteResponse](h.do("DELETE", "/cluster/registries/tes-own", "", bearer("team")))
	for token, want := range map[string]int{"team": 0, "star": 1} {
		if got := decodeAs[client.RegistriesResponse](h.get("/registries", bearer(token))).Deleted; len(got) != want {
			t.Errorf("%s sees the deleted registries %q, want %d", token, got, want)
		}
	}
}

// TestReaderCannotProbeWrites checks that a reader, whom the routes for bumps admit for dry runs,
// gets no verdict on the id of a reservation or on somebody else's idempotency key.
func TestReaderCannotProbeWrites(t *testing.T) {
	h := start(t)
	h.grant("reader", "read")
	const key = "Idempotency-Key: release-7"
	decodeAs[client.ReserveResponse](h.post("/version/reservations", shopBump, key))

	h.post("/version/reservations/2/commit", "{}", bearer("reader"), "Tes-Reservation-Id: wrong").wantFailure(403, client.CodeForbidden)
	for token, want := range map[string]client.Outcome{"": client.OutcomeUnknown, "reader": client.OutcomeRejected} {
		if e := h.post("/version/reservations/x/commit", "{}", bearer(token), key).failure(); e.Outcome != want {
			t.Errorf("the token %q gets the outcome %s (%s), want %s", token, e.Outcome, e.Message, want)
		}
	}
}

// TestAccessOverWebSocket checks that a bump over a WebSocket has the rights of the socket's token,
// and not those of anonymous, who may do everything here.
func TestAccessOverWebSocket(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := startOnPipes(t, func(*httpapi.Config) {})
		h.migrate("", example())
		h.grant("reader", "read")
		h.grant("docs", "read", "bump:docs:*")
		before := h.node.proposals
		for _, token := range []string{"reader", "docs"} {
			s, _ := h.openSocket("", token)
			s.send(`{"type":"bump","scope":"patch","entityId":"component:shop"}`)
			if m := s.want("error"); !strings.Contains(fmt.Sprint(m["error"]), "FORBIDDEN") {
				t.Errorf("%s got %v, want FORBIDDEN", token, m)
			}
		}
		if got := h.node.proposals - before; got != 1 {
			t.Errorf("%d bumps went into the log, want only that of docs", got)
		}
	})
}

// TestTokensForProxies checks that a cluster without tokens ignores them: they may be for a proxy in front of it.
func TestTokensForProxies(t *testing.T) {
	h := start(t)
	decodeAs[client.RegistryResponse](h.get("/version/registry", bearer("unknown")))

	// Once the cluster has a token, an unknown one is refused. Basic credentials are still ignored.
	h.grant("root", "admin")
	h.get("/version/registry", bearer("unknown")).wantFailure(401, client.CodeUnauthenticated)
	decodeAs[client.RegistryResponse](h.get("/version/registry", "Authorization: Basic dXNlcjpwYXNz"))
}

// TestAccessAtTheStart sends requests to a node that has not read yet who may do what. It must not take the cluster for
// an open one.
func TestAccessAtTheStart(t *testing.T) {
	for operation, r := range routeRequests {
		if slices.Contains(verbs[""], operation) || operation == "cluster" || operation == "metrics" {
			continue // they are about this node alone
		}
		for _, check := range []string{"reads", "member"} { // a node that starts has only the second one
			h := startEmpty(t, start(t).node)
			caughtUp := h.node.checks
			h.node.checks = []cluster.Check{{Name: check, Detail: "for this test"}}
			// The node learns that tokens are required only if the request makes it read from the leader.
			h.node.reading = func() {
				h.node.reading, h.node.checks = nil, caughtUp
				h.grant("root", "admin")
				h.change(fsm.RevokeAccess{Name: fsm.Anonymous})
			}
			if got := h.do(r.method, r.path, r.body).status; got != 401 {
				t.Errorf("%s without %q: status %d, want 401", operation, check, got)
			}
		}
	}
}

// TestAccessAtTheStartWithoutALeader checks that a node which cannot learn who may do what serves
// nothing from its old state. None of these requests needs a leader for another reason.
func TestAccessAtTheStartWithoutALeader(t *testing.T) {
	h := startEmpty(t, start(t).node)
	h.node.checks = []cluster.Check{{Name: "member", OK: true}, {Name: "reads", Detail: "for this test"}}
	h.node.readErr, h.node.readsStale = cluster.ErrNoLeader, true
	for _, c := range []struct {
		name, method, path, body string
		want                     int
	}{
		{name: "resuming a watch", method: "HEAD", path: "/version/events?since=0", want: 503},
		{name: "a stale read", method: "GET", path: "/version/registry?consistency=stale", want: 503},
		{name: "an administrator's stale read", method: "GET", path: "/cluster/tokens?consistency=stale", want: 503},
		{name: "a bump", method: "POST", path: "/version/bump", body: shopBump, want: 503},
		{name: "the status, which has no registry", method: "GET", path: "/cluster", want: 200},
		{name: "a change that the leader authorizes", method: "POST", path: "/cluster/transfer", want: 200},
	} {
		if r := h.do(c.method, c.path, c.body); r.status != c.want {
			t.Errorf("%s: got %d %s, want %d", c.name, r.status, r.body, c.want)
		}
	}
}

// TestRevokedWatches checks that both kinds of watches end within a second when their caller may
// no longer read the registry.
func TestRevokedWatches(t *testing.T) {
	for name, c := range map[string]struct {
		token      string
		withdraw   func(*harness)
		mayReturn  bool // the same secret is valid again
		wantReason string
	}{
		"the token is revoked": {
			token:      "watcher",
			withdraw:   func(h *harness) { h.change(fsm.RevokeAccess{Name: "watcher"}) },
			wantReason: "the token was revoked",
		},
		"a new token has its name": {
			token: "watcher",
			withdraw: func(h *harness) {
				h.change(fsm.RevokeAccess{Name: "watcher"})
				h.grant("watcher", "read")
			},
			mayReturn:  true,
			wantReason: "the token was revoked",
		},
		"anonymous is limited to other registries": {
			withdraw:   func(h *harness) { h.grantInRegistries(fsm.Anonymous, "other", "read") },
			wantReason: "the request needs a token",
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				h := startOnPipes(t, func(*httpapi.Config) {})
				h.migrate("", example())
				h.grant("root", "admin")
				h.grant("watcher", "read")
				s, _ := h.openSocket("", c.token)
				wantEnd := h.openStream("", c.token)

				began := time.Now()
				c.withdraw(h.harness)

				reason := s.wantClose(closeAuth)
				wantEnd()
				if took := time.Since(began); reason != c.wantReason || took > time.Second {
					t.Errorf("the watches ended after %v with %q, want %q within a second", took, reason, c.wantReason)
				}
				if c.mayReturn {
					return
				}
				if again := h.get("/version/events", bearer(c.token)); again.status != 401 {
					t.Errorf("a new watch got status %d, want 401", again.status)
				}
			})
		})
	}
}

// TestQuotas checks that a token which exceeds its quota gets a 429, while other tokens are served. Here, each may send
// three requests per second, and one at a time.
func TestQuotas(t *testing.T) {
	h := startWith(t, newFakeNode(keepAll), func(cfg *httpapi.Config) { cfg.TokenRate, cfg.TokenAtOnce = 3, 1 })
	h.migrate("", example())
	for _, name := range []string{"busy", "slow", "other", "watcher"} {
		h.grant(name, "read", "bump")
	}
	for range 3 {
		decodeAs[client.RegistryResponse](h.get("/version/registry", bearer("busy")))
	}
	h.get("/version/registry", bearer("busy")).wantFailure(429, client.CodeTooManyRequests)

	// Administrators and callers without a token have quotas, too. Those refill, so the number that
	// they admit varies.
	const maxAttempts = 100
	h.grant("root", "admin")
	h.grant(fsm.Anonymous, "read")
	for _, token := range []string{"root", ""} {
		for sent := 1; h.get("/version/registry", bearer(token)).status != 429; sent++ {
			if sent == maxAttempts {
				t.Fatalf("sent %d requests with the token %q, and got no 429; want one", sent, token)
			}
		}
	}
	decodeAs[client.Health](h.get("/version/health"))

	d := websocket.Dialer{Subprotocols: []string{"tes-subproto-v1", "tes-token.watcher"}}
	conn, _, err := d.Dial(strings.Replace(h.url, "http", "ws", 1)+"/version/ws", nil)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	s := &socket{t, conn}
	s.want("hello")
	for sent := 1; ; sent++ { // the messages of a watcher count, too
		s.send(`{"type":"refresh"}`)
		if s.next().kind() == "error" {
			break
		}
		if sent == maxAttempts {
			t.Fatalf("a watcher sent %d refreshes, and got no error; want one", sent)
		}
	}

	// While a bump of the token slow hangs, its second request is refused.
	began, end := make(chan struct{}), make(chan struct{})
	h.node.proposing = func(context.Context) { close(began); <-end }
	done := make(chan *reply)
	go func() {
		done <- h.post("/version/bump", `{"scope":"patch","entityId":"component:shop"}`, bearer("slow"))
	}()
	<-began
	h.get("/version/registry", bearer("slow")).wantFailure(429, client.CodeTooManyRequests)
	decodeAs[client.RegistryResponse](h.get("/version/registry", bearer("other")))
	close(end)
	decodeAs[client.BumpResponse](<-done)
	decodeAs[client.RegistryResponse](h.get("/version/registry", bearer("slow")))
}

// TestLargeRequests checks that callers who may only read cannot fill the memory of a node with large dry runs. Each caller
// may have two large requests at once (largeAtOnce). Any apply, and any dry run of a batch, counts as large.
func TestLargeRequests(t *testing.T) {
	h := start(t)
	h.grant("root", "admin")
	h.grant(fsm.Anonymous, "read")
	apply := func(headers ...string) *reply {
		return h.do("PUT", "/version/registry", `{"dryRun":true,"entities":[{"id":"component:new","currentVersion":"1.0.0"}]}`, headers...)
	}

	// Two anonymous requests and one of root hang in their reads, so a third anonymous one is refused.
	began, end := make(chan struct{}, 3), make(chan struct{})
	h.node.reading = func() { began <- struct{}{}; <-end }
	var others sync.WaitGroup
	others.Go(func() { decodeAs[client.ApplyResponse](apply()) })
	<-began
	others.Go(func() {
		decodeAs[client.BatchResponse](h.post("/version/batch", `{"dryRun":true,"requests":[{"scope":"patch","entityId":"component:shop"}]}`))
	})
	<-began
	others.Go(func() { decodeAs[client.ApplyResponse](apply(bearer("root"))) })
	<-began
	apply().wantFailure(429, client.CodeTooManyRequests)
	close(end)
	others.Wait()
	deadline := time.Now().Add(time.Minute)
	for apply().status == 429 { // until the server has noted that it has written the responses
		if time.Now().After(deadline) {
			t.Fatal("a large request still gets a 429 a minute after the others have ended")
		}
	}
}

// TestWatchesOfOneToken checks that one token can hold only half of a node's connections, here two of four.
func TestWatchesOfOneToken(t *testing.T) {
	h := startWith(t, newFakeNode(keepAll), func(cfg *httpapi.Config) { cfg.MaxConnections = 4 })
	h.migrate("", example())
	h.grant("one", "read")
	h.grant("other", "read")
	for _, c := range []struct {
		token string
		want  int
	}{{"one", 101}, {"one", 101}, {"one", 503}, {"other", 101}} {
		d := websocket.Dialer{Subprotocols: []string{"tes-subproto-v1", "tes-token." + c.token}}
		conn, resp, err := d.Dial(strings.Replace(h.url, "http", "ws", 1)+"/version/ws", nil)
		if resp == nil || resp.StatusCode != c.want {
			t.Fatalf("%s got %v, %v, want %d", c.token, resp, err, c.want)
		}
		if err == nil {
			defer conn.Close()
		}
	}
}

// TestCallerSeesOnlyItsRegistries checks that /version/access shows a token's rights only in the registries that match
// its pattern, and that the metrics name no others.
func TestCallerSeesOnlyItsRegistries(t *testing.T) {
	h := start(t)
	h.migrate("/registries/shop", example())
	if got := h.get("/version/access").body; got != `{"actor":"anonymous","allow":["admin"]}` {
		t.Errorf("open cluster: %s", got)
	}
	h.grantInRegistries("ci", "shop*", "read", "bump:component:*")
	h.grant("other", "write")
	for registry, want := range map[string]string{"shop": `["read","bump:component:*"]`, "shop-new": `["read","bump:component:*"]`, "other": `[]`} {
		if got := h.get("/registries/"+registry+"/version/access", bearer("ci")).body; got != `{"actor":"ci","allow":`+want+`}` {
			t.Errorf("%s: got %s, want %s", registry, got, want)
		}
	}
	if got := h.get("/metrics", bearer("ci")).body; !strings.Contains(got, `registry="shop"`) || strings.Contains(got, defaultRegistry) {
		t.Errorf("the metrics must name only the registry shop:\n%s", got)
	}
}

// TestCallerSeesOnlyItsWatchers checks that the cluster's status lists only the watchers of registries that the caller may
// read.
func TestCallerSeesOnlyItsWatchers(t *testing.T) {
	h := start(t)
	h.migrate("/registries/shop", example())

	// Each token may read the registry with its name.
	h.grantInRegistries("shop", "shop", "read")
	h.grantInRegistries("other", "other", "read")
	d := websocket.Dialer{Subprotocols: []string{"tes-subproto-v1", "tes-token.shop"}}
	conn, _, err := d.Dial(strings.Replace(h.url, "http", "ws", 1)+"/registries/shop/version/ws", nil)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	if _, _, err := conn.ReadMessage(); err != nil { // after the greeting, the node lists the connection
		t.Fatal(err)
	}
	for token, want := range map[string]int{"shop": 1, "other": 0} {
		if got := decodeAs[client.ClusterStatus](h.get("/cluster", bearer(token))).Connections; len(got) != want {
			t.Errorf("the token %s sees the watchers %v, want %d", token, got, want)
		}
	}
}

// TestAdministrationIsLogged checks that revoking a token and taking a backup are logged, and that a refused request is
// not.
func TestAdministrationIsLogged(t *testing.T) {
	h := start(t)
	h.grant("ci", "read")
	h.do("DELETE", "/cluster/tokens/ci?dryRun=true", "").wantFailure(400, client.CodeInvalidRequest)
	decodeAs[client.TokensResponse](h.do("DELETE", "/cluster/tokens/ci", ""))
	h.get("/cluster/backup")
	if got := h.log.take(); len(got) != 2 || got[0].fields["name"] != "ci" || got[1].message != "backup_sent" {
		t.Errorf("logged %+v", got)
	}
}

// TestAppliedChangeIsNotDenied checks that if a token was revoked but the following read fails, the outcome is unknown.
// The response must not say that nothing was applied.
func TestAppliedChangeIsNotDenied(t *testing.T) {
	h := start(t)
	h.grant("ci", "read")
	h.node.proposing = func(context.Context) { h.node.readErr = cluster.ErrNoLeader }
	if body := h.do("DELETE", "/cluster/tokens/ci", "").wantFailure(504, client.CodeOutcomeUnknown); body.Outcome != client.OutcomeUnknown {
		t.Errorf("the outcome is %q", body.Outcome)
	}
}
