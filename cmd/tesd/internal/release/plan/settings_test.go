package plan_test

import (
	"testing"

	"github.com/tesd/tesd/cmd/tesd/internal/release/plan"
)

// TestBaselines checks that a baseline stands in for the last release, so that only later commits count. The breaking
// change is commit 1111111, and the fix 2222222.
//
// The manifest has 1.0.0, and no commit has the id abcdef0.
func TestBaselines(t *testing.T) {
	history := []string{"a/x|feat!: x", "a/x|fix: y"}
	baseline := func(text string) string { return "packages:\n  a:\n    baseline: " + text }
	checkPlans(t, []scenario{
		{name: "none", history: history, want: "v2.0.0", refusal: "set baseline"},
		{name: "version and commit", settings: baseline("{version: 1.0.0, commit: '1111111'}"), history: history, want: "v1.0.1"},
		{name: "at HEAD", settings: baseline("{version: 1.0.0, commit: '2222222'}"), history: history, want: noRelease},
		{name: "commit alone", settings: baseline("{commit: '1111111'}"), history: history, want: "v1.0.1"},
		{
			name: "above the last tag", settings: baseline("{version: 1.0.0, commit: '1111111'}"),
			history: sinceTags("v0.9.0", history...), want: "v1.0.1",
		},
		{
			name: "outlived", settings: baseline("{version: 0.5.0, commit: abcdef0}"), history: sinceTags("v1.0.0", "a/x|fix: x"),
			want: "v1.0.1",
		},
		{name: "unknown commit", settings: baseline("{version: 1.0.0, commit: abcdef0}"), history: history, err: "tesd.yaml:3: HEAD does not contain commit abcdef0"},
		{name: "version of another scheme", settings: baseline("{version: 1.0.0.post1}"), history: history, err: "tesd.yaml:3: the baseline of a"},
	})
}

// TestTagFormats checks that a package finds its last release and names its next tag by the configured format, and that
// two packages share a format only in a group.
func TestTagFormats(t *testing.T) {
	const fix = "ui/x|fix: x"
	one, two := []string{"@acme/ui 1.0.0"}, []string{"@acme/ui 1.0.0", "b 1.0.0"}
	checkPlans(t, []scenario{
		{name: "default for several", packages: two, history: sinceTags("@acme/ui@1.0.0", fix), want: "@acme/ui@1.0.1"},
		{
			name: "unscoped", settings: "tag: '{unscoped}-v{version}'", packages: two, history: sinceTags("ui-v1.0.0", fix),
			want: "ui-v1.0.1",
		},
		{
			name: "underscores", settings: "tag: 'r_{major}_{minor}_{patch}'", packages: one, history: sinceTags("r_1_0_0", fix),
			want: "r_1_0_1",
		},
		{
			name: "exception", settings: "packages: {'@acme/ui': {tag: 'v{version}'}}", packages: two,
			history: sinceTags("v1.0.0", fix), want: "v1.0.1",
		},
		{name: "none", settings: "tag: false", packages: one, history: []string{fix}, want: "@acme/ui@1.0.1 (no tag)"},
		{name: "old format", settings: "old-tags: ['rel-{version}']", packages: one, history: []string{"ui/x|feat: x", "tag rel-1.0.0", fix}, want: "v1.0.1"},
		{name: "other format", packages: one, history: []string{"ui/x|feat: x", "tag rel-1.0.0", fix}, want: "v1.1.0", warning: "the whole history counts"},
		{name: "ignored", settings: "ignore-tags: ['v9.*']", packages: one, history: sinceTags("v1.0.0 v9.0.0", fix), want: "v1.0.1"},
		{name: "floating", packages: one, history: sinceTags("v1.0.0", fix, "tag v1 v1.0"), want: "v1.0.1"},
		// Each of the two members is listed with the tag that they share.
		{
			name: "of a group", settings: "tag: 'v{version}'\ngroups: [['@acme/ui', b]]", packages: two,
			history: sinceTags("v1.0.0", fix), want: "v1.0.1 v1.0.1",
		},
		{name: "shared by default", settings: "infer: false\ntag: 'v{version}'", packages: two, err: `tesd.yaml:2: @acme/ui and b would both have the tags "v{version}"; give another`},
		{
			name: "shared by exceptions", settings: "packages:\n  '@acme/ui': {tag: 'v{version}'}\n  b: {tag: 'v{version}'}", packages: two,
			err: "tesd.yaml:3: @acme/ui and b would both have",
		},
		{name: "needed", settings: "version-from: tags\ntag: false", packages: one, err: "tesd.yaml:2: @acme/ui has its version only in tags"},
		{
			name: "invalid in git", settings: "tag: 'a b{version}'", packages: one, history: []string{fix},
			want: "@acme/ui@1.0.1 (no tag)", warning: "git does not allow",
		},
		{name: "package that does not exist", settings: "packages:\n  '@acme/iu': {tag: 'v{version}'}", packages: two, err: "tesd.yaml:2: "},
	})
}

