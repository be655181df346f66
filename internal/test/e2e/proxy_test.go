package e2e_test

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/gorilla/websocket"

	"github.com/tesd/tesd/internal/test/loopback"
	"github.com/tesd/tesd/internal/test/testenv"
)

// A proxiedNode stands in for a node, so that it can fail in exactly one way.
type proxiedNode struct {
	*httptest.Server
	status  atomic.Int32 // of its responses, or hangUp
	applied atomic.Int32 // the requests that a real node might have applied
}

// hangUp makes a proxiedNode close the connection after it has read a request.
const hangUp = -1

// ServeHTTP answers with the path and the size of the request.
func (n *proxiedNode) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	size, _ := io.Copy(io.Discard, r.Body)
	status := int(n.status.Load())
	if status != http.StatusServiceUnavailable {
		n.applied.Add(1)
	}
	switch {
	case status == hangUp:
		panic(http.ErrAbortHandler)
	case status == http.StatusOK && websocket.IsWebSocketUpgrade(r):
		if conn, err := new(websocket.Upgrader).Upgrade(w, r, nil); err == nil {
			conn.Close()
		}
	default:
		w.WriteHeader(status)
		fmt.Fprintf(w, "%s %s with %d bytes", r.Method, r.URL, size)
	}
}

// A manualProxy is nginx with the configuration of the manual, in front of three nodes.
type manualProxy struct {
	t      *testing.T
	url    string
	nodes  []*proxiedNode
	chosen *proxiedNode // the one to which nginx sends this client
}

// startManualProxy starts nginx. It serves the nodes under a path, unless that is empty.
func startManualProxy(t *testing.T, path string) *manualProxy {
	page, err := os.ReadFile("../../../docs/cluster/operations.md")
	if err != nil {
		t.Fatal(err)
	}
	ports, err := loopback.Claim(1)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(ports.Release)
	dir, address := t.TempDir(), ports.Addresses[0]
	p := &manualProxy{t: t, url: "http://" + address + path}
	sites := string(regexp.MustCompile("(?s)```nginx\n(.*?)```").FindSubmatch(page)[1])
	sites = strings.Replace(sites, "listen 80", "listen "+address, 1)
	for i := range 3 {
		n := new(proxiedNode)
		n.status.Store(http.StatusOK)
		n.Server = httptest.NewServer(n)
		t.Cleanup(n.Close)
		p.nodes = append(p.nodes, n)
		sites = strings.ReplaceAll(sites, fmt.Sprint("127.0.0.1:", 8001+i), n.Listener.Addr().String())
	}
	if path != "" {
		rewrite := regexp.MustCompile("`(rewrite .*?)`").FindSubmatch(page)[1]
		sites = strings.Replace(sites, "location / {", "location "+path+"/ {", 1)
		sites = strings.Replace(sites, "}\n    location @any", string(rewrite)+"}\n    location @any", 1)
	}
	config := "daemon off; master_process off; pid nginx.pid; error_log stderr; events {} http { access_log off;"
	for _, kind := range []string{"client_body", "proxy", "fastcgi", "uwsgi", "scgi"} {
		config += kind + "_temp_path temporary;"
	}
	if err := os.WriteFile(filepath.Join(dir, "nginx.conf"), []byte(config+sites+"}"), 0o600); err != nil {
		t.Fatal(err)
	}
	testenv.Serve(t, exec.Command("nginx", "-e", "stderr", "-p", dir, "-c", "nginx.conf"), address)

	p.want("GET", "", "200 GET /version?a=b with 0 bytes")
	for _, n := range p.nodes {
		if n.applied.Swap(0) > 0 {
			p.chosen = n
		}
	}
	return p
}

// want sends a request, and checks how its status and body begin. header has a name and a value.
func (p *manualProxy) want(method, body, want string, header ...string) {
	p.t.Helper()
	req, err := http.NewRequestWithContext(p.t.Context(), method, p.url+"/version?a=b", strings.NewReader(body))
	if err != nil {
		p.t.Fatal(err)
	}
	if header != nil {
		req.Header.Set(header[0], header[1])
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		p.t.Fatal(err)
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if got := fmt.Sprintf("%d %s", resp.StatusCode, text); err != nil || !strings.HasPrefix(got, want) {
		p.t.Errorf("a %s gets %q and %v, want %q", method, got, err, want)
	}
}

// setAll gives all nodes the same status.
func (p *manualProxy) setAll(status int32) {
	for _, n := range p.nodes {
		n.status.Store(status)
	}
}

func (p *manualProxy) wantApplied(want int32) {
	p.t.Helper()
	var got int32
	for _, n := range p.nodes {
		got += n.applied.Load()
	}
	if got != want {
		p.t.Errorf("the nodes have applied %d requests, want %d", got, want)
	}
}

// TestManualsProxy checks that the manual's nginx configuration survives the failure of any one
// node, and never repeats a bump whose outcome is unknown.
func TestManualsProxy(t *testing.T) {
	testenv.SkipUnlessLong(t)
	testenv.Need(t, "nginx")
	t.Parallel()
	const accept, eventStream = "Accept", "text/event-stream"
	for name, story := range map[string]func(*manualProxy){
		"a node is not ready": func(p *manualProxy) {
			p.chosen.status.Store(http.StatusServiceUnavailable)
			for range p.nodes { // so that each node is the first to be tried again
				p.want("GET", "", "200 GET /version?a=b with 0 bytes")
				p.want("GET", "", "200 GET", accept, eventStream)
				p.want("POST", strings.Repeat("x", 1_000_000), "200 POST /version?a=b with 1000000 bytes")
			}
			p.wantApplied(9)
			conn, _, err := websocket.DefaultDialer.Dial("ws"+strings.TrimPrefix(p.url, "http")+"/watch", nil)
			if err != nil {
				p.t.Fatalf("opening a WebSocket: %v", err)
			}
			conn.Close()
		},
		"a node is down": func(p *manualProxy) {
			p.chosen.Close()
			p.want("POST", "{}", "200 POST")
			p.wantApplied(1)
		},
		"an election ends": func(p *manualProxy) {
			p.setAll(http.StatusServiceUnavailable)
			p.want("POST", "{}", "503 POST")
			p.want("POST", "{}", "503 POST")
			p.setAll(http.StatusOK)
			p.want("POST", "{}", "200 POST")
		},
		"a node dies during a bump": func(p *manualProxy) {
			p.chosen.status.Store(hangUp)
			p.want("POST", "{}", "502")
			p.wantApplied(1)
		},
		"the second node dies during a bump": func(p *manualProxy) {
			p.setAll(hangUp)
			p.chosen.status.Store(http.StatusServiceUnavailable)
			p.want("POST", "{}", "502")
			p.wantApplied(1)
		},
		"a node does not know the outcome": func(p *manualProxy) {
			p.chosen.status.Store(http.StatusGatewayTimeout)
			p.want("POST", "{}", "504 POST")
			p.wantApplied(1)
		},
		"all nodes are down": func(p *manualProxy) {
			for _, n := range p.nodes {
				n.Close()
			}
			p.want("GET", "", "200 retry: 2000", accept, eventStream)
			p.want("GET", "", "502")
		},
	} {
		t.Run(name, func(t *testing.T) { story(startManualProxy(t, "")) })
		t.Run(name+" under a path", func(t *testing.T) { story(startManualProxy(t, "/tesd")) })
	}
}
