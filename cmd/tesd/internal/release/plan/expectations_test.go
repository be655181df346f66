package plan_test

import (
	"strings"
	"testing"
)

// TestWithdrawnLines checks that a breaking change skips a major version that was withdrawn: after a withdrawn 2.0.0
// comes 3.0.0, and not 2.0.1. A version is withdrawn by a revert in the ledger, or by naming its tag in ignore-tags.
func TestWithdrawnLines(t *testing.T) {
	breaking := sinceTags("v1.0.0", "a/x|feat!: x")
	candidate := sinceTags("v1.0.0", "a/x|feat!: x", "tag v2.0.1-rc.0")
	withdrawn := []string{"a 2.0.0 reverted"}
	checkPlans(t, []scenario{
		{name: "major", history: breaking, ledger: withdrawn, want: "v3.0.0"},
		{name: "argument", history: breaking, ledger: withdrawn, args: []string{"major"}, want: "v3.0.0"},
		{name: "twice", history: breaking, ledger: []string{"a 2.0.0 reverted", "a 3.0.0 reverted"}, want: "v4.0.0"},
		{name: "inside the line", history: breaking, ledger: []string{"a 2.0.0 abandoned", "a 2.0.1 reverted"}, want: "v3.0.0"},
		{name: "candidate", history: breaking, ledger: withdrawn, preid: "rc", want: "v3.0.0-rc.0"},
		{
			name: "final after its candidate", packages: []string{"a 3.0.0-rc.0"},
			history: sinceTags("v1.0.0", "a/x|feat!: x", "tag v3.0.0-rc.0"),
			ledger:  []string{"a 2.0.0 reverted", "a 3.0.0-rc.0 released"}, want: "v3.0.0",
		},
		{
			name: "candidate after one inside the line", packages: []string{"a 2.0.1-rc.0"}, history: append(candidate[:3:3], "a/x|fix: y"),
			ledger: []string{"a 2.0.0 reverted", "a 2.0.1-rc.0 released"}, preid: "rc", want: "v3.0.0-rc.0",
		},
		{
			name: "final known only from tags below 1.0", settings: "ignore-tags: [v0.3.0]\nversion-from: tags",
			history: sinceTags("v0.2.0", "a/x|feat!: x", "tag v0.3.0 v0.3.1-rc.0"), want: "v0.4.0",
		},
		{name: "final after a candidate inside the line", packages: []string{"a 2.0.1-rc.0"}, history: candidate, ledger: []string{"a 2.0.0 reverted", "a 2.0.1-rc.0 released"}, want: "v3.0.0"},
		{name: "candidate after a withdrawn one", history: breaking, ledger: []string{"a 2.0.0-rc.0 reverted"}, preid: "rc", want: "v2.0.0-rc.1"},
		{
			name: "line in use", branch: "1.x", history: breaking, tagsElsewhere: []string{"v2.0.0"},
			ledger: []string{"a 2.0.1 reverted"}, err: "a@2.0.0 is already released",
		},
		{name: "line in use without its tag", branch: "1.x", history: breaking, ledger: []string{"a 2.0.0 released", "a 2.0.1 reverted"}, err: "a@2.0.0 is already released"},
		{
			name: "only the tag shows it", settings: "ignore-tags: [v2.0.0]",
			history: sinceTags("v1.0.0", "a/x|feat!: x", "tag v2.0.0"), want: "v3.0.0",
		},
		{
			name: "forgotten tag", settings: "ignore-tags: [a@2.0.0]", packages: []string{"a 1.0.0", "b 1.0.0"},
			history: sinceTags("a@1.0.0 b@1.0.0", "a/x|feat!: x", "tag a@2.0.0 b@1.0.1"), want: "a@3.0.0",
			warning: "the tag b@1.0.1 still counts",
		},
		{
			name: "second candidate known only from tags", settings: "ignore-tags: [v2.0.0]\nversion-from: tags", preid: "rc",
			history: sinceTags("v1.0.0", "a/x|feat!: x", "tag v2.0.0 v2.0.1-rc.0", "a/x|fix: y"), want: "v3.0.0-rc.0",
		},
		{
			name: "final known only from tags", settings: "ignore-tags: [v2.0.0]\nversion-from: tags",
			history: sinceTags("v1.0.0", "a/x|feat!: x", "tag v2.0.0 v2.0.1-rc.0"), want: "v3.0.0",
		},
		{name: "stray tag", settings: "ignore-tags: [v2.5.0]", history: sinceTags("v1.0.0", "a/x|feat!: x", "tag v2.5.0"), want: "v2.0.0"},
		{
			name: "tag of another branch", settings: "ignore-tags: [v2.0.0]", history: breaking, tagsElsewhere: []string{"v2.0.0"},
			err: "is taken",
		},
		{
			name: "ignored, but still in the files", settings: "ignore-tags: [v1.1.0]", packages: []string{"a 1.1.0"},
			history: sinceTags("v1.0.0", "a/x|feat: x", "tag v1.1.0"), ledger: []string{"a 1.1.0 released"},
			warning: "the tag v1.1.0 still counts", want: noRelease,
		},
		{
			name: "below 1.0", packages: []string{"a 0.2.0"}, history: sinceTags("v0.2.0", "a/x|feat!: x"),
			ledger: []string{"a 0.3.0 reverted"}, want: "v0.4.0",
		},
		{
			name: "group", settings: "groups: [[a, b]]", packages: []string{"a 1.0.0", "b 1.0.0"},
			history: sinceTags("a@1.0.0 b@1.0.0", "b/x|feat!: x"), ledger: withdrawn, want: "a@3.0.0 b@3.0.0",
		},

		// No line is skipped for a minor step or an exact version, or if 2.0.0 itself was never released.
		{name: "minor", history: sinceTags("v1.0.0", "a/x|feat: x"), ledger: []string{"a 1.1.0 reverted"}, want: "v1.1.1"},
		{name: "exact", history: breaking, ledger: withdrawn, args: []string{"2.0.1"}, want: "v2.0.1"},
		{name: "withdrawn candidate", history: breaking, ledger: []string{"a 2.0.0-rc.0 reverted"}, want: "v2.0.0"},
		{name: "never released", history: breaking, ledger: []string{"a 2.0.0 abandoned"}, want: "v2.0.1"},

		// A withdrawal that git does not reflect gets a warning.
		{
			name: "the files still have it", packages: []string{"a 2.0.0"}, history: sinceTags("v1.0.0"), ledger: withdrawn,
			warning: "revert the commit that wrote it", want: noRelease,
		},
		{
			name: "the tag still counts", packages: []string{"a 2.0.0"}, history: sinceTags("v2.0.0", "a/x|fix: x"),
			ledger: withdrawn, want: "v2.0.1", warning: "add v2.0.0 to ignore-tags",
		},
	})
}

