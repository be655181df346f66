package httpapi_test

import (
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cluster"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/httpapi"
)

// TestPagesOfOtherServers checks that a web page may read and write only if it comes from a node of the cluster or from an
// allowed origin. The scheme and the port must match, and localhost counts as 127.0.0.1.
func TestPagesOfOtherServers(t *testing.T) {
	node := newFakeNode(keepAll)
	node.members = []cluster.Member{
		{ID: "n1", Status: &cluster.Status{HTTPAddress: "10.0.0.1:8001"}},
		{ID: "n2", Status: &cluster.Status{HTTPAddress: "https://n2.example"}},
		{ID: "n3", Status: &cluster.Status{HTTPAddress: "127.0.0.1:8003"}},
		{ID: "n4"},
		{ID: "n5", Status: &cluster.Status{HTTPAddress: "http://localhost:8005"}},
	}
	h := startWith(t, node, func(cfg *httpapi.Config) { cfg.AllowedOrigins = []string{"https://CI.example:443"} })
	h.http = http.DefaultClient // the OpenAPI document leaves out what is between browsers and servers
	for origin, shares := range map[string]bool{
		"http://10.0.0.1:8001":            true,
		"https://n2.example":              true,
		"https://ci.example":              true,
		"http://localhost:8003":           true,
		"http://localhost:8004":           false,
		"http://localhost:8005":           true,
		"http://n2.example":               false,
		"https://evil.example":            false,
		"http://127.0.0.1:1":              false, // this node's host with another port
		"https://ci.example.evil.example": false,
		"null":                            false,
	} {
		header := "Origin: " + origin
		want := ""
		if shares {
			want = origin
		}
		if got := h.get("/version/health", header).header.Get("Access-Control-Allow-Origin"); got != want {
			t.Errorf("a page from %s reads with the permission %q", origin, got)
		}
		asked := h.do("OPTIONS", "/version/bump", "", header, "Access-Control-Request-Method: POST")
		if got := asked.header.Get("Access-Control-Allow-Origin"); got != want || (asked.status == 200) != shares {
			t.Errorf("a page from %s gets %d and the permission %q to bump", origin, asked.status, got)
		}
		if got := asked.header.Get("Vary"); shares && got != "Origin" {
			t.Errorf("the permission for %s varies by %q, want Origin, so that no cache shares it", origin, got)
		}
		// A browser sends a request without a body unasked.
		r := h.post("/cluster/transfer", "", header, "Content-Type: ")
		if shares && r.status != 200 {
			t.Errorf("a page from %s cannot transfer leadership: %d", origin, r.status)
		} else if !shares {
			r.wantFailure(403, client.CodeForbidden)
		}
	}
}

// TestPagesOfFormerMembers checks that the pages of a replaced node lose their access when the node
// next asks for the members. Requests make it ask at most every ten seconds.
func TestPagesOfFormerMembers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := startOnPipes(t, func(*httpapi.Config) {})
		wantAccess := func(when, origin string, want bool) {
			t.Helper()
			if got := h.get("/livez", "Origin: "+origin).header.Get("Access-Control-Allow-Origin") != ""; got != want {
				t.Errorf("%s, a page from %s has access: %t, want %t", when, origin, got, want)
			}
		}
		h.node.members = []cluster.Member{{ID: "n2", Status: &cluster.Status{HTTPAddress: "n2:8001"}}}
		wantAccess("at first", "http://n2:8001", true)

		h.node.members = []cluster.Member{{ID: "n3", Status: &cluster.Status{HTTPAddress: "n3:8001"}}}
		h.get("/", "Accept: text/html")
		wantAccess("right after the change", "http://n3:8001", false)

		time.Sleep(11 * time.Second)
		wantAccess("later", "http://n3:8001", true)
		wantAccess("later", "http://n2:8001", false)
	})
}

// getAt sends a GET request that names a host.
func (h *harness) getAt(host, path string, headers ...string) *reply {
	h.t.Helper()
	req, err := http.NewRequestWithContext(h.t.Context(), "GET", h.url+path, nil)
	if err != nil {
		h.t.Fatal(err)
	}
	req.Host = host
	return h.send(req, headers)
}

