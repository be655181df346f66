package plan_test

import (
	"strings"
	"testing"
)

// sinceTags returns a history that starts with tags.
func sinceTags(tags string, commits ...string) []string {
	return append([]string{"tag " + tags}, commits...)
}

// TestScopes checks how commits, changesets, settings and arguments decide the next version of a, which has 1.0.0 by
// default. A commit is written as "FILES|MESSAGE".
func TestScopes(t *testing.T) {
	young := []string{"a 0.3.0"}
	checkPlans(t, []scenario{
		{name: "fix", history: sinceTags("v1.0.0", "a/x|fix: x"), want: "v1.0.1"},
		{name: "highest wins", history: sinceTags("v1.0.0", "a/x|feat: x", "a/x|fix: y"), want: "v1.1.0"},
		{name: "breaking", history: sinceTags("v1.0.0", "a/x|fix!: x"), want: "v2.0.0"},
		{
			name: "chore", history: sinceTags("v1.0.0", "a/x|chore: x", "a/x|Tidy up"), warning: "1 commit has no conventional title",
			want: noRelease,
		},
		{
			name: "breaking, but not marked", history: sinceTags("v1.0.0", "a/x|fix: x\n\nBreaking: y"), want: "v1.0.1",
			refusal: "a@1.0.1 looks compatible",
		},
		{name: "corrected by an empty commit", history: sinceTags("v1.0.0", "a/x|fix: x\n\nBreaking: y", "|feat(a)!: y"), want: "v2.0.0"},
		{name: "released commit", history: []string{"a/x|feat: x", "tag v1.0.0"}, want: noRelease},
		{name: "breaking below 1.0", packages: young, history: sinceTags("v0.3.0", "a/x|feat!: x"), want: "v0.4.0"},
		{
			name: "setting below 1.0", settings: "commits: {below-1.0: {feat: patch}}", packages: young,
			history: sinceTags("v0.3.0", "a/x|feat: x"), want: "v0.3.1",
		},
		{
			name: "setting below 1.0 at 1.0", settings: "commits: {below-1.0: {feat: patch}}",
			history: sinceTags("v1.0.0", "a/x|feat: x"), want: "v1.1.0",
		},
		{name: "type switched off", settings: "commits: {types: {fix: none}}", history: sinceTags("v1.0.0", "a/x|fix: x"), want: noRelease},
		{
			name: "every other commit", settings: "commits: {types: {'*': patch}}", history: sinceTags("v1.0.0", "a/x|Tidy up"),
			want: "v1.0.1",
		},
		{name: "prefix", settings: `commits: {prefix: 'T-\d+'}`, history: sinceTags("v1.0.0", "a/x|T-12 feat: x"), want: "v1.1.0"},
		{name: "Release-As", history: sinceTags("v1.0.0", "a/x|chore: x\n\nRelease-As: 3.0.0"), want: "v3.0.0"},
		{
			name: "Release-As too low", history: sinceTags("v1.0.0", "a/x|fix: x\n\nRelease-As: 0.9.0"), want: "v1.0.1",
			refusal: `"Release-As: 0.9.0", which is not a version above a@1.0.0`,
		},
		{
			name:    "newest Release-As",
			history: sinceTags("v1.0.0", "a/x|chore: x\n\nRelease-As: 3.0.0", "a/x|chore: y\n\nRelease-As: 2.0.0"), want: "v2.0.0",
		},
		{
			name:    "Release-As after a break",
			history: sinceTags("v1.0.0", "a/x|feat!: x", "a/x|chore: y\n\nRelease-As: 1.0.5"), want: "v1.0.5",
		},
		{
			name:    "Release-As before a break",
			history: sinceTags("v1.0.0", "a/x|chore: x\n\nRelease-As: 1.0.5", "a/x|feat!: y"), want: "v2.0.0",
		},
		{
			name:    "Release-As beside a branch with a break",
			history: sinceTags("v1.0.0", "on topic", "a/x|feat!: x", "on main", "a/y|chore: y\n\nRelease-As: 1.0.5", "merge topic|Merge topic"),
			want:    "v2.0.0",
		},
		{
			name:    "a major Release-As before a break",
			history: sinceTags("v1.0.0", "a/x|chore: x\n\nRelease-As: 3.0.0", "a/x|feat!: y"), want: "v3.0.0",
		},
		{
			name:    "Release-As without a version",
			history: sinceTags("v1.0.0", "a/x|chore: x\n\nRelease-As: 2.0.0", "a/x|chore: y\n\nRelease-As: soon"),
			want:    "v2.0.0", refusal: `"Release-As: soon", which is not a version`,
		},
		{name: "patch-types", settings: "patch-types: [docs]", history: sinceTags("v1.0.0", "a/x|docs: x"), want: "v1.0.1"},
		{name: "argument wins", history: sinceTags("v1.0.0", "a/x|feat!: x"), args: []string{"patch"}, want: "v1.0.1"},
		{name: "exact argument", history: sinceTags("v1.0.0"), args: []string{"a=1.5.0"}, want: "v1.5.0"},
		{name: "argument too low", history: sinceTags("v1.0.0"), args: []string{"a=0.5.0"}, err: "already released 1.0.0"},
		{name: "unknown package", args: []string{"z=patch"}, err: `unknown package "z"`},
		{name: "raised by hand", packages: []string{"a 1.4.0"}, history: sinceTags("v1.0.0", "a/x|fix: x"), want: "v1.4.0"},
		{
			name: "version only in tags", settings: "version-from: tags", packages: []string{"a 0.0.0"},
			history: sinceTags("v2.3.0", "a/x|fix: x"), want: "v2.3.1",
		},
		{
			name: "changeset", files: map[string]string{".changeset/x.md": "---\na: minor\n---\nNew.\n"},
			history: sinceTags("v1.0.0", "a/x|fix!: x"), want: "v1.1.0",
		},
		{
			name: "commits beside changesets", settings: "intents: commits", files: map[string]string{".changeset/x.md": "---\na: minor\n---\nNew.\n"},
			history: sinceTags("v1.0.0", "a/x|fix: x"), want: "v1.0.1",
		},
	})
}

