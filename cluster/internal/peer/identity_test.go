package peer

import (
	"context"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
)

// TestStrayConnection checks that an RPC connection is closed after three seconds if it has reached
// another server than the caller meant, even one with the same node id. Any other stays open.
func TestStrayConnection(t *testing.T) {
	// current serves a connection as the port of a server does.
	current := func(id raft.ServerID) func(net.Conn) {
		return (&Port{config: Config{ID: id}}).serveConn
	}
	// old answers the hello with an error, as releases up to 0.10.0 do.
	old := func(conn net.Conn) {
		if _, err := readByte(conn); err == nil {
			serveCalls(conn, echo)
		}
	}
	for _, tc := range []struct {
		name       string
		meant      string
		serve      func(net.Conn)
		wantClosed bool
	}{
		{name: "the same server", meant: "n2@aaaa", serve: current("n2@aaaa")},
		{name: "another incarnation", meant: "n2@aaaa", serve: current("n2@bbbb"), wantClosed: true},
		{name: "another node", meant: "n2@aaaa", serve: current("n3@aaaa"), wantClosed: true},
		{name: "any incarnation will do", meant: "n2", serve: current("n2@bbbb")},
		{name: "a longer node id", meant: "n2", serve: current("n22@bbbb"), wantClosed: true},
		{name: "an old release", meant: "n2@aaaa", serve: old},
	} {
		t.Run(tc.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				ours, theirs := net.Pipe()
				defer ours.Close()
				closed := make(chan struct{})
				go func() {
					defer close(closed)
					tc.serve(theirs)
				}()
				p := &Port{reach: func(context.Context, string) (net.Conn, error) { return ours, nil }}

				began := time.Now()
				if _, err := p.dialCalls(t.Context(), Node{ID: tc.meant, Address: "peer"}); err != nil {
					t.Fatal(err)
				}

				select {
				case <-closed:
					took := time.Since(began)
					if !tc.wantClosed {
						t.Errorf("the connection was closed after %v, want it to stay open", took)
					} else if took != 3*time.Second {
						t.Errorf("the connection was closed after %v, want 3s", took)
					}
				case <-time.After(time.Hour):
					if tc.wantClosed {
						t.Error("the connection is open after an hour, want it closed after 3s")
					}
				}
			})
		})
	}
}
