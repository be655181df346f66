package plan_test

import "testing"

// In these tables, a number stands for a commit. Commits are numbered from 1 in the order of their steps.

// TestMerges checks that merged work counts once, whether its commits or the title of the merge describe it.
//
// A step such as "a/x|feat: x" commits the file a/x with that message, and "on topic" switches to that branch. Commits are
// numbered from 1 in the order of their steps, and commit 1 has the id 1111111.
func TestMerges(t *testing.T) {
	const pull = "merge topic|Merge pull request #3 from ada/topic\n\n"
	checkPlans(t, []scenario{
		{
			name:    "its commits count by themselves",
			history: sinceTags("v1.0.0", "on topic", "a/x|feat: x", "a/x|fix: y", "on main", "merge topic"),
			want:    "v1.1.0", explain: "commit 2 (a): patch; commit 1 (a): minor",
		},
		{
			name:     "older than the last release",
			packages: []string{"a 1.0.1"},
			history:  sinceTags("v1.0.0", "on topic", "a/x|feat: x", "on main", "a/y|fix: y", "tag v1.0.1", "merge topic"),
			want:     "v1.1.0", explain: "commit 1 (a): minor",
		},
		{
			name:    "the title describes its commits",
			history: sinceTags("v1.0.0", "on topic", "a/x|Try it", "on main", pull+"feat: x"),
			want:    "v1.1.0", explain: "commit 2 (a): minor; commit 1 (a): described by the merge 2",
		},
		{
			name:    "the title repeats a commit",
			history: sinceTags("v1.0.0", "on topic", "a/x|feat: x", "on main", pull+"feat: x"),
			want:    "v1.1.0", explain: "commit 2 (a): the same change as 1; commit 1 (a): minor",
		},
		{
			name:    "the title says more than its commit",
			history: sinceTags("v1.0.0", "on topic", "a/x|feat: x", "on main", pull+"feat!: x"),
			want:    "v2.0.0", explain: "commit 2 (a): major; commit 1 (a): the same change as 2",
		},
		{
			name:    "only the title has Release-As",
			history: sinceTags("v1.0.0", "on topic", "a/x|fix: x", "on main", "merge topic|fix: x\n\nRelease-As: 3.0.0"),
			want:    "v3.0.0", explain: "commit 2 (a): 3.0.0; commit 1 (a): the same change as 2",
		},
		{
			name:    "merges only released commits",
			history: sinceTags("v1.0.0", "on stable", "a/x|fix: x", "tag v1.0.1", "on main", "merge stable|feat: sync"),
			explain: "commit 2 (a): merges nothing new", want: noRelease,
		},
		{
			name:     "notes link to the pull request",
			settings: "repository: https://github.com/o/r",
			history:  sinceTags("v1.0.0", "on topic", "a/x|fix: x", "on main", pull),
			want:     "v1.0.1",
			notes:    "x ([#3](https://github.com/o/r/pull/3)) ([1111111](https://github.com/o/r/commit/1111111))",
		},
	})
}

// TestSquashes checks that a squash counts by its conventional title, or else by the commits in its body, and that its
// work is not released a second time.
//
// The branch topic has a feature and a fix, which are the commits 1 and 2. Later commits continue the count, and a note ends in
// the id of its commit, such as 3333333 for commit 3.
func TestSquashes(t *testing.T) {
	const (
		first  = "squash topic|Topic (#1)\n\n* feat: x\n\n* fix: y"
		second = "a/x|Topic (#2)\n\n* feat: x\n\n* fix: y\n\n* fix: z"
	)
	topic := func(steps ...string) []string {
		return append(sinceTags("v1.0.0", "on topic", "a/x|feat: x", "a/x|fix: y", "on main"), steps...)
	}
	checkPlans(t, []scenario{
		{name: "the body lists the commits", history: topic(first), want: "v1.1.0", notes: "x (3333333); y (3333333)"},
		{
			name: "a conventional title decides", history: topic("squash topic|fix: all\n\n* feat: x\n\n* fix: y"),
			want: "v1.0.1",
		},
		{name: "squashed again", history: topic(first, "tag v1.1.0", second), want: "v1.1.1", notes: "z (4444444)"},
		{
			name: "squashed again after a revert", history: topic(first, "revert 3", "tag v1.0.1", second),
			want: "v1.1.0", explain: "commit 5 (a): minor",
		},
		{
			name: "one title can be the same by chance",
			history: sinceTags("v1.0.0", "a/x|One (#1)\n\n* feat: x", "tag v1.1.0",
				"a/x|Two (#2)\n\n* feat: x\n\n* fix: y"),
			want: "v1.2.0",
		},
		{
			name: "merged after its squash was released",
			history: topic("README|docs: meanwhile", "squash topic|feat: both", "tag v1.1.0",
				"on topic", "a/y|fix: z", "on main", "merge topic"),
			want: "v1.1.1", explain: "commit 5 (a): patch; commit 2 (a): already released as 4; commit 1 (a): already released as 4",
		},
		{
			name: "the branch merged main before its squash",
			history: topic("a/m|fix: m", "on topic", "merge main", "a/x|fix: z",
				"on main", "squash topic|feat: all", "tag v1.1.0", "merge topic"),
			explain: "commit 5 (a): already released as 6; commit 2 (a): already released as 6; commit 1 (a): already released as 6",
			want:    noRelease,
		},
	})
}

