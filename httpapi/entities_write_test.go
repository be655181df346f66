package httpapi_test

import (
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/tesd/tesd/client"
)

// put puts an entity at the path of x.
func (h *harness) put(body string, headers ...string) *reply {
	h.t.Helper()
	return h.do("PUT", "/version/entities/x", body, headers...)
}

// TestPutAndDelete checks the response, the receipt and the replay of each write in an entity's life: create, replace,
// delete, and create again. The registry starts at revision 1. The body is the entity x at 1.0.0 with the name X, and the
// arguments of entityJSON are pairs of old and new text.
func TestPutAndDelete(t *testing.T) {
	h := start(t)

	// Creating x gives a signed transaction without an old version.
	created := h.put(entityJSON(), "If-None-Match: *", `If-Match: "1"`, "Idempotency-Key: k1")
	got := decodeAs[client.EntityWriteResponse](created)
	if got.Revision != 2 || len(got.Changes) != 1 || got.Changes[0].OldVersion != nil || *got.Changes[0].NewVersion != "1.0.0" ||
		got.Entity == nil || got.Entity.DisplayName != "X" || got.TransactionID == "" || got.Signature == "" || got.KeyID == "" || got.Timestamp == 0 {
		t.Errorf("created: %+v", got)
	}
	if created.header.Get("Tes-Sig") != got.Signature || created.header.Get("ETag") != tag(2) {
		t.Errorf("headers are %v", created.header)
	}
	receipt := decodeAs[client.Receipt](h.get("/version/receipts/2"))
	if receipt.Signature != got.Signature {
		t.Errorf("receipt %+v is not that of %+v", receipt, got)
	}
	if _, err := (client.Verifier{Key: signingKey()}).VerifyReceipt(receipt); err != nil {
		t.Error(err)
	}

	// A replace keeps the version, whether it is given or not.
	renamed := entityJSON(`"currentVersion":"1.0.0",`, "", `"X"`, `"Y"`)
	got = decodeAs[client.EntityWriteResponse](h.put(renamed))
	if got.Revision != 3 || *got.Changes[0].OldVersion != "1.0.0" || *got.Changes[0].NewVersion != "1.0.0" || got.Entity.CurrentVersion != "1.0.0" {
		t.Errorf("replaced: %+v", got)
	}

	// A put that changes nothing makes no transaction.
	same := h.put(entityJSON(`"X"`, `"Y"`))
	if got = decodeAs[client.EntityWriteResponse](same); got.Revision != 3 || len(got.Changes) != 0 || got.TransactionID != "" || got.Entity == nil {
		t.Errorf("unchanged: %+v", got)
	}
	if same.header.Get("Tes-Sig") != "" || same.header.Get("ETag") != tag(3) || strings.Contains(same.body, "signature") || !strings.Contains(same.body, `"changes":[]`) {
		t.Errorf("unchanged: %v %s", same.header, same.body)
	}

	// The first answer comes again, whatever has happened since.
	again := h.put(` `+entityJSON(), "If-None-Match: *", `If-Match: "1"`, "Idempotency-Key: k1")
	if again.body != created.body || again.header.Get("Idempotency-Replayed") != "true" || again.header.Get("ETag") != tag(2) {
		t.Errorf("the repeat answers\n%s %v, want\n%s", again.body, again.header, created.body)
	}
	// Without If-None-Match, it is a different request.
	h.put(entityJSON(), `If-Match: "1"`, "Idempotency-Key: k1").wantFailure(422, client.CodeIdempotencyKeyReused)

	// A delete has no new version, and is replayed too.
	deleted := h.do("DELETE", "/version/entities/x", "", "Idempotency-Key: k2", `If-Match: "3"`)
	got = decodeAs[client.EntityWriteResponse](deleted)
	if got.Revision != 4 || *got.Changes[0].OldVersion != "1.0.0" || got.Changes[0].NewVersion != nil || got.Entity != nil || got.Signature == "" {
		t.Errorf("deleted: %+v", got)
	}
	if again := h.do("DELETE", "/version/entities/x", "", "Idempotency-Key: k2", `If-Match: "3"`); again.body != deleted.body || again.header.Get("Idempotency-Replayed") != "true" {
		t.Errorf("the repeat answers\n%s, want\n%s", again.body, deleted.body)
	}
	h.get("/version/entities/x").wantFailure(404, client.CodeEntityNotFound)

	// The id keeps its last version.
	e := h.put(entityJSON()).wantFailure(409, client.CodeVersionConflict)
	if !strings.Contains(e.Message, "1.0.0") || e.Details[0].Path != "currentVersion" {
		t.Errorf("error is %+v", e)
	}
	got = decodeAs[client.EntityWriteResponse](h.put(entityJSON("1.0.0", "v1.1")))
	if got.Revision != 5 || got.Entity.CurrentVersion != "v1.1" {
		t.Errorf("back: %+v", got)
	}
	if history := decodeAs[client.HistoryResponse](h.get("/version/history?entityId=x")); len(history.Events) != 4 {
		t.Errorf("the history has %d events of it, want 4", len(history.Events))
	}
}

