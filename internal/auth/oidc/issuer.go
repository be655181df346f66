package oidc

import (
	"context"
	"crypto"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"time"

	"github.com/coreos/go-oidc/v3/oidc"
	"github.com/go-jose/go-jose/v4"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/text/hostname"
)

// An issuer has a discovery document and a key set. Anyone can send a token that names a trusted issuer, so fetching them
// is bounded by these limits.
const (
	fetchTime = 5 * time.Second  // for both documents
	fetchSize = 1 << 20          // bytes of each
	maxKeys   = 64               // more are not used
	pause     = 10 * time.Second // from one fetch to the next, after a failure or if a token has an unknown signature
	lifetime  = time.Hour        // of the keys. They stay in use until the issuer responds again
	maxAge    = 2 * lifetime     // of keys that may be used while they are fetched again
)

// ErrNoKeys means that no cached key signed the token, and the issuer's keys could not be fetched.
var ErrNoKeys = errors.New("the keys of the token's issuer cannot be fetched; the node's log says why")

// issuer has the keys of an issuer.
type issuer struct {
	*Issuers
	url string

	mu      sync.Mutex
	keys    *oidc.StaticKeySet // nil until a fetch has succeeded
	failed  bool               // the last fetch
	asked   time.Time          // when the last fetch began
	ended   time.Time          // when the last completed fetch ended, with or without success
	fetched chan struct{}      // closed when the fetch that began last has ended
}

func (s *Issuers) issuer(url string) *issuer {
	s.mu.Lock()
	defer s.mu.Unlock()
	i, ok := s.known[url]
	if !ok {
		if len(s.known) >= fsm.MaxGrants {
			clear(s.known) // of trusts that were removed
		}
		i = &issuer{Issuers: s, url: url}
		s.known[url] = i
	}
	return i
}

// keySet checks the signature of one token.
type keySet struct {
	*issuer
	err error // why it failed. Package oidc returns only the text of an error
}

// VerifySignature implements [oidc.KeySet].
func (k *keySet) VerifySignature(ctx context.Context, token string) (payload []byte, err error) {
	defer func() { k.err = err }()
	k.refresh(lifetime)
	if k.isRecent() {
		payload, err = k.check(ctx, token)
		if err == nil {
			return payload, nil
		}
	}
	select { // the issuer may have added or withdrawn keys
	case <-k.refresh(pause):
	case <-ctx.Done():
		return nil, ErrNoKeys
	}
	return k.check(ctx, token)
}

// isRecent reports whether the node has asked the issuer for its keys within maxAge. Only tokens trigger a fetch, so the keys
// of an idle node can be months old.
func (i *issuer) isRecent() bool {
	i.mu.Lock()
	defer i.mu.Unlock()
	return i.now().Sub(i.ended).Abs() < maxAge
}

// refresh fetches the keys unless they are younger than age. After a failed fetch, it tries again sooner. The channel closes
// when no fetch is under way.
func (i *issuer) refresh(age time.Duration) <-chan struct{} {
	i.mu.Lock()
	defer i.mu.Unlock()
	if i.failed {
		age = pause
	}
	if now := i.now(); i.fetched == nil || now.Sub(i.asked).Abs() >= age { // the clock may have been set back
		i.asked, i.fetched = now, make(chan struct{})
		go i.update(i.fetched)
	}
	return i.fetched
}

// check verifies a signature with the keys that are known.
func (i *issuer) check(ctx context.Context, token string) ([]byte, error) {
	i.mu.Lock()
	keys, failed := i.keys, i.failed
	i.mu.Unlock()
	if keys != nil {
		payload, err := keys.VerifySignature(ctx, token)
		if err == nil || !failed {
			return payload, err
		}
	}
	return nil, ErrNoKeys
}

func (i *issuer) update(fetched chan<- struct{}) {
	defer close(fetched)
	keys, err := i.fetch()
	if err != nil {
		i.log.Warn("the keys of an OIDC issuer cannot be fetched; those that are known stay in use", "issuer", i.url, "error", err)
	}
	i.mu.Lock()
	defer i.mu.Unlock()
	i.ended = i.now()
	i.failed = err != nil
	if !i.failed {
		i.keys = keys
	}
}

// fetch returns the current keys of the issuer.
func (i *issuer) fetch() (*oidc.StaticKeySet, error) {
	ctx, cancel := context.WithTimeout(context.Background(), fetchTime)
	defer cancel()
	var about struct {
		Issuer  string `json:"issuer"`
		KeysURL string `json:"jwks_uri"`
	}
	if err := i.get(ctx, strings.TrimSuffix(i.url, "/")+"/.well-known/openid-configuration", &about); err != nil {
		return nil, err
	}
	if about.Issuer != i.url {
		return nil, fmt.Errorf("its discovery document names the issuer %.200q", about.Issuer)
	}
	if !strings.HasPrefix(i.url, "http:") && !strings.HasPrefix(about.KeysURL, "https:") {
		return nil, fmt.Errorf("its keys are not at an https URL but at %.200q", about.KeysURL)
	}
	var set struct {
		Keys []json.RawMessage `json:"keys"`
	}
	if err := i.get(ctx, about.KeysURL, &set); err != nil {
		return nil, err
	}
	var keys []crypto.PublicKey
	for _, raw := range set.Keys[:min(len(set.Keys), maxKeys)] {
		var key jose.JSONWebKey
		if json.Unmarshal(raw, &key) == nil && key.IsPublic() && key.Use != "enc" { // an issuer can have keys of any kind
			keys = append(keys, key.Key)
		}
	}
	if len(keys) == 0 {
		return nil, fmt.Errorf("%s has no key that tesd can use", about.KeysURL)
	}
	return &oidc.StaticKeySet{PublicKeys: keys}, nil
}

// newClient returns the client for all issuers. It follows no redirects: they could lead to hosts that nobody trusts.
func newClient() *http.Client {
	return &http.Client{
		Transport:     &http.Transport{Proxy: http.ProxyFromEnvironment, DisableKeepAlives: true, MaxResponseHeaderBytes: fetchSize},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
}

// get reads a JSON document.
func (s *Issuers) get(ctx context.Context, from string, document any) error {
	if err := CheckURL(from); err != nil {
		return fmt.Errorf("%.200q: %w", from, err)
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, from, nil)
	if err != nil {
		return fmt.Errorf("making a request: %w", err)
	}
	resp, err := s.client.Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return fmt.Errorf("%s responded with %s", from, resp.Status)
	}
	body, err := io.ReadAll(io.LimitReader(resp.Body, fetchSize+1))
	if err == nil && len(body) > fetchSize {
		err = fmt.Errorf("it has more than %d bytes", fetchSize)
	}
	if err == nil {
		err = json.Unmarshal(body, document)
	}
	if err != nil {
		return fmt.Errorf("reading %s: %w", from, err)
	}
	return nil
}

// CheckURL returns an error unless an issuer's documents can be fetched from a URL without risk of tampering.
func CheckURL(s string) error {
	u, err := url.Parse(s)
	if err != nil || u.Host == "" || u.User != nil || u.Fragment != "" {
		return errors.New("must be a URL such as https://gitlab.example")
	}
	if !hostname.IsSecure(u) {
		return errors.New("must begin with https://, except on loopback")
	}
	return nil
}
