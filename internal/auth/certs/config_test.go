package certs_test

import (
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tesd/tesd/internal/auth/certs"
	"github.com/tesd/tesd/internal/test/memnet"
)

func keyPair(t *testing.T, node certs.PEM) *tls.Certificate {
	pair := must[tls.Certificate](t)(tls.X509KeyPair(node.Cert, node.Key))
	return &pair
}

// issueChanged issues a certificate for n1 that differs from the usual one by a change.
func issueChanged(t *testing.T, authority certs.PEM, change func(*x509.Certificate)) certs.PEM {
	node := must[certs.PEM](t)(authority.NewNode("n1", nil))
	leaf, ca := keyPair(t, node).Leaf, keyPair(t, authority)
	change(leaf)
	der := must[[]byte](t)(x509.CreateCertificate(rand.Reader, leaf, ca.Leaf, leaf.PublicKey, ca.PrivateKey))
	node.Cert = pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})
	return node
}

func onlyFor(use x509.ExtKeyUsage) func(*x509.Certificate) {
	return func(c *x509.Certificate) { c.ExtKeyUsage = []x509.ExtKeyUsage{use} }
}

// handshake connects a client to a server, and returns the error of each side.
func handshake(t *testing.T, client, server *tls.Config) (clientErr, serverErr error) {
	network := memnet.New()
	defer network.Close()
	listener, err := network.Listen("server:1")
	if err != nil {
		t.Fatal(err)
	}
	dialed := make(chan error, 1)
	go func() {
		conn, err := network.Dial(t.Context(), "client", "server:1")
		if err == nil {
			err = tls.Client(conn, client).Handshake()
		}
		dialed <- err
	}()
	conn, err := listener.Accept()
	if err != nil {
		t.Fatal(err)
	}
	serverErr = tls.Server(conn, server).Handshake()
	return <-dialed, serverErr
}

// wantRefusal checks that err contains want, or that it is nil if want is empty.
func wantRefusal(t *testing.T, action string, err error, want string) {
	t.Helper()
	if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
		t.Errorf("%s: got the error %v, want %q", action, err, want)
	}
}

// TestCertificatesOfPeers checks that a node verifies a peer both when it accepts a connection and
// when it dials n1. The peer itself verifies nothing, so only the node can end the handshake.
func TestCertificatesOfPeers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		made := must[certs.PEM](t)
		authority, other := made(certs.NewAuthority()), made(certs.NewAuthority())
		roots := must[*x509.CertPool](t)(certs.Authorities(authority.Cert))
		own := keyPair(t, made(authority.NewNode("n3", nil)))
		n1, foreign := made(authority.NewNode("n1", nil)), made(other.NewNode("n1", nil))
		withItsAuthority := certs.PEM{Cert: append(foreign.Cert, other.Cert...), Key: foreign.Key}
		expired := issueChanged(t, authority, func(c *x509.Certificate) { c.NotAfter = time.Now().Add(-time.Minute) })
		for _, c := range []struct {
			name               string
			peer               certs.PEM
			maxVersion         uint16
			accepting, dialing string // in the node's error; there is none if it is empty
		}{
			{name: "the right certificate", peer: n1},
			{name: "another node's certificate", peer: made(authority.NewNode("n2", nil)), dialing: "names node n2, not n1"},
			{name: "no name", peer: made(authority.NewNode("", nil)), accepting: "names no node", dialing: "names no node"},
			{name: "another authority", peer: foreign, accepting: "unknown authority", dialing: "unknown authority"},
			{name: "its own authority attached", peer: withItsAuthority, accepting: "unknown authority", dialing: "unknown authority"},
			{name: "an expired certificate", peer: expired, accepting: "expired", dialing: "expired"},
			{name: "a server's certificate", peer: issueChanged(t, authority, onlyFor(x509.ExtKeyUsageServerAuth)), accepting: "key usage"},
			{name: "a client's certificate", peer: issueChanged(t, authority, onlyFor(x509.ExtKeyUsageClientAuth)), dialing: "key usage"},
			{name: "TLS 1.2", peer: n1, maxVersion: tls.VersionTLS12, accepting: "version", dialing: "version"},
		} {
			peer := &tls.Config{Certificates: []tls.Certificate{*keyPair(t, c.peer)}, MaxVersion: c.maxVersion, InsecureSkipVerify: true}
			_, err := handshake(t, peer, certs.Server(own, roots))
			wantRefusal(t, "accepting a peer with "+c.name, err, c.accepting)
			err, _ = handshake(t, certs.Client(own, roots, "n1"), peer)
			wantRefusal(t, "dialing a peer with "+c.name, err, c.dialing)
		}

		_, err := handshake(t, &tls.Config{InsecureSkipVerify: true}, certs.Server(own, roots))
		wantRefusal(t, "accepting a peer without a certificate", err, "didn't provide a certificate")
	})
}

// TestOwnCertificateServesBothSides checks that a node does not load a certificate with which it
// could only accept connections, or only dial.
func TestOwnCertificateServesBothSides(t *testing.T) {
	authority := must[certs.PEM](t)(certs.NewAuthority())
	for name, use := range map[string]x509.ExtKeyUsage{"servers": x509.ExtKeyUsageServerAuth, "clients": x509.ExtKeyUsageClientAuth} {
		f := newFiles(t, authority)
		f.put(issueChanged(t, authority, onlyFor(use)))
		_, err := certs.Load(f.Files, "n1")
		wantRefusal(t, "loading a certificate for "+name, err, "key usage")
	}
}

// TestWithdrawnAuthority checks that a running node refuses the certificates of an authority once
// that is removed from its CA file.
func TestWithdrawnAuthority(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		made := must[certs.PEM](t)
		authority, old := made(certs.NewAuthority()), made(certs.NewAuthority())
		f := newFiles(t, certs.PEM{Cert: append(old.Cert, authority.Cert...)})
		f.put(made(authority.NewNode("n1", nil)))
		k := must[*certs.Keeper](t)(certs.Load(f.Files, "n1"))
		go k.Follow(t.Context(), func(error) {})
		_, roots := k.Current()
		peer := certs.Client(keyPair(t, made(old.NewNode("n2", nil))), roots, "n1")
		_, err := handshake(t, peer, certs.Server(k.Current()))
		wantRefusal(t, "accepting the peer at first", err, "")

		f.write(f.CA, authority.Cert)
		time.Sleep(2 * time.Second)

		_, err = handshake(t, peer, certs.Server(k.Current()))
		wantRefusal(t, "accepting the peer after the change", err, "unknown authority")
	})
}

// TestVersionsOfHTTP checks that the HTTP port needs at least TLS 1.2.
func TestVersionsOfHTTP(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		authority := must[certs.PEM](t)(certs.NewAuthority())
		f := newFiles(t, authority)
		f.put(must[certs.PEM](t)(authority.NewNode("n1", nil)))
		server := certs.HTTP(must[*certs.Keeper](t)(certs.Load(f.Files, "n1")))
		for version, want := range map[uint16]string{tls.VersionTLS11: "version", tls.VersionTLS12: ""} {
			_, err := handshake(t, &tls.Config{MinVersion: version, MaxVersion: version, InsecureSkipVerify: true}, server)
			wantRefusal(t, "accepting "+tls.VersionName(version), err, want)
		}
	})
}
