package httpapi_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cluster"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/httpapi"
)

const bumpMain = `{"scope":"patch","entityId":"global:main"}`

// TestClusterErrors checks that each error of the cluster gets its status, code and outcome on every kind of route. Reads
// and dry runs always count as not applied, and each response but a 504 has a Retry-After.
func TestClusterErrors(t *testing.T) {
	h := start(t)
	for _, c := range []struct {
		err     error
		status  int
		code    client.Code
		outcome client.Outcome // of the write
		scope   string
	}{
		{err: cluster.ErrNoLeader, status: 503, code: client.CodeNoLeader, outcome: client.OutcomeNotApplied, scope: "CLUSTER"},
		{err: cluster.ErrStorageFull, status: 503, code: client.CodeStorageFull, outcome: client.OutcomeNotApplied, scope: "CLUSTER"},
		{
			err: fmt.Errorf("%w: it lags", cluster.ErrNotReady), status: 503, code: client.CodeNotReady,
			outcome: client.OutcomeNotApplied, scope: "CLUSTER",
		},
		{err: cluster.ErrBusy, status: 429, code: client.CodeTooManyRequests, outcome: client.OutcomeNotApplied, scope: "CLUSTER"},
		{err: cluster.ErrShuttingDown, status: 503, code: client.CodeShuttingDown, outcome: client.OutcomeNotApplied, scope: "CLUSTER"},
		{
			err: fmt.Errorf("%w: %w", cluster.ErrUnknownOutcome, context.DeadlineExceeded), status: 504,
			code: client.CodeOutcomeUnknown, outcome: client.OutcomeUnknown, scope: "CLUSTER",
		},
		{
			err: fmt.Errorf("%w: %w", cluster.ErrUnknownOutcome, cluster.ErrNotReady), status: 504,
			code: client.CodeOutcomeUnknown, outcome: client.OutcomeUnknown, scope: "CLUSTER",
		},
	} {
		h.node.proposeErr, h.node.readErr = c.err, c.err
		check := func(name string, r *reply, outcome client.Outcome) {
			e := r.wantFailure(c.status, c.code)
			if e.Outcome != outcome || e.Context.Scope != c.scope || e.Message != c.err.Error() {
				t.Errorf("%v, %s: error is %+v", c.err, name, e)
			}
			if retry := r.header.Get("Retry-After"); (retry != "") != (c.status != 504) {
				t.Errorf("%v, %s: Retry-After is %q", c.err, name, retry)
			}
		}
		check("bump", h.post("/version/bump", bumpMain), c.outcome)
		check("batch", h.post("/version/batch", `{"requests":[`+bumpMain+`]}`), c.outcome)
		check("migrate", h.post("/registries/x/version/migrate", migrateBody(entityJSON())), c.outcome)
		check("dry run", h.post("/version/bump", `{"dryRun":true,`+bumpMain[1:]), client.OutcomeNotApplied)
		if c.code == client.CodeOutcomeUnknown || c.code == client.CodeStorageFull {
			continue // no read fails like that
		}
		for _, path := range []string{"/version/registry", "/version/entities/a", "/version/history", "/version/receipts/1"} {
			check(path, h.get(path), client.OutcomeNotApplied)
		}
	}

	// Routes about the node itself still work.
	for _, local := range []string{"/version/health", "/cluster", "/livez", "/readyz"} {
		if r := h.get(local); r.status != 200 {
			t.Errorf("%s: %d %s", local, r.status, r.body)
		}
	}
}

// TestDeadlineOfARead checks that a read that takes too long is NOT_READY.
func TestDeadlineOfARead(t *testing.T) {
	h := start(t)
	h.node.readErr = fmt.Errorf("waiting for revision 9: %w", context.DeadlineExceeded)
	h.get("/version/registry?min_revision=9").wantFailure(503, client.CodeNotReady)
}

