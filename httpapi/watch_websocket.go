package httpapi

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"time"
	"unicode/utf8"

	"github.com/gorilla/websocket"
	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cluster"
)

// subprotocol names the messages that a WebSocket of tesd carries.
const subprotocol = "tes-subproto-v1"

// Close codes that are specific to tesd.
const (
	closeSlow = 4408 // the client accepts data too slowly; the reason contains the last revision that was sent
	closeAuth = 4401 // the token was revoked or has expired
	closeGone = 4404 // the registry was deleted
	closeGap  = 4410 // the watch cannot resume from its revision
)

const (
	maxMessage         = 64 << 10 // bytes of a message from a client
	maxInvalidMessages = 10       // invalid messages, after which the connection ends
	maxPending         = 1 << 20  // unsent bytes above which the server stops handling the client's messages

	// A close message cannot interrupt a frame. A client that has stalled in a large event gets this many times the usual patience
	// to read on, and then loses the connection without a close code. That happens sooner if other watchers wait for its memory.
	slowCloseFactor = 6
)

// socket is a client that watches over a WebSocket. One goroutine writes events and heartbeats, and flushes
// the outbox. A second one reads messages of the client and writes the responses to the outbox.
type socket struct {
	*session
	out             *outbox
	reading         pace
	invalidMessages int

	mu sync.Mutex // is held while a message is added to out, so that no other comes between its frames
	ws *websocket.Conn
}

// openWebSocket upgrades a connection and serves it until it ends.
func (c *call) openWebSocket(w watch) (*response, error) {
	s := c.s
	if err := c.checkUpgrade(); err != nil {
		return nil, err
	}
	session, view, err := c.openSession(w)
	if err != nil {
		return nil, err
	}
	defer session.close()
	n := &socket{session: session}
	if err := n.upgrade(); err != nil {
		return nil, err
	}
	defer n.ws.Close()
	s.log.Info("ws_open", "connectionId", n.id, "registryId", c.registry, "since", n.watch.since, "requestId", c.id)
	err = n.send(helloMessage{
		Type: "hello", ConnectionID: n.id, ClusterID: view.Cluster().ClusterID, RegistryID: c.registry, Revision: n.watch.since,
		Node: s.nodeID, HeartbeatMS: s.heartbeat.Milliseconds(), ThreadID: threadID, Channel: channel,
	})
	if err = cmp.Or(err, n.gap); err != nil {
		n.end(err)
		n.out.linger(time.Now().Add(closingTime))
	} else {
		n.run(s.connections.life)
	}
	return &response{status: http.StatusSwitchingProtocols, hijacked: true}, nil
}

// checkUpgrade refuses a request that cannot become a WebSocket of tesd (RFC 6455, section 4.2.1).
func (c *call) checkUpgrade() error {
	bad := func(header, message string) error {
		return failureAt(client.CodeInvalidRequest, header, message)
	}
	h := c.r.Header
	if offers := h.Values("Sec-WebSocket-Protocol"); len(offers) > 1 {
		h.Set("Sec-WebSocket-Protocol", strings.Join(offers, ", ")) // which means the same (section 11.3.4)
	}
	switch {
	case !isUpgrade(c.r):
		return bad("Upgrade", "the route requires a WebSocket upgrade; a proxy must forward the Upgrade and Connection headers")
	case !c.r.ProtoAtLeast(1, 1):
		return bad("Upgrade", "a WebSocket needs HTTP/1.1")
	case h.Get("Sec-WebSocket-Version") != "13":
		c.w.Header().Set("Sec-Websocket-Version", "13")
		return bad("Sec-WebSocket-Version", "must be 13")
	case !slices.Contains(websocket.Subprotocols(c.r), subprotocol):
		return bad("Sec-WebSocket-Protocol", "must offer "+subprotocol)
	}
	return c.checkOrigin()
}

// isUpgrade reports whether a request asks for a WebSocket.
func isUpgrade(r *http.Request) bool {
	return r.Method == http.MethodGet && websocket.IsWebSocketUpgrade(r)
}

