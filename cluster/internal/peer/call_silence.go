package peer

import (
	"context"
	"errors"
	"net"
	"sync/atomic"
	"time"
)

// This file ends RPC connections that have silently died. TCP does not notice that behind a proxy,
// which acknowledges data and keep-alives itself. A deadline for each call would not do either,
// because a large command may take minutes. But a peer answers an empty call at once, even while
// it works on others. So after each round in which no byte has arrived, a connection takes a step:
//
//  1. It sends an empty call.
//  2. It holds back new calls, so that they are known not to be sent if it ends.
//  3. It waits until silenceLimit has passed, and ends. The held calls move to a new connection.
//
// Raft's connections need no such watch, because their responses have deadlines; see [raftConn].

const (
	silenceRound = 2 * time.Second

	// silenceLimit is how long a peer may take to answer the empty call. Calls were last sent one
	// round after it, so the ten seconds for which their requests wait are over by then.
	silenceLimit = 16 * time.Second
)

var errSilent = errors.New("the peer has stopped answering")

// A heardConn notes when bytes arrive. A whole response can take too long on a slow link.
type heardConn struct {
	net.Conn
	heard *atomic.Bool
}

func (c heardConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if n > 0 {
		c.heard.Store(true)
	}
	return n, err
}

// watchSilence takes the steps above until ctx is done. It counts rounds instead of reading the
// clock, because this node may be the one that was paused.
func (c *clientConn) watchSilence(ctx context.Context) {
	var unanswered time.Duration // how old the empty call is when this round ends; 0 without one
	for {
		select {
		case <-time.After(silenceRound):
		case <-ctx.Done():
			return
		}
		if c.heard.Swap(false) {
			unanswered = 0
			continue
		}
		switch {
		case unanswered == 0:
			c.send(ctx, methodHello, &struct{}{}) // fails only if the connection has ended
		case unanswered < silenceLimit+c.transitTime():
			c.unconfirmed.Store(true)
		default:
			c.end(errSilent)
		}
		unanswered += silenceRound
	}
}

// transitTime returns how long the empty call may wait behind the large calls in flight, which a
// proxy may have buffered entirely. It allows for the same slow link as [raftConn].
func (c *clientConn) transitTime() time.Duration {
	return partTimeout * time.Duration(c.largeBytes.Load()/partSize)
}