// TestDefaults checks that a put and an import fill in the fields that an entity leaves out, and keep an explicit "" or
// false.
func TestDefaults(t *testing.T) {
	h := start(t)
	put := decodeAs[client.EntityWriteResponse](h.put(`{"id":"x","currentVersion":"1.0.0","files":[{"path":"p","pattern":"(x)"}]}`)).Entity
	want := client.Entity{ID: "x", Type: "component", CurrentVersion: "1.0.0", UpdateStrategy: "independent", DisplayInUI: true, DisplayName: "x",
		Files: []client.File{{Path: "p", Pattern: "(x)"}}}
	if diff := cmp.Diff(&want, put); diff != "" {
		t.Errorf("put (-want +got):\n%s", diff)
	}
	h.do("POST", "/registries/new/version/migrate", `{"source":"s","entities":[{"id":"a","currentVersion":"1","displayName":"","displayInUi":false},`+
		`{"id":"b","currentVersion":"1","parentVersionId":"a"}]}`)
	entities := decodeAs[client.RegistryResponse](h.get("/registries/new/version/registry")).Entities
	imported := []client.Entity{
		{ID: "a", Type: "component", CurrentVersion: "1", UpdateStrategy: "independent", Files: []client.File{}},
		{ID: "b", Type: "component", CurrentVersion: "1", UpdateStrategy: "linked-to-parent", ParentVersionID: "a", DisplayInUI: true, DisplayName: "b", Files: []client.File{}},
	}
	if diff := cmp.Diff(imported, entities); diff != "" {
		t.Errorf("migrated (-want +got):\n%s", diff)
	}
}

// TestPutMakesRegistry checks that only a successful put creates a registry, and that a bump, a delete or a refused put
// does not.
func TestPutMakesRegistry(t *testing.T) {
	h := start(t) // the default registry has four entities at revision 1
	for path, body := range map[string]string{"bump": `{"scope":"patch"}`, "batch": `{"requests":[{"scope":"patch"}]}`} {
		h.post("/registries/new/version/"+path, body).wantFailure(404, client.CodeRegistryNotFound)
	}
	h.do("DELETE", "/registries/new/version/entities/x", "").wantFailure(404, client.CodeRegistryNotFound)
	h.do("PUT", "/registries/new/version/entities/x", entityJSON(), `If-Match: "1"`).wantFailure(412, client.CodeRevisionMismatch)
	h.do("PUT", "/registries/new/version/entities/x", entityJSON(`"files"`, `"parentVersionId":"nope","files"`)).wantFailure(422, client.CodeRegistryInvalid)
	if got := decodeAs[client.RegistriesResponse](h.get("/registries")); len(got.Registries) != 1 {
		t.Errorf("registries are %+v", got.Registries)
	}

	// The new registry is then listed beside the default one.
	got := decodeAs[client.EntityWriteResponse](h.do("PUT", "/registries/new/version/entities/x", entityJSON()))
	if got.RegistryID != "new" || got.Revision != 1 {
		t.Errorf("got %+v", got)
	}
	want := []client.RegistrySummary{
		{RegistryID: "new", Revision: 1, Entities: 1, Lifecycle: "RUNNING"},
		{RegistryID: defaultRegistry, Revision: 1, Entities: 4, Lifecycle: "RUNNING"},
	}
	for i := range want {
		want[i].LastHash = decodeAs[client.Receipt](h.get("/registries/" + want[i].RegistryID + "/version/receipts/last")).Hash
		r, _ := h.node.View().Registry(want[i].RegistryID)
		want[i].StateBytes = r.Size()
	}
	if diff := cmp.Diff(want, decodeAs[client.RegistriesResponse](h.get("/registries?consistency=stale")).Registries); diff != "" {
		t.Errorf("registries (-want +got):\n%s", diff)
	}
}

