package plan_test

import (
	"strings"
	"testing"
)

// since returns a history that starts with tags.
func since(tags string, commits ...string) []string {
	return append([]string{"tag " + tags}, commits...)
}

func TestScopes(t *testing.T) {
	young := []string{"a 0.3.0"}
	run(t, []scenario{
		{name: "fix", history: since("v1.0.0", "a/x|fix: x"), want: "v1.0.1"},
		{name: "highest wins", history: since("v1.0.0", "a/x|feat: x", "a/x|fix: y"), want: "v1.1.0"},
		{name: "breaking", history: since("v1.0.0", "a/x|fix!: x"), want: "v2.0.0"},
		{name: "chore", history: since("v1.0.0", "a/x|chore: x", "a/x|Tidy up"), warning: "1 commit has no conventional title"},
		{name: "breaking, but not marked", history: since("v1.0.0", "a/x|fix: x\n\nBreaking: y"), want: "v1.0.1", warning: "add an empty commit"},
		{name: "corrected by an empty commit", history: since("v1.0.0", "a/x|fix: x\n\nBreaking: y", "|feat(a)!: y"), want: "v2.0.0"},
		{name: "released commit", history: []string{"a/x|feat: x", "tag v1.0.0"}},
		{name: "breaking below 1.0", packages: young, history: since("v0.3.0", "a/x|feat!: x"), want: "v0.4.0"},
		{name: "setting below 1.0", settings: "commits: {below-1.0: {feat: patch}}", packages: young, history: since("v0.3.0", "a/x|feat: x"), want: "v0.3.1"},
		{name: "setting below 1.0 at 1.0", settings: "commits: {below-1.0: {feat: patch}}", history: since("v1.0.0", "a/x|feat: x"), want: "v1.1.0"},
		{name: "type switched off", settings: "commits: {types: {fix: none}}", history: since("v1.0.0", "a/x|fix: x")},
		{name: "every other commit", settings: "commits: {types: {'*': patch}}", history: since("v1.0.0", "a/x|Tidy up"), want: "v1.0.1"},
		{name: "prefix", settings: `commits: {prefix: 'T-\d+'}`, history: since("v1.0.0", "a/x|T-12 feat: x"), want: "v1.1.0"},
		{name: "Release-As", history: since("v1.0.0", "a/x|chore: x\n\nRelease-As: 3.0.0"), want: "v3.0.0"},
		{name: "Release-As too low", history: since("v1.0.0", "a/x|fix: x\n\nRelease-As: 0.9.0"), want: "v1.0.1", warning: `ignoring "Release-As: 0.9.0"`},
		{name: "argument wins", history: since("v1.0.0", "a/x|feat!: x"), args: []string{"patch"}, want: "v1.0.1"},
		{name: "exact argument", history: since("v1.0.0"), args: []string{"a=1.5.0"}, want: "v1.5.0"},
		{name: "argument too low", history: since("v1.0.0"), args: []string{"a=0.5.0"}, err: "already released 1.0.0"},
		{name: "unknown package", args: []string{"z=patch"}, err: `unknown package "z"`},
		{name: "raised by hand", packages: []string{"a 1.4.0"}, history: since("v1.0.0", "a/x|fix: x"), want: "v1.4.0"},
		{name: "version only in tags", settings: "version-from: tags", packages: []string{"a 0.0.0"}, history: since("v2.3.0", "a/x|fix: x"), want: "v2.3.1"},
		{
			name: "changeset", files: map[string]string{".changeset/x.md": "---\na: minor\n---\nNew.\n"},
			history: since("v1.0.0", "a/x|fix!: x"), want: "v1.1.0",
		},
		{
			name: "commits beside changesets", settings: "intents: commits", files: map[string]string{".changeset/x.md": "---\na: minor\n---\nNew.\n"},
			history: since("v1.0.0", "a/x|fix: x"), want: "v1.0.1",
		},
	})
}

