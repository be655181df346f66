package httpapi_test

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/gorilla/websocket"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/httpapi"
)

// A pipeHarness is a harness for virtual time. Its connections have no buffers, so a client that does not read stalls the server
// at once, and no data in transit counts toward the heap.
type pipeHarness struct {
	*harness
	listener pipeListener
}

type pipeListener chan net.Conn

func (l pipeListener) Accept() (net.Conn, error) {
	conn, ok := <-l
	if !ok {
		return nil, net.ErrClosed
	}
	return conn, nil
}

func (l pipeListener) Close() error {
	close(l)
	return nil
}

func (pipeListener) Addr() net.Addr { return &net.TCPAddr{} }

func startOnPipes(t *testing.T, configure func(*httpapi.Config)) pipeHarness {
	t.Helper()
	h := pipeHarness{harness: &harness{t: t, node: newFakeNode(keepAll), url: "http://n1"}, listener: make(pipeListener)}
	cfg := httpapi.Config{Node: h.node, DefaultRegistry: defaultRegistry, AlarmTimeout: time.Minute, Log: &silent{}, MaxConnections: 1000}
	configure(&cfg)
	var err error
	if h.server, err = httpapi.New(cfg); err != nil {
		t.Fatal(err)
	}
	h.http = &http.Client{Transport: &http.Transport{
		DialContext: func(context.Context, string, string) (net.Conn, error) { return h.connect(), nil },
	}}
	web := &http.Server{Handler: h.server.Handler()}
	go web.Serve(h.listener)
	t.Cleanup(func() {
		h.server.Close()
		web.Close()
		<-time.After(time.Second) // net/http lingers before it closes a connection with an unread body
	})
	return h
}

func (h pipeHarness) connect() net.Conn {
	ours, theirs := net.Pipe()
	h.listener <- theirs
	return ours
}

// openSocket opens a WebSocket with a token, as a browser does, and reads the hello message.
func (h pipeHarness) openSocket(query, token string) (*socket, message) {
	h.t.Helper()
	d := websocket.Dialer{
		Subprotocols: []string{"tes-subproto-v1", "tes-token." + token},
		NetDial:      func(string, string) (net.Conn, error) { return h.connect(), nil },
	}
	conn, _, err := d.Dial("ws://n1/version/ws"+query, nil)
	if err != nil {
		h.t.Fatal(err)
	}
	h.t.Cleanup(func() { conn.Close() })
	if conn.Subprotocol() != "tes-subproto-v1" {
		h.t.Errorf("the server chose the subprotocol %q, want tes-subproto-v1", conn.Subprotocol())
	}
	s := &socket{h.t, conn}
	return s, s.want("hello")
}

// openStream opens an event stream with a token, and reads it in the background. The returned
// function waits for its end, which must come within a minute, and returns its text.
func (h pipeHarness) openStream(query, token string) (wantEnd func() string) {
	h.t.Helper()
	ctx, cancel := context.WithTimeout(h.t.Context(), time.Minute)
	h.t.Cleanup(cancel)
	req, err := http.NewRequestWithContext(ctx, "GET", h.url+"/version/events"+query, nil)
	if err != nil {
		h.t.Fatal(err)
	}
	req.Header.Set("Authorization", "Bearer "+token)
	resp, err := h.http.Do(req)
	if err != nil || resp.StatusCode != 200 {
		h.t.Fatalf("opening an event stream: got %v, %v, want status 200", resp, err)
	}
	var text strings.Builder
	ended := make(chan error, 1)
	go func() {
		defer resp.Body.Close()
		_, err := io.Copy(&text, resp.Body)
		ended <- err
	}()
	return func() string {
		h.t.Helper()
		if err := <-ended; err != nil {
			h.t.Errorf("reading the event stream: %v, want the server to end it", err)
		}
		return text.String()
	}
}

// applyEntities makes one transaction that gives the entities e0, e1 and so on new display names of about the given length.
func (h *harness) applyEntities(count, nameLength int) {
	h.t.Helper()
	name := fmt.Sprintf("%d%s", h.node.View().Index(), strings.Repeat("x", nameLength))
	entities := make([]fsm.Entity, count)
	for i := range entities {
		entities[i] = fsm.Entity{
			ID: fmt.Sprint("e", i), Type: fsm.TypeGlobal, CurrentVersion: "1.0.0", UpdateStrategy: fsm.Independent, DisplayName: name,
		}
	}
	result, err := h.node.Propose(h.t.Context(), fsm.Command{Registry: defaultRegistry, Op: fsm.Apply{Entities: entities}})
	if err != nil || result.Transaction == nil {
		h.t.Fatalf("applying %d entities: %v, %v", count, err, result.Refusal)
	}
}