// TestDefects checks that the cause of an internal error is only in the log.
//
// The response is a 500, with BUMP_FAILED on the routes that bump and the general code elsewhere. A write may have been applied, so
// its outcome is unknown, unlike that of a read or a dry run. The log line has the id of the request.
func TestDefects(t *testing.T) {
	const secret = "disk sector 7"
	defect := errors.New(secret)
	for name, c := range map[string]struct {
		prepare func(*fakeNode)
		request func(*harness) *reply
		code    client.Code
		outcome client.Outcome
	}{
		"bump": {
			prepare: func(n *fakeNode) { n.proposeErr = defect },
			request: func(h *harness) *reply { return h.post("/version/bump", bumpMain) },
			code:    client.CodeBumpFailed,
			outcome: client.OutcomeUnknown,
		},
		"batch": {
			prepare: func(n *fakeNode) { n.proposeErr = defect },
			request: func(h *harness) *reply { return h.post("/version/batch", `{"requests":[`+bumpMain+`]}`) },
			code:    client.CodeBumpFailed,
			outcome: client.OutcomeUnknown,
		},
		"bump without a transaction": {
			prepare: func(n *fakeNode) { n.answer = &fsm.Result{} },
			request: func(h *harness) *reply { return h.post("/version/bump", bumpMain) },
			code:    client.CodeBumpFailed,
			outcome: client.OutcomeUnknown,
		},
		"dry run": {
			prepare: func(n *fakeNode) { n.readErr = defect },
			request: func(h *harness) *reply { return h.post("/version/bump", `{"dryRun":true,`+bumpMain[1:]) },
			code:    client.CodeBumpFailed,
			outcome: client.OutcomeNotApplied,
		},
		"migrate": {
			prepare: func(n *fakeNode) { n.proposeErr = defect },
			request: func(h *harness) *reply { return h.post("/version/migrate", migrateBody(entityJSON())) },
			code:    client.CodeInternal,
			outcome: client.OutcomeUnknown,
		},
		"read": {
			prepare: func(n *fakeNode) { n.readErr = defect },
			request: func(h *harness) *reply { return h.get("/version/registry") },
			code:    client.CodeInternal,
			outcome: client.OutcomeNotApplied,
		},
		"history that cannot be signed": {
			prepare: func(n *fakeNode) { n.signErr = defect },
			request: func(h *harness) *reply { return h.get("/version/history") },
			code:    client.CodeInternal,
			outcome: client.OutcomeNotApplied,
		},
		"panic": {
			prepare: func(n *fakeNode) { n.panics = secret },
			request: func(h *harness) *reply { return h.get("/version/registry") },
			code:    client.CodeInternal,
			outcome: client.OutcomeNotApplied,
		},
	} {
		t.Run(name, func(t *testing.T) {
			h := start(t)
			c.prepare(h.node)
			r := c.request(h)
			if e := r.wantFailure(500, c.code); e.Outcome != c.outcome || strings.Contains(r.body, secret) {
				t.Errorf("answer is %s", r.body)
			}
			var found logged
			for _, line := range h.log.take() {
				if line.level == "error" {
					found = line
				}
			}
			text := fmt.Sprint(found.fields["error"])
			if name != "bump without a transaction" && !strings.Contains(text, secret) || found.fields["requestId"] != r.header.Get("Tes-Request-Id") {
				t.Errorf("logged %+v", found)
			}
			if name == "panic" && !strings.Contains(text, "harness_test.go") {
				t.Errorf("no stack in the log: %s", text)
			}
		})
	}
}

// TestAbort checks that a handler can close the connection with http.ErrAbortHandler.
func TestAbort(t *testing.T) {
	h := start(t)
	h.node.panics = http.ErrAbortHandler
	defer func() {
		if p := recover(); p != http.ErrAbortHandler {
			t.Errorf("recovered %v", p)
		}
	}()
	h.server.Handler().ServeHTTP(httptest.NewRecorder(), httptest.NewRequest("GET", "http://n1/version/registry", nil))
}

// TestUnsignedResponse checks that a bump which was applied but cannot be signed has an unknown outcome, and that a retry
// with its key gets the result without bumping again.
func TestUnsignedResponse(t *testing.T) {
	h := start(t) // at revision 1
	h.node.signErr = cluster.ErrNotReady
	h.post("/version/bump", bumpMain, "Idempotency-Key: k").wantFailure(504, client.CodeOutcomeUnknown)
	h.get("/version/receipts/1").wantFailure(503, client.CodeNotReady)
	h.node.signErr = nil
	r := h.post("/version/bump", bumpMain, "Idempotency-Key: k")
	if got := decodeAs[client.BumpResponse](r); got.Revision != 2 || r.header.Get("Idempotency-Replayed") != "true" {
		t.Errorf("got %+v", got)
	}
}