// TestMaintenanceBranches checks that a branch such as 1.0.x gets a refusal for a final version
// outside its range, and an error for a version that another branch has released.
func TestMaintenanceBranches(t *testing.T) {
	feature := sinceTags("v1.0.0", "a/x|feat: x")
	two := []string{"a 1.0.0", "b 3.0.0"}
	checkPlans(t, []scenario{
		{name: "inside", branch: "1.x", history: feature, want: "v1.1.0"},
		{name: "minor", branch: "1.0.x", history: feature, want: "v1.1.0", refusal: "1.0.x is named after a range that does not contain a@1.1.0.\nFor a patch, pass a=patch"},
		{
			name: "changeset", branch: "1.0.x", history: sinceTags("v1.0.0"),
			files: map[string]string{".changeset/x.md": "---\na: minor\n---\n\nx\n"},
			want:  "v1.1.0", refusal: "For a patch, lower the changesets of a",
		},
		{name: "major", branch: "1.x", history: sinceTags("v1.0.0", "a/x|feat!: x"), want: "v2.0.0", refusal: "does not contain a@2.0.0"},
		{name: "pre-release", branch: "1.0.x", history: feature, preid: "rc", want: "v1.1.0-rc.0"},
		{
			name: "package of the branch", branch: "1.0.x", packages: two, history: sinceTags("a@1.0.0 b@3.0.0", "a/x b/x|feat: x"),
			want: "a@1.1.0 b@3.1.0", refusal: "contain a@1.1.0.\nFor",
		},
		{name: "other package", branch: "1.0.x", packages: two, history: sinceTags("a@1.0.0 b@3.0.0", "b/x|feat: x"), want: "b@3.1.0"},
		{name: "tagged", branch: "1.0.x", history: feature, tagsElsewhere: []string{"v1.1.0"}, err: "release a patch: pass a=patch"},
		{name: "in the registry", branch: "1.0.x", history: feature, ledger: []string{"a 1.1.0 released"}, err: "release a patch: pass a=patch"},
		{
			name: "stale", branch: "1.0.x", history: sinceTags("v1.0.0", "a/x|fix: x"), tagsElsewhere: []string{"v1.0.1"},
			err: "Pull that release",
		},
	})
}

