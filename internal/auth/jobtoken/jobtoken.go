// Package jobtoken fetches the OIDC token with which a CI job proves its identity.
package jobtoken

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

	"github.com/tesd/tesd/internal/text/hostname"
)

// DefaultAudience is the audience of OIDC tokens, unless the trust specifies another one.
const DefaultAudience = "tesd"

// Source returns a source of this job's OIDC tokens, which expire within minutes. The source retries temporary failures
// for as long as the call that needs the token. identity is github or github:AUDIENCE, and errors call it setting.
func Source(setting, identity string, getenv func(string) string) (func(context.Context) (string, error), error) {
	system, audience, named := strings.Cut(identity, ":")
	if !named {
		audience = DefaultAudience
	}
	if system != "github" || audience == "" {
		return nil, fmt.Errorf("%s %q is not github, or github:AUDIENCE; other systems give the token in a variable, which can be TESD_TOKEN", setting, identity)
	}
	from, secret := getenv("ACTIONS_ID_TOKEN_REQUEST_URL"), getenv("ACTIONS_ID_TOKEN_REQUEST_TOKEN")
	if from == "" || secret == "" {
		return nil, fmt.Errorf("%s github works only in a job of GitHub Actions whose permissions have \"id-token: write\"", setting)
	}
	u, err := url.Parse(from)
	if err != nil || !hostname.IsSecure(u) {
		return nil, errors.New("ACTIONS_ID_TOKEN_REQUEST_URL must begin with https://, except on loopback")
	}
	query := u.Query()
	query.Set("audience", audience)
	u.RawQuery = query.Encode()
	return func(ctx context.Context) (token string, err error) {
		for wait := 100 * time.Millisecond; ; wait = min(2*wait, time.Second) {
			var again bool
			token, again, err = fetchToken(ctx, u.String(), secret)
			if !again {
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
