package httpapi_test

import (
	"strings"
	"testing"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cluster"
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

// TestWritesWaitForTheirLevel checks that no write reaches a state that would apply it without its
// checks, and that no write waits for more than the level of the last release.
func TestWritesWaitForTheirLevel(t *testing.T) {
	const (
		bump     = `{"scope":"patch","entityId":"app"}`
		hotfix   = `{"scope":"patch","entityId":"app","from":"1.0.0"}`
		contents = `{"entityId":"app","version":"1.0.0","ref":"abc","contents":[{"entityId":"lib","version":"1.0.0"}]}`
	)
	for _, c := range []struct {
		level       uint64
		route, body string
		waitsFor    uint64 // 0 if the write goes on at once
	}{
		{level: 11, route: "bump", body: bump, waitsFor: 12},
		{level: 11, route: "reservations", body: hotfix, waitsFor: 12},
		{level: 11, route: "batch", body: `{"requests":[` + hotfix + `]}`, waitsFor: 12},
		{level: 11, route: "contents", body: contents, waitsFor: 12},
		{level: 12, route: "bump", body: hotfix},
		{level: 12, route: "contents", body: contents},
	} {
		h := startEmpty(t, newNodeAtLevel(c.level))
		h.migrate("", `[{"id":"app","currentVersion":"1.0.0"}]`)
		h.node.reads, h.node.proposals, h.node.readErr = nil, 0, cluster.ErrNotReady // a member is missing

		r := h.post("/version/"+c.route, c.body)

		var waited uint64
		for _, read := range h.node.reads {
			waited = max(waited, read.Level)
		}
		if waited != c.waitsFor || (h.node.proposals == 0) != (c.waitsFor > 0) {
			t.Errorf("%+v: it waits for level %d, makes %d proposals, and gets %s", c, waited, h.node.proposals, r.body)
		}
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
