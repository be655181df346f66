package httpapi_test

import (
	"bytes"
	"encoding/json"
	"flag"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cluster"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/httpapi"
)

var _ httpapi.Node = (*cluster.Node)(nil)

var update = flag.Bool("update", false, "rewrite testdata/responses with what the server answers now")

// golden compares an indented body with a file.
func (r *reply) golden(name string) {
	r.t.Helper()
	var got bytes.Buffer
	if err := json.Indent(&got, []byte(r.body), "", "  "); err != nil {
		r.t.Fatalf("%s: status %d, %q: %v", name, r.status, r.body, err)
	}
	got.WriteByte('\n')
	path := filepath.Join("testdata", "responses", name+".json")
	if *update {
		if err := os.WriteFile(path, got.Bytes(), 0o644); err != nil {
			r.t.Fatal(err)
		}
	}
	want, err := os.ReadFile(path)
	if err != nil {
		r.t.Fatal(err)
	}
	if diff := cmp.Diff(string(want), got.String()); diff != "" {
		r.t.Errorf("%s (-want +got):\n%s", name, diff)
	}
}

// TestResponses compares the body of every kind of success, and of errors, with a file. The cluster's id,
// key and clock are fixed, so ids and signatures are, too.
//
// The requests run in order on one node, and each body must equal testdata/responses/NAME.json. A reservation has the number of the
// revision that made it, here 6 and 10. After an intended change, rewrite the files with -update.
func TestResponses(t *testing.T) {
	h := startEmpty(t, newFakeNode(keepAll))
	h.node.members = []cluster.Member{
		{ID: "n2", RaftAddress: "127.0.0.1:9002", Voter: true},
		{ID: "n1", RaftAddress: "127.0.0.1:9001", Voter: true, Status: &h.node.status},
	}
	for _, c := range []struct{ name, method, path, body string }{
		{"migrate", "POST", "/version/migrate", `{"source":"test","entities":` + example() + `}`},
		{"migrate-again", "POST", "/version/migrate", migrateBody(entityJSON())},
		{"bump-dry-run", "POST", "/version/bump", `{"scope":"minor","entityId":"global:main","dryRun":true}`},
		{"bump", "POST", "/version/bump", `{"scope":"minor","entityId":"global:main","reason":"why not"}`},
		{"batch-dry-run", "POST", "/version/batch", `{"dryRun":true,"requests":[{"scope":"patch","entityId":"@babel/core"}]}`},
		{"batch", "POST", "/version/batch", `{"requests":[{"scope":"patch","entityId":"@babel/core"},{"scope":"major","entityId":"global:main"},{"scope":"patch","entityId":"global:main","cascade":false,"expectedVersion":"2.0.0"}]}`},
		{"registry", "GET", "/version/registry", ""},
		{"registry-page", "GET", "/registries/tes-registry-v1/version/registry?limit=1&displayInUi=false", ""},
		{"entity", "GET", "/version/entities/component:shop", ""},
		{"put", "PUT", "/version/entities/x", entityJSON()},
		{"put-unchanged", "PUT", "/version/entities/x", entityJSON()},
		{"delete", "DELETE", "/version/entities/x", ""},
		{"registries", "GET", "/registries", ""},
		{"history", "GET", "/version/history?receipts=true", ""},
		{"history-page", "GET", "/version/history?limit=1&after=1", ""},
		{"receipt", "GET", "/version/receipts/2", ""},
		{"health", "GET", "/version/health", ""},
		{"cluster", "GET", "/cluster", ""},
		{"livez", "GET", "/livez", ""},
		{"readyz", "GET", "/readyz", ""},
		{"error", "POST", "/version/batch", `{"requests":[{"scope":"patch","entityId":"a b"}]}`},
		{"error-invalid", "POST", "/registries/new/version/migrate", migrateBody(entityJSON(`1.0.0`, `latest`))},
		{"reserve-dry-run", "POST", "/version/reservations", `{"scope":"preminor","preid":"rc","entityId":"global:main","dryRun":true}`},
		{"reserve", "POST", "/version/reservations", `{"scope":"preminor","preid":"rc","entityId":"global:main","ref":"4e8f8e5","reason":"why not"}`},
		{"commit", "POST", "/version/reservations/6/commit", `{"ref":"sha256:1"}`},
		{"revert", "POST", "/version/revert", `{"revision":7,"reason":"it was not ready"}`},
		{"bump-exact", "POST", "/version/bump", `{"version":"3.0.0-rc.1+linux","entityId":"global:main","ref":"4e8f8e5"}`},
		{"reserve-exact", "POST", "/version/reservations", `{"version":"3.0.0","entityId":"global:main"}`},
		{"abandon", "POST", "/version/reservations/10/abandon", ``},
		{"reservation", "GET", "/version/reservations/10", ""},
		{"reservations", "GET", "/version/reservations?state=all&limit=1&entityId=global:main", ""},
		{"history-reservations", "GET", "/version/history?after=5&receipts=true&entityId=component:shop", ""},
	} {
		h.do(c.method, c.path, c.body).golden(c.name)
	}
}

