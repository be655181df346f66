package httpapi_test

import (
	"context"
	"errors"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cluster"
	"github.com/tesd/tesd/fsm"
)

// TestFreeze checks that a frozen registry hands out no new versions and says why, but lets running releases finish.
func TestFreeze(t *testing.T) {
	h, c := startSchemes(t, keepAll) // build is a counter at 41
	const bump, key = `{"scope":"next","entityId":"build"}`, "Idempotency-Key: k"
	h.post("/version/reservations", bump) // reservation 2

	// Each new reason changes the ETag, so that no cache hides it.
	for _, reason := range []string{"", `"code" freeze`, "holidays"} {
		etag := h.get("/version/registry").header.Get("ETag")
		if _, err := c.Freeze(t.Context(), client.FreezeRequest{Reason: reason}); err != nil {
			t.Fatal(err)
		}
		if r := decodeAs[client.RegistryResponse](h.get("/version/registry", "If-None-Match: "+etag)); !r.Frozen || r.FrozenReason != reason {
			t.Errorf("frozen: %v, %q; want %q", r.Frozen, r.FrozenReason, reason)
		}
	}
	if r := decodeAs[client.RegistriesResponse](h.get("/registries")).Registries[0]; !r.Frozen || r.FrozenReason != "holidays" {
		t.Errorf("listed as %+v", r)
	}

	// Requests for new versions are refused.
	for route, body := range map[string]string{"bump": bump, "reservations": bump, "batch": `{"requests":[` + bump + `]}`} {
		if e := h.post("/version/"+route, body, key).wantFailure(409, client.CodeRegistryFrozen); !strings.Contains(e.Message, "holidays") {
			t.Errorf("%s: %s", route, e.Message)
		}
	}

	// A commit and a record still succeed.
	decodeAs[client.BumpResponse](h.post("/version/reservations/2/commit", "", "If-Match: "+h.get("/version/registry").header.Get("ETag")))
	decodeAs[client.BumpResponse](h.post("/version/record", `{"versions":[{"entityId":"build","version":"50"}]}`))

	// The refusals have not used up their idempotency key.
	if _, err := c.Unfreeze(t.Context()); err != nil {
		t.Fatal(err)
	}
	if got := newVersions(decodeAs[client.BumpResponse](h.post("/version/bump", bump, key)).Changes); got != "build=51" {
		t.Errorf("after the freeze, the same key gives %s", got)
	}
}

// TestDeleteRegistry checks that deleting a registry ends its watches and event streams, and that a retry with the same
// key is replayed.
func TestDeleteRegistry(t *testing.T) {
	t.Parallel()
	h := start(t)
	h.migrate("/registries/old", example())
	h.grantInRegistries("team", "old", "admin")
	c, err := client.New([]string{h.url}, client.WithRegistry("old"), client.WithToken("team"))
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
	defer cancel()
	stream, err := (&http.Client{Timeout: 10 * time.Second}).Get(h.url + "/registries/old/version/events")
	if err != nil {
		t.Fatal(err)
	}
	defer stream.Body.Close()
	for _, err = range c.Watch(ctx, client.WatchOptions{}) { // yields the migration, then the error
		if r, failed := c.DeleteRegistry(t.Context(), "old", client.IdempotencyKey("k")); failed != nil || r.Replayed != (err != nil) {
			t.Fatalf("deleting: %+v, %v", r, failed)
		}
	}
	if !errors.Is(err, client.ErrNotFound) {
		t.Errorf("the watch ended with %v", err)
	}
	if _, err := io.ReadAll(stream.Body); err != nil {
		t.Errorf("the event stream ended with %v", err)
	}

	// The registry is gone, and a write does not create it again.
	h.get("/registries/old/version/releases").wantFailure(404, client.CodeRegistryNotFound)
	h.do("PUT", "/registries/old/version/entities/a", `{"id":"a","currentVersion":"1.0.0"}`).wantFailure(404, client.CodeRegistryNotFound)

	// The default registry cannot be deleted.
	h.do("DELETE", "/cluster/registries/"+defaultRegistry, "").wantFailure(400, client.CodeInvalidRequest)
}

// TestAudit checks that the audit log records who did what to the cluster. The node's own removal is logged as a
// request, and a change that fails is not logged.
func TestAudit(t *testing.T) {
	h, c := startSchemes(t, keepAll)
	h.grant("root", "admin")
	h.post("/cluster/nodes", `{"id":"n4","address":"127.0.0.1:9004"}`, bearer("root"))
	h.do("DELETE", "/cluster/nodes/n2", "")
	h.do("DELETE", "/cluster/nodes/n1", "") // the node that serves the request
	h.post("/version/freeze", "")
	h.node.set(func() { h.node.changeErr = cluster.ErrMembership })
	h.do("DELETE", "/cluster/nodes/n3", "")
	log, err := c.Audit(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, e := range log.Entries {
		got = append(got, e.Actor+" "+e.Action+" "+e.Subject)
	}
	want := []string{
		fsm.System.Actor + " token.create root", "root node.add n4", "anonymous node.remove n2", "anonymous node.remove.request n1",
		"anonymous registry.freeze " + defaultRegistry,
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

// TestBackupToken checks that a token for backups cannot read a registry, and that its backup sets the metric of the
// last backup.
func TestBackupToken(t *testing.T) {
	h := start(t)
	h.grant("nightly", "backup")
	h.get("/version/registry", bearer("nightly")).wantFailure(403, client.CodeForbidden)
	h.get("/cluster/backup", bearer("nightly"))
	if got := h.scrape()["tesd_last_backup_timestamp_seconds"]; got != float64(h.now.Unix()) {
		t.Errorf("the last backup is at %v, want %d", got, h.now.Unix())
	}
}
