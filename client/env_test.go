package client_test

import (
	"encoding/pem"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/client/clienttest"
)

// setEnv sets the given variables, and clears the other ones that NewFromEnv reads.
func setEnv(t *testing.T, variables ...string) {
	for _, name := range []string{"ENDPOINTS", "REGISTRY", "TOKEN", "IDENTITY", "CA_FILE", "INSECURE_TOKEN"} {
		t.Setenv("TESD_"+name, "")
	}
	for _, variable := range variables {
		name, value, _ := strings.Cut(variable, "=")
		t.Setenv(name, value)
	}
}

// TestNewFromEnv checks that NewFromEnv takes the endpoints, the CA, the registry and the credentials from the
// environment. A token wins over an identity, and options win over the environment.
func TestNewFromEnv(t *testing.T) {
	// The node echoes the path and the Authorization header as the actor.
	node := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Tes-Request-Id", "1")
		w.Header().Set("Content-Type", "application/json")
		fmt.Fprintf(w, `{"actor": "%s %s", "allow": []}`, r.URL.Path, r.Header.Get("Authorization"))
	}))
	defer node.Close()

	// A stand-in for GitHub issues tokens that name their audience.
	github := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprintf(w, `{"value": "job-for-%s"}`, r.FormValue("audience"))
	}))
	defer github.Close()
	ca := filepath.Join(t.TempDir(), "ca.crt")
	if err := os.WriteFile(ca, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: node.Certificate().Raw}), 0o600); err != nil {
		t.Fatal(err)
	}
	t.Setenv("ACTIONS_ID_TOKEN_REQUEST_URL", github.URL)
	t.Setenv("ACTIONS_ID_TOKEN_REQUEST_TOKEN", "secret")

	for _, test := range []struct {
		env     string
		options []client.Option
		want    string
	}{
		{"TESD_REGISTRY=ui TESD_TOKEN=abc TESD_IDENTITY=github", nil, "/registries/ui/version/access Bearer abc"},
		{"TESD_IDENTITY=github:prod", nil, "/version/access Bearer job-for-prod"},
		{
			"TESD_REGISTRY=ui TESD_IDENTITY=unknown",
			[]client.Option{client.WithRegistry("api"), client.WithToken("own"), client.WithHTTPClient(node.Client())},
			"/registries/api/version/access Bearer own",
		},
	} {
		setEnv(t, append(strings.Fields(test.env), "TESD_ENDPOINTS="+node.URL+", "+node.URL, "TESD_CA_FILE="+ca)...)
		c, err := client.NewFromEnv(test.options...)
		if err != nil {
			t.Fatalf("%s: %v", test.env, err)
		}
		if got, err := c.Access(t.Context()); err != nil || got.Actor != test.want {
			t.Errorf("%s: the node saw %+v, %v; want %q", test.env, got, err, test.want)
		}
	}
}

// TestNewFromEnvErrors checks that NewFromEnv says what is wrong with an environment that it cannot use.
func TestNewFromEnvErrors(t *testing.T) {
	for env, want := range map[string]string{
		"": "TESD_ENDPOINTS is not set",
		"TESD_ENDPOINTS=n1.example TESD_CA_FILE=missing.crt": "TESD_CA_FILE: open missing.crt",
		"TESD_ENDPOINTS=n1.example TESD_CA_FILE=env.go":      "env.go contains no PEM certificate",
		"TESD_ENDPOINTS=n1.example TESD_IDENTITY=gitlab":     `TESD_IDENTITY "gitlab" is not github`,
		"TESD_ENDPOINTS=http://n1.example TESD_TOKEN=abc":    "cleartext",
		"TESD_ENDPOINTS=http://192.0.2.1 TESD_TOKEN=abc":     "cleartext",
	} {
		setEnv(t, strings.Fields(env)...)
		if _, err := client.NewFromEnv(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", env, err, want)
		}
	}

	// TESD_INSECURE_TOKEN allows a token without TLS.
	setEnv(t, "TESD_ENDPOINTS=http://n1.example", "TESD_TOKEN=abc", "TESD_INSECURE_TOKEN=true")
	if _, err := client.NewFromEnv(); err != nil {
		t.Error(err)
	}
}

// A program may not know that the environment has a token, so an error about that token names the variable.
func TestErrorNamesTokenVariable(t *testing.T) {
	for name, token := range map[string]string{"refused": "tesd_revoked", "malformed": "two words"} {
		t.Run(name, func(t *testing.T) {
			srv := clienttest.New(t)
			srv.FailNext(1, client.CodeUnauthenticated)
			setEnv(t, "TESD_ENDPOINTS="+srv.URL, "TESD_TOKEN="+token)
			c, err := client.NewFromEnv()
			if err != nil {
				t.Fatal(err)
			}

			_, err = c.Put(t.Context(), client.Entity{ID: "api", CurrentVersion: "1.0.0"})

			if want := "; the token came from TESD_TOKEN"; err == nil || !strings.HasSuffix(err.Error(), want) {
				t.Errorf("Put returns %v, want an error that ends in %q", err, want)
			}
		})
	}
}
