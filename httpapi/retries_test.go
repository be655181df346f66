package httpapi_test

import (
	"testing"

	"github.com/tesd/tesd/client"
)

// A request is a request that a test sends more than once.
type request struct {
	method, path, body string
	headers            []string
}

func (h *harness) sendWithKey(r request, key string) *reply {
	h.t.Helper()
	return h.do(r.method, r.path, r.body, append([]string{"Idempotency-Key: " + key}, r.headers...)...)
}

// TestRetryThatMissesItsResult checks that the retry of an applied write has an unknown outcome if it cannot get the first result.
// The same request with a new key is still rejected, also when it is repeated.
func TestRetryThatMissesItsResult(t *testing.T) {
	const base, patch = "/registries/team/version", `{"entityId":"app","scope":"patch"}`
	deleteApp := request{method: "DELETE", path: base + "/entities/app"}
	bump := func(headers ...string) request { return request{"POST", base + "/bump", patch, headers} }
	for name, c := range map[string]struct {
		write, meanwhile request
		retryHeaders     []string // nil for those of the write
		want             client.Code
	}{
		"the registry was deleted": {
			write: bump(), meanwhile: request{method: "DELETE", path: "/cluster/registries/team"}, want: client.CodeRegistryNotFound,
		},
		"the entity that must exist was deleted": {
			write:     request{"PUT", base + "/entities/app", `{"id":"app","displayName":"App"}`, []string{"If-Match: *"}},
			meanwhile: deleteApp, want: client.CodeRevisionMismatch,
		},
		"the entity that gave the scheme was deleted": {
			write:     request{method: "PUT", path: base + "/registry", body: `{"entities":[{"id":"app","currentVersion":"1.0a1","displayName":"App"}]}`},
			meanwhile: deleteApp, want: client.CodeRegistryInvalid,
		},
		"another of two tags is chosen": {write: bump(`If-Match: "1", "9"`), meanwhile: bump(), want: client.CodeIdempotencyKeyReused},
		"the tag is of another cluster, as after a restore": {
			write: bump("If-Match: " + tag(1)), meanwhile: bump(), retryHeaders: []string{`If-Match: "1-ffff"`},
			want: client.CodeIdempotencyKeyReused,
		},
	} {
		t.Run(name, func(t *testing.T) {
			h := start(t)
			h.migrate("/registries/team", `[{"id":"app","currentVersion":"1.0a1","scheme":"pep440"}]`)
			decodeAs[any](h.sendWithKey(c.write, "first"))
			decodeAs[any](h.sendWithKey(c.meanwhile, "meanwhile"))
			if c.retryHeaders != nil {
				c.write.headers = c.retryHeaders
			}

			if got := h.sendWithKey(c.write, "first").failure(); got.Code != c.want || got.Outcome != client.OutcomeUnknown {
				t.Errorf("the retry got %s, %s, want %s, unknown", got.Code, got.Outcome, c.want)
			}
			for range 2 {
				if got := h.sendWithKey(c.write, "new").failure(); got.Outcome != client.OutcomeRejected {
					t.Errorf("the request with a new key got %s, %s, want rejected", got.Code, got.Outcome)
				}
			}
		})
	}
}

// TestOtherRequestWithAUsedKey checks that a request which is certainly no retry is rejected although its key has a result.
func TestOtherRequestWithAUsedKey(t *testing.T) {
	h := start(t)
	decodeAs[any](h.post("/version/bump", `{"entityId":"@babel/core","scope":"patch"}`, "Idempotency-Key: k", "If-Match: "+tag(1)))

	for _, r := range []request{
		{"POST", "/version/bump", `{"entityId":"@babel/core","scope":"major"}`, []string{"If-Match: " + tag(1)}},
		{"PUT", "/version/entities/new", `{"id":"new","currentVersion":"no version"}`, nil},
	} {
		if got := h.sendWithKey(r, "k").failure(); got.Outcome != client.OutcomeRejected {
			t.Errorf("%v got %s, %s, want rejected", r, got.Code, got.Outcome)
		}
	}
}

// TestRerunChangesETags checks that no read returns 304 after the rerun of a reservation has removed its contents.
func TestRerunChangesETags(t *testing.T) {
	const reserve, contents = `{"entityId":"app","scope":"minor","ref":"abcdef1"`, `,"contents":[{"entityId":"lib","version":"1.0.0"}]`
	for _, path := range []string{
		"/version/releases?state=all", "/version/releases?state=reserved&entityId=app&range=1",
		"/version/containing?component=lib@1&state=all", "/version/compare?from=app@1.0.0&to=app@1.1.0",
	} {
		h := startEmpty(t, newFakeNode(keepAll))
		h.migrate("", `[{"id":"app","currentVersion":"1.0.0"},{"id":"lib","currentVersion":"1.0.0"}]`)
		decodeAs[any](h.post("/version/reservations", reserve+contents+"}", "Idempotency-Key: k"))
		cached := "If-None-Match: " + h.get(path).header.Get("ETag")

		before := h.get(path, cached).status
		decodeAs[any](h.post("/version/reservations", reserve+"}", "Idempotency-Key: k"))
		after := h.get(path, cached).status

		if before != 304 || after != 200 {
			t.Errorf("%s returned %d before the rerun and %d after it, want 304 and 200", path, before, after)
		}
	}
}
