package httpapi_test

import (
	"strings"
	"testing"

	"github.com/tesd/tesd/client"
)

// startWithSecrets starts a server with the tokens blind and reader, which may change the entities
// mine*. The ids and versions that they do not send contain "secret" or "77".
func startWithSecrets(t *testing.T) *harness {
	t.Helper()
	h := startEmpty(t, newFakeNode(keepAll))
	h.migrate("", `[
		{"id":"mine","currentVersion":"77.0.0"},
		{"id":"mine-old","currentVersion":"77.1.0"},
		{"id":"mine-count","scheme":"counter","currentVersion":"77"},
		{"id":"mine-date","scheme":"calver:YYYY.0M.MICRO","currentVersion":"2025.11.77"},
		{"id":"theirs","scheme":"counter","currentVersion":"77"},
		{"id":"secret","currentVersion":"77.2.0","parentVersionId":"mine"}]`)
	decodeAs[client.ReserveResponse](h.post("/version/reservations", `{"scope":"patch","entityId":"secret"}`))
	decodeAs[client.ApplyResponse](h.do("PUT", "/version/registry", `{"entities":[{"id":"mine-secret","formerly":"mine-old"}],"delete":["mine-old"]}`))
	h.grant("blind", "bump:mine*", "write:mine*")
	h.grant("reader", "read", "bump:mine*", "write:mine*")
	return h
}

// TestErrorsWithoutRead checks that a token without read gets the code of an error, but nothing
// from the registry, also in a replay. A token with read is told the reason.
func TestErrorsWithoutRead(t *testing.T) {
	for _, c := range []struct {
		name, request, body string
		code                client.Code
		hidden              string
	}{
		{
			name: "a version", request: "POST /version/bump", body: `{"scope":"patch","entityId":"mine","expectedVersion":"1.0.0"}`,
			code: client.CodeVersionConflict, hidden: "77.0.0",
		},
		{
			name: "a new id", request: "POST /version/bump", body: `{"scope":"patch","entityId":"mine-old"}`,
			code: client.CodeEntityNotFound, hidden: "mine-secret",
		},
		{name: "a child", request: "DELETE /version/entities/mine", code: client.CodeHasChildren, hidden: "secret"},
		{
			name: "the entity of a reservation", request: "POST /version/reservations/2/commit", body: `{}`,
			code: client.CodeForbidden, hidden: "secret",
		},
		{
			name: "a scheme in a refusal", request: "POST /version/bump", body: `{"version":"1.0.0","entityId":"mine-date"}`,
			code: client.CodeInvalidRequest, hidden: "YYYY",
		},
		{
			name: "a scheme in a validation", request: "PUT /version/entities/mine-date", body: `{"id":"mine-date","currentVersion":"?"}`,
			code: client.CodeRegistryInvalid, hidden: "YYYY",
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			h := startWithSecrets(t)
			method, path, _ := strings.Cut(c.request, " ")
			for _, token := range []string{"blind", "blind", "reader"} {
				r := h.do(method, path, c.body, bearer(token), "Idempotency-Key: "+token)
				if r.failure().Code != c.code || strings.Contains(r.body, c.hidden) != (token == "reader") {
					t.Errorf("%s got %s, want %s, with %q only for the reader", token, r.body, c.code, c.hidden)
				}
			}
		})
	}
}

// TestMalformedRequestsWithoutRead checks that a token without read still learns what is wrong with
// the request itself.
func TestMalformedRequestsWithoutRead(t *testing.T) {
	h := startWithSecrets(t)
	for _, c := range []struct{ request, body, want string }{
		{request: "POST /version/bump", body: `{"scope":"huge","entityId":"mine"}`, want: "scope: "},
		{request: "POST /version/bump", body: `{"scope":"patch","entityId":"theirs"}`, want: `may not bump "theirs"`},
		{
			request: "PUT /version/entities/mine-count", want: "/etc/version",
			body: `{"id":"mine-count","files":[{"path":"/etc/version","pattern":"(a)"}]}`,
		},
	} {
		method, path, _ := strings.Cut(c.request, " ")
		if got := h.do(method, path, c.body, bearer("blind")).failure().Message; !strings.Contains(got, c.want) {
			t.Errorf("%s %s: got %q, want %q in it", c.request, c.body, got, c.want)
		}
	}
}

