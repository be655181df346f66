package main

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/valyala/fasthttp"
)

// A conn is an HTTP connection to one node, which the first request opens. The client of net/http takes more
// CPU time, and the servers need that time, since they run on the same cores.
type conn struct {
	scheme   string
	client   fasthttp.HostClient
	request  fasthttp.Request
	response fasthttp.Response
}

func newConn(n node) *conn {
	scheme := "http://"
	if n.tls != nil {
		scheme = "https://"
	}
	c := &conn{scheme: scheme, client: fasthttp.HostClient{
		Addr: n.api, MaxConns: 1, MaxIdleConnDuration: time.Minute, MaxIdemponentCallAttempts: 1, IsTLS: n.tls != nil, TLSConfig: n.tls,
	}}
	if token := n.token(); token != "" {
		c.request.Header.Set("Authorization", "Bearer "+token)
	}
	return c
}

// token returns the token that a cluster with TLS makes for its administrator, or "" if there is none yet.
func (n node) token() string {
	files, _ := filepath.Glob(filepath.Join(n.data, "*", "admin-token")) // fails only for a bad pattern
	if n.tls == nil || len(files) == 0 {
		return ""
	}
	token, _ := os.ReadFile(files[0]) // without it, the next request fails
	return strings.TrimSpace(string(token))
}

// do sends a request and returns the body of the response, which is valid until the next request. It returns an error
// for any status but 200.
func (c *conn) do(method, path, body string) ([]byte, error) {
	c.request.Header.SetMethod(method)
	c.request.Header.SetContentType("application/json")
	c.request.SetRequestURI(c.scheme + c.client.Addr + path)
	c.request.SetBodyString(body)
	if err := c.client.DoTimeout(&c.request, &c.response, 15*time.Second); err != nil {
		return nil, fmt.Errorf("%s %s: %w", method, path, err)
	}
	if status := c.response.StatusCode(); status != fasthttp.StatusOK {
		return nil, fmt.Errorf("%s %s: status %d: %s", method, path, status, c.response.Body())
	}
	return c.response.Body(), nil
}

func (c *conn) close() { c.client.CloseIdleConnections() }

// call sends one request over a connection of its own, and decodes the response into to, unless that is nil.
func call(n node, method, path, body string, to any) error {
	c := newConn(n)
	defer c.close()
	text, err := c.do(method, path, body)
	if err != nil || to == nil {
		return err
	}
	return json.Unmarshal(text, to)
}
