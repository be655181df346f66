// Package transport makes the HTTP clients with which package client and the command line call a cluster.
package transport

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/tesd/tesd/internal/dial"
)

// ErrCleartextToken means that a client refuses to send its token over plain HTTP.
var ErrCleartextToken = errors.New("the token would be sent in cleartext; use https://, or allow it with WithInsecure or --insecure")

// CheckToken returns an error if a token cannot be sent in a header.
func CheckToken(token string) error {
	if token == "" || strings.ContainsFunc(token, func(r rune) bool { return r <= ' ' || r > '~' }) {
		return errors.New("the token is empty or contains invalid characters, such as spaces")
	}
	return nil
}

// NewClient returns a client with a TLS configuration, which may be nil.
func NewClient(config *tls.Config) *http.Client {
	return &http.Client{
		Transport: newTransport(config),
		// No route that a client calls redirects, and following another server's redirect would turn a POST into a GET.
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
}

func newTransport(config *tls.Config) *http.Transport {
	return &http.Transport{
		Proxy:                  http.ProxyFromEnvironment,
		OnProxyConnectResponse: checkTunnel,
		DialContext:            new(dialer).dialContext,
		TLSClientConfig:        config,
		TLSHandshakeTimeout:    3 * time.Second,
		ForceAttemptHTTP2:      true,
		MaxIdleConnsPerHost:    64, // there are many callers, but only three hosts
		IdleConnTimeout:        90 * time.Second,
	}
}

// A dialer opens the connections of one transport.
type dialer struct{ resolver dial.Resolver }

// dialContext gives each address of a host one second, because a dead machine drops packets instead
// of refusing connections. The lookup does not count: getting past a dead name server takes longer.
func (d *dialer) dialContext(ctx context.Context, network, address string) (net.Conn, error) {
	racer := dial.Dialer{
		Lookup: d.resolver.Lookup,
		Connect: func(ctx context.Context, address string) (net.Conn, error) {
			return (&net.Dialer{Timeout: time.Second}).DialContext(ctx, network, address)
		},
	}
	return racer.Dial(ctx, address)
}

// checkTunnel describes a proxy's refusal of CONNECT. The error of net/http would be a bare word, such as "Forbidden".
func checkTunnel(_ context.Context, _ *url.URL, _ *http.Request, resp *http.Response) error {
	if resp.StatusCode != http.StatusOK {
		return fmt.Errorf("the proxy refused the connection with status %s", resp.Status)
	}
	return nil
}

// Of returns the transport that h would use for a request now, or nil if h has a RoundTripper of an unknown type.
func Of(h *http.Client) *http.Transport {
	switch t := h.Transport.(type) {
	case nil:
		standard, _ := http.DefaultTransport.(*http.Transport)
		return standard
	case *http.Transport:
		return t
	case *caFollower:
		return t.current()
	}
	return nil
}

// Proxy returns the host and port of the proxy through which h reaches an endpoint, or "" if it knows of none.
func Proxy(h *http.Client, endpoint string) string {
	t := Of(h)
	req, err := http.NewRequest(http.MethodGet, endpoint, nil)
	if err != nil || t == nil || t.Proxy == nil {
		return ""
	}
	proxy, err := t.Proxy(req)
	if err != nil || proxy == nil {
		return ""
	}
	return proxy.Host
}
