package httpapi_test

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cluster"
	"github.com/tesd/tesd/httpapi"
	"github.com/tesd/tesd/internal/node/admission"
	"github.com/tesd/tesd/internal/test/testenv"
)

func startWithBudget(t *testing.T, budget *admission.Budget) *harness {
	h := startWith(t, newFakeNode(keepAll), func(cfg *httpapi.Config) { cfg.Memory = budget })
	h.skipSchemaChecks()
	h.migrate("", example())
	return h
}

// dryApply returns the body of a dry run that has up to size bytes, and whose entities have the given fields.
func dryApply(size int, fields string) string {
	var entities []string
	for size -= 30; ; {
		entity := fmt.Sprintf(`{"id":"e%d","currentVersion":"1.0.0"%s}`, len(entities), fields)
		size -= len(entity) + 1
		if size < 0 {
			return `{"dryRun":true,"entities":[` + strings.Join(entities, ",") + `]}`
		}
		entities = append(entities, entity)
	}
}

func longText() string { return `,"description":"` + strings.Repeat(`{[, \" :`, 400) + `"` }

// occupy claims all memory of a class until release is called.
func occupy(b *admission.Budget, class admission.Class) (release func()) {
	var claim admission.Claim
	b.Hold(&claim, class, b.Memory, 0)
	return func() { b.Release(&claim) }
}

// TestBodyThatExceedsTheMemory checks that a body that can never fit into the node's memory gets a 413, which names a size
// that does fit.
func TestBodyThatExceedsTheMemory(t *testing.T) {
	budget := &admission.Budget{Memory: 8 << 20}
	h := startWithBudget(t, budget)
	for shape, fields := range map[string]string{"text": longText(), "entities": "", "labels": `,"labels":{"a":"","b":"","c":"","d":""}`} {
		// A body of 2 MiB costs more than the node's 8 MiB. It gets the 413 even while the node is busy.
		release := occupy(budget, admission.Large) // a 429 would make the client retry in vain
		refusal := h.do("PUT", "/version/registry", dryApply(2<<20, fields)).wantFailure(413, client.CodePayloadTooLarge)
		release()
		fits, err := humanize.ParseBytes(regexp.MustCompile(`[\d.]+ [kM]B`).FindString(refusal.Message))
		if err != nil {
			t.Fatalf("%s: %q names no size", shape, refusal.Message)
		}

		// The size in the message is accepted, but a quarter more is not.
		if got := h.do("PUT", "/version/registry", dryApply(int(fits), fields)); got.status != http.StatusOK {
			t.Errorf("%s: after %q, that size got %s", shape, refusal.Message, got.body)
		}
		h.do("PUT", "/version/registry", dryApply(int(fits)*5/4, fields)).wantFailure(413, client.CodePayloadTooLarge)
	}

	// White space costs little, so 2 MiB of it fit.
	if got := h.do("PUT", "/version/registry", dryApply(1000, "")+strings.Repeat(" ", 2<<20)); got.status != http.StatusOK {
		t.Errorf("a body of white space got %s", got.body)
	}
}

// TestBatchThatExceedsTheMemory checks that a small batch that makes too many changes for the node's memory is refused
// before it is proposed.
func TestBatchThatExceedsTheMemory(t *testing.T) {
	h := startWithBudget(t, &admission.Budget{Memory: 1 << 20})
	h.migrate("/registries/many", components(100))
	batch := func(requests int) *reply {
		return h.post("/registries/many/version/batch", `{"requests":[`+strings.Repeat(`,{"scope":"patch"}`, requests)[1:]+`]}`)
	}
	before := h.node.proposals

	// Each request bumps all 100 entities, so 20 requests make 2000 changes.
	refusal := batch(20).wantFailure(413, client.CodePayloadTooLarge)
	if !strings.Contains(refusal.Message, "makes 2000 changes") || h.node.proposals != before {
		t.Errorf("got %q and %d proposals, want the number of changes, and no proposal", refusal.Message, h.node.proposals-before)
	}

	// 500 changes fit.
	decodeAs[client.BatchResponse](batch(5))
}

