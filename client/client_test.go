package client_test

import (
	"context"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/tesd/tesd/client"
)

// TestNewNamesAllFaults checks that New reports every invalid endpoint and option in one error.
func TestNewNamesAllFaults(t *testing.T) {
	tests := []struct {
		name      string
		endpoints []string
		options   []client.Option
		want      []string // parts of the error, none for success
	}{
		{name: "one", endpoints: []string{"http://127.0.0.1:8001"}},
		{name: "below a path", endpoints: []string{"https://tesd.example/a/b/"}},
		{name: "none", want: []string{"no endpoint"}},
		{
			name:      "every endpoint",
			endpoints: []string{"http:/a", "a:b", "ftp://a", "http://", "http://a/?q=1", "http://u:p@a", "http://a:b", "http://a:70000", `"http://a"`},
			want:      []string{`"http:/a"`, `"a:b"`, `"ftp://a"`, `"http://"`, `"http://a/?q=1"`, `"http://a": must not have credentials`, `"http://a:b"`, `"http://a:70000": the port`, "begins with a quote"},
		},
		{
			name:    "with options",
			options: []client.Option{client.WithRegistry("-a"), client.WithTimeout(0)},
			want:    []string{"no endpoint", `"-a"`, "timeout 0s"},
		},
		{
			name:      "long registry id",
			endpoints: []string{"http://a"},
			options:   []client.Option{client.WithRegistry(strings.Repeat("a", 65))},
			want:      []string{"not a registry id"},
		},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			_, err := client.New(test.endpoints, test.options...)
			if (err == nil) != (test.want == nil) {
				t.Fatalf("got error %v, want %q", err, test.want)
			}
			for _, part := range test.want {
				if !strings.Contains(err.Error(), part) {
					t.Errorf("error %q does not name %s", err, part)
				}
			}
		})
	}
}

// TestEndpointsWithoutScheme checks that only endpoints on loopback do without TLS.
func TestEndpointsWithoutScheme(t *testing.T) {
	for endpoint, want := range map[string]string{
		"127.0.0.1:8001": "http://127.0.0.1:8001",
		"localhost":      "http://localhost",
		"[::1]:8001/":    "http://[::1]:8001",
		"10.0.0.1:8001":  "https://10.0.0.1:8001",
		"n1.example/a/b": "https://n1.example/a/b",
		"HTTP://n1:8001": "http://n1:8001",
	} {
		s := &script{nodes: []node{forbidden}}
		_, err := bump(t, newClient(t, []string{endpoint}, client.WithHTTPClient(&http.Client{Transport: s})))
		if got, ok := errors.AsType[*client.Error](err); !ok || got.Endpoint != want {
			t.Errorf("%s: got %v, want a response from %s", endpoint, err, want)
		}
	}
}

// TestWrongCallsAreNotSent checks that the client itself refuses calls that a server could misunderstand. The key of a case is a
// part of the expected error. Nothing listens at the endpoint, so a call that was sent would give ErrUnavailable.
func TestWrongCallsAreNotSent(t *testing.T) {
	c, err := client.New([]string{"http://127.0.0.1:1"})
	if err != nil {
		t.Fatal(err)
	}
	ctx := t.Context()
	for want, call := range map[string]func() error{
		"the entity id is empty": func() error { _, err := c.Entity(ctx, ""); return err },
		"entity id is empty":     func() error { _, err := c.Put(ctx, client.Entity{}); return err },
		"id is empty":            func() error { _, err := c.Delete(ctx, ""); return err },
		"the entity id is":       func() error { _, err := c.BumpEntity(ctx, client.BumpRequest{Scope: client.Patch}); return err },
		"the node id is empty":   func() error { _, err := c.RemoveNode(ctx, ""); return err },
		"entity id is":           func() error { _, err := c.Bump(ctx, client.BumpRequest{Scope: client.Patch}); return err },
		"entity id": func() error {
			_, err := c.Batch(ctx, client.BatchRequest{Requests: []client.BumpRequest{{Scope: client.Patch, EntityID: "app"}, {Scope: client.Patch}}})
			return err
		},
		"a bump of all entities cannot name one": func() error {
			_, err := c.BumpAll(ctx, client.BumpRequest{Scope: client.Patch, EntityID: "app"})
			return err
		},
		"CreateOnly applies only to Put": func() error {
			_, err := c.BumpAll(ctx, client.BumpRequest{Scope: client.Patch}, client.CreateOnly())
			return err
		},
	} {
		if err := call(); !errors.Is(err, client.ErrInvalid) || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want an invalid request: %s", err, want)
		}
	}
}

