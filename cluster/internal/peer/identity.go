package peer

import (
	"container/list"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"sync"
	"syscall"
	"time"

	"github.com/hashicorp/raft"
	"github.com/tesd/tesd/internal/auth/certs"
)

// This file implements both sides of the connection handshake.

// identify performs the server handshake. from is the node id in the caller's certificate, if any.
func (p *Port) identify(conn net.Conn) (_ net.Conn, from string, protocol byte, err error) {
	protocol, err = readByte(conn)
	if err == nil && redirectClient(conn, protocol) {
		return conn, "", 0, errors.New("the caller wants the HTTP port")
	}
	if err == nil && protocol == protocolTLS && p.config.Credentials != nil {
		secured := tls.Server(conn, certs.Server(p.config.Credentials()))
		if err = secured.Handshake(); err != nil {
			return conn, "", 0, err
		}
		conn, from = tlsConn{secured}, certs.NodeID(secured.ConnectionState())
		protocol, err = readByte(conn)
	} else if p.config.RequireTLS {
		return conn, "", 0, errors.New("the caller does not use TLS")
	}
	if err == nil && protocol == protocolRaft {
		err = p.checkExpected(conn)
	}
	return conn, from, protocol, err
}

// redirectClient tells an HTTP client that it has the wrong port. It reports whether the first byte of the connection is that
// of such a client. Package client recognizes both replies.
func redirectClient(conn net.Conn, first byte) bool {
	const text = "tesd: this is the raft port of a node, not its HTTP port\n"
	const tlsHandshake = 0x16
	switch first {
	case 'G', 'H', 'O', 'P': // GET, HEAD, OPTIONS, POST and PUT; DELETE starts like protocolCalls
		fmt.Fprintf(conn, "HTTP/1.1 421 Misdirected Request\r\nContent-Length: %d\r\nConnection: close\r\n\r\n%s", len(text), text)
	case tlsHandshake:
		fmt.Fprint(conn, text)
	default:
		return false
	}
	io.CopyN(io.Discard, conn, 1<<20) // closing a connection with unread data would reset it, and the reply could get lost
	return true
}

// methodHello is the empty call with which a connection begins.
const methodHello Method = 0

// A helloReply names the server that was reached.
type helloReply struct{ ID raft.ServerID }

// strayLife is how long an RPC connection stays open if it has reached another node than intended.
// The status needs such a connection to say who answers there. But if it stayed open, calls would
// go to that node even after DNS had been corrected.
const strayLife = 3 * time.Second

// dialRaft opens a raft connection. Its hello names the expected server, which the peer checks.
func (p *Port) dialRaft(ctx context.Context, node Node) (net.Conn, error) {
	to, err := p.routeTo(ctx, node)
	if err != nil {
		return nil, err
	}
	hello := append([]byte{protocolRaft, byte(len(to.ID))}, to.ID...)
	if to.unlisted {
		return p.dialUnlisted(ctx, to, hello)
	}
	return p.dial(ctx, to, hello)
}

// dialCalls opens an RPC connection.
func (p *Port) dialCalls(ctx context.Context, node Node) (net.Conn, error) {
	to, err := p.routeTo(ctx, node)
	if err != nil {
		return nil, err
	}
	conn, err := p.greet(ctx, to)
	return conn, to.explain(err)
}

// greet connects and makes an empty call, which every release answers. A peer rejects a certificate
// only after data was sent, which would give a real command an unknown outcome.
func (p *Port) greet(ctx context.Context, to route) (net.Conn, error) {
	conn, err := p.dial(ctx, to, []byte{protocolCalls, 0, 0, 0, 2, 0, byte(methodHello)}) // a frame of two bytes, for call 0
	if err != nil {
		return nil, err
	}
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	conn.SetReadDeadline(time.Now().Add(helloTimeout))
	response, err := newFrameConn(conn).read()
	if err != nil {
		conn.Close()
		return nil, untrusted(err)
	}
	conn.SetReadDeadline(time.Time{})
	var reached helloReply
	hasName := outcome{frame: response}.decode(&reached) == nil
	if to.unlisted && string(reached.ID) != to.ID { // a node id will not do, since any cluster may use it
		conn.Close()
		return nil, errAddressReused
	}
	if hasName && !to.is(reached.ID) {
		time.AfterFunc(strayLife, func() { conn.Close() })
	}
	return conn, nil
}