// TestHigherMajorTags checks that a Go module whose path has no /v2 is refused if a tag x/v2.4.0 follows its last
// release.
func TestHigherMajorTags(t *testing.T) {
	module := map[string]string{"x/go.mod": "module example.com/m/x"}
	history := sinceTags("a@1.0.0 x/v1.6.0", "x/x|chore: x", "tag x/v2.4.0", "x/x|fix: y")
	for _, c := range []struct {
		scenario
		isRefused bool
	}{
		{name: "after the last release", history: history, isRefused: true},
		{name: "first release", history: sinceTags("a@1.0.0 x/v2.4.0", "x/x|fix: y"), isRefused: true},
		{
			name: "past an ignored tag", settings: "ignore-tags: [x/v3.0.0]", history: append(history[:4:4], "tag x/v3.0.0"),
			isRefused: true,
		},
		{name: "ignored", settings: "ignore-tags: [x/v2.*]", history: history, isRefused: false},
		{
			name: "before the last release", history: sinceTags("a@1.0.0 x/v2.4.0", "x/x|chore: x", "tag x/v1.6.0", "x/x|fix: y"),
			isRefused: false,
		},
		{
			name: "on another branch", history: sinceTags("a@1.0.0 x/v1.6.0", "x/x|fix: y"), tagsElsewhere: []string{"x/v2.4.0"},
			isRefused: false,
		},
		{
			name: "of another module", history: history,
			files:     map[string]string{"x/go.mod": module["x/go.mod"], "x/v2/go.mod": "module example.com/m/x/v2"},
			isRefused: false,
		},
	} {
		if c.files == nil {
			c.files = module
		}
		p, err := c.plan(t)
		if err != nil || len(p.Releases) != 1 {
			t.Fatalf("%s: got %v and the error %v", c.name, p, err)
		}
		if err := p.Refusals(); (err != nil) != c.isRefused || err != nil && !strings.Contains(err.Error(), `ignore-tags: ["x/v2.4.0"]`) {
			t.Errorf("%s: got the refusal %v", c.name, err)
		}
	}
}

// TestWarningOfFinalVersion checks that a release candidate gets a warning on a branch whose next job would at once
// release the final version.
func TestWarningOfFinalVersion(t *testing.T) {
	for _, c := range []struct {
		scenario
		warns bool
	}{
		{name: "default branch", warns: true},
		{name: "listed branch", settings: "branches: ['*.x']", branch: "1.x", warns: true},
		{name: "maintenance branch", branch: "1.x", warns: true},
		{name: "unlisted maintenance branch", settings: "branches: [main]", branch: "1.x", warns: false},
		{name: "unlisted default branch", settings: "branches: [stable]", warns: false},
		{name: "feature branch", branch: "topic", warns: false},
		{name: "branch of candidates", settings: "publish: {preid: {main: beta}}", warns: false},
		{name: "pull requests", settings: "publish: {pull-request: true}", warns: false},
	} {
		t.Run(c.name, func(t *testing.T) {
			c.history = sinceTags("v1.0.0", "a/x|feat: x")
			c.preid = "rc"
			p, err := c.plan(t)
			if err != nil {
				t.Fatal(err)
			}
			if got := p.WarnOfFinal(); (got != nil) != c.warns {
				t.Errorf("got the warnings %q; want a warning: %t", got, c.warns)
			}
		})
	}
}

