package client

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"iter"
	"net"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/gorilla/websocket"
	"github.com/tesd/tesd/internal/transport"
)

// WatchOptions select the transactions that [Client.Watch] returns.
type WatchOptions struct {
	// Since is the revision after which the watch starts. Zero selects the whole history.
	Since uint64

	// Now starts the watch with the next transaction instead of after Since.
	Now bool

	// Entity, if set, selects only changes of entities whose id matches this pattern, in which *
	// matches any characters and ? matches one.
	Entity string

	// Type, if set, selects only changes of entities of this type.
	Type string

	// ClusterID is the cluster that Since belongs to. The watch ends if it finds another cluster.
	// It may be empty if Since is the last revision that this client has received. Otherwise an
	// empty id accepts any cluster, except one that has lost that revision in a restore.
	ClusterID string

	// Verifier checks each event before Watch returns it, and their chain unless a filter leaves some out. Events
	// then have Payload and Hash. Nil checks nothing.
	Verifier *Verifier

	// Progress, if not nil, is called with a revision from which a later watch can resume: at the start with Now, after
	// each event, and periodically while a filter skips events.
	Progress func(revision uint64)

	// Trouble, if not nil, is called when a connection fails. The watch continues.
	Trouble func(error)
}

// ErrGap matches every [*GapError] in [errors.Is].
var ErrGap = errors.New("the watch cannot continue without a gap")

// A GapError reports that some transactions after a revision are unavailable. Read the registry again, and watch from its
// revision.
type GapError struct {
	// Code is [CodeRevisionCompacted], [CodeRevisionAhead] or [CodeClusterChanged].
	Code Code

	// Message is the server's explanation.
	Message string

	// Revision is the last revision that the watch returned.
	Revision uint64

	// OldestRevision is the oldest revision in the history, if Code is [CodeRevisionCompacted].
	OldestRevision uint64
}

// Error returns the revision and the reason.
func (e *GapError) Error() string {
	return fmt.Sprintf("watching after revision %d: %s: %s", e.Revision, e.Code, e.Message)
}

// Is reports whether target is [ErrGap].
func (e *GapError) Is(target error) bool { return target == ErrGap }

// Watch yields the registry's transactions as they commit: exactly once and in order, even if connections and nodes fail.
// After a failure it resumes at another endpoint. It also does so within fifteen seconds if its node hangs or has no leader,
// even behind a load balancer. The time that the caller spends on an event does not count as silence of the node.
//
// The sequence ends with the context's error, a [*GapError], a [*VerificationError], or an [*Error] if a node permanently
// rejects the watch or no endpoint turns out to be tesd. Watch keeps retrying unreachable nodes, and falls back to
// server-sent events if a proxy does not support WebSockets.
func (c *Client) Watch(ctx context.Context, o WatchOptions) iter.Seq2[Event, error] {
	last := c.received.Load()
	if last != nil && !o.Now && o.Since > 0 && o.Since == last.revision {
		o.ClusterID = cmp.Or(o.ClusterID, last.clusterID)
	}
	return func(yield func(Event, error) bool) {
		w := &watcher{c: c, o: o, after: o.Since, cluster: o.ClusterID, registry: c.registry, at: int(c.preferred.Load())}
		if o.Verifier != nil {
			w.chain = o.Verifier.newChain()
		}
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		if err := w.run(ctx, yield); err != nil && !errors.Is(err, errCallerStopped) {
			yield(Event{}, err)
		}
	}
}

// errCallerStopped says that the caller has left the loop.
var errCallerStopped = errors.New("enough")

// A watcher is the state of one watch.
type watcher struct {
	c        *Client
	o        WatchOptions
	started  bool   // the first revision is known
	after    uint64 // the last revision that was returned
	cluster  string // "" until the first hello
	registry string // the registry that all events must belong to; "" until the first one
	chain    *chain // the events so far; nil without a Verifier
	at       int    // the index of the endpoint
	failures int    // failed connections since the last event, bookmark or ping
	notTesd  int    // endpoints in a row where something other than tesd responded

	// lookupTime is added to the time for a handshake. It grows with each lookup that times out,
	// until the watch is connected.
	lookupTime time.Duration
}

