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

// TestRead checks that a file of contents is read in each encoding and layout, and that its versions get the registry's
// spelling. The registry has auth 1.7.2, 1.8.0 and a reverted 2.0.0, @shop/web 3.0.0, old v1.4, sdk 1.0.0 (PEP 440)
// and build 41 (a counter). The file is named pins, and belongs to the product shop.
func TestRead(t *testing.T) {
	c := newRegistry(t)
	both := List{"auth": "1.7.2", "@shop/web": "3.0.0"}
	const text = "auth@1.7.2\r\n@shop/web@3.0.0\r\n"
	for name, test := range map[string]struct {
		text    string
		want    List
		remarks string
	}{
		"comments and repeats": {text: "# pins\n\n  auth@v1.7.2 \n@shop/web@3.0.0\nauth@1.7.2", want: both, remarks: "[]"},
		"trailing comments":    {text: "auth@1.7.2  # held back by @ana\r@shop/web@3.0.0#new", want: both, remarks: "[]"},
		"mixed line endings":   {text: "auth@1.7.2\r\n@shop/web@3.0.0\n", want: both, remarks: "[]"},
		"joined files":         {text: "\uFEFFauth@1.7.2\n\uFEFF@shop/web@3.0.0\n", want: both, remarks: "[]"},
		"UTF-16LE":             {text: "\xFF\xFE" + strings.Join(strings.Split(text, ""), "\x00") + "\x00", want: both, remarks: "[]"},
		"UTF-16BE":             {text: "\xFE\xFF\x00" + strings.Join(strings.Split(text, ""), "\x00"), want: both, remarks: "[]"},
		"short versions": {
			text: "old@1.4\nsdk@1.0\nbuild@41", want: List{"old": "v1.4", "sdk": "1.0.0", "build": "41"}, remarks: "[]",
		},
		"reverted": {
			text:    "\nauth@2.0.0\nauth@2.0.0",
			want:    List{"auth": "2.0.0"},
			remarks: "[warning: pins:2: auth@2.0.0 was reverted. Check that shop is meant to contain it.]",
		},
		"completed": {text: "auth@1.8", want: List{"auth": "1.8.0"}, remarks: "[pins:1: auth@1.8 is stored as auth@1.8.0.]"},
	} {
		t.Run(name, func(t *testing.T) {
			got, remarks, err := Read(t.Context(), c, "shop", "pins", []byte(test.text))
			if err != nil || !maps.Equal(got, test.want) || fmt.Sprint(remarks) != test.remarks {
				t.Errorf("got %v and %v (%v), want %v and %s", got, remarks, err, test.want, test.remarks)
			}
		})
	}
}

// TestReadRefuses checks that a wrong line in the contents of shop gets an error that names the mistake. Only a line
// that the registry contradicts has a class of error. In the registry, auth has 1.7.2, 1.8.0 and a reserved 1.8.1, and
// build has 41.
func TestReadRefuses(t *testing.T) {
	c := newRegistry(t)
	for _, test := range []struct {
		text, want string
		class      error
	}{
		{text: "# nothing\n", want: "pins has no components"},
		{text: "\xFF\xFEa", want: "pins has the byte order mark of UTF-16"},
		{text: "auth@1.7.2\n@shop/web", want: `pins:2: "@shop/web" is not ENTITY@VERSION`},
		{text: "auth@", want: "is not ENTITY@VERSION"},
		{text: "auth@^1.7.2", want: "is not ENTITY@VERSION"},
		{text: "auth@1.7.x", want: "is not ENTITY@VERSION"},
		{text: "auth@1.7.2 old@1.4", want: "is not ENTITY@VERSION"},
		{text: "auth@1.7", want: "pins:1: auth@1.7: the version is incomplete"}, // there is no 1.7.0 to complete it to
		{text: "auth@1.7.2\nauth@1.8.0", want: "pins:2: auth@1.8.0: an earlier line has version 1.7.2"},
		{text: "shop@4.0.0", want: "cannot contain itself"},
		{text: "atuh@1.7.2", want: `pins:1: atuh@1.7.2: entity "atuh" does not exist`, class: client.ErrNotFound},
		{text: "auth@1.7.9", want: "no such version", class: client.ErrNotFound},
		{
			text:  "auth@1.8.1\nold@1.4\nredis@7.0.0",
			want:  "2 wrong lines:\n  pins:1: auth@1.8.1: the version is reserved, not released\n  pins:3: redis",
			class: client.ErrConflict,
		},
		{text: "redis@7.0.0\nauth", want: "pins has 2 wrong lines"}, // no class, because one line is malformed
		{text: "build@42", want: "no such version", class: client.ErrNotFound},
		{text: "auth@1.8.1", want: "is reserved, not released", class: client.ErrConflict},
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

// TestLongFileIsRefusedAtOnce checks that a file with too many pins is refused before any is looked
// up, and that repeated lines do not count.
func TestLongFileIsRefusedAtOnce(t *testing.T) {
	var atLimit strings.Builder
	for i := range 2000 {
		fmt.Fprintf(&atLimit, "e%d@1.0.0\ne%[1]d@1.0.0\n", i)
	}
	if pins, err := Parse("pins", []byte(atLimit.String())); len(pins) != 2000 || err != nil {
		t.Errorf("at the limit, got %d pins (%v), want 2000", len(pins), err)
	}

	_, _, err := Read(t.Context(), nil, "shop", "pins", []byte(atLimit.String()+"more@1.0.0"))

	if err == nil || !strings.Contains(err.Error(), "2000 components at most") {
		t.Errorf("above the limit, got %v, want an error that names it", err)
	}
}