// TestRetryOfABatchThatNoLongerFits checks that the retry of a batch gets its stored result, even if the versions from the
// first attempt have taken the memory that it needed.
func TestRetryOfABatchThatNoLongerFits(t *testing.T) {
	h := startWithBudget(t, &admission.Budget{Memory: 1 << 20})
	h.migrate("/registries/many", components(100))
	batch := func(requests int, key string) *reply {
		body := `{"requests":[` + strings.Repeat(`,{"scope":"patch"}`, requests)[1:] + `]}`
		return h.post("/registries/many/version/batch", body, "Idempotency-Key: "+key)
	}

	// Find and apply the largest batch that fits.
	largest := 20
	first := batch(largest, "k")
	for first.status == http.StatusRequestEntityTooLarge {
		largest--
		first = batch(largest, "k")
	}
	want := decodeAs[client.BatchResponse](first).TransactionID

	// With another key or another body, it is no retry, and does not fit.
	batch(largest, "other").wantFailure(413, client.CodePayloadTooLarge)
	batch(largest+1, "k").wantFailure(413, client.CodePayloadTooLarge)
	if got := decodeAs[client.BatchResponse](batch(largest, "k")).TransactionID; got != want {
		t.Errorf("the retry returned transaction %q, want %q", got, want)
	}
}

// TestStateThatFillsTheMemory checks that a node still serves small batches when its state exceeds its memory, as a raised
// state-limit allows. Requests always get an eighth of the memory. Here that is 4 KiB, enough for 2 changes but not for 100.
func TestStateThatFillsTheMemory(t *testing.T) {
	h := startWithBudget(t, &admission.Budget{Memory: 32 << 10})
	h.migrate("/registries/many", components(100))
	h.migrate("/registries/few", components(2))
	decodeAs[client.BatchResponse](h.post("/registries/few/version/batch", `{"requests":[{"scope":"patch"}]}`))
	h.post("/registries/many/version/batch", `{"requests":[{"scope":"patch"}]}`).wantFailure(413, client.CodePayloadTooLarge)
}

// TestLargeRequestsTakeTurns checks that a node above its soft limit serves one large request at a time, and keeps serving
// ordinary ones. A body is large above 1 MiB.
func TestLargeRequestsTakeTurns(t *testing.T) {
	testenv.SkipUnlessWide(t)
	budget := &admission.Budget{Memory: 1 << 30, SoftLimit: 1}
	h := startWithBudget(t, budget)
	large, ordinary := dryApply(2<<20, longText()), dryApply(200<<10, longText())
	// Create over 200 entities, which manyChanges bumps 250 times.
	decodeAs[client.ApplyResponse](h.do("PUT", "/registries/many/version/registry", strings.Replace(dryApply(10_000, ""), "true", "false", 1)))
	manyChanges := `{"dryRun":true,"requests":[` + strings.Repeat(`,{"scope":"patch"}`, 250)[1:] + `]}`

	// This body has no Content-Length, and stalls before its end.
	body, sender := io.Pipe()
	r, first, done := httptest.NewRequest("PUT", "http://n1/version/registry", body), httptest.NewRecorder(), make(chan struct{})
	r.Header.Set("Content-Type", "application/json")
	go func() {
		defer close(done)
		h.server.Handler().ServeHTTP(first, r)
	}()
	io.WriteString(sender, large)

	// Meanwhile, a large body and a batch with many changes are refused, but smaller requests succeed.
	h.do("PUT", "/version/registry", large).wantFailure(429, client.CodeTooManyRequests)
	h.post("/registries/many/version/batch", manyChanges).wantFailure(429, client.CodeTooManyRequests)
	decodeAs[client.ApplyResponse](h.do("PUT", "/version/registry", ordinary))
	decodeAs[client.BumpResponse](h.post("/version/bump", bumpMain))

	// Let the first request finish.
	sender.Close()
	<-done
	if first.Code != http.StatusOK {
		t.Errorf("the first request got %s", first.Body)
	}
	// However a request ends, the next one gets its turn.
	h.do("PUT", "/version/registry", large+"}").wantFailure(400, client.CodeInvalidRequest)
	decodeAs[client.BatchResponse](h.post("/registries/many/version/batch", manyChanges))
	decodeAs[client.ApplyResponse](h.do("PUT", "/version/registry", large))
}

// TestManyChangesShareTheMemory checks that a bump of 500 entities needs memory as an ordinary request. It succeeds while
// large requests hold theirs, and gets a 429 while ordinary ones do. A bump of up to 256 entities claims no memory.
func TestManyChangesShareTheMemory(t *testing.T) {
	budget := &admission.Budget{Memory: 1 << 30}
	h := startWithBudget(t, budget)
	h.migrate("/registries/many", components(500))
	const bumpAll = `{"scope":"patch","dryRun":true}`

	release := occupy(budget, admission.Large)
	decodeAs[client.BumpResponse](h.post("/registries/many/version/bump", bumpAll))
	release()

	defer occupy(budget, admission.Ordinary)()
	h.post("/registries/many/version/bump", bumpAll).wantFailure(429, client.CodeTooManyRequests)
	h.post("/registries/many/version/bump", `{"scope":"patch"}`).wantFailure(429, client.CodeTooManyRequests)
	decodeAs[client.BumpResponse](h.post("/version/bump", bumpMain))
	decodeAs[client.BumpResponse](h.post("/version/bump", `{"entityId":"global:main","scope":"patch","dryRun":true}`))
}

