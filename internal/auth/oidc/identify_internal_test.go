package oidc

import (
	"cmp"
	"crypto/ed25519"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/tesd/tesd/fsm"
)

const (
	ciIssuer      = "https://ci.example"
	otherIssuer   = "https://other.example"
	discoveryPath = "/.well-known/openid-configuration"
)

type claims map[string]any

// keyOf derives a key from the name of its owner.
func keyOf(owner string) ed25519.PrivateKey {
	seed := sha256.Sum256([]byte(owner))
	return ed25519.NewKeyFromSeed(seed[:])
}

// publicKey returns the key of an owner as an element of a key set.
func publicKey(owner, use string) string {
	x := base64.RawURLEncoding.EncodeToString(keyOf(owner).Public().(ed25519.PublicKey))
	return fmt.Sprintf(`{"kty":"OKP","crv":"Ed25519","use":%q,"x":%q}`, use, x)
}

// A world has a node's cache of issuers, and stands in for its network. It opens no connection, so
// even a node without its checks reaches nobody.
type world struct {
	issuers *Issuers
	pages   map[string]string // by URL; a page that is itself a URL redirects there
	asked   []string          // the URLs of all requests
}

// newWorld returns a world in which ciIssuer and otherIssuer publish their keys.
func newWorld(now func() time.Time) *world {
	w := &world{issuers: New(hclog.NewNullLogger(), now), pages: make(map[string]string)}
	w.issuers.client.Transport = w
	for _, issuer := range []string{ciIssuer, otherIssuer} {
		w.publish(issuer, issuer+"/keys", publicKey(issuer, "sig"))
	}
	return w
}

func (w *world) publish(issuer, keysURL, keys string) {
	w.pages[issuer+discoveryPath] = fmt.Sprintf(`{"issuer":%q,"jwks_uri":%q}`, issuer, keysURL)
	w.pages[keysURL] = `{"keys":[` + keys + `]}`
}

func (w *world) RoundTrip(r *http.Request) (*http.Response, error) {
	w.asked = append(w.asked, r.URL.String())
	response := httptest.NewRecorder()
	if page := w.pages[r.URL.String()]; strings.HasPrefix(page, "https:") {
		http.Redirect(response, r, page, http.StatusFound)
	} else {
		response.WriteString(page)
	}
	return response.Result(), nil
}

// identify presents a token of ciIssuer for the repository acme/app, with changed claims and the
// signature of signer. The node trusts ciIssuer for acme, and otherIssuer for docs.
func (w *world) identify(t *testing.T, signer string, changes claims, alsoTrusted ...string) error {
	all := claims{"iss": ciIssuer, "aud": "tesd", "sub": "job", "exp": time.Now().Add(time.Hour).Unix(), "repository": "acme/app", "ref": "main"}
	maps.Copy(all, changes)
	payload, err := json.Marshal(all)
	if err != nil {
		t.Fatal(err)
	}
	encode := base64.RawURLEncoding.EncodeToString
	signed := encode([]byte(`{"alg":"EdDSA"}`)) + "." + encode(payload)
	token := signed + "." + encode(ed25519.Sign(keyOf(signer), []byte(signed)))

	trust := func(issuer, repository string) *fsm.Grant {
		required := []fsm.Claim{{Name: "repository", Glob: repository}, {Name: "ref", Glob: "*"}}
		return &fsm.Grant{Trust: &fsm.Trust{Issuer: issuer, Audience: "tesd", Claims: required}}
	}
	trusts := []*fsm.Grant{trust(ciIssuer, "acme/*"), trust(otherIssuer, "docs/*")}
	for _, issuer := range alsoTrusted {
		trusts = append(trusts, trust(issuer, "acme/*"))
	}
	_, err = w.issuers.Identify(t.Context(), token, trusts)
	return err
}

// TestFlawedTokens checks that a token with one flaw is refused for that flaw. In particular, an
// issuer cannot obtain the rights of another one by copying its claims.
func TestFlawedTokens(t *testing.T) {
	for name, c := range map[string]struct {
		signer  string // ciIssuer by default
		changes claims
		want    string // in the error; there is none if it is empty
	}{
		"no flaw":                     {},
		"no flaw at the other issuer": {signer: otherIssuer, changes: claims{"iss": otherIssuer, "repository": "docs/site"}},
		"another issuer's claims":     {signer: otherIssuer, changes: claims{"iss": otherIssuer}, want: `the claim "repository"`},
		"another issuer's key":        {signer: otherIssuer, want: "no key of"},
		"a longer issuer":             {changes: claims{"iss": ciIssuer + "/team"}, want: "does not trust the issuer"},
		"a long subject":              {changes: claims{"sub": strings.Repeat("x", 1025)}, want: "the subject"},
		"a line break in the subject": {changes: claims{"sub": "job\nroot"}, want: "the subject"},
		"a malformed expiry":          {changes: claims{"exp": "never"}, want: "the token is not valid"},
		"no audience":                 {changes: claims{"aud": []string{}}, want: `no claim "aud"`},
		"null for a star":             {changes: claims{"ref": nil}, want: `no claim "ref"`},
		"an object for a star":        {changes: claims{"ref": claims{"name": "main"}}, want: `no claim "ref"`},
	} {
		t.Run(name, func(t *testing.T) {
			err := newWorld(time.Now).identify(t, cmp.Or(c.signer, ciIssuer), c.changes)
			if (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
				t.Errorf("got the error %v, want %q", err, c.want)
			}
		})
	}
}

