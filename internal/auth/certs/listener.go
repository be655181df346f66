package certs

import (
	"context"
	"crypto/tls"
	"net"
	"time"
)

// Listener accepts both TLS and plaintext, by sniffing the first byte. TLS connections are [*tls.Conn].
func Listener(l *net.TCPListener, config *tls.Config) net.Listener {
	b := &both{TCPListener: l, config: config, accepted: make(chan accepted)}
	b.open, b.close = context.WithCancel(context.Background())
	go b.accept()
	return b
}

type both struct {
	*net.TCPListener
	config   *tls.Config
	accepted chan accepted
	open     context.Context // ends with Close
	close    context.CancelFunc
}

type accepted struct {
	conn net.Conn
	err  error
}

// firstByte is how long a client may take to send something.
const firstByte = 5 * time.Second

func (b *both) accept() {
	for b.open.Err() == nil {
		if conn, err := b.AcceptTCP(); err == nil {
			go b.sort(conn)
		} else {
			b.hand(accepted{nil, err})
		}
	}
}

// hand gives a connection or an error to Accept.
func (b *both) hand(a accepted) {
	select {
	case b.accepted <- a:
	case <-b.open.Done():
		if a.conn != nil {
			a.conn.Close()
		}
	}
}

// sort detects the protocol of a connection.
func (b *both) sort(conn *net.TCPConn) {
	begun := &begunConn{TCPConn: conn, first: make([]byte, 1)}
	conn.SetReadDeadline(time.Now().Add(firstByte))
	if _, err := conn.Read(begun.first); err != nil {
		conn.Close()
		return
	}
	conn.SetReadDeadline(time.Time{})
	const handshake = 22 // the type of the first record of TLS; no HTTP request begins with it
	if begun.first[0] == handshake {
		b.hand(accepted{conn: tls.Server(begun, b.config)})
	} else {
		b.hand(accepted{conn: begun})
	}
}

// Accept returns the next connection that has sent something.
func (b *both) Accept() (net.Conn, error) {
	select {
	case a := <-b.accepted:
		return a.conn, a.err
	case <-b.open.Done():
		return nil, net.ErrClosed
	}
}

// Close closes the listener and unblocks Accept.
func (b *both) Close() error {
	b.close()
	return b.TCPListener.Close()
}

// begunConn is a connection whose first byte was read already.
type begunConn struct {
	*net.TCPConn
	first []byte // empty when it was read again
}

func (c *begunConn) Read(b []byte) (int, error) {
	if len(c.first) > 0 && len(b) > 0 {
		n := copy(b, c.first)
		c.first = c.first[n:]
		return n, nil
	}
	return c.TCPConn.Read(b)
}
