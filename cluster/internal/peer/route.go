package peer

import (
	"context"
	"errors"
	"fmt"
	"net"

	"github.com/tesd/tesd/internal/dial"
)

// The guards against a split brain react to whoever answers at the address of a member. That is
// right only while the member's name leads there. Suppose that n3 stops, its name leaves DNS, and
// another container gets its IP address:
//
//   - If a restored copy answered the survey of n1, then n1 would take the copy for its successor.
//   - If the n3 of another cluster read the hello of a raft connection, that node would conclude
//     that it has lost its disk.
//
// Either node would stop serving. So while a name is unlisted, the port sends nothing but an empty
// call to its remembered addresses, until the reply has named the expected server.

// A route is the way to a node according to one lookup of its name.
type route struct {
	Node
	reach    func(ctx context.Context, address string) (net.Conn, error) // dials without a handshake
	unlisted bool                                                        // DNS says that the name does not exist
}

var errAddressReused = errors.New("the name is not found, and its last address may have a new owner")

// routeTo looks up the name of a node, unless it has an IP address or the network resolves names.
func (p *Port) routeTo(ctx context.Context, to Node) (route, error) {
	host, _, err := net.SplitHostPort(to.Address)
	if err != nil || p.names == nil || !dial.IsName(host) {
		return route{Node: to, reach: p.config.Network.Dial}, nil
	}
	found, err := p.names.resolve(ctx, host)
	if err != nil {
		return route{}, &net.OpError{Op: "dial", Net: "tcp", Err: err}
	}
	dialer := dial.Dialer{
		Lookup:  func(context.Context, string) ([]string, error) { return found.ips, nil },
		Connect: p.config.Network.Dial,
	}
	return route{Node: to, reach: dialer.Dial, unlisted: found.unlisted}, nil
}

// explain returns the error to report for a failed handshake. It does not blame the node for a
// certificate that may be a stranger's.
func (r route) explain(err error) error {
	if r.unlisted && errors.Is(err, ErrUntrusted) {
		return fmt.Errorf("%w: %v", errAddressReused, err)
	}
	return err
}

// dialUnlisted opens a raft connection, but holds back its hello until an RPC connection has found
// the expected server at the same address.
//
// That RPC connection must be a new one, because a cached one can outlive a peer that has vanished.
// Both connections are opened at once, so that the check costs an election only one round trip.
func (p *Port) dialUnlisted(ctx context.Context, to route, hello []byte) (net.Conn, error) {
	check, cancel := context.WithTimeout(p.raftOpen, helloTimeout) // ctx may lack that round trip
	defer cancel()
	foundAt := make(chan string, 1)
	go func() {
		defer close(foundAt)
		if calls, err := p.greet(check, to); err == nil {
			foundAt <- calls.RemoteAddr().String()
			calls.Close()
		}
	}()

	conn, err := p.dial(ctx, to, nil)
	if err != nil {
		return nil, err
	}
	if address, found := <-foundAt; !found || address != conn.RemoteAddr().String() {
		conn.Close()
		return nil, errAddressReused
	}
	if _, err := writeParts(conn, hello); err != nil {
		conn.Close()
		return nil, err
	}
	return conn, nil
}
