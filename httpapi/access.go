package httpapi

import (
	"cmp"
	"context"
	"crypto/sha256"
	"net/http"
	"slices"
	"strings"

	"github.com/gorilla/websocket"
	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cluster"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/auth/oidc"
	"github.com/tesd/tesd/internal/node/readiness"
)

// A request passes two checks. This node authenticates the caller and authorizes the route. The state machine then
// authorizes each command against the grants at its position in the log.

// tokenProtocol is the prefix of a subprotocol that carries a token, for browsers, which cannot set headers on a
// WebSocket.
const tokenProtocol = "tes-token."

// maxTokenLookups limits how many unknown tokens are looked up at the leader at once.
const maxTokenLookups = 4

// firstTokenAdvice ends the message of each 401 to a request without a token.
const firstTokenAdvice = "; only one node of a new cluster has its first token, in the file admin-token in its data directory; " +
	"if nobody has an admin token, restart a node with --new-admin-token"

// authorize authenticates the caller and checks its permission for a route.
func (c *call) authorize(r *route) error {
	c.caller = fsm.Caller{Actor: fsm.Anonymous}
	verb := r.verb
	if r.traits.has(revealsRegistry) && c.registry != c.s.defaultRegistry {
		verb = fsm.VerbRead
	}
	if verb == open {
		return nil
	}
	// Outdated grants are harmless in two cases: a local route serves no registry, and the leader authorizes an administrator's
	// change again.
	isAdminChange := verb == fsm.VerbAdmin && r.method != http.MethodGet
	needsCurrentGrants := !r.traits.has(local) && !isAdminChange
	behind := c.s.awaitGrants(c.r.Context())
	if behind != nil && needsCurrentGrants {
		return behind
	}
	if err := c.authenticate(behind); err != nil {
		return err
	}
	registry := c.registry
	if !strings.HasPrefix(r.pattern, "/version/") && !strings.HasSuffix(r.pattern, "{registry}") {
		registry = wholeCluster
	}
	err := c.may(verb, registry)
	if err == nil {
		return nil
	}
	mayBeDryRun := verb == fsm.VerbBump || r.traits.has(dryRunForReaders)
	if mayBeDryRun && c.may(fsm.VerbRead, registry) == nil { // execute checks again if it is a real write
		return nil
	}
	if r.traits.has(anyValidToken) && failureOf(err).code == client.CodeForbidden {
		return nil
	}
	return err
}

// authenticate finds out who the caller is, and turns away one without a token unless this node may
// serve such callers. behind says why the node has not caught up yet, or is nil.
func (c *call) authenticate(behind error) error {
	grants, err := c.s.grants()
	if err != nil {
		return err
	}
	token := tokenOf(c.r)
	// Until access control is configured, a token is ignored: it is probably meant for a proxy.
	if token != "" && grants.AccessChanges() > 0 {
		c.caller, err = c.s.identify(c.r.Context(), grants, token)
		return err
	}
	// A node that is behind may not know the token or the grant yet. Its error sends the client to
	// another node, whereas a refusal would make it give up.
	if c.s.needsGrant && !grants.HasGrant(fsm.Anonymous) {
		const message = "the request needs a token, because other machines can reach this node"
		return cmp.Or[error](behind, &failure{code: client.CodeUnauthenticated, message: message})
	}
	if c.s.localOnly && !grants.HasGrant(fsm.Anonymous) {
		if err := c.checkLocal(); err != nil {
			return cmp.Or(behind, err)
		}
	}
	// If a proxy has replaced the host, only the origin shows a foreign page.
	err = cmp.Or(c.checkHost(), c.checkOrigin())
	if err != nil && token != "" {
		return cmp.Or(behind, err)
	}
	return err
}

// access lists the caller's permissions in the registry.
func (c *call) access(view fsm.View) (*response, error) {
	resp := client.AccessResponse{Actor: c.caller.Actor}
	name, _, _ := strings.Cut(c.caller.Actor, ":") // the actor of a trust is NAME:SUBJECT
	rules := []fsm.Rule{{Verb: fsm.VerbAdmin}}     // the default for anonymous
	for _, g := range view.Grants() {
		if g.Name == name {
			rules = g.Rules
		}
	}
	for _, rule := range rules {
		if c.may(rule.Verb, c.registry) == nil {
			resp.Allow = append(resp.Allow, rule.String())
		}
	}
	return jsonResponse(resp)
}

