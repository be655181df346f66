package client_test

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/internal/transport"
)

// clientWithProxy returns a client with the default settings, except that it uses a proxy even for loopback addresses.
func clientWithProxy(t *testing.T, endpoint string, proxy *httptest.Server) *client.Client {
	h := transport.NewClient(nil)
	transport.Of(h).Proxy = http.ProxyURL(&url.URL{Scheme: "http", User: url.UserPassword("me", "secret"), Host: proxy.Listener.Addr().String()})
	return newClient(t, []string{endpoint}, client.WithHTTPClient(h))
}

// TestErrorsNameProxy checks that when a proxy refuses a connection or is down, the errors of a request and of a watch
// name the proxy, without its password.
func TestErrorsNameProxy(t *testing.T) {
	refusing := func(statusLine string) *httptest.Server {
		proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			conn, _, _ := http.NewResponseController(w).Hijack()
			io.WriteString(conn, "HTTP/1.1 "+statusLine+"\r\nConnection: close\r\nContent-Length: 0\r\n\r\n")
			conn.Close()
		}))
		t.Cleanup(proxy.Close)
		return proxy
	}
	stopped := refusing("")
	for _, test := range []struct {
		scheme string
		proxy  *httptest.Server
		want   string
	}{
		{"https", refusing("403 Forbidden"), "the proxy refused the connection with status 403 Forbidden"},
		{"https", refusing("407"), "the proxy refused the connection with status 407"},
		{"http", refusing("403 Forbidden"), "not tesd: status 403"},
		{"https", stopped, "the proxy cannot be reached"},
		{"http", stopped, "the proxy cannot be reached"},
	} {
		stopped.Close()
		address := test.proxy.Listener.Addr().String()
		c := clientWithProxy(t, test.scheme+"://"+address, test.proxy)
		_, requestErr := c.Health(t.Context())
		var watchErr error
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		for range c.Watch(ctx, client.WatchOptions{Trouble: func(err error) { watchErr = err; cancel() }}) {
		}
		cancel()
		for _, err := range []error{requestErr, watchErr} {
			if err == nil || !strings.Contains(err.Error(), test.want) || !strings.Contains(err.Error(), "(through the proxy "+address+")") {
				t.Errorf("%s: got %v, want %q and the proxy's address without its password", test.scheme, err, test.want)
			}
		}
	}
}

// TestWatchThroughProxyWithoutTunnels checks that a watch works, and reports no trouble, through a proxy that passes requests on
// but refuses CONNECT. Many do so for ports other than 443.
func TestWatchThroughProxyWithoutTunnels(t *testing.T) {
	srv, _ := serverAtRevision1(t)
	target, err := url.Parse(srv.URL)
	if err != nil {
		t.Fatal(err)
	}
	forward := httputil.NewSingleHostReverseProxy(target)
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodConnect {
			w.WriteHeader(http.StatusForbidden)
			return
		}
		forward.ServeHTTP(w, r)
	}))
	defer proxy.Close()
	for e, err := range clientWithProxy(t, srv.URL, proxy).Watch(t.Context(), client.WatchOptions{Trouble: func(err error) { t.Fatal(err) }}) {
		if err != nil || e.Revision != 1 {
			t.Errorf("got %+v, %v", e, err)
		}
		break
	}
}