// TestCherryPicks checks that a commit and its cherry-picked copy count as one change. An equal title alone does not make
// a copy, and a change that was undone counts again.
//
// The original is commit 1, with the id 1111111, and "pick 1" cherry-picks it. Text after | replaces its message. A copy has other
// neighbors if the lines around its change differ. The version v1.2.0 means that the feature has counted a second time.
func TestCherryPicks(t *testing.T) {
	topic := func(steps ...string) []string {
		return append(sinceTags("v1.0.0", "on topic", "a/x|feat: x", "on main"), steps...)
	}
	checkPlans(t, []scenario{
		{
			name: "released", history: topic("pick 1", "tag v1.1.0", "merge topic"), explain: "commit 1 (a): already released as 2",
			want: noRelease,
		},
		{
			name: "released with another title", history: topic("pick 1|feat: y", "tag v1.1.0", "merge topic"),
			explain: "commit 1 (a): already released as 2", want: noRelease,
		},
		{
			name: "released with other neighbors", history: topic("a/x|fix: y", "pick 1", "tag v1.1.0", "merge topic"),
			explain: "commit 1 (a): already released as 3", want: noRelease,
		},
		{
			name:    "another title and other neighbors",
			history: topic("a/x|fix: y", "pick 1|feat: z", "tag v1.1.0", "merge topic"),
			want:    "v1.2.0",
		},
		{
			name:    "adapted, but names its original",
			history: topic("a/y|feat: y\n\n(cherry picked from commit 1111111)", "tag v1.1.0", "merge topic"),
			explain: "commit 1 (a): already released as 2", want: noRelease,
		},
		{name: "only the same title", history: topic("a/y|feat: x", "tag v1.1.0", "merge topic"), want: "v1.2.0"},
		{
			name:    "released, and then reverted",
			history: topic("pick -x 1", "tag v1.1.0", "revert 2", "tag v1.1.1", "merge topic"),
			want:    "v1.2.0", explain: "commit 1 (a): minor",
		},
		{
			name:    "released, and then undone by hand",
			history: topic("pick 1", "tag v1.1.0", "undo-2|fix: drop x", "tag v1.1.1", "merge topic"),
			want:    "v1.2.0", explain: "commit 1 (a): minor",
		},
		{
			name: "neither is released", history: topic("pick 1", "merge topic"),
			want: "v1.1.0", explain: "commit 2 (a): the same change as 1; commit 1 (a): minor",
		},
		{
			name: "empty", history: sinceTags("v1.0.0", "a/x|feat: x", "tag v1.1.0", "pick -x 1"),
			explain: "commit 2 (a): an empty copy of 1", want: noRelease,
		},
	})
}