// badEntityWrites returns puts and deletes that are refused.
func badEntityWrites() []refusal {
	const x, shop = "/version/entities/x", "/version/entities/component:shop"
	put := func(name, path, body string, status int, code client.Code, paths ...string) refusal {
		return refusal{name: "put " + name, method: "PUT", path: path, body: body, status: status, code: code, paths: paths}
	}
	with := func(r refusal, headers ...string) refusal { r.headers = headers; return r }
	shopWith := func(parent string) string {
		return entityJSON(`"x"`, `"component:shop"`, "1.0.0", "1.2.3", "independent", "linked-to-parent", `"files"`, `"parentVersionId":"`+parent+`","files"`)
	}
	return []refusal{
		put("without a body", x, "", 400, client.CodeInvalidRequest, ""),
		put("of no object", x, "[]", 400, client.CodeInvalidRequest, ""),
		put("with another id than the path's", "/version/entities/y", entityJSON(), 400, client.CodeInvalidRequest, "id"),
		put("with a bad id", "/version/entities/a%20b", entityJSON(`"x"`, `"a b"`), 400, client.CodeInvalidRequest, "id"),
		put("with an unknown field", x, entityJSON(`"type"`, `"owner":"me","type"`), 400, client.CodeInvalidRequest, "owner"),
		put("with a bad type", x, entityJSON(`component`, `thing`), 400, client.CodeInvalidRequest, "type"),
		put("with files that are null", x, entityJSON(`"files":[]`, `"files":null`), 400, client.CodeInvalidRequest, "files"),
		put("with an empty version", x, entityJSON(`"1.0.0"`, `""`), 400, client.CodeInvalidRequest, "currentVersion"),
		put("with null", x, entityJSON(`"1.0.0"`, `null`), 400, client.CodeInvalidRequest, "currentVersion"),
		with(put("with a tag", x, entityJSON(), 400, client.CodeInvalidRequest, "If-None-Match"), `If-None-Match: "3"`),
		with(put("as text", x, entityJSON(), 415, client.CodeUnsupportedMediaType), "Content-Type: text/plain"),
		put("too large", x, entityJSON(`"X"`, `"`+strings.Repeat("X", 1<<20)+`"`), 413, client.CodePayloadTooLarge),
		put("of content that is BAD_VERSION", x, entityJSON("1.0.0", "latest"), 422, client.CodeRegistryInvalid),
		put("of content that is BAD_PATTERN", x, entityJSON(`"files":[]`, fileJSON("pattern", `"("`)), 422, client.CodeRegistryInvalid),
		put("of content that is BAD_PATH", x, entityJSON(`"files":[]`, fileJSON("path", `"../a"`)), 422, client.CodeRegistryInvalid),
		put("of content that is NO_PARENT", x, entityJSON("independent", "linked-to-parent"), 422, client.CodeRegistryInvalid),
		put("of content that is MISSING_PARENT", shop, shopWith("nope"), 422, client.CodeRegistryInvalid),
		put("of content that is CYCLE", shop, shopWith("@babel/core"), 422, client.CodeRegistryInvalid),
		put("of another version", shop, entityJSON(`"x"`, `"component:shop"`), 409, client.CodeVersionConflict, "currentVersion"),
		with(put("of what exists", shop, entityJSON(`"x"`, `"component:shop"`), 409, client.CodeEntityExists), "If-None-Match: *"),
		with(put("at another revision", x, entityJSON(), 412, client.CodeRevisionMismatch, "If-Match"), `If-Match: "7"`),
		{name: "delete of what is not there", method: "DELETE", path: x, status: 404, code: client.CodeEntityNotFound},
		{name: "delete of what cannot be there", method: "DELETE", path: "/version/entities/a%20b", status: 404, code: client.CodeEntityNotFound},
		{name: "delete of a parent", method: "DELETE", path: shop, status: 409, code: client.CodeHasChildren},
		{name: "delete at another revision", method: "DELETE", path: x, headers: []string{`If-Match: "7"`}, status: 412, code: client.CodeRevisionMismatch},
		{name: "delete with a body", method: "DELETE", path: x, body: "{}", status: 400, code: client.CodeInvalidRequest, paths: []string{""}},
		{name: "delete with a parameter", method: "DELETE", path: x + "?force", status: 400, code: client.CodeInvalidRequest, paths: []string{"?force"}},
		{name: "registries by revision", method: http.MethodGet, path: "/registries?min_revision=1", status: 400, code: client.CodeInvalidRequest, paths: []string{"?min_revision"}},
		{name: "registries posted", path: "/registries", body: "{}", status: 405, code: client.CodeMethodNotAllowed},
		{name: "entity posted", path: x, body: entityJSON(), status: 405, code: client.CodeMethodNotAllowed},
	}
}

