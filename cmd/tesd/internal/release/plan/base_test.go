package plan_test

import (
	"testing"

	"github.com/tesd/tesd/cmd/tesd/internal/release/plan"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan/changelog"
	"github.com/tesd/tesd/internal/version"
)

// editLedger returns an adjustment that changes one version in the history of a package.
func editLedger(id, text string, change func(*plan.Allocation)) func(*plan.Facts) {
	return func(facts *plan.Facts) { change(facts.Histories[id].Get(version.ParseAny(text))) }
}

// bumpedByHand makes an allocation one that a person has made without a commit.
func bumpedByHand(a *plan.Allocation) {
	*a = plan.Allocation{Version: a.Version, State: a.State, LedgerState: a.State, Revision: 4}
}

func uploaded(a *plan.Allocation) { a.Uploaded = true }

// changelogHas returns an adjustment that gives the unreleased version of the package a its notes in the changelog.
func changelogHas(notes ...changelog.Note) func(*plan.Bases, *plan.Changes) {
	return func(bases *plan.Bases, changes *plan.Changes) {
		log := changelog.Parse(changelog.DefaultName, "## 1.1.0\n"+changelog.Markdown(notes))
		changes.Replaced = map[*plan.Package]changelog.Body{bases.Package("a"): log.Body("1.1.0")}
	}
}

// TestFailedReleases checks the version that follows a failed release of 1.1.0. That version is used up, but its minor
// step has been taken, so the next is usually 1.1.1.
//
// The failed release has left its commit and has written 1.1.0 into the manifest, but has made no tag. Commit 1, with the id
// 1111111, is the feature, and commit 2 is the release commit.
func TestFailedReleases(t *testing.T) {
	failed := sinceTags("v1.0.0", "a/x|feat: x", "release a@1.1.0")
	after := func(steps ...string) []string { return append(failed[:3:3], steps...) }
	written := []string{"a 1.1.0"}
	abandoned := []string{"a 1.1.0 abandoned from commit 1"}
	checkPlans(t, []scenario{
		{name: "next patch without a change", packages: written, history: after("README.md|docs: y"), ledger: abandoned, want: "v1.1.1"},
		{
			name: "revert of an announced feature", packages: written, history: after("revert 1"), ledger: abandoned, want: "v1.1.1",
			adjustChanges: changelogHas(changelog.Note{Heading: changelog.HeadingFeatures, Text: "x (1111111)"}),
			notes:         `x (1111111); Revert "feat: x" (3333333)`,
		},
		{name: "feature counts once", packages: written, history: after("a/x|feat: y"), ledger: abandoned, want: "v1.1.1"},
		{name: "higher level counts", packages: written, history: after("a/x|feat!: y"), ledger: abandoned, want: "v2.0.0"},
		{name: "argument counts once", packages: written, history: failed, ledger: abandoned, args: []string{"minor"}, want: "v1.1.1"},
		{name: "never below the failed version", packages: written, history: failed, ledger: abandoned, args: []string{"patch"}, want: "v1.1.1"},
		{name: "lower exact version", packages: written, history: failed, ledger: abandoned, args: []string{"1.0.1"}, want: "v1.0.1"},
		{name: "freed in the ledger, so 1.1.0 is used again", packages: written, history: after("README.md|docs: y"), want: "v1.1.0"},
		{name: "candidate on top", packages: written, history: failed, ledger: abandoned, preid: "rc", want: "v1.1.1-rc.0"},
		{
			name: "rerun keeps the failed version", packages: written, history: failed, ledger: abandoned,
			pinned: map[string]string{"a": "1.1.0"}, want: "v1.1.0",
		},
		{
			name: "rerun moves nothing else", packages: []string{"a 1.0.0", "b 1.0.0"},
			history: sinceTags("a@1.0.0 b@1.0.0", "a/x b/x|fix: x"),
			pinned:  map[string]string{"a": "1.2.0"}, want: "a@1.2.0",
		},
		{
			name: "first release", packages: written, history: []string{"a/x|feat: x", "release a@1.1.0"}, ledger: abandoned,
			want: "v1.1.1",
		},
		{
			name: "first candidate", packages: []string{"a 1.1.0-rc.0"}, history: []string{"a/x|chore: x", "release a@1.1.0-rc.0"},
			ledger: []string{"a 1.1.0-rc.0 abandoned from commit 1"}, want: "v1.1.0",
		},
		{
			name: "upload from a lost commit", history: sinceTags("v1.0.0", "a/x|fix: x"), ledger: []string{"a 2.0.0 released"},
			adjust: editLedger("a", "2.0.0", func(a *plan.Allocation) { a.Orphaned = true }), want: "v2.0.1",
		},
	})
}

