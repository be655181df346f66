package dial_test

import (
	"context"
	"errors"
	"io"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tesd/tesd/internal/dial"
)

// connectByLastDigit connects to an IP address that ends in 1, and is refused by one that ends in 2.
// Any other is silent for a second.
func connectByLastDigit(ctx context.Context, address string) (net.Conn, error) {
	ip, _, _ := net.SplitHostPort(address)
	switch ip[len(ip)-1] {
	case '1':
		return connTo{ip: ip}, nil
	case '2':
		return nil, errors.New("refused")
	}
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	<-ctx.Done()
	return nil, errors.New("silent")
}

type connTo struct {
	net.Conn
	ip string
}

func answer(ips string) func(context.Context, string) ([]string, error) {
	return func(context.Context, string) ([]string, error) { return strings.Fields(ips), nil }
}

// TestDial checks which address of a name a dial reaches, and when.
func TestDial(t *testing.T) {
	const ms = time.Millisecond
	for _, test := range []struct {
		name, host, ips string
		want            string // the address that was reached, or the error
		after           time.Duration
	}{
		{name: "the first address works", host: "n1", ips: "::1 127.0.0.1", want: "::1", after: 0},
		{name: "the first one refuses", host: "n1", ips: "::2 127.0.0.1", want: "127.0.0.1", after: 0},
		{name: "two are silent", host: "n1", ips: "127.0.0.3 127.0.0.4 127.0.0.1", want: "127.0.0.1", after: 600 * ms},
		{name: "IPv6 is silent", host: "n1", ips: "::3 ::4 ::5 127.0.0.1", want: "127.0.0.1", after: 300 * ms},
		{name: "the only one is silent", host: "n1", ips: "::3", want: "silent", after: 1000 * ms},
		{name: "the first error counts", host: "n1", ips: "::3 ::2", want: "silent", after: 1000 * ms},
		{name: "no address", host: "n1", ips: "", want: "dial tcp: address n1: no suitable address found", after: 0},
		{name: "an IP address needs no lookup", host: "::1", ips: "", want: "::1", after: 0},
	} {
		t.Run(test.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				d := dial.Dialer{Lookup: answer(test.ips), Connect: connectByLastDigit}
				began := time.Now()

				conn, err := d.Dial(t.Context(), net.JoinHostPort(test.host, "80"))

				var got string
				if err != nil {
					got = err.Error()
				} else {
					got = conn.(connTo).ip
				}
				if took := time.Since(began); got != test.want || took != test.after {
					t.Errorf("got %q after %v, want %q after %v", got, took, test.want, test.after)
				}
			})
		})
	}
}

// TestLoserIsClosed checks that a connection does not leak if it opens just after another has won.
func TestLoserIsClosed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		loser, server := net.Pipe()
		connect := func(ctx context.Context, address string) (net.Conn, error) {
			if address == "[::1]:80" {
				return connTo{}, nil
			}
			<-ctx.Done()
			return loser, nil
		}
		d := dial.Dialer{Lookup: answer("::3 ::1"), Connect: connect}
		if _, err := d.Dial(t.Context(), "n1:80"); err != nil {
			t.Fatal(err)
		}
		server.SetDeadline(time.Now().Add(time.Second))
		if _, err := server.Read(make([]byte, 1)); err != io.EOF {
			t.Errorf("the server of the losing connection read %v, want EOF", err)
		}
	})
}
