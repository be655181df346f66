package peer

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"runtime"
	"testing"
	"testing/synctest"
	"time"
)

// malformed is what no node sends, neither as a request nor as a response.
func malformed() map[string][]byte {
	withSize := func(size uint32, rest ...byte) []byte {
		return append(binary.BigEndian.AppendUint32(nil, size), rest...)
	}
	return map[string][]byte{
		"text":                  []byte("HTTP/1.1 400 Bad Request\r\n\r\n"),
		"too large":             withSize(maxFrame+1, 1),
		"empty":                 withSize(0),
		"without kind":          withSize(1, 1),
		"an endless number":     withSize(11, 255, 255, 255, 255, 255, 255, 255, 255, 255, 255, 255),
		"a malformed message":   withSize(3, 1, byte(methodEcho), 255),
		"more than the message": withSize(4, 1, byte(methodEcho), 0, 0),
	}
}

// TestMalformedRequestEndsTheConnection checks that the server closes the connection, without responding, on each kind
// of malformed frame.
func TestMalformedRequestEndsTheConnection(t *testing.T) {
	for name, b := range malformed() {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				theirs, ours := net.Pipe()
				go serveCalls(theirs, echo)
				go ours.Write(b)
				if n, err := ours.Read(make([]byte, 1)); err != io.EOF {
					t.Errorf("there is a response: %d bytes, %v", n, err)
				}
			})
		})
	}
}

// TestMalformedResponseEndsTheConnection checks that a malformed response fails its call, which counts as sent, and
// that the next call works.
//
// A response has four bytes of length, the number of its call, a status and a result. The cases are the malformed frames that are
// also tried as requests, such as an empty or oversized one, and two that only a response can be.
func TestMalformedResponseEndsTheConnection(t *testing.T) {
	responses := malformed()

	// These two are valid as responses: their method reads as statusError, and the text of an error may be anything.
	delete(responses, "a malformed message")
	delete(responses, "more than the message")

	responses["a bad status"] = []byte{0, 0, 0, 2, 1, statusError + 1}
	responses["a malformed result"] = []byte{0, 0, 0, 3, 1, statusOK, 255} // 255 starts a varint that is cut off
	for name, b := range responses {
		t.Run(name, func(t *testing.T) {
			withCaller(t, noHandler(), func(t *testing.T, c *caller, s *server) {
				failed := startCall(t.Context(), c)
				newFrameConn(s.conns[0]).read()
				s.conns[0].Write(b)
				wantFailedAfterSending(t, <-failed, ErrMalformed)
				s.serve(echo)
				mustCall(t, c)
			})
		})
	}
}

// script is a connection that reads what it is made of and records what is written.
type script struct {
	net.Conn
	in  *bytes.Reader
	out bytes.Buffer
}

func scripted(b []byte) *script                    { return &script{in: bytes.NewReader(b)} }
func (s *script) Read(b []byte) (int, error)       { return s.in.Read(b) }
func (s *script) Write(b []byte) (int, error)      { return s.out.Write(b) }
func (s *script) SetWriteDeadline(time.Time) error { return nil }
func (s *script) Close() error                     { return nil }

// TestForgedSize reads a frame that ends long before it should. It must not take memory for the rest.
func TestForgedSize(t *testing.T) {
	b := append(binary.BigEndian.AppendUint32(nil, maxFrame), 1, 2, 3)
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	_, err := newFrameConn(scripted(b)).read()
	runtime.ReadMemStats(&after)
	if err != io.ErrUnexpectedEOF {
		t.Error(err)
	}
	if took := after.TotalAlloc - before.TotalAlloc; took > 2*firstRead {
		t.Errorf("it took %d bytes of memory", took)
	}
}

// TestTooLargeToSend checks that a request above the frame limit is not sent, and that such a response is replaced by
// an error.
func TestTooLargeToSend(t *testing.T) {
	conn := scripted(nil)
	f := newFrameConn(conn)
	f.max = 200
	large := blob(make([]byte, 200))
	if _, err := f.encode(1, byte(methodEcho), &large); err != errFrameSize {
		t.Errorf("a request that is too large: %v", err)
	}
	if err := f.respond(1, &large, nil); err != nil {
		t.Fatal(err)
	}
	got, err := newFrameConn(scripted(conn.out.Bytes())).read()
	if err := (outcome{got, err}).decode(&large); err == nil || err.Error() != errFrameSize.Error() {
		t.Errorf("a response that is too large came as %v", err)
	}
}

// FuzzConnections checks that no input makes either end of a connection panic or hang.
func FuzzConnections(f *testing.F) {
	for _, b := range malformed() {
		f.Add(b)
	}
	f.Add([]byte{0, 0, 0, 4, 1, byte(methodEcho), 1, 'x'}) // a valid call that echoes "x"
	f.Add([]byte{0, 0, 0, 4, 1, statusOK, 1, 'x'})         // its response
	f.Fuzz(func(t *testing.T, b []byte) {
		serveCalls(scripted(b), echo)
		c := &clientConn{caller: newCaller(nil), frames: newFrameConn(scripted(b)), pending: make(map[uint64]chan outcome)}
		go c.receive() // ends with the script
		if _, done, err := c.send(t.Context(), methodEcho, &blob{1}); err == nil {
			(<-done).decode(new(blob))
		} else if !errors.Is(err, errConnEnded) {
			t.Error(err)
		}
	})
}

// FuzzHandshake gives anything to a port as the start of a connection. Raft must get only connections that name this node.
//
// The first byte is D for calls, T for TLS, or R for raft, which is followed by the length and the id of the node that is meant. A
// TLS handshake starts with \x16\x03. No input can complete one, so none may pass if TLS is required.
func FuzzHandshake(f *testing.F) {
	for _, hello := range []string{"D", "R\x02n1", "R\x02n2", "R\xffn1", "R", "T\x16\x03\x01", "\x16\x03", "GET / HTTP/1.1\r\n", ""} {
		f.Add([]byte(hello), false)
		f.Add([]byte(hello), true)
	}
	f.Fuzz(func(t *testing.T, hello []byte, requireTLS bool) {
		port := &Port{config: Config{ID: "n1", RequireTLS: requireTLS}}
		_, from, protocol, err := port.identify(scripted(hello))
		switch {
		case err != nil:
		case requireTLS || from != "":
			t.Errorf("%q passed for a caller with a certificate", hello)
		case protocol == protocolRaft && !bytes.HasPrefix(hello, []byte("R\x02n1")):
			t.Errorf("%q reached raft", hello)
		}
	})
}