// TestBump checks that the headers, the body and the receipt of a bump agree, and that the receipt verifies.
func TestBump(t *testing.T) {
	h := start(t) // at revision 1; global:main is at 1.0, and component:shop is linked to it
	r := h.post("/version/bump", `{"scope":"patch","entityId":"global:main"}`, `If-Match: "1"`)
	got := decodeAs[client.BumpResponse](r)
	for name, want := range map[string]string{
		"Tes-Sig": got.Signature, "ETag": tag(2), "Tes-Revision": "2", "Tes-Node": "n1", "Tes-Cluster": clusterID,
		"Content-Type": "application/json", "Idempotency-Replayed": "",
	} {
		if r.header.Get(name) != want {
			t.Errorf("header %s is %q, want %q", name, r.header.Get(name), want)
		}
	}
	if got.Revision != 2 || len(got.Bumped) != 2 || got.Bumped[0].CurrentVersion != "1.0.1" || got.Bumped[1].ID != "component:shop" {
		t.Errorf("got %+v", got)
	}
	receipt := decodeAs[client.Receipt](h.get("/version/receipts/2"))
	if receipt.Signature != got.Signature || receipt.KeyID != got.KeyID {
		t.Errorf("receipt %+v is not that of %+v", receipt, got)
	}
	if _, err := (client.Verifier{Key: signingKey()}).VerifyReceipt(receipt); err != nil {
		t.Error(err)
	}
	if h.node.deadline <= 0 || h.node.deadline.Seconds() > 10 {
		t.Errorf("the deadline was %v away, want 10 s", h.node.deadline)
	}
}

// TestPlanEqualsBump checks that a dry run returns what the bump then does.
func TestPlanEqualsBump(t *testing.T) {
	for name, c := range map[string]struct{ route, request string }{
		"bump":  {"/version/bump", `"scope":"major","entityId":"global:main"`},
		"alone": {"/version/bump", `"scope":"major","entityId":"component:shop","cascade":false`},
		"batch": {"/version/batch", `"requests":[{"scope":"minor","entityId":"global:main"},{"scope":"minor","entityId":"@babel/core"}]`},
	} {
		t.Run(name, func(t *testing.T) {
			h := start(t)
			before := h.stateHash()
			plan := h.post(c.route, `{"dryRun":true,`+c.request+`}`, "Idempotency-Key: k")
			if h.stateHash() != before || plan.header.Get("Tes-Sig") != "" {
				t.Error("the plan left traces")
			}
			if o := h.node.reads[len(h.node.reads)-1]; o.Mode != cluster.Linearizable || o.MinRevision != 0 {
				t.Errorf("planned on a read with %+v", o)
			}
			done := h.post(c.route, `{`+c.request+`}`, "Idempotency-Key: k", "If-Match: "+plan.header.Get("ETag"))
			var planned, got map[string]any
			for body, to := range map[string]*map[string]any{plan.body: &planned, done.body: &got} {
				if err := json.Unmarshal([]byte(body), to); err != nil {
					t.Fatal(err)
				}
			}
			for _, field := range []string{"transactionId", "timestamp", "signature", "keyId"} {
				if planned[field] != nil || got[field] == nil {
					t.Errorf("%s: planned %v, got %v", field, planned[field], got[field])
				}
			}
			for _, field := range []string{"bumped", "changes", "results", "registryId"} {
				if diff := cmp.Diff(planned[field], got[field]); diff != "" {
					t.Errorf("%s (-planned +done):\n%s", field, diff)
				}
			}
		})
	}
}

