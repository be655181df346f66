package archive_test

import (
	"bytes"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/internal/test/testenv"
)

// A bug has the effect of a mistake in a node or in the restore. The zero bug has none.
type bug struct {
	page      func(*client.LogPage) // changes each page
	skipsUndo bool

	want string // is in a finding
}

// TestPlantedBugs shows that TestPromise can fail.
func TestPlantedBugs(t *testing.T) {
	testenv.SkipUnlessFull(t)
	for name, b := range map[string]bug{
		"the time is ahead": {want: "which was acknowledged", page: func(p *client.LogPage) {
			if p.CompleteUntil != 0 {
				p.CompleteUntil += 100
			}
		}},
		"an entry is skipped": {want: "does not match the state hash", page: func(p *client.LogPage) {
			p.Entries = p.Entries[max(0, len(p.Entries)-1):]
		}},
		"an entry differs from the committed one": {want: "does not match the state hash", page: func(p *client.LogPage) {
			if len(p.Entries) > 1 {
				p.Entries[1].Data = p.Entries[0].Data
			}
		}},
		"an undo frees versions":            {skipsUndo: true, want: "handed out again"},
		"an undo frees reservation numbers": {skipsUndo: true, want: "is free again"},
		"an undo revives tokens":            {skipsUndo: true, want: "} was revived"},
		"an undo revives a signing key":     {skipsUndo: true, want: "key was revived"},
	} {
		t.Run(name, func(t *testing.T) {
			for seed := range 100 {
				if strings.Contains(strings.Join(play(t, seed, b, make(map[string]int)), "\n"), b.want) {
					t.Logf("seed %d finds it", seed)
					return
				}
			}
			t.Error("no seed finds the bug")
		})
	}
}

func (b bug) inNode(r *http.Request, w *httptest.ResponseRecorder) {
	if b.page == nil || r.URL.Path != "/cluster/log" || w.Code != http.StatusOK {
		return
	}
	var page client.LogPage
	check(json.Unmarshal(w.Body.Bytes(), &page))
	b.page(&page)
	w.Body = bytes.NewBuffer(must(json.Marshal(page)))
}
