package client_test

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/tesd/tesd/client"
)

// TestTokenFollowsNoRedirect checks that a token goes only to the client's endpoints.
func TestTokenFollowsNoRedirect(t *testing.T) {
	other := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		t.Errorf("another server got a request with the credentials %q, want no request", r.Header.Get("Authorization"))
	}))
	defer other.Close()
	endpoint := httptest.NewServer(http.RedirectHandler(other.URL, http.StatusTemporaryRedirect))
	defer endpoint.Close()
	c, err := client.New([]string{endpoint.URL}, client.WithToken("secret"))
	if err != nil {
		t.Fatal(err)
	}

	_, err = c.Health(t.Context())

	if err == nil || !strings.Contains(err.Error(), "a redirect to") {
		t.Errorf("got the error %v, want one about the redirect", err)
	}
}

// TestMalformedTokenIsNotSent checks that text which cannot be a token stays with the client. It
// may be another secret, from the wrong file or variable.
func TestMalformedTokenIsNotSent(t *testing.T) {
	s := &script{nodes: []node{done}}
	c := newClient(t, []string{"https://n1"}, client.WithToken("two words"), client.WithHTTPClient(&http.Client{Transport: s}))
	if _, err := bump(t, c); err == nil || len(s.attempts) != 0 {
		t.Errorf("got the error %v after %d requests, want an error before the first", err, len(s.attempts))
	}
}

// TestCredentialsInEndpoints checks that an endpoint with credentials is refused, even if it is no
// valid URL, and that the error does not repeat them.
func TestCredentialsInEndpoints(t *testing.T) {
	for _, endpoint := range []string{"https://user:hunter2@n1.example", "https://user:hunter2@n1.example:port", "https://git@n1.example"} {
		_, err := client.New([]string{endpoint})
		if err == nil || !strings.Contains(err.Error(), "must not have credentials") || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%s: got the error %v, want a refusal without the password", endpoint, err)
		}
	}
}