// run uses one connection after the other until something ends the watch.
func (w *watcher) run(ctx context.Context, yield func(Event, error) bool) error {
	for {
		err := w.connect(ctx, yield)
		failure, ok := errors.AsType[*lostConnection](err)
		if !ok {
			return err
		} else if ctx.Err() != nil {
			return ctx.Err()
		} else if w.o.Trouble != nil {
			w.o.Trouble(failure.err)
		}
		if !w.started && w.notTesd >= len(w.c.endpoints) { // the endpoints are wrong, so retrying is pointless
			return failure.err
		}
		w.failures++
		w.at = (w.at + 1) % len(w.c.endpoints)
		wait := time.Duration(0)
		if n := len(w.c.endpoints); w.failures%n == 0 { // back off after each full round
			wait = backoff(w.failures / n)
		}
		if err := pause(ctx, wait); err != nil {
			return err
		}
	}
}

// A lostConnection is an error after which another connection may work.
type lostConnection struct{ err error }

// Error returns what happened to the connection.
func (l *lostConnection) Error() string { return l.err.Error() }

// lost returns a lostConnection to the current endpoint.
func (w *watcher) lost(format string, args ...any) error {
	return &lostConnection{fmt.Errorf("%s: %w", w.endpoint(), fmt.Errorf(format, args...))}
}

func (w *watcher) endpoint() string { return w.c.endpoints[w.at] }

// connect yields the events of one connection until it ends. It tries a WebSocket first, and then
// server-sent events.
func (w *watcher) connect(ctx context.Context, yield func(Event, error) bool) error {
	err := w.read(ctx, yield)
	if errors.Is(err, errNoUpgrade) {
		return w.stream(ctx, yield)
	}
	return err
}

// errNoUpgrade says that a proxy does not support WebSockets.
var errNoUpgrade = errors.New("no WebSocket")

// read opens a WebSocket, and reads it until it ends.
func (w *watcher) read(ctx context.Context, yield func(Event, error) bool) error {
	ws, err := w.dial(ctx)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(ctx)
	var pings sync.WaitGroup
	pings.Go(func() { keepPinging(ctx, ws) })
	defer pings.Wait()
	defer cancel()
	defer ws.Close()
	defer sendControl(ws, websocket.CloseMessage, websocket.FormatCloseMessage(websocket.CloseNormalClosure, ""))
	stop := context.AfterFunc(ctx, func() { ws.Close() })
	defer stop()
	extend := func() { ws.SetReadDeadline(time.Now().Add(silenceLimit)) }
	ws.SetPongHandler(func(string) error {
		extend()
		return nil
	})
	for {
		extend()
		var text []byte
		_, r, err := ws.NextReader()
		if err == nil {
			text, err = io.ReadAll(timedReader{r, extend})
		}
		if timeout, ok := errors.AsType[net.Error](err); ok && timeout.Timeout() {
			return w.lost("the node has not answered a ping for %v", silenceLimit)
		} else if err != nil {
			return w.lost("%w", err)
		}
		if err := w.receive(text, yield); err != nil {
			return err
		}
	}
}

// stream watches with server-sent events. They carry the same messages, but headers instead of the hello, and comments
// instead of pongs.
func (w *watcher) stream(ctx context.Context, yield func(Event, error) bool) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	silence := time.AfterFunc(silenceLimit, cancel)
	defer silence.Stop()
	call := w.call("/events")
	call.header = http.Header{"Accept": {"text/event-stream"}}
	resp, failed := w.c.open(ctx, w.endpoint(), &call)
	if failed != nil {
		return w.refused(failed)
	}
	defer resp.Body.Close()
	if revision, err := strconv.ParseUint(resp.Header.Get("Tes-Revision"), 10, 64); err == nil { // else an error follows
		w.hello(resp.Header.Get("Tes-Cluster"), revision)
	}
	lines := bufio.NewReader(timedReader{resp.Body, func() { silence.Reset(silenceLimit) }})
	for {
		line, err := lines.ReadBytes('\n')
		silence.Stop()
		if err != nil && ctx.Err() != nil {
			return w.lost("the event stream timed out; the node may be hung, or a proxy may be buffering the stream")
		} else if err != nil {
			return w.lost("%w", err)
		}
		if text, ok := bytes.CutPrefix(line, []byte("data: ")); ok {
			if err := w.receive(text, yield); err != nil {
				return err
			}
		}
	}
}

