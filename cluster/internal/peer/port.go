// Package peer connects the nodes of a cluster with each other.
//
// Each node has one [Port], which carries two protocols: that of hashicorp/raft, which a
// [Transport] speaks, and the calls that nodes make for everything else, see [Call].
package peer

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"net"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/hashicorp/raft"
)

// The first byte of a connection says which protocol it speaks.
//
// For raft, the server id that the caller expects to reach follows, behind its length. The port
// closes the connection if it has another id: another node may have the address by now, or the same
// node as a member of another cluster. Otherwise the leader of a cluster that was given up would
// take over the cluster that was restored from its backup.
//
// With TLS, one of these two follows after the handshake.
//
// A change of how calls are encoded needs another byte, so that nodes of different releases refuse
// each other's calls at once. 'C' was used before 'D'.
const (
	protocolRaft  byte = 'R'
	protocolCalls byte = 'D'
	protocolTLS   byte = 'T'
)

const (
	// helloTimeout bounds how long a new connection may take to say who calls and what it speaks.
	helloTimeout = 5 * time.Second

	// acceptPause is the pause after an error that says nothing about the next connection.
	acceptPause = 50 * time.Millisecond
)

// Network is how a port listens and dials.
type Network interface {
	Listen(address string) (net.Listener, error)
	Dial(ctx context.Context, address string) (net.Conn, error)
}

// Node is a node to connect to.
type Node struct {
	ID      string // that its certificate must have
	Address string
}

// Config is what a port needs.
type Config struct {
	ID      raft.ServerID // of this node
	Listen  string        // the address to listen on
	Address string        // the address that the other nodes dial
	Network Network

	// Credentials returns the certificate of this node and the authorities of the others. It is called
	// for each connection. Nil means that the node has none, and does without TLS.
	Credentials func() (*tls.Certificate, *x509.CertPool)
	// RequireTLS refuses nodes that do without TLS. Otherwise they are accepted as well, so that the
	// nodes of a cluster can get their certificates one after the other.
	RequireTLS bool

	// MemberAt returns the member that the cluster's configuration has at an address.
	MemberAt func(raft.ServerAddress) (raft.ServerID, error)

	// Dialed is called with the server id that each incoming raft connection expects. May be nil.
	Dialed func(expected raft.ServerID)

	// Handle carries out a call. from is the node that calls, by its certificate; empty without TLS.
	Handle func(from string, m Method, request []byte) (response any, err error)
}

// Port is the listener of a node and its connections to the other nodes. It is the
// [raft.StreamLayer] of the node's [Transport].
type Port struct {
	config    Config
	listener  net.Listener
	calls     *caller
	strangers strangers

	accepted  chan net.Conn   // connections for raft
	open      context.Context // ends with Close, and with it all connections
	close     context.CancelFunc
	raftOpen  context.Context // ends with CloseRaft, and with it raft's connections
	closeRaft context.CancelFunc
}

// Listen opens the port of a node.
func Listen(config Config) (*Port, error) {
	listener, err := config.Network.Listen(config.Listen)
	if err != nil {
		return nil, err
	}
	p := &Port{config: config, listener: listener, accepted: make(chan net.Conn)}
	p.calls = newCaller(p.dialCalls)
	p.open, p.close = context.WithCancel(context.Background())
	p.raftOpen, p.closeRaft = context.WithCancel(p.open)
	return p, nil
}

// ID returns the raft server id of the node.
func (p *Port) ID() raft.ServerID { return p.config.ID }

// Serve accepts connections until Close. It returns after everything that it started has ended.
func (p *Port) Serve() error {
	var handlers sync.WaitGroup
	defer handlers.Wait()
	for {
		conn, err := p.listener.Accept()
		switch {
		case err == nil:
			handlers.Go(func() { p.serveConn(closeWith(p.open, conn)) })
		case p.open.Err() != nil:
			return nil
		case isTemporary(err):
			select {
			case <-time.After(acceptPause):
			case <-p.open.Done():
			}
		default:
			p.Close()
			return err
		}
	}
}

