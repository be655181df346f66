package peer

import (
	"net"
	"syscall"
	"testing"
	"time"
)

// TestUnacknowledgedIsLimited checks that TCP_USER_TIMEOUT is set at both ends of a connection, so that the kernel
// gives up on a silent peer.
func TestUnacknowledgedIsLimited(t *testing.T) {
	l, err := TCP{}.Listen("127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	near, err := TCP{}.Dial(t.Context(), l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer near.Close()
	far, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer far.Close()
	for name, conn := range map[string]net.Conn{"the dialled end": near, "the accepted end": far} {
		raw, err := conn.(*net.TCPConn).SyscallConn()
		if err != nil {
			t.Fatal(err)
		}
		limit, asked := 0, error(nil)
		if err := raw.Control(func(fd uintptr) {
			limit, asked = syscall.GetsockoptInt(int(fd), syscall.IPPROTO_TCP, tcpUserTimeout)
		}); err != nil || asked != nil {
			t.Fatal(err, asked)
		}
		if got := time.Duration(limit) * time.Millisecond; got != unacknowledgedTimeout {
			t.Errorf("%s has a limit of %v, want %v", name, got, unacknowledgedTimeout)
		}
	}
}