// A timedReader restarts a time limit before each read. A large message can thus take long, as long as parts of it arrive.
type timedReader struct {
	io.Reader
	restart func()
}

// Read restarts the time limit, and reads.
func (r timedReader) Read(b []byte) (int, error) {
	r.restart()
	return r.Reader.Read(b)
}

func (w *watcher) filtered() bool { return w.o.Entity != "" || w.o.Type != "" }

// call returns the request that starts to watch.
func (w *watcher) call(route string) call {
	q := url.Values{}
	if w.started || !w.o.Now {
		q.Set("since", fmt.Sprint(w.after))
	}
	set(q, "cluster", w.cluster)
	set(q, "entity", w.o.Entity)
	set(q, "type", w.o.Type)
	set(q, "receipts", w.o.Verifier != nil)
	return call{path: w.c.path(route), query: q}
}

// dial opens a WebSocket to the current endpoint.
func (w *watcher) dial(ctx context.Context) (*websocket.Conn, error) {
	call := w.call("/ws")
	target := strings.Replace(w.endpoint(), "http", "ws", 1) + call.path + "?" + call.query.Encode()
	if err := w.c.authorize(ctx, &call); err != nil {
		return nil, w.lost("%w", err)
	}
	if w.failures < len(w.c.endpoints)-1 { // there are untried endpoints, so give up on this one if it stalls
		// The dialer ignores cancellation once it is connected, so a stall also closes the connection.
		stallCtx, abort := context.WithCancel(ctx)
		defer abort()
		keepOpen := func() bool { return true }
		defer func() { keepOpen() }() // runs before the deferred abort, which would close a good connection
		defer w.c.onStall(ctx, w.endpoint(), abort)()
		ctx = httptrace.WithClientTrace(stallCtx, &httptrace.ClientTrace{GotConn: func(got httptrace.GotConnInfo) {
			keepOpen = context.AfterFunc(stallCtx, func() { got.Conn.Close() })
		}})
	} else {
		lookupCtx, abort := context.WithCancel(ctx)
		defer abort()
		ctx = w.c.onStalledLookup(lookupCtx, w.endpoint(), abort)
	}
	ws, resp, err := w.c.handshake(ctx, target, call.header, silenceLimit+w.lookupTime)
	if lookup, ok := errors.AsType[*net.DNSError](err); ok && lookup.IsTimeout {
		w.lookupTime = min(w.lookupTime+silenceLimit, time.Minute)
	}
	if resp == nil {
		w.notTesd = 0
		switch {
		case ctx.Err() != nil:
			return nil, w.lost("no response")
		case transport.Proxy(w.c.http, w.endpoint()) != "":
			// The proxy may refuse only tunnels. If it refuses the stream too, that error describes the refusal.
			return nil, errNoUpgrade
		}
		return nil, w.lost("%w", err)
	}
	if err == nil {
		return ws, nil
	}
	body := make([]byte, 4<<10) // the library keeps no more than this
	n, _ := resp.Body.Read(body)
	refused := call.refusal(w.endpoint(), resp, body[:n])
	w.c.explainToken(refused)
	w.notTesd++
	if !refused.notTesd || resp.StatusCode >= 500 { // a gateway responds with 5xx while no node is up
		w.notTesd = 0
	}
	return nil, w.refused(refused)
}

// handshake opens a WebSocket. It recovers from a panic of the library, which a proxy causes by refusing the connection with
// a status line that has no text.
func (c *Client) handshake(ctx context.Context, target string, header http.Header, timeout time.Duration) (_ *websocket.Conn, _ *http.Response, err error) {
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("opening a WebSocket: %v", p)
		}
	}()
	return c.dialer(timeout).DialContext(ctx, target, header)
}

// refused classifies a refusal to start the watch: fall back to server-sent events, try another endpoint, or give up.
func (w *watcher) refused(e *Error) error {
	switch {
	case len(e.Details) > 0 && e.Details[0].Path == "Upgrade": // a proxy dropped the Upgrade header
		return errNoUpgrade
	case e.retry || e.Status >= 500:
		return &lostConnection{e}
	}
	return e
}

