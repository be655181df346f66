package client

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"regexp"
	"strconv"
	"strings"
	"sync/atomic"
	"time"
)

const (
	// DefaultRegistry is the id of a cluster's default registry, unless the cluster was founded with another one.
	DefaultRegistry = "tes-registry-v1"

	// DefaultTimeout limits a call. A server gives up on a request after 10 s, so there is time left to ask
	// another node what became of it.
	DefaultTimeout = 15 * time.Second
)

// A Client uses one registry of one cluster. It is safe for concurrent use, starts no goroutines and need
// not be closed.
type Client struct {
	endpoints []string // base URLs without a trailing slash
	registry  string
	timeout   time.Duration
	http      *http.Client
	token     func(context.Context) (string, error) // nil for none
	insecure  bool                                  // the token may be sent over plain HTTP
	tls       *tls.Config                           // nil for the default, or if http has its own

	// good is the index of the endpoint that last responded. The next call starts there.
	good atomic.Int64

	// reached says that tesd has responded to this client.
	reached atomic.Bool

	// clusterID is the cluster that has served this client; nil before the first response.
	clusterID atomic.Pointer[string]
}

// An Option changes how [New] creates a client.
type Option func(*Client)

// WithRegistry selects the registry that the client uses. Without it, with an empty id or with
// [DefaultRegistry], that is the default registry of the cluster.
func WithRegistry(id string) Option {
	return func(c *Client) { c.registry = id }
}

// WithTimeout limits each call, with all its attempts and waits, to d instead of [DefaultTimeout]. The context
// of a call can end it sooner.
func WithTimeout(d time.Duration) Option {
	return func(c *Client) { c.timeout = d }
}

// WithTLS uses a configuration for endpoints with https. Its RootCAs are the authorities to trust, if the cluster has one
// of its own. It does not go together with [WithHTTPClient], whose transport has a configuration already.
func WithTLS(config *tls.Config) Option {
	return func(c *Client) { c.tls = config }
}

// WithHTTPClient sends all requests with h: for credentials or tests. The client does not change h. A Timeout
// of h limits one attempt, not a call.
func WithHTTPClient(h *http.Client) Option {
	return func(c *Client) { c.http = h }
}

// New creates a client of the cluster whose nodes serve HTTP at endpoints, such as "https://n1.example:8001". Without a
// scheme, an endpoint on loopback uses http:// and any other https://. One node is enough, because every node serves
// everything; with more nodes the client survives the loss of some. New does not connect. Its error lists everything
// that is wrong with the arguments.
func New(endpoints []string, options ...Option) (*Client, error) {
	c := &Client{timeout: DefaultTimeout}
	for _, option := range options {
		option(c)
	}
	var faults []error
	if len(endpoints) == 0 {
		faults = append(faults, errors.New("no endpoint is given"))
	}
	for _, endpoint := range endpoints {
		base, err := parseEndpoint(endpoint)
		if err != nil {
			faults = append(faults, err)
		}
		c.endpoints = append(c.endpoints, base)
	}
	if ok, _ := regexp.MatchString(`^([A-Za-z0-9][A-Za-z0-9._-]{0,63})?$`, c.registry); !ok {
		faults = append(faults, fmt.Errorf("registry %q: not a registry id", c.registry))
	}
	if c.timeout <= 0 {
		faults = append(faults, fmt.Errorf("timeout %v: not above zero", c.timeout))
	}
	faults = append(faults, c.checkTokens())
	if c.http != nil && c.tls != nil {
		faults = append(faults, errors.New("WithTLS and WithHTTPClient are both given; set TLSClientConfig in the transport instead"))
	}
	if err := errors.Join(faults...); err != nil {
		return nil, fmt.Errorf("making a tesd client: %w", err)
	}
	if c.http == nil {
		c.http = newHTTPClient(c.tls.Clone())
	}
	return c, nil
}

// parseEndpoint returns the base URL of an endpoint, without a trailing slash.
func parseEndpoint(endpoint string) (string, error) {
	full := endpoint
	if !strings.Contains(endpoint, "://") && !strings.HasPrefix(endpoint, "http:") && !strings.HasPrefix(endpoint, "https:") {
		full = "https://" + endpoint
		if u, err := url.Parse(full); err == nil && isLoopback(u.Hostname()) {
			full = "http://" + endpoint
		}
	}
	u, err := url.Parse(full)
	switch {
	case strings.IndexAny(endpoint, `"'`) == 0:
		return "", fmt.Errorf("endpoint %q: begins with a quote", endpoint)
	case err != nil:
		return "", fmt.Errorf("endpoint %q: %w", endpoint, errors.Unwrap(err))
	case u.Scheme != "http" && u.Scheme != "https" || u.Opaque != "":
		return "", fmt.Errorf("endpoint %q: begins with neither http:// nor https://", endpoint)
	case u.Hostname() == "":
		return "", fmt.Errorf("endpoint %q: names no host", endpoint)
	case u.Port() != "" && !isPort(u.Port()):
		return "", fmt.Errorf("endpoint %q: the port is not a number from 1 to 65535", endpoint)
	case u.User != nil || u.RawQuery != "" || u.ForceQuery || u.Fragment != "":
		return "", fmt.Errorf("endpoint %q: has more than host, port and path", endpoint)
	}
	return strings.TrimRight(u.String(), "/"), nil
}

func isLoopback(host string) bool {
	return strings.EqualFold(host, "localhost") || net.ParseIP(host).IsLoopback()
}

func isPort(text string) bool {
	n, err := strconv.ParseUint(text, 10, 16)
	return err == nil && n > 0
}

// newHTTPClient returns the default for WithHTTPClient.
func newHTTPClient(config *tls.Config) *http.Client {
	return &http.Client{
		Transport: &http.Transport{
			Proxy: http.ProxyFromEnvironment,
			// A machine that is gone does not refuse a connection, it stays silent. One that is up accepts it
			// well within a second. After that the client tries the next node.
			DialContext:         (&net.Dialer{Timeout: time.Second}).DialContext,
			TLSClientConfig:     config,
			TLSHandshakeTimeout: 3 * time.Second,
			ForceAttemptHTTP2:   true,
			MaxIdleConnsPerHost: 64, // there are many callers, but only three hosts
			IdleConnTimeout:     90 * time.Second,
		},
		// A cluster never redirects. To follow the redirect of something else would turn a POST into a GET.
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
}

// path returns the path of a route in the client's registry.
func (c *Client) path(route string) string {
	if c.registry == "" || c.registry == DefaultRegistry {
		return "/version" + route
	}
	return "/registries/" + c.registry + "/version" + route
}
