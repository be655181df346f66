package peer

import (
	"errors"
	"io"
	"net"
	"slices"
	"sync/atomic"
	"time"
)

// A message may be large and the link slow, so the timeout applies to each part rather than the whole.
const (
	partTimeout = 5 * time.Second
	partSize    = 256 << 10
)

// writeParts writes b, with a timeout for each part.
func writeParts(conn net.Conn, b []byte) (written int, err error) {
	for part := range slices.Chunk(b, partSize) {
		if err := conn.SetWriteDeadline(time.Now().Add(partTimeout)); err != nil {
			return written, err
		}
		n, err := conn.Write(part)
		written += n
		if err != nil {
			return written, err
		}
	}
	return written, nil
}

// raftConn carries one raft request and response at a time. It replaces raft's fixed deadline with
// deadlines that depend on progress.
type raftConn struct {
	net.Conn
	dialled bool // this node sends the requests

	arriving atomic.Bool  // part of a message has arrived, and nothing was sent since
	sent     atomic.Int64 // bytes since the last message arrived
}

func (c *raftConn) SetDeadline(time.Time) error      { return nil }
func (c *raftConn) SetReadDeadline(time.Time) error  { return nil }
func (c *raftConn) SetWriteDeadline(time.Time) error { return nil }

// Write counts the bytes of the message that it sends, because Read allows the peer more time after a large one.
func (c *raftConn) Write(b []byte) (int, error) {
	if c.arriving.Swap(false) { // the first write after a read begins a new message
		c.sent.Store(0)
	}
	n, err := writeParts(c.Conn, b)
	c.sent.Add(int64(n))
	return n, err
}

// Read sets a deadline if a message has started to arrive or a response is due. Waiting for the next request has no deadline.
func (c *raftConn) Read(b []byte) (int, error) {
	var deadline time.Time // none until a request arrives
	if c.arriving.Load() {
		deadline = time.Now().Add(partTimeout)
	} else if c.dialled {
		// Much of the request may still be in transit, and the peer must write it to disk.
		deadline = time.Now().Add(partTimeout * time.Duration(1+c.sent.Load()/partSize))
	}
	c.Conn.SetReadDeadline(deadline) // if this fails, so does Read
	n, err := c.Conn.Read(b)
	c.arriving.Store(true)
	if errors.Is(err, net.ErrClosed) {
		err = io.EOF // because raft logs all other errors, also when this node stops
	}
	return n, err
}