// TestIdempotency checks that a write that is repeated with its idempotency key gets the first response, and that the
// key fits no other request.
func TestIdempotency(t *testing.T) {
	h := start(t)
	const bump = `{"scope":"patch","entityId":"global:main"}`
	first := h.post("/version/bump", bump, "Idempotency-Key: k1", `If-Match: "1"`)
	h.post("/version/bump", `{"scope":"major","entityId":"component:shop"}`)

	// The same request in another spelling is replayed, although the registry has moved on.
	again := h.post("/registries/tes-registry-v1/version/bump", ` { "entityId":"global:main", "cascade":true, "scope":"patch" } `,
		"Idempotency-Key: k1", `If-Match: "1"`)
	if first.body != again.body || again.status != 200 {
		t.Errorf("the repeat answers\n%s, want\n%s", again.body, first.body)
	}
	if again.header.Get("Idempotency-Replayed") != "true" || again.header.Get("Tes-Sig") != first.header.Get("Tes-Sig") || again.header.Get("ETag") != tag(2) {
		t.Errorf("headers are %v", again.header)
	}

	// A different request with that key is refused.
	for name, c := range map[string]struct {
		path, body string
		headers    []string
	}{
		"other body":     {"/version/bump", `{"scope":"minor","entityId":"global:main"}`, []string{`If-Match: "1"`}},
		"other If-Match": {"/version/bump", bump, []string{`If-Match: "2"`}},
		"no If-Match":    {"/version/bump", bump, nil},
		"other route":    {"/version/batch", `{"requests":[` + bump + `]}`, nil},
	} {
		r := h.post(c.path, c.body, append(c.headers, "Idempotency-Key: k1")...)
		if e := r.wantFailure(422, client.CodeIdempotencyKeyReused); e.Outcome != client.OutcomeRejected {
			t.Errorf("%s: outcome is %s", name, e.Outcome)
		}
	}
	h.post("/registries/other/version/bump", bump, "Idempotency-Key: k1").wantFailure(404, client.CodeRegistryNotFound)

	// A refusal by the state machine is stored under its key.
	const refused = `{"scope":"patch","entityId":"late"}`
	h.post("/version/bump", refused, "Idempotency-Key: k2").wantFailure(404, client.CodeEntityNotFound)
	r := h.post("/version/bump", refused, "Idempotency-Key: k2")
	if r.wantFailure(404, client.CodeEntityNotFound); r.header.Get("Idempotency-Replayed") != "true" {
		t.Error("a refusal was not kept under its key")
	}

	// A malformed request never reaches the log, so its key stays free.
	h.post("/version/bump", `{"scope":"huge"}`, "Idempotency-Key: k3").wantFailure(400, client.CodeInvalidRequest)
	if r := h.post("/version/bump", bump, "Idempotency-Key: k3"); r.status != 200 {
		t.Errorf("what is refused before the log must not be kept: %s", r.body)
	}
}

// TestMigrate checks that an import fills an empty registry once, whether it is the default one or a new one.
func TestMigrate(t *testing.T) {
	h := startEmpty(t, newFakeNode(keepAll))
	body := `{"source":"file","entities":` + example() + `}`
	for _, prefix := range []string{"", "/registries/team-a"} {
		// The first import brings the example's four entities, and two remarks about them.
		first := decodeAs[client.MigrateResponse](h.post(prefix+"/version/migrate", body, "Idempotency-Key: m"+prefix))
		if !first.Migrated || first.EntitiesMigrated != 4 || first.Revision != 1 || first.TransactionID == "" || !first.Validation.Valid {
			t.Errorf("%q: got %+v", prefix, first)
		}
		if codes := first.Validation.Info; len(codes) != 2 || codes[0].Code != "NOT_STRICT_SEMVER" {
			t.Errorf("info is %+v", codes)
		}

		// With the same key, the response is replayed.
		replayed := h.post(prefix+"/version/migrate", body, "Idempotency-Key: m"+prefix)
		if diff := cmp.Diff(first, decodeAs[client.MigrateResponse](replayed)); diff != "" {
			t.Errorf("replay (-first +again):\n%s", diff)
		}

		// Without the key, nothing is imported or signed.
		second := h.post(prefix+"/version/migrate", body)
		if got := decodeAs[client.MigrateResponse](second); got.Migrated || got.EntitiesMigrated != 0 || got.Revision != 1 || got.TransactionID != "" {
			t.Errorf("second time: %+v", got)
		}
		if second.header.Get("Tes-Sig") != "" || strings.Contains(second.body, "signature") {
			t.Error("the second time there was something to sign")
		}
	}

	// Only the two real imports are logged.
	lines := h.log.take()
	if len(lines) != 2 || lines[0].message != "migration_complete" || lines[1].fields["target"] != "team-a" ||
		lines[1].fields["source"] != "file" || lines[1].fields["entitiesMigrated"] != 4 {
		t.Errorf("log is %+v", lines)
	}
	if got := decodeAs[client.Health](h.get("/registries/team-a/version/health")); got.RegistryID != "team-a" || got.Revision != 1 {
		t.Errorf("health is %+v", got)
	}
}

