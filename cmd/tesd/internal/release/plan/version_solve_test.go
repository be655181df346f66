package plan_test

import (
	"strings"
	"testing"

	"github.com/tesd/tesd/cmd/tesd/internal/release/plan"
)

// fileAtCommit returns an adjustment that gives a file a content in the commit with a number.
func fileAtCommit(number int, name, content string) func(*plan.Bases, *plan.Changes) {
	return func(_ *plan.Bases, changes *plan.Changes) {
		changes.Old[commitID(number)+":"+name] = []byte(content)
	}
}

// TestHeldBack checks that a Go module gets no version 2 while its path lacks /v2. That is an error if an argument asks
// for that version or nothing else can be released, and otherwise a warning.
func TestHeldBack(t *testing.T) {
	modules := map[string]string{"x/go.mod": "module example.com/m/x", "y/go.mod": "module example.com/m/y"}
	after := func(commits ...string) []string { return sinceTags("a@1.0.0 x/v1.0.0 y/v1.0.0", commits...) }
	checkPlans(t, []scenario{
		{name: "alone", files: modules, history: after("x/x|feat!: x"), err: "pass example.com/m/x=VERSION"},
		{name: "others move", files: modules, history: after("x/x|feat!: x", "y/y|fix: y"), want: "y/v1.0.1", warning: "held back: x/go.mod:1"},
		{name: "argument", files: modules, history: after(), args: []string{"x=major", "y=patch"}, err: "pass example.com/m/x=VERSION"},
		{
			name: "new path", files: map[string]string{"x/go.mod": "module example.com/m/x/v2"}, history: after("x/x|feat!: x"),
			want: "x/v2.0.0",
		},
	})
}

// TestNewMembers checks that a package that was never released is released along with one that needs it, unless it
// already existed at that one's last release.
func TestNewMembers(t *testing.T) {
	packages := []string{"a 1.0.0 needs:b:^0.2.0", "b 0.2.0"}
	history := sinceTags("a@1.0.0", "a/x|feat: x")
	checkPlans(t, []scenario{
		{name: "needed", packages: packages, history: history, want: "b@0.2.0 a@1.1.0"},
		{name: "through another", packages: []string{packages[0], "b 0.2.0 needs:c:0.1.0", "c 0.1.0"}, history: history, want: "c@0.1.0 b@0.2.0 a@1.1.0"},
		{name: "at 0.0.0", packages: []string{"a 1.0.0 needs:b:0.0.0", "b 0.0.0"}, history: history, want: "b@0.1.0 a@1.1.0"},
		{name: "for development", packages: []string{"a 1.0.0 dev:b:^0.2.0", packages[1]}, history: history, want: "a@1.1.0"},
		{
			name: "older than the last release", packages: packages, history: history,
			adjustChanges: fileAtCommit(0, "b/package.json", "{}"),
			want:          "a@1.1.0", refusal: "with the arguments b=0.2.0",
		},
	})

	// If the settings leave b out, a cannot be released.
	p, err := scenario{settings: "packages: {b: {release: false}}", packages: packages, history: history}.plan(t)
	if err != nil {
		t.Fatal(err)
	}
	if err := p.Refusals(); err == nil || !strings.Contains(err.Error(), "a@1.1.0 needs b") {
		t.Errorf("got %v for a member that is left out, want a refusal", err)
	}
}

// TestTagAboveTheManifest checks when a tag above the manifest's version raises a doubt.
func TestTagAboveTheManifest(t *testing.T) {
	for _, c := range []struct {
		name, declared, tag string
		then                string // the manifest at the tag
		want                bool
	}{
		{name: "manifest had it", declared: "1.0.0", tag: "v2024.1.5", then: `{"name": "a", "version": "2024.1.5"}`},
		{name: "only a dependency had it", declared: "1.0.0", tag: "v2024.1.5", then: `{"dependencies": {"zones": "2024.1.5"}}`, want: true},
		{name: "same major version", declared: "1.0.0", tag: "v1.4.0", then: `{"name": "a", "version": "1.0.0"}`},
		{name: "placeholder", declared: "0.0.0-development", tag: "v3.2.0", then: `{"name": "a", "version": "0.0.0-development"}`},
	} {
		t.Run(c.name, func(t *testing.T) {
			p := mustPlan(t, scenario{
				packages: []string{"a " + c.declared}, history: sinceTags("v1.0.0", "a/x|chore: x", "tag "+c.tag, "a/x|fix: y"),
				adjustChanges: fileAtCommit(1, "a/package.json", c.then),
			})

			if got := p.DoubtsTag(p.Releases[0]); got != c.want {
				t.Errorf("got a doubt about %s: %t, want %t", c.tag, got, c.want)
			}
		})
	}
}

