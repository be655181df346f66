package client_test

import (
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"io"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/tesd/tesd/client"
)

// calls has a call of each kind. All of them succeed with an empty object as the response.
var calls = map[string]func(context.Context, *client.Client) error{
	"bump": func(ctx context.Context, c *client.Client) error {
		_, err := c.Bump(ctx, client.BumpRequest{Scope: client.Patch, EntityID: "a"})
		return err
	},
	"dry run": func(ctx context.Context, c *client.Client) error {
		_, err := c.Bump(ctx, client.BumpRequest{Scope: client.Patch, EntityID: "a", DryRun: true})
		return err
	},
	"entity":  func(ctx context.Context, c *client.Client) error { _, err := c.Entity(ctx, "a"); return err },
	"cluster": func(ctx context.Context, c *client.Client) error { _, err := c.Cluster(ctx); return err },
	"ready":   func(ctx context.Context, c *client.Client) error { _, err := c.Ready(ctx); return err },
	"backup":  func(ctx context.Context, c *client.Client) error { _, err := c.Backup(ctx, io.Discard); return err },
	"remove node": func(ctx context.Context, c *client.Client) error {
		_, err := c.RemoveNode(ctx, "n4")
		return err
	},
}

// TestOtherServers checks that the client believes no other server than tesd, whatever it responds, and asks the next
// endpoint. Without another endpoint, the error says who responded.
func TestOtherServers(t *testing.T) {
	const html, json = "Content-Type: text/html; charset=utf-8", "Content-Type: application/json"
	ours := answer(200, "{}", "Tes-Applied-Index: 1", "Tes-State-Hash: 00")
	for _, test := range []struct {
		node    node
		unknown bool // a write may have been applied
		want    string
	}{
		{
			node:    notTesd(200, `{"status":"ok"}`, json),
			unknown: true,
			want:    `another JSON service answered, not tesd: status 200 without the header Tes-Request-Id: {"status":"ok"}`,
		},
		{
			node:    notTesd(200, "<html><title>Welcome\n</title>", html),
			unknown: true,
			want:    "a web page answered, not tesd: status 200 without the header Tes-Request-Id: Welcome",
		},
		{
			node:    notTesd(302, "", "Location: https://login.example/in?token=x"),
			unknown: false,
			want:    "a redirect to https://login.example/in answered",
		},
		{node: notTesd(403, "<html>Denied", html), unknown: false, want: "a web page answered, not tesd: status 403"},
		{
			node:    notTesd(404, `{"error":{"code":"ENTITY_NOT_FOUND","outcome":"rejected"}}`, json),
			unknown: false,
			want:    "another JSON service answered",
		},
		{node: notTesd(409, ""), unknown: false, want: "another server answered, not tesd: status 409"},
		{node: notTesd(500, "oops"), unknown: true, want: "oops"},
	} {
		for name, call := range calls {
			synctest.Test(t, func(t *testing.T) {
				c, s := scriptedClient(t, twoEndpoints, test.node, ours)
				if err := call(t.Context(), c); err != nil || len(s.attempts) != 2 {
					t.Errorf("%s: got %v after %d attempts, want the response of the second endpoint", name, err, len(s.attempts))
				}
				c, s = scriptedClient(t, oneEndpoint, test.node)
				err := call(t.Context(), c)
				if got, ok := errors.AsType[*client.Error](err); !ok || !strings.Contains(err.Error(), test.want) ||
					got.Endpoint != "http://n1" || len(s.attempts) != 1 {
					t.Errorf("%s: got %v after %d attempts, want %s", name, err, len(s.attempts), test.want)
				}
				if writes := name == "bump" || name == "remove node"; test.unknown && writes {
					checkClass(t, err, client.ErrUnknownOutcome)
				} else {
					checkClass(t, err, client.ErrUnavailable)
				}
			})
		}
	}
}

// TestDamagedResponses checks that the client copes with a body that something on the way has changed. It reads one that is
// compressed without a header that says so. After an unreadable one it asks the next endpoint, and if all are unreadable, the
// outcome of a write is unknown.
func TestDamagedResponses(t *testing.T) {
	var zipped bytes.Buffer
	w := gzip.NewWriter(&zipped)
	io.WriteString(w, `{"revision":5}`)
	w.Close()
	c, _ := scriptedClient(t, twoEndpoints, answer(200, zipped.String()))
	if resp, err := c.Registry(t.Context(), client.RegistryOptions{}); err != nil || resp.Revision != 5 {
		t.Errorf("compressed: got %+v, %v", resp, err)
	}
	for _, body := range []string{"", `{"revision":7,"registr`, zipped.String()[:20], "<html>"} {
		c, s := scriptedClient(t, twoEndpoints, answer(200, body), done) // done has revision 5
		if resp, err := bump(t, c); err != nil || resp.Revision != 5 || len(s.attempts) != 2 {
			t.Errorf("%q: got %+v, %v; want the response of the second endpoint", body, resp, err)
		}
		c, _ = scriptedClient(t, twoEndpoints, answer(200, body))
		_, err := bump(t, c)
		checkClass(t, err, client.ErrUnknownOutcome)
	}
}
