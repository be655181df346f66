package httpapi_test

import (
	"bytes"
	"compress/gzip"
	"io"
	"io/fs"
	"strings"
	"testing"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cluster"
	"github.com/tesd/tesd/httpapi"
	"github.com/tesd/tesd/httpapi/web"
)

// TestPage checks that a browser gets the page and its files, with a policy that lets it connect only to the cluster's
// nodes.
func TestPage(t *testing.T) {
	node := newFakeNode(keepAll)
	node.members = []cluster.Member{{ID: "n2", Status: &cluster.Status{HTTPAddress: "https://n2.example"}}}
	h := startWith(t, node, func(*httpapi.Config) {})
	const browser = "Accept: application/xhtml+xml, Text/HTML;q=0.9, */*;q=0.8"
	page := h.get("/", browser)
	policy := page.header.Get("Content-Security-Policy")
	if page.status != 200 || !strings.HasPrefix(page.header.Get("Content-Type"), "text/html") ||
		!strings.HasSuffix(policy, "connect-src 'self' https://n2.example") || strings.Contains(policy, "unsafe") {
		t.Errorf("the page has the status %d and the headers %v", page.status, page.header)
	}
	if !strings.Contains(policy, "frame-ancestors 'none'") {
		t.Errorf("the policy is %q, want one that lets no other site frame the page", policy)
	}
	err := fs.WalkDir(web.Files, ".", func(name string, file fs.DirEntry, err error) error {
		if err != nil || file.IsDir() {
			return err
		}
		if r := h.get("/web/" + name); r.status != 200 || r.header.Get("X-Content-Type-Options") != "nosniff" {
			t.Errorf("%s: status %d, headers %v", name, r.status, r.header)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	if policy := h.get("/web/data/push-worker.js").header.Get("Content-Security-Policy"); !strings.HasSuffix(policy, " https://n2.example") {
		t.Errorf("the worker cannot fail over with the policy %q", policy)
	}

	// Other files, other paths, and clients that do not ask for HTML get a 404.
	for _, name := range []string{"other.js", "views", "web.go", ""} {
		h.get("/web/"+name).wantFailure(404, client.CodeNotFound)
	}
	for _, accept := range []string{"", "Accept: */*", "Accept: text/html;q=0", "Accept: application/json", "Accept: text/plain, text/*"} {
		h.get("/", accept).wantFailure(404, client.CodeNotFound)
	}
	h.post("/", "{}", browser).wantFailure(404, client.CodeNotFound)
	h.get("/version/", browser).wantFailure(404, client.CodeNotFound)
}

// TestPageIsCompressedOnRequest checks that a file is sent with gzip if and only if Accept-Encoding allows it.
func TestPageIsCompressedOnRequest(t *testing.T) {
	h := start(t)
	want, err := web.Files.ReadFile("page.css")
	if err != nil {
		t.Fatal(err)
	}
	for accepted, encoding := range map[string]string{"br, GZIP": "gzip", "gzip;q=0.5": "gzip", "gzip; q=0, br": "", "identity": ""} {
		r := h.get("/web/page.css", "Accept-Encoding: "+accepted)
		if r.header.Get("Content-Encoding") != encoding || r.header.Get("Vary") != "Accept-Encoding" {
			t.Fatalf("%s: headers %v", accepted, r.header)
		}
		var body io.Reader = strings.NewReader(r.body)
		if encoding != "" {
			if body, err = gzip.NewReader(body); err != nil {
				t.Fatal(err)
			}
		}
		if got, err := io.ReadAll(body); err != nil || !bytes.Equal(got, want) {
			t.Errorf("%s: the body differs from the file; error: %v", accepted, err)
		}
	}
}

// TestPageHasNoComments checks that a script loses only comments, and that its lines keep their numbers.
func TestPageHasNoComments(t *testing.T) {
	h := start(t)
	names, _ := fs.Glob(web.Files, "[dpv]*/*.js")
	for _, name := range append(names, "app.js") {
		source, err := web.Files.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		want, got := strings.Split(string(source), "\n"), strings.Split(h.get("/web/"+name).body, "\n")
		if len(got) != len(want) || got[0] != "" {
			t.Fatalf("%s has %d lines and starts with %q, want %d and no comment", name, len(got), got[0], len(want))
		}
		for i, line := range want {
			text := strings.TrimSpace(line)
			isComment := strings.HasPrefix(text, "//") || strings.HasPrefix(text, "*") || strings.HasPrefix(text, "/**") && !strings.Contains(text, "*/ ")
			if got[i] != line && !isComment {
				t.Errorf("%s:%d is %q, want %q", name, i+1, got[i], line)
			}
		}
	}
}
