package httpapi_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/fsm"
)

// TestRegistriesStayHidden sends each request to a registry that exists and to one that does not. A caller who may read
// neither must get the same response.
func TestRegistriesStayHidden(t *testing.T) {
	h := startEmpty(t, newFakeNode(keepAll))
	h.publishOnDay("present", 1, "npm", "ui@1.0.0")
	h.grant("root", "admin")
	h.grantInRegistries("other-team", "other-*", "read", "bump", "write")
	h.change(fsm.RevokeAccess{Name: fsm.Anonymous})
	for operation, r := range routeRequests {
		if !strings.HasPrefix(r.path, "/version/") {
			continue
		}
		for _, authorization := range []string{"Authorization: ", bearer("other-team")} {
			send := func(registry string) (int, string) {
				got := h.do(r.method, "/registries/"+registry+r.path, r.body, authorization, "X-Request-Id: same")
				return got.status, strings.ReplaceAll(got.body, registry, "REGISTRY")
			}
			status, body := send("present")
			if otherStatus, otherBody := send("missing"); status != otherStatus || body != otherBody {
				t.Errorf("%s reveals the registry: %d %s, but otherwise %d %s", operation, status, body, otherStatus, otherBody)
			}
		}
	}
	if got := h.get("/version/health"); got.status != 200 {
		t.Errorf("the health of the default registry needs a token: %d %s", got.status, got.body)
	}
	if got := decodeAs[client.Health](h.get("/registries/present/version/health", bearer("root"))); got.Revision == 0 {
		t.Errorf("a caller who may read the registry gets %+v", got)
	}
}

// TestSeveralProviders checks that if two registries provide ui, a dependent is judged against the one in its own
// registry. A dependent elsewhere gets both, and no verdict.
func TestSeveralProviders(t *testing.T) {
	h := startEmpty(t, newFakeNode(keepAll))
	h.publishOnDay("aaa", 1, "npm", "ui@9.0.0")
	h.publishOnDay("apps", 2, "npm", "shop@1.0.0", "ui@^1.0.0")
	h.publishOnDay("libs", 3, "npm", "ui@1.0.0")
	h.publishOnDay("libs", 4, "npm", "charts@1.0.0", "ui@^1.0.0")
	got := decodeAs[client.DependentsResponse](h.get("/dependents?name=ui")).Dependents
	if len(got) != 2 {
		t.Fatalf("got %+v, want shop and charts", got)
	}
	shop, charts := got[0], got[1]
	both := []client.Provider{{RegistryID: "aaa", EntityID: "ui", Version: "9.0.0"}, {RegistryID: "libs", EntityID: "ui", Version: "1.0.0"}}
	if shop.Provider != nil || shop.Accepts != nil || shop.Providers == nil || !slices.Equal(*shop.Providers, both) {
		t.Errorf("a dependent in a third registry is %+v, want both providers and no verdict", shop)
	}
	if charts.Providers != nil || charts.Accepts == nil || !*charts.Accepts {
		t.Errorf("a dependent beside a provider is %+v, want a verdict", charts)
	}
}
