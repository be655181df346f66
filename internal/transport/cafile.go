package transport

import (
	"crypto/tls"
	"crypto/x509"
	"net/http"
	"os"
	"path/filepath"
	"sync"
)

// NewClientForCAFile returns a client that trusts roots, which the caller has read from a file.
// When that file changes, the client calls read and trusts the new certificates instead, so that a
// program such as a watcher survives a new CA.
func NewClientForCAFile(path string, roots *x509.CertPool, read func(path string) (*x509.CertPool, error)) *http.Client {
	if absolute, err := filepath.Abs(path); err == nil { // the program may change its directory
		path = absolute
	}
	h := NewClient(&tls.Config{RootCAs: roots})
	h.Transport = &caFollower{path: path, read: read, transport: Of(h)}
	return h
}

// A caFollower replaces its transport when a CA file changes. It cannot merely check certificates in a callback of package tls,
// because such a callback does not learn which IP address was dialed.
type caFollower struct {
	path string
	read func(path string) (*x509.CertPool, error)

	mu        sync.Mutex
	transport *http.Transport
	loaded    os.FileInfo // of the file that transport trusts; nil before the first request
}

// RoundTrip sends a request with the current certificates.
func (f *caFollower) RoundTrip(req *http.Request) (*http.Response, error) {
	return f.current().RoundTrip(req)
}

// current returns the transport for the file as it is now. The previous certificates stay in use while the file is missing
// or invalid, as it may be in the middle of its replacement. They also stay if the file is a pipe, which can be read only once.
func (f *caFollower) current() *http.Transport {
	info, err := os.Stat(f.path)
	f.mu.Lock()
	defer f.mu.Unlock()
	if err != nil || !info.Mode().IsRegular() || unchanged(f.loaded, info) {
		return f.transport
	}
	if roots, err := f.read(f.path); err == nil {
		f.transport.CloseIdleConnections()
		f.transport, f.loaded = newTransport(&tls.Config{RootCAs: roots}), info
	}
	return f.transport
}

func unchanged(before, now os.FileInfo) bool {
	return os.SameFile(before, now) && before.Size() == now.Size() && before.ModTime().Equal(now.ModTime())
}