// TestRepeatedSquashes checks that the titles that a second squash of a branch repeats do not count again, unless the
// first squash was reverted.
func TestRepeatedSquashes(t *testing.T) {
	const (
		first  = "a/x|Develop (#1)\n\n* feat: one\n\n* test: two"
		second = "a/x|Develop (#2)\n\n* feat: one\n\n* test: two\n\n* fix: three"
		// 1111111 is the id of the first squash.
		revert = "a/x|Revert \"Develop (#1)\"\n\nThis reverts commit 1111111."
	)
	checkPlans(t, []scenario{
		{
			name: "old titles do not count", packages: []string{"a 1.1.0"}, history: sinceTags("v1.0.0", first, "tag v1.1.0", second),
			want: "v1.1.1",
		},
		{name: "reverted titles count again", history: sinceTags("v1.0.0", first, revert, second), want: "v1.1.0"},
	})
}

// TestSettingsOfChangesets checks that a plan follows .changeset/config.json. One changeset asks for a minor version of
// icons, on which the private site depends.
func TestSettingsOfChangesets(t *testing.T) {
	packages := []string{"core 1.0.0", "app 1.0.0 needs:core:^1.0.0", "icons 0.3.0"}
	released := sinceTags("core@1.0.0 app@1.0.0 icons@0.3.0")
	with := func(settings string) map[string]string {
		return map[string]string{
			".changeset/config.json": settings,
			".changeset/x.md":        "---\nicons: minor\n---\nArrows.\n",
			"site/package.json":      `{"name": "site", "version": "0.0.1", "private": true, "dependencies": {"icons": "workspace:*"}}`,
		}
	}
	checkPlans(t, []scenario{
		{name: "none", files: with("{}"), packages: packages, history: released, want: "icons@0.4.0 site@0.0.2 (no tag)"},
		{
			name: "fixed, without private packages", files: with(`{"privatePackages": false, "fixed": [["{icons,app}"]], "other": 1}`),
			packages: packages, history: released, want: "app@1.1.0 icons@1.1.0",
		},
		{
			name: "linked, and the rest ignored", files: with(`{"ignore": ["!(icons|app)"], "linked": [["icons", "app"]]}`),
			packages: packages, history: released, want: "icons@1.1.0",
		},
		{
			name: "dependents always", files: with(`{"___experimentalUnsafeOptions_WILL_CHANGE_IN_PATCH": {"updateInternalDependents": "always"}}`),
			packages: packages, history: released, args: []string{"core=patch"}, want: "core@1.0.1 app@1.0.1",
		},
		{name: "wrong type", files: with("{\n" + `"fixed": ["core"]}`), packages: packages, history: released, err: "config.json:2: "},
	})
}

