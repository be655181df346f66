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
)

func TestWatchFollowsCAFile(t *testing.T) {
	t.Parallel()
	node := clienttest.New(t)
	tesd(t, nil, "migrate", "example-registry.json", "--endpoints", node.URL)
	target, _ := url.Parse(node.URL)
	secure := httptest.NewTLSServer(httputil.NewSingleHostReverseProxy(target))
	defer secure.Close()
	dir := t.TempDir()
	tesd(t, nil, "cert", "ca", "--dir", dir)
	file := filepath.Join(dir, "ca.crt")

	watcher := start(t, nil, "watch", "--endpoints", secure.URL, "--ca-file", file, "--since", "0", "--exec", "echo handled $TESD_REVISION >&2")
	watcher.log.await(t, "unknown authority")
	if err := os.WriteFile(file, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: secure.Certificate().Raw}), 0o600); err != nil {
		t.Fatal(err)
	}
	watcher.log.await(t, "handled 1")
}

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