// TestForeignEntitiesAreForbiddenFirst checks that no other error shows whether an entity exists
// that the token may not change.
func TestForeignEntitiesAreForbiddenFirst(t *testing.T) {
	h := startWithSecrets(t)
	for _, id := range []string{"theirs", "missing"} {
		invalid := `{"id":"` + id + `","currentVersion":"?"}`
		for name, r := range map[string]*reply{
			"an invalid put":   h.do("PUT", "/version/entities/"+id, invalid, bearer("blind")),
			"an invalid apply": h.do("PUT", "/version/registry", `{"entities":[`+invalid+`]}`, bearer("blind")),
			"its dry run":      h.do("PUT", "/version/registry", `{"dryRun":true,"entities":[`+invalid+`]}`, bearer("blind")),
			"If-Match":         h.do("PUT", "/version/entities/"+id, `{"id":"`+id+`"}`, bearer("blind"), "If-Match: *"),
		} {
			if r.status != 403 {
				t.Errorf("%s for %s: got %d %s, want 403", name, id, r.status, r.body)
			}
		}
	}
}

// TestForeignBatchIsNotProposed checks that the node itself refuses a batch with a foreign entity.
func TestForeignBatchIsNotProposed(t *testing.T) {
	h := startWithSecrets(t)
	before := h.node.proposals
	h.post("/version/batch", `{"requests":[{"scope":"patch","entityId":"secret"}]}`, bearer("blind")).wantFailure(403, client.CodeForbidden)
	if h.node.proposals != before {
		t.Error("the batch went into the log")
	}
}

// TestResultsWithoutRead checks that a write shows a token without read the entity that it names
// in full, but only the versions of a dependent, and of another member of its group.
func TestResultsWithoutRead(t *testing.T) {
	const claim = `"claim":{"source":{"commit":"c"},"basis":4,"run":"a","leaseMillis":60000}`
	for _, token := range []string{"blind", "reader"} {
		h := startEmpty(t, newFakeNode(keepAll))
		h.migrate("", `[
			{"id":"lib","currentVersion":"1.0.0","displayName":"My library","group":"libs"},
			{"id":"lib2","currentVersion":"1.0.0","displayName":"A secret twin","group":"libs"},
			{"id":"secret-tool","currentVersion":"2.0.0"},
			{"id":"app","currentVersion":"7.0.0","displayName":"A secret name","description":"A secret plan",
			 "labels":{"customer":"secret"},"dependsOn":[{"id":"lib"},{"id":"secret-tool"}]}]`)
		h.grant("blind", "bump:lib*")
		h.grant("reader", "read", "bump:lib*")
		for _, step := range []struct{ route, body string }{
			{"bump", `{"scope":"minor","entityId":"lib"}`},
			{"revert", `{"revision":2}`},
			{"batch", `{"requests":[{"scope":"minor","entityId":"lib"}]}`},
			{"reservations", `{"scope":"minor","entityId":"lib",` + claim + `}`},
			{"reservations/5/join", `{"run":"b","leaseMillis":60000}`},
			{"reservations/5/commit", `{}`},
		} {
			r := h.post("/version/"+step.route, step.body, bearer(token))

			if r.status != 200 || !strings.Contains(r.body, `"entityId":"app","newVersion":"7.`) {
				t.Errorf("%s as %s: got %d %s, want the version of app", step.route, token, r.status, r.body)
			}
			if strings.Contains(step.body, `"lib"`) && !strings.Contains(r.body, "My library") {
				t.Errorf("%s as %s: got %s, want the name of lib", step.route, token, r.body)
			}
			if got, want := strings.Contains(r.body, "secret"), token == "reader"; got != want {
				t.Errorf("%s as %s: the response describes other entities: %t, want %t\n%s", step.route, token, got, want, r.body)
			}
		}
	}
}
