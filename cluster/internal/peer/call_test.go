package peer

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"os"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// blob is a compact message of bytes.
type blob []byte

func (b *blob) Encode(dst []byte) []byte { return AppendString(dst, *b) }
func (b *blob) Decode(d *Decoder)        { *b = d.Bytes() }

const (
	methodEcho Method = iota + 1
	methodFail
)

func echo(m Method, request []byte) (any, error) {
	if m != methodEcho {
		return nil, errors.New("refused")
	}
	return Handle(request, func(b blob) blob { return b })
}

// server accepts the connections of a caller under test, over pipes.
type server struct {
	conns []net.Conn // in the order in which they were made

	mu     sync.Mutex
	handle Handler // nil if the test reads and writes the connection itself
}

// serve serves the connections that are made from now on.
func (s *server) serve(handle Handler) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.handle = handle
}

func (s *server) dial(context.Context, Node) (net.Conn, error) {
	theirs, ours := net.Pipe()
	s.conns = append(s.conns, theirs)
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.handle != nil {
		go serveCalls(theirs, s.handle)
	}
	return ours, nil
}

// noHandler leaves the server's end of each connection to the test, until it calls serve.
func noHandler() Handler { return nil }

// withCaller runs a test in virtual time.
func withCaller(t *testing.T, handle Handler, test func(t *testing.T, c *caller, s *server)) {
	synctest.Test(t, func(t *testing.T) {
		s := &server{handle: handle}
		c := newCaller(s.dial)
		defer func() {
			c.close()
			for _, conn := range s.conns {
				conn.Close()
			}
		}()
		test(t, c, s)
	})
}

// call makes a call through a port that has nothing but the caller.
func call(ctx context.Context, c *caller, m Method, request blob) (blob, error) {
	return Call[blob](ctx, &Port{calls: c}, Node{"n2", "peer"}, m, request)
}

func mustCall(t *testing.T, c *caller) {
	t.Helper()
	if got, err := call(t.Context(), c, methodEcho, blob("x")); err != nil || string(got) != "x" {
		t.Fatalf("got %q, %v", got, err)
	}
}

// startCall makes a call in the background and returns its error to come.
func startCall(ctx context.Context, c *caller) <-chan error {
	failed := make(chan error, 1)
	go func() {
		_, err := call(ctx, c, methodEcho, blob("x"))
		failed <- err
	}()
	synctest.Wait()
	return failed
}

func wantFailedAfterSending(t *testing.T, got, want error) {
	t.Helper()
	if !errors.Is(got, want) || errors.Is(got, ErrNotSent) {
		t.Errorf("a call that was sent failed with %v, want %v", got, want)
	}
}

func wantConns(t *testing.T, s *server, want int) {
	t.Helper()
	if len(s.conns) != want {
		t.Errorf("%d connections were made, want %d", len(s.conns), want)
	}
}

// TestCallsShareAConnection checks that calls of any size reuse one connection for each method. An error of the called node
// reaches the caller, and leaves the connection open.
func TestCallsShareAConnection(t *testing.T) {
	withCaller(t, echo, func(t *testing.T, c *caller, s *server) {
		for _, size := range []int{0, 1, 4 << 10, firstRead - 20, firstRead, 5<<20 + 1} {
			want := bytes.Repeat([]byte{byte(size), 1}, size)[:size]
			if got, err := call(t.Context(), c, methodEcho, want); err != nil || !bytes.Equal(got, want) {
				t.Fatalf("%d bytes came back differently: %v", size, err)
			}
		}
		for range 2 { // the second call would need a new connection if the error had closed the first
			if _, err := call(t.Context(), c, methodFail, nil); err == nil || err.Error() != "refused" || errors.Is(err, ErrNotSent) {
				t.Errorf("the error of the called node came as %v", err)
			}
		}
		mustCall(t, c)
		wantConns(t, s, 2) // one for each method
	})
}

// TestResponsesInAnyOrder checks that a slow call does not hold up a later one. The server answers the first only once
// the caller has the response to the second.
func TestResponsesInAnyOrder(t *testing.T) {
	withCaller(t, noHandler(), func(t *testing.T, c *caller, s *server) {
		secondReturned := make(chan struct{})
		s.serve(func(m Method, request []byte) (any, error) {
			if !bytes.Contains(request, []byte("second")) {
				<-secondReturned
			}
			return echo(m, request)
		})
		first := startCall(t.Context(), c)
		if got, err := call(t.Context(), c, methodEcho, blob("second")); err != nil || string(got) != "second" {
			t.Errorf("the second call returned %q, %v; want its own request", got, err)
		}
		close(secondReturned)
		if err := <-first; err != nil {
			t.Errorf("the first call failed: %v", err)
		}
	})
}

