package peer

import (
	"io"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tesd/tesd/internal/test/memnet"
)

// openPort serves a port at NODE:9000 until the test ends.
func openPort(t *testing.T, network *memnet.Network, config Config) *Port {
	t.Helper()
	config.Listen = nodeOf(config.ID) + ":9000"
	config.Network = host{network, nodeOf(config.ID)}
	p, err := Listen(config)
	if err != nil {
		t.Fatal(err)
	}
	ended := make(chan error, 1)
	go func() { ended <- p.Serve() }()
	t.Cleanup(func() {
		p.Close()
		if err := <-ended; err != nil {
			t.Errorf("serving %s: %v", config.Listen, err)
		}
	})
	return p
}

// TestFirstByte checks that the raft port serves calls in the current encoding and raft's
// connections to this very server, and that it closes any other connection.
//
// D announces the current encoding of calls, and C the old one. R announces raft, followed by the
// length and the id of a server.
func TestFirstByte(t *testing.T) {
	for name, tc := range map[string]struct {
		hello              string
		requireTLS, served bool
	}{
		"calls":                       {hello: "D", served: true},
		"calls of an old node":        {hello: "C"},
		"calls without required TLS":  {hello: "D", requireTLS: true},
		"raft":                        {hello: "R\x04n1@a", served: true},
		"raft of another node":        {hello: "R\x04n2@a"},
		"raft of another incarnation": {hello: "R\x04n1@b"},
		"raft without required TLS":   {hello: "R\x04n1@a", requireTLS: true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				network := memnet.New()
				t.Cleanup(network.Close)
				handle := func(_ string, m Method, request []byte) (any, error) { return echo(m, request) }
				p := openPort(t, network, Config{ID: "n1@a", RequireTLS: tc.requireTLS, Handle: handle})
				go func() { // stands in for raft
					if conn, err := p.Accept(); err == nil {
						io.WriteString(conn, "accepted")
					}
				}()
				conn, err := network.Dial(t.Context(), "caller", "n1:9000")
				if err != nil {
					t.Fatal(err)
				}

				conn.SetDeadline(time.Now().Add(time.Second))
				io.WriteString(conn, tc.hello+"\x00\x00\x00\x04\x01\x01\x01x") // followed by a call that echoes "x"
				_, err = readByte(conn)

				if tc.served && err != nil {
					t.Errorf("reading gave the error %v, want a reply", err)
				} else if !tc.served && !isClosed(err) {
					t.Errorf("reading gave the error %v, want a closed connection", err)
				}
			})
		})
	}
}

// TestSilentCallers checks that the port waits five seconds for a handshake, and for at most 256 at
// once. One more displaces the oldest.
func TestSilentCallers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := memnet.New()
		t.Cleanup(network.Close)
		openPort(t, network, Config{ID: "n1@a"})
		closed := make(chan int, 257)
		for i := range 257 {
			conn, err := network.Dial(t.Context(), "caller", "n1:9000")
			if err != nil {
				t.Fatal(err)
			}
			go func() {
				readByte(conn)
				closed <- i
			}()
			synctest.Wait()
		}

		time.Sleep(time.Second)
		if count := len(closed); count != 1 || <-closed != 0 {
			t.Fatalf("%d connections are closed after a second, want only the oldest", count)
		}
		time.Sleep(5 * time.Second)
		if len(closed) != 256 {
			t.Errorf("%d more connections are closed after six seconds, want 256", len(closed))
		}
	})
}
