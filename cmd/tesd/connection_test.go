package main

import (
	"encoding/pem"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tesd/tesd/client/clienttest"
	"github.com/tesd/tesd/internal/test/testenv"
)

// TestWatchFollowsCAFile checks that a running watch picks up a new CA file without a restart.
func TestWatchFollowsCAFile(t *testing.T) {
	testenv.Need(t, "sh")
	t.Parallel()
	node := clienttest.New(t)
	tesd(t, nil, "migrate", "example-registry.json", "--endpoints", node.URL)
	target, _ := url.Parse(node.URL)
	secure := httptest.NewTLSServer(httputil.NewSingleHostReverseProxy(target))
	defer secure.Close()
	dir := t.TempDir()
	tesd(t, nil, "cert", "ca", "--dir", dir)
	file := filepath.Join(dir, "ca.crt")

	// At first, the file has a CA that did not sign the server's certificate.
	watcher := start(t, nil, "watch", "--endpoints", secure.URL, "--ca-file", file, "--since", "0", "--exec", "echo handled $TESD_REVISION >&2")
	watcher.log.await(t, "unknown authority")

	// Once the file has the right certificate, the watch gets revision 1.
	if err := os.WriteFile(file, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: secure.Certificate().Raw}), 0o600); err != nil {
		t.Fatal(err)
	}
	watcher.log.await(t, "handled 1")
}

// TestRefusingProxyIsNamed checks that if HTTPS_PROXY refuses the connection, the command says so and suggests
// NO_PROXY.
func TestRefusingProxyIsNamed(t *testing.T) {
	t.Parallel()
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusForbidden) }))
	defer proxy.Close()
	// Loopback addresses bypass a proxy, but 0.0.0.0 does not.
	endpoint := fmt.Sprint("https://0.0.0.0:", proxy.Listener.Addr().(*net.TCPAddr).Port)
	cmd := exec.Command(commandName, "list", "--endpoints", endpoint) // a process of its own, because net/http reads these variables once
	cmd.Env = append(os.Environ(), "HTTPS_PROXY="+proxy.URL, "NO_PROXY=", "no_proxy=")
	out, _ := cmd.CombinedOutput()
	for _, want := range []string{"the proxy refused the connection with status 403", "add the nodes' hosts to NO_PROXY"} {
		if !strings.Contains(string(out), want) {
			t.Errorf("the output lacks %q:\n%s", want, out)
		}
	}
}

// TestDiffReportsFailedLookups checks that a failed request does not make a renamed entity look like two entities.
func TestDiffReportsFailedLookups(t *testing.T) {
	t.Parallel()
	node := clienttest.New(t)
	env := []string{"TESD_ENDPOINTS=" + node.URL}
	tesd(t, env, "create", "auth", "1.0.0")
	tesd(t, env, "rename", "auth", "identity")
	tesd(t, env, "bump", "minor", "identity")
	target, _ := url.Parse(node.URL)
	for _, route := range []string{"/version/compare", "/version/entities/"} {
		proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if strings.HasPrefix(r.URL.Path, route) {
				w.WriteHeader(http.StatusInternalServerError)
				return
			}
			httputil.NewSingleHostReverseProxy(target).ServeHTTP(w, r)
		}))
		defer proxy.Close()
		var out strings.Builder
		if code := run(t.Context(), []string{"diff", "auth@1.0.0", "identity@1.1.0", "--endpoints", proxy.URL}, nil, nil, &out, &out); code == 0 {
			t.Errorf("diff exited with 0 although %s failed:\n%s", route, &out)
		}
	}
}
