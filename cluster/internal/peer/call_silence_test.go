package peer

import (
	"context"
	"errors"
	"net"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tesd/tesd/internal/test/memnet"
)

// A watchedLink is a caller on the host n1 and a server on n2.
type watchedLink struct {
	*memnet.Network
	port  *Port
	dials atomic.Int32

	work  atomic.Int64 // how long the server takes for an echo
	drips atomic.Bool  // the server sends one byte in a second
}

func withWatchedLink(t *testing.T, test func(*testing.T, *watchedLink)) {
	synctest.Test(t, func(t *testing.T) {
		l := &watchedLink{Network: memnet.New()}
		defer l.Close()
		listener, err := l.Listen("n2:9000")
		if err != nil {
			t.Fatal(err)
		}
		go func() {
			for conn, err := listener.Accept(); err == nil; conn, err = listener.Accept() {
				go serveCalls(drippingConn{Conn: conn, drips: &l.drips}, l.handle)
			}
		}()
		l.port = &Port{calls: newCaller(func(ctx context.Context, to Node) (net.Conn, error) {
			l.dials.Add(1)
			return l.Dial(ctx, "n1", to.Address)
		})}
		defer l.port.calls.close()
		test(t, l)
	})
}

// handle refuses the empty call, as releases up to 0.10.0 do. That is an answer too.
func (l *watchedLink) handle(m Method, request []byte) (any, error) {
	if m == methodEcho {
		<-time.After(time.Duration(l.work.Load()))
	}
	return echo(m, request)
}

// echo makes a call with the given number of bytes.
func (l *watchedLink) echo(size int) error {
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Minute)
	defer cancel()
	_, err := Call[blob](ctx, l.port, Node{ID: "n2", Address: "n2:9000"}, methodEcho, sizedBlob{make(blob, size)})
	return err
}

type sizedBlob struct{ blob }

func (b *sizedBlob) Size() int { return len(b.blob) }

type drippingConn struct {
	net.Conn
	drips *atomic.Bool
}

func (c drippingConn) Write(b []byte) (int, error) {
	if !c.drips.Load() {
		return c.Conn.Write(b)
	}
	c.SetWriteDeadline(time.Time{})
	for drop := range slices.Chunk(b, 1) {
		<-time.After(time.Second)
		c.Conn.Write(drop)
	}
	return len(b), nil
}

// TestSilentConnectionEnds checks that a call on a dead connection fails without being repeated, and
// that a later call waits for a new connection instead of getting lost too.
func TestSilentConnectionEnds(t *testing.T) {
	withWatchedLink(t, func(t *testing.T, l *watchedLink) {
		if err := l.echo(1); err != nil {
			t.Fatal(err)
		}
		l.Forget("n1", "n2")
		died := time.Now()

		early := make(chan error)
		go func() { early <- l.echo(1) }()
		<-time.After(7 * time.Second)
		late := l.echo(1)

		if took := time.Since(died); late != nil || took > 20*time.Second {
			t.Errorf("the later call returned %v after %v, want a success within 20s", late, took)
		}
		if err := <-early; !errors.Is(err, errSilent) || errors.Is(err, ErrNotSent) {
			t.Errorf("the call in flight returned %q, want only %q", err, errSilent)
		}
	})
}

// TestSlowConnectionStays checks that a connection that is merely slow loses no result.
func TestSlowConnectionStays(t *testing.T) {
	holdRequests := func(d time.Duration) func(*watchedLink) {
		return func(l *watchedLink) {
			l.Cut("n1", "n2")
			time.AfterFunc(d, l.HealAll)
		}
	}
	for name, test := range map[string]struct {
		size int
		slow func(*watchedLink)
	}{
		"the call takes minutes":       {size: 1, slow: func(l *watchedLink) { l.work.Store(int64(5 * time.Minute)) }},
		"the response takes a minute":  {size: 60, slow: func(l *watchedLink) { l.drips.Store(true) }},
		"the peer is paused":           {size: 1, slow: holdRequests(16 * time.Second)},
		"a proxy buffers a large call": {size: 3 << 20, slow: holdRequests(time.Minute)},
	} {
		t.Run(name, func(t *testing.T) {
			withWatchedLink(t, func(t *testing.T, l *watchedLink) {
				if err := l.echo(test.size); err != nil {
					t.Fatal(err)
				}
				<-time.After(2*silenceRound - time.Millisecond) // the worst moment: an empty call is due
				test.slow(l)
				began := time.Now()

				err := l.echo(test.size)

				if err != nil || l.dials.Load() != 1 {
					t.Errorf("the call returned %v after %d dials, want a success after one", err, l.dials.Load())
				}
				if took := time.Since(began); took < 16*time.Second {
					t.Errorf("the call took only %v, so the connection was not slow", took)
				}
				l.drips.Store(false)
				<-time.After(time.Minute) // for the server to finish its last response
			})
		})
	}
}