// TestHostNames checks that a plain request without a token cannot name a host that a stranger may
// own, and point at this node (DNS rebinding).
func TestHostNames(t *testing.T) {
	node := start(t).node
	node.status.HTTPAddress = "n1.corp.example:8001"
	h := startWith(t, node, func(cfg *httpapi.Config) { cfg.AllowedOrigins = []string{"https://Versions.example"} })
	for host, want := range map[string]int{
		"localhost:8001": 200, "LOCALHOST.": 200, "tesd.localhost:8001": 200, "127.0.0.1:8001": 200, "[::1]:8001": 200,
		"laptop:8001": 200, "host.docker.internal:8001": 200, "n1.corp.example": 200, "versions.example:8001": 200,
		"evil.example:8001": 403, "evil.example.": 403, "127.0.0.1.evil.example:8001": 403, "a.localhost.example": 403,
		"a.internal.example": 403, "a.versions.example": 403, "tesd.default.svc.cluster.local": 403,
	} {
		if r := h.getAt(host, "/version/registry"); r.status != want {
			t.Errorf("a request for %s gets %d, want %d", host, r.status, want)
		}
	}
}

// TestOtherHostNamesNeedAToken checks what passes under any name: probes, the page, from which a
// user signs in, and a valid token.
func TestOtherHostNamesNeedAToken(t *testing.T) {
	const host = "proxy.example"
	h := start(t)
	for _, path := range []string{"/livez", "/readyz", "/version/health", "/"} {
		if r := h.getAt(host, path, "Accept: text/html"); r.status != 200 {
			t.Errorf("%s gets %d, want 200", path, r.status)
		}
	}
	h.getAt(host, "/version/ws", upgradeHeaders()...).wantFailure(403, client.CodeForbidden)
	h.getAt(host, "/cluster", bearer("made-up")).wantFailure(403, client.CodeForbidden)

	h.grant("ci", "read")
	decodeAs[client.RegistryResponse](h.getAt(host, "/version/registry", bearer("ci")))
}

// TestNodeOnLoopbackIsOpenOnlyLocally checks that a proxy does not pass on the full access that
// callers without a token have on the node's own machine.
func TestNodeOnLoopbackIsOpenOnlyLocally(t *testing.T) {
	h := startWith(t, start(t).node, func(cfg *httpapi.Config) {
		cfg.LocalOnly, cfg.AllowedOrigins = true, []string{"http://versions.example"}
	})
	h.grant("ci", "admin")
	for _, c := range []struct {
		host, header string
		want         int
	}{
		{host: "127.0.0.2:8001", want: 200},
		{host: "[::1]", want: 200},
		{host: "LOCALHOST.", want: 200},
		{host: "tesd.localhost", want: 200},
		{host: "host.docker.internal:8001", want: 200},
		{host: "versions.example", header: "X-Forwarded-For: 192.0.2.7", want: 200},
		{host: "192.0.2.1", header: bearer("ci"), want: 200},
		{host: "192.0.2.1", want: 403},
		{host: "tesd", want: 403},
		{host: "tesd.internal", want: 403},
		{host: "localhost", header: "X-Forwarded-For: 192.0.2.7", want: 403},
		{host: "127.0.0.1:8001", header: "Forwarded: for=192.0.2.7", want: 403},
	} {
		if r := h.getAt(c.host, "/version/registry", c.header); r.status != c.want {
			t.Errorf("a request for %s with %q gets %d, want %d", c.host, c.header, r.status, c.want)
		}
	}

	// What an administrator grants to anonymous does not depend on where the node listens.
	h.change(fsm.AllowAccess{Grant: fsm.Grant{Name: fsm.Anonymous, Rules: []fsm.Rule{{Verb: fsm.VerbRead}}}})
	decodeAs[client.RegistryResponse](h.getAt("192.0.2.1", "/version/registry", "X-Forwarded-For: 192.0.2.7"))
}

// TestForeignPageNeedsAToken checks that a page which a proxy lets past the browser's own checks
// cannot write without a token.
func TestForeignPageNeedsAToken(t *testing.T) {
	const bump, foreign = `{"scope":"patch","entityId":"global:main"}`, "Origin: http://site.example"
	h := start(t)
	h.grant("ci", "admin")

	h.post("/version/bump", bump, foreign).wantFailure(403, client.CodeForbidden)
	decodeAs[client.BumpResponse](h.post("/version/bump", bump, "Origin: "+h.url))
	decodeAs[client.BumpResponse](h.post("/version/bump", bump, foreign, bearer("ci")))
}