// isTemporary reports whether the next connection may be accepted all the same: too many files are
// open, memory is short, or the caller has gone away.
func isTemporary(err error) bool {
	for _, e := range []error{syscall.EMFILE, syscall.ENFILE, syscall.ENOBUFS, syscall.ENOMEM, syscall.ECONNABORTED} {
		if errors.Is(err, e) {
			return true
		}
	}
	netErr, ok := errors.AsType[net.Error](err)
	return ok && netErr.Timeout()
}

// serveConn finds out who calls and which protocol the connection speaks, and serves it or hands it to raft.
func (p *Port) serveConn(conn net.Conn) {
	known := p.strangers.add(conn)
	conn.SetDeadline(time.Now().Add(helloTimeout))
	conn, from, protocol, err := p.identify(conn)
	conn.SetDeadline(time.Time{})
	known()
	switch {
	case err != nil:
	case protocol == protocolCalls:
		serveCalls(conn, func(m Method, request []byte) (any, error) { return p.config.Handle(from, m, request) })
	case protocol == protocolRaft:
		select {
		case p.accepted <- &raftConn{Conn: closeWith(p.raftOpen, conn)}:
			return
		case <-p.open.Done():
		case <-time.After(helloTimeout): // raft does not run on this node
		}
	}
	conn.Close()
}

// checkExpected reads the server id that the caller expects here.
func (p *Port) checkExpected(conn net.Conn) error {
	size, err := readByte(conn)
	if err != nil {
		return err
	}
	id := make([]byte, size)
	if _, err := io.ReadFull(conn, id); err != nil {
		return err
	}
	if p.config.Dialed != nil {
		p.config.Dialed(raft.ServerID(id))
	}
	if raft.ServerID(id) != p.config.ID {
		return errors.New("the caller expects another node")
	}
	return nil
}

// readByte reads without a buffer, because the bytes that follow belong to the protocol.
func readByte(conn net.Conn) (byte, error) {
	var b [1]byte
	_, err := io.ReadFull(conn, b[:])
	return b[0], err
}

// Accept returns the next connection for raft.
func (p *Port) Accept() (net.Conn, error) {
	select {
	case conn := <-p.accepted:
		return conn, nil
	case <-p.open.Done():
		return nil, net.ErrClosed
	}
}

// Dial connects raft to another node. It fails if the cluster's configuration has no member at the
// address.
func (p *Port) Dial(address raft.ServerAddress, timeout time.Duration) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(p.raftOpen, timeout)
	defer cancel()
	id, err := p.config.MemberAt(address)
	if err != nil {
		return nil, err
	}
	node, _, _ := strings.Cut(string(id), "@") // the rest is the incarnation of its data directory
	conn, err := p.dial(ctx, Node{node, string(address)}, append([]byte{protocolRaft, byte(len(id))}, id...))
	if err != nil {
		return nil, err
	}
	return &raftConn{Conn: closeWith(p.raftOpen, conn), dialled: true}, nil
}

func (p *Port) Addr() net.Addr { return addr(p.config.Address) }

type addr string

func (addr) Network() string  { return "tcp" }
func (a addr) String() string { return string(a) }

// closeWith returns a connection that is closed when a context ends.
func closeWith(ctx context.Context, conn net.Conn) net.Conn {
	return boundConn{conn, context.AfterFunc(ctx, func() { conn.Close() })}
}

type boundConn struct {
	net.Conn
	release func() bool // from the context
}

func (c boundConn) Close() error {
	c.release()
	return c.Conn.Close()
}

// CloseRaft closes raft's connections and stops what raft dials. When raft shuts down it waits for
// its requests, and one of them may never get a response. Calls continue, because responses to
// commands that were just applied may be in flight.
func (p *Port) CloseRaft() { p.closeRaft() }

// Close stops listening and closes all connections. Calls in flight fail.
func (p *Port) Close() error {
	p.calls.close()
	p.close()
	return p.listener.Close()
}