// TestFurtherCandidates checks what can follow 1.1.0-rc.0 without a new change of its own: another candidate, one with
// a later name, or the final version.
func TestFurtherCandidates(t *testing.T) {
	candidate := []string{"a 1.1.0-rc.0"}
	history := sinceTags("v1.0.0", "a/x|feat: x", "release a@1.1.0-rc.0", "tag v1.1.0-rc.0")
	two := []string{"a 1.1.0-rc.0", "b 1.0.1-rc.0 needs:a:^1.1.0-rc.0"}
	together := sinceTags("a@1.0.0 b@1.0.0", "a/x|feat: x", "release a@1.1.0-rc.0 b@1.0.1-rc.0", "tag a@1.1.0-rc.0 b@1.0.1-rc.0")
	checkPlans(t, []scenario{
		{
			name: "unchanged, but an argument asks for it", packages: candidate, history: history, preid: "rc",
			args: []string{"patch"}, want: "v1.1.0-rc.1",
		},
		{name: "unchanged, but another name", packages: candidate, history: history, preid: "test", want: "v1.1.0-test.0"},
		{name: "name that sorts earlier", packages: candidate, history: history, preid: "beta", err: "sort alphabetically"},
		{
			name: "candidate above a released alpha", packages: candidate, preid: "alpha",
			history: sinceTags("v1.0.0", "a/x|feat: x", "tag v1.1.0-alpha.0", "a/x|fix: y", "tag v1.1.0-rc.0", "a/x|fix: z"),
			err:     "This branch also has 1.1.0-rc.0, which sorts higher, and no lower pre-release can follow that. Use its name",
		},
		{name: "dependent ends with it", packages: two, history: together, args: []string{"a=minor"}, want: "a@1.1.0 b@1.0.1"},
		{
			// Merging the release 1.0.1 is enough for a new candidate. 2222222 is the id of the feature.
			name: "merged final", packages: candidate, preid: "rc", want: "v1.1.0-rc.1", notes: "x (2222222); Includes the changes of 1.0.1",
			history: sinceTags("v1.0.0", "on stable", "a/y|fix: y", "tag v1.0.1",
				"on main", history[1], history[2], history[3], "merge stable"),
		},
	})
}

// TestExactVersionsInGroups checks that an exact version for b moves the rest of its group only if it is above the
// group's 1.2.0.
func TestExactVersionsInGroups(t *testing.T) {
	packages := []string{"a 1.2.0", "b 1.0.0"}
	released := sinceTags("a@1.2.0 b@1.0.0")
	checkPlans(t, []scenario{
		{name: "catches up alone", settings: "groups: [[a, b]]", packages: packages, history: released, args: []string{"b=1.2.0"}, want: "b@1.2.0"},
		{name: "brings the group along", settings: "groups: [[a, b]]", packages: packages, history: released, args: []string{"b=1.5.0"}, want: "a@1.5.0 b@1.5.0"},
		{name: "raised below the group", settings: "groups: [[a, b]]", packages: []string{"a 1.2.0", "b 1.1.0"}, history: released, want: "a@1.2.1 b@1.2.1"},
		{name: "two for one package", packages: packages, history: released, args: []string{"b=2.0.0", "b=2.1.0"}, err: "cannot get both"},
	})
}

