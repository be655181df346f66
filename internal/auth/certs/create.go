package certs

import (
	"bytes"
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"net"
	"time"
)

// Certificate lifetimes. Nodes reload their certificates easily; replacing the CA takes more work.
const (
	caYears   = 10
	nodeYears = 1
)

// PEM is a PEM-encoded certificate and private key.
type PEM struct {
	Cert, Key []byte
	Until     time.Time // expiry time
}

// NewAuthority creates a self-signed CA.
func NewAuthority() (PEM, error) {
	now := time.Now()
	return create(&x509.Certificate{
		Subject: pkix.Name{CommonName: "tesd authority, " + now.Format(time.DateOnly)}, NotAfter: now.AddDate(caYears, 0, 0),
		IsCA: true, BasicConstraintsValid: true, MaxPathLenZero: true, KeyUsage: x509.KeyUsageCertSign | x509.KeyUsageCRLSign,
	}, nil, nil)
}

// NewNode issues a node certificate for the given hosts. It is valid for both HTTP and peer connections.
func (ca PEM) NewNode(id string, hosts []string) (PEM, error) {
	pair, err := keyPair(ca.Cert, ca.Key)
	if err != nil {
		return PEM{}, err
	} else if !pair.Leaf.IsCA {
		return PEM{}, errors.New("the certificate is not a CA certificate")
	}
	template := &x509.Certificate{
		Subject: pkix.Name{CommonName: id}, NotAfter: time.Now().AddDate(nodeYears, 0, 0),
		KeyUsage: x509.KeyUsageDigitalSignature, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
	}
	if template.NotAfter.After(pair.Leaf.NotAfter) {
		template.NotAfter = pair.Leaf.NotAfter
	}
	for _, host := range hosts {
		if ip := net.ParseIP(host); ip != nil {
			template.IPAddresses = append(template.IPAddresses, ip)
		} else {
			template.DNSNames = append(template.DNSNames, host)
		}
	}
	return create(template, pair.Leaf, pair.PrivateKey)
}

// create generates a key and a certificate, which is self-signed if there is no parent.
func create(template, parent *x509.Certificate, signer crypto.PrivateKey) (PEM, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return PEM{}, err
	}
	if parent == nil {
		parent, signer = template, key
	}
	template.NotBefore = time.Now().Add(-time.Hour) // allow for clock skew
	cert, err := x509.CreateCertificate(rand.Reader, template, parent, key.Public(), signer)
	if err != nil {
		return PEM{}, err
	}
	private, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return PEM{}, err
	}
	return PEM{
		Cert:  pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert}),
		Key:   pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: private}),
		Until: template.NotAfter,
	}, nil
}

// Authorities parses a PEM bundle of CA certificates.
func Authorities(file []byte) (*x509.CertPool, error) {
	pool, found := x509.NewCertPool(), false
	for rest := file; ; {
		var block *pem.Block
		block, rest = pem.Decode(rest)
		if block == nil {
			break
		} else if block.Type != "CERTIFICATE" {
			return nil, fmt.Errorf("it has a %s, where only certificates should be", block.Type)
		}
		cert, err := x509.ParseCertificate(block.Bytes)
		if err != nil {
			return nil, err
		}
		pool.AddCert(cert)
		found = true
	}
	if !found {
		if bytes.Contains(file, []byte("BEGIN")) {
			return nil, errors.New("its certificate is damaged")
		}
		return nil, errors.New("it has no certificate in PEM format")
	}
	return pool, nil
}
