// Package oidc authenticates callers by their tokens from an OIDC issuer, such as GitHub Actions or GitLab.
//
//	identify.go  checking a token, and choosing the trust that accepts it
//	owner.go     which trusts would admit strangers
//	issuer.go    fetching and keeping the keys of an issuer
package oidc

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"
	"unicode"

	"github.com/coreos/go-oidc/v3/oidc"
	"github.com/go-jose/go-jose/v4"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/text/glob"
)

// maxSubject is the length of a subject in bytes. It becomes a part of every receipt.
const maxSubject = 1 << 10

// These errors accompany the refusals that depend on this node's clock.
var (
	ErrExpired     = errors.New("the lifetime of the token is over")
	ErrNotYetValid = errors.New("the lifetime of the token has not begun")
)

// Logger receives warnings for the operator. hclog.Logger implements it.
type Logger interface {
	Warn(msg string, args ...any)
}

// Issuers caches the keys of the issuers that the cluster trusts. It is safe for concurrent use.
type Issuers struct {
	log    Logger
	now    func() time.Time
	client *http.Client

	mu    sync.Mutex
	known map[string]*issuer // by URL
}

// New returns an empty cache. An issuer's keys are fetched when its first token arrives.
func New(log Logger, now func() time.Time) *Issuers {
	return &Issuers{log: log, now: now, client: newClient(), known: make(map[string]*issuer)}
}

// IsToken reports whether a string looks like a JWT.
func IsToken(s string) bool { return strings.Count(s, ".") == 2 }

// Identify authenticates a token against the first trust in grants that accepts it. The error wraps an [*fsm.Refusal] or
// [ErrNoKeys].
func (s *Issuers) Identify(ctx context.Context, token string, grants []*fsm.Grant) (fsm.Caller, error) {
	url, err := issuerOf(token)
	if err != nil {
		return fsm.Caller{}, err
	}
	var trusts []*fsm.Grant
	for _, g := range grants {
		if g.Trust != nil && g.Trust.Issuer == url {
			trusts = append(trusts, g)
		}
	}
	if len(trusts) == 0 { // contact only hosts that an administrator has configured
		return fsm.Caller{}, refuse("the cluster does not trust the issuer of the token, %.200q", url)
	}
	trusts = slices.DeleteFunc(trusts, func(g *fsm.Grant) bool { return CheckOwner(g.Trust) != nil })
	if len(trusts) == 0 {
		return fsm.Caller{}, refuse(`the trust for %s names no owner, so it admits nobody; "tesd trust list" tells an administrator what to do`, url)
	}
	verified, err := s.verify(ctx, url, token)
	if err != nil {
		return fsm.Caller{}, err
	}
	if sub := verified.Subject; sub == "" || len(sub) > maxSubject || strings.ContainsFunc(sub, unicode.IsControl) {
		return fsm.Caller{}, refuse("the subject of the token is empty, too long, or has control characters")
	}
	g, err := choose(trusts, verified)
	if err != nil {
		return fsm.Caller{}, err
	}
	return fsm.Caller{Actor: g.Name + ":" + verified.Subject, Grant: g.Number, Expires: verified.Expiry.UnixMilli()}, nil
}

func refuse(format string, args ...any) error {
	return &fsm.Refusal{Code: fsm.CodeUnauthenticated, Item: -1, Actual: fmt.Sprintf(format, args...)}
}

// algorithms lists the accepted signature algorithms. All are asymmetric, so that a verifier cannot forge tokens.
func algorithms() []jose.SignatureAlgorithm {
	return []jose.SignatureAlgorithm{
		jose.RS256, jose.RS384, jose.RS512, jose.PS256, jose.PS384, jose.PS512, jose.ES256, jose.ES384, jose.ES512, jose.EdDSA,
	}
}

