package httpapi

import (
	"crypto/tls"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"sync"
	"time"
)

// outbox is the connection of a WebSocket with a buffer in front of it. Write only fills the buffer, and
// flush sends all of it with one system call.
//
// A client that is too slow gets a close message that says so. To deliver it, the outbox drops all unsent frames, and
// keeps only the rest of a partly sent one.
type outbox struct {
	net.Conn
	filled  chan struct{} // has a token when there is something to flush
	sending pace
	sender  sync.Mutex // is held by flush

	mu         sync.Mutex
	buffer     []byte
	unfinished int    // the number of leading bytes in buffer that complete a partly sent frame
	spare      []byte // an empty buffer to use next
}

const (
	maxSpare = 32 << 10 // larger buffers are not used again

	// socketBuffer is the size of the kernel's buffer for data to the client. The kernel would let it grow to
	// megabytes for a client that reads nothing.
	socketBuffer = 64 << 10

	// partToFlush is what a slow client must accept within its time. It is the size of a TLS record: with TLS, a
	// write that times out breaks the connection, and the client does not get the close message.
	partToFlush = 16 << 10

	// closingSocketBuffer replaces socketBuffer when a slow client is disconnected, so that the close message fits behind
	// the unread data. The kernel may grant less.
	closingSocketBuffer = 1 << 20
)

func newOutbox(conn net.Conn) *outbox {
	o := &outbox{Conn: conn, filled: make(chan struct{}, 1), sending: pace{set: conn.SetWriteDeadline}}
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

// Write adds frames, or parts of them, to the buffer.
func (o *outbox) Write(b []byte) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.buffer = append(o.buffer, b...)
	select {
	case o.filled <- struct{}{}:
	default:
	}
	return len(b), nil
}

// SetWriteDeadline does nothing, because Write does not wait.
func (o *outbox) SetWriteDeadline(time.Time) error { return nil }

// pending returns the number of bytes in the buffer.
func (o *outbox) pending() int {
	o.mu.Lock()
	defer o.mu.Unlock()
	return len(o.buffer)
}

// errSlow says that the client did not accept data in time.
var errSlow = errors.New("the caller is too slow")

// flush sends the buffer. If the client accepts nothing within patience, flush returns errSlow, and
// the rest stays in the buffer.
func (o *outbox) flush(patience time.Duration) error {
	o.sender.Lock()
	defer o.sender.Unlock()
	frames, unfinished := o.take()
	for written := 0; written < len(frames); {
		o.sending.extend(patience)
		n, err := o.Conn.Write(frames[written:min(written+partToFlush, len(frames))])
		written += n
		if timeout, ok := errors.AsType[net.Error](err); ok && timeout.Timeout() {
			err = errSlow
			if n > 0 {
				continue // it accepted a part
			}
		}
		if err != nil {
			o.putBack(frames, unfinished, written)
			return err
		}
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	if len(frames) > 0 && cap(frames) <= maxSpare {
		o.spare = frames[:0]
	}
	return nil
}

// take empties the buffer and returns what was in it. The first unfinished bytes of frames complete a partly sent frame.
func (o *outbox) take() (frames []byte, unfinished int) {
	o.mu.Lock()
	defer o.mu.Unlock()
	frames = o.buffer
	if len(frames) > 0 {
		o.buffer, o.spare = o.spare[:0], nil
	}
	unfinished, o.unfinished = o.unfinished, 0
	return frames, unfinished
}

// putBack returns what flush took but did not send to the front of the buffer.
func (o *outbox) putBack(frames []byte, unfinished, written int) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.unfinished = endOfFrame(frames, unfinished, written) - written
	o.buffer = append(append([]byte(nil), frames[written:]...), o.buffer...)
}

// drop discards all frames except a partly sent one, and makes room for the close message.
func (o *outbox) drop() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.buffer = o.buffer[:min(o.unfinished, len(o.buffer))]
	o.setSocketBuffer(closingSocketBuffer)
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

// endOfFrame returns the end of the frame that contains the byte at place, or place if a frame begins there.
// The first frame begins at first; the bytes before are the rest of an earlier one. The length is in the
// header of a frame, and a server does not mask its frames (RFC 6455, section 5.2).
func endOfFrame(frames []byte, first, place int) int {
	end := first
	for end < place && end+2 <= len(frames) {
		length, header := uint64(frames[end+1]&0x7f), 2
		switch {
		case length == 126 && end+4 <= len(frames): // a 16-bit length follows
			length, header = uint64(binary.BigEndian.Uint16(frames[end+2:])), 4
		case length == 127 && end+10 <= len(frames): // a 64-bit length follows
			length, header = binary.BigEndian.Uint64(frames[end+2:]), 10
		}
		end += header + int(length)
	}
	return max(end, place)
}
