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

// TestLogin follows a user through login, checkouts with a tesd.yaml, and logout. A second server, which the user never
// vouches for, must not see a token.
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

	expect(cli.ExitUsage, "expected one token", "", login)
	expect(cli.ExitNotAllowed, "nothing was saved", "tesd_wrong", login)
	expect(cli.ExitDone, "Logged in to "+secure.URL, reader, login)
	if info, err := os.Stat(saved); err != nil || !testenv.HasMode(info, 0o600) {
		t.Fatalf("the saved file is %v, %v", info, err)
	}
	write("ca.pem", "") // the login has its own copy
	expect(cli.ExitDone, "registry tes-registry-v1", "", "list")
	expect(cli.ExitNotAllowed, "FORBIDDEN", "", "token list")
	expect(cli.ExitNotAllowed, "The token came from the login that is saved in "+saved+`. To replace it, run "tesd login"`, "", "token list")
	expect(cli.ExitNotAllowed, "TESD_TOKEN, which takes precedence over your saved login", "", "list", "TESD_TOKEN=tesd_revoked")
	expect(cli.ExitNotAllowed, "The token came from standard input", "tesd_wrong", "login")
	expect(cli.ExitDone, "reader", "", "token list", "TESD_TOKEN="+admin)
	expect(cli.ExitDone, "Logged in", admin, "login")
	expect(cli.ExitDone, "reader", "", "token list")
	expect(cli.ExitNotAllowed, "UNAUTHENTICATED", "", "list --endpoints "+stranger.URL+","+secure.URL)

	write("tesd.yaml", "registry: ui\nendpoints: ["+stranger.URL+"]")
	expect(cli.ExitNotAllowed, "UNAUTHENTICATED", "", "list")
	expect(cli.ExitNotAllowed, "not sending your token", "", "list", "TESD_TOKEN="+admin)
	expect(cli.ExitNotAllowed, "not sending your token", "", "status --token-file "+write("token", admin))
	expect(cli.ExitNotAllowed, "The token came from TESD_TOKEN.", "", "list", "TESD_TOKEN="+admin)
	expect(cli.ExitNotAllowed, "not sending your token", "", "list --identity github")
	expect(cli.ExitDone, "registry ui", "", "list", "TESD_TOKEN="+admin, env[0])
	expect(cli.ExitDone, "Still logged in to "+secure.URL, "", "logout")

	write("tesd.yaml", "registry: ui\nendpoints: ["+stranger.URL+", "+secure.URL+"/]")
	expect(cli.ExitDone, "registry ui", "", "list")
	expect(cli.ExitDone, "registry ui", "", "list", "TESD_TOKEN="+admin)
	expect(cli.ExitNotFound, "other", "", "list", "TESD_REGISTRY=other")
	expect(cli.ExitDone, "Logged out", "", "logout")
	if _, err := os.Stat(saved); !os.IsNotExist(err) {
		t.Errorf("the file remains after logout: %v", err)
	}

	write("tesd.yaml", "registy: ui")
	expect(cli.ExitFailed, "tesd.yaml:1", "", "list", env...)
}
