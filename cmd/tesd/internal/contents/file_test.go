package contents

import (
	"errors"
	"fmt"
	"maps"
	"strings"
	"testing"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/client/clienttest"
)

// newRegistry returns a client of a registry in which auth has 1.7.2 and 1.8.0, a reserved 1.8.1 and a reverted 2.0.0.
func newRegistry(t *testing.T) *client.Client {
	s := clienttest.New(t)
	entity := func(id, scheme, version string) client.Entity {
		return client.Entity{ID: id, Scheme: scheme, CurrentVersion: version, Type: "component", UpdateStrategy: "independent", DisplayName: id}
	}
	s.Seed(entity("auth", "", "1.7.2"), entity("@shop/web", "", "3.0.0"), entity("old", "", "v1.4"),
		entity("sdk", "pep440", "1.0.0"), entity("build", "counter", "41"))
	c := s.Client()
	_, err1 := c.Bump(t.Context(), client.BumpRequest{EntityID: "auth", Scope: client.Minor})
	_, err2 := c.Reserve(t.Context(), client.BumpRequest{EntityID: "auth", Scope: client.Patch})
	_, err3 := c.Bump(t.Context(), client.BumpRequest{EntityID: "auth", Scope: client.Major})
	_, err4 := c.Revert(t.Context(), client.RevertRequest{Revision: 4})
	if err := errors.Join(err1, err2, err3, err4); err != nil {
		t.Fatal(err)
	}
	return c
}

func TestRead(t *testing.T) {
	c := newRegistry(t)
	both := List{"auth": "1.7.2", "@shop/web": "3.0.0"}
	const text = "auth@1.7.2\r\n@shop/web@3.0.0\r\n"
	for name, test := range map[string]struct {
		text    string
		want    List
		remarks string
	}{
		"comments and repeats": {"# pins\n\n  auth@v1.7.2 \n@shop/web@3.0.0\nauth@1.7.2", both, "[]"},
		"trailing comments":    {"auth@1.7.2  # held back by @ana\r@shop/web@3.0.0#new", both, "[]"},
		"mixed line endings":   {"auth@1.7.2\r\n@shop/web@3.0.0\n", both, "[]"},
		"joined files":         {"\uFEFFauth@1.7.2\n\uFEFF@shop/web@3.0.0\n", both, "[]"},
		"UTF-16LE":             {"\xFF\xFE" + strings.Join(strings.Split(text, ""), "\x00") + "\x00", both, "[]"},
		"UTF-16BE":             {"\xFE\xFF\x00" + strings.Join(strings.Split(text, ""), "\x00"), both, "[]"},
		"short versions":       {"old@1.4\nsdk@1.0\nbuild@41", List{"old": "v1.4", "sdk": "1.0.0", "build": "41"}, "[]"},
		"reverted":             {"\nauth@2.0.0\nauth@2.0.0", List{"auth": "2.0.0"}, "[warning: pins:2: auth@2.0.0 was reverted. Check that shop is meant to contain it.]"},
		"completed":            {"auth@1.8", List{"auth": "1.8.0"}, "[pins:1: auth@1.8 is stored as auth@1.8.0.]"},
	} {
		got, remarks, err := Read(t.Context(), c, "shop", "pins", []byte(test.text))
		if err != nil || !maps.Equal(got, test.want) || fmt.Sprint(remarks) != test.remarks {
			t.Errorf("%s: got %v and %v (%v), want %v and %s", name, got, remarks, err, test.want, test.remarks)
		}
	}
}

func TestReadRefuses(t *testing.T) {
	c := newRegistry(t)
	for _, test := range []struct {
		text, want string
		class      error
	}{
		{"# nothing\n", "pins has no components", nil},
		{"\xFF\xFEa", "pins has the byte order mark of UTF-16", nil},
		{"auth@1.7.2\n@shop/web", `pins:2: "@shop/web" is not ENTITY@VERSION`, nil},
		{"auth@", "is not ENTITY@VERSION", nil},
		{"auth@^1.7.2", "is not ENTITY@VERSION", nil},
		{"auth@1.7.x", "is not ENTITY@VERSION", nil},
		{"auth@1.7.2 old@1.4", "is not ENTITY@VERSION", nil},
		{"auth@1.7", "pins:1: auth@1.7: the version is incomplete", nil},
		{"auth@1.7.2\nauth@1.8.0", "pins:2: auth@1.8.0: an earlier line has version 1.7.2", nil},
		{"shop@4.0.0", "cannot contain itself", nil},
		{"atuh@1.7.2", `pins:1: atuh@1.7.2: entity "atuh" does not exist`, client.ErrNotFound},
		{"auth@1.7.9", "no such version", client.ErrNotFound},
		{"auth@1.8.1\nold@1.4\nredis@7.0.0", "2 wrong lines:\n  pins:1: auth@1.8.1: the version is reserved, not released\n  pins:3: redis", client.ErrConflict},
		{"redis@7.0.0\nauth", "pins has 2 wrong lines", nil},
		{"build@42", "no such version", client.ErrNotFound},
		{"auth@1.8.1", "is reserved, not released", client.ErrConflict},
	} {
		_, _, err := Read(t.Context(), c, "shop", "pins", []byte(test.text))
		if err == nil || !strings.Contains(err.Error(), test.want) {
			t.Errorf("%q: got %v, want %q", test.text, err, test.want)
		}
		for _, class := range []error{client.ErrNotFound, client.ErrConflict} {
			if errors.Is(err, class) != (class == test.class) {
				t.Errorf("%q: %v has the wrong class; want %v", test.text, err, test.class)
			}
		}
	}
}