// TestRevertsOfInheritedNotes checks that the notes that a release inherits from an unfinished one mention a later revert
// of its work. Reverts of unrelated commits, and those that cancel out, are not mentioned.
//
// Commits are numbered from 1, and a note ends in the id of its commit. In most cases, 1111111 is the feature, 2222222 the commit
// of the failed release, and 3333333 the revert.
func TestRevertsOfInheritedNotes(t *testing.T) {
	const reverted = `Turbo; Revert "feat: x" (3333333)`
	written := []string{"a 1.1.0"}
	abandoned := []string{"a 1.1.0 abandoned from commit 1"}
	failed := func(steps ...string) []string {
		return append(sinceTags("v1.0.0", "a/x|feat: x", "release a@1.1.0"), steps...)
	}

	// The changelog already has a section for 1.1.0, with either an edited note or the generated one.
	reworded := changelogHas(changelog.Note{Heading: changelog.HeadingFeatures, Text: "Turbo"})
	listed := changelogHas(changelog.Note{Heading: changelog.HeadingFeatures, Text: "x (1111111)"})
	checkPlans(t, []scenario{
		{name: "reworded", packages: written, history: failed("revert 1"), ledger: abandoned, adjustChanges: reworded, want: "v1.1.1", notes: reverted},
		{name: "freed", packages: written, history: failed("revert 1"), adjustChanges: reworded, want: "v1.1.0", notes: reverted},
		{
			name: "changeset", settings: "intents: changesets", packages: written, history: failed("revert 1"), ledger: abandoned,
			adjustChanges: reworded, want: "v1.1.1", notes: reverted,
		},
		{
			name: "commit of no package", settings: "intents: changesets", packages: written, ledger: abandoned, adjustChanges: reworded,
			history: sinceTags("v1.0.0", "ci.yml|ci: x", "release a@1.1.0", "revert 1"), want: "v1.1.1", notes: "Turbo",
		},
		{
			name: "commit of another package", settings: "intents: changesets", packages: []string{"a 1.1.0", "b 1.0.0"},
			history: sinceTags("a@1.0.0 b@1.0.0", "b/x|feat: x", "release a@1.1.0", "revert 1"), ledger: abandoned,
			adjustChanges: reworded, want: "a@1.1.1", notes: "Turbo",
		},
		{
			name: "reverted twice", packages: written, history: failed("revert 1", "revert 3"), ledger: abandoned,
			adjustChanges: listed, want: "v1.1.1", notes: "x (1111111)",
		},
		{
			name: "both after the failure", packages: written, history: failed("a/y|feat!: y", "revert 3"), ledger: abandoned,
			adjustChanges: reworded, want: "v1.1.1", notes: "Turbo; x (1111111)",
		},
		{
			name: "both before the failure", packages: written, history: sinceTags("v1.0.0", "a/x|feat: x", "revert 1", "release a@1.1.0"),
			ledger: []string{"a 1.1.0 abandoned from commit 2"}, adjustChanges: reworded, want: "v1.1.1", notes: "Turbo",
		},
		{
			name: "before the merge of a pull request", packages: written, history: sinceTags("v1.0.0", "a/x|feat: x", "revert 1"),
			adjustChanges: listed, want: "v1.1.0", notes: `x (1111111); Revert "feat: x" (2222222)`,
		},
	})
}

