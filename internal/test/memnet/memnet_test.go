package memnet_test

import (
	"context"
	"errors"
	"io"
	"net"
	"os"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/net/nettest"

	"github.com/tesd/tesd/internal/test/memnet"
)

// TestConn checks what Go expects of any connection: data, deadlines, closing and concurrent use.
func TestConn(t *testing.T) {
	nettest.TestConn(t, func() (a, b net.Conn, stop func(), err error) {
		n := memnet.New()
		a, b = pair(t, n)
		return a, b, n.Close, nil
	})
}

// bubble runs a test with a fresh network in virtual time. It fails if anyone still waits once the network is closed.
func bubble(t *testing.T, test func(t *testing.T, n *memnet.Network)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		n := memnet.New()
		t.Cleanup(n.Close)
		test(t, n)
	})
}

// pair returns the ends of a connection from host a to host b.
func pair(t *testing.T, n *memnet.Network) (a, b net.Conn) {
	t.Helper()
	l, err := n.Listen("b:1")
	if err != nil {
		t.Fatal(err)
	}
	a, err = n.Dial(context.Background(), "a", "b:1")
	if err != nil {
		t.Fatal(err)
	}
	b, err = l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	return a, b
}

func send(t *testing.T, c net.Conn, s string) {
	t.Helper()
	if _, err := c.Write([]byte(s)); err != nil {
		t.Fatalf("writing %q: %v", s, err)
	}
}

func receive(t *testing.T, c net.Conn, want string) {
	t.Helper()
	got := make([]byte, len(want))
	if _, err := io.ReadFull(c, got); err != nil || string(got) != want {
		t.Fatalf("read %q, %v; want %q", got, err, want)
	}
}

func readFails(t *testing.T, c net.Conn, want error) {
	t.Helper()
	if _, err := c.Read(make([]byte, 1)); !errors.Is(err, want) {
		t.Fatalf("reading: %v; want %v", err, want)
	}
}

// took fails the test unless exactly d of virtual time has passed since start.
func took(t *testing.T, start time.Time, d time.Duration) {
	t.Helper()
	if got := time.Since(start); got != d {
		t.Fatalf("it took %v, want %v", got, d)
	}
}

func fixed(d time.Duration) func() time.Duration { return func() time.Duration { return d } }

// TestCutHoldsMessagesUntilHeal checks that a cut delays data and the closing of a connection, and that both arrive in
// order after it heals.
func TestCutHoldsMessagesUntilHeal(t *testing.T) {
	bubble(t, func(t *testing.T, n *memnet.Network) {
		a, b := pair(t, n)
		send(t, a, "before ")
		n.Cut("a", "b")
		send(t, a, "one ")
		send(t, a, "two")
		a.Close()
		if got := n.Held("a", "b"); got != len("one two") {
			t.Errorf("%d bytes are held", got)
		}
		receive(t, b, "before ")
		b.SetReadDeadline(time.Now().Add(time.Hour))
		readFails(t, b, os.ErrDeadlineExceeded)
		b.SetReadDeadline(time.Time{})
		send(t, b, "b does not know yet that a has closed")
		time.AfterFunc(time.Hour, func() { n.Heal("a", "b") })
		receive(t, b, "one two")
		readFails(t, b, io.EOF)
	})
}

// TestCutIsOneWay checks that a cut from b to a holds the response, but not the request.
func TestCutIsOneWay(t *testing.T) {
	bubble(t, func(t *testing.T, n *memnet.Network) {
		a, b := pair(t, n)
		n.Cut("b", "a")
		send(t, a, "request")
		receive(t, b, "request")
		send(t, b, "response")
		n.Isolate("a")
		n.Rejoin("a") // which does not heal the cut
		if there, back := n.Held("a", "b"), n.Held("b", "a"); there != 0 || back != len("response") {
			t.Errorf("%d and %d bytes are held", there, back)
		}
		n.HealAll()
		receive(t, a, "response")
	})
}

