package peer

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
	"github.com/tesd/tesd/internal/auth/certs"
	"github.com/tesd/tesd/internal/test/memnet"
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
				to := route{ID: tc.meant, Address: "peer"}
				to.reach = func(context.Context, string) (net.Conn, error) { return ours, nil }

				began := time.Now()
				if _, err := new(Port).greet(t.Context(), to); err != nil {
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

type credentials = func() (*tls.Certificate, *x509.CertPool)

// newCredentials returns those of a node that has its certificate from signer, and trusts trusted.
func newCredentials(t *testing.T, node string, signer, trusted certs.PEM) credentials {
	t.Helper()
	made, signErr := signer.NewNode(node, nil)
	cert, pairErr := tls.X509KeyPair(made.Cert, made.Key)
	roots, rootsErr := certs.Authorities(trusted.Cert)
	if err := errors.Join(signErr, pairErr, rootsErr); err != nil {
		t.Fatal(err)
	}
	return func() (*tls.Certificate, *x509.CertPool) { return &cert, roots }
}

// TestWhoMayCall checks that a call from n1 to n2 is served only if neither has a wrong certificate
// or lacks a required one, and that the handler learns the caller's name. Every node trusts the
// cluster's authority, so only one side can object.
func TestWhoMayCall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ours, oursErr := certs.NewAuthority()
		foreign, foreignErr := certs.NewAuthority()
		if err := errors.Join(oursErr, foreignErr); err != nil {
			t.Fatal(err)
		}
		n1, n2 := newCredentials(t, "n1", ours, ours), newCredentials(t, "n2", ours, ours)
		for _, tc := range []struct {
			name                           string
			caller, server                 credentials
			callerRequires, serverRequires bool // TLS
			wantServed                     bool
			wantFrom                       string
		}{
			{name: "both have certificates", caller: n1, server: n2, wantServed: true, wantFrom: "n1"},
			{name: "only the caller has one", caller: n1, wantServed: true},
			{name: "only the server has one", server: n2, wantServed: true},
			{name: "the server lacks a required one", caller: n1, callerRequires: true},
			{name: "the caller lacks a required one", server: n2, serverRequires: true},
			{name: "the caller's is foreign", caller: newCredentials(t, "n1", foreign, ours), server: n2, serverRequires: true},
			{name: "the server's is foreign", caller: n1, server: newCredentials(t, "n2", foreign, ours)},
			{name: "the server's names another node", caller: n1, server: newCredentials(t, "n3", ours, ours)},
		} {
			network := memnet.New()
			t.Cleanup(network.Close)
			nameCaller := func(from string, _ Method, _ []byte) (any, error) { return &from, nil }
			openPort(t, network, Config{ID: "n2@b", Credentials: tc.server, RequireTLS: tc.serverRequires, Handle: nameCaller})
			p := openPort(t, network, Config{ID: "n1@a", Credentials: tc.caller, RequireTLS: tc.callerRequires})

			from, err := Call[string](t.Context(), p, Node{ID: "n2@b", Address: "n2:9000"}, methodEcho, "")

			if served := err == nil; served != tc.wantServed || from != tc.wantFrom {
				t.Errorf("%s: served %t (%v) as %q, want %t as %q", tc.name, served, err, from, tc.wantServed, tc.wantFrom)
			}
		}
	})
}

// TestRaftDialsOnlyMembers checks that raft gets a connection only if a member has the address, and
// the certificate there names that member.
func TestRaftDialsOnlyMembers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		authority, err := certs.NewAuthority()
		if err != nil {
			t.Fatal(err)
		}
		noMember := errors.New("no member has the address")
		for _, tc := range []struct {
			name            string
			member          raft.ServerID
			memberErr, want error
		}{
			{name: "the member answers", member: "n2@b"},
			{name: "another node answers", member: "n3@c", want: ErrUntrusted},
			{name: "no member has the address", memberErr: noMember, want: noMember},
		} {
			network := memnet.New()
			t.Cleanup(network.Close)
			memberAt := func(raft.ServerAddress) (raft.ServerID, error) { return tc.member, tc.memberErr }
			openPort(t, network, Config{ID: "n2@b", Credentials: newCredentials(t, "n2", authority, authority)})
			p := openPort(t, network, Config{ID: "n1@a", Credentials: newCredentials(t, "n1", authority, authority), MemberAt: memberAt})

			if _, err := p.Dial("n2:9000", time.Second); !errors.Is(err, tc.want) {
				t.Errorf("%s: dialing gave the error %v, want %v", tc.name, err, tc.want)
			}
		}
	})
}