// upgrade turns the connection into a WebSocket. There is no compression: events are small, and would have
// to be compressed for each connection.
func (n *socket) upgrade() error {
	var refused error
	u := websocket.Upgrader{
		HandshakeTimeout: 5 * time.Second, Subprotocols: []string{subprotocol}, ReadBufferSize: 1024, WriteBufferSize: 1024,
		CheckOrigin: func(*http.Request) bool { return true }, // checkUpgrade has done it
		Error: func(_ http.ResponseWriter, _ *http.Request, _ int, reason error) {
			refused = &failure{code: client.CodeInvalidRequest, message: reason.Error()}
		},
	}
	hijacker := &outboxHijacker{ResponseWriter: n.call.w, buffers: &n.server.buffers}
	ws, err := u.Upgrade(hijacker, n.call.r, n.call.w.Header())
	if refused != nil {
		return refused
	} else if err != nil {
		return fmt.Errorf("upgrading a connection: %w", err)
	}
	n.ws, n.out, n.reading.set = ws, hijacker.out, ws.SetReadDeadline
	n.call.protocol = "WEBSOCKET"
	return nil
}

// outboxHijacker puts an outbox between a connection and the library that takes it over.
type outboxHijacker struct {
	http.ResponseWriter
	buffers *writeBuffers
	out     *outbox
}

func (h *outboxHijacker) Hijack() (net.Conn, *bufio.ReadWriter, error) {
	conn, buffers, err := http.NewResponseController(h.ResponseWriter).Hijack()
	if err != nil {
		return nil, nil, err
	}
	h.out = newOutbox(conn, h.buffers)
	return h.out, buffers, nil
}

// run serves the connection until it ends or the server stops. It writes events while a second goroutine reads messages, and
// whichever fails first stops the other. The client then gets a close message, and closingTime to close its side.
func (n *socket) run(serverCtx context.Context) {
	defer context.AfterFunc(serverCtx, func() { n.out.sending.end() })() // a slow client must not delay a shutdown
	ctx, cancel := context.WithCancelCause(serverCtx)
	var reader sync.WaitGroup
	reader.Go(func() { cancel(n.read(ctx)) })
	err := n.deliver(ctx, n.out.filled, n)
	if ctx.Err() != nil {
		err = context.Cause(ctx)
	}
	cancel(err)
	n.end(err)
	until := n.reading.end()
	reader.Wait()
	n.out.linger(until)
}

func (n *socket) writeEvents(events []*encodedEvent) error {
	n.mu.Lock()
	n.out.addEvents(events)
	n.mu.Unlock()
	return n.out.flush(n.server.patience)
}

// beat sends a heartbeat twice: as a message, which a script in a browser can see, and as a ping frame, which elicits a pong.
func (n *socket) beat() error {
	if n.watch.filtered() { // the client can resume from here
		if err := n.send(bookmarkMessage{Type: "bookmark", Revision: n.cursor.After()}); err != nil {
			return err
		}
	}
	if err := n.send(pingMessage{Type: "ping", Timestamp: n.server.now().UnixMilli()}); err != nil {
		return err
	}
	return n.ws.WriteControl(websocket.PingMessage, nil, time.Time{})
}

// keepAlive sends nothing, because the client of a WebSocket can test its connection with a ping.
func (n *socket) keepAlive() error { return nil }

func (n *socket) evict() { n.out.sending.end() }

// heard notes that the client sent something. It must do so again within two and a half heartbeats.
func (n *socket) heard() {
	n.lastActive.Store(n.server.now().UnixMilli())
	n.reading.extend(2*n.server.heartbeat + n.server.heartbeat/2)
}

