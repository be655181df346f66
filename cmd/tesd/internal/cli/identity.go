package cli

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/tesd/tesd/internal/oidc"
)

// defaultAudience is the audience of OIDC tokens, unless the trust specifies another one.
const defaultAudience = "tesd"

// identityTokens returns a source of this CI job's OIDC tokens, which expire within minutes. The source retries
// temporary failures for as long as the call that needs the token.
func (a *App) identityTokens(identity string) (func(context.Context) (string, error), error) {
	system, audience, named := strings.Cut(identity, ":")
	if !named {
		audience = defaultAudience
	}
	if system != "github" || audience == "" {
		return nil, Usagef("--identity %q is not github, or github:AUDIENCE; other systems give the token in a variable, which can be TESD_TOKEN", identity)
	}
	from, secret := a.Getenv("ACTIONS_ID_TOKEN_REQUEST_URL"), a.Getenv("ACTIONS_ID_TOKEN_REQUEST_TOKEN")
	if from == "" || secret == "" {
		return nil, Usagef("--identity github works only in a job of GitHub Actions whose permissions have \"id-token: write\"")
	}
	u, err := url.Parse(from)
	if err = errors.Join(err, oidc.CheckURL(from)); err != nil {
		return nil, Usagef("ACTIONS_ID_TOKEN_REQUEST_URL %v", err)
	}
	query := u.Query()
	query.Set("audience", audience)
	u.RawQuery = query.Encode()
	return func(ctx context.Context) (token string, err error) {
		for wait := 100 * time.Millisecond; ; wait = min(2*wait, time.Second) {
			var again bool
			if token, again, err = fetchToken(ctx, u.String(), secret); !again {
				return token, err
			}
			select {
			case <-time.After(wait):
			case <-ctx.Done():
				return "", err
			}
		}
	}, nil
}

// fetchToken asks GitHub for a token. again reports whether another attempt may help.
func fetchToken(ctx context.Context, from, secret string) (token string, again bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, from, nil)
	if err != nil {
		return "", false, fmt.Errorf("asking GitHub: %w", err)
	}
	req.Header.Set("Authorization", "Bearer "+secret)
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return "", true, fmt.Errorf("asking GitHub: %w", err)
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return "", resp.StatusCode >= 500 || resp.StatusCode == http.StatusTooManyRequests, fmt.Errorf("GitHub responded with %s", resp.Status)
	}
	var answer struct {
		Value string `json:"value"`
	}
	if err := json.NewDecoder(io.LimitReader(resp.Body, 1<<20)).Decode(&answer); err != nil {
		return "", true, fmt.Errorf("reading GitHub's response: %w", err)
	}
	return answer.Value, false, nil
}