// TestRequests checks the HTTP request that each call sends: its method, URL and body, and the headers for keys and conditions.
//
// The client's registry becomes a prefix of the path, unless it is the default one or the route concerns the whole cluster.
func TestRequests(t *testing.T) {
	type request struct {
		Line, Body, Key, IfMatch, ContentType string
	}
	var got request
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		got = request{
			Line: r.Method + " " + r.RequestURI, Body: string(body), Key: r.Header.Get("Idempotency-Key"),
			IfMatch: r.Header.Get("If-Match"), ContentType: r.Header.Get("Content-Type"),
		}
		w.Header().Set("Tes-Request-Id", "r1")
		io.WriteString(w, "{}")
	}))
	defer server.Close()

	const jsonType = "application/json"
	key := client.IdempotencyKey("k")
	tests := []struct {
		name     string
		registry string
		call     func(*client.Client) error
		want     request
	}{
		{"bump", "", func(c *client.Client) error {
			_, err := c.BumpAll(t.Context(), client.BumpRequest{Scope: client.Patch}, key, client.IfMatch(7))
			return err
		}, request{Line: "POST /version/bump", Body: `{"scope":"patch"}`, Key: "k", IfMatch: `"7"`, ContentType: jsonType}},
		{"dry run has no key", "", func(c *client.Client) error {
			_, err := c.Bump(t.Context(), client.BumpRequest{Scope: client.Major, EntityID: "a", DryRun: true}, key)
			return err
		}, request{Line: "POST /version/bump", Body: `{"scope":"major","entityId":"a","dryRun":true}`, ContentType: jsonType}},
		{"batch", "other", func(c *client.Client) error {
			_, err := c.Batch(t.Context(), client.BatchRequest{Requests: []client.BumpRequest{{Scope: client.Minor, EntityID: "a"}}}, key)
			return err
		}, request{
			Line:        "POST /registries/other/version/batch",
			Body:        `{"requests":[{"scope":"minor","entityId":"a"}]}`,
			Key:         "k",
			ContentType: jsonType,
		}},
		{"migrate sends no null", "", func(c *client.Client) error {
			_, err := c.Migrate(t.Context(), client.MigrateRequest{Source: "s", Entities: []client.Entity{{ID: "a"}}}, key)
			return err
		}, request{
			Line: "POST /version/migrate",
			Body: `{"source":"s","entities":[{"id":"a","type":"component",` +
				`"updateStrategy":"independent","files":[],"displayInUi":false,"displayName":"a"}]}`,
			Key:         "k",
			ContentType: jsonType,
		}},
		{"put", "", func(c *client.Client) error {
			_, err := c.Put(t.Context(), client.Entity{ID: "@a/b", Type: "global", CurrentVersion: "1.0.0", UpdateStrategy: "independent"}, key, client.CreateOnly())
			return err
		}, request{
			Line: "PUT /version/entities/@a%2Fb",
			Body: `{"id":"@a/b","type":"global","currentVersion":"1.0.0","updateStrategy":"independent",` +
				`"files":[],"displayInUi":false,"displayName":""}`,
			Key:         "k",
			ContentType: jsonType,
		}},
		{"delete", "other", func(c *client.Client) error {
			_, err := c.Delete(t.Context(), "@a/b", key, client.IfMatch(7))
			return err
		}, request{Line: "DELETE /registries/other/version/entities/@a%2Fb", Key: "k", IfMatch: `"7"`}},
		{"registries", "other", func(c *client.Client) error {
			_, err := c.Registries(t.Context(), client.Stale())
			return err
		}, request{Line: "GET /registries?consistency=stale"}},
		{"registry page", "", func(c *client.Client) error {
			_, err := c.Registry(t.Context(), client.RegistryOptions{After: "a/b", Limit: 10})
			return err
		}, request{Line: "GET /version/registry?after=a%2Fb&limit=10"}},
		{"registry", client.DefaultRegistry, func(c *client.Client) error {
			_, err := c.Registry(t.Context(), client.RegistryOptions{})
			return err
		}, request{Line: "GET /version/registry"}},
		{"registry with filters", "r2", func(c *client.Client) error {
			o := client.RegistryOptions{Type: "component", Parent: "a b", DisplayInUI: new(false), Query: "x&y"}
			_, err := c.Registry(t.Context(), o, client.MaxStale(2*time.Second))
			return err
		}, request{Line: "GET /registries/r2/version/registry?consistency=stale&displayInUi=false&max_stale=2s&parent=a+b&q=x%26y&type=component"}},
		{"entity with a slash", "", func(c *client.Client) error {
			_, err := c.Entity(t.Context(), "@babel/core", client.Stale())
			return err
		}, request{Line: "GET /version/entities/@babel%2Fcore?consistency=stale"}},
		{"entity of another registry", "r.2_a-b", func(c *client.Client) error {
			_, err := c.Entity(t.Context(), "a/b/c:1~+", client.MinRevision(9))
			return err
		}, request{Line: "GET /registries/r.2_a-b/version/entities/a%2Fb%2Fc:1~+?min_revision=9"}},
		{"history", "", func(c *client.Client) error {
			_, err := c.History(t.Context(), client.HistoryOptions{})
			return err
		}, request{Line: "GET /version/history"}},
		{"history with all", "", func(c *client.Client) error {
			o := client.HistoryOptions{After: 3, Limit: 10, Last: 5, EntityID: "a/b", Receipts: true}
			_, err := c.History(t.Context(), o)
			return err
		}, request{Line: "GET /version/history?after=3&entityId=a%2Fb&last=5&limit=10&receipts=true"}},
		{"receipt", "other", func(c *client.Client) error {
			_, err := c.Receipt(t.Context(), 12)
			return err
		}, request{Line: "GET /registries/other/version/receipts/12"}},
		{"health", "other", func(c *client.Client) error {
			_, err := c.Health(t.Context())
			return err
		}, request{Line: "GET /registries/other/version/health"}},
		{"cluster", "other", func(c *client.Client) error {
			_, err := c.Cluster(t.Context())
			return err
		}, request{Line: "GET /cluster"}},
		{"ready", "other", func(c *client.Client) error {
			_, err := c.Ready(t.Context())
			return err
		}, request{Line: "GET /readyz?verbose=true"}},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			c := newClient(t, []string{server.URL + "/"}, client.WithRegistry(test.registry))
			if err := test.call(c); err != nil {
				t.Fatal(err)
			}
			if diff := cmp.Diff(test.want, got); diff != "" {
				t.Errorf("request (-want +got):\n%s", diff)
			}
		})
	}
}

