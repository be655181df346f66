package chaos

import (
	"testing"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/internal/test/historycheck"
)

// TestWatcherBehindAfterAGap checks that a run waits for a watcher that once asked for a future revision. Otherwise the
// run would end while the last event is still on its way, and would report that event as lost.
func TestWatcherBehindAfterAGap(t *testing.T) {
	ws := &watchers{run: &run{counts: make(map[string]int)}}
	w := &watcher{watchers: ws, name: "library"}
	ws.all = []*watcher{w}

	// The watcher asks for revision 420, is told that it does not exist yet, and reconnects at the current revision, 404.
	w.keep(historycheck.Step{Kind: historycheck.Connect, Since: 420})
	w.keep(historycheck.Step{Kind: historycheck.Gap, Code: client.CodeRevisionAhead})
	w.keep(historycheck.Step{Kind: historycheck.Connect, Now: true})
	w.keep(historycheck.Step{Kind: historycheck.Bookmark, Revision: 404}) // the library does not pass the hello on

	if got := ws.behind(404); got != "" {
		t.Errorf("behind(404) = %q, want no watcher", got)
	}
	if got, want := ws.behind(405), "library (at 404 of 405)"; got != want {
		t.Errorf("behind(405) = %q, want %q", got, want)
	}
}
