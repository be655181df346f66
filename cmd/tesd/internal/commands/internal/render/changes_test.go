package render

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cmd/tesd/internal/cli"
)

// TestTree checks that the changes of a bump are printed as a tree, with each entity below its parent or its cause.
//
// Every entity moves from version 1 to 2. The description "because of X" makes X the cause of its change.
func TestTree(t *testing.T) {
	root := func(id string) client.Entity { return client.Entity{ID: id} }
	child := func(id, parent string) client.Entity { return client.Entity{ID: id, ParentVersionID: parent} }
	chain := []client.Entity{root("a")}
	for id := 'b'; id <= 'm'; id++ {
		chain = append(chain, child(string(id), string(id-1)))
	}
	for _, c := range []struct {
		name   string
		bumped []client.Entity
		want   string
	}{
		{"nothing", nil, ""},
		{"one, whose parent stays", []client.Entity{child("a", "elsewhere")}, "a  1  →  2\n"},
		{
			"two roots", []client.Entity{root("a"), child("a1", "a"), root("b"), child("b1", "b")}, "" +
				"a      1  →  2\n" +
				"└─ a1  1  →  2\n" +
				"b      1  →  2\n" +
				"└─ b1  1  →  2\n",
		},
		{
			"branches go on beside what is deeper",
			[]client.Entity{root("a"), child("b", "a"), child("c", "b"), child("d", "b"), child("e", "a"), child("f", "e")}, "" +
				"a        1  →  2\n" +
				"├─ b     1  →  2\n" +
				"│  ├─ c  1  →  2\n" +
				"│  └─ d  1  →  2\n" +
				"└─ e     1  →  2\n" +
				"   └─ f  1  →  2\n",
		},
		{"an entity that moves twice", []client.Entity{root("a"), child("b", "a"), child("b", "a")}, "" +
			"a     1  →  2\n" +
			"├─ b  1  →  2\n" +
			"└─ b  1  →  2\n"},
		{"a loop has no root, so it is left out", []client.Entity{root("r"), child("a", "b"), child("b", "a")}, "r  1  →  2\n"},
		{"beyond ten levels, the depth is a number", chain, "" +
			"a                                     1  →  2\n" +
			"└─ b                                  1  →  2\n" +
			"   └─ c                               1  →  2\n" +
			"      └─ d                            1  →  2\n" +
			"         └─ e                         1  →  2\n" +
			"            └─ f                      1  →  2\n" +
			"               └─ g                   1  →  2\n" +
			"                  └─ h                1  →  2\n" +
			"                     └─ i             1  →  2\n" +
			"                        └─ j          1  →  2\n" +
			"                           └─ k       1  →  2\n" +
			"                              (11) l  1  →  2\n" +
			"                              (12) m  1  →  2\n"},
		{"a cause takes precedence over a parent", []client.Entity{child("lib", "app"), {ID: "app", Description: "because of lib"}}, "" +
			"lib     1  →  2\n" +
			"└─ app  1  →  2\n"},
	} {
		var changes []client.Change
		for _, e := range c.bumped {
			_, cause, _ := strings.Cut(e.Description, "because of ")
			changes = append(changes, client.Change{EntityID: e.ID, OldVersion: new("1"), NewVersion: new("2"), Cause: cause})
		}
		p := new(cli.App).NewPage()
		Tree(p, c.bumped, changes)
		if diff := cmp.Diff(c.want, string(p.Bytes())); diff != "" {
			t.Errorf("%s (-want +got):\n%s", c.name, diff)
		}
	}
}
