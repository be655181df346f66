package httpapi_test

import (
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/gorilla/websocket"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cluster"
	"github.com/tesd/tesd/httpapi"
)

// TestOrigins checks that a page may open a WebSocket if its origin matches the Host header, apart from case and a default
// port. A refusal names both, because a proxy may have changed the host.
func TestOrigins(t *testing.T) {
	h := startWith(t, start(t).node, func(cfg *httpapi.Config) { cfg.AllowedOrigins = []string{"http://tesd.example:1"} })
	for _, c := range []struct {
		origin, host string
		status       int
	}{
		{"https://tesd.example", "tesd.example", 101},
		{"https://tesd.example", "TESD.example:443", 101},
		{"http://tesd.example", "tesd.example:80", 101},
		{"http://tesd.example:8001", "tesd.example:8001", 101},
		{"https://tesd.example", "127.0.0.1:8001", 403},
		{"https://tesd.example", "tesd.example:80", 403},
		{"http://tesd.example:8001", "tesd.example", 403},
		{"null", "tesd.example", 403},
	} {
		d := websocket.Dialer{Subprotocols: []string{"tes-subproto-v1"}}
		conn, resp, err := d.Dial(strings.Replace(h.url, "http", "ws", 1)+"/version/ws", http.Header{"Origin": {c.origin}, "Host": {c.host}})
		if resp == nil {
			t.Fatal(err)
		}
		if resp.StatusCode != c.status {
			t.Errorf("origin %s, host %s: %s", c.origin, c.host, resp.Status)
		}
		if err == nil {
			conn.Close()
			continue
		}
		if body, _ := io.ReadAll(resp.Body); !strings.Contains(string(body), c.origin) || !strings.Contains(string(body), c.host) {
			t.Errorf("origin %s, host %s: the response is %s", c.origin, c.host, body)
		}
	}
}

// TestBrowserComesBack checks that a client which accepts an event stream gets a gap or a temporary error as an event, with
// status 200. After any other status, EventSource never reconnects. A mistake in the request keeps its status.
func TestBrowserComesBack(t *testing.T) {
	h := start(t)
	const accept = "Accept: text/event-stream"
	check := func(what, query, want string, headers ...string) {
		t.Helper()
		r := h.get("/version/events"+query, append(headers, accept)...)
		if r.status != 200 || r.header.Get("Content-Type") != "text/event-stream" || !strings.HasPrefix(r.body, want) ||
			!strings.HasSuffix(r.body, "\n\n") {
			t.Errorf("%s: status %d: %s", what, r.status, r.body)
		}
	}
	// The id makes the browser resume from the current revision, which is 1.
	check("a revision that is gone", "", "retry: 1000\nid: 1\nevent: error\ndata: {\"type\":\"error\",\"status\":\"ERROR\",\"code\":\"REVISION_AHEAD\"", "Last-Event-ID: 7")
	h.get("/version/events?since=x", accept).wantFailure(400, client.CodeInvalidRequest)
	h.get("/registries/nope/version/events", accept).wantFailure(404, client.CodeRegistryNotFound)
	h.node.readErr = cluster.ErrNoLeader
	check("no leader", "", "retry: 1000\nevent: error\ndata: {")
	h.get("/version/events").wantFailure(503, client.CodeNoLeader) // without the Accept header
	h.server.Drain()
	check("a node that stops", "", "retry: 1000\nevent: error\ndata: {")
}
