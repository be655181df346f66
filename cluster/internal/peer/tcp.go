package peer

import (
	"context"
	"net"
	"time"

	"github.com/tesd/tesd/internal/dial"
)

// TCP is the real network. It detects a dead peer within about five seconds: by keep-alives on an idle
// connection, and by unacknowledgedTimeout otherwise.
type TCP struct{}

const (
	// unacknowledgedTimeout limits how long sent data may stay unacknowledged. Without it, TCP's
	// retransmission backoff can stall a connection for minutes after the network recovers.
	unacknowledgedTimeout = 5 * time.Second

	// dialTimeout is short for the same reason: TCP retransmits a SYN only after 1, 3 and 7 seconds.
	dialTimeout = 2 * time.Second
)

// Listen listens on an address. Accepted connections inherit the limits.
func (TCP) Listen(address string) (net.Listener, error) {
	l := net.ListenConfig{Control: limitUnacknowledged}
	return l.Listen(context.Background(), "tcp", address)
}

// LookupPeer implements [Resolver].
func (TCP) LookupPeer(ctx context.Context, host string) ([]string, error) {
	return dial.LookupAlone(ctx, host)
}

func (TCP) Dial(ctx context.Context, address string) (net.Conn, error) {
	d := net.Dialer{
		Timeout: dialTimeout, Control: limitUnacknowledged,
		KeepAliveConfig: net.KeepAliveConfig{Enable: true, Idle: 2 * time.Second, Interval: time.Second, Count: 3},
	}
	return d.DialContext(ctx, "tcp", address)
}