// TestReverts checks that an exact revert cancels unreleased work, that a revert of released work is a patch, and that
// work which comes back has its first level again.
//
// Commits are numbered from 1, and commit 1 has the id 1111111. "revert 1" is git's revert of it. "undo-1 a/y|MESSAGE" undoes it
// by hand, and changes the file a/y in the same commit.
func TestReverts(t *testing.T) {
	const (
		cancelled = "commit 2 (a): reverts 1, which was not released; commit 1 (a): reverted by 2"
		ownTitle  = "|feat: a better x\n\nThis reverts commit 1111111."
		breaking  = "a/x|feat!: x\n\nRelease-As: 5.0.0"
	)
	topic := func(steps ...string) []string {
		return append(sinceTags("v1.0.0", "on topic", "a/x|feat: x", "on main"), steps...)
	}
	checkPlans(t, []scenario{
		{name: "unreleased", history: sinceTags("v1.0.0", breaking, "revert 1"), explain: cancelled, want: noRelease},
		{name: "released", history: sinceTags("v1.0.0", "a/x|feat: x", "tag v1.1.0", "revert 1"), want: "v1.1.1"},
		{
			name:    "the original was rebased",
			history: sinceTags("v1.0.0", "a/x|feat: x", "revert 1|Revert \"feat: x\"\n\nThis reverts commit 1234567."),
			explain: cancelled, want: noRelease,
		},
		{name: "reverted again", history: sinceTags("v1.0.0", breaking, "revert 1", "revert 2"), want: "v5.0.0"},
		{
			name:    "reverted again after a release",
			history: sinceTags("v1.0.0", breaking, "revert 1", "tag v1.0.1", "revert 2"),
			want:    "v5.0.0",
		},
		{name: "own title", history: sinceTags("v1.0.0", "a/x|fix: x", "undo-1"+ownTitle), explain: cancelled, want: noRelease},
		{
			name: "own title and more changes", history: sinceTags("v1.0.0", "a/x|fix: x", "undo-1 a/y"+ownTitle),
			want: "v1.1.0", explain: "commit 2 (a): minor, not an exact revert of 1; commit 1 (a): patch, not exactly reverted by 2",
		},
		{
			name: "squashed with a fix",
			history: sinceTags("v1.0.0", "a/x|feat: x",
				"undo-1 a/y|Topic (#2)\n\n* Revert \"feat: x\"\n\nThis reverts commit 1111111.\n\n* fix: y"),
			want: "v1.0.1", notes: "y (2222222)",
		},
		{
			name: "empty commit", packages: []string{"a 1.0.0", "b 1.0.0"},
			history: sinceTags("a@1.0.0 b@1.0.0", "|feat(a): x", "revert 1"),
			explain: cancelled, want: noRelease,
		},
		{
			name: "merge", history: topic("merge topic", "revert 2"),
			explain: "commit 3 (a): reverts 1, which was not released; commit 1 (a): reverted by 3", want: noRelease,
		},
		{
			name:    "merge, by the title of its pull request",
			history: topic("merge topic|Merge pull request #1 from ada/topic\n\nfeat!: y", `revert 2|Revert "feat!: y"`),
			explain: "commit 3 (a): reverts 2, which was not released; commit 2 (a): reverted by 3; commit 1 (a): reverted by 3",
			want:    noRelease,
		},
		{
			name:    "merge with released work",
			history: topic("pick 1", "tag v1.1.0", "on topic", "a/y|feat: y", "on main", "merge topic", "revert 4"),
			want:    "v1.1.1", explain: "commit 5 (a): patch; commit 3 (a): reverted by 5; commit 1 (a): already released as 2",
		},
		{
			name:    "the copy of a reverted merge counts",
			history: topic("on rebased", "pick 1", "on main", "merge topic", "revert 3", "merge rebased"),
			want:    "v1.1.0", explain: "commit 4 (a): reverts 1, which was not released; commit 2 (a): minor; commit 1 (a): reverted by 4",
		},
		{
			name: "a copy and its original", history: topic("pick 1", "merge topic", "revert 2"),
			explain: "commit 4 (a): reverts 2, which was not released; commit 2 (a): the same change as 1; commit 1 (a): reverted by 4",
			want:    noRelease,
		},
		{
			name: "a release has copies of both",
			history: topic("pick 1", "revert 2", "tag v1.0.1",
				"on topic", "revert 1", "on main", "merge topic"),
			explain: "commit 4 (a): already released as 3; commit 1 (a): reverted by 4", want: noRelease,
		},
	})
}

