package client

import (
	"errors"
	"io"
	"net/http"
	"strings"
	"testing"
)

// cannedStream is a transport that answers each request with the same event stream. It opens no connection.
type cannedStream string

func (s cannedStream) RoundTrip(r *http.Request) (*http.Response, error) {
	header := http.Header{requestIDHeader: {"r1"}, "Content-Type": {"text/event-stream"}, "Tes-Revision": {"0"}}
	body := io.NopCloser(strings.NewReader(string(s)))
	return &http.Response{StatusCode: http.StatusOK, Header: header, Body: body, Request: r}, nil
}

// FuzzWatch gives any event stream to a watch; a WebSocket has the same messages. The watch must return revisions only
// in ascending order, and then either reconnect or report a gap.
func FuzzWatch(f *testing.F) {
	const first = `data: {"type":"event","revision":1,"kind":"bump","changes":[{"entityId":"a","newVersion":"1.0.1"}]}` + "\n\n"
	for _, rest := range []string{
		"", first, ": heartbeat\n\n", "data: {\n", "id: 2\n" + `data: {"type":"event","revision":2}` + "\n\n",
		`data: {"type":"bookmark","revision":7}` + "\n" + `data: {"type":"event","revision":8}` + "\n",
		`data: {"type":"hello","clusterId":"c","revision":0}` + "\n" + first,
		`data: {"type":"error","oldestRevision":5,"error":{"code":"REVISION_COMPACTED","message":"m"}}` + "\n",
		`data: {"type":"error"}` + "\n",
	} {
		f.Add(first+rest, false)
		f.Add(first+rest, true)
	}
	f.Fuzz(func(t *testing.T, stream string, filtered bool) {
		c, err := New([]string{"127.0.0.1:1"}, WithHTTPClient(&http.Client{Transport: cannedStream(stream)}))
		if err != nil {
			t.Fatal(err)
		}
		w := &watcher{c: c}
		if filtered {
			w.o.Entity = "a"
		}
		var last uint64
		err = w.stream(t.Context(), func(e Event, _ error) bool {
			if e.Revision <= last {
				t.Errorf("revision %d came after revision %d", e.Revision, last)
			}
			last = e.Revision
			return true
		})
		if _, reconnects := errors.AsType[*lostConnection](err); !reconnects && !errors.Is(err, ErrGap) {
			t.Errorf("the watch ended with %v", err)
		}
		if strings.HasPrefix(stream, first) && last == 0 {
			t.Error("the first event was lost")
		}
	})
}

// FuzzErrorResponse reads any unsuccessful response, of tesd or of a proxy. The error must always say what became of the
// request.
func FuzzErrorResponse(f *testing.F) {
	f.Add(409, true, "", `{"error":{"code":"VERSION_CONFLICT","message":"m","outcome":"rejected","details":[{"path":"p"}]}}`)
	f.Add(429, true, "3", "slow down")
	f.Add(502, false, "text/html", "<html><title>Bad\x00 Gateway</title>")
	f.Add(302, false, "https://user:secret@login.example/?a=b", "")
	f.Add(421, false, "text/plain", raftPortGreeting)
	f.Fuzz(func(t *testing.T, status int, fromTesd bool, header, body string) {
		resp := &http.Response{
			StatusCode: status, Header: http.Header{"Content-Type": {header}, "Location": {header}, "Retry-After": {header}},
		}
		if fromTesd {
			resp.Header.Set(requestIDHeader, "r1")
		}
		failed := (&call{key: "k"}).refusal("http://127.0.0.1:1", resp, []byte(body))
		if failed.Outcome == "" || failed.Error() == "" || failed.RetryAfter < 0 {
			t.Errorf("the error is %#v", failed)
		}
		if !fromTesd && failed.Outcome == OutcomeRejected {
			t.Errorf("another server has spoken for the cluster: %v", failed)
		}
	})
}