// dial connects and sends hello, using TLS if this node has a certificate. A peer without one closes the
// connection; dial then falls back to plaintext, unless TLS is required.
func (p *Port) dial(ctx context.Context, to route, hello []byte) (net.Conn, error) {
	if p.config.Credentials == nil {
		return p.connect(ctx, to, hello, withoutTLS)
	}
	conn, err := p.connect(ctx, to, hello, withTLS)
	switch {
	case !isClosed(err):
		return conn, err
	case p.config.RequireTLS:
		return nil, fmt.Errorf("%w: it closed the connection, perhaps because it has no certificate; "+
			"if so, give it one, or start this node with --raft-tls-required=false", ErrUntrusted)
	}
	return p.connect(ctx, to, hello, withoutTLS)
}

const (
	withTLS    = true
	withoutTLS = false
)

// connect opens one connection and sends hello, the bytes that select the protocol, if any.
func (p *Port) connect(ctx context.Context, to route, hello []byte, secure bool) (net.Conn, error) {
	conn, err := to.reach(ctx, to.Address)
	if err != nil {
		return nil, err
	}
	conn.SetDeadline(time.Now().Add(helloTimeout))
	if secure {
		cert, roots := p.config.Credentials()
		secured := tls.Client(conn, certs.Client(cert, roots, nodeOf(raft.ServerID(to.ID))))
		_, err = conn.Write([]byte{protocolTLS})
		if err == nil {
			err = secured.HandshakeContext(ctx)
		}
		conn = tlsConn{secured}
	}
	if err == nil && len(hello) > 0 {
		_, err = conn.Write(hello)
	}
	if err != nil {
		conn.Close()
		return nil, untrusted(err)
	}
	conn.SetDeadline(time.Time{})
	return conn, nil
}

// ErrUntrusted means that a peer is reachable, but one side rejects the other's certificate.
var ErrUntrusted = errors.New("the TLS handshake failed")

// untrusted wraps ErrUntrusted around an error that comes from TLS and not from the network, so that the status of the cluster can
// tell a wrong certificate from a node that is down.
func untrusted(err error) error {
	network, ok := errors.AsType[*net.OpError](err)
	switch {
	case ok && network.Op == "remote error": // crypto/tls's name for a received alert
		return fmt.Errorf("%w: it refuses the certificate of this node: %w", ErrUntrusted, network.Err)
	case ok && network.Op != "local error", isClosed(err): // "local error" is crypto/tls's name for a sent alert
		return err
	case errors.Is(err, context.Canceled), errors.Is(err, context.DeadlineExceeded), errors.Is(err, os.ErrDeadlineExceeded):
		return err
	}
	return fmt.Errorf("%w: %w", ErrUntrusted, err)
}

// isClosed reports whether the other side has closed the connection.
func isClosed(err error) bool {
	for _, e := range []error{io.EOF, io.ErrUnexpectedEOF, syscall.ECONNRESET, syscall.EPIPE} {
		if errors.Is(err, e) {
			return true
		}
	}
	return false
}

// tlsConn omits close_notify, which could block. Messages carry their length, so truncation is detected.
type tlsConn struct{ *tls.Conn }

func (c tlsConn) Close() error { return c.NetConn().Close() }

// maxStrangers limits concurrent handshakes. A real peer needs only milliseconds.
const maxStrangers = 256

// strangers tracks connections in the handshake. It evicts the oldest, so that peers always get through.
type strangers struct {
	mu    sync.Mutex
	conns list.List // of net.Conn, the oldest first
}

// add tracks a connection. Call the returned function when its handshake has ended.
func (s *strangers) add(conn net.Conn) (remove func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.conns.Len() == maxStrangers {
		s.conns.Remove(s.conns.Front()).(net.Conn).Close()
	}
	e := s.conns.PushBack(conn)
	return func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.conns.Remove(e) // does nothing if it is not in the list any more
	}
}