// TestTelemetry checks that a bump is logged once, with its outcome.
func TestTelemetry(t *testing.T) {
	h := start(t)
	const bump = `{"scope":"patch","entityId":"global:main"}`
	h.post("/version/bump", bump, "Idempotency-Key: k")                                 // a success
	h.post("/version/bump", bump, "Idempotency-Key: k")                                 // a replay, which is not logged
	h.post("/version/bump", `{"scope":"patch","entityId":"global:main","dryRun":true}`) // not logged
	h.post("/version/bump", `{"scope":"x"}`)                                            // malformed, and not logged
	h.post("/version/bump", `{"scope":"patch","entityId":"nope"}`)                      // a failure
	h.post("/version/batch", `{"requests":[`+bump+`]}`)                                 // a success
	var got []string
	for _, line := range h.log.take() {
		got = append(got, line.message)
		for _, name := range []string{"scope", "entityId", "duration", "entitiesBumped", "hsl", "threadGroup", "threadId"} {
			if _, ok := line.fields[name]; !ok {
				t.Errorf("%s lacks %s", line.message, name)
			}
		}
		if line.fields["threadGroup"] != "VERSION_MANAGEMENT" || line.fields["threadId"] != "0x6001" {
			t.Errorf("fields are %v", line.fields)
		}
	}
	want := []string{"version_bump_success", "version_bump_failed", "version_bump_success"}
	if !slices.Equal(got, want) {
		t.Errorf("logged %v, want %v", got, want)
	}
}

// TestTelemetryOfRefusedCallers checks that a bump is logged unless its caller may neither read nor bump.
func TestTelemetryOfRefusedCallers(t *testing.T) {
	h := start(t)
	h.grant("root", "admin")
	h.grant("reader", "read")
	h.grant("bumper", "bump")
	h.grantInRegistries("stranger", "other", "read", "bump")
	h.change(fsm.RevokeAccess{Name: fsm.Anonymous})
	for token, want := range map[string][]string{
		"reader":   {"version_bump_failed"},
		"bumper":   {"version_bump_success"},
		"stranger": nil,
		"unknown":  nil,
	} {
		h.post("/version/bump", `{"scope":"patch","entityId":"global:main"}`, bearer(token))
		var got []string
		for _, line := range h.log.take() {
			if strings.HasPrefix(line.message, "version_bump_") {
				got = append(got, line.message)
			}
		}
		if !slices.Equal(got, want) {
			t.Errorf("the bump of %s logged %v, want %v", token, got, want)
		}
	}
}

// TestRequestID checks that the server keeps a client's request id if it has up to 128 ASCII letters, digits and characters
// of "._:/+=-", and replaces any other.
func TestRequestID(t *testing.T) {
	h := start(t)
	for id, keep := range map[string]bool{
		"abc-1:2/3": true, strings.Repeat("x", 128): true, strings.Repeat("x", 129): false, "a b": false, `"x"`: false, "é": false,
	} {
		got := h.get("/nope", "X-Request-Id: "+id)
		if e := got.failure(); (e.Context.RequestID == id) != keep || got.header.Get("Tes-Request-Id") != e.Context.RequestID {
			t.Errorf("id %q became %q", id, e.Context.RequestID)
		}
	}
}
