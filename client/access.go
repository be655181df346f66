package client

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"time"

	"github.com/tesd/tesd/internal/text/hostname"
	"github.com/tesd/tesd/internal/transport"
)

// WithToken sends a token with every request. [New] refuses to send it over plain HTTP to another machine, unless
// [WithInsecure] is set.
func WithToken(token string) Option {
	return WithTokenSource(func(context.Context) (string, error) { return token, nil })
}

// WithTokenSource is like [WithToken], but calls source before each call, and once a minute while the call lasts. Use it
// for short-lived tokens, such as those of a CI system.
func WithTokenSource(source func(context.Context) (string, error)) Option {
	return func(c *Client) { c.token = source }
}

// WithInsecure lets the client send tokens over plain HTTP to other machines. Anyone on the network path can read them.
func WithInsecure() Option {
	return func(c *Client) { c.insecure = true }
}

// checkTokens returns an error if a token would be sent in cleartext.
func (c *Client) checkTokens() error {
	for _, endpoint := range c.endpoints {
		u, err := url.Parse(endpoint)
		if err == nil && !hostname.IsSecure(u) && c.token != nil && !c.insecure {
			return fmt.Errorf("endpoint %q: %w%s", endpoint, transport.ErrCleartextToken, c.tokenNote)
		}
	}
	return nil
}

// authorize adds a token to a call, unless it has a recent one.
func (c *Client) authorize(ctx context.Context, call *call) error {
	if c.token == nil || time.Since(call.authorizedAt) < time.Minute {
		return nil
	}
	token, err := c.token(ctx)
	if err != nil {
		return fmt.Errorf("getting a token: %w", err)
	}
	if err := transport.CheckToken(token); err != nil {
		return fmt.Errorf("%w%s", err, c.tokenNote)
	}
	if call.header == nil {
		call.header = http.Header{}
	}
	call.header.Set("Authorization", "Bearer "+token)
	call.authorizedAt = time.Now()
	return nil
}

// An AccessResponse describes the caller and its permissions in one registry.
type AccessResponse struct {
	Actor string   `json:"actor" doc:"The caller, as the history would name it: a token's name, TRUST:SUBJECT or anonymous."`
	Allow []string `json:"allow" doc:"The permissions, as in a token. Empty if the token is for other registries."`
}

// Access returns the caller's identity and permissions. Any valid token may call it, and the registry need not exist.
func (c *Client) Access(ctx context.Context, options ...ReadOption) (*AccessResponse, error) {
	return read[AccessResponse](ctx, c, c.path("/access"), url.Values{}, options)
}

// Tokens lists the tokens of the cluster, without their secrets.
func (c *Client) Tokens(ctx context.Context, options ...ReadOption) (*TokensResponse, error) {
	return read[TokensResponse](ctx, c, "/cluster/tokens", url.Values{}, options)
}

// CreateToken adds a token and returns all of them. The caller generates the secret.
func (c *Client) CreateToken(ctx context.Context, req TokenRequest) (*TokensResponse, error) {
	return change[TokensResponse](ctx, c, http.MethodPost, "/cluster/tokens", req)
}

// RevokeToken removes a token and returns those that remain. The token "anonymous" applies to requests without one.
func (c *Client) RevokeToken(ctx context.Context, name string) (*TokensResponse, error) {
	if name == "" {
		return nil, invalid("the token name is empty")
	}
	return change[TokensResponse](ctx, c, http.MethodDelete, "/cluster/tokens/"+url.PathEscape(name), nil)
}

// Trusts lists the OIDC issuers whose tokens the cluster accepts.
func (c *Client) Trusts(ctx context.Context, options ...ReadOption) (*TrustsResponse, error) {
	return read[TrustsResponse](ctx, c, "/cluster/trusts", url.Values{}, options)
}

// AddTrust makes the cluster accept tokens of an OIDC issuer. It returns all trusts.
func (c *Client) AddTrust(ctx context.Context, req TrustRequest) (*TrustsResponse, error) {
	return change[TrustsResponse](ctx, c, http.MethodPost, "/cluster/trusts", req)
}

// RemoveTrust removes a trust and returns the remaining ones.
func (c *Client) RemoveTrust(ctx context.Context, name string) (*TrustsResponse, error) {
	if name == "" {
		return nil, invalid("the trust name is empty")
	}
	return change[TrustsResponse](ctx, c, http.MethodDelete, "/cluster/trusts/"+url.PathEscape(name), nil)
}
