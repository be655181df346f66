package peer

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
)

// Method identifies an RPC.
type Method byte

// Handler serves an RPC. It returns a pointer to the response, or an error to send to the caller.
type Handler func(m Method, request []byte) (response any, err error)

var (
	// ErrNotSent means that a call is known not to have reached the other node.
	ErrNotSent = errors.New("the call was not sent")

	// errConnEnded means that a call was not sent because the connection was already closed.
	errConnEnded = errors.New("the connection was closed")
)

// remoteError is the text of an error that the called node returned.
type remoteError string

func (e remoteError) Error() string { return string(e) }

// Call performs an RPC. An error that wraps [ErrNotSent] guarantees that nothing was sent.
//
// If the cached connection turns out to be closed before sending, Call retries once on a new one.
func Call[Response, Request any](ctx context.Context, p *Port, to Node, m Method, request Request) (Response, error) {
	response := new(Response)
	err := p.calls.call(ctx, to, m, &request, response)
	if errors.Is(err, errConnEnded) {
		err = p.calls.call(ctx, to, m, &request, response)
	}
	if err != nil {
		return *new(Response), err
	}
	return *response, nil
}

// Handle decodes a request for a method and returns the response.
func Handle[Request, Response any](request []byte, method func(Request) Response) (any, error) {
	decoded := new(Request)
	if err := DecodeMessage(request, decoded); err != nil {
		return nil, err
	}
	response := method(*decoded)
	return &response, nil
}

// caller lazily opens one connection per peer and method, plus one for large requests, to avoid
// head-of-line blocking.
type caller struct {
	dial func(ctx context.Context, to Node) (net.Conn, error)

	open        context.Context // ends with close
	cancelDials context.CancelFunc

	mu    sync.Mutex
	conns map[callee]*clientConn  // nil after close
	dials map[callee]*pendingDial // a callee is never in both maps

	goroutines sync.WaitGroup // two for each connection, and one for each dial
}

type callee struct {
	node   Node
	method Method
	large  bool
}

// Sized is a request that may be large. Above 256 KiB, it uses a separate connection.
type Sized interface{ Size() int }

func newCaller(dial func(context.Context, Node) (net.Conn, error)) *caller {
	c := &caller{dial: dial, conns: make(map[callee]*clientConn), dials: make(map[callee]*pendingDial)}
	c.open, c.cancelDials = context.WithCancel(context.Background())
	return c
}

// call makes one attempt at an RPC. A malformed response closes the connection, and so fails the other calls on it.
func (c *caller) call(ctx context.Context, to Node, m Method, request, response any) error {
	sized, ok := request.(Sized)
	large := ok && sized.Size() > partSize
	conn, err := c.conn(ctx, callee{node: to, method: m, large: large})
	if err == nil {
		err = conn.confirm(ctx)
	}
	if err != nil {
		return fmt.Errorf("%w: %w", ErrNotSent, err)
	}
	if large {
		size := int64(sized.Size())
		conn.largeBytes.Add(size)
		defer conn.largeBytes.Add(-size)
	}
	number, done, err := conn.send(ctx, m, request)
	if err != nil {
		return fmt.Errorf("%w: %w", ErrNotSent, err)
	}
	select {
	case o := <-done:
		err = o.decode(response)
	case <-ctx.Done():
		conn.take(number) // a late response is then dropped
		return ctx.Err()
	}
	if errors.Is(err, ErrMalformed) {
		conn.end(err)
	}
	return err
}

// A pendingDial is a connection that is being opened.
type pendingDial struct {
	done chan struct{} // closed when conn or err is set
	conn *clientConn
	err  error
}