// TestPaths checks that a commit counts for the packages in whose folders it changes files, and that the setting paths
// adds and removes files.
func TestPaths(t *testing.T) {
	packages := []string{"a 1.0.0", "b 1.0.0"}
	fix := func(files string) []string { return sinceTags("a@1.0.0 b@1.0.0", files+"|fix: x") }
	checkPlans(t, []scenario{
		{name: "own folder", packages: packages, history: fix("b/src/x"), want: "b@1.0.1"},
		{name: "two folders", packages: packages, history: fix("a/x b/x"), want: "a@1.0.1 b@1.0.1"},
		{name: "outside", packages: packages, history: fix("shared/x"), want: noRelease},
		{name: "for all", settings: "paths: [shared]", packages: packages, history: fix("shared/x"), want: "a@1.0.1 b@1.0.1"},
		{name: "for none", settings: "paths: ['!**/*.md']", packages: packages, history: fix("a/README.md b/x"), want: "b@1.0.1"},
		{name: "for one", settings: "packages: {a: {paths: [shared/**]}}", packages: packages, history: fix("shared/x"), want: "a@1.0.1"},
		{
			name: "last pattern decides", settings: "paths: [shared, '!shared/docs']", packages: packages,
			history: fix("shared/docs/x"), want: noRelease,
		},
		{
			name: "package after top level", settings: "paths: ['!**/*.md']\npackages: {a: {paths: [a/*.md]}}", packages: packages,
			history: fix("a/x.md b/x.md"), want: "a@1.0.1",
		},
	})
}

// TestBranches checks that only the listed branches release final versions. A higher tag on another branch stops the default
// branch, unless count-tags lets it continue from there. It never affects a backport.
func TestBranches(t *testing.T) {
	const branches = "branches: [main, '*.x']"
	fix := sinceTags("v1.0.0", "a/x|fix: x")
	checkPlans(t, []scenario{
		{name: "listed", settings: branches, branch: "1.x", history: fix, want: "v1.0.1"},
		{name: "not listed", settings: branches, branch: "topic", history: fix, err: "tesd.yaml:1: only"},
		{name: "pre-release", settings: branches, branch: "topic", history: fix, preid: "rc", want: "v1.0.1-rc.0"},
		{name: "backport", branch: "1.x", history: fix, tagsElsewhere: []string{"v2.0.0"}, want: "v1.0.1"},
		{
			name: "stale default branch", history: fix, tagsElsewhere: []string{"v2.0.0"},
			err: "is below the released version 2.0.0.\nThis branch lacks that release",
		},
		{name: "all tags count", settings: "count-tags: all", history: fix, tagsElsewhere: []string{"v2.0.0"}, want: "v2.0.1"},
		{
			name: "all tags count, but not for a backport", settings: "count-tags: all", branch: "1.x", history: fix,
			tagsElsewhere: []string{"v2.0.0"}, want: "v1.0.1",
		},
	})
}

// TestIncompleteClones checks that a plan is refused, with the command that helps, if the clone may lack the last
// release.
func TestIncompleteClones(t *testing.T) {
	const fix = "a/x|fix: x"
	checkPlans(t, []scenario{
		{name: "shallow with the last release", shallow: true, history: []string{"a/x|feat: x", "tag v1.0.0", fix}, want: "v1.0.1"},
		{name: "shallow", shallow: true, history: []string{fix}, err: "git fetch --unshallow --tags"},
		{name: "shallow with an argument", shallow: true, history: []string{fix}, args: []string{"patch"}, err: "may hide the last release of a"},
		{name: "shallow without the baseline", settings: "packages: {a: {baseline: {version: 1.0.0, commit: abcdef0}}}", shallow: true, history: []string{fix}, err: "--unshallow"},
		{name: "without tags", clone: plan.Clone{NoTags: true}, history: []string{fix}, err: "git fetch --tags"},
		{name: "single branch", clone: plan.Clone{SingleBranch: true}, history: sinceTags("v1.0.0", fix), want: "v1.0.1"},
		{
			name: "without tags, but all tags count", settings: "count-tags: all", clone: plan.Clone{NoTags: true},
			history: sinceTags("v1.0.0", fix), err: "tesd.yaml:1: releases are tagged on other branches",
		},
		{
			name: "single branch, but all tags count", settings: "count-tags: all", clone: plan.Clone{SingleBranch: true},
			history: sinceTags("v1.0.0", fix), err: "tesd.yaml:1: releases are tagged on other branches",
		},
		{
			name: "shallow, but all tags count", settings: "count-tags: all", shallow: true, history: sinceTags("v1.0.0", fix),
			err: "--unshallow",
		},
	})
}
