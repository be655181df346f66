package e2e_test

import (
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/client/clienttest"
)

// TestWatcherOfManual checks that the script in docs/registry/watching.md logs the current version and each bump in a browser, and
// that it starts over when the cluster is replaced by one with a shorter history.
func TestWatcherOfManual(t *testing.T) {
	page, err := os.ReadFile("../../../docs/registry/watching.md")
	if err != nil {
		t.Fatal(err)
	}
	_, script, _ := strings.Cut(string(page), "```js\n")
	script, _, _ = strings.Cut(script, "```")

	var backend atomic.Pointer[url.URL]
	useNewCluster := func(version string) *client.Client {
		srv := clienttest.New(t)
		srv.Seed(client.Entity{ID: "app", Type: "component", CurrentVersion: version, UpdateStrategy: "independent", DisplayName: "App"})
		target, _ := url.Parse(srv.URL)
		backend.Store(target)
		return srv.Client()
	}
	mux := http.NewServeMux()
	mux.Handle("/version/", &httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) {
		r.SetURL(backend.Load())
		r.Out.Header.Del("If-None-Match") // unlike real clusters, both have the same id, and so the same ETags
	}})
	mux.HandleFunc("/", func(w http.ResponseWriter, _ *http.Request) {
		io.WriteString(w, "<script>var logged = ''; console.log = value => { logged += JSON.stringify(value) }\n"+script+"</script>")
	})
	front := httptest.NewServer(mux)
	defer front.Close()
	defer front.CloseClientConnections()

	c := useNewCluster("1.0.0")
	p := newTab(t, newBrowser(t), front.URL)
	follow := func(current, next string) {
		p.until(`logged.includes('"currentVersion":"%s"')`, current)
		if _, err := c.BumpEntity(t.Context(), client.BumpRequest{Scope: client.Patch, EntityID: "app"}); err != nil {
			t.Fatal(err)
		}
		p.until(`logged.includes('"newVersion":"%s"')`, next)
	}
	follow("1.0.0", "1.0.1")
	c = useNewCluster("5.0.0")
	front.CloseClientConnections()
	follow("5.0.0", "5.0.1")
}
