package client_test

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gorilla/websocket"
	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/internal/test/memnet"
)

// TestWatchProbesQuietNode watches a node that sends revision 1 and then nothing. Only the second endpoint has revision 2.
func TestWatchProbesQuietNode(t *testing.T) {
	for _, test := range []struct {
		name   string
		readyz http.HandlerFunc
		leaves bool
	}{
		{"frozen", func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }, true},
		{"without a leader", unavailable("[+]member ok\n[-]leader: no leader is known\n"), true},
		{"with a full disk", unavailable("[+]leader ok\n[-]storage: the disk is nearly full\n"), false},
		{"idle", func(http.ResponseWriter, *http.Request) {}, false},
		{"behind a proxy without the route", http.NotFound, false},
	} {
		t.Run(test.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				network := memnet.New()
				defer network.Close()
				for i, address := range []string{"n1:80", "n2:80"} {
					l, err := network.Listen(address)
					if err != nil {
						t.Fatal(err)
					}
					mux := http.NewServeMux()
					mux.Handle("/readyz", test.readyz)
					mux.Handle("/version/ws", sendOneEvent(t, i+1))
					server := &http.Server{Handler: mux}
					go server.Serve(l)
					defer server.Close()
				}
				transport := &http.Transport{DialContext: func(ctx context.Context, _, address string) (net.Conn, error) {
					return network.Dial(ctx, "user", address)
				}}
				defer transport.CloseIdleConnections()
				c := newClient(t, []string{"http://n1:80", "http://n2:80"}, client.WithHTTPClient(&http.Client{Transport: transport}))

				ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
				defer cancel()
				start, left := time.Now(), false
				for e := range c.Watch(ctx, client.WatchOptions{}) {
					if left = e.Revision == 2; left {
						break
					}
				}
				if took := time.Since(start); left != test.leaves || left && took > 15*time.Second {
					t.Errorf("after %v, the watch has left the node: %v", took, left)
				}
			})
		})
	}
}

func unavailable(checks string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) { http.Error(w, checks, http.StatusServiceUnavailable) }
}

// sendOneEvent serves a watch that must start right before a revision, and gets only that one.
func sendOneEvent(t *testing.T, revision int) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if since := r.URL.Query().Get("since"); since != fmt.Sprint(revision-1) {
			t.Errorf("the watch for revision %d starts after %s", revision, since)
		}
		ws, err := (&websocket.Upgrader{Subprotocols: []string{"tes-subproto-v1"}}).Upgrade(w, r, nil)
		if err != nil {
			return
		}
		defer ws.Close()
		ws.WriteMessage(websocket.TextMessage, []byte(`{"type":"hello","clusterId":"c","heartbeatMs":30000}`))
		ws.WriteMessage(websocket.TextMessage, fmt.Appendf(nil, `{"type":"event","revision":%d}`, revision))
		ws.ReadMessage() // until the client leaves
	}
}