// TestPartlyUploadedReleases checks that after a release that uploaded a but not b, the next one releases b with a new
// version. In a group, a moves with it.
func TestPartlyUploadedReleases(t *testing.T) {
	two := []string{"a 1.0.0", "b 1.0.0"}
	unpushed := sinceTags("a@1.0.0 b@1.0.0", "a/x|feat: x", "README.md|docs: y")
	ledger := []string{"a 1.1.0 released from commit 1", "b 1.0.1 abandoned from commit 1"}
	const group = "tag: v{version}\ngroups: [[a, b]]"
	written := []string{"a 1.1.0", "b 1.1.0"}
	shared := sinceTags("v1.0.0", "b/x|feat: x", "release a@1.1.0 b@1.1.0", "tag v1.1.0")
	ofGroup := []string{"a 1.1.0 released from commit 1", "b 1.1.0 abandoned from commit 1"}
	checkPlans(t, []scenario{
		{
			name: "rest of a lost commit", packages: two, history: unpushed, ledger: ledger,
			adjust: editLedger("a", "1.1.0", uploaded), want: "b@1.0.2",
		},
		{
			name: "nothing was uploaded", packages: two, history: sinceTags("a@1.0.0 b@1.0.0", "README.md|docs: y"),
			ledger: ledger[1:], want: noRelease,
		},
		{
			name: "group has taken the step", settings: group, packages: written, history: shared, ledger: ofGroup,
			adjust: editLedger("a", "1.1.0", uploaded), want: "v1.1.1 v1.1.1",
		},
		{
			name: "group after a freed version", settings: "groups: [[a, b]]", packages: written, ledger: ofGroup[:1], want: "a@1.1.1 b@1.1.1",
			history: sinceTags("a@1.0.0 b@1.0.0", "b/x|feat: x", "release a@1.1.0 b@1.1.0", "tag a@1.1.0"),
		},
		{
			name: "group takes a higher step", settings: group, packages: written, history: append(shared[:4:4], "b/x|feat!: y"), ledger: ofGroup,
			adjust: editLedger("a", "1.1.0", uploaded), want: "v2.0.0 v2.0.0",
		},
	})
}

// TestFailedReleasesWithoutFiles checks that a failed release of 2.0.0 is followed by 2.0.1 although no manifest has
// its version, unless a later release or a revert has ended it.
//
// Commits are numbered from 1, so "revert 2" reverts the release commit, and "revert 3" the revert or the merge after it.
func TestFailedReleasesWithoutFiles(t *testing.T) {
	const settings = "version-from: tags\nintents: changesets"
	placeholder := []string{"a 0.0.0-development"}
	after := func(steps ...string) []string {
		return append(sinceTags("v1.0.0", "a/x|chore: x", "release a@2.0.0"), steps...)
	}
	abandoned := []string{"a 2.0.0 abandoned from commit 1"}
	checkPlans(t, []scenario{
		{name: "still missing", settings: settings, packages: placeholder, history: after("README.md|docs: y"), ledger: abandoned, want: "v2.0.1"},
		{
			name: "later release", settings: settings, packages: placeholder, history: after("a/x|fix: y", "tag v1.0.1"),
			ledger: abandoned, want: noRelease,
		},
		{
			name: "later release without its tag", settings: settings, packages: placeholder, history: after("a/x|fix: y"),
			ledger: append(abandoned[:1:1], "a 1.0.1 released from commit 3"), want: noRelease,
		},
		{name: "reverted", settings: settings, packages: placeholder, history: after("revert 2"), ledger: abandoned, want: noRelease},
		{name: "reverted twice", settings: settings, packages: placeholder, history: after("revert 2", "revert 3"), ledger: abandoned, want: "v2.0.1"},
		{
			name: "merged", settings: settings, packages: placeholder, ledger: abandoned, want: "v2.0.1",
			history: sinceTags("v1.0.0", "on feature", "a/x|chore: x", "release a@2.0.0", "on main", "merge feature"),
		},
		{
			name: "reverted merge", settings: settings, packages: placeholder, ledger: abandoned,
			history: sinceTags("v1.0.0", "on feature", "a/x|chore: x", "release a@2.0.0", "on main", "merge feature", "revert 3"),
			want:    noRelease,
		},
		{
			name: "merged hotfix", settings: settings, packages: placeholder, ledger: abandoned, want: "v2.0.1",
			history: sinceTags("v1.0.0", "on hotfix", "a/y|fix: y", "tag v1.0.1", "on main", "release a@2.0.0", "merge hotfix"),
		},
	})
}