// TestUnfounded checks that a node without a cluster answers 503 for all data, but still reports on itself.
func TestUnfounded(t *testing.T) {
	h := startEmpty(t, newUnfoundedNode())
	for _, path := range []string{"/version/registry", "/registries/x/version/registry", "/version/history", "/version/receipts/1", "/version/entities/a"} {
		r := h.get(path)
		if r.wantFailure(503, client.CodeNotReady); r.header.Get("Tes-Cluster") != "" {
			t.Errorf("headers are %v", r.header)
		}
	}
	h.post("/version/bump", bumpMain).wantFailure(503, client.CodeNotReady)
	h.post("/version/bump", `{"scope":"patch","dryRun":true}`).wantFailure(503, client.CodeNotReady)
	h.post("/version/migrate", migrateBody(entityJSON())).wantFailure(503, client.CodeNotReady)
	for _, path := range []string{"/version/health", "/registries/x/version/health"} {
		if got := decodeAs[client.Health](h.get(path)); got.Lifecycle != "BLOCKED" || got.Role != "nonvoter" || got.ClusterID != "" || got.Revision != 0 {
			t.Errorf("health is %+v", got)
		}
	}
	if got := h.get("/cluster").body; got != `{"clusterId":"","leader":"","term":0,"nodes":[],"node":"n1","level":1,"connections":[]}` {
		t.Errorf("cluster is %s", got)
	}
}

// TestDrain checks that a server that shuts down serves only what is about its node.
func TestDrain(t *testing.T) {
	h := start(t)
	h.server.Drain()
	for _, r := range []*reply{
		h.post("/version/bump", bumpMain), h.post("/version/batch", "{"), h.post("/version/migrate", ""),
		h.get("/version/registry"), h.get("/version/history"), h.get("/version/receipts/1"), h.get("/version/entities/a"),
	} {
		if e := r.wantFailure(503, client.CodeShuttingDown); e.Outcome != client.OutcomeNotApplied || r.header.Get("Retry-After") == "" {
			t.Errorf("error is %+v", e)
		}
	}
	for path, status := range map[string]int{"/version/health": 200, "/cluster": 200, "/livez": 200, "/readyz": 503, "/nope": 404} {
		if r := h.get(path); r.status != status {
			t.Errorf("%s: %d %s", path, r.status, r.body)
		}
	}
	h.get("/version/bump").wantFailure(405, client.CodeMethodNotAllowed)
	if r := h.get("/readyz?verbose"); !strings.Contains(r.body, "[-]shutdown: ") {
		t.Errorf("readyz says %q", r.body)
	}
}

// TestReadyz checks that /readyz gives JSON, or with ?verbose one line for each check, and a 503 that names the checks
// that fail.
func TestReadyz(t *testing.T) {
	h := start(t) // the fake node passes its two checks, leader and reads
	if r := h.get("/readyz"); r.status != 200 || r.body != `{"status":"ok"}` {
		t.Errorf("got %d %s", r.status, r.body)
	}
	for _, query := range []string{"verbose", "verbose=", "verbose=true"} {
		r := h.get("/readyz?" + query)
		if r.status != 200 || r.body != "[+]leader ok\n[+]reads ok\n" || r.header.Get("Content-Type") != "text/plain; charset=utf-8" {
			t.Errorf("%s: got %d %q %v", query, r.status, r.body, r.header)
		}
	}
	if r := h.get("/readyz?verbose=false"); r.body != `{"status":"ok"}` {
		t.Errorf("got %s", r.body)
	}

	// Two of three checks fail.
	h.node.checks = []cluster.Check{{Name: "leader", Detail: "none is known"}, {Name: "applied", OK: true, Detail: "ignored"}, {Name: "key", Detail: "differs"}}
	r := h.get("/readyz")
	e := r.wantFailure(503, client.CodeNotReady)
	if !strings.Contains(e.Message, "leader: none is known; key: differs") || strings.Contains(e.Message, "applied") || r.header.Get("Retry-After") == "" {
		t.Errorf("error is %+v", e)
	}
	r = h.get("/readyz?verbose")
	if want := "[-]leader: none is known\n[+]applied ok\n[-]key: differs\n"; r.status != 503 || r.body != want {
		t.Errorf("got %d %q, want %q", r.status, r.body, want)
	}
	c, err := client.New([]string{h.url}, client.WithHTTPClient(h.http))
	if err != nil {
		t.Fatal(err)
	}
	if report, err := c.Ready(t.Context()); err == nil || !strings.Contains(report, "[-]key: differs") {
		t.Errorf("the client reads %q, %v", report, err)
	}
}