// TestRevertsNeedProof checks that a revert and its original are ignored only where their changes really cancel, whatever the
// message claims. Most originals are breaking changes, so a major version shows that one still counts.
//
// Commits are numbered from 1, and commit 1 has the id 1111111. "undo-1|MESSAGE" undoes all of it, and "undo-1:a/x" only its
// change to the file a/x.
func TestRevertsNeedProof(t *testing.T) {
	const undoFirst = "|chore: undo\n\nThis reverts commit 1111111."
	checkPlans(t, []scenario{
		{
			name: "one file stays", history: sinceTags("v1.0.0", "a/x a/y|feat!: x", "undo-1:a/x"+undoFirst),
			want: "v2.0.0", explain: "commit 2 (a): chore starts no release; commit 1 (a): major, not exactly reverted by 2",
		},
		{
			name: "one package stays", packages: []string{"a 1.0.0", "b 1.0.0"},
			history: sinceTags("a@1.0.0 b@1.0.0", "a/x b/x|feat!: x", "undo-1:a/x"+undoFirst), want: "b@2.0.0",
		},
		{name: "the revert is empty", history: sinceTags("v1.0.0", "a/x|feat!: x", undoFirst), want: "v2.0.0"},
		{
			name:    "a second revert takes the rest",
			history: sinceTags("v1.0.0", "a/x a/y|feat!: x", "undo-1:a/x"+undoFirst, "revert 1"), want: noRelease,
		},
		{name: "the file has changed in between", history: sinceTags("v1.0.0", "a/x|feat!: x", "a/x|fix: y", "revert 1"), want: "v1.0.1"},
		{
			name: "two originals", want: "v1.0.1",
			history: sinceTags("v1.0.0", "a/x|feat!: x", "a/x|fix: y", "a/x|feat: z",
				"undo-1 undo-3|revert: both\n\nRefs: 3333333, 1111111"),
		},
		{
			name: "the older of two equal titles", history: sinceTags("v1.0.0", "a/x|fix: x", "a/x|fix: x", `undo-1|Revert "fix: x"`),
			want: "v1.0.1", explain: "commit 3 (a): reverts 1, which was not released; commit 2 (a): patch; commit 1 (a): reverted by 3",
		},
		{
			name:    "the number of a pull request",
			history: sinceTags("v1.0.0", "a/x|feat!: x (#7)", "undo-1|fix: undo\n\nReverts o/r#7"), want: noRelease,
		},
		{
			name: "a number in prose", want: "v1.0.2",
			history: sinceTags("v1.0.0", "a/x|feat!: x", `undo-1|Revert "feat!: x" (#8)`, "tag v1.0.1", "a/x|fix: y\n\nWe may revert #8."),
		},
		{
			name: "a number of another repository", want: "v1.0.2",
			history: sinceTags("v1.0.0", "a/x|feat!: x", `undo-1|Revert "feat!: x" (#8)`, "tag v1.0.1", "a/y|fix: y\n\nReverts o/other#8"),
		},
		{
			name: "one of two ids is unknown", want: "v2.0.0",
			history: sinceTags("v1.0.0", "a/y|fix: y", "a/x|feat!: x", "undo-1 undo-2|revert: both\n\nRefs: 2222222, 1234567"),
		},
		{name: "the number in the title", history: sinceTags("v1.0.0", "a/x|feat!: x (#7)", "undo-1|revert: #7 (#8)"), want: noRelease},
		{
			name: "the number of a merge request",
			history: sinceTags("v1.0.0", "on topic", "a/x|feat!: x", "on main", "merge topic|Merge it\n\nSee merge request o/r!7",
				"undo-2|fix: undo\n\nThis reverts merge request !7"), want: noRelease,
		},
		{
			name: "a plain title of a pull request",
			history: sinceTags("v1.0.0", "on topic", "a/x|feat!: x", "on main", "merge topic|Merge pull request #7 from o/topic\n\nUse x",
				"on undo", `undo-2|Revert "Use x"`, "on main", `merge undo|Revert "Use x" (#8)`), want: noRelease,
		},
	})
}

