package plan_test

import "testing"

func TestWithdrawnLines(t *testing.T) {
	breaking := since("v1.0.0", "a/x|feat!: x")
	withdrawn := []string{"a 2.0.0 reverted"}
	run(t, []scenario{
		{name: "major", history: breaking, ledger: withdrawn, want: "v3.0.0"},
		{name: "argument", history: breaking, ledger: withdrawn, args: []string{"major"}, want: "v3.0.0"},
		{name: "twice", history: breaking, ledger: []string{"a 2.0.0 reverted", "a 3.0.0 reverted"}, want: "v4.0.0"},
		{name: "inside the line", history: breaking, ledger: []string{"a 2.0.0 abandoned", "a 2.0.1 reverted"}, want: "v3.0.0"},
		{name: "candidate for the next major", history: breaking, ledger: withdrawn, preid: "rc", want: "v3.0.0-rc.0"},
		{name: "below 1.0", packages: []string{"a 0.2.0"}, history: since("v0.2.0", "a/x|feat!: x"), ledger: []string{"a 0.3.0 reverted"}, want: "v0.4.0"},
		{
			name: "group", settings: "groups: [[a, b]]", packages: []string{"a 1.0.0", "b 1.0.0"},
			history: since("a@1.0.0 b@1.0.0", "b/x|feat!: x"), ledger: withdrawn, want: "a@3.0.0 b@3.0.0",
		},
		{name: "minor", history: since("v1.0.0", "a/x|feat: x"), ledger: []string{"a 1.1.0 reverted"}, want: "v1.1.1"},
		{name: "exact", history: breaking, ledger: withdrawn, args: []string{"2.0.1"}, want: "v2.0.1"},
		{name: "withdrawn candidate", history: breaking, ledger: []string{"a 2.0.0-rc.0 reverted"}, want: "v2.0.0"},
		{name: "never released", history: breaking, ledger: []string{"a 2.0.0 abandoned"}, want: "v2.0.1"},
		{name: "the files still have it", packages: []string{"a 2.0.0"}, history: since("v1.0.0"), ledger: withdrawn, warning: "revert the commit that wrote it"},
		{name: "the tag still counts", packages: []string{"a 2.0.0"}, history: since("v2.0.0", "a/x|fix: x"), ledger: withdrawn, want: "v2.0.1", warning: "add v2.0.0 to ignore-tags"},
	})
}

func TestNotices(t *testing.T) {
	two := []string{"a 1.0.0", "b 1.0.0"}
	released := since("a@1.0.0 b@1.0.0")
	peers := []string{"a 1.0.0", "b 1.0.0 peer:a:^1.0.0"}
	run(t, []scenario{
		{name: "new major of a peer", packages: peers, history: since("a@1.0.0 b@1.0.0", "a/x|feat!: x"), want: "a@2.0.0 b@1.0.1", warning: "b@1.0.1 will require the new major version 2.0.0 of its peer a"},
		{name: "both break", packages: peers, history: since("a@1.0.0 b@1.0.0", "a/x b/x|feat!: x"), want: "a@2.0.0 b@2.0.0"},
		{name: "excluded package", settings: "exclude: [b, b/docs]", packages: two, history: since("v1.0.0")},
		{name: "excluded name", settings: `exclude: ["@x/b"]`, packages: []string{"a 1.0.0", "@x/b 1.0.0"}, history: since("a@1.0.0 @x/b@1.0.0"), warning: `tesd.yaml:1: "@x/b" under exclude matches no folder or file; to leave out the package with that name, exclude b`},
		{name: "pattern in a group", settings: `groups: [[a, "@x/*"]]`, packages: two, history: released, warning: `"@x/*" under groups matches no package`},
		{name: "negation in a group", settings: `groups: [["*", "!c"]]`, packages: two, history: released, warning: `"!c" under groups matches no package`},
		{name: "pattern of Changesets", files: map[string]string{".changeset/config.json": `{"ignore": ["@x/*"]}`}, packages: two, history: released, warning: `"@x/*" under ignore`},
		{name: "foreign pattern of branches", settings: `branches: [main, "+([0-9]).x"]`, packages: two, history: released, warning: "matches no branch"},
		{name: "second folder of changesets", files: map[string]string{"a/.changeset/config.json": "{}", "b/.changeset/config.json": "{}"}, packages: two, history: released, warning: "Move those in b/.changeset"},
		{name: "new package", packages: two, history: since("a@1.0.0", "b/x|chore: add b"), warning: `Run "tesd publish b=1.0.0"`},
		{name: "unclear commit", history: since("v1.0.0", "a/x|Tidy up"), warning: `set commits.types to {"*": none}`},
		{name: "unclear commits are normal", settings: `commits: {types: {"*": none}}`, history: since("v1.0.0", "a/x|Tidy up")},
		{name: "placeholder", packages: []string{"a 0.0.0-development"}, history: []string{"a/x|feat: x"}, want: "v0.1.0"},
		{name: "lower name of pre-releases", packages: []string{"a 1.1.0-dev.0"}, history: since("v1.0.0", "a/x|feat: x", "tag v1.1.0-dev.0"), preid: "beta", err: "sort alphabetically"},
	})
}