// TestDependents checks that b gets a patch when the new version of z leaves the range that b requires, and how
// settings change that rule.
func TestDependents(t *testing.T) {
	const tags = "a@1.0.0 b@1.0.0 z@1.0.0"
	minor, major := sinceTags(tags, "z/x|feat: x"), sinceTags(tags, "z/x|feat!: x")
	on := func(dependency string) []string { return []string{"z 1.0.0", "b 1.0.0 " + dependency} }
	checkPlans(t, []scenario{
		{name: "in range", packages: on("needs:z:^1.0.0"), history: minor, want: "z@1.1.0"},
		{name: "out of range", packages: on("needs:z:^1.0.0"), history: major, want: "z@2.0.0 b@1.0.1"},
		{name: "chain", packages: append(on("needs:z:1.0.0"), "a 1.0.0 needs:b:1.0.0"), history: minor, want: "z@1.1.0 b@1.0.1 a@1.0.1"},
		{name: "cycle", packages: []string{"z 1.0.0 dev:b:1.0.0", "b 1.0.0 needs:z:1.0.0"}, history: minor, want: "z@1.1.0 b@1.0.1"},
		{name: "older pin", packages: on("needs:z:0.9.0"), history: major, want: "z@2.0.0"},
		{name: "development", packages: on("dev:z:1.0.0"), history: major, want: "z@2.0.0"},
		{name: "never", settings: "dependents: never", packages: on("needs:z:1.0.0"), history: major, want: "z@2.0.0"},
		{name: "always", settings: "dependents: always", packages: on("needs:z:^1.0.0"), history: minor, want: "z@1.1.0 b@1.0.1"},
		{name: "always, but a peer", settings: "dependents: always", packages: on("peer:z:^1.0.0"), history: minor, want: "z@1.1.0"},
		{name: "not released", settings: "packages: {b: {release: false}}", packages: on("needs:z:1.0.0"), history: major, want: "z@2.0.0"},
		{
			name: "not released, but named", settings: "packages:\n  b:\n    release: false", packages: on("needs:z:1.0.0"), args: []string{"b=patch"},
			err: "tesd.yaml:3 excludes b",
		},
	})
}

// TestGroups checks that the members of a group get one version, which is their highest version raised by their highest
// scope.
func TestGroups(t *testing.T) {
	packages := []string{"a 1.0.0", "b 1.2.0", "c 3.0.0"}
	const tags = "a@1.0.0 b@1.2.0 c@3.0.0"
	fix := sinceTags(tags, "a/x|fix: x")
	checkPlans(t, []scenario{
		{name: "from the highest", settings: "groups: [[a, b]]", packages: packages, history: fix, want: "a@1.2.1 b@1.2.1"},
		{
			name: "highest scope", settings: "groups: [[a, b]]", packages: packages,
			history: sinceTags(tags, "a/x|fix: x", "b/x|feat: y"), want: "a@1.3.0 b@1.3.0",
		},
		{name: "overlap", settings: "groups: [[a, b], [b, c]]", packages: packages, history: fix, want: "a@3.0.1 b@3.0.1 c@3.0.1"},
		{name: "pattern", settings: "groups: [['*', '!c']]", packages: packages, history: fix, want: "a@1.2.1 b@1.2.1"},
		{
			name: "argument", settings: "groups: [[a, b]]", packages: packages, history: sinceTags(tags), args: []string{"a=major"},
			want: "a@2.0.0 b@2.0.0",
		},
		{name: "member not released", settings: "groups: [[a, b]]\npackages: {b: {release: false}}", packages: packages, history: fix, want: "a@1.2.1"},
		{name: "two exact versions", settings: "groups: [[a, b]]", packages: packages, history: fix, args: []string{"a=2.0.0", "b=2.1.0"}, err: "share a version"},
		{name: "unknown member", settings: "groups:\n- [a, bb]", packages: packages, err: `tesd.yaml:2: the group names an unknown package, "bb"; `},
		{
			name: "linked", packages: packages, history: sinceTags(tags), want: "a@1.2.1",
			files: map[string]string{".changeset/config.json": `{"linked": [["a", "b"]]}`, ".changeset/x.md": "---\na: patch\n---\nFix.\n"},
		},
	})
}