// conn returns the cached connection, or waits for a new one.
//
// The dial outlives ctx. A handshake takes several round trips, so a leader that waits only for its
// nearest voter would otherwise never complete one with a distant voter.
func (c *caller) conn(ctx context.Context, to callee) (*clientConn, error) {
	const inAdvance = false
	conn, pending, err := c.findOrDial(to, inAdvance)
	if pending == nil {
		return conn, err
	}
	select {
	case <-pending.done:
		return pending.conn, pending.err
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// findOrDial returns either the cached connection, or the dial that is to provide it.
func (c *caller) findOrDial(to callee, inAdvance bool) (*clientConn, *pendingDial, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.conns == nil {
		return nil, nil, net.ErrClosed
	}
	if conn := c.conns[to]; conn != nil {
		return conn, nil, nil
	}
	if c.dials[to] == nil {
		pending := &pendingDial{done: make(chan struct{})}
		c.dials[to] = pending
		c.goroutines.Go(func() {
			defer close(pending.done)
			pending.conn, pending.err = c.connect(to, inAdvance)
		})
	}
	return nil, c.dials[to], nil
}

// connect opens and caches a connection. It dials without the lock, so that a dead peer delays no
// call to another.
func (c *caller) connect(to callee, inAdvance bool) (*clientConn, error) {
	ctx, cancel := context.WithTimeout(c.open, dialTimeout+helloTimeout)
	defer cancel()
	dialled, err := c.dial(ctx, to.node)

	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.dials, to)
	if err != nil {
		return nil, err
	}
	if c.conns == nil {
		dialled.Close()
		return nil, net.ErrClosed
	}
	conn := &clientConn{caller: c, to: to, pending: make(map[uint64]chan outcome)}
	conn.frames = newFrameConn(heardConn{Conn: dialled, heard: &conn.heard})
	conn.unconfirmed.Store(inAdvance)
	c.conns[to] = conn
	watching, stopWatching := context.WithCancel(c.open)
	c.goroutines.Go(func() { conn.watchSilence(watching) })
	c.goroutines.Go(func() {
		defer stopWatching()
		conn.receive()
	})
	return conn, nil
}

// close ends all connections. Calls in flight fail.
func (c *caller) close() {
	c.cancelDials()
	c.mu.Lock()
	conns := c.conns
	c.conns = nil
	c.mu.Unlock()
	for _, conn := range conns {
		conn.end(net.ErrClosed)
	}
	c.goroutines.Wait()
}

// clientConn is a connection to a node that is called.
type clientConn struct {
	caller     *caller
	to         callee
	frames     *frameConn
	lastNumber uint64 // number of the last call; guarded by frames.writing

	unconfirmed atomic.Bool  // it was opened in advance, or has been silent; see confirm
	heard       atomic.Bool  // bytes have arrived in this round of watchSilence
	largeBytes  atomic.Int64 // the size of the large calls in flight

	// pending has the calls in flight, by number. Each channel has room for one outcome. It is nil
	// when the connection has ended. The caller's mutex guards it.
	pending map[uint64]chan outcome
}

// outcome is the response to a call, or why there is none.
type outcome struct {
	frame
	err error
}

func (o outcome) decode(response any) error {
	switch {
	case o.err != nil:
		return o.err
	case o.kind == statusOK:
		return DecodeMessage(o.body, response)
	case o.kind == statusError:
		return remoteError(o.body)
	}
	return ErrMalformed
}

// send sends a request. An error means that nothing was sent. If the connection breaks while it
// sends, the channel gets that as the outcome.
func (c *clientConn) send(ctx context.Context, m Method, request any) (number uint64, done chan outcome, err error) {
	select {
	case c.frames.writing <- struct{}{}:
		defer func() { <-c.frames.writing }()
	case <-ctx.Done():
		return 0, nil, ctx.Err()
	}
	c.lastNumber++
	b, err := c.frames.encode(c.lastNumber, byte(m), request)
	if err != nil {
		return 0, nil, err
	}
	done = make(chan outcome, 1)
	c.caller.mu.Lock()
	ended := c.pending == nil
	if !ended {
		c.pending[c.lastNumber] = done
	}
	c.caller.mu.Unlock()
	if ended {
		return 0, nil, errConnEnded
	}
	if err := c.frames.write(b); err != nil {
		c.end(err)
	}
	return c.lastNumber, done, nil
}

// take removes a call from those in flight. It returns nil if its caller has given up.
func (c *clientConn) take(number uint64) chan outcome {
	c.caller.mu.Lock()
	defer c.caller.mu.Unlock()
	done := c.pending[number]
	delete(c.pending, number)
	return done
}

// receive dispatches responses until the connection closes.
func (c *clientConn) receive() {
	for {
		f, err := c.frames.read()
		if err != nil {
			c.end(err)
			return
		}
		if done := c.take(f.number); done != nil {
			done <- outcome{frame: f}
		}
	}
}

// end closes the connection, so that the next call makes a new one. Calls in flight fail with err.
func (c *clientConn) end(err error) {
	c.caller.mu.Lock()
	for _, done := range c.pending {
		done <- outcome{err: err}
	}
	c.pending = nil
	if c.caller.conns[c.to] == c {
		delete(c.caller.conns, c.to)
	}
	c.caller.mu.Unlock()
	c.frames.conn.Close() // close last, or receive could fail the calls with a different error
}

// serveCalls serves each call in a goroutine and waits for them. A malformed request closes conn.
func serveCalls(conn net.Conn, handle Handler) {
	f := newFrameConn(conn)
	var handlers sync.WaitGroup
	defer handlers.Wait()
	defer conn.Close()
	for {
		request, err := f.read()
		if err != nil {
			return
		}
		handlers.Go(func() {
			response, err := handle(Method(request.kind), request.body)
			if !errors.Is(err, ErrMalformed) {
				err = f.respond(request.number, response, err)
			}
			if err != nil {
				conn.Close()
			}
		})
	}
}

// respond sends a response, or the text of failure if that is not nil. A response that cannot be encoded is a failure too.
func (f *frameConn) respond(number uint64, response any, failure error) error {
	f.writing <- struct{}{}
	defer func() { <-f.writing }()
	var b []byte
	if failure == nil {
		b, failure = f.encode(number, statusOK, response)
	}
	if failure != nil {
		var err error
		if b, err = f.encode(number, statusError, remoteError(failure.Error())); err != nil {
			return err
		}
	}
	return f.write(b)
}
