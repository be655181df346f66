package httpapi_test

import (
	"strings"
	"testing"
	"time"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/node/solo"
)

// TestWatchReservations checks that a watcher with a filter sees the reservation of an entity and its commit, and that a
// bump over a WebSocket may have a version and a ref.
func TestWatchReservations(t *testing.T) {
	h := start(t)
	s, _ := h.dial("?entity=component:*&type=component")

	// The filter omits the first reservation. The second is number 3, and cascades from global:main to component:shop, so it
	// has two entities. The major bump overtakes it, so its commit changes no current version.
	h.post("/version/reservations", `{"scope":"minor","entityId":"@babel/core"}`)
	h.post("/version/reservations", `{"scope":"minor","entityId":"global:main","ref":"4e8f8e5"}`)
	h.post("/version/bump", `{"scope":"major","entityId":"global:main"}`)
	h.post("/version/reservations/3/commit", `{}`)
	for _, kind := range []string{"reserve", "bump", "commit"} {
		e := s.want("event")
		reserved, _ := e["reserved"].([]any)
		if e["kind"] != kind || (len(reserved) == 2) != (kind != "bump") || (len(e["changes"].([]any)) == 2) != (kind == "bump") || (e["ref"] == "4e8f8e5") != (kind == "reserve") {
			t.Errorf("got %v, want a %s", e, kind)
		}
	}
	s.send(`{"type":"bump","version":"8.0.0-rc.1","ref":"4e8f8e5","entityId":"component:shop"}`)
	for {
		m := s.next()
		if m.kind() == "bump_response" {
			changes := m["data"].(map[string]any)["changes"].([]any)
			if len(changes) != 1 || changes[0].(map[string]any)["newVersion"] != "8.0.0-rc.1" {
				t.Errorf("got %v", m)
			}
			return
		}
		if m.kind() == "error" {
			t.Fatal(m)
		}
	}
}

// TestRepeatedReservation checks that a job can repeat its reservation and its commit with the same results, until the
// release is reverted.
func TestRepeatedReservation(t *testing.T) {
	h := start(t)
	reserve := func() *reply {
		return h.post("/version/reservations", `{"scope":"minor","entityId":"global:main"}`, "Idempotency-Key: job")
	}
	first := reserve() // number 2, for global:main and its linked child component:shop
	for range 2 {
		if again := reserve(); again.body != first.body || again.header.Get("Idempotency-Replayed") != "true" {
			t.Errorf("the repeat returned %s, want %s", again.body, first.body)
		}
		done := h.post("/version/reservations/2/commit", "")
		if got := decodeAs[client.BumpResponse](done); got.Revision != 3 || len(got.Changes) != 2 || len(got.Reserved) != 2 {
			t.Errorf("the commit returned %s", done.body)
		}
	}

	// A committed reservation cannot be abandoned.
	h.post("/version/reservations/2/abandon", "").wantFailure(409, client.CodeReservationEnded)

	// Once one of its entities has moved on, it can be reverted only with "rest".
	h.post("/version/bump", `{"scope":"patch","entityId":"component:shop"}`)
	e := h.post("/version/revert", `{"revision":3}`).wantFailure(409, client.CodeVersionConflict)
	if len(e.Details) != 1 || !strings.Contains(e.Details[0].Message, `"component:shop"`) {
		t.Errorf("details are %+v", e.Details)
	}
	h.post("/version/revert", `{"revision":3,"rest":true}`)
	h.post("/version/revert", `{"revision":2}`).wantFailure(400, client.CodeInvalidRequest) // a reserve moved nothing

	// After the revert, the job's requests are refused.
	reserve().wantFailure(409, client.CodeReverted)
	h.post("/version/reservations/2/commit", "").wantFailure(409, client.CodeReverted)
}

// TestReservationOfAnotherRegistry checks that the error names the registry that has the reservation.
func TestReservationOfAnotherRegistry(t *testing.T) {
	h := start(t)
	h.migrate("/registries/team-a", example())
	h.post("/registries/team-a/version/reservations", `{"scope":"minor","entityId":"global:main"}`) // number 2
	for _, r := range []*reply{h.post("/version/reservations/2/commit", ""), h.get("/version/reservations/2")} {
		if e := r.wantFailure(404, client.CodeReservationNotFound); !strings.Contains(e.Message, `registry "team-a" has one`) {
			t.Errorf("message is %q", e.Message)
		}
	}
}

// TestReservationsDuringUpgrade checks that at feature level 3, requests that need a later level get a 503 that says
// why, while a plain bump works.
func TestReservationsDuringUpgrade(t *testing.T) {
	node := newUnfoundedNode()
	node.Node = solo.New(solo.Config{Now: time.Now})
	h := startEmpty(t, node)
	node.Apply(fsm.Entry{Stamp: firstStamp, Commands: []fsm.Command{
		{Op: fsm.Genesis{ClusterID: clusterID, RegistryID: defaultRegistry, KeyID: client.KeyID(signingKey())}}, {Op: fsm.Upgrade{Level: 3}},
	}})
	h.migrate("", example())
	for path, body := range map[string]string{
		"/version/reservations":          `{"scope":"patch","entityId":"global:main"}`,
		"/version/reservations/2/commit": "",
		"/version/revert":                `{"revision":1}`,
		"/version/bump":                  `{"scope":"preminor"}`,
		"/version/batch":                 `{"requests":[{"scope":"minor","ref":"4e8f8e5"}]}`,
	} {
		if e := h.post(path, body).wantFailure(503, client.CodeNotReady); !strings.Contains(e.Message, "until all nodes run a newer tesd") {
			t.Errorf("%s: %s", path, e.Message)
		}
	}
	if r := h.post("/version/bump", `{"scope":"minor"}`); r.status != 200 {
		t.Errorf("an old request returned %s", r.body)
	}
}

// TestRunThatLeavesIsNotHiddenByETag checks that a cached reservation is outdated when one of its two runs leaves,
// although it stays open.
func TestRunThatLeavesIsNotHiddenByETag(t *testing.T) {
	h := start(t) // at revision 1, so the reservation gets number 2
	h.post("/version/reservations", `{"scope":"patch","entityId":"component:shop","claim":{"source":{"commit":"c"},"basis":1,"run":"a","leaseMillis":60000}}`)
	h.post("/version/reservations/2/join", `{"run":"b","leaseMillis":60000}`)
	tag := h.get("/version/reservations").header.Get("ETag")
	h.post("/version/reservations/2/abandon", `{"run":"a"}`)
	for _, path := range []string{"/version/reservations", "/version/reservations/2"} {
		if r := h.get(path, "If-None-Match: "+tag); !strings.Contains(r.body, `"runs":["b"]`) {
			t.Errorf("%s: status %d: %s", path, r.status, r.body)
		}
	}
}