// TestPrereleases checks how candidates are numbered, and that a plan without a preid turns a candidate into its final
// version.
func TestPrereleases(t *testing.T) {
	candidate := []string{"a 1.1.0-rc.0"}
	history := sinceTags("v1.0.0", "a/x|feat: x", "tag v1.1.0-rc.0")
	ours := []string{"a 1.1.0-rc.0 released"}
	two := []string{"a 1.1.0-rc.0", "b 0.4.0-rc.0"}
	both := []string{"a 1.1.0-rc.0 released", "b 0.4.0-rc.0 released"}
	oneChanged := sinceTags("a@1.0.0 b@0.3.0", "a/x b/x|feat: x", "tag a@1.1.0-rc.0 b@0.4.0-rc.0", "a/x|chore: y", "b/x|fix: z")
	checkPlans(t, []scenario{
		{name: "first", history: sinceTags("v1.0.0", "a/x|feat: x"), preid: "rc", want: "v1.1.0-rc.0"},
		{name: "second", packages: candidate, history: append(history[:3:3], "a/x|fix: y"), ledger: ours, preid: "rc", want: "v1.1.0-rc.1"},
		{name: "higher scope", packages: candidate, history: append(history[:3:3], "a/x|fix!: y"), ledger: ours, preid: "rc", want: "v2.0.0-rc.0"},
		{name: "final", packages: candidate, history: history, ledger: ours, want: "v1.1.0"},
		{name: "without a name", args: []string{"preminor"}, err: "--preid"},
		{
			name: "unchanged", packages: candidate, history: append(history[:3:3], "a/x|chore: y"), ledger: ours, preid: "rc",
			want: noRelease,
		},
		{
			name: "revert of what a candidate has", packages: candidate, ledger: ours, preid: "rc", want: "v1.1.0-rc.1",
			history: append(history[:3:3], "a/x|Revert \"feat: x\"\n\nThis reverts commit 1111111."),
		},
		{name: "one of two has changed", packages: two, history: oneChanged, ledger: both, preid: "rc", want: "b@0.4.0-rc.1"},
		{name: "group", settings: "groups: [[a, b]]", packages: two, history: oneChanged, ledger: both, preid: "rc", want: "a@1.1.0-rc.1 b@1.1.0-rc.1"},
		{name: "development version", packages: []string{"a 1.1.0-pre"}, history: sinceTags("v1.0.0"), want: noRelease},
		{
			name: "development version beside an argument", packages: []string{"a 1.0.0", "b 1.1.0-pre"},
			history: sinceTags("a@1.0.0 b@1.0.0"), args: []string{"a=minor"}, want: "a@1.1.0",
		},
	})
}

// TestTakenVersions checks what happens if 1.0.1, which a fix asks for, is taken. A version in use is an error unless
// nextFree is set, and a failed or withdrawn one is skipped. Naming a failed one is an error.
//
// The versions in the ledger belong to reservation 7, which another branch has made.
func TestTakenVersions(t *testing.T) {
	fix := sinceTags("v1.0.0", "a/x|fix: x")
	checkPlans(t, []scenario{
		{name: "reserved", history: fix, ledger: []string{"a 1.0.1 reserved"}, err: "reserved by another release (reservation 7"},
		{name: "released", history: fix, ledger: []string{"a 1.0.1 released"}, err: "a@1.0.1 is already released"},
		{name: "tagged", history: fix, tagsElsewhere: []string{"v1.0.1"}, err: "(tag v1.0.1, "},
		{name: "next free", history: fix, ledger: []string{"a 1.0.1 reserved", "a 1.0.2 released"}, nextFree: true, want: "v1.0.3"},
		{name: "abandoned", history: fix, ledger: []string{"a 1.0.1 abandoned"}, want: "v1.0.2"},
		{name: "abandoned, but named", history: fix, ledger: []string{"a 1.0.1 abandoned"}, args: []string{"1.0.1"}, err: "used up by a failed release"},
		{name: "reverted", history: fix, ledger: []string{"a 1.0.1 reverted"}, want: "v1.0.2"},
		{name: "ignored tag", settings: "ignore-tags: [v1.0.1]", history: sinceTags("v1.0.0 v1.0.1", "a/x|fix: x"), want: "v1.0.2"},
	})
}

// TestNotesFollowTheSections checks that notes are ordered by section, with fixes before the sections that the settings
// add, and that a type without a section has no note.
func TestNotesFollowTheSections(t *testing.T) {
	p, err := scenario{
		settings: "commits:\n  sections: {docs: Manual, chore: Chores, fix: Repairs}",
		history:  sinceTags("v1.0.0", "a/x|docs: d", "a/x|fix: f", "a/x|chore: c", "a/x|test: t"),
	}.plan(t)
	if err != nil {
		t.Fatal(err)
	}
	// A note ends in the id of its commit: 1111111 for the first, and so on.
	if got, want := strings.Join(p.Releases[0].Notes, ", "), "f (2222222), d (1111111), c (3333333)"; got != want {
		t.Errorf("got the notes %s, want %s", got, want)
	}
}
