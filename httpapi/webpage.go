package httpapi

import (
	"bytes"
	"html"
	"net/http"
	"path"
	"strings"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/httpapi/web"
)

// wantsPage reports whether r is a browser's request for the web page. Other clients get a 404 at that path.
func wantsPage(r *http.Request) bool {
	if r.URL.Path != "/" || r.Method != http.MethodGet && r.Method != http.MethodHead {
		return false
	}
	for media := range strings.SplitSeq(strings.Join(r.Header["Accept"], ","), ",") {
		media, _, _ = strings.Cut(media, ";")
		if strings.EqualFold(strings.TrimSpace(media), "text/html") {
			return true
		}
	}
	return false
}

// page serves the web page or one of its assets. The content security policy allows requests to every node, so that
// the page can fail over.
func (s *Server) page(c *call) (*response, error) {
	name := c.r.PathValue("file")
	if name == "" {
		name = "index.html"
	}
	body, err := web.Files.ReadFile(name)
	if err != nil {
		return nil, &failure{code: client.CodeNotFound, message: "there is no such route"}
	}
	policy := "default-src 'none'; script-src 'self'; style-src 'self'; img-src data:; base-uri 'none'; form-action 'none'; " +
		"frame-ancestors 'none'; connect-src 'self'"
	if name == "index.html" || name == "push-worker.js" { // a worker has a policy of its own
		nodes := strings.Join(s.originsOfNodes(c.r.Context()), " ")
		policy += " " + nodes
		body = bytes.Replace(body, []byte("{nodes}"), []byte(html.EscapeString(nodes)), 1)
	}
	c.w.Header().Set("Content-Security-Policy", policy)
	c.w.Header().Set("X-Content-Type-Options", "nosniff")
	media := map[string]string{".html": "text/html", ".css": "text/css", ".js": "text/javascript"}[path.Ext(name)]
	return &response{contentType: media + "; charset=utf-8", body: body}, nil
}