// awaitGrants waits until this node has caught up for the first time. Until then it cannot tell that tokens are required.
func (s *Server) awaitGrants(ctx context.Context) error {
	if s.knowsGrants.Load() {
		return nil
	}
	caughtUp := func(check cluster.Check) bool { return check.Name == readiness.Reads && check.OK } // absent while the node starts
	if !slices.ContainsFunc(s.node.Ready(), caughtUp) {
		if _, err := s.readNewest(ctx); err != nil {
			return err
		}
	}
	s.knowsGrants.Store(true)
	return nil
}

// A loggingNode is a [Node] that knows grants which it has not applied yet, as [cluster.Node] does.
type loggingNode interface {
	LoggedGrants() (fsm.View, error)
}

var _ loggingNode = (*cluster.Node)(nil)

// grants returns a view with the newest grants that this node has. It may have nothing else.
func (s *Server) grants() (fsm.View, error) {
	if node, ok := s.node.(loggingNode); ok && !s.knowsGrants.Load() {
		return node.LoggedGrants()
	}
	return s.node.View(), nil
}

// readNewest returns a state with all grants that are in force.
func (s *Server) readNewest(ctx context.Context) (fsm.View, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	return s.node.Read(ctx, cluster.ReadOptions{Mode: cluster.Linearizable})
}

// wholeCluster takes the place of a registry id when a permission concerns no particular registry.
const wholeCluster = ""

// may returns an error if the caller may not use a verb in a registry, which can be wholeCluster.
func (c *call) may(verb fsm.Verb, registry string) error {
	view, err := c.s.grants()
	if err != nil {
		return err
	}
	refusal := view.Authorize(c.caller, c.s.now().UnixMilli(), verb, registry)
	switch {
	case refusal == nil:
		return nil
	case c.doubtsExpiry(view, refusal):
		return clockFailure()
	}
	return refusal
}

// tokenOf returns the token of a request, or "".
func tokenOf(r *http.Request) string {
	if scheme, token, _ := strings.Cut(r.Header.Get("Authorization"), " "); strings.EqualFold(scheme, "Bearer") {
		return strings.TrimSpace(token)
	}
	if isUpgrade(r) {
		for _, offer := range websocket.Subprotocols(r) {
			if token, ok := strings.CutPrefix(offer, tokenProtocol); ok {
				return token
			}
		}
	}
	return ""
}

// identify authenticates a token. If grants lacks it, identify tries again after a linearizable
// read. Anyone can trigger such a read, so only a few may run at once.
func (s *Server) identify(ctx context.Context, grants fsm.View, token string) (fsm.Caller, error) {
	caller, err := s.find(ctx, grants, token)
	if err == nil || failureOf(err).code != client.CodeUnauthenticated {
		return caller, err
	}
	select { // the token or the trust may be so new that this node does not know it yet
	case s.tokenLookupSlots <- struct{}{}:
		defer func() { <-s.tokenLookupSlots }()
	default:
		return caller, &failure{code: client.CodeTooManyRequests, message: "too many requests with unknown tokens"}
	}
	view, err := s.readNewest(ctx)
	if err != nil {
		return caller, err
	}
	return s.find(ctx, view, token)
}

// find authenticates an API token or an OIDC token against the grants in a view.
func (s *Server) find(ctx context.Context, view fsm.View, token string) (fsm.Caller, error) {
	if caller, ok := view.Identify(sha256.Sum256([]byte(token))); ok {
		return caller, nil
	}
	if s.issuers != nil && oidc.IsToken(token) {
		caller, err := s.issuers.Identify(ctx, token, view.Grants())
		if s.doubtsLifetime(err) {
			return fsm.Caller{}, clockFailure()
		}
		return caller, err
	}
	return fsm.Caller{}, &failure{code: client.CodeUnauthenticated, message: "the cluster does not know this token; it may have been revoked"}
}