// TestPutWithoutVersion checks that a new entity needs a version, and that the refusal changes nothing. An existing
// entity may leave its version out, so only the state machine can refuse the request.
func TestPutWithoutVersion(t *testing.T) {
	h := start(t)
	before := h.stateHash()
	h.node.frozen = true // stops the clock, whose time is part of the state
	const withoutVersion = `{"id":"x","type":"component","updateStrategy":"independent","files":[],"displayInUi":true,"displayName":"X"}`

	e := h.put(withoutVersion).wantFailure(400, client.CodeInvalidRequest)

	if len(e.Details) != 1 || e.Details[0].Path != "currentVersion" {
		t.Errorf("the details are %+v, want one about currentVersion", e.Details)
	}
	if e.Outcome != client.OutcomeRejected {
		t.Errorf("the outcome is %q, want %q", e.Outcome, client.OutcomeRejected)
	}
	if h.stateHash() != before {
		t.Error("the refused request has changed the state")
	}
}

// TestIfMatch checks that If-Match accepts the current revision, which is 1, alone or in a list. A weak tag, or that of
// another cluster, never matches.
func TestIfMatch(t *testing.T) {
	h := start(t)
	registry := h.get("/version/registry").header.Get("ETag")
	for value, status := range map[string]int{
		`"1"`: 200, tag(1): 200, registry: 200, `"1", "2"`: 200, `"x","1"`: 200, tag(0) + "," + tag(1): 200, `*`: 200,
		`"2"`: 412, tag(2): 412, `"0", "2"`: 412, `W/"1"`: 412, "W/" + tag(1): 412, `"x"`: 412, `"01"`: 412,
		`"1-` + strings.Repeat("f", 32) + `"`: 412, `"18446744073709551616"`: 412,
	} {
		r := h.post("/version/bump", `{"scope":"patch","entityId":"global:main","dryRun":true}`, "If-Match: "+value)
		if r.status != status {
			t.Errorf("If-Match: %s: status %d, want %d: %s", value, r.status, status, r.body)
		}
	}

	// For a put, * means that the entity must exist.
	if e := h.put(entityJSON(), `If-Match: *`).wantFailure(412, client.CodeRevisionMismatch); !strings.Contains(e.Message, `"x"`) {
		t.Errorf("message is %q", e.Message)
	}
	h.put(entityJSON())
	if r := h.put(entityJSON(`"X"`, `"Y"`), `If-Match: *`); r.status != 200 {
		t.Errorf("replacing: status %d: %s", r.status, r.body)
	}
}

// TestDependencies checks that a dependent moves only for a step at least as large as its "from", which is patch by
// default.
func TestDependencies(t *testing.T) {
	h := start(t)
	const user = `{"id":"user","currentVersion":"1.0.0","dependsOn":[{"id":"component:shop","from":"minor"},{"id":"@babel/core"}]}`
	if r := h.do("PUT", "/version/entities/user", user); r.status != 200 || !strings.Contains(r.body, `"dependsOn":[{"id":"component:shop","from":"minor"},{"id":"@babel/core","from":"patch"}]`) {
		t.Fatal(r.body)
	}
	// moved bumps the shop, and returns each change as "ENTITY by CAUSE". The shop's own change has no cause.
	moved := func(scope string) (causes []string) {
		got := decodeAs[client.BumpResponse](h.post("/version/bump", `{"scope":"`+scope+`","entityId":"component:shop"}`))
		for _, change := range got.Changes {
			causes = append(causes, change.EntityID+" by "+change.Cause)
		}
		return causes
	}
	if got := moved("patch"); !slices.Equal(got, []string{"component:shop by "}) {
		t.Errorf("a patch moved %q", got)
	}
	if got := moved("minor"); !slices.Equal(got, []string{"component:shop by ", "user by component:shop"}) {
		t.Errorf("a minor step moved %q", got)
	}

	// An entity with dependents cannot be deleted, and "from" cannot be a pre-release scope.
	if e := h.do("DELETE", "/version/entities/component:shop", "").wantFailure(409, client.CodeHasChildren); !strings.Contains(e.Message, "dependents") {
		t.Error(e.Message)
	}
	h.do("PUT", "/version/entities/user", strings.Replace(user, "minor", "premajor", 1)).wantFailure(400, client.CodeInvalidRequest)
}
