package httpapi_test

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gorilla/websocket"

	"github.com/tesd/tesd/httpapi"
	"github.com/tesd/tesd/internal/test/memnet"
)

// plainConn is a connection over which a test speaks HTTP by itself.
type plainConn struct {
	net.Conn
	r *bufio.Reader
}

// serveInMemory starts a server on a network in memory, for a test in a synctest bubble. What it returns opens a
// connection.
func serveInMemory(t *testing.T, entities string) (dial func() plainConn) {
	t.Helper()
	s, err := httpapi.New(httpapi.Config{
		Node: newFakeNode(keepAll), DefaultRegistry: defaultRegistry, AlarmTimeout: time.Minute, Log: &recorder{}, MaxConnections: 10,
	})
	if err != nil {
		t.Fatal(err)
	}
	network := memnet.New()
	l, err := network.Listen("n1:80")
	if err != nil {
		t.Fatal(err)
	}
	web := &http.Server{Handler: s.Handler()}
	go web.Serve(l)
	t.Cleanup(func() {
		s.Close()
		web.Close()
		network.Close()
		// net/http lingers for half a second before it closes a connection with an unread body, and the bubble must outlast that.
		time.Sleep(time.Second)
	})
	dial = func() plainConn {
		conn, err := network.Dial(t.Context(), "client", "n1:80")
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { conn.Close() })
		return plainConn{conn, bufio.NewReader(conn)}
	}
	if resp := exchange(t, dial(), "POST", "/version/migrate", "", `{"source":"test","entities":`+entities+`}`); resp.StatusCode != 200 {
		t.Fatal(resp.Status)
	}
	return dial
}

// exchange sends a request and reads the head of the response.
func exchange(t *testing.T, conn plainConn, method, path, headers, body string) *http.Response {
	t.Helper()
	fmt.Fprintf(conn, "%s %s HTTP/1.1\r\nHost: x\r\nContent-Type: application/json\r\n%sContent-Length: %d\r\n\r\n%s", method, path, headers, len(body), body)
	resp, err := http.ReadResponse(conn.r, nil)
	if err != nil {
		t.Fatal(err)
	}
	return resp
}

// TestSlowBody checks that a client may pause within a body, but gets a 400 after 10 seconds (requestTimeout).
func TestSlowBody(t *testing.T) {
	for name, c := range map[string]struct {
		rest   time.Duration // when the rest is sent
		status int
		after  time.Duration // when the response must arrive
	}{
		"in time":  {9 * time.Second, 200, 9 * time.Second},
		"too late": {time.Hour, 400, 10 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				conn := serveInMemory(t, example())()
				body := entityJSON()
				began := time.Now()
				fmt.Fprintf(conn, "PUT /version/entities/x HTTP/1.1\r\nHost: x\r\nContent-Type: application/json\r\nContent-Length: %d\r\n\r\n{", len(body))
				timer := time.AfterFunc(c.rest, func() { io.WriteString(conn, body[1:]) })
				defer timer.Stop()
				resp, err := http.ReadResponse(conn.r, nil)
				if err != nil {
					t.Fatal(err)
				}
				if resp.StatusCode != c.status || time.Since(began) != c.after {
					text, _ := io.ReadAll(resp.Body)
					t.Errorf("after %v: %d %s", time.Since(began), resp.StatusCode, text)
				}
			})
		})
	}
}

// TestSlowLine checks that a body may take longer than requestTimeout (10 s), as long as it keeps arriving. The test sends
// about 300 kB at 20 kB/s.
func TestSlowLine(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		conn := serveInMemory(t, example())()
		body := `{"source":"test","entities":` + components(1000) + `}`
		fmt.Fprintf(conn, "POST /registries/slow/version/migrate HTTP/1.1\r\nHost: x\r\nContent-Type: application/json\r\nContent-Length: %d\r\n\r\n", len(body))
		for part := range slices.Chunk([]byte(body), 20_000) {
			conn.Write(part)
			time.Sleep(time.Second)
		}
		if resp, err := http.ReadResponse(conn.r, nil); err != nil || resp.StatusCode != 200 {
			t.Errorf("got %v, %v", resp, err)
		}
	})
}

