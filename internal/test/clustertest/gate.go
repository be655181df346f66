package clustertest

import (
	"bytes"
	"net"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/tesd/tesd/cluster"
)

// A Gate delays single requests of raft when they arrive at a node. The zero value lets all of them pass.
type Gate struct {
	mu    sync.Mutex
	holds func(from, to string, request Request) bool
	open  chan struct{} // closed when the held requests may go on
}

// Install puts a node behind the gate. Nothing else may have replaced its network.
func (g *Gate) Install(cfg *cluster.Config) { cfg.Network = gated{cfg.Network.(host), g} }

// Hold delays the requests for which holds returns true, until release is called. The calls of holds do not overlap.
func (g *Gate) Hold(holds func(from, to string, request Request) bool) (release func()) {
	g.mu.Lock()
	defer g.mu.Unlock()
	open := make(chan struct{})
	g.holds, g.open = holds, open
	return sync.OnceFunc(func() {
		g.mu.Lock()
		g.holds = nil
		g.mu.Unlock()
		close(open)
	})
}

// HoldFirst is like Hold, but delays only the first request of a kind that arrives at a node.
func (g *Gate) HoldFirst(n *Node, isKind func(Request) bool) (release func()) {
	held := false
	return g.Hold(func(_, to string, request Request) bool {
		if held || to != n.ID || !isKind(request) {
			return false
		}
		held = true
		return true
	})
}

func (g *Gate) pass(from, to string, request Request) {
	g.mu.Lock()
	held, open := g.holds != nil && g.holds(from, to, request), g.open
	g.mu.Unlock()
	if held {
		<-open
	}
}

// A Request is the beginning of an encoded request of raft. Its first byte is its kind, and it contains the names of its fields.
type Request []byte

const (
	appendEntries = iota
	requestVote
	installSnapshot
)

func (r Request) has(text string) bool { return bytes.Contains(r, []byte(text)) }

// IsHeartbeat reports whether the request is a heartbeat.
func (r Request) IsHeartbeat() bool {
	return r[0] == appendEntries && r.has("PrevLogEntry\x00") && r.has("PrevLogTerm\x00") && r.has("LeaderCommitIndex\x00")
}

// IsVote reports whether the request asks for a vote.
func (r Request) IsVote() bool { return r[0] == requestVote && r.has("Candidate") }

// IsSnapshot reports whether the request carries a snapshot.
func (r Request) IsSnapshot() bool { return r[0] == installSnapshot && r.has("SnapshotVersion") }

type gated struct {
	host
	gate *Gate
}

func (n gated) Listen(address string) (net.Listener, error) {
	l, err := n.host.Listen(address)
	return gatedListener{l, n}, err
}

type gatedListener struct {
	net.Listener
	to gated
}

func (l gatedListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	from, _, _ := strings.Cut(conn.RemoteAddr().String(), ":")
	return &gatedConn{Conn: conn, to: l.to, from: from}, nil
}

type gatedConn struct {
	net.Conn
	to       gated
	from     string
	protocol byte // what the connection speaks: its first byte

	inRequest atomic.Bool // a request has begun to arrive, and has no response yet
}

// Read shows each request to the gate. Raft waits for a response before it writes another request,
// and reads with a large buffer. So the first read after a response has the beginning of a request.
// The data of a snapshot can follow in further reads, which the gate does not see.
func (c *gatedConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	switch {
	case n == 0:
	case c.protocol == 0:
		c.protocol = b[0]
	case c.protocol == 'R' && len(b) > 255: // not the server id that the caller expects
		if !c.inRequest.Swap(true) {
			c.to.gate.pass(c.from, c.to.id, b[:n])
		}
	}
	return n, err
}

// Write sends a response, which ends the current request.
func (c *gatedConn) Write(b []byte) (int, error) {
	c.inRequest.Store(false)
	return c.Conn.Write(b)
}