// TestContactedHosts checks that a node asks only trusted issuers, follows no redirect, and fetches
// no keys that could be replaced on their way.
func TestContactedHosts(t *testing.T) {
	const local, plain = "http://localhost", "http://ci.example"
	for name, c := range map[string]struct {
		issuer, keysURL string
		redirect        string // from the discovery document
		wantAsked       []string
		wantAccepted    bool
	}{
		"keys at another host": {
			issuer: ciIssuer, keysURL: "https://keys.example",
			wantAsked: []string{ciIssuer + discoveryPath, "https://keys.example"}, wantAccepted: true,
		},
		"an unknown issuer":             {issuer: "https://unknown.example"},
		"an issuer without TLS":         {issuer: plain},
		"a redirect":                    {issuer: ciIssuer, redirect: otherIssuer, wantAsked: []string{ciIssuer + discoveryPath}},
		"remote keys without TLS":       {issuer: local, keysURL: plain, wantAsked: []string{local + discoveryPath}},
		"local keys of a remote issuer": {issuer: ciIssuer, keysURL: local, wantAsked: []string{ciIssuer + discoveryPath}},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(time.Now)
			w.publish(c.issuer, c.keysURL, publicKey(c.issuer, "sig"))
			if c.redirect != "" {
				w.pages[c.issuer+discoveryPath] = c.redirect
			}
			err := w.identify(t, c.issuer, claims{"iss": c.issuer}, local, plain)
			if (err == nil) != c.wantAccepted || !slices.Equal(w.asked, c.wantAsked) {
				t.Errorf("accepted %t (%v) after asking %q, want %t after %q", err == nil, err, w.asked, c.wantAccepted, c.wantAsked)
			}
		})
	}
}

// TestUnusedKeys checks that only the first 64 keys of an issuer verify tokens, and none that is
// meant for encryption.
func TestUnusedKeys(t *testing.T) {
	spare := publicKey("spare", "sig") + ","
	for name, c := range map[string]struct {
		keys         string
		wantAccepted bool
	}{
		"the 64th key":         {keys: strings.Repeat(spare, 63) + publicKey(ciIssuer, "sig"), wantAccepted: true},
		"the 65th key":         {keys: strings.Repeat(spare, 64) + publicKey(ciIssuer, "sig")},
		"a key for encryption": {keys: spare + publicKey(ciIssuer, "enc")},
	} {
		w := newWorld(time.Now)
		w.publish(ciIssuer, ciIssuer+"/keys", c.keys)
		if err := w.identify(t, ciIssuer, nil); (err == nil) != c.wantAccepted {
			t.Errorf("signed with %s: accepted %t (%v), want %t", name, err == nil, err, c.wantAccepted)
		}
	}
}

// TestWithdrawnKey checks that a node stops accepting a key that its issuer has withdrawn, even if
// no token with the new key arrives. The node looks after an hour, and again after ten seconds if
// the issuer was down.
func TestWithdrawnKey(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(time.Now)
		present := func() error {
			defer synctest.Wait() // for a fetch in the background
			return w.identify(t, ciIssuer, nil)
		}
		if err := present(); err != nil {
			t.Fatal(err)
		}
		clear(w.pages)
		time.Sleep(time.Hour)
		if err := present(); err != nil {
			t.Fatalf("while the issuer is down: %v", err)
		}

		w.publish(ciIssuer, ciIssuer+"/keys", publicKey("successor", "sig"))
		time.Sleep(10 * time.Second)
		present() // starts a fetch without waiting for it
		if present() == nil {
			t.Error("the withdrawn key is accepted, want a refusal")
		}
	})
}

// TestWithdrawnKeyAfterClockIsSetBack checks that keys which seem to come from the future are
// fetched again before they are used.
func TestWithdrawnKeyAfterClockIsSetBack(t *testing.T) {
	now := time.Now()
	w := newWorld(func() time.Time { return now })
	if err := w.identify(t, ciIssuer, nil); err != nil {
		t.Fatal(err)
	}
	w.publish(ciIssuer, ciIssuer+"/keys", publicKey("successor", "sig"))
	now = now.Add(-2 * time.Hour)
	if w.identify(t, ciIssuer, nil) == nil {
		t.Error("the withdrawn key is accepted, want a refusal")
	}
}

// TestCertificateOfIssuer checks that a node reads nothing from a server with an unknown authority.
func TestCertificateOfIssuer(t *testing.T) {
	server := httptest.NewUnstartedServer(http.NotFoundHandler())
	server.Config.ErrorLog = hclog.NewNullLogger().StandardLogger(nil)
	server.StartTLS()
	defer server.Close()
	err := New(hclog.NewNullLogger(), time.Now).get(t.Context(), server.URL, nil)
	if err == nil || !strings.Contains(err.Error(), "failed to verify certificate") {
		t.Errorf("got the error %v, want one about the certificate", err)
	}
}