// TestDryRunOverWebSocketReleasesItsMemory checks that each dry run gives its memory back although the connection stays
// open. The node has memory for only a few plans of 300 changes at a time.
func TestDryRunOverWebSocketReleasesItsMemory(t *testing.T) {
	h := startWith(t, newFakeNode(keepAll), func(cfg *httpapi.Config) { cfg.Memory = &admission.Budget{Memory: 4 << 20, SoftLimit: 1} })
	h.migrate("", components(300))
	s, _ := h.dial("")
	for range 5 {
		s.send(`{"type":"bump","scope":"patch","dryRun":true}`)
		s.want("bump_response")
	}
}

// TestFindingsAreLimited checks that the response to a registry with a huge number of errors has a bounded size, and says
// that there are more findings.
func TestFindingsAreLimited(t *testing.T) {
	testenv.SkipUnlessLong(t)
	h := startWithBudget(t, nil)

	// Each entity has 1000 invalid files, and a long id that makes its findings large.
	files := `,"files":[` + strings.Repeat(`,{"path":"/","pattern":"(","replacement":"x"}`, 1000)[1:] + `]`
	body := strings.ReplaceAll(dryApply(2<<20, files), `"id":"`, `"id":"`+strings.Repeat("x", 250))
	got := h.do("PUT", "/version/registry", body)
	findings := got.wantFailure(422, client.CodeRegistryInvalid).Validation.Errors
	if last := findings[len(findings)-1]; len(got.body) > 18<<20 || !strings.Contains(last.Message, "more findings") {
		t.Errorf("the response has %d bytes and ends with %+v, want at most 18 MiB, and a remark that there are more", len(got.body), last)
	}
}

// TestMigrateReportsAllFindingsThatFit checks that a migration reports all of its findings if the node has the memory for
// them, and succeeds with fewer otherwise.
func TestMigrateReportsAllFindingsThatFit(t *testing.T) {
	testenv.SkipUnlessLong(t)

	// Each file causes one finding.
	const entities, filesEach = 50, 1000
	var files, list []string
	for i := range filesEach {
		files = append(files, fmt.Sprintf(`{"path":"f%d","pattern":"a","replacement":"{{version}}"}`, i))
	}
	for i := range entities {
		list = append(list, fmt.Sprintf(`{"id":"e%0250d","currentVersion":"1.0.0","files":[%s]}`, i, strings.Join(files, ",")))
	}
	body := `{"source":"test","entities":[` + strings.Join(list, ",") + `]}`
	for memory, wantAll := range map[int64]bool{400 << 20: true, 70 << 20: false} {
		h := startWithBudget(t, &admission.Budget{Memory: memory})
		info := decodeAs[client.MigrateResponse](h.post("/registries/files/version/migrate", body)).Validation.Info
		if gotAll := len(info) == entities*filesEach; gotAll != wantAll {
			t.Errorf("with %d MiB, the response has %d of %d findings", memory>>20, len(info), entities*filesEach)
		}
	}
}

// TestLargeResponsesShareTheMemory checks that a large response to a query gets a 429 while other responses hold the
// memory. Small responses, the registry and backups are still served.
func TestLargeResponsesShareTheMemory(t *testing.T) {
	budget := &admission.Budget{Memory: 1 << 30}
	h := startWithBudget(t, budget)

	// 400 names of 4000 bytes take the receipt above 1 MiB, where a response counts as large.
	h.migrate("/registries/large", strings.ReplaceAll(components(400), `"Component `, `"`+strings.Repeat("x", 4000)))
	release := occupy(budget, admission.Response)
	h.get("/registries/large/version/receipts/1").wantFailure(429, client.CodeTooManyRequests)
	for _, path := range []string{"/version/receipts/1", "/registries/large/version/registry", "/cluster/backup"} {
		if got := h.get(path); got.status != http.StatusOK {
			t.Errorf("GET %s got %s", path, got.body)
		}
	}
	release()
	decodeAs[client.Receipt](h.get("/registries/large/version/receipts/1"))
}

