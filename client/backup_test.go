package client_test

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/tesd/tesd/client"
)

// TestBackup checks that Backup moves on to the next node until tesd starts to send a backup. It stops at a final refusal, and at
// a download that breaks off, because a part has already been written.
func TestBackup(t *testing.T) {
	headers := []string{"Tes-Node: n2", "Tes-Cluster: c1", "Tes-Applied-Index: 7", "Tes-State-Hash: ab"}
	whole := answer(200, "state", headers...)
	cut := func(r *http.Request) (*http.Response, error) {
		resp, _ := whole(r)
		resp.Body = io.NopCloser(io.MultiReader(strings.NewReader("st"), brokenReader{}))
		return resp, nil
	}
	for name, c := range map[string]struct {
		nodes []node // what each attempt meets; a refusal has the message "why"
		asked int
		want  string // what the error says; "" for none
	}{
		"at once":             {nodes: []node{whole}, asked: 1, want: ""},
		"from the third":      {nodes: []node{dead, noLeader, whole}, asked: 3, want: ""},
		"from no node":        {nodes: []node{dead, broken, noLeader}, asked: 3, want: "why"},
		"forbidden":           {nodes: []node{forbidden}, asked: 1, want: "why"},
		"cut off":             {nodes: []node{cut, whole}, asked: 1, want: "receiving the backup from http://n1: unexpected EOF"},
		"from another server": {nodes: []node{notTesd(200, "hello"), whole}, asked: 2, want: ""},
		"after a proxy error": {nodes: []node{answer(502, "bad gateway"), whole}, asked: 2, want: ""},
	} {
		t.Run(name, func(t *testing.T) {
			cl, s := scriptedClient(t, threeEndpoints, c.nodes...)
			var w bytes.Buffer
			b, err := cl.Backup(t.Context(), &w)
			if len(s.attempts) != c.asked {
				t.Errorf("%d nodes were asked, want %d", len(s.attempts), c.asked)
			}
			if c.want != "" {
				if err == nil || !strings.Contains(err.Error(), c.want) {
					t.Errorf("error is %v, want %q", err, c.want)
				}
				return
			}
			if want := (client.Backup{Node: "n2", ClusterID: "c1", AppliedIndex: 7, StateHash: "ab", Bytes: 5}); err != nil || *b != want || w.String() != "state" {
				t.Errorf("got %+v, %v, and %q", b, err, w.String())
			}
		})
	}
	c, _ := scriptedClient(t, oneEndpoint, noLeader)
	if _, err := c.Backup(t.Context(), io.Discard); !errors.Is(err, client.ErrUnavailable) {
		t.Errorf("without a leader: %v", err)
	}
}

// TestBackupThatStalls checks that a download fails after 30 seconds without data.
func TestBackupThatStalls(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, _ := scriptedClient(t, oneEndpoint, func(r *http.Request) (*http.Response, error) {
			resp, _ := answer(200, "")(r)
			body, sender := io.Pipe()
			context.AfterFunc(r.Context(), func() { sender.Close() })
			resp.Body = body
			return resp, nil
		})
		if _, err := c.Backup(t.Context(), io.Discard); err == nil || !strings.Contains(err.Error(), "no data has arrived for 30s") {
			t.Errorf("a download that stalls returned %v", err)
		}
	})
}

// TestLogReaderSkipsNodes checks that the reader passes over a node that has compacted the entries.
// If no node can serve them, it reports the compaction.
func TestLogReaderSkipsNodes(t *testing.T) {
	compacted := answer(410, `{"error":{"code":"REVISION_COMPACTED","message":"why"}}`)
	c, _ := scriptedClient(t, threeEndpoints, noLeader, compacted, answer(200, `{"index":7}`))
	if page, err := c.LogReader().Next(t.Context(), client.LogPosition{}, 0); err != nil || page.Index != 7 {
		t.Errorf("got %+v and %v, want the page of the third node", page, err)
	}
	c, _ = scriptedClient(t, threeEndpoints, compacted, noLeader, noLeader)
	if _, err := c.LogReader().Next(t.Context(), client.LogPosition{}, 0); err == nil || !strings.Contains(err.Error(), "REVISION_COMPACTED") {
		t.Errorf("got %v, want the refusal of the first node", err)
	}
}

// A brokenReader is the end of a response that was cut off.
type brokenReader struct{}

func (brokenReader) Read([]byte) (int, error) { return 0, io.ErrUnexpectedEOF }