// issuerOf returns the issuer that a token names. Nothing is verified yet.
func issuerOf(token string) (string, error) {
	parsed, err := jose.ParseSignedCompact(token, algorithms())
	if unexpected, ok := errors.AsType[*jose.ErrUnexpectedSignatureAlgorithm](err); ok {
		return "", refuse("the token has the signature algorithm %.20q; the cluster accepts %v", unexpected.Got, algorithms())
	}
	var claims struct {
		Issuer string `json:"iss"`
	}
	if err != nil || json.Unmarshal(parsed.UnsafePayloadWithoutVerification(), &claims) != nil {
		return "", refuse("the cluster does not know this token, and it is not an OIDC token either")
	}
	return claims.Issuer, nil
}

// verify checks the signature and the time of a token. The audience depends on the trust.
func (s *Issuers) verify(ctx context.Context, url, token string) (*oidc.IDToken, error) {
	keys := &keySet{issuer: s.issuer(url)}
	config := &oidc.Config{SkipClientIDCheck: true, Now: s.now}
	for _, name := range algorithms() {
		config.SupportedSigningAlgs = append(config.SupportedSigningAlgs, string(name))
	}
	verified, err := oidc.NewVerifier(url, keys, config).Verify(ctx, token)
	expired, isExpired := errors.AsType[*oidc.TokenExpiredError](err)
	switch {
	case errors.Is(keys.err, ErrNoKeys):
		return nil, keys.err
	case keys.err != nil:
		return nil, refuse("no key of %s has signed the token", url)
	case isExpired && expired.Expiry.IsZero():
		return nil, refuse("the token has no expiry")
	case isExpired:
		return nil, errors.Join(ErrExpired, refuse("the token expired at %s", expired.Expiry.UTC().Format(time.RFC3339)))
	case err != nil && strings.Contains(err.Error(), "before the nbf"): // the library has no type for this error
		return nil, errors.Join(ErrNotYetValid, refuse("the token is not valid: %s", strings.TrimPrefix(err.Error(), "oidc: ")))
	case err != nil:
		return nil, refuse("the token is not valid: %s", strings.TrimPrefix(err.Error(), "oidc: "))
	}
	return verified, nil
}

// choose returns the first trust that accepts a token. If there is none, the error is about the one that comes closest.
func choose(trusts []*fsm.Grant, token *oidc.IDToken) (*fsm.Grant, error) {
	var payload json.RawMessage
	if err := token.Claims(&payload); err != nil {
		return nil, fmt.Errorf("reading the claims: %w", err)
	}
	claims := make(map[string]any)
	d := json.NewDecoder(bytes.NewReader(payload))
	d.UseNumber() // a large one keeps all its digits
	if err := d.Decode(&claims); err != nil {
		return nil, fmt.Errorf("reading the claims: %w", err)
	}
	closest, reason := -1, error(nil)
	for _, g := range trusts {
		held, err := check(g, claims)
		if err == nil {
			return g, nil
		}
		if held > closest {
			closest, reason = held, err
		}
	}
	return nil, reason
}

// check returns how many conditions of a trust hold, and why the next one does not.
func check(g *fsm.Grant, claims map[string]any) (held int, err error) {
	mismatch := func(name string) error {
		values := texts(claims[name])
		if len(values) == 0 {
			return refuse("the token has no claim %q, which the trust %q needs", name, g.Name)
		}
		return refuse("the claim %q of the token is %.200q, which the trust %q does not accept", name, strings.Join(values, ", "), g.Name)
	}
	if !slices.Contains(texts(claims["aud"]), g.Trust.Audience) {
		return 0, mismatch("aud")
	}
	for i, c := range g.Trust.Claims {
		if !slices.ContainsFunc(texts(claims[c.Name]), func(s string) bool { return glob.Match(c.Glob, s) }) {
			return i + 1, mismatch(c.Name)
		}
	}
	return len(g.Trust.Claims) + 1, nil
}

// texts returns the values of a claim that globs are compared with. A list has several, and an object none.
func texts(claim any) (all []string) {
	switch v := claim.(type) {
	case string, bool, json.Number:
		return []string{fmt.Sprint(v)}
	case []any:
		for _, element := range v {
			all = append(all, texts(element)...)
		}
	}
	return all
}