// read responds to the client's messages until the connection ends, and returns the reason.
func (n *socket) read(ctx context.Context) (err error) {
	defer func() {
		if p := recover(); p != nil { // as for other requests, a bug must not crash the process
			err = fmt.Errorf("panic: %v\n%s", p, debug.Stack())
		}
	}()
	n.ws.SetReadLimit(maxMessage)
	n.ws.SetPongHandler(func(string) error { n.heard(); return nil })
	n.ws.SetPingHandler(func(data string) error {
		n.heard()
		if n.out.pending() > maxPending {
			return nil // skip the pong, because the client is not reading what is already queued
		}
		return n.ws.WriteControl(websocket.PongMessage, []byte(data), time.Time{})
	})
	for {
		n.heard()
		kind, text, err := n.ws.ReadMessage()
		switch {
		case err != nil:
			return readError(err)
		case ctx.Err() != nil: // run waits only for the end of the connection
			continue
		case kind != websocket.TextMessage:
			return protocolError{code: websocket.CloseUnsupportedData, text: "a message must be text"}
		case !utf8.Valid(text):
			return protocolError{code: websocket.CloseInvalidFramePayloadData, text: "a message must be UTF-8"}
		}
		for n.out.pending() > maxPending { // the client must take its responses before it asks for more
			select {
			case <-time.After(10 * time.Millisecond):
			case <-ctx.Done():
				return ctx.Err()
			}
		}
		if err := n.respond(text); err != nil {
			return err
		}
	}
}

// A protocolError ends a connection because the client broke the protocol.
type protocolError struct {
	code int
	text string
}

func (e protocolError) Error() string { return e.text }

// errGone says that the client closed the connection, or fell silent.
var errGone = errors.New("the caller is gone")

// readError returns the reason why reading failed.
func readError(err error) error {
	if ne, ok := errors.AsType[net.Error](err); ok && ne.Timeout() {
		return fmt.Errorf("%w: it was silent for two heartbeats", errGone)
	}
	if errors.Is(err, websocket.ErrReadLimit) {
		return protocolError{code: websocket.CloseMessageTooBig, text: "a message exceeds 64 KiB"}
	}
	return fmt.Errorf("%w: %w", errGone, err)
}

// end logs why the connection ends and tells the client.
func (n *socket) end(err error) {
	reason := ""
	if err != nil {
		reason = err.Error()
	}
	fields := []any{"connectionId", n.id, "registryId", n.call.registry, "revision", n.sentRevision.Load(), "reason", reason}
	if _, broken := errors.AsType[protocolError](err); broken || errors.Is(err, errSlow) {
		n.server.log.Warn("ws_error", fields...)
	}
	n.sayGoodbye(err)
	n.server.log.Info("ws_close", fields...)
}

// sayGoodbye sends the close message that corresponds to err, unless the client is gone.
func (n *socket) sayGoodbye(err error) {
	code, text := websocket.CloseInternalServerErr, "the server failed"
	broken, isBroken := errors.AsType[protocolError](err)
	patience := n.server.patience
	switch {
	case errors.Is(err, errGone):
		n.out.flush(closingTime) // the response to the client's own close message, if there was one
		return
	case isBroken:
		code, text = broken.code, broken.text
	case errors.Is(err, errSlow):
		code, text = closeSlow, fmt.Sprintf("too slow; everything was sent up to revision %d", n.sentRevision.Load())
		patience *= slowCloseFactor
		n.cursor.Stall()
	case errors.Is(err, cluster.ErrShuttingDown):
		code, text = websocket.CloseServiceRestart, "the node is shutting down; reconnect to another node"
	case isGap(err):
		n.send(n.call.gapMessage(n.call.errorBody(err)))
		code, text = closeGap, failureOf(err).message
	case errors.Is(err, cluster.ErrNotReady):
		code, text = websocket.CloseTryAgainLater, err.Error()
	case errors.Is(err, errDeleted):
		code, text = closeGone, err.Error()
	case isRefused(err):
		code, text = closeAuth, err.Error()
	default:
		n.server.log.Error("ws_error", "connectionId", n.id, "registryId", n.call.registry, "error", err)
	}
	text = strings.ToValidUTF8(text[:min(len(text), 120)], "") // a close frame holds at most 123 bytes of text
	n.mu.Lock()
	n.ws.WriteControl(websocket.CloseMessage, websocket.FormatCloseMessage(code, text), time.Time{})
	n.mu.Unlock()
	if n.out.flush(patience) != nil {
		n.out.Conn.Close()
	}
}
