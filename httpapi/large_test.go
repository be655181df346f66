package httpapi_test

import (
	"bufio"
	"encoding/json"
	"fmt"
	"net/http"
	"reflect"
	"strings"
	"testing"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/test/testenv"
)

// TestLargeResponses checks that a registry of 10,000 entities arrives whole, over HTTP and a WebSocket. Its history exceeds
// maxPageBytes, so a page ends before its limit, and a client that follows "next" must still get everything.
func TestLargeResponses(t *testing.T) {
	const entities, bumps = 10_000, 5
	testenv.SkipUnlessLong(t)
	h := startEmpty(t, newFakeNode(keepAll))
	h.skipSchemaChecks()
	h.migrate("", components(entities))
	for range bumps {
		h.post("/version/bump", `{"scope":"patch"}`)
	}
	if got := decodeAs[client.RegistryResponse](h.get("/version/registry")); len(got.Entities) != entities || got.Next != "" {
		t.Errorf("the registry has %d entities and next %q", len(got.Entities), got.Next)
	}
	s, _ := h.dial("")
	s.send(`{"type":"refresh"}`)
	s.send(`{"type":"ping"}`)
	if got := s.want("refresh_response"); len(got["entities"].([]any)) != entities || got["revision"] != bumps+1.0 {
		t.Errorf("a refresh has %d entities of revision %v", len(got["entities"].([]any)), got["revision"])
	}
	s.want("pong")
	// Each bump moves all entities, so c7 is in every bump and in the import.
	for query, want := range map[string]int{"last=5": 5, "entityId=component:c7": bumps + 1} {
		pages, after := 0, ""
		var events []client.Event
		for more := true; more && len(events) < want; pages++ {
			got := decodeAs[client.HistoryResponse](h.get("/version/history?receipts=true&" + query + after))
			events = append(events, got.Events...)
			more, after = got.Next != 0, fmt.Sprintf("&after=%d", got.Next)
		}
		if done, err := (client.Verifier{Key: signingKey()}).VerifyHistory(events); err != nil || done.Receipts != want {
			t.Errorf("%q: %d transactions, %v; want %d", query, done.Receipts, err, want)
		}
		if pages < 2 {
			t.Errorf("%q: %d transactions are on one page", query, want)
		}
	}
}

// TestLargeEvent checks that an event of over 256 KiB arrives whole and in order between two small ones, over a
// WebSocket and an event stream.
func TestLargeEvent(t *testing.T) {
	const entities = 4000
	h := startEmpty(t, newFakeNode(keepAll))
	h.migrate("", components(entities))
	const bumpOne = `{"entityId":"component:c7","scope":"patch"}`
	for _, body := range []string{bumpOne, `{"scope":"patch"}`, bumpOne} {
		h.post("/version/bump", body)
	}
	s, _ := h.dial("?since=1")
	resp, err := http.Get(h.url + "/version/events?since=1")
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	stream := bufio.NewScanner(resp.Body)
	stream.Buffer(nil, 10<<20)
	for _, want := range []int{1, entities, 1} {
		event := s.want("event")
		if got := len(event["changes"].([]any)); got != want {
			t.Errorf("the WebSocket got %d changes, want %d", got, want)
		}
		for stream.Scan() && !strings.HasPrefix(stream.Text(), "data: ") {
		}
		var streamed message
		if err := json.Unmarshal([]byte(strings.TrimPrefix(stream.Text(), "data: ")), &streamed); err != nil || !reflect.DeepEqual(streamed, event) {
			t.Errorf("the event stream lacks the event with %d changes: %v", want, err)
		}
		if want == entities && len(stream.Bytes()) <= 256<<10 {
			t.Errorf("the large event has only %d bytes, which is one part", len(stream.Bytes()))
		}
	}
}

