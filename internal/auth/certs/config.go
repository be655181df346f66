package certs

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
)

// Nodes use mutual TLS, and verify the node id in the common name instead of a host name.

// Server returns the TLS configuration for accepting peers. [NodeID] identifies them.
func Server(cert *tls.Certificate, roots *x509.CertPool) *tls.Config {
	return &tls.Config{
		MinVersion: tls.VersionTLS13, Certificates: []tls.Certificate{*cert}, SessionTicketsDisabled: true,
		ClientAuth: tls.RequireAnyClientCert, VerifyConnection: verify(roots, x509.ExtKeyUsageClientAuth, ""),
	}
}

// Client returns the TLS configuration for dialing a peer.
func Client(cert *tls.Certificate, roots *x509.CertPool, node string) *tls.Config {
	return &tls.Config{
		MinVersion: tls.VersionTLS13, Certificates: []tls.Certificate{*cert},
		InsecureSkipVerify: true, // of the host name; VerifyConnection checks the rest
		VerifyConnection:   verify(roots, x509.ExtKeyUsageServerAuth, node),
	}
}

// HTTP returns the TLS configuration of the HTTP server. It disables HTTP/2, which does not support
// WebSockets and is slower for many small requests.
func HTTP(k *Keeper) *tls.Config {
	return &tls.Config{
		MinVersion: tls.VersionTLS12, NextProtos: []string{"http/1.1"},
		GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) {
			cert, _ := k.Current()
			return cert, nil
		},
	}
}

// NodeID returns the id of the node on the other side of a connection.
func NodeID(s tls.ConnectionState) string { return s.PeerCertificates[0].Subject.CommonName }

func verify(roots *x509.CertPool, use x509.ExtKeyUsage, node string) func(tls.ConnectionState) error {
	return func(s tls.ConnectionState) error {
		_, err := check(s.PeerCertificates, roots, use, node)
		return err
	}
}

// check verifies a certificate chain against the CAs, and that it names node, or any node if that is "".
func check(chain []*x509.Certificate, roots *x509.CertPool, use x509.ExtKeyUsage, node string) (paths [][]*x509.Certificate, err error) {
	links := x509.NewCertPool()
	for _, c := range chain[1:] {
		links.AddCert(c)
	}
	paths, err = chain[0].Verify(x509.VerifyOptions{Roots: roots, Intermediates: links, KeyUsages: []x509.ExtKeyUsage{use}})
	switch name := chain[0].Subject.CommonName; {
	case err != nil:
		return nil, err
	case name == "":
		return nil, errors.New("the certificate names no node: it has no common name")
	case node != "" && name != node:
		return nil, fmt.Errorf("the certificate names node %s, not %s", name, node)
	}
	return paths, nil
}