// TestRestoredWork checks that work which survives a revert, or comes back after one, has the level of its first commit. Only the
// body of that commit says that it is breaking, so tesd cannot get the major version from the title that a revert quotes.
//
// Commits are numbered from 1, merges and reverts included. "undo-2:a/x" undoes what commit 2 did to the file a/x.
func TestRestoredWork(t *testing.T) {
	const breaking = "a/x|fix: x\n\nBREAKING CHANGE: stricter"
	topic := func(steps ...string) []string { return append(sinceTags("v1.0.0", "on topic", breaking), steps...) }
	checkPlans(t, []scenario{
		{
			name: "after four reverts", want: "v2.0.0",
			history: sinceTags("v1.0.0", breaking, "revert 1", "revert 2", "revert 3", "tag v1.0.1", "revert 4"),
		},
		{
			name: "through merges, for each package", packages: []string{"a 1.0.0", "b 1.0.0"}, want: "a@2.0.0 b@1.0.1",
			history: []string{
				"on topic", breaking, "b/x|fix: y", "on main", "merge topic|fix: x",
				"on undo", "revert 3", "on main", "merge undo", "tag a@1.0.0 b@1.0.0", "revert 5",
			},
		},
		{
			name: "in part", want: "v2.0.0",
			history: sinceTags("v1.0.0", "a/y "+breaking, "revert 1", "tag v1.0.1", `undo-2:a/x|Reapply "fix: x"`),
		},
		{
			name: "an older commit has the same title", packages: []string{"a 1.0.0", "b 1.0.0"}, want: "a@2.0.0 b@2.0.0",
			history: []string{
				"b/x|fix: x", "b/x a/y " + breaking, `undo-2:b/x undo-2:a/x|Revert "fix: x"`, "tag a@1.0.0 b@1.0.0", "revert 3",
			},
		},
		{
			name: "with a new feature", want: "v1.1.0",
			history: sinceTags("v1.0.0", "a/x|fix: x", "revert 1", "tag v1.0.1", "undo-2 a/y|feat: y\n\nThis reverts commit 2222222."),
		},
		{
			name: "inside a squash", want: "v2.0.0",
			history: sinceTags("v1.0.0",
				"a/x|Topic\n\n* fix: x\n\nBREAKING CHANGE: stricter\n\n* Revert \"fix: x\"\n\n* Reapply \"fix: x\""),
		},
		{
			name: "after the rest of its merge was reverted", want: "v2.0.0",
			history: topic("a/y|fix: y", "on main", "merge topic", "revert 1", "revert 3", "revert 4"),
		},
		{
			name: "picked before its merge was reverted", want: "v2.0.0",
			history: topic("a/y|fix: y", "on main", "pick 1", "merge topic", "revert 4"),
		},
		{
			name: "picked, and reverted only on its branch", want: "v2.0.0",
			history: topic("on main", "pick 1", "on topic", `undo-1|Revert "fix: x"`, "on main", "merge topic"),
		},
		{name: "picked and restored", history: topic("on main", "pick 1", "revert 2", "revert 3", "merge topic"), want: "v2.0.0"},
		{
			name: "picked again after a picked revert", want: "v2.0.0",
			history: topic("on main", "pick 1", "revert 2", "on topic", "pick 3", "on main", "pick 1", "merge topic"),
		},
		{
			name: "picked together with its revert", history: topic("revert 1", "on main", "pick 1", "pick 2", "merge topic"),
			want: noRelease,
		},
		{name: "reverted on both branches", history: topic("revert 1", "on main", "pick 1", "revert 3", "merge topic"), want: noRelease},
	})
}

// TestReleasesOnOtherBranches checks that a change that was released from another branch, or by a release that was never
// pushed, causes no second release. A backport still counts on its maintenance branch.
func TestReleasesOnOtherBranches(t *testing.T) {
	patched := []string{"a 1.0.1"}
	backport := func(steps ...string) []string {
		return append(sinceTags("v1.0.0", "on stable", "on main", "a/x|fix: x", "on stable", "pick 1", "tag v1.0.1"), steps...)
	}
	checkPlans(t, []scenario{
		{
			name: "backport", packages: patched, history: backport("on main"),
			explain: "commit 1 (a): already released from another branch", want: noRelease,
		},
		{
			name: "another fix with the title of a backport", packages: patched, history: backport("on main", "a/y|fix: x"),
			want: "v1.0.2", explain: "commit 3 (a): patch; commit 1 (a): already released from another branch",
		},
		{
			name: "merged backport", history: backport("on main", "merge stable"), explain: "commit 1 (a): already released as 2",
			want: noRelease,
		},
		{
			name: "a backport counts on its own branch", branch: "1.0.x",
			history: sinceTags("v1.0.0", "on 1.0.x", "on main", "a/x|fix: x", "a/x|feat: y", "tag v1.1.0", "on 1.0.x", "pick -x 1"),
			want:    "v1.0.1",
		},
		{
			name: "the copy of a release commit hides nothing", packages: patched,
			history: sinceTags("v1.0.0", "on hotfix", "a/x|fix: x", "release a@1.0.1", "tag v1.0.1",
				"on main", "a/y|feat: y", "pick 1", "release a@1.0.1"),
			want: "v1.1.0", explain: "commit 4 (a): already released from another branch; commit 3 (a): minor",
		},
		{
			name:    "an unmerged tag does not count",
			history: sinceTags("v1.0.0", "on side", "a/x|feat: x", "tag v1.1.0-pr.0", "on main", "a/y|fix: y"),
			want:    "v1.0.1",
		},
		{
			name: "a release that was never pushed", ledger: []string{"a 1.1.0 released from commit 1"},
			history: sinceTags("v1.0.0", "a/x|feat: x", "a/x|fix: y"),
			want:    "v1.1.1", explain: "commit 2 (a): patch; commit 1 (a): already released in 1.1.0",
		},
		{
			name: "the revert of a release that was never pushed", ledger: []string{"a 1.1.0 released from commit 1"},
			history: sinceTags("v1.0.0", "a/x|feat: x", "revert 1"),
			want:    "v1.1.1", explain: "commit 2 (a): patch; commit 1 (a): already released in 1.1.0",
		},
	})
}

