package client

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"regexp"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/tesd/tesd/internal/text/hostname"
	"github.com/tesd/tesd/internal/text/redact"
	"github.com/tesd/tesd/internal/transport"
)

const (
	// DefaultRegistry is the id of the default registry, unless the cluster was bootstrapped with
	// another.
	DefaultRegistry = "tes-registry-v1"

	// DefaultTimeout limits a call. A server times out after 10 s, which leaves time to try another node.
	DefaultTimeout = 15 * time.Second
)

// A Client accesses one registry of one cluster. A call fails if it reveals that the endpoints belong to different clusters.
//
// Create one client and reuse it. It is safe for concurrent use and need not be closed, but each client keeps its own
// connections open for 90 seconds after their last use.
type Client struct {
	endpoints []string // base URLs without a trailing slash
	registry  string   // "" for the cluster's default, whatever its id
	timeout   time.Duration
	http      *http.Client
	token     func(context.Context) (string, error) // nil for none
	tokenNote string                                // follows an error about the token, if the program did not pass the token itself
	insecure  bool                                  // the token may be sent over plain HTTP
	tls       *tls.Config                           // nil for the default, or if http has its own

	slowAfter time.Duration
	slow      func(endpoint string, last *Error) // see WithSlowCall; may be nil

	// preferred is the index of the endpoint that last responded. The next call starts there.
	preferred atomic.Int64

	// reached reports whether tesd has ever responded to this client.
	reached atomic.Bool

	// clusterID is the cluster that has served this client; nil before the first response.
	clusterID atomic.Pointer[string]

	// received is from the last response or event that had a revision; nil before the first.
	received atomic.Pointer[position]
}

// A position is a revision together with the cluster that it belongs to.
type position struct {
	clusterID string
	revision  uint64
}

// An Option changes how [New] creates a client.
type Option func(*Client)

// WithRegistry selects a registry. An empty id and [DefaultRegistry] select the cluster's default.
func WithRegistry(id string) Option {
	if id == DefaultRegistry { // the cluster may have been bootstrapped with another id
		id = ""
	}
	return func(c *Client) { c.registry = id }
}

// WithTimeout limits each call, including retries, to d instead of [DefaultTimeout].
func WithTimeout(d time.Duration) Option {
	return func(c *Client) { c.timeout = d }
}

// WithSlowCall calls report once, on another goroutine, for each call that takes longer than after.
// endpoint is the one tried most recently, and last is the latest failed attempt, or nil. Backups
// and watch connections are not reported.
func WithSlowCall(after time.Duration, report func(endpoint string, last *Error)) Option {
	return func(c *Client) { c.slowAfter, c.slow = after, report }
}

// WithTLS sets the TLS configuration, such as a private CA. It cannot be combined with [WithHTTPClient].
func WithTLS(config *tls.Config) Option {
	return func(c *Client) { c.tls = config }
}

// WithHTTPClient sends all requests with h, which is not modified. h.Timeout applies to each attempt.
//
// The client uses [net/http/httptrace] to notice that a transport has sent a write twice. A
// transport that retries must therefore pass the request's context on to an [http.Transport].
func WithHTTPClient(h *http.Client) Option {
	return func(c *Client) { c.http = h }
}

// New returns a client for the given endpoints, such as "https://n1.example:8001". The scheme defaults to
// http for loopback hosts and to https otherwise. Any node serves any request; list several for failover.
// New does not connect, and reports all invalid arguments together.
func New(endpoints []string, options ...Option) (*Client, error) {
	c := &Client{timeout: DefaultTimeout}
	for _, option := range options {
		option(c)
	}
	var errs []error
	if len(endpoints) == 0 {
		errs = append(errs, errors.New("no endpoint is given"))
	}
	for _, endpoint := range endpoints {
		base, err := parseEndpoint(endpoint)
		if err != nil {
			errs = append(errs, err)
		}
		c.endpoints = append(c.endpoints, base)
	}
	if ok, _ := regexp.MatchString(`^([A-Za-z0-9][A-Za-z0-9._-]{0,63})?$`, c.registry); !ok {
		errs = append(errs, fmt.Errorf("registry %q: not a registry id", c.registry))
	}
	if c.timeout <= 0 {
		errs = append(errs, fmt.Errorf("timeout %v: must be positive", c.timeout))
	}
	errs = append(errs, c.checkTokens())
	if c.http != nil && c.tls != nil {
		errs = append(errs, errors.New("WithTLS and WithHTTPClient are both given; set TLSClientConfig in the transport instead"))
	}
	if err := errors.Join(errs...); err != nil {
		return nil, fmt.Errorf("making a tesd client: %w", err)
	}
	if c.http == nil {
		c.http = transport.NewClient(c.tls.Clone())
	}
	return c, nil
}

// InRegistry returns a client for a registry that [Client.Registries] has listed. It shares the settings and the
// connections of c, and starts with the endpoint that last responded to c. Unlike [WithRegistry], it takes
// [DefaultRegistry] literally, because a cluster with another default can have a registry of that name too.
func (c *Client) InRegistry(id string) *Client {
	other := &Client{
		endpoints: c.endpoints, registry: id, timeout: c.timeout, http: c.http,
		token: c.token, tokenNote: c.tokenNote, insecure: c.insecure, tls: c.tls, slowAfter: c.slowAfter, slow: c.slow,
	}
	other.preferred.Store(c.preferred.Load())
	other.reached.Store(c.reached.Load())
	other.clusterID.Store(c.clusterID.Load())
	return other
}

// parseEndpoint returns the base URL of an endpoint, without a trailing slash.
func parseEndpoint(endpoint string) (string, error) {
	full := endpoint
	if !strings.Contains(endpoint, "://") && !strings.HasPrefix(endpoint, "http:") && !strings.HasPrefix(endpoint, "https:") {
		full = "https://" + endpoint
		if u, err := url.Parse(full); err == nil && hostname.IsLoopback(u.Hostname()) {
			full = "http://" + endpoint
		}
	}
	if clean := redact.URLs(full); clean != full {
		return "", fmt.Errorf("endpoint %q: must not have credentials; pass a token instead", clean)
	}
	u, err := url.Parse(full)
	switch {
	case strings.IndexAny(endpoint, `"'`) == 0:
		return "", fmt.Errorf("endpoint %q: begins with a quote", endpoint)
	case err != nil:
		return "", fmt.Errorf("endpoint %q: %w", endpoint, errors.Unwrap(err))
	case u.Scheme != "http" && u.Scheme != "https" || u.Opaque != "":
		return "", fmt.Errorf("endpoint %q: begins with neither http:// nor https://", endpoint)
	case u.User != nil:
		u.User = nil
		return "", fmt.Errorf("endpoint %q: must not have credentials; pass a token instead", u)
	case u.Hostname() == "":
		return "", fmt.Errorf("endpoint %q: names no host", endpoint)
	case u.Port() != "" && !isPort(u.Port()):
		return "", fmt.Errorf("endpoint %q: the port is not a number from 1 to 65535", endpoint)
	case u.RawQuery != "" || u.ForceQuery || u.Fragment != "":
		return "", fmt.Errorf("endpoint %q: has more than host, port and path", endpoint)
	}
	return strings.TrimRight(u.String(), "/"), nil
}

func isPort(text string) bool {
	n, err := strconv.ParseUint(text, 10, 16)
	return err == nil && n > 0
}

// path returns the path of a route in the client's registry.
func (c *Client) path(route string) string {
	if c.registry == "" {
		return "/version" + route
	}
	return "/registries/" + c.registry + "/version" + route
}
