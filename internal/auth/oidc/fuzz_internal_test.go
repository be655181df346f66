package oidc

import (
	"crypto/ed25519"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/tesd/tesd/fsm"
)

// documents is a transport that serves an issuer's documents at any URL. It opens no connection.
type documents struct{ discovery, keys string }

func (d documents) RoundTrip(r *http.Request) (*http.Response, error) {
	body := d.keys
	if strings.HasSuffix(r.URL.Path, "/openid-configuration") {
		body = d.discovery
	}
	return &http.Response{StatusCode: http.StatusOK, Body: io.NopCloser(strings.NewReader(body))}, nil
}

// FuzzIdentify reads any token and any documents of its issuer. It signs the token itself, because no claim of an
// unsigned one would be read. A caller is either refused, or identified by the trust.
func FuzzIdentify(f *testing.F) {
	encode := base64.RawURLEncoding.EncodeToString
	key := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
	trusts := []*fsm.Grant{{Name: "ci", Number: 7, Trust: &fsm.Trust{
		Issuer: "https://ci.example", Audience: "tesd", Claims: []fsm.Claim{{Name: "repository", Glob: "acme/*"}},
	}}}
	identify := func(t testing.TB, header, claims, discovery, keys string) (fsm.Caller, error) {
		issuers := New(hclog.NewNullLogger(), func() time.Time { return time.Unix(1000, 0) })
		issuers.client.Transport = documents{discovery, keys}
		signed := encode([]byte(header)) + "." + encode([]byte(claims))
		return issuers.Identify(t.Context(), signed+"."+encode(ed25519.Sign(key, []byte(signed))), trusts)
	}
	const (
		header    = `{"alg":"EdDSA"}`
		claims    = `{"iss":"https://ci.example","aud":["tesd"],"sub":"job","exp":2000,"repository":"acme/app"}`
		discovery = `{"issuer":"https://ci.example","jwks_uri":"https://ci.example/keys"}`
	)
	keys := fmt.Sprintf(`{"keys":[{"kty":"OKP","crv":"Ed25519","x":%q}]}`, encode(key.Public().(ed25519.PublicKey)))
	if _, err := identify(f, header, claims, discovery, keys); err != nil {
		f.Fatalf("the sound seed is refused: %v", err)
	}
	f.Add(header, claims, discovery, keys)
	f.Add(`{"alg":"none"}`, claims, discovery, keys)
	f.Add(header, strings.Replace(claims, `"acme/app"`, `[1e400,{"a":null},[true]]`, 1), discovery, keys)
	f.Add(header, claims, `{"issuer":"https://other.example"}`, keys)
	f.Add(header, claims, discovery, `{"keys":[null,{"kty":"RSA","n":"AA","e":"AQAB"},{"kty":"oct","k":"AA"}]}`)
	f.Fuzz(func(t *testing.T, header, claims, discovery, keys string) {
		caller, err := identify(t, header, claims, discovery, keys)
		_, refused := errors.AsType[*fsm.Refusal](err)
		switch {
		case refused, errors.Is(err, ErrNoKeys):
		case err != nil:
			t.Errorf("the error is neither a refusal nor about the keys: %v", err)
		case caller.Grant != 7 || !strings.HasPrefix(caller.Actor, "ci:") || caller.Expires == 0:
			t.Errorf("the caller is %+v", caller)
		}
	})
}
