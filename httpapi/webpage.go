package httpapi

import (
	"bytes"
	"compress/gzip"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"html"
	"io/fs"
	"net/http"
	"path"
	"regexp"
	"strconv"
	"strings"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/httpapi/web"
)

// wantsPage reports whether r is a browser's request for the web page. Other clients get a 404 at that path.
func wantsPage(r *http.Request) bool {
	if r.URL.Path != "/" || r.Method != http.MethodGet && r.Method != http.MethodHead {
		return false
	}
	return accepts(r.Header["Accept"], "text/html")
}

// accepts reports whether a header such as Accept names a value, and does not refuse it with the weight q=0.
func accepts(header []string, value string) bool {
	for item := range strings.SplitSeq(strings.Join(header, ","), ",") {
		name, parameters, _ := strings.Cut(item, ";")
		if strings.EqualFold(strings.TrimSpace(name), value) {
			weight, err := strconv.ParseFloat(strings.TrimPrefix(strings.TrimSpace(parameters), "q="), 64)
			return err != nil || weight > 0 // a missing weight means 1
		}
	}
	return false
}

// page serves the web page or one of its assets. The content security policy allows requests to every node, so that
// the page can fail over.
func (s *Server) page(c *call) (*response, error) {
	name := c.r.PathValue("file")
	if c.r.URL.Path == "/" {
		name = "index.html"
	}
	assets, err := s.pageAssets()
	if err != nil {
		return nil, err
	}
	body, exists := assets.plain[name]
	if !exists {
		return nil, &failure{code: client.CodeNotFound, message: "there is no such route"}
	}
	scripts := "'self'"
	if name == "index.html" {
		nonce := rand.Text()
		scripts += " 'nonce-" + nonce + "'"
		body = bytes.ReplaceAll(body, []byte("{nonce}"), []byte(nonce))
		body = bytes.Replace(body, []byte("{importMap}"), assets.importMap, 1)
	}
	policy := "default-src 'none'; script-src " + scripts + "; style-src 'self'; img-src data:; base-uri 'none'; form-action 'none'; " +
		"frame-ancestors 'none'; connect-src 'self'"
	if name == "index.html" || name == "data/push-worker.js" { // a worker has a policy of its own
		nodes := strings.Join(s.originsOfNodes(c.r.Context()), " ")
		policy += " " + nodes
		body = bytes.Replace(body, []byte("{nodes}"), []byte(html.EscapeString(nodes)), 1)
	}
	c.w.Header().Set("Content-Security-Policy", policy)
	c.w.Header().Set("X-Content-Type-Options", "nosniff")
	c.w.Header().Add("Vary", "Accept-Encoding")
	if accepts(c.r.Header["Accept-Encoding"], "gzip") {
		c.w.Header().Set("Content-Encoding", "gzip")
		if name == "index.html" {
			body = compress(body)
		} else {
			body = assets.compressed[name]
		}
	}
	media := map[string]string{".html": "text/html", ".css": "text/css", ".js": "text/javascript"}[path.Ext(name)]
	return &response{contentType: media + "; charset=utf-8", body: body}, nil
}

// pageAssets holds what is derived from the files of the page. A server prepares it once, because compressing the files takes
// longer than answering all other requests of a visit.
type pageAssets struct {
	// importMap has the hash of each module. During an upgrade, a proxy can send the requests of one page to nodes of two
	// releases. The browser then refuses the modules that differ, so it never runs a mixture.
	importMap []byte

	plain, compressed map[string][]byte // by name; only index.html differs between responses
}

// newPageAssets hashes and compresses the files of the page.
func newPageAssets() (*pageAssets, error) {
	assets := &pageAssets{plain: make(map[string][]byte), compressed: make(map[string][]byte)}
	integrity := make(map[string]string)
	err := fs.WalkDir(web.Files, ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		body, err := web.Files.ReadFile(name)
		if err != nil {
			return err
		}
		if path.Ext(name) == ".js" && path.Dir(name) != "libraries" {
			body = withoutComments(body)
		}
		assets.plain[name] = body
		assets.compressed[name] = compress(body)
		if path.Ext(name) == ".js" {
			hash := sha256.Sum256(body)
			integrity["./web/"+name] = "sha256-" + base64.StdEncoding.EncodeToString(hash[:])
		}
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("reading the files of the page: %w", err)
	}
	assets.importMap, err = json.Marshal(map[string]any{"integrity": integrity})
	return assets, err
}

// lineComments matches the comments that have their lines to themselves.
var lineComments = regexp.MustCompile(`(?m)^ *(//.*|/\*\*([^*]|\*+[^*/])*\*+/)$`)

// withoutComments empties the lines of a script that have only a comment, which are a quarter of
// the page. The other lines keep their numbers, so that the browser's errors match the source.
func withoutComments(script []byte) []byte {
	return lineComments.ReplaceAllFunc(script, func(comment []byte) []byte {
		return bytes.Repeat([]byte("\n"), bytes.Count(comment, []byte("\n")))
	})
}

// compress returns data in the format of gzip.
func compress(data []byte) []byte {
	var buffer bytes.Buffer
	w, _ := gzip.NewWriterLevel(&buffer, gzip.BestCompression) // the level is valid
	w.Write(data)                                              // writing to a buffer cannot fail
	w.Close()
	return buffer.Bytes()
}
