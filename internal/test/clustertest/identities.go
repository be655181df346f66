package clustertest

import (
	"crypto/tls"
	"crypto/x509"
	"testing"

	"github.com/tesd/tesd/internal/auth/certs"
)

// Identities makes the certificates of nodes.
type Identities struct {
	t         *testing.T
	authority certs.PEM
	trusted   *x509.CertPool
}

// NewIdentities creates a certificate authority.
func NewIdentities(t *testing.T) *Identities {
	t.Helper()
	authority, err := certs.NewAuthority()
	if err != nil {
		t.Fatal(err)
	}
	trusted, err := certs.Authorities(authority.Cert)
	if err != nil {
		t.Fatal(err)
	}
	return &Identities{t, authority, trusted}
}

// Of returns the credentials of a node.
func (i *Identities) Of(node string) func() (*tls.Certificate, *x509.CertPool) {
	i.t.Helper()
	made, err := i.authority.NewNode(node, nil)
	if err != nil {
		i.t.Fatal(err)
	}
	cert, err := tls.X509KeyPair(made.Cert, made.Key)
	if err != nil {
		i.t.Fatal(err)
	}
	return func() (*tls.Certificate, *x509.CertPool) { return &cert, i.trusted }
}