// TestReleasesWithoutTheirTags checks that a release in the cluster's ledger counts as the last one although this branch lacks its
// tag, so that its changes are not released twice. Commit 0 has the tag v1.0.0, and commit 1 follows it. A release that names no
// commit comes from another branch.
func TestReleasesWithoutTheirTags(t *testing.T) {
	feature := sinceTags("v1.0.0", "a/x|feat: x")
	fixed := sinceTags("v1.0.0", "a/x|feat: x", "a/x|fix: y")
	released := []string{"a 1.1.0 released from commit 1"}
	candidate := []string{"a 1.0.1-rc.0 released from commit 1"}
	ofSide := editLedger("a", "1.0.1-rc.0", func(a *plan.Allocation) { a.Branch = "side" })
	checkPlans(t, []scenario{
		{name: "unpushed", history: feature, ledger: released, want: noRelease},
		// The notes have only the fix, with the id of commit 2.
		{name: "fix after an unpushed release", history: fixed, ledger: released, want: "v1.1.1", notes: "y (2222222)"},
		{
			name: "tag was not pushed", packages: []string{"a 1.1.0"}, history: append(feature[:2:2], "release a@1.1.0", "a/x|fix: y"),
			ledger: released, want: "v1.1.1",
		},
		{
			name: "tag on another branch", packages: []string{"a 1.0.1"}, history: sinceTags("v1.0.0", "a/x|chore: 1.0.1"),
			tagsElsewhere: []string{"v1.0.1"}, want: noRelease,
		},
		{
			name: "declared version was recorded", packages: []string{"a 1.1.0"}, history: sinceTags("v1.0.0"), ledger: released,
			adjust: editLedger("a", "1.1.0", bumpedByHand), want: noRelease,
		},
		{
			name: "another branch has the declared version", packages: []string{"a 1.1.0"}, history: sinceTags("v1.0.0"),
			ledger: []string{"a 1.1.0 released"}, err: "a@1.1.0 is already released (reservation 7",
		},
		// The manifest has 1.0.0, which is above that release.
		{name: "older release stands in for a tag", ledger: []string{"a 0.9.0 released"}, want: "v1.0.0"},
		{
			name: "placeholder of a later first release", branch: "1.x", ledger: []string{"a 0.0.0 released", "a 1.0.1 released"},
			adjust: editLedger("a", "0.0.0", bumpedByHand), want: noRelease,
		},
		{
			name: "branch starts at the source of a later release", branch: "1.0.x", history: sinceTags("v1.0.0"),
			tagsElsewhere: []string{"v1.1.0"},
			ledger:        []string{"a 1.1.0 released from commit 0"}, args: []string{"patch"}, want: "v1.0.1",
		},
		{name: "unpushed candidate ends", history: sinceTags("v1.0.0", "a/x|chore: x"), ledger: candidate, want: "v1.0.1"},
		{
			name: "candidate of a side branch", history: sinceTags("v1.0.0", "a/x|chore: x"), ledger: candidate, adjust: ofSide,
			want: noRelease,
		},
	})
}

// TestSquashedCandidates checks that the candidates of a branch lead to their final versions after a squash merge. The
// title of the squash can raise the level, but cannot lower it.
//
// The branch next has released a feature of a as 1.1.0-rc.0. b only depends on a, so it gets no more than a patch.
func TestSquashedCandidates(t *testing.T) {
	squash := func(title string) []string {
		return sinceTags("a@1.0.0 b@1.0.0", "on next", "a/x|feat: x", "release a@1.1.0-rc.0 b@1.0.1-rc.0",
			"tag a@1.1.0-rc.0 b@1.0.1-rc.0", "on main", "squash next|"+title)
	}
	packages := []string{"a 1.1.0-rc.0", "b 1.0.1-rc.0 needs:a:1.1.0-rc.0"}
	inCluster := []string{"a 1.1.0-rc.0 released from commit 1", "b 1.0.1-rc.0 released from commit 1"}
	for name, ledger := range map[string][]string{"offline": nil, "cluster": inCluster} {
		t.Run(name, func(t *testing.T) {
			checkPlans(t, []scenario{
				{name: "same title", packages: packages, history: squash("feat: x"), ledger: ledger, want: "a@1.1.0 b@1.0.1"},
				{name: "lower title", packages: packages, history: squash("fix: x"), ledger: ledger, want: "a@1.1.0 b@1.0.1"},
				{name: "title asks for nothing", packages: packages, history: squash("chore: x"), ledger: ledger, want: "a@1.1.0 b@1.0.1"},
				{name: "higher title", packages: packages, history: squash("feat!: x"), ledger: ledger, want: "a@2.0.0 b@1.0.1"},
				{name: "next candidate", packages: packages, history: squash("feat: x"), ledger: ledger, preid: "rc", want: "a@1.1.0-rc.1 b@1.0.1-rc.1"},
				{
					name: "files have gone back", packages: []string{"a 1.0.0", "b 1.0.0"}, history: squash("chore: x"),
					ledger: ledger, want: noRelease,
				},
			})
		})
	}

	// A development version counts as a candidate only if tesd has released it.
	development := sinceTags("v1.0.0", "on next", "a/x|feat: x", "release a@1.1.0-dev.0", "tag v1.1.0-dev.0",
		"on main", "squash next|chore: x")
	nightly := sinceTags("v1.0.0", "a/x|chore: start the next cycle", "on nightly", "a/x|chore: build", "tag v1.1.0-dev.0", "on main")
	packages = []string{"a 1.1.0-dev.0"}
	checkPlans(t, []scenario{
		{
			name: "development version of tesd", packages: packages, history: development,
			ledger: []string{"a 1.1.0-dev.0 released from commit 1"}, want: "v1.1.0",
		},
		{name: "development version of a nightly build", packages: packages, history: nightly, want: noRelease},
	})
}

