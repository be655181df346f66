package httpapi_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cluster"
	"github.com/tesd/tesd/fsm"
)

func (n *fakeNode) Room(fsm.View) cluster.Room { return n.room }

// reportFullState makes the node report a full state, and refuse all writes.
func (h *harness) reportFullState() {
	size := h.node.View().Size()
	h.node.room = cluster.Room{Size: size, Limit: size}
	h.node.proposeErr = cluster.ErrStateFull
}

// TestFullClusterKeepsNamesFromOtherTeams checks that the messages of a full cluster name its cause to everyone, but
// name a token or a registry only to callers who may see it.
func TestFullClusterKeepsNamesFromOtherTeams(t *testing.T) {
	h := start(t)
	h.migrate("/registries/hidden", example())
	h.grant("root", "admin")
	h.grantInRegistries("flood", defaultRegistry, "read", "bump")
	h.grantInRegistries("victim", defaultRegistry, "read", "bump")

	// The token flood fills the state with idempotency keys.
	for i := range 100 {
		h.post("/version/bump", `{"scope":"patch","entityId":"typo"}`, bearer("flood"), fmt.Sprint("Idempotency-Key: run-", i))
	}
	h.reportFullState()
	for caller, sees := range map[string]struct{ token, registry bool }{"root": {token: true, registry: true}, "flood": {token: true, registry: false}, "victim": {}} {
		for _, text := range []string{
			h.post("/version/bump", shopBump, bearer(caller)).wantFailure(507, client.CodeStateFull).Message,
			decodeAs[client.BumpResponse](h.post("/version/bump", `{"dryRun":true,`+shopBump[1:], bearer(caller))).Warning,
			strings.Join(decodeAs[client.ClusterStatus](h.get("/cluster", bearer(caller))).Warnings, "\n"),
		} {
			hasToken, hasRegistry := strings.Contains(text, `"flood"`), strings.Contains(text, `"hidden"`)
			if !strings.Contains(text, "idempotency keys take") || hasToken != sees.token || hasRegistry != sees.registry {
				t.Errorf("%s is told %q, want the cause and the names %+v", caller, text, sees)
			}
		}
	}
}

// TestDryRunWarnsOfAFullCluster checks that a dry run succeeds on a full cluster, and warns if the real write would
// need more space.
func TestDryRunWarnsOfAFullCluster(t *testing.T) {
	h := start(t)
	bumped := decodeAs[client.BumpResponse](h.post("/version/bump", shopBump))
	for _, isFull := range []bool{false, true} {
		if isFull {
			h.reportFullState()
		}
		for _, test := range []struct {
			method, route, fields string
			grows                 bool
		}{
			{method: "POST", route: "bump", fields: `"scope":"patch","entityId":"component:shop"`, grows: true},
			{method: "POST", route: "batch", fields: `"requests":[` + shopBump + `]`, grows: true},
			{method: "POST", route: "reservations", fields: `"scope":"patch","entityId":"component:shop"`, grows: true},
			{method: "POST", route: "revert", fields: fmt.Sprint(`"revision":`, bumped.Revision), grows: false},
			{method: "PUT", route: "registry", fields: `"entities":[{"id":"new","currentVersion":"1.0.0"}]`, grows: true},
		} {
			r := h.do(test.method, "/version/"+test.route, `{"dryRun":true,`+test.fields+`}`)
			if want := isFull && test.grows; r.status != 200 || strings.Contains(r.body, `"warning"`) != want {
				t.Errorf("a dry run of %s returns %d %s, want a warning: %t", test.route, r.status, r.body, want)
			}
		}
	}
}
