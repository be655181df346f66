package client_test

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gorilla/websocket"
	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/internal/test/memnet"
)

// A fakeWatch serves one watch. It first sends the event with a revision.
type fakeWatch func(w http.ResponseWriter, r *http.Request, revision int)

// socketThen returns a WebSocket that calls a function after its first event.
func socketThen(then func(ws *websocket.Conn, testEnded <-chan struct{})) fakeWatch {
	return func(w http.ResponseWriter, r *http.Request, revision int) {
		ws, err := (&websocket.Upgrader{Subprotocols: []string{"tes-subproto-v1"}}).Upgrade(w, r, w.Header())
		if err != nil {
			return
		}
		defer ws.Close()
		ws.WriteMessage(websocket.TextMessage, []byte(`{"type":"hello","clusterId":"c","heartbeatMs":30000}`))
		ws.WriteMessage(websocket.TextMessage, fmt.Appendf(nil, `{"type":"event","revision":%d}`, revision))
		then(ws, r.Context().Done())
	}
}

func answerPings(ws *websocket.Conn, _ <-chan struct{}) { ws.ReadMessage() }

func freeze(_ *websocket.Conn, testEnded <-chan struct{}) { <-testEnded }

// sendSlowly sends an event in parts, which take a minute together.
func sendSlowly(ws *websocket.Conn, _ <-chan struct{}) {
	w, _ := ws.NextWriter(websocket.TextMessage)
	for range 12 {
		io.WriteString(w, strings.Repeat(" ", 16<<10))
		<-time.After(5 * time.Second)
	}
	io.WriteString(w, `{"type":"event","revision":2}`)
	w.Close()
	ws.ReadMessage()
}

// eventStream returns a watch behind a proxy without WebSockets. It starts with a text, and has a heartbeat at an interval.
func eventStream(start string, interval time.Duration) fakeWatch {
	return func(w http.ResponseWriter, r *http.Request, revision int) {
		fmt.Fprintf(w, "%sid: %d\n\ndata: {\"type\":\"event\",\"revision\":%d}\n\n", start, revision-1, revision)
		for {
			w.(http.Flusher).Flush()
			select {
			case <-time.After(interval):
				io.WriteString(w, ": heartbeat\n\n")
			case <-r.Context().Done():
				return
			}
		}
	}
}

// TestWatchLeavesUselessNode checks that a watch reconnects within 15 seconds if its node hangs,
// and stays if it is only idle or slow. The first connection has only revision 1.
func TestWatchLeavesUselessNode(t *testing.T) {
	const never, heartbeat = time.Hour, ": heartbeat\n"
	for _, test := range []struct {
		name           string
		socket, stream fakeWatch
		filter         string
		busy           time.Duration // how long the caller handles the first event
		leaves         bool
	}{
		{name: "idle", socket: socketThen(answerPings)},
		{name: "frozen", socket: socketThen(freeze), leaves: true},
		{name: "slow caller", socket: socketThen(answerPings), busy: 40 * time.Second},
		{name: "slow message", socket: socketThen(sendSlowly)},

		{name: "idle stream", stream: eventStream(heartbeat, 3*time.Second)},
		{name: "frozen stream", stream: eventStream(heartbeat, never), leaves: true},
		{name: "frozen stream with a filter", stream: eventStream(heartbeat, never), filter: "app", leaves: true},
		{name: "slow caller of a stream", stream: eventStream(heartbeat, 3*time.Second), busy: 40 * time.Second},
	} {
		t.Run(test.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var connections atomic.Int64
				serve := func(watch fakeWatch) http.HandlerFunc {
					return func(w http.ResponseWriter, r *http.Request) {
						w.Header().Set("Tes-Request-Id", "r1")
						w.Header().Set("Tes-Node", "n1")
						if watch == nil {
							http.Error(w, `{"error":{"code":"INVALID_REQUEST","details":[{"path":"Upgrade"}]}}`, http.StatusBadRequest)
							return
						}
						revision := int(connections.Add(1))
						if since := r.URL.Query().Get("since"); since != fmt.Sprint(revision-1) {
							t.Errorf("connection %d starts after revision %s", revision, since)
						}
						watch(w, r, revision)
					}
				}
				mux := http.NewServeMux()
				mux.Handle("/version/ws", serve(test.socket))
				mux.Handle("/version/events", serve(test.stream))
				c := clientInMemory(t, mux)

				ctx, cancel := context.WithTimeout(t.Context(), 70*time.Second)
				defer cancel()
				var trouble error
				start := time.Now()
				for e := range c.Watch(ctx, client.WatchOptions{Entity: test.filter, Trouble: func(err error) { trouble = err }}) {
					if e.Revision != 1 {
						break
					}
					<-time.After(test.busy)
				}
				if took, left := time.Since(start), connections.Load() > 1; left != test.leaves || left && took > 15*time.Second {
					t.Errorf("after %v, the watch has left the node: %v", took, left)
				}
				if (trouble != nil) != test.leaves {
					t.Errorf("the reported trouble is %v", trouble)
				}
			})
		})
	}
}

// serveInMemory returns a network that works in virtual time, where a handler serves an address.
func serveInMemory(t *testing.T, address string, handler http.Handler) *memnet.Network {
	network := memnet.New()
	t.Cleanup(func() { network.Close() })
	l, err := network.Listen(address)
	if err != nil {
		t.Fatal(err)
	}
	server := &http.Server{Handler: handler, BaseContext: func(net.Listener) context.Context { return t.Context() }}
	go server.Serve(l)
	t.Cleanup(func() { server.Close() })
	return network
}

// clientInMemory returns a client whose one endpoint is served by a handler, over a network that works in virtual time.
func clientInMemory(t *testing.T, handler http.Handler) *client.Client {
	network := serveInMemory(t, "balancer:80", handler)
	transport := &http.Transport{DialContext: func(ctx context.Context, _, address string) (net.Conn, error) {
		return network.Dial(ctx, "user", address)
	}}
	t.Cleanup(transport.CloseIdleConnections)
	return newClient(t, []string{"http://balancer:80"}, client.WithHTTPClient(&http.Client{Transport: transport}))
}