// dialer opens WebSockets with the same settings as the client's HTTP connections.
func (c *Client) dialer(timeout time.Duration) *websocket.Dialer {
	d := &websocket.Dialer{Proxy: http.ProxyFromEnvironment, HandshakeTimeout: timeout, Subprotocols: []string{"tes-subproto-v1"}}
	if t := transport.Of(c.http); t != nil {
		t = t.Clone() // the first request initializes the TLS settings, and Clone synchronizes with that
		d.Proxy, d.NetDialContext, d.NetDialTLSContext = t.Proxy, t.DialContext, t.DialTLSContext
		if t.TLSClientConfig != nil {
			d.TLSClientConfig = t.TLSClientConfig
			d.TLSClientConfig.NextProtos = nil // WebSockets need HTTP/1.1
		}
	}
	return d
}

// A message holds the fields that the watcher needs from any message. An event is decoded a second time, as an [Event].
type message struct {
	Type           string     `json:"type"`
	ClusterID      string     `json:"clusterId"`
	Revision       uint64     `json:"revision"`
	OldestRevision uint64     `json:"oldestRevision"`
	Error          *ErrorBody `json:"error"`
}

// hello handles a node's greeting. The client prefers that endpoint from now on. The first greeting also ties the watch to its
// cluster and, with [WatchOptions.Now], sets the starting revision.
func (w *watcher) hello(clusterID string, revision uint64) {
	w.c.preferred.Store(int64(w.at))
	w.lookupTime = 0
	w.cluster = cmp.Or(w.cluster, clusterID)
	if !w.started && w.o.Now {
		w.after = revision
		w.progress()
	}
	w.started = true
}

// receive handles one message from the server.
func (w *watcher) receive(text []byte, yield func(Event, error) bool) error {
	var m message
	if err := json.Unmarshal(text, &m); err != nil {
		return w.lost("reading a message: %w", err)
	}
	switch m.Type {
	case "hello":
		w.hello(m.ClusterID, m.Revision)
	case "ping":
		w.failures = 0
	case "bookmark":
		w.after = max(w.after, m.Revision)
		w.failures = 0
		w.progress()
	case "event":
		var e Event
		if err := json.Unmarshal(text, &e); err != nil {
			return w.lost("reading an event: %w", err)
		}
		return w.event(e, yield)
	case "error":
		if m.Error == nil {
			break
		}
		switch m.Error.Code {
		case CodeRevisionCompacted, CodeRevisionAhead, CodeClusterChanged:
			return &GapError{Code: m.Error.Code, Message: m.Error.Message, Revision: w.after, OldestRevision: m.OldestRevision}
		}
		return w.lost("%s: %s", m.Error.Code, m.Error.Message)
	}
	return nil
}

// event checks that an event is the next one, and returns it to the caller of Watch.
func (w *watcher) event(e Event, yield func(Event, error) bool) error {
	if e.Revision <= w.after || !w.filtered() && e.Revision != w.after+1 {
		return w.lost("revision %d came after revision %d", e.Revision, w.after)
	}
	if w.filtered() && w.chain != nil { // a filter leaves gaps in the chain, so each event is verified on its own
		w.chain.verified, w.chain.Seen = Verified{}, Verified{}
	}
	if w.chain != nil {
		if err := w.chain.follow(e); err != nil {
			return err
		}
		if w.chain.unproven != nil { // a later event might prove it, but the caller relies on this one now
			return w.chain.unproven
		}
		if registry := w.chain.verified.RegistryID; w.registry != "" && registry != w.registry {
			return unverified(e.Revision, "it belongs to registry %q, not %q", registry, w.registry)
		}
		w.registry = w.chain.verified.RegistryID
	}
	w.after = e.Revision
	w.failures = 0
	w.c.received.Store(&position{w.cluster, w.after})
	if !yield(e, nil) {
		return errCallerStopped
	}
	w.progress()
	return nil
}

func (w *watcher) progress() {
	w.c.received.Store(&position{w.cluster, w.after})
	if w.o.Progress != nil {
		w.o.Progress(w.after)
	}
}