// TestPendingVersions checks that a version which the manifest has, but no tag, is released as it
// stands if it is above the last tag, or if a proposal says that tesd has planned it. It is raised
// further if its section in the changelog lacks a change of a higher level. By default, the
// manifest has 1.0.0.
func TestPendingVersions(t *testing.T) {
	patch := []string{"a 1.0.1"}
	// The changelog already lists the first fix.
	listed := changelogHas(changelog.Note{Heading: changelog.HeadingFixes, Text: "x (1111111)"})
	planned := map[string]string{"a": "1.0.0"}
	const untagged = "packages: {a: {tag: false}}"
	checkPlans(t, []scenario{
		{name: "raised without a change", packages: patch, history: sinceTags("v1.0.0", "README.md|docs: x"), want: "v1.0.1"},
		{
			name: "raised too little", packages: patch, history: sinceTags("v1.0.0", "a/x|feat: x"), want: "v1.0.1",
		},
		{
			name: "argument below it", packages: []string{"a 1.4.0"}, history: sinceTags("v1.0.0"), args: []string{"1.2.0"},
			err: "a/package.json already has 1.4.0",
		},
		{name: "candidate of it", packages: []string{"a 1.4.0"}, history: sinceTags("v1.0.0"), preid: "rc", want: "v1.4.0-rc.0"},
		{
			name: "late fix", packages: patch, history: sinceTags("v1.0.0", "a/x|fix: x", "a/x|fix: y"), adjustChanges: listed,
			want: "v1.0.1",
		},
		{
			name: "late breaking change", packages: patch, history: sinceTags("v1.0.0", "a/x|fix: x", "a/x|feat!: y"),
			adjustChanges: listed, want: "v2.0.0",
		},
		{name: "nothing to compare with", warning: `run "tesd publish a=1.0.0"`, want: noRelease},
		{name: "proposed", planned: planned, want: "v1.0.0"},
		{name: "a proposal beats the baseline", settings: "packages: {a: {baseline: {version: 1.0.0}}}", planned: planned, want: "v1.0.0"},
		// If a package gets no tags, a missing one does not mean that the version is unreleased.
		{name: "outdated tags", settings: untagged, packages: []string{"a 1.4.0"}, history: sinceTags("a@1.0.0"), want: noRelease},
		{
			name: "release commit without a tag", settings: untagged, packages: patch,
			history: []string{"a/x|fix: x", "release a@1.0.1"}, want: noRelease,
		},
	})
}

// TestMergingHotfixWithoutTag checks that main cannot release 1.0.1 if the branch hotfix already has. Tags are turned off, so only
// the cluster's ledger shows that release, and the error must name its commit for the merge. After the merge, the fix on main
// becomes 1.0.2.
func TestMergingHotfixWithoutTag(t *testing.T) {
	// Commit 0 is the start of both branches, and commit 1 is the fix on hotfix.
	hotfix := scenario{
		name: "default branch lacks it", settings: "tag: false", history: []string{"on hotfix", "a/x|fix: x", "on main", "a/y|fix: y"},
		ledger: []string{"a 1.0.0 released from commit 0", "a 1.0.1 released from commit 1"}, err: `run "git merge ` + commitID(1) + `"`,
	}
	followAdvice(t, hotfix, inGit("merge hotfix"), "a@1.0.2 (no tag)")
}