// TestBrokenBody checks that a body whose reading fails halfway gets a 400.
func TestBrokenBody(t *testing.T) {
	h := start(t)
	req := httptest.NewRequest("POST", "http://n1/version/bump", io.MultiReader(strings.NewReader(`{"scope":`), failing{}))
	req.Header.Set("Content-Type", "application/json")
	w := httptest.NewRecorder()
	h.server.Handler().ServeHTTP(w, req)
	(&reply{t, w.Code, w.Header(), w.Body.String()}).wantFailure(400, client.CodeInvalidRequest)
}

type failing struct{}

func (failing) Read([]byte) (int, error) { return 0, io.ErrUnexpectedEOF }

// TestNew checks that a server needs a node, a log, a valid default registry and an alarm timeout.
func TestNew(t *testing.T) {
	good := httpapi.Config{Node: newFakeNode(keepAll), DefaultRegistry: "r", AlarmTimeout: time.Minute, Log: &recorder{}}
	if s, err := httpapi.New(good); err != nil || s == nil {
		t.Fatal(err)
	}
	for name, spoil := range map[string]func(*httpapi.Config){
		"no node":      func(c *httpapi.Config) { c.Node = nil },
		"no log":       func(c *httpapi.Config) { c.Log = nil },
		"no registry":  func(c *httpapi.Config) { c.DefaultRegistry = "" },
		"bad registry": func(c *httpapi.Config) { c.DefaultRegistry = "a/b" },
		"no timeout":   func(c *httpapi.Config) { c.AlarmTimeout = 0 },
	} {
		cfg := good
		spoil(&cfg)
		if _, err := httpapi.New(cfg); err == nil {
			t.Errorf("%s: no error", name)
		}
	}
}

// TestClientUnderstands checks that the server accepts what the Go client sends, and that the client can read the
// responses.
func TestClientUnderstands(t *testing.T) {
	h := start(t)
	c, err := client.New([]string{h.url}, client.WithHTTPClient(h.http))
	if err != nil {
		t.Fatal(err)
	}
	ctx := t.Context()
	bumped, err := c.Bump(ctx, client.BumpRequest{Scope: client.Patch, EntityID: "component:shop", Cascade: new(false), ExpectedVersion: "1.2.3", Reason: "r"})
	if err != nil || bumped.Changes[0].EntityID != "component:shop" {
		t.Errorf("bump: %+v, %v", bumped, err)
	}
	if _, err = c.Batch(ctx, client.BatchRequest{Requests: []client.BumpRequest{{Scope: client.Minor, EntityID: "global:main"}}, DryRun: true}); err != nil {
		t.Error(err)
	}
	registry, err := c.Registry(ctx, client.RegistryOptions{Type: "component", DisplayInUI: new(false), Query: "shop"})
	if err != nil || len(registry.Entities) != 1 {
		t.Fatalf("registry: %+v, %v", registry, err)
	}
	all, err := c.Registry(ctx, client.RegistryOptions{})
	if err != nil {
		t.Fatal(err)
	}
	again, err := c.Migrate(ctx, client.MigrateRequest{Source: "s", Entities: all.Entities})
	if err != nil || again.Migrated { // the registry is not empty, so nothing is imported
		t.Errorf("migrate: %+v, %v", again, err)
	}
	if _, err := c.Entity(ctx, "@babel/core"); err != nil {
		t.Error(err)
	}
	if _, err := c.Entity(ctx, "nope"); err == nil {
		t.Error("no error")
	}
}

