package client

import (
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"

	"github.com/tesd/tesd/internal/auth/jobtoken"
	"github.com/tesd/tesd/internal/text/pemfile"
	"github.com/tesd/tesd/internal/transport"
)

// NewFromEnv returns a client configured by the same environment variables as the command line. A program that
// "tesd release" or "tesd publish" runs thus reaches the same registry with the same credentials.
//
//	TESD_ENDPOINTS       comma-separated URLs of the nodes; required
//	TESD_REGISTRY        the registry, if it is not the default one
//	TESD_TOKEN           an API token
//	TESD_IDENTITY        without TESD_TOKEN: github or github:AUDIENCE, to send the job's OIDC token
//	TESD_CA_FILE         a file with the CA certificates to trust instead of the system's
//	TESD_INSECURE_TOKEN  true allows sending the token over plain HTTP
//
// The client reads the CA file again when the file changes.
// The options override the environment. NewFromEnv reads neither tesd.yaml nor the logins that "tesd login" saves.
func NewFromEnv(options ...Option) (*Client, error) {
	list := os.Getenv("TESD_ENDPOINTS")
	if list == "" {
		return nil, errors.New("making a tesd client: TESD_ENDPOINTS is not set")
	}
	var endpoints []string
	for endpoint := range strings.SplitSeq(list, ",") {
		endpoints = append(endpoints, strings.TrimSpace(endpoint))
	}
	var explicit Client // shows what the options set, so that overridden variables cause no error
	for _, option := range options {
		option(&explicit)
	}
	defaults := []Option{WithRegistry(os.Getenv("TESD_REGISTRY"))}
	if insecure, _ := strconv.ParseBool(os.Getenv("TESD_INSECURE_TOKEN")); insecure {
		defaults = append(defaults, WithInsecure())
	}
	token := strings.TrimSpace(os.Getenv("TESD_TOKEN"))
	identity := os.Getenv("TESD_IDENTITY")
	switch {
	case explicit.token != nil:
	case token != "":
		defaults = append(defaults, WithToken(token), withTokenOrigin("TESD_TOKEN"))
	case identity != "":
		source, err := jobtoken.Source("TESD_IDENTITY", identity, os.Getenv)
		if err != nil {
			return nil, fmt.Errorf("making a tesd client: %w", err)
		}
		defaults = append(defaults, WithTokenSource(source), withTokenOrigin("the CI job, because TESD_IDENTITY is set"))
	}
	hasTransport := explicit.http != nil || explicit.tls != nil
	if file := os.Getenv("TESD_CA_FILE"); file != "" && !hasTransport {
		pool, err := pemfile.ReadAuthorities(file)
		if err != nil {
			return nil, fmt.Errorf("making a tesd client: TESD_CA_FILE: %w", err)
		}
		defaults = append(defaults, WithHTTPClient(transport.NewClientForCAFile(file, pool, pemfile.ReadAuthorities)))
	}
	return New(endpoints, append(defaults, options...)...)
}

// withTokenOrigin makes errors about the token say where it came from.
func withTokenOrigin(origin string) Option {
	return func(c *Client) { c.tokenNote = "; the token came from " + origin }
}

// explainToken adds the origin of the token to an error that refuses it.
func (c *Client) explainToken(e *Error) {
	if e.Code == CodeUnauthenticated || e.Code == CodeForbidden {
		e.Message += c.tokenNote
	}
}
