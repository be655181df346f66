package httpapi

import (
	"bufio"
	"bytes"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"io"
	"math"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/gorilla/websocket"
)

// outbox is the connection of a WebSocket with a queue of frames in front of it. Adding a frame neither waits nor copies it,
// so all watchers send an event from the same bytes. The library cannot do that, and writes only the handshake and control frames.
//
// A client that is too slow gets a close message that says so. To deliver it, the outbox drops all unsent frames, and
// keeps only the rest of a partly sent one.
type outbox struct {
	net.Conn
	buffers *writeBuffers
	filled  chan struct{} // has a token when there is something to flush besides events
	sending pace

	sender sync.Mutex // is held while frames are sent
	writer socketWriter

	mu     sync.Mutex
	frames [][]byte // whole and read only, except that the first may be the rest of a frame if failed is set
	own    int      // the memory of the frames that are not events
	failed error    // why frames were dropped; only a close frame may follow, or the client would miss events without noticing
	closed bool     // a close frame was added, and nothing may follow it
}

const (
	// socketBuffer is the size of the kernel's buffer for data to the client. The kernel would let it grow to
	// megabytes for a client that reads nothing.
	socketBuffer = 64 << 10

	// closingSocketBuffer replaces socketBuffer when a slow client is disconnected, so that the close message fits behind
	// the unread data. The kernel may grant less.
	closingSocketBuffer = 1 << 20

	frameOverhead = 32 // the memory for a place in the queue
	reusedPlaces  = 8  // the most places that an empty queue keeps
)

func newOutbox(conn net.Conn, buffers *writeBuffers) *outbox {
	o := &outbox{Conn: conn, buffers: buffers, filled: make(chan struct{}, 1), sending: pace{set: conn.SetWriteDeadline}}
	o.setSocketBuffer(socketBuffer)
	return o
}

func (o *outbox) setSocketBuffer(bytes int) {
	conn := o.Conn
	if secured, ok := conn.(*tls.Conn); ok {
		conn = secured.NetConn()
	}
	if c, ok := conn.(interface{ SetWriteBuffer(bytes int) error }); ok {
		c.SetWriteBuffer(bytes) // after an error, the connection works with the old size
	}
}

// Write adds what the library writes, which is either the whole handshake or a whole control frame.
func (o *outbox) Write(b []byte) (int, error) {
	o.add(bytes.Clone(b))
	return len(b), nil
}

// SetWriteDeadline does nothing, because Write does not wait.
func (o *outbox) SetWriteDeadline(time.Time) error { return nil }

// add adds a frame that is only for this client, unless the connection is ending.
func (o *outbox) add(frame []byte) {
	o.mu.Lock()
	defer o.mu.Unlock()
	closes := frame[0] == finalFrame|websocket.CloseMessage
	if o.closed || o.failed != nil && !closes {
		return
	}
	o.frames = append(o.frames, frame)
	o.own += len(frame) + frameOverhead
	o.closed = closes
	select {
	case o.filled <- struct{}{}:
	default:
	}
}

// addEvents adds the frames of events, unless the connection is ending. The caller must flush them.
func (o *outbox) addEvents(events []*encodedEvent) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.closed || o.failed != nil {
		return
	}
	o.frames = slices.Grow(o.frames, len(events))
	for _, e := range events {
		o.frames = append(o.frames, e.frame)
	}
}

// pending returns the memory that the queue takes for this client alone.
func (o *outbox) pending() int {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.own
}

// errSlow says that the client did not accept data in time.
var errSlow = errors.New("the caller is too slow")

// flush sends the queue. If the client accepts nothing within patience, flush returns errSlow. After an error, it sends nothing
// and returns the same error until a close frame is added.
func (o *outbox) flush(patience time.Duration) error {
	o.sender.Lock()
	defer o.sender.Unlock()
	frames, err := o.take()
	defer o.reuse(frames)
	if len(frames) == 0 {
		return err
	}
	o.writer = socketWriter{out: o, patience: patience}
	err = o.buffers.send(&o.writer, func(buffer *bufio.Writer) {
		for _, frame := range frames {
			buffer.Write(frame)
		}
	})
	if err != nil {
		o.fail(err, restOfFrame(frames, o.writer.sent))
	}
	return err
}

// take empties the queue and returns what was in it.
func (o *outbox) take() ([][]byte, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.failed != nil && !o.closed {
		return nil, o.failed
	}
	frames := o.frames
	o.frames, o.own = nil, 0
	return frames, nil
}

// reuse gives a small array back to the queue, so that an event causes no garbage for each watcher that is up to date.
func (o *outbox) reuse(taken [][]byte) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.frames == nil && cap(taken) <= reusedPlaces {
		clear(taken)
		o.frames = taken[:0]
	}
}

// fail replaces the queue with the rest of a partly sent frame. Unless that is large, it lets the kernel take it, so that the
// close message does not have to wait for the client.
func (o *outbox) fail(err error, rest []byte) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.frames, o.own, o.failed = [][]byte{rest}, 0, err
	if len(rest) < closingSocketBuffer {
		o.setSocketBuffer(closingSocketBuffer)
	}
}

// restOfFrame returns what is missing of the last frame that was begun, after the given number of bytes were sent.
func restOfFrame(frames [][]byte, sent int) []byte {
	for _, frame := range frames {
		if 0 < sent && sent < len(frame) {
			return frame[sent:]
		}
		sent -= len(frame)
	}
	return nil
}

// A socketWriter writes to the connection of an outbox for as long as the client accepts something within patience.
type socketWriter struct {
	out      *outbox
	patience time.Duration
	sent     int // the bytes of all writes
}

func (w *socketWriter) Write(b []byte) (written int, _ error) {
	for written < len(b) {
		w.out.sending.extend(w.patience)
		n, err := w.out.Conn.Write(b[written:min(written+partToFlush, len(b))])
		written += n
		w.sent += n
		if timeout, ok := errors.AsType[net.Error](err); ok && timeout.Timeout() {
			if n == 0 {
				return written, errSlow
			}
		} else if err != nil {
			return written, err
		}
	}
	return written, nil
}

// linger reads until the client closes the connection or the time is over. If the connection was closed with
// unread data, the client might lose the last message (RFC 1122, section 4.2.2.13).
func (o *outbox) linger(until time.Time) {
	if c, ok := o.Conn.(interface{ CloseWrite() error }); !ok || c.CloseWrite() != nil {
		return
	}
	if o.Conn.SetReadDeadline(until) == nil {
		io.Copy(io.Discard, o.Conn)
	}
}

// The first byte of a frame is its opcode, plus finalFrame if it ends a message.
const (
	continuationFrame = 0x00
	finalFrame        = 0x80
)

// newFrame returns a frame with a copy of the payload. A server does not mask its frames (RFC 6455, section 5.2).
func newFrame(first byte, payload []byte) []byte {
	var header []byte
	switch length := len(payload); {
	case length < 126:
		header = []byte{first, byte(length)}
	case length <= math.MaxUint16:
		header = binary.BigEndian.AppendUint16([]byte{first, 126}, uint16(length))
	default:
		header = binary.BigEndian.AppendUint64([]byte{first, 127}, uint64(length))
	}
	return slices.Concat(header, payload)
}
