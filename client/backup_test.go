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

// TestBackup checks which responses are accepted as a backup, and how many nodes are asked.
func TestBackup(t *testing.T) {
	headers := []string{"Tes-Node: n2", "Tes-Cluster: c1", "Tes-Applied-Index: 7", "Tes-State-Hash: ab"}
	whole := answer(200, "state", headers...)
	cut := func(r *http.Request) (*http.Response, error) {
		resp, _ := whole(r)
		resp.Body = io.NopCloser(io.MultiReader(strings.NewReader("st"), brokenReader{}))
		return resp, nil
	}
	for name, c := range map[string]struct {
		nodes []node
		asked int
		want  string // what the error says; "" for none
	}{
		"at once":             {[]node{whole}, 1, ""},
		"from the third":      {[]node{dead, noLeader, whole}, 3, ""},
		"from no node":        {[]node{dead, broken, noLeader}, 3, "why"},
		"forbidden":           {[]node{forbidden}, 1, "why"},
		"cut off":             {[]node{cut, whole}, 1, "receiving the backup from http://n1: unexpected EOF"},
		"from another server": {[]node{stranger(200, "hello"), whole}, 2, ""},
		"after a proxy error": {[]node{answer(502, "bad gateway"), whole}, 2, ""},
	} {
		t.Run(name, func(t *testing.T) {
			cl, s := play(t, 3, c.nodes...)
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
	c, _ := play(t, 1, noLeader)
	if _, err := c.Backup(t.Context(), io.Discard); !errors.Is(err, client.ErrUnavailable) {
		t.Errorf("without a leader: %v", err)
	}
}

func TestBackupThatStalls(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, _ := play(t, 1, func(r *http.Request) (*http.Response, error) {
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

func TestLogReaderSkipsNodes(t *testing.T) {
	older := answer(404, `{"error":{"code":"NOT_FOUND","message":"no such route"}}`)
	compacted := answer(410, `{"error":{"code":"REVISION_COMPACTED","message":"why"}}`)
	c, _ := play(t, 3, older, compacted, answer(200, `{"index":7}`))
	if page, err := c.LogReader().Next(t.Context(), client.LogPosition{}, 0); err != nil || page.Index != 7 {
		t.Errorf("got %+v and %v, want the page of the third node", page, err)
	}
	c, _ = play(t, 3, compacted, older, noLeader)
	if _, err := c.LogReader().Next(t.Context(), client.LogPosition{}, 0); err == nil || !strings.Contains(err.Error(), "REVISION_COMPACTED") {
		t.Errorf("got %v, want the refusal of the first node", err)
	}
}

// A brokenReader is the end of a response that was cut off.
type brokenReader struct{}

func (brokenReader) Read([]byte) (int, error) { return 0, io.ErrUnexpectedEOF }
