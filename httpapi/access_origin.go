package httpapi

import (
	"context"
	"fmt"
	"maps"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cluster"
	"github.com/tesd/tesd/internal/text/hostname"
	"github.com/tesd/tesd/internal/wire"
)

// Pages from this node, the other nodes and the allowed origins may use the API. CORS stops other pages from reading
// responses and sending JSON. The server rejects what CORS does not cover: WebSockets and writes without a body.

// origins tracks the origins, other than this node's own, whose pages may use the API.
type origins struct {
	allowed     []string // see Config.AllowedOrigins
	listedHosts []string // the hosts of allowed
	ownHost     string   // the host of this node's advertised address

	mu        sync.Mutex
	nodes     map[string]string // the advertised origin of each member by node id, even if it is now down
	learnedAt time.Time
}

// originsTTL is how long a node relies on what it knows about the addresses of the others.
const originsTTL = 10 * time.Second

// checkOrigin prevents cross-site request forgery.
func (c *call) checkOrigin() error {
	origin := c.r.Header.Get("Origin")
	if origin == "" || c.ownPage(origin) || c.s.allowsOrigin(c.r.Context(), origin) { // a browser always sends an Origin with a write or a WebSocket
		return nil
	}
	message := fmt.Sprintf("the web page is from %q, but the request is for the host %q; if a proxy changed the host, "+
		"make it forward the Host header, in nginx with: proxy_set_header Host $http_host; for another server's page, set allowed-origins",
		origin, c.r.Host)
	return failureAt(client.CodeForbidden, "Origin", message)
}

// ownPage reports whether a page is from the host that the request is for.
func (c *call) ownPage(origin string) bool {
	scheme, host, _ := strings.Cut(origin, "://")
	port := map[string]string{"http": ":80", "https": ":443"}[scheme] // the default port is optional
	return strings.EqualFold(strings.TrimSuffix(host, port), strings.TrimSuffix(c.r.Host, port))
}

// checkHost prevents DNS rebinding, in which a website points its own name at this node and so
// becomes the node's own page. TLS prevents that too, and so does a name that nobody can register.
func (c *call) checkHost() error {
	if c.r.TLS != nil {
		return nil
	}
	host := hostOf(c.r.Host)
	isPrivate := !strings.Contains(host, ".") || strings.HasSuffix(host, ".localhost") || strings.HasSuffix(host, ".internal")
	isKnown := host == c.s.origins.ownHost || slices.Contains(c.s.origins.listedHosts, host)
	if isPrivate || isKnown || net.ParseIP(host) != nil {
		return nil
	}
	message := fmt.Sprintf("a request for the host %q needs a valid token, because a website could point that name at this node; "+
		"send one, or use the node's IP address; if the name is yours, start the nodes with --allowed-origins http://%s",
		wire.Shorten(host), wire.Shorten(c.r.Host))
	return failureAt(client.CodeForbidden, "Host", message)
}

// checkLocal keeps a proxy from opening a node on loopback to the network. A proxy shows in the
// host that it passes on, or in a header that it adds.
func (c *call) checkLocal() error {
	host := hostOf(c.r.Host)
	isLoopback := hostname.IsLoopback(host) || strings.HasSuffix(host, ".localhost") || host == "host.docker.internal"
	isForwarded := c.r.Header["Forwarded"] != nil || c.r.Header["X-Forwarded-For"] != nil
	if isLoopback && !isForwarded || slices.Contains(c.s.origins.listedHosts, host) {
		return nil
	}
	request := "a request"
	if isForwarded {
		request = "a forwarded request"
	}
	message := fmt.Sprintf("%s for the host %q needs a valid token, because this node is open only to its own machine; "+
		`create one there with "tesd token create"; to give full access to everyone who can reach that host, `+
		"start the nodes with --allowed-origins http://%s", request, wire.Shorten(host), wire.Shorten(c.r.Host))
	return failureAt(client.CodeForbidden, "Host", message)
}

// hostOf returns the host of an address or an origin in lower case, without the port and a final dot.
func hostOf(address string) string {
	if _, rest, isURL := strings.Cut(address, "://"); isURL {
		address = rest
	}
	host := (&url.URL{Host: address}).Hostname()
	return strings.ToLower(strings.TrimSuffix(host, "."))
}

// allowsOrigin reports whether the pages of another origin may use this node: the origin must be configured, or belong to a
// member. An unknown origin makes the node poll the members, at most once per originsTTL.
func (s *Server) allowsOrigin(ctx context.Context, origin string) bool {
	if slices.Contains(s.origins.allowed, origin) {
		return true
	}
	numeric := strings.Replace(origin, "//localhost:", "//127.0.0.1:", 1) // browsers send what the user typed
	o := &s.origins
	o.mu.Lock()
	defer o.mu.Unlock()
	known := func() bool {
		nodes := slices.Collect(maps.Values(o.nodes))
		return slices.Contains(nodes, origin) || slices.Contains(nodes, numeric)
	}
	if !known() && time.Since(o.learnedAt) > originsTTL {
		o.learn(s.promptMembers(ctx))
	}
	return known()
}

// promptMembers returns the members without waiting for slow ones, because other requests wait for
// the origins meanwhile. Those requests share the result, so ctx cannot cancel it.
func (s *Server) promptMembers(ctx context.Context) []cluster.Member {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 500*time.Millisecond)
	defer cancel()
	return s.node.Members(ctx)
}

// learn records the addresses of the nodes. The caller must hold mu.
func (o *origins) learn(members []cluster.Member) {
	old := o.nodes
	o.nodes, o.learnedAt = make(map[string]string), time.Now()
	for _, m := range members {
		if m.Status != nil {
			o.nodes[m.ID] = originOf(m.Status.HTTPAddress)
		} else if origin, ok := old[m.ID]; ok { // the node is down, but a page that it served may fail over to this one
			o.nodes[m.ID] = origin
		}
	}
}

// originsOfNodes returns the origins of the nodes.
func (s *Server) originsOfNodes(ctx context.Context) []string {
	o := &s.origins
	o.mu.Lock()
	defer o.mu.Unlock()
	if time.Since(o.learnedAt) > originsTTL { // the page needs no token, so not every request may poll the members
		o.learn(s.promptMembers(ctx))
	}
	return slices.Sorted(maps.Values(o.nodes))
}

// originOf returns the origin of the pages at an address, which is host:port or a URL.
func originOf(address string) string {
	if !strings.Contains(address, "://") {
		address = "http://" + address
	}
	if scheme, _, _ := strings.Cut(address, "://"); scheme == "https" {
		return strings.ToLower(strings.TrimSuffix(address, ":443"))
	}
	return strings.ToLower(strings.TrimSuffix(address, ":80"))
}

// handleCORS sets the CORS headers for an allowed origin. It returns the response to a preflight request, or nil.
func (c *call) handleCORS() *response {
	origin := c.r.Header.Get("Origin")
	if origin == "" || isUpgrade(c.r) || c.ownPage(origin) || !c.s.allowsOrigin(c.r.Context(), origin) {
		return nil
	}
	h := c.w.Header()
	h.Set("Access-Control-Allow-Origin", origin)
	h.Set("Vary", "Origin")
	if c.r.Method != http.MethodOptions || c.r.Header.Get("Access-Control-Request-Method") == "" {
		h.Set("Access-Control-Expose-Headers", "*")
		return nil
	}
	h.Set("Access-Control-Allow-Methods", "GET, POST, PUT, DELETE")
	h.Set("Access-Control-Allow-Headers", "*, Authorization") // the wildcard does not cover Authorization
	h.Set("Access-Control-Max-Age", "600")
	return &response{}
}