// TestRefusedBodyWithAStoredKey checks that a body that does not fit is called rejected only if it cannot be the retry of a
// write. It may be one if its idempotency key is stored for the same registry.
func TestRefusedBodyWithAStoredKey(t *testing.T) {
	h := startWithBudget(t, &admission.Budget{Memory: 1 << 20})
	h.migrate("/registries/other", example())
	h.post("/version/bump", bumpMain, "Idempotency-Key: write")
	h.post("/version/reservations", bumpMain, "Idempotency-Key: reservation")
	h.post("/registries/other/version/bump", bumpMain, "Idempotency-Key: elsewhere")
	h.post("/registries/other/version/bump", bumpMain, "Idempotency-Key: both")
	h.post("/version/bump", bumpMain, "Idempotency-Key: both")
	body := strings.Replace(dryApply(100_000, ""), "true", "false", 1) // a real apply, which costs more than 1 MiB

	for key, want := range map[string]client.Outcome{
		"write":       client.OutcomeUnknown,
		"reservation": client.OutcomeUnknown,
		"both":        client.OutcomeUnknown,
		"elsewhere":   client.OutcomeRejected,
		"unused":      client.OutcomeRejected,
		"":            client.OutcomeRejected,
	} {
		got := h.do("PUT", "/version/registry", body, "Idempotency-Key: "+key).wantFailure(413, client.CodePayloadTooLarge)
		if got.Outcome != want {
			t.Errorf("with the key %q, the outcome is %s, want %s", key, got.Outcome, want)
		}
	}

	// Without a leader, the node cannot know whether the key is stored.
	h.node.set(func() { h.node.readErr = cluster.ErrNoLeader })
	h.do("PUT", "/version/registry", body, "Idempotency-Key: unused").wantFailure(503, client.CodeNoLeader)
}

// TestAdviceForARefusedBody checks that only the route that can prune warns about pruning.
func TestAdviceForARefusedBody(t *testing.T) {
	h := startWithBudget(t, &admission.Budget{Memory: 1 << 20})
	body := dryApply(100_000, "")

	apply := h.do("PUT", "/version/registry", body).wantFailure(413, client.CodePayloadTooLarge).Message
	migrate := h.post("/version/migrate", body).wantFailure(413, client.CodePayloadTooLarge).Message

	if !strings.Contains(apply, "--prune") || strings.Contains(migrate, "--prune") {
		t.Errorf("apply got %q and migrate got %q, want --prune only in the first", apply, migrate)
	}
}

// TestMemoryGauges checks that the metrics show the free memory and the claims of all classes.
func TestMemoryGauges(t *testing.T) {
	budget := &admission.Budget{Memory: 1 << 30}
	h := startWithBudget(t, budget)
	budget.Hold(new(admission.Claim), admission.Ordinary, 1, 0)
	budget.Hold(new(admission.Claim), admission.Large, 20, 0)
	budget.Hold(new(admission.Claim), admission.Response, 300, 0)

	got := h.scrape()

	for name, want := range map[string]float64{
		"tesd_memory_room_bytes":            float64(1<<30 - h.node.View().Size()),
		"tesd_memory_request_claims_bytes":  21,
		"tesd_memory_response_claims_bytes": 300,
	} {
		if got[name] != want {
			t.Errorf("%s is %v, want %v", name, got[name], want)
		}
	}
}

// TestLaterPartOfAPage checks that a page whose second part finds no memory arrives complete or not at all. The server waits
// up to five seconds for that memory, and then breaks the connection.
func TestLaterPartOfAPage(t *testing.T) {
	for name, c := range map[string]struct {
		busyFor time.Duration
		wantErr error
	}{
		"the memory becomes free": {busyFor: 4 * time.Second},
		"the memory stays in use": {busyFor: 6 * time.Second, wantErr: io.ErrUnexpectedEOF},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				budget := &admission.Budget{Memory: 1 << 30}
				h := startOnPipes(t, func(cfg *httpapi.Config) { cfg.Memory = budget })
				h.applyEntities(80, 4000)  // fills the first part
				h.applyEntities(300, 4001) // needs a claim
				h.applyEntities(1, 10)
				want := h.get("/version/history").body
				time.AfterFunc(c.busyFor, occupy(budget, admission.Response))

				resp, err := h.http.Get(h.url + "/version/history")
				if err != nil {
					t.Fatal(err)
				}
				got, err := io.ReadAll(resp.Body)

				if !errors.Is(err, c.wantErr) || err == nil && string(got) != want {
					t.Errorf("got %d of %d bytes and the error %v, want the error %v", len(got), len(want), err, c.wantErr)
				}
				<-time.After(c.busyFor)
				if held := budget.Held(admission.Response); held != 0 {
					t.Errorf("%d bytes are still claimed", held)
				}
			})
		})
	}
}
