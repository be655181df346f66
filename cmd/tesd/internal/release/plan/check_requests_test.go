package plan_test

import (
	"testing"

	"github.com/tesd/tesd/cmd/tesd/internal/release/plan"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan/intent"
)

// TestLostRequests checks that a break or a footer that no package takes stops every release, until
// a later commit or an argument answers it.
func TestLostRequests(t *testing.T) {
	const (
		fix     = "a/x b/x|fix: x"
		empty   = "|feat!: y"
		typo    = "a/y|chore: y\n\nRelease-As: 2.0.O"
		patches = "a@1.0.1 b@1.0.1"
		waits   = "so a@1.0.1, b@1.0.1 must wait"
	)
	after := func(steps ...string) []string { return sinceTags("a@1.0.0 b@1.0.0", steps...) }
	scenarios := []scenario{
		{name: "empty break", history: after(fix, empty), want: patches, refusal: "names no package, " + waits},
		{name: "empty sign", history: after(fix, "|docs: y\n\nBreaking: z"), want: patches, refusal: waits},
		{name: "footer without a package", history: after(fix, "|chore: y\n\nRelease-As: 2.0.0"), want: patches, refusal: "'Release-As: 2.0.0'"},
		{name: "footer outside the packages", history: after(fix, "ci.yml|ci: y\n\nRelease-As: 2.0.0"), want: patches, refusal: waits},
		{name: "misspelled version", history: after(fix, typo), want: patches, refusal: "not a version above a@1.0.0, " + waits},
		{name: "nothing else is due", history: after(empty), want: noRelease, warning: "names no package"},
		{name: "pre-release", history: after("a/x|fix: x", empty), preid: "rc", want: "a@1.0.1-rc.0", refusal: "must wait"},
		{name: "an earlier break is no answer", history: after("a/x|feat!: z", fix, empty), want: "a@2.0.0 b@1.0.1", refusal: "must wait"},
		{name: "another package is no answer", history: after(fix, typo, "b/y|feat!: z"), want: "a@1.0.1 b@2.0.0", refusal: "2.0.O"},
		{name: "a reverted answer is none", history: after(fix, empty, "b/y|feat!: z", "revert 3"), want: patches, refusal: waits},

		{name: "answered with a mark", history: after(fix, empty, "|feat(a)!: y"), want: "a@2.0.0 b@1.0.1"},
		{name: "answered with a footer", history: after(fix, typo, "|chore(a): y\n\nRelease-As: 2.0.0"), want: "a@2.0.0 b@1.0.1"},
		{name: "withdrawn", history: after(fix, empty, "|chore(a): y\n\nRelease-As: 1.0.0"), want: patches},
		{
			name: "a withdrawal answers no sign", history: after(fix+"\n\nBreaking: z", empty, "|chore(a): y\n\nRelease-As: 1.0.0"),
			want: patches, refusal: "a@1.0.1 looks compatible",
		},
		{name: "reverted", history: after(fix, typo, "revert 2"), want: patches},
		{name: "argument", history: after(fix, empty), args: []string{"a=2.0.0"}, want: "a@2.0.0"},
		{
			name: "argument of a pull request", packages: []string{"a 2.0.0", "b 1.0.0"}, history: after(empty), isMerge: true,
			proposal: plan.Proposal{"a": {From: "1.0.0", To: "2.0.0", Named: true}}, want: "a@2.0.0",
		},
		{
			name: "argument whose release was not pushed", history: after(empty, "b/x|fix: x"),
			ledger: []string{"a 2.0.0 released from commit 1"}, want: "b@1.0.1",
		},
		{name: "break outside the packages", history: after(fix, "ci.yml|ci!: y"), want: patches},
		{name: "other spelling of the footer", history: after("a/x|fix: x\n\nrelease_as:3.0.0"), want: "a@3.0.0"},
		{name: "footer without a colon", history: after("a/x|fix: x\n\nRelease-As 3.0.0"), want: "a@3.0.0"},
		{
			name: "footer that another package has taken", packages: []string{"a 2.0.0", "b 3.0.0"}, want: "b@3.0.1",
			history: sinceTags("a@1.0.0 b@3.0.0", "a/x b/x|chore: x\n\nRelease-As: 2.0.0", "tag a@2.0.0", "b/y|fix: y"),
		},
	}
	for i, s := range scenarios {
		if s.packages == nil {
			scenarios[i].packages = []string{"a 1.0.0", "b 1.0.0"}
		}
	}
	checkPlans(t, scenarios)
}

// TestUnreadChangesets checks that a file which is not read stops a release, unless it is plainly
// meant not to count. Arguments read no changeset, so only a break concerns them.
func TestUnreadChangesets(t *testing.T) {
	unread := func(name, entry, refusal string) scenario {
		return scenario{
			name: name + " " + entry, packages: []string{"a 1.0.0", "b 1.0.0 needs:a:^1.0.0"}, history: sinceTags("a@1.0.0 b@1.0.0"),
			files: map[string]string{".changeset/x.md": "---\nb: patch\n---\nx"},
			adjustChanges: func(_ *plan.Bases, c *plan.Changes) {
				c.Unread = append(c.Unread, intent.ParseChangeset(name, []byte("---\n"+entry+"\n---\ny")))
			},
			want: "b@1.0.1", refusal: refusal,
		}
	}
	withArgument := func(s scenario) scenario {
		s.name, s.args, s.want = s.name+" with an argument", []string{"a=major"}, "a@2.0.0 b@1.0.1"
		return s
	}
	const refusal = "its name keeps it from being read, so b@1.0.1 must wait"
	checkPlans(t, []scenario{
		unread(".changeset/api/y.md", "b: major", refusal),
		unread(".changeset/y.mdx", "b: minor", refusal),
		unread("a/.changeset/y.md", "a: patch", refusal),
		unread(".changeset/api/y.md", "stranger: major", ""),
		unread(".changeset/.y.md", "b: major", ""),
		unread(".changeset/.later/y.md", "b: major", ""),
		unread(".changeset/README.md", "b: major", ""),
		withArgument(unread(".changeset/api/y.md", "b: minor", "")),
		withArgument(unread(".changeset/api/y.md", "b: major", "asks for an incompatible version, and is not read")),
	})
}
