package feed_test

import (
	"testing"

	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/node/feed"
)

// TestNewcomersDoNotStarveTheQueue checks that cursors which keep arriving for one large event do
// not keep its memory claimed while another cursor waits, and that they still share the event.
func TestNewcomersDoNotStarveTheQueue(t *testing.T) {
	w := newWriterAtRevision1(t, keepAllHistory)
	w.applyLarge() // revision 2
	w.apply(fsm.Command{Registry: registry, Op: fsm.Apply{Prune: true, Entities: []fsm.Entity{{
		ID: "a", Type: fsm.TypeGlobal, CurrentVersion: "1.0.0", UpdateStrategy: fsm.Independent, DisplayName: "A",
	}}}})
	w.applyLarge()                                            // revision 4
	budget := feed.NewBudget(func() int64 { return 1 << 20 }) // either large event fills it
	open := func(after uint64) *feed.Cursor {
		c := w.feed.Open(registry, after)
		c.Limit(budget, func() { t.Error("a cursor was evicted") })
		return c
	}
	wantBlocked := func(name string, c *feed.Cursor) {
		t.Helper()
		if items, err := c.Take(t.Context(), 1); c.Blocked() == nil {
			t.Fatalf("%s got %d transactions and the error %v, want it to wait", name, len(items), err)
		}
	}

	// While nobody waits, a newcomer shares the event at once.
	first, second := open(1), open(1)
	if w.takeOne(first) != w.takeOne(second) {
		t.Error("the first two cursors have separate copies")
	}

	// Once a cursor waits, so do the newcomers.
	waiting, third, fourth := open(3), open(1), open(1)
	wantBlocked("the cursor at another position", waiting)
	wantBlocked("the third cursor", third)
	wantBlocked("the fourth cursor", fourth)

	// The waiting cursor follows those that came before it, and the newcomers then go together.
	first.Close()
	second.Close()
	w.takeOne(waiting)
	waiting.Close()
	if w.takeOne(third) != w.takeOne(fourth) {
		t.Error("the cursors that waited together have separate copies")
	}
	third.Close()
	fourth.Close()
	if held := budget.Held(); held != 0 {
		t.Errorf("%d bytes are still claimed, want 0", held)
	}
}
