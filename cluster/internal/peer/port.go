// Package peer implements communication between the nodes of a cluster.
//
// Each node has one [Port], which multiplexes raft (see [Transport]) and tesd's RPCs (see [Call]).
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

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

// The first byte of a connection says which protocol it speaks.
//
// For raft, the expected server id follows, with a length prefix. The port closes the connection on a
// mismatch, because the address may now belong to a different node or cluster. Otherwise, the leader of
// an abandoned cluster could take over the one restored from its backup.
//
// With TLS, one of these two follows after the handshake.
//
// A new RPC encoding needs a new byte, so that incompatible releases fail fast. 'C' is retired.
const (
	protocolRaft  byte = 'R'
	protocolCalls byte = 'D'
	protocolTLS   byte = 'T'
)

const (
	// helloTimeout bounds the handshake.
	helloTimeout = 5 * time.Second

	// acceptPause is the delay after a temporary accept error.
	acceptPause = 50 * time.Millisecond
)

// Network abstracts listening and dialing.
type Network interface {
	Listen(address string) (net.Listener, error)
	Dial(ctx context.Context, address string) (net.Conn, error)
}

// Node is a node to connect to.
type Node struct {
	// ID is the node's server id, or only its node id if any incarnation will do. The node id is the
	// expected common name of its certificate.
	ID      string
	Address string
}

func (n Node) is(id raft.ServerID) bool { return n.ID == string(id) || n.ID == nodeOf(id) }

// Config configures a [Port].
type Config struct {
	ID      raft.ServerID // of this node
	Listen  string        // the address to listen on
	Address string        // the address that the other nodes dial
	Network Network
	Logger  hclog.Logger // reports failed lookups

	// Credentials is called per connection for this node's certificate and CAs. Nil disables TLS.
	Credentials func() (*tls.Certificate, *x509.CertPool)
	// RequireTLS rejects plaintext peers. Without it, TLS can be enabled one node at a time.
	RequireTLS bool

	// MemberAt returns the member that the cluster's configuration has at an address.
	MemberAt func(raft.ServerAddress) (raft.ServerID, error)

	// Dialed is called with the server id that each incoming raft connection expects. May be nil.
	Dialed func(expected raft.ServerID)

	// Handle serves an RPC. from is the node id in the caller's certificate, or "" without TLS.
	Handle func(from string, m Method, request []byte) (response any, err error)
}

// Port holds a node's listener and peer connections. It implements [raft.StreamLayer].
type Port struct {
	config    Config
	listener  net.Listener
	calls     *caller
	strangers strangers
	names     *names // nil unless the network is a [Resolver]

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
	if resolver, ok := config.Network.(Resolver); ok {
		p.names = &names{resolver: resolver, log: config.Logger, open: p.open, hosts: make(map[string]*knownHost)}
	}
	return p, nil
}

// ID returns the raft server id of the node.
func (p *Port) ID() raft.ServerID { return p.config.ID }

// Serve accepts connections until Close, and then waits for their handlers.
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

// isTemporary reports whether an accept error is transient.
func isTemporary(err error) bool {
	for _, e := range []error{syscall.EMFILE, syscall.ENFILE, syscall.ENOBUFS, syscall.ENOMEM, syscall.ECONNABORTED} {
		if errors.Is(err, e) {
			return true
		}
	}
	netErr, ok := errors.AsType[net.Error](err)
	return ok && netErr.Timeout()
}

// serveConn performs the handshake, and then serves RPCs or hands the connection to raft.
func (p *Port) serveConn(conn net.Conn) {
	handshakeEnded := p.strangers.add(conn)
	conn.SetDeadline(time.Now().Add(helloTimeout))
	conn, from, protocol, err := p.identify(conn)
	conn.SetDeadline(time.Time{})
	handshakeEnded()
	switch {
	case err != nil:
	case protocol == protocolCalls:
		serveCalls(conn, func(m Method, request []byte) (any, error) {
			if m == methodHello {
				return &helloReply{ID: p.config.ID}, nil
			}
			return p.config.Handle(from, m, request)
		})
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

// checkExpected reads the server id that the caller meant to reach, and returns an error unless it is this node's.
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

// Dial opens a raft connection. It fails if no member has the address.
func (p *Port) Dial(address raft.ServerAddress, timeout time.Duration) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(p.raftOpen, timeout)
	defer cancel()
	id, err := p.config.MemberAt(address)
	if err != nil {
		return nil, err
	}
	conn, err := p.dialRaft(ctx, Node{ID: string(id), Address: string(address)})
	if err != nil {
		return nil, err
	}
	return &raftConn{Conn: closeWith(p.raftOpen, conn), dialled: true}, nil
}

// nodeOf returns the node id in a server id, which has the form node@incarnation.
func nodeOf(id raft.ServerID) string {
	node, _, _ := strings.Cut(string(id), "@")
	return node
}

func (p *Port) Addr() net.Addr { return addr(p.config.Address) }

type addr string

func (addr) Network() string  { return "tcp" }
func (a addr) String() string { return string(a) }

// closeWith returns a connection that is closed when a context ends.
func closeWith(ctx context.Context, conn net.Conn) net.Conn {
	return boundConn{Conn: conn, release: context.AfterFunc(ctx, func() { conn.Close() })}
}

type boundConn struct {
	net.Conn
	release func() bool // from the context
}

func (c boundConn) Close() error {
	c.release()
	return c.Conn.Close()
}

// CloseRaft closes raft's connections and cancels its dials, because raft's shutdown waits for pending
// requests. RPCs continue, because results of applied commands may still be in flight.
func (p *Port) CloseRaft() { p.closeRaft() }

// Close stops listening and closes all connections. Calls in flight fail.
func (p *Port) Close() error {
	p.calls.close()
	p.close()
	return p.listener.Close()
}
