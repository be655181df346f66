package httpapi_test

import (
	"strings"
	"testing"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cluster"
	"github.com/tesd/tesd/httpapi"
	"github.com/tesd/tesd/httpapi/web"
)

// TestPage fetches the web page and its files as a browser does, and checks that other clients get a 404.
func TestPage(t *testing.T) {
	node := newFakeNode(0)
	node.members = []cluster.Member{{ID: "n2", Status: &cluster.Status{HTTPAddress: "https://n2.example"}}}
	h := startWith(t, node, func(*httpapi.Config) {})
	const browser = "Accept: application/xhtml+xml, Text/HTML;q=0.9, */*;q=0.8"
	page := h.get("/", browser)
	policy := page.header.Get("Content-Security-Policy")
	if page.status != 200 || !strings.HasPrefix(page.header.Get("Content-Type"), "text/html") ||
		!strings.HasSuffix(policy, "connect-src 'self' https://n2.example") || strings.Contains(policy, "unsafe") {
		t.Errorf("the page has the status %d and the headers %v", page.status, page.header)
	}
	files, err := web.Files.ReadDir(".")
	if err != nil {
		t.Fatal(err)
	}
	for _, file := range files {
		if r := h.get("/web/" + file.Name()); r.status != 200 || r.header.Get("X-Content-Type-Options") != "nosniff" {
			t.Errorf("%s: status %d, headers %v", file.Name(), r.status, r.header)
		}
	}
	h.get("/web/other.js").wantFailure(404, client.CodeNotFound)
	for _, accept := range []string{"", "Accept: */*", "Accept: application/json", "Accept: text/plain, text/*"} {
		h.get("/", accept).wantFailure(404, client.CodeNotFound)
	}
	h.post("/", "{}", browser).wantFailure(404, client.CodeNotFound)
	h.get("/version/", browser).wantFailure(404, client.CodeNotFound)
}