// TestAdviceForTakenVersions checks that the error for a taken version gives the advice that fits whoever took it, and
// which version each way out leads to.
//
// The feature asks for 1.1.0, and the fix for 1.0.1. A version in the ledger comes from reservation 7 of another branch, unless
// byHand turns it into a manual bump at revision 4.
func TestAdviceForTakenVersions(t *testing.T) {
	feature, fix := sinceTags("v1.0.0", "a/x|feat: x"), sinceTags("v1.0.0", "a/x|fix: x")
	released := []string{"a 1.1.0 released"}
	byHand := editLedger("a", "1.1.0", bumpedByHand)
	checkPlans(t, []scenario{
		{name: "bumped", history: feature, ledger: released, adjust: byHand, err: `without a commit; run "tesd revert 4"`},
		{name: "bumped, on a maintenance branch", branch: "1.0.x", history: feature, ledger: released, adjust: byHand, err: `run "tesd revert 4"`},
		{name: "below a bumped one", history: fix, ledger: released, adjust: byHand, err: "a@1.0.1 is below the released version 1.1.0 (revision 4)"},
		{name: "tag was fetched", history: feature, ledger: released, tagsElsewhere: []string{"v1.1.0"}, err: `(tag v1.1.0, commit`},
		{
			name: "tag of another branch", history: feature, tagsElsewhere: []string{"v1.1.0"},
			err: `run "git merge v1.1.0". Pass --next-free only if`,
		},
		{
			name: "tag ahead on this branch", history: feature, tagsElsewhere: []string{"v1.1.0"},
			adjust: func(f *plan.Facts) { f.Branch.Fetched = unknownCommit }, err: `Run "git pull --tags" to get that release.`,
		},
		{name: "recorded, on a maintenance branch", branch: "1.x", history: feature, ledger: released, adjust: byHand, err: "if that was a mistake."},
		{
			name: "candidate of another branch", branch: "x", history: feature, preid: "rc", tagsElsewhere: []string{"v1.1.0-rc.0"},
			err: "another name to --preid",
		},
		{
			name: "another name for the candidate", branch: "x", history: feature, preid: "x", tagsElsewhere: []string{"v1.1.0-rc.0"},
			want: "v1.1.0-x.0",
		},
		{
			name: "patch of another branch", branch: "1.0.x", history: fix, tagsElsewhere: []string{"v1.0.1"},
			err: "a branch that starts at v1.0.1",
		},
		{
			name: "branch that starts at that patch", branch: "1.0.x", packages: []string{"a 1.0.1"},
			history: sinceTags("v1.0.1", "a/x|fix: x"), want: "v1.0.2",
		},
		{
			name: "patch in place of a feature", branch: "1.0.x", history: feature, tagsElsewhere: []string{"v1.1.0"},
			args: []string{"a=patch"}, want: "v1.0.1",
		},
		{name: "next free after a failure", history: fix, ledger: []string{"a 1.1.0 abandoned"}, args: []string{"1.1.0"}, nextFree: true, want: "v1.1.1"},
		{name: "next free after a bump", history: fix, ledger: released, adjust: byHand, nextFree: true, want: "v1.1.1"},
		{name: "tag was not fetched", history: feature, ledger: released, err: `Run "git pull --tags" to get that release`},
		{name: "failed in the cluster", history: fix, ledger: []string{"a 1.1.0 abandoned"}, args: []string{"1.1.0"}, err: `"tesd abandon 7 --reuse" frees`},
		{name: "next free by the whole step", history: feature, ledger: []string{"a 1.1.0 reserved"}, nextFree: true, want: "v1.2.0"},
		{name: "next free above another branch", history: fix, tagsElsewhere: []string{"v2.0.0"}, nextFree: true, want: "v2.0.1"},
		{name: "next free for a hotfix", branch: "1.x", history: fix, tagsElsewhere: []string{"v2.0.0"}, nextFree: true, want: "v1.0.1"},
		{
			name: "line of another branch", settings: "ignore-tags: [v2.0.0]", history: sinceTags("v1.0.0", "a/x|feat!: x", "tag v2.0.0"),
			tagsElsewhere: []string{"v2.1.0"}, err: "a@2.0.0 would enter a line that has a release of another branch",
		},
	})
}

// TestVersionsOfOtherEcosystems checks that the next version keeps a crate's build metadata, and follows PEP 440 for a
// Python package.
func TestVersionsOfOtherEcosystems(t *testing.T) {
	crate := map[string]string{"x/Cargo.toml": "[package]\nname = \"x\"\nversion = \"1.0.0+zstd.1.5\"\n"}
	python := func(version string) map[string]string {
		return map[string]string{"x/pyproject.toml": `project = {name = "x", version = "` + version + `"}`}
	}
	feature := sinceTags("a@1.0.0 x@0.65", "x/x|feat: x")
	checkPlans(t, []scenario{
		{name: "build metadata", files: crate, history: sinceTags("a@1.0.0 x@1.0.0+zstd.1.5", "x/x|fix: x"), want: "x@1.0.1+zstd.1.5"},
		{name: "development version", files: python("0.66.dev0"), history: feature, want: "x@0.66.0"},
		{name: "announced pre-release", files: python("0.66b0.dev"), history: feature, want: "x@0.66b0"},
		{name: "beta in PEP 440", files: python("0.65"), history: feature, preid: "beta", want: "x@0.66.0b0"},
		{name: "unknown name in PEP 440", files: python("0.65"), history: feature, preid: "next", err: "has no preid"},
	})
}
