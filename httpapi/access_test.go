package httpapi_test

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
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

	if e := bump("", shop).wantFailure(401, client.CodeUnauthenticated); e.Message != "the request needs a token" {
		t.Error(e.Message)
	}

	// The list of registries omits those that the token may not read.
	h.post("/registries/other/version/migrate", `{"source":"x","entities":`+example()+`}`, bearer("root"))
	if all := decodeAs[client.RegistriesResponse](h.get("/registries", bearer("reader"))); len(all.Registries) != 1 {
		t.Errorf("a token for one registry sees %v", all.Registries)
	}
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

// TestRevokedWatches checks that the watches of a token end soon after the token.
func TestRevokedWatches(t *testing.T) {
	t.Parallel()
	h := start(t)
	h.grant("root", "admin")
	h.grant("watcher", "read")
	h.grant("browser", "read")
	h.change(fsm.RevokeAccess{Name: fsm.Anonymous})
	d := websocket.Dialer{Subprotocols: []string{"tes-subproto-v1", "tes-token.browser"}}
	conn, _, err := d.Dial(strings.Replace(h.url, "http", "ws", 1)+"/version/ws", nil)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	if conn.Subprotocol() != "tes-subproto-v1" {
		t.Errorf("the server chose the subprotocol %s", conn.Subprotocol())
	}
	s := &socket{t, conn}
	s.want("hello")

	c, err := client.New([]string{h.url}, client.WithToken("watcher"))
	if err != nil {
		t.Fatal(err)
	}
	for event, err := range c.Watch(t.Context(), client.WatchOptions{}) {
		if err == nil {
			// The only event is the import. Revoke both tokens once it has arrived.
			if event.Revision != 1 {
				t.Errorf("got revision %d", event.Revision)
			}
			h.change(fsm.RevokeAccess{Name: "watcher"})
			h.change(fsm.RevokeAccess{Name: "browser"})
			continue
		}
		if failed, ok := errors.AsType[*client.Error](err); !ok || failed.Code != client.CodeUnauthenticated {
			t.Errorf("the watch ended with %v", err)
		}
	}
	if reason := s.wantClose(closeAuth); reason != "the token was revoked" {
		t.Error(reason)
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

	// Callers without a token have a quota, too. It refills, so the number that it admits varies.
	const maxAttempts = 100
	h.grant("root", "admin")
	h.grant(fsm.Anonymous, "read")
	for sent := 1; h.get("/version/registry").status != 429; sent++ {
		if sent == maxAttempts {
			t.Fatalf("sent %d requests without a token, and got no 429; want one", sent)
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
