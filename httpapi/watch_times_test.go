package httpapi_test

import (
	"bufio"
	"context"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gorilla/websocket"

	"github.com/tesd/tesd/cluster"
	"github.com/tesd/tesd/httpapi"
	"github.com/tesd/tesd/internal/test/memnet"
)

// manualTime returns the number of seconds that follows a text in the manual.
func manualTime(t *testing.T, text string) time.Duration {
	t.Helper()
	d, err := time.ParseDuration(strings.Fields(manualAfter(t, text))[0] + "s")
	if err != nil {
		t.Fatal(err)
	}
	return d
}

// TestManualStatesTimes checks that the manual gives the real default times for pings, bookmarks and heartbeats, for
// dropping a silent client, and for ending watches without a leader.
func TestManualStatesTimes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		node := newFakeNode(keepAll)
		server, err := httpapi.New(httpapi.Config{
			Node: node, DefaultRegistry: defaultRegistry, AlarmTimeout: time.Minute, Log: &recorder{}, MaxConnections: 10,
		})
		if err != nil {
			t.Fatal(err)
		}
		network := memnet.New()
		defer network.Close()
		l, err := network.Listen("n1:80")
		if err != nil {
			t.Fatal(err)
		}
		web := &http.Server{Handler: server.Handler()}
		go web.Serve(l)
		defer web.Close()
		defer server.Close()
		dial := func(ctx context.Context, _, address string) (net.Conn, error) {
			return network.Dial(ctx, "user", address)
		}

		d := websocket.Dialer{NetDialContext: dial, Subprotocols: []string{"tes-subproto-v1"}}
		ws, _, err := d.Dial("ws://n1/version/ws?entity=app", nil)
		if err != nil {
			t.Fatal(err)
		}
		defer ws.Close()
		ws.SetPingHandler(func(string) error { return nil }) // this client sends no frame at all
		start, first := time.Now(), make(map[string]time.Duration)
		for {
			var m message
			if ws.ReadJSON(&m) != nil {
				break
			}
			if _, seen := first[m.kind()]; !seen {
				first[m.kind()] = time.Since(start)
			}
		}
		// wantTime compares a duration with the number of seconds that follows text in the manual.
		wantTime := func(got time.Duration, text string) {
			t.Helper()
			if want := manualTime(t, text); got.Round(time.Second) != want {
				t.Errorf("the manual says %q %v, but it took %v", text, want, got)
			}
		}
		wantTime(first["ping"], "| `timestamp` | every ")
		wantTime(first["bookmark"], "| `revision` | every ")
		wantTime(time.Since(start), "received no frame for ")

		resp, err := (&http.Client{Transport: &http.Transport{DialContext: dial, DisableKeepAlives: true}}).Get("http://n1/version/events")
		if err != nil {
			t.Fatal(err)
		}
		defer resp.Body.Close()
		lines := bufio.NewReader(resp.Body)
		nextComment := func() time.Duration {
			start := time.Now()
			for line := ""; line != ": heartbeat\n"; {
				if line, err = lines.ReadString('\n'); err != nil {
					t.Fatal(err)
				}
			}
			return time.Since(start)
		}
		nextComment()
		wantTime(nextComment(), "`{\"type\":\"ping\"}` every ")

		setLeader := func(known bool) {
			node.set(func() { node.checks = []cluster.Check{{Name: "leader", OK: known}} })
		}
		setLeader(false) // an election does not end the watch
		nextComment()
		setLeader(true)
		nextComment()
		setLeader(false)
		start = time.Now()
		io.Copy(io.Discard, lines)
		wantTime(time.Since(start), "ends its watches within ")
	})
}