// TestBodyThatNeverComes checks that the server closes the connection after requestTimeout if a client announces a body and
// never sends it, even on a route that reads none.
func TestBodyThatNeverComes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		conn := serveInMemory(t, example())()
		io.WriteString(conn, "GET /version/registry HTTP/1.1\r\nHost: x\r\nContent-Length: 10\r\n\r\n")
		began := time.Now()
		const limit = 10*time.Second + 500*time.Millisecond // the timeout, and the time for which net/http lingers since Go 1.27
		if _, err := io.ReadAll(conn.r); err != nil || time.Since(began) > limit {
			t.Errorf("after %v the connection ended with %v", time.Since(began), err)
		}
	})
}

// TestClientThatReadsNothing asks for more than the connection holds. The server closes it after 30 seconds.
func TestClientThatReadsNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		conn := serveInMemory(t, components(1000))()
		began := time.Now()
		io.WriteString(conn, strings.Repeat("GET /version/registry HTTP/1.1\r\nHost: x\r\n\r\n", 200))
		time.Sleep(29 * time.Second)
		synctest.Wait()
		if _, err := io.WriteString(conn, "\r\n"); err != nil {
			t.Errorf("after %v the connection is closed", time.Since(began))
		}
		time.Sleep(2 * time.Second)
		synctest.Wait()
		if _, err := io.WriteString(conn, "\r\n"); err == nil {
			t.Errorf("after %v the connection is still open", time.Since(began))
		}
	})
}

// TestContinueAfterIdleTime uses a connection again that was idle for a minute. The server still says that the
// client should send the body.
func TestContinueAfterIdleTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		conn := serveInMemory(t, example())()
		io.Copy(io.Discard, exchange(t, conn, "GET", "/livez", "", "").Body)
		time.Sleep(time.Minute)
		body := `{"scope":"patch","entityId":"global:main"}`
		if resp := exchange(t, conn, "POST", "/version/bump", "Expect: 100-continue\r\n", body); resp.StatusCode != 100 {
			t.Errorf("got %s, want 100 Continue", resp.Status)
		}
		if resp, err := http.ReadResponse(conn.r, nil); err != nil || resp.StatusCode != 200 {
			t.Errorf("the bump returns %v, %v", resp, err)
		}
	})
}

// TestSilentWatcher checks that the server drops a client that sends nothing for two and a half heartbeats of 30 seconds,
// and keeps one that answers pings.
func TestSilentWatcher(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dial := serveInMemory(t, example())
		watch := func() *websocket.Conn {
			d := websocket.Dialer{
				Subprotocols:   []string{"tes-subproto-v1"},
				NetDialContext: func(context.Context, string, string) (net.Conn, error) { return dial().Conn, nil },
			}
			conn, _, err := d.Dial("ws://n1/version/ws", nil)
			if err != nil {
				t.Fatal(err)
			}
			return conn
		}
		silent, alive := watch(), watch()
		silent.SetPingHandler(func(string) error { return nil })
		ended := make(chan time.Duration, 2)
		began := time.Now()
		for _, conn := range []*websocket.Conn{silent, alive} {
			go func() {
				for {
					if _, _, err := conn.ReadMessage(); err != nil {
						ended <- time.Since(began)
						return
					}
				}
			}()
		}
		if after := <-ended; after != 75*time.Second {
			t.Errorf("a client was dropped after %v, want 75s", after)
		}
		time.Sleep(10 * time.Minute)
		if len(ended) > 0 {
			t.Error("the client that answers was dropped, too")
		}
	})
}

// TestClientThatLeaves checks that the context of a command is canceled when its client disconnects, so that the node can
// still withdraw it.
func TestClientThatLeaves(t *testing.T) {
	h := start(t)
	proposing, told := make(chan struct{}), make(chan struct{})
	h.node.proposing = func(ctx context.Context) {
		close(proposing)
		if <-ctx.Done(); errors.Is(ctx.Err(), context.Canceled) {
			close(told)
		}
	}
	ctx, leave := context.WithCancel(t.Context())
	go func() {
		<-proposing
		leave()
	}()
	r, err := http.NewRequestWithContext(ctx, "POST", h.url+"/version/bump", strings.NewReader(bumpMain))
	if err != nil {
		t.Fatal(err)
	}
	r.Header.Set("Content-Type", "application/json")
	if resp, err := h.http.Do(r); err == nil {
		resp.Body.Close()
		t.Errorf("the client that left got %s", resp.Status)
	}
	select {
	case <-told:
	case <-time.After(5 * time.Second):
		t.Error("the node does not know that the client left")
	}
}