// TestLargeBatches checks that a large response to a batch is streamed, and is complete. Each of four requests gives
// all entities their next major version, from 2.0.0 to 5.0.0.
func TestLargeBatches(t *testing.T) {
	const entities, bumps = 3_000, 4
	h := startEmpty(t, newFakeNode(keepAll))
	h.skipSchemaChecks()
	h.migrate("", components(entities))
	requests := strings.Repeat(`,{"scope":"major"}`, bumps)[1:]
	for _, dryRun := range []bool{true, false} {
		sent := h.post("/version/batch", fmt.Sprintf(`{"requests":[%s],"dryRun":%t}`, requests, dryRun))
		if size := sent.header.Get("Content-Length"); size != "" {
			t.Errorf("the response was encoded as a whole, %s bytes, before it was sent", size)
		}
		got := decodeAs[client.BatchResponse](sent)
		if len(got.Results) != bumps || got.DryRun != dryRun || (got.Signature == "") != dryRun || got.HSL == "" {
			t.Fatalf("dry run %t: %d results, signature %q", dryRun, len(got.Results), got.Signature)
		}
		for i, result := range got.Results {
			if len(result.Bumped) != entities || len(result.Changes) != entities {
				t.Fatalf("result %d has %d entities and %d changes", i, len(result.Bumped), len(result.Changes))
			}
			for k, e := range result.Bumped {
				if want := fmt.Sprintf("%d.0.0", i+2); e.CurrentVersion != want || *result.Changes[k].NewVersion != want || e.ID != result.Changes[k].EntityID {
					t.Fatalf("result %d: %s is at %s, and the change is %+v", i, e.ID, e.CurrentVersion, result.Changes[k])
				}
			}
		}
	}
}

// TestLargeEntities checks that a page of very large entities, about 512 KiB each, ends before its limit, and that the
// next page has the rest.
func TestLargeEntities(t *testing.T) {
	testenv.SkipUnlessWide(t)
	const entities = 20
	file := fmt.Sprintf(`{"path":"f","pattern":"(.*)","replacement":"%s","description":"%[1]s"}`, strings.Repeat("x", 4<<10))
	files := strings.Repeat(file+",", 63)
	h := startEmpty(t, newFakeNode(keepAll))
	h.migrate("", strings.ReplaceAll(components(entities), `"files":[`, `"files":[`+files))
	first := decodeAs[client.RegistryResponse](h.get("/version/registry?limit=20"))
	rest := decodeAs[client.RegistryResponse](h.get("/version/registry?limit=20&after=" + first.Next))
	if len(first.Entities) == 0 || len(rest.Entities) == 0 || len(first.Entities)+len(rest.Entities) != entities || rest.Next != "" {
		t.Errorf("%d entities, next %q, and %d entities, next %q", len(first.Entities), first.Next, len(rest.Entities), rest.Next)
	}
}

// TestOversizedBatch checks that a batch with far too many changes stays out of the log, unless its key has a result.
func TestOversizedBatch(t *testing.T) {
	node := newFakeNode(keepAll)
	h := startEmpty(t, node)
	h.skipSchemaChecks()
	h.migrate("", `[{"id":"root","currentVersion":"1.0.0"}]`)
	const cascade, all = `{"scope":"patch","entityId":"root"}`, `{"scope":"patch"}`
	batch := func(request string, dryRun bool) string {
		return fmt.Sprintf(`{"requests":[%s],"dryRun":%t}`, strings.Repeat(","+request, fsm.MaxBatch)[1:], dryRun)
	}

	// With one entity, the batch is small enough.
	first := decodeAs[client.BatchResponse](h.post("/version/batch", batch(all, false), "Idempotency-Key: first"))

	// With 300 large children, it is not.
	children := make([]string, 300)
	for i := range children {
		children[i] = fmt.Sprintf(`{"id":"c%d","currentVersion":"1.0.0","parentVersionId":"root","displayName":%q}`, i, strings.Repeat("x", fsm.MaxText))
	}
	if got := decodeAs[client.ApplyResponse](h.do("PUT", "/version/registry", `{"entities":[`+strings.Join(children, ",")+`]}`)); len(got.Created) != len(children) {
		t.Fatalf("created %d entities", len(got.Created))
	}
	before := node.proposals
	for _, body := range []string{batch(all, false), batch(all, true), batch(cascade, false), batch(cascade, true)} {
		h.post("/version/batch", body, "Idempotency-Key: second").wantFailure(413, client.CodePayloadTooLarge)
	}
	if node.proposals != before {
		t.Errorf("%d of the batches went into the log", node.proposals-before)
	}

	// A caller without permission for the entities learns nothing about their size.
	h.grant("docs", "bump:docs:*")
	h.post("/version/batch", batch(cascade, false), bearer("docs")).wantFailure(403, client.CodeForbidden)

	// A retry of the first batch still gets its result.
	again := decodeAs[client.BatchResponse](h.post("/version/batch", batch(all, false), "Idempotency-Key: first"))
	if again.TransactionID == "" || again.TransactionID != first.TransactionID {
		t.Errorf("the repeated batch has transaction %q, want %q", again.TransactionID, first.TransactionID)
	}
}
