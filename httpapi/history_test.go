package httpapi_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/fsm"
)

// TestHistoryMarksARollback checks that the history has the jump of a rollback at once, although
// its revision stays the same, and that only the periods around the jump have it.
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
	before := h.get("/version/history").header.Get("ETag")

	// The lost state had jumped to 1000, so this one continues from there.
	rollback := fsm.Command{Actor: fsm.System.Actor, Grant: fsm.System.Grant, Op: fsm.Rollback{FirstRevision: 1000, Reason: "rolled back"}}
	if _, err := node.Propose(t.Context(), rollback); err != nil {
		t.Fatal(err)
	}
	if r := h.get("/version/history", "If-None-Match: "+before); r.status != 200 || !strings.Contains(r.body, `"jumps"`) {
		t.Errorf("before the next write, a cached history gets %d %s, want one with the jump", r.status, r.body)
	}
	if r := h.post("/version/unfreeze", "{}"); r.status != 200 {
		t.Fatalf("unfreezing: %s", r.body)
	}
	next := put("third")
	put("fourth")

	jump := []client.Jump{{First: 3, Last: next - 1, Since: 1763900003000, Until: 1763900006000}}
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

// TestJumpOutlivesTheHistory checks that a comparison of versions across a rollback still names it when
// history-keep has dropped the transactions around it.
func TestJumpOutlivesTheHistory(t *testing.T) {
	node := newFakeNode(2)
	h := startEmpty(t, node)
	app := fsm.Entity{ID: "app", DisplayName: "app", CurrentVersion: "1.0.0", Type: fsm.TypeComponent, UpdateStrategy: fsm.Independent}
	ops := []fsm.Op{fsm.Put{Entity: app}, fsm.Rollback{FirstRevision: 1000, Reason: "rolled back"}, fsm.Freeze{}}
	ops = append(ops, slices.Repeat([]fsm.Op{fsm.Bump{EntityID: "app", Scope: fsm.Minor}}, 5)...)
	for _, op := range ops {
		command := fsm.Command{Registry: defaultRegistry, Actor: fsm.System.Actor, Grant: fsm.System.Grant, Op: op}
		if result, err := node.Propose(t.Context(), command); err != nil || result.Refusal != nil {
			t.Fatal(err, result.Refusal)
		}
	}

	for path, want := range map[string]bool{
		"/version/compare?from=app@1.0.0&to=app@1.1.0": true,
		"/version/compare?from=app@1.1.0&to=app@1.5.0": false,
		"/version/history": false,
	} {
		if r := h.get(path); r.status != 200 || strings.Contains(r.body, `"jumps"`) != want {
			t.Errorf("%s: got %d %s, want a jump: %v", path, r.status, r.body, want)
		}
	}
}
