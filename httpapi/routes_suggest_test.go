package httpapi_test

import (
	"strings"
	"testing"

	"github.com/tesd/tesd/client"
)

// A 404 for a near miss names the route that was meant, and never one in another registry.
//
// A case without want must get no suggestion. Besides typos, the server knows a few paths that people often guess, such as
// /healthz, /watch and /entities.
func TestNearMissNamesTheRoute(t *testing.T) {
	h := start(t)
	for _, test := range []struct{ name, path, want string }{
		{name: "trailing slash", path: "/version/bump/", want: "POST /version/bump"},
		{name: "double slash", path: "//version/bump", want: "POST /version/bump"},
		{name: "capital letters", path: "/Version/Bump", want: "POST /version/bump"},
		{name: "first segment is missing", path: "/bump", want: "POST /version/bump"},
		{name: "typo", path: "/versions/bumb", want: "POST /version/bump"},
		{name: "exact name beats a similar one", path: "/unfreeze", want: "POST /version/unfreeze"},
		{name: "parameter", path: "/version/reservation/7/commit", want: "POST /version/reservations/{n}/commit"},
		{name: "route of the cluster", path: "/backup", want: "GET /cluster/backup"},
		{name: "another registry", path: "/registries/shop/bump", want: "POST /registries/shop/version/bump"},
		{name: "probe", path: "/healthz", want: "GET /readyz, GET /livez or GET /version/health"},
		{name: "registry alone", path: "/registries/shop", want: "GET /registries/shop/version/registry"},
		{name: "guess", path: "/watch", want: "GET /version/ws or GET /version/events"},
		{name: "id with a slash", path: "/entities/@harbor/ui", want: "GET /version/entities/{id} or PUT /version/entities/{id}"},
		{name: "DELETE is never suggested for a GET", path: "/cluster/nodes/n1/"},
		{name: "route and guess", path: "/entities/", want: "GET /entities or GET /version/registry"},
		{name: "empty registry before a short route", path: "/registries//bump"},
		{name: "invalid registry", path: "/registries/a%20b/bump"},
		{name: "empty registry", path: "/registries//version/bump"},
		{name: "nothing similar", path: "/favicon.ico"},
	} {
		t.Run(test.name, func(t *testing.T) {
			message := h.get(test.path).wantFailure(404, client.CodeNotFound).Message

			_, rest, _ := strings.Cut(message, "did you mean ")
			if got, _, _ := strings.Cut(rest, "?"); got != test.want {
				t.Errorf("GET %s says %q, want the suggestion %q", test.path, message, test.want)
			}
		})
	}
}

// An empty entityId usually comes from an unset variable, so the error must not simply advise leaving the field out.
func TestEmptyEntityIDWarnsOfBumpingEverything(t *testing.T) {
	h := start(t)
	for path, body := range map[string]string{
		"/version/bump":  `{"scope":"patch","entityId":""}`,
		"/version/batch": `{"requests":[{"scope":"patch","entityId":""}]}`,
	} {
		details := h.post(path, body).wantFailure(400, client.CodeInvalidRequest).Details

		const want = "is empty; name an entity, because a bump without one bumps every entity"
		if len(details) != 1 || details[0].Message != want {
			t.Errorf("POST %s returns the details %v, want only %q", path, details, want)
		}
	}
}
