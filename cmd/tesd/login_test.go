package main

import (
	"bytes"
	"encoding/pem"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tesd/tesd/client/clienttest"
	"github.com/tesd/tesd/cmd/tesd/internal/cli"
	"github.com/tesd/tesd/internal/test/testenv"
)

// TestLogin checks that a saved login is used until logout, and that a token goes only to endpoints that the user has chosen. A
// checkout's tesd.yaml alone must not attract it. Both servers lead to the same node, but the user logs in only to secure, and
// stranger fails the test if it sees a token.
func TestLogin(t *testing.T) {
	node := clienttest.New(t)
	target, _ := url.Parse(node.URL)
	secure := httptest.NewTLSServer(httputil.NewSingleHostReverseProxy(target))
	defer secure.Close()
	stranger := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Authorization") != "" {
			t.Errorf("%s was sent with a token", r.URL)
		}
		httputil.NewSingleHostReverseProxy(target).ServeHTTP(w, r)
	}))
	defer stranger.Close()

	home, checkout := t.TempDir(), t.TempDir()
	write := func(name, text string) string {
		path := filepath.Join(checkout, name)
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	const noInput = ""
	expect := func(code int, want, stdin, command string, env ...string) {
		t.Helper()
		var out bytes.Buffer
		a := &cli.App{Environ: append(env, "HOME="+home), Dir: filepath.Join(checkout, "packages"), Stdin: strings.NewReader(stdin), Stdout: &out, Stderr: &out}
		if got := a.Run(t.Context(), commands(a), strings.Fields(command)); got != code || !strings.Contains(out.String(), want) {
			t.Fatalf("tesd %s exited with %d, want %d and %q:\n%s", command, got, code, want, &out)
		}
	}
	env := []string{"TESD_ENDPOINTS=" + node.URL}
	admin := tesd(t, env, "token", "create", "admin", "--allow", "admin")
	reader := tesd(t, env, "token", "create", "reader", "--allow", "read")
	tesd(t, env, "migrate", "example-registry.json", "--registry", "ui")
	tesd(t, env, "token", "revoke", "anonymous")
	ca := write("ca.pem", string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: secure.Certificate().Raw})))
	login, saved := "login --ca-file "+ca+" --endpoints "+secure.URL, filepath.Join(home, ".config", "tesd", "logins.json")

	// Only a valid token is saved, in a private file.
	expect(cli.ExitUsage, "expected one token", noInput, login)
	expect(cli.ExitNotAllowed, "nothing was saved", "tesd_wrong", login)
	expect(cli.ExitDone, "Logged in to "+secure.URL, reader, login)
	if info, err := os.Stat(saved); err != nil || !testenv.HasMode(info, 0o600) {
		t.Fatalf("the saved file is %v, %v", info, err)
	}
	write("ca.pem", "") // the login has its own copy

	// The saved token may only read. A refusal says where its token came from, and TESD_TOKEN takes precedence.
	expect(cli.ExitDone, "registry tes-registry-v1", noInput, "list")
	expect(cli.ExitNotAllowed, "FORBIDDEN", noInput, "token list")
	expect(cli.ExitNotAllowed, "The token came from the login that is saved in "+saved+`. To replace it, run "tesd login"`,
		noInput, "token list")
	expect(cli.ExitNotAllowed, "TESD_TOKEN, which takes precedence over your saved login", noInput, "list", "TESD_TOKEN=tesd_revoked")
	expect(cli.ExitNotAllowed, "The token came from standard input", "tesd_wrong", "login")
	expect(cli.ExitDone, "reader", noInput, "token list", "TESD_TOKEN="+admin)

	// A second login replaces the token.
	expect(cli.ExitDone, "Logged in", admin, "login")
	expect(cli.ExitDone, "reader", noInput, "token list")

	// The login is not used if --endpoints includes a server that it does not cover.
	expect(cli.ExitNotAllowed, "UNAUTHENTICATED", noInput, "list --endpoints "+stranger.URL+","+secure.URL)

	// The flag overrides a variable that allows tokens without TLS. Because the registry is invalid,
	// nothing is sent in any case.
	expect(cli.ExitUsage, "use https://", noInput, "list --endpoints http://192.0.2.1 --registry ? --insecure=false",
		"TESD_TOKEN="+admin, "TESD_INSECURE_TOKEN=true")

	// An endpoint that only tesd.yaml names gets no token from any source. TESD_ENDPOINTS, which is env[0], overrides the file.
	write("tesd.yaml", "registry: ui\nendpoints: ["+stranger.URL+"]")
	expect(cli.ExitNotAllowed, "UNAUTHENTICATED", noInput, "list")
	expect(cli.ExitNotAllowed, "not sending your token", noInput, "list", "TESD_TOKEN="+admin)
	expect(cli.ExitNotAllowed, "not sending your token", noInput, "status --token-file "+write("token", admin))
	expect(cli.ExitNotAllowed, "The token came from TESD_TOKEN.", noInput, "list", "TESD_TOKEN="+admin)
	expect(cli.ExitNotAllowed, "not sending your token", noInput, "list --identity github")
	expect(cli.ExitDone, "registry ui", noInput, "list", "TESD_TOKEN="+admin, env[0])
	expect(cli.ExitDone, "Still logged in to "+secure.URL, noInput, "logout")

	// If tesd.yaml also names the endpoint of the login, only that one is used.
	write("tesd.yaml", "registry: ui\nendpoints: ["+stranger.URL+", "+secure.URL+"/]")
	expect(cli.ExitDone, "registry ui", noInput, "list")
	expect(cli.ExitDone, "registry ui", noInput, "list", "TESD_TOKEN="+admin)
	expect(cli.ExitNotFound, "other", noInput, "list", "TESD_REGISTRY=other")
	expect(cli.ExitDone, "Logged out", noInput, "logout")
	if _, err := os.Stat(saved); !os.IsNotExist(err) {
		t.Errorf("the file remains after logout: %v", err)
	}

	// A misspelled setting is an error, even if the endpoints come from the environment.
	write("tesd.yaml", "registy: ui")
	expect(cli.ExitFailed, "tesd.yaml:1", noInput, "list", env...)
}
