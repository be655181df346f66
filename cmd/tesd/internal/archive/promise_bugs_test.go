package archive_test

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/hashicorp/raft"
	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/test/clustertest"
	"github.com/tesd/tesd/internal/test/testenv"
)

// A bug has the effect of a mistake in a node, in the follower or in the restore. The zero bug has none.
type bug struct {
	page      func(*clustertest.Node, *client.LogPage) // changes each page that a node sends
	directory func(generations []string)               // changes the directory before the restore
	unseen    fsm.Op                                   // the undo overlooks the later commands of this kind

	want string // is in a finding
}

var noBug bug

// TestPlantedBugs shows that TestPromise can fail: for each planted bug, one of 100 seeds must report a broken promise with the
// text in want. In those texts, the facts of a version are its ref, commit, contents and notes.
//
// A bug changes each page of the log that a node sends (page), removes generations before the restore (directory), or hides one kind
// of command from an undo (unseen).
func TestPlantedBugs(t *testing.T) {
	testenv.SkipUnlessFull(t)
	for name, b := range map[string]bug{
		"a page claims too late a time": {want: "which was acknowledged", page: func(_ *clustertest.Node, p *client.LogPage) {
			if p.CompleteUntil != 0 {
				p.CompleteUntil += 100
			}
		}},
		"an entry is skipped": {want: "does not match the state hash", page: func(_ *clustertest.Node, p *client.LogPage) {
			p.Entries = p.Entries[max(0, len(p.Entries)-1):]
		}},
		"a node serves an uncommitted entry": {want: "mistook the cluster", page: addUncommitted},
		"pruning ignores keep": {want: "does not go back to", directory: func(all []string) {
			for _, path := range all[:len(all)-1] {
				check(os.RemoveAll(path))
			}
		}},
		"generations do not overlap": {want: "does not cover", directory: func(all []string) {
			for i := 1; i < len(all)-1; i += 2 {
				check(os.RemoveAll(all[i]))
			}
		}},
		"an undo overlooks recorded versions": {unseen: fsm.Record{}, want: "handed out again"},
		"an undo overlooks reservations":      {unseen: fsm.Reserve{}, want: "handed out again"},
		"an undo overlooks contents":          {unseen: fsm.SetContents{}, want: "has the facts"},
		"an undo overlooks reverts":           {unseen: fsm.Revert{}, want: "which had lost it"},
		"an undo overlooks revocations":       {unseen: fsm.RevokeAccess{}, want: "} was revived"},
		"an undo overlooks a new signing key": {unseen: fsm.RotateKey{}, want: "key was revived"},
	} {
		t.Run(name, func(t *testing.T) {
			for seed := range 100 {
				isWanted := func(f finding) bool { return strings.Contains(f.text, b.want) }
				if slices.ContainsFunc(playSeed(t, seed, b, make(map[string]int)), isWanted) {
					t.Logf("seed %d finds it", seed)
					return
				}
			}
			t.Error("no seed finds the bug")
		})
	}
}

// addUncommitted extends a page with the next entry of the node's log, whether or not that is committed.
func addUncommitted(n *clustertest.Node, p *client.LogPage) {
	var l raft.Log
	if n.Log.GetLog(p.Index+1, &l) != nil || l.Type != raft.LogCommand {
		return
	}
	digest := sha256.Sum256(append(binary.BigEndian.AppendUint64(nil, l.Term), l.Data...))
	p.Entries = append(p.Entries, client.LogEntry{Index: l.Index, Data: l.Data})
	p.Index = l.Index
	p.Digest = hex.EncodeToString(digest[:16])
	p.StateHash = ""
}

// changePages returns a proxy that passes each page to change, with the node that sent it.
func (s *site) changePages(change func(*clustertest.Node, *client.LogPage)) func(*http.Request, *httptest.ResponseRecorder) {
	return func(r *http.Request, w *httptest.ResponseRecorder) {
		if change == nil || r.URL.Path != "/cluster/log" || w.Code != http.StatusOK {
			return
		}
		var page client.LogPage
		check(json.Unmarshal(w.Body.Bytes(), &page))
		i := slices.IndexFunc(s.Nodes, func(n *clustertest.Node) bool { return n.ID == r.URL.Host })
		change(s.Nodes[i], &page)
		w.Body = bytes.NewBuffer(must(json.Marshal(page)))
	}
}
