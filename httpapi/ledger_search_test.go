package httpapi_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/tesd/tesd/client"
)

// TestVersionSearch checks that versions can be selected by their start, and that the
// predecessor of each follows the dates of an import. A result is written as VERSION<PREDECESSOR.
func TestVersionSearch(t *testing.T) {
	h := startEmpty(t, newFakeNode(keepAll))
	h.do("PUT", "/version/entities/app", `{"id":"app","currentVersion":"1.0.0"}`)
	h.post("/version/record", `{"versions":[
		{"entityId":"app","version":"1.2.0","releasedAt":"2020-01-01"},
		{"entityId":"app","version":"1.20.0","releasedAt":"2020-01-02"},
		{"entityId":"app","version":"1.2.1","releasedAt":"2020-01-03"}]}`) // revision 2; the last is a hotfix
	h.post("/version/bump", `{"entityId":"app","scope":"major"}`)

	for query, want := range map[string]string{
		"prefix=1.2":        "1.20.0<1.2.0 1.2.1<1.2.0 1.2.0<1.0.0",
		"prefix=v1.2.":      "1.2.1<1.2.0 1.2.0<1.0.0",
		"prefix=1.&limit=1": "1.20.0<1.2.0",
		"prefix=3":          "",
		"prefix=1.0":        "1.0.0<",
		"prefix=2":          "2.0.0<1.20.0",
	} {
		var got []string
		for _, r := range decodeAs[client.ReleasesResponse](h.get("/version/releases?entityId=app&previous=true&" + query)).Releases {
			got = append(got, r.Version+"<"+r.PreviousVersion)
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%s gives %q, want %q", query, got, want)
		}
	}
	for _, query := range []string{"previous=true", "prefix="} {
		h.get("/version/releases?"+query).wantFailure(400, client.CodeInvalidRequest)
	}
}

// TestRelatedTransactions checks that the history says on request what is reverted, and what a put has replaced.
func TestRelatedTransactions(t *testing.T) {
	h := startEmpty(t, newFakeNode(keepAll))
	h.do("PUT", "/version/entities/app", `{"id":"app","currentVersion":"1.0.0","displayName":"First"}`)
	h.post("/version/bump", `{"entityId":"app","scope":"major"}`)
	h.post("/version/revert", `{"revision":2}`)
	h.do("PUT", "/version/entities/app", `{"id":"app","displayName":"Second"}`)
	h.do("PUT", "/version/registry", `{"entities":[{"id":"app","displayName":"Third"}]}`)
	h.do("PUT", "/version/entities/app", `{"id":"app","displayName":"Fourth"}`)
	h.do("PUT", "/version/entities/app", `{"id":"app","displayName":"Fifth"}`)

	events := decodeAs[client.HistoryResponse](h.get("/version/history?related=true")).Events

	if !events[1].Reverted || events[2].Reverted {
		t.Errorf("the bump and its revert are %+v, want only the first marked as reverted", events[1:3])
	}
	if got := events[3].PreviousRequest; !strings.Contains(got, "First") {
		t.Errorf("the second put has replaced %q, want the first", got)
	}
	if got := events[5].PreviousRequest; got != "" {
		t.Errorf("the put after the apply has replaced %q, want nothing that the history has", got)
	}
	if got := events[6].PreviousRequest; got != "" {
		t.Errorf("the put after an edit has replaced %q, want nothing that the history has", got)
	}
}

// TestPreviousRequestHasKeptFields checks that an edit is compared with the labels and the group
// that the entity had, even if the put before it has kept them by omitting them. Only the puts below
// level 13 have all fields.
func TestPreviousRequestHasKeptFields(t *testing.T) {
	h := startEmpty(t, newNodeAtLevel(12))
	h.do("PUT", "/version/entities/app", `{"id":"app","currentVersion":"1.0.0","labels":{"a":"1","b":"2"},"group":"g"}`)
	h.do("PUT", "/version/entities/app", `{"id":"app","description":"second"}`)
	h.do("PUT", "/version/entities/app", `{"id":"app","labels":{"a":"1"},"group":"g"}`)

	got := decodeAs[client.HistoryResponse](h.get("/version/history?related=true")).Events[2].PreviousRequest

	for _, want := range []string{`"description":"second"`, `"labels":{"a":"1","b":"2"}`, `"group":"g"`} {
		if !strings.Contains(got, want) {
			t.Errorf("the third put has replaced %s, which lacks %s", got, want)
		}
	}
}

// TestEditsOfALargeApply checks that the history does not store a whole registry as edits, and says so.
func TestEditsOfALargeApply(t *testing.T) {
	h := startEmpty(t, newFakeNode(keepAll))
	for _, description := range []string{"", strings.Repeat("x", 4000)} {
		var entities []string
		for i := range 100 {
			entities = append(entities, fmt.Sprintf(`{"id":"e%02d","currentVersion":"1.0.0","description":%q}`, i, description))
		}
		h.do("PUT", "/version/registry", `{"entities":[`+strings.Join(entities, ",")+`]}`)
	}

	payload := decodeAs[client.Receipt](h.get("/version/receipts/2")).Payload

	if edits := strings.Count(payload, `"field":"description"`); edits != 64 || !strings.Contains(payload, `"moreEdits":true`) {
		t.Errorf("the receipt has %d edits, want the first 64 and moreEdits", edits)
	}
}