// TestReady checks that Ready returns the report of the first endpoint that is ready, or an error together with the
// report if none is.
func TestReady(t *testing.T) {
	lagging := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Tes-Request-Id", "r1")
		w.WriteHeader(http.StatusServiceUnavailable)
		io.WriteString(w, "[-]caught up\n")
	}))
	defer lagging.Close()
	ready := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Tes-Request-Id", "r1")
		io.WriteString(w, "[+]caught up\n")
	}))
	defer ready.Close()

	report, err := newClient(t, []string{lagging.URL}).Ready(t.Context())
	if report != "[-]caught up" || !errors.Is(err, client.ErrUnavailable) {
		t.Errorf("lagging: got %q, %v", report, err)
	}
	report, err = newClient(t, []string{lagging.URL, ready.URL}).Ready(t.Context())
	if report != "[+]caught up\n" || err != nil {
		t.Errorf("lagging and ready: got %q, %v", report, err)
	}
}

// TestBadKeyIsNotSent checks that the client itself refuses an idempotency key that is too long, or that a header could
// not carry unchanged.
func TestBadKeyIsNotSent(t *testing.T) {
	c := newClient(t, []string{"http://127.0.0.1:1"})
	for _, key := range []string{" a", "a ", "a\n", "é", strings.Repeat("k", 256)} {
		_, err := c.BumpAll(t.Context(), client.BumpRequest{Scope: client.Patch}, client.IdempotencyKey(key))
		if !errors.Is(err, client.ErrInvalid) {
			t.Errorf("key %q: got %v, want %v", key, err, client.ErrInvalid)
		}
	}
}

// newClient returns a client whose connections end with the test.
func newClient(t *testing.T, endpoints []string, options ...client.Option) *client.Client {
	t.Helper()
	transport := &http.Transport{}
	t.Cleanup(transport.CloseIdleConnections)
	options = append([]client.Option{client.WithHTTPClient(&http.Client{Transport: transport})}, options...)
	c, err := client.New(endpoints, options...)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// TestConcurrentUse is for the race detector: many goroutines share one client.
func TestConcurrentUse(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Tes-Request-Id", "r1")
		if r.Method == http.MethodGet {
			w.WriteHeader(http.StatusNotFound)
		}
		io.WriteString(w, `{"revision":1}`)
	}))
	defer server.Close()
	gone := httptest.NewServer(nil)
	gone.Close()

	c := newClient(t, []string{gone.URL, server.URL})
	var callers sync.WaitGroup
	for range 8 {
		callers.Go(func() {
			for range 10 {
				if _, err := c.BumpAll(t.Context(), client.BumpRequest{Scope: client.Patch}); err != nil {
					t.Error(err)
				}
				if _, err := c.Entity(t.Context(), "a"); !errors.Is(err, client.ErrNotFound) {
					t.Error(err)
				}
			}
		})
	}
	callers.Wait()
}

// TestInRegistryTakesTheIDLiterally checks that InRegistry puts even the id DefaultRegistry into the path, where WithRegistry
// leaves it out. That must also hold for the commit of a release, which uses a copy of the client with a longer timeout.
func TestInRegistryTakesTheIDLiterally(t *testing.T) {
	var paths []string
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		paths = append(paths, r.URL.Path)
		w.Header().Set("Tes-Request-Id", "r1")
		io.WriteString(w, `{"reservation":7}`)
	}))
	defer server.Close()

	c := newClient(t, []string{server.URL}).InRegistry(client.DefaultRegistry)
	publish := func(context.Context, *client.ReserveResponse) error { return nil }
	if _, err := c.Release(t.Context(), client.BumpRequest{Scope: client.Patch, EntityID: "a"}, client.ReleaseOptions{}, publish); err != nil {
		t.Fatal(err)
	}
	const reservations = "/registries/" + client.DefaultRegistry + "/version/reservations"
	if diff := cmp.Diff([]string{reservations, reservations + "/7/join", reservations + "/7/commit"}, paths); diff != "" {
		t.Errorf("paths (-want +got):\n%s", diff)
	}
}
