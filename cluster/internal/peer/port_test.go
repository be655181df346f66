package peer

import (
	"io"
	"net"
	"testing"
	"time"
)

// TestFirstByte checks that the raft port serves calls in the current encoding, and closes a connection that announces
// the old one or is meant for another node.
//
// D announces the current encoding of calls, and C the old one. R announces raft, followed by the length and the id of a node.
func TestFirstByte(t *testing.T) {
	p, err := Listen(Config{ID: "n1", Listen: "127.0.0.1:0", Network: TCP{}, Handle: func(_ string, m Method, request []byte) (any, error) {
		return echo(m, request)
	}})
	if err != nil {
		t.Fatal(err)
	}
	ended := make(chan error, 1)
	go func() { ended <- p.Serve() }()
	for name, tc := range map[string]struct {
		hello  string
		served bool
	}{
		"calls":                {hello: "D", served: true},
		"calls of an old node": {hello: "C", served: false},
		"raft of another node": {hello: "R\x02n2", served: false},
	} {
		conn, err := net.Dial("tcp", p.listener.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		conn.SetDeadline(time.Now().Add(10 * time.Second))
		conn.Write([]byte(tc.hello + "\x00\x00\x00\x04\x01\x01\x01x")) // followed by a call that echoes "x"
		_, err = io.ReadFull(conn, make([]byte, 8))
		if served := err == nil; served != tc.served {
			t.Errorf("%s: served: %v (%v)", name, served, err)
		}
	}
	p.Close()
	if err := <-ended; err != nil {
		t.Error(err)
	}
}