// TestHistoryOfExcludedPackages checks that a package which is never released makes a plan read no
// older commits than the other packages can need. The explanation shows which ones it has read.
func TestHistoryOfExcludedPackages(t *testing.T) {
	const (
		excluded = "tag: '{name}@{version}'\npackages: {b: {release: false}}"
		leftOut  = " (b): the settings leave the package out"
	)
	two := []string{"a 1.0.0", "b 1.0.0"}
	checkPlans(t, []scenario{
		{
			name: "it has no release", settings: excluded, packages: two,
			history: []string{"b/x|fix: old", "tag a@1.0.0", "b/x|fix: new", "a/x|fix: x"},
			want:    "a@1.0.1", explain: "commit 3 (a): patch; commit 2" + leftOut,
		},
		{
			name: "its release is older", settings: excluded, packages: two,
			history: []string{"tag b@1.0.0", "b/x|fix: old", "tag a@1.0.0", "a/x|fix: x"},
			want:    "a@1.0.1", explain: "commit 2 (a): patch",
		},
		{
			name: "a branch has forked before the release", settings: excluded, packages: two,
			history: []string{
				"b/x|fix: old", "on topic", "a/x|fix: x", "on main", "b/x|fix: meanwhile", "tag a@1.0.0", "merge topic",
			},
			want: "a@1.0.1", explain: "commit 3" + leftOut + "; commit 2 (a): patch",
		},
		{
			name: "a released commit is reverted", settings: excluded, packages: two,
			history: []string{"b/x|fix: old", "a/x|fix: x", "b/x|fix: meanwhile", "tag a@1.0.0", "revert 2"},
			want:    "a@1.0.1", explain: "commit 4 (a): patch; commit 3" + leftOut,
		},
		{
			name: "it shares a version with a package that is released", settings: excluded + "\ngroups: [[a, b]]", packages: two,
			history: []string{"b/x|fix: old", "tag a@1.0.0", "a/x|fix: x"},
			want:    "a@1.0.1", explain: "commit 2 (a): patch; commit 1" + leftOut,
		},
	})
}

// TestImportedRepositories checks that the commits and tags of a repository that was imported into the directory b count
// only for the package b.
//
// The other repository has the tag v7.0.0, and then the commit that a case passes as theirs, with the id 2222222. Its paths are
// relative to its own root, so its a/x ends up as b/a/x.
func TestImportedRepositories(t *testing.T) {
	two := []string{"a 1.0.0", "b 7.0.0"}
	const oldTags = `packages: {a: {old-tags: ["v{version}"]}, b: {old-tags: ["v{version}"]}}`
	imported := func(theirs string, steps ...string) []string {
		return append(sinceTags("a@1.0.0", "unrelated other", "package.json|feat: start", "tag v7.0.0", theirs,
			"on main", "import other b"), steps...)
	}
	checkPlans(t, []scenario{
		{
			name: "commits and tags count for the imported package", settings: oldTags, packages: two,
			history: imported("x|feat!: theirs", "a/x|fix: ours"),
			want:    "a@1.0.1 b@8.0.0", explain: "commit 4 (a): patch; commit 2 (b): major",
		},
		{
			name: "a folder has the name of another package", settings: oldTags, packages: two,
			history: imported("a/x|fix: theirs"),
			want:    "b@7.0.1", explain: "commit 2 (b): patch",
		},
		{
			name: "a scope names another package", settings: oldTags, packages: two,
			history: imported("|feat(a): theirs"), want: noRelease,
		},
		{
			name: "notes do not link to its pull requests", packages: two,
			settings: oldTags + "\nrepository: https://github.com/o/r",
			history:  imported("x|fix: theirs\n\nCloses #7"),
			want:     "b@7.0.1", notes: "theirs ([2222222](https://github.com/o/r/commit/2222222))",
		},
	})
}