// TestResponseAfterTheCallerGaveUp checks that a call which times out is forgotten, and that its late response does not
// spoil the connection.
func TestResponseAfterTheCallerGaveUp(t *testing.T) {
	slow := func(m Method, request []byte) (any, error) {
		<-time.After(time.Second)
		return echo(m, request)
	}
	withCaller(t, slow, func(t *testing.T, c *caller, s *server) {
		ctx, cancel := context.WithTimeout(t.Context(), 900*time.Millisecond)
		defer cancel()
		_, err := call(ctx, c, methodEcho, nil)
		wantFailedAfterSending(t, err, context.DeadlineExceeded)
		if pending := c.conns[callee{Node{"n2", "peer"}, methodEcho, false}].pending; len(pending) > 0 {
			t.Errorf("%d calls are pending", len(pending))
		}
		mustCall(t, c)
		wantConns(t, s, 1)
	})
}

// TestConnectionEnds checks that when a connection ends, a call that was sent in part fails, and one that was waiting
// moves to a new connection.
func TestConnectionEnds(t *testing.T) {
	withCaller(t, noHandler(), func(t *testing.T, c *caller, s *server) {
		first := startCall(t.Context(), c)
		io.ReadFull(s.conns[0], make([]byte, 5)) // part of the request has arrived
		second := startCall(t.Context(), c)      // waits until the first one is sent
		s.serve(echo)
		s.conns[0].Close()
		if err := <-first; err == nil || errors.Is(err, ErrNotSent) { // the reader or the writer notices first
			t.Errorf("a call that was sent in part failed with %v", err)
		}
		if err := <-second; err != nil {
			t.Errorf("the waiting call was not sent on another connection: %v", err)
		}

		// An idle connection that has ended is replaced.
		s.conns[1].Close()
		synctest.Wait()
		mustCall(t, c)
		wantConns(t, s, 3)

		// After close, nothing is sent.
		c.close()
		if _, err := call(t.Context(), c, methodEcho, nil); !errors.Is(err, net.ErrClosed) || !errors.Is(err, ErrNotSent) {
			t.Errorf("a call after the end failed with %v", err)
		}
	})
}

// TestConnectionEndsDuringACall checks that a call which the peer has read fails when either side closes the
// connection, and counts as sent.
func TestConnectionEndsDuringACall(t *testing.T) {
	for name, tc := range map[string]struct {
		end  func(*caller, *server)
		want error
	}{
		"the peer closes it":   {func(_ *caller, s *server) { s.conns[0].Close() }, io.ErrUnexpectedEOF},
		"the caller closes it": {func(c *caller, _ *server) { c.close() }, net.ErrClosed},
	} {
		t.Run(name, func(t *testing.T) {
			withCaller(t, noHandler(), func(t *testing.T, c *caller, s *server) {
				failed := startCall(t.Context(), c)
				newFrameConn(s.conns[0]).read()
				tc.end(c, s)
				wantFailedAfterSending(t, <-failed, tc.want)
			})
		})
	}
}

// TestPeerThatReadsNothing checks that a peer which reads nothing blocks calls for at most partTimeout. The call being
// sent then fails, and one behind it moves to a new connection.
func TestPeerThatReadsNothing(t *testing.T) {
	withCaller(t, noHandler(), func(t *testing.T, c *caller, s *server) {
		start := time.Now()
		sending := startCall(t.Context(), c)
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if _, err := call(ctx, c, methodEcho, nil); !errors.Is(err, context.DeadlineExceeded) || !errors.Is(err, ErrNotSent) {
			t.Errorf("a call that waited until its deadline failed with %v", err)
		}
		waiting := startCall(t.Context(), c)
		s.serve(echo)
		wantFailedAfterSending(t, <-sending, os.ErrDeadlineExceeded)
		if err := <-waiting; err != nil {
			t.Errorf("the waiting call was not sent on another connection: %v", err)
		}
		if took := time.Since(start); took > partTimeout {
			t.Errorf("it took %v", took)
		}
		wantConns(t, s, 2)
	})
}

// TestSlowPeer checks that a large call may take much longer than partTimeout, as long as the peer reads each part in
// time.
func TestSlowPeer(t *testing.T) {
	withCaller(t, noHandler(), func(t *testing.T, c *caller, s *server) {
		start := time.Now()
		done := make(chan error, 1)
		go func() {
			_, err := call(t.Context(), c, methodEcho, make(blob, 8*partSize))
			done <- err
		}()
		synctest.Wait()
		go func() {
			part := make([]byte, partSize)
			io.ReadFull(s.conns[0], part[:frameHead])
			for left := int(binary.BigEndian.Uint32(part)); left > 0; left -= min(left, partSize) {
				<-time.After(partTimeout * 9 / 10)
				io.ReadFull(s.conns[0], part[:min(left, partSize)])
			}
			s.conns[0].Write([]byte{0, 0, 0, 3, 1, statusOK, 0}) // an empty response to call 1
		}()
		if err := <-done; err != nil {
			t.Error(err)
		}
		if took := time.Since(start); took < 3*partTimeout {
			t.Errorf("it took only %v", took)
		}
	})
}