// TestHabits checks that a setting in the syntax of another tool gets a warning with the right spelling. It is an error
// if the release would create the first tag or changelog with the mistaken name.
func TestHabits(t *testing.T) {
	const fix = "a/x|fix: x"
	checkPlans(t, []scenario{
		{
			name: "message", settings: "commit-message: release v${version}", history: sinceTags("v1.0.0", fix), want: "v1.0.1",
			warning: "tesd.yaml:1: ${version} is a placeholder of another tool, so the $ stays in the text; write {version}",
		},
		{
			name: "heading", settings: "changelog: {heading: '%v {version}'}", history: sinceTags("v1.0.0"),
			warning: "write {version}, {tag} or {date}", want: noRelease,
		},
		{
			name: "old tags", settings: "old-tags: ['v${version}']", history: sinceTags("v$1.0.0", fix), want: "v1.0.1",
			warning: "write {version}",
		},
		{
			name: "command", settings: "prepare: off", history: sinceTags("v1.0.0", fix), want: "v1.0.1",
			warning: "to turn the setting off, write false",
		},
		{
			name: "upload", settings: "packages: {a: {upload: none}}", history: sinceTags("v1.0.0", fix), want: "v1.0.1",
			warning: "write false",
		},
		{
			name: "first tag", settings: "tag: v${version}", history: sinceTags("v1.0.0", fix),
			err: "tesd.yaml:1: ${version} is a placeholder",
		},
		{name: "later tag", settings: "tag: v${version}", history: sinceTags("v$1.0.0", fix), want: "v$1.0.1", warning: "write {version}"},
		{name: "first changelog", settings: "changelog: none", history: sinceTags("v1.0.0", fix), err: "write false"},
		{name: "no changelog yet", settings: "changelog: none", history: sinceTags("v1.0.0"), warning: "write false", want: noRelease},
		{
			name: "existing changelog", settings: "changelog: none", files: map[string]string{"none": ""},
			history: sinceTags("v1.0.0", fix), want: "v1.0.1", warning: "write false",
		},
		{name: "folder", settings: "changelog: docs/", history: sinceTags("v1.0.0", fix), err: "write docs/CHANGELOG.md"},
	})
}

// TestNotices checks that a plan warns of settings and commits that probably do not do what was meant. A case without a
// warning or an error expects neither.
func TestNotices(t *testing.T) {
	two := []string{"a 1.0.0", "b 1.0.0"}
	released := sinceTags("a@1.0.0 b@1.0.0")
	peers := []string{"a 1.0.0", "b 1.0.0 peer:a:^1.0.0"}
	checkPlans(t, []scenario{
		{name: "both break", packages: peers, history: sinceTags("a@1.0.0 b@1.0.0", "a/x b/x|feat!: x"), want: "a@2.0.0 b@2.0.0"},
		{name: "excluded package", settings: "exclude: [b, b/docs]", packages: two, history: sinceTags("v1.0.0"), want: noRelease},
		{name: "excluded installation", settings: `exclude: ["**/node_modules"]`, history: sinceTags("v1.0.0"), want: noRelease},
		{
			name: "excluded name", settings: `exclude: ["@x/b"]`, packages: []string{"a 1.0.0", "@x/b 1.0.0"},
			history: sinceTags("a@1.0.0 @x/b@1.0.0"),
			warning: `tesd.yaml:1: "@x/b" under exclude matches no folder or file; to leave out the package with that name, exclude b`,
			want:    noRelease,
		},
		{
			name: "pattern in a group", settings: `groups: [[a, "@x/*"]]`, packages: two, history: released,
			warning: `"@x/*" under groups matches no package`, want: noRelease,
		},
		{
			name: "negation in a group", settings: `groups: [["*", "!c"]]`, packages: two, history: released,
			warning: `"!c" under groups matches no package`, want: noRelease,
		},
		{
			name: "pattern of Changesets", files: map[string]string{".changeset/config.json": `{"ignore": ["@x/*"]}`}, packages: two,
			history: released, warning: `"@x/*" under ignore`, want: noRelease,
		},
		{
			name: "foreign pattern of branches", settings: `branches: [main, "+([0-9]).x"]`, packages: two, history: released,
			warning: "matches no branch", want: noRelease,
		},
		{
			name:  "second folder of changesets",
			files: map[string]string{"a/.changeset/config.json": "{}", "b/.changeset/config.json": "{}"}, packages: two,
			history: released, warning: "Move those in b/.changeset", want: noRelease,
		},
		{
			name: "new package", packages: two, history: sinceTags("a@1.0.0", "b/x|chore: add b"),
			warning: `Run "tesd publish b=1.0.0"`, want: noRelease,
		},
		{name: "unclear commit", history: sinceTags("v1.0.0", "a/x|Tidy up"), warning: `run "tesd publish a=patch"`, want: noRelease},
		{
			name: "unclear commits are normal", settings: `commits: {types: {"*": none}}`,
			history: sinceTags("v1.0.0", "a/x|Tidy up"), want: noRelease,
		},
		{name: "placeholder", packages: []string{"a 0.0.0-development"}, history: []string{"a/x|feat: x"}, want: "v0.1.0"},
		{
			name: "lower name of pre-releases", packages: []string{"a 1.1.0-dev.0"},
			history: sinceTags("v1.0.0", "a/x|feat: x", "tag v1.1.0-dev.0"), preid: "beta", err: "sort alphabetically",
		},
	})
}