func TestDependents(t *testing.T) {
	const tags = "a@1.0.0 b@1.0.0 z@1.0.0"
	minor, major := since(tags, "z/x|feat: x"), since(tags, "z/x|feat!: x")
	on := func(dependency string) []string { return []string{"z 1.0.0", "b 1.0.0 " + dependency} }
	run(t, []scenario{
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

func TestGroups(t *testing.T) {
	packages := []string{"a 1.0.0", "b 1.2.0", "c 3.0.0"}
	const tags = "a@1.0.0 b@1.2.0 c@3.0.0"
	fix := since(tags, "a/x|fix: x")
	run(t, []scenario{
		{name: "from the highest", settings: "groups: [[a, b]]", packages: packages, history: fix, want: "a@1.2.1 b@1.2.1"},
		{name: "highest scope", settings: "groups: [[a, b]]", packages: packages, history: since(tags, "a/x|fix: x", "b/x|feat: y"), want: "a@1.3.0 b@1.3.0"},
		{name: "overlap", settings: "groups: [[a, b], [b, c]]", packages: packages, history: fix, want: "a@3.0.1 b@3.0.1 c@3.0.1"},
		{name: "pattern", settings: "groups: [['*', '!c']]", packages: packages, history: fix, want: "a@1.2.1 b@1.2.1"},
		{name: "member not released", settings: "groups: [[a, b]]\npackages: {b: {release: false}}", packages: packages, history: fix, want: "a@1.2.1"},
		{name: "two exact versions", settings: "groups: [[a, b]]", packages: packages, history: fix, args: []string{"a=2.0.0", "b=2.1.0"}, err: "share a version"},
		{name: "unknown member", settings: "groups:\n- [a, bb]", packages: packages, err: `tesd.yaml:2: the group names an unknown package, "bb"; `},
		{
			name: "linked", packages: packages, history: since(tags), want: "a@1.2.1",
			files: map[string]string{".changeset/config.json": `{"linked": [["a", "b"]]}`, ".changeset/x.md": "---\na: patch\n---\nFix.\n"},
		},
	})
}

func TestPrereleases(t *testing.T) {
	candidate := []string{"a 1.1.0-rc.0"}
	history := since("v1.0.0", "a/x|feat: x", "tag v1.1.0-rc.0")
	ours := []string{"a 1.1.0-rc.0 released"}
	run(t, []scenario{
		{name: "first", history: since("v1.0.0", "a/x|feat: x"), preid: "rc", want: "v1.1.0-rc.0"},
		{name: "second", packages: candidate, history: append(history[:3:3], "a/x|fix: y"), ledger: ours, preid: "rc", want: "v1.1.0-rc.1"},
		{name: "higher scope", packages: candidate, history: append(history[:3:3], "a/x|fix!: y"), ledger: ours, preid: "rc", want: "v2.0.0-rc.0"},
		{name: "final", packages: candidate, history: history, ledger: ours, want: "v1.1.0"},
		{name: "without a name", args: []string{"preminor"}, err: "--preid"},
	})
}

func TestTakenVersions(t *testing.T) {
	fix := since("v1.0.0", "a/x|fix: x")
	run(t, []scenario{
		{name: "reserved", history: fix, ledger: []string{"a 1.0.1 reserved"}, err: "reserved by another release (reservation 7"},
		{name: "released", history: fix, ledger: []string{"a 1.0.1 released"}, err: "a@1.0.1 is already released"},
		{name: "tagged", history: fix, elsewhere: []string{"v1.0.1"}, err: "tag v1.0.1 exists"},
		{name: "next free", history: fix, ledger: []string{"a 1.0.1 reserved", "a 1.0.2 released"}, nextFree: true, want: "v1.0.3"},
		{name: "abandoned", history: fix, ledger: []string{"a 1.0.1 abandoned"}, want: "v1.0.2"},
		{name: "abandoned, but named", history: fix, ledger: []string{"a 1.0.1 abandoned"}, args: []string{"1.0.1"}, err: "used up by a failed release"},
		{name: "reverted", history: fix, ledger: []string{"a 1.0.1 reverted"}, want: "v1.0.2"},
		{name: "ignored tag", settings: "ignore-tags: [v1.0.1]", history: since("v1.0.0 v1.0.1", "a/x|fix: x"), want: "v1.0.2"},
	})
}

func TestNotesFollowTheSections(t *testing.T) {
	p, err := scenario{
		settings: "commits:\n  sections: {docs: Manual, chore: Chores, fix: Repairs}",
		history:  since("v1.0.0", "a/x|docs: d", "a/x|fix: f", "a/x|chore: c", "a/x|test: t"),
	}.plan(t)
	if err != nil {
		t.Fatal(err)
	}
	if got, want := strings.Join(p.Releases[0].Notes, ", "), "f (2222222), d (1111111), c (3333333)"; got != want {
		t.Errorf("got the notes %s, want %s", got, want)
	}
}
