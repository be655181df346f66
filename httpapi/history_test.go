package httpapi_test

import (
	"slices"
	"testing"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/fsm"
)

// TestHistoryMarksARollback checks that the history stays as it was until a transaction follows
// the jump of a rollback, and that only the periods around it then have it.
func TestHistoryMarksARollback(t *testing.T) {
	node := newFakeNode(keepAll)
	h := startEmpty(t, node)
	api := h.clientOf("")
	put := func(id string) uint64 {
		t.Helper()
		entity := client.Entity{ID: id, DisplayName: id, CurrentVersion: "1.0.0", Type: "component", UpdateStrategy: "independent"}
		result, err := api.Put(t.Context(), entity)
		if err != nil {
			t.Fatal(err)
		}
		return result.Revision
	}
	put("first")
	put("second")
	before := string(h.get("/version/history").body)

	// The lost state had jumped to 1000, so this one continues from there.
	rollback := fsm.Command{Actor: fsm.System.Actor, Grant: fsm.System.Grant, Op: fsm.Rollback{FirstRevision: 1000, Reason: "rolled back"}}
	if _, err := node.Propose(t.Context(), rollback); err != nil {
		t.Fatal(err)
	}
	if after := string(h.get("/version/history").body); after != before {
		t.Errorf("at the same revision, the history was\n%s\nand is now\n%s", before, after)
	}
	if r := h.post("/version/unfreeze", "{}"); r.status != 200 {
		t.Fatalf("unfreezing: %s", r.body)
	}
	next := put("third")
	put("fourth")

	jump := []client.Jump{{First: 3, Last: next - 1}}
	for _, test := range []struct {
		name    string
		options client.HistoryOptions
		want    []client.Jump
	}{
		{name: "all", want: jump},
		{name: "one entity", options: client.HistoryOptions{EntityID: "first"}, want: jump},
		{name: "from the last before it", options: client.HistoryOptions{Since: "2"}, want: jump},
		{name: "before it", options: client.HistoryOptions{Until: "2"}},
		{name: "after it", options: client.HistoryOptions{Last: 1}},
	} {
		for page, err := range api.HistoryPages(t.Context(), test.options) {
			if err != nil {
				t.Fatal(err)
			}
			if !slices.Equal(page.Jumps, test.want) {
				t.Errorf("%s: the jumps are %v, want %v", test.name, page.Jumps, test.want)
			}
		}
	}
}
