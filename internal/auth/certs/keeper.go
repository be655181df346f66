// Package certs creates, loads and checks the certificates of nodes.
//
//	create.go    creating a CA and node certificates
//	keeper.go    loading and reloading files
//	config.go    TLS configurations
//	listener.go  a port for both TLS and plain connections
package certs

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"os"
	"slices"
	"sync/atomic"
	"time"

	"github.com/tesd/tesd/internal/text/textfile"
)

// Files names the PEM files of a certificate.
type Files struct {
	Cert, Key string
	CA        string // CAs for verifying peers; empty for HTTP, which has no client certificates
}

// A Keeper holds a certificate and reloads it when its files change. It is safe for concurrent use.
type Keeper struct {
	files   Files
	node    string
	other   *Keeper // see [Keeper.DeferTo]; may be nil
	current atomic.Pointer[content]
	fault   atomic.Pointer[string] // why the last reload failed, or ""
}

// content is the last valid content of the files.
type content struct {
	raw   [3][]byte
	cert  tls.Certificate
	roots *x509.CertPool
	ca    *x509.Certificate // the CA whose expiry ends the trust in cert; nil if the files name no CA
}

// Load reads a node's certificate. If files has a CA, the certificate must chain to it and name the node.
func Load(files Files, node string) (*Keeper, error) {
	k := &Keeper{files: files, node: node}
	k.fault.Store(new(string))
	c, err := k.read()
	k.current.Store(c)
	return k, err
}

// DeferTo makes k refuse a new certificate that other refuses, whenever both read it from the same file. Call it before
// [Keeper.Follow].
func (k *Keeper) DeferTo(other *Keeper) { k.other = other }

// Current returns the certificate and the trusted CAs.
func (k *Keeper) Current() (*tls.Certificate, *x509.CertPool) {
	c := k.current.Load()
	return &c.cert, c.roots
}

// read reads the files. If they are unchanged, it returns the current content.
func (k *Keeper) read() (*content, error) {
	c, old := new(content), k.current.Load()
	changed := old == nil
	for i, name := range []string{k.files.Cert, k.files.Key, k.files.CA} {
		if name == "" {
			continue
		}
		raw, err := textfile.ReadPEM(name)
		if err != nil {
			return nil, err
		}
		c.raw[i] = raw
		changed = changed || !bytes.Equal(raw, old.raw[i])
	}
	if !changed {
		return old, nil
	}
	if k.other != nil && sameFile(k.files.Cert, k.other.files.Cert) {
		if _, err := k.other.read(); err != nil {
			return nil, err
		}
	}
	var err error
	if c.cert, err = keyPair(c.raw[0], c.raw[1]); err != nil {
		return nil, fmt.Errorf("%s with %s: %w", k.files.Cert, k.files.Key, err)
	}
	if k.files.CA == "" {
		return c, nil
	}
	if c.roots, err = Authorities(c.raw[2]); err != nil {
		return nil, fmt.Errorf("%s: %w", k.files.CA, err)
	}
	chain := []*x509.Certificate{c.cert.Leaf}
	for _, der := range c.cert.Certificate[1:] {
		cert, err := x509.ParseCertificate(der)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", k.files.Cert, err)
		}
		chain = append(chain, cert)
	}
	for _, use := range []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth} {
		paths, err := check(chain, c.roots, use, k.node)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", k.files.Cert, err)
		}
		c.ca = decisiveCA(paths)
	}
	return c, nil
}

// decisiveCA returns the CA whose expiry invalidates the last of the paths, each of which leads from one certificate to a
// root. A path ends with its first expiry. There are several paths if, for example, a CA was renewed with the same key.
func decisiveCA(paths [][]*x509.Certificate) *x509.Certificate {
	byExpiry := func(a, b *x509.Certificate) int { return a.NotAfter.Compare(b.NotAfter) }
	var weakest []*x509.Certificate
	for _, path := range paths {
		issuers := path[min(1, len(path)-1):] // a certificate that is itself a root has no others
		weakest = append(weakest, slices.MinFunc(issuers, byExpiry))
	}
	return slices.MaxFunc(weakest, byExpiry)
}

func sameFile(a, b string) bool {
	infoA, errA := os.Stat(a)
	infoB, errB := os.Stat(b)
	return errA == nil && errB == nil && os.SameFile(infoA, infoB)
}

// reloadEvery is how often a keeper looks at its files.
const reloadEvery = time.Second

// Follow reloads the certificate until ctx is done, keeping the old one if the files are invalid. It
// calls told with the result of each change.
func (k *Keeper) Follow(ctx context.Context, told func(error)) {
	for {
		select {
		case <-time.After(reloadEvery):
		case <-ctx.Done():
			return
		}
		c, err := k.read()
		fault := ""
		if err != nil {
			fault = err.Error()
		}
		isNew := c != nil && k.current.Swap(c) != c
		if was := *k.fault.Swap(&fault); isNew || fault != "" && fault != was {
			told(err)
		}
	}
}

// Until returns when the certificate expires.
func (k *Keeper) Until() time.Time { return k.current.Load().cert.Leaf.NotAfter }

// Warning reports a failed reload, or a past or imminent expiry. Otherwise it returns "".
func (k *Keeper) Warning() string {
	leaf := k.current.Load().cert.Leaf
	// Certificates that are replaced automatically may live for a day only.
	notice := min(leaf.NotAfter.Sub(leaf.NotBefore)/4, 30*24*time.Hour)
	switch fault, left := *k.fault.Load(), time.Until(leaf.NotAfter); {
	case fault != "":
		return "it keeps its old certificate, because the new one cannot be used: " + fault
	case left <= 0:
		return fmt.Sprintf("the certificate in %s has expired on %s; replace it", k.files.Cert, leaf.NotAfter.Format(time.DateOnly))
	case left < notice:
		return fmt.Sprintf("the certificate in %s expires on %s; replace it", k.files.Cert, leaf.NotAfter.Format(time.DateOnly))
	}
	return ""
}

// caNotice is how long before its expiry a CA is warned of.
const caNotice = 30 * 24 * time.Hour

// CAUntil returns when the CA that has signed the certificate expires. The keeper's files must name a CA.
func (k *Keeper) CAUntil() time.Time { return k.current.Load().ca.NotAfter }

// CAWarning reports a past or imminent expiry of that CA. Otherwise it returns "".
func (k *Keeper) CAWarning() string {
	ca := k.current.Load().ca
	left := time.Until(ca.NotAfter)
	if left >= caNotice {
		return ""
	}
	verb := "expires"
	if left <= 0 {
		verb = "has expired"
	}
	return fmt.Sprintf("the CA %q, which %s trusts, %s on %s; give all nodes certificates from a new CA",
		ca.Subject.CommonName, k.files.CA, verb, ca.NotAfter.Format(time.DateOnly))
}