// TestDialWaitsForHeal checks that a dial blocks while either direction is cut, and succeeds when the network heals.
func TestDialWaitsForHeal(t *testing.T) {
	for name, fault := range map[string]func(*memnet.Network){
		"cut":                 func(n *memnet.Network) { n.Cut("a", "b") },
		"cut on the way back": func(n *memnet.Network) { n.Cut("b", "a") },
		"isolated":            func(n *memnet.Network) { n.Isolate("a") },
	} {
		t.Run(name, func(t *testing.T) {
			bubble(t, func(t *testing.T, n *memnet.Network) {
				if _, err := n.Listen("b:1"); err != nil {
					t.Fatal(err)
				}
				fault(n)
				start := time.Now()
				ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
				defer cancel()
				if _, err := n.Dial(ctx, "a", "b:1"); !errors.Is(err, context.DeadlineExceeded) {
					t.Errorf("dialling: %v", err)
				}
				time.AfterFunc(time.Second, n.HealAll)
				if _, err := n.Dial(t.Context(), "a", "b:1"); err != nil {
					t.Errorf("dialling until the network heals: %v", err)
				}
				took(t, start, 6*time.Second) // five for the first dial, and one for the second
			})
		})
	}
}

// TestDelay checks that a dial takes one round trip, and a message the delay of its direction.
func TestDelay(t *testing.T) {
	bubble(t, func(t *testing.T, n *memnet.Network) {
		n.Delay("a", "b", fixed(30*time.Millisecond))
		n.Delay("b", "a", fixed(5*time.Millisecond))
		start := time.Now()
		a, b := pair(t, n)
		took(t, start, 35*time.Millisecond)
		send(t, a, "slow")
		n.Delay("a", "b", nil)
		send(t, a, "fast")
		receive(t, b, "slowfast")           // a message never overtakes another of its connection
		took(t, start, 65*time.Millisecond) // 35 for the dial, and 30 for the slow message
	})
}

// TestReset checks that a reset breaks a connection at both ends and drops held data, but allows new connections.
func TestReset(t *testing.T) {
	bubble(t, func(t *testing.T, n *memnet.Network) {
		a, b := pair(t, n)
		n.Cut("a", "b")
		send(t, a, "lost")
		if broken := n.Reset("a", "b"); broken != 1 {
			t.Errorf("%d connections broke, want 1", broken)
		}
		readFails(t, b, syscall.ECONNRESET)
		readFails(t, a, syscall.ECONNRESET)
		n.Heal("a", "b")
		if _, err := n.Dial(t.Context(), "a", "b:1"); err != nil {
			t.Errorf("dialling afterwards: %v", err)
		}
	})
}

// TestCrash checks that a crash delivers what was sent and then resets the connection. The host is off the network
// until it listens again.
func TestCrash(t *testing.T) {
	bubble(t, func(t *testing.T, n *memnet.Network) {
		a, b := pair(t, n)
		send(t, b, "last words")
		n.Crash("b")
		receive(t, a, "last words")
		readFails(t, a, syscall.ECONNRESET)
		readFails(t, b, net.ErrClosed)
		if _, err := n.Dial(t.Context(), "a", "b:1"); !errors.Is(err, syscall.ECONNREFUSED) {
			t.Errorf("dialling the crashed host: %v", err)
		}
		if _, err := n.Dial(t.Context(), "b", "b:1"); !errors.Is(err, syscall.ENETDOWN) {
			t.Errorf("dialling from the crashed host: %v", err)
		}
		if _, err := n.Listen("b:1"); err != nil {
			t.Fatal(err)
		}
		if _, err := n.Dial(t.Context(), "b", "b:1"); err != nil {
			t.Errorf("dialling after the restart: %v", err)
		}
	})
}

// TestCrashIsUnseenOverCut checks that a peer learns of the crash of an isolated host only when that host rejoins the
// network.
func TestCrashIsUnseenOverCut(t *testing.T) {
	bubble(t, func(t *testing.T, n *memnet.Network) {
		a, _ := pair(t, n)
		start := time.Now()
		n.Isolate("b")
		n.Crash("b")
		time.AfterFunc(time.Hour, func() { n.Rejoin("b") })
		readFails(t, a, syscall.ECONNRESET)
		took(t, start, time.Hour)
	})
}
