package publish

import (
	"testing"

	"github.com/tesd/tesd/client"
)

// TestOwners checks that a release of a is refused if another repository owns it. A different URL counts as a move if
// this clone has the owner's commit, or that of a release since revision 5, when it became the owner.
//
// The clone has the commits "one" and "side", but not "lost". A case without want is allowed.
func TestOwners(t *testing.T) {
	const ours, theirs = "https://git.example/ours", "https://git.example/theirs"
	const refusal = "another repository (" + theirs + ") has released a.\n"
	repo := newRepository(t).open(t)
	all := []string{"a", "b", "gone"}
	stranger := client.Owner{Repository: theirs, Commit: "lost", Entities: all}
	for _, c := range []struct {
		name     string
		url      string // of this repository
		owner    client.Owner
		revision uint64 // at which a commit of this branch has released b
		takeOver bool
		want     string
	}{
		{name: "another repository", url: ours, owner: stranger, want: refusal},
		{name: "taken over", url: ours, owner: stranger, takeOver: true},
		{name: "the same URL", url: theirs, owner: stranger},
		{name: "of other packages", url: ours, owner: client.Owner{Repository: theirs, Commit: "lost", Entities: []string{"b"}}},
		{name: "neither has a URL", owner: client.Owner{Commit: "lost", Entities: all}, want: "(the one with commit lost)"},
		{name: "moved, with the commit", url: ours, owner: client.Owner{Repository: theirs, Commit: "one", Entities: all}},
		{
			name: "moved, with the commit on another branch",
			url:  ours, owner: client.Owner{Repository: theirs, Commit: "side", Entities: all},
		},
		{name: "moved, with another release of the owner", url: ours, owner: stranger, revision: 5},
		{name: "a former owner", url: ours, owner: stranger, revision: 4, want: refusal},
	} {
		t.Run(c.name, func(t *testing.T) {
			f := scenario{ledger: []string{"a@1.1.0 released from lost", "b@1.1.0 released from one"}}.open(t)
			f.checkout.Repo = repo
			for id, revision := range map[string]uint64{"a": 6, "b": c.revision} {
				p := f.project.Package(id)
				p.History.Get(p.Parse("1.1.0")).Revision = revision
			}
			c.owner.Revision = 5
			o := &owners{checkout: f.checkout, repository: c.url, takeOver: c.takeOver}
			o.OwnersResponse = &client.OwnersResponse{Owners: []client.Owner{c.owner}}
			expectError(t, o.check(t.Context(), f.project, []string{"a"}), c.want)
		})
	}
}