// leavingClient records a response, and leaves once a stream has begun. An event stream would otherwise never end.
type leavingClient struct {
	*httptest.ResponseRecorder
	leave context.CancelFunc
}

func (c leavingClient) Flush() { c.leave() }

// FuzzHandler sends any request. The response is never an internal error, and only the list of entities is redirected.
func FuzzHandler(f *testing.F) {
	for _, seed := range [][4]string{
		{"POST", "/version/bump", "", `{"scope":"patch","entityId":"global:main"}`},
		{"POST", "/registries/x/version/migrate", "", `{"source":"s","entities":[]}`},
		{"GET", "/version/history", "after=1&limit=2&last=3", ""},
		{"GET", "/version/entities/%2F..%2Fx", "consistency=stale&min_revision=18446744073709551615", ""},
		{"HEAD", "/version/receipts/18446744073709551615", "max_stale=1h", ""},
		{"GET", "/version/entities", "type=api", ""},
		{"GET", "/registries/x/version/entities", "", ""},
		{"GET", "/version/releases", "entityId=global:main&range=%5E1.0", ""},
		{"GET", "/releases", "scheme=semver&since=2020-01-01&after=1700000000000,default,global:main,1.0.0", ""},
		{"GET", "/version/events", "", ""},
		{"GET", "/version/events", "since=0&receipts=true&entity=*", ""},
		{"PUT", "//", ";&%", "\x00"},
		{"*", "*", "?", "null"},
		{"CONNECT", "", "", ""},
	} {
		f.Add(seed[0], seed[1], seed[2], seed[3], "")
	}
	for _, header := range []string{
		"If-Match: " + tag(1), `If-None-Match: W/"1", *`, "Idempotency-Key: k", "Authorization: Bearer a.b.c",
		"Origin: https://app.example", "Content-Type: application/json; charset=utf-16", "Accept: text/html;q=0.9",
	} {
		f.Add("POST", "/version/bump", "", `{"scope":"patch"}`, header)
		f.Add("GET", "/version/registry", "", "", header)
	}
	s, err := httpapi.New(httpapi.Config{
		Node: newFakeNode(keepLast(2)), DefaultRegistry: defaultRegistry, AlarmTimeout: time.Minute, MaxConnections: 1, Log: &recorder{},
	})
	if err != nil {
		f.Fatal(err)
	}
	migrate := httptest.NewRequest("POST", "http://n1/version/migrate", strings.NewReader(`{"source":"s","entities":`+example()+`}`))
	migrate.Header.Set("Content-Type", "application/json")
	migrated := httptest.NewRecorder()
	s.Handler().ServeHTTP(migrated, migrate)
	if migrated.Code != 200 {
		f.Fatalf("migrate: status %d: %s", migrated.Code, migrated.Body)
	}
	f.Fuzz(func(t *testing.T, method, path, query, body, header string) {
		ctx, leave := context.WithCancel(t.Context())
		defer leave()
		req := httptest.NewRequestWithContext(ctx, "GET", "http://n1/", strings.NewReader(body))
		req.Method = method
		req.URL.Path, req.URL.RawPath, req.URL.RawQuery = path, path, query
		req.Header.Set("Content-Type", "application/json")
		if name, value, ok := strings.Cut(header, ": "); ok {
			req.Header.Set(name, value)
		}
		w := leavingClient{httptest.NewRecorder(), leave}
		s.Handler().ServeHTTP(w, req)
		location, _, _ := strings.Cut(w.Header().Get("Location"), "?")
		leadsToEntities := w.Code == 307 && strings.HasSuffix(path, "entities") && location == "registry"
		isInternalError := w.Code >= 500 && w.Code != 503
		isOtherRedirect := w.Code/100 == 3 && w.Code != 304 && !leadsToEntities
		if isInternalError || isOtherRedirect {
			t.Errorf("%s %q ?%q %q with %q: %d %s", method, path, query, body, header, w.Code, w.Body)
		}
	})
}
