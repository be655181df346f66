package plan_test

import (
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"testing"

	"github.com/tesd/tesd/cmd/tesd/internal/release/plan"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan/intent"
	"github.com/tesd/tesd/internal/version"
)

// TestBreakBelowRaisedVersion checks that a version which somebody has raised by hand does not
// overrule a marked break, and that each way to state the version does.
func TestBreakBelowRaisedVersion(t *testing.T) {
	raised := []string{"a 1.0.1"}
	breaking := sinceTags("v1.0.0", "a/x|feat!: x")
	major := map[string]string{".changeset/x.md": "---\na: major\n---\nx"}
	checkPlans(t, []scenario{
		{name: "commit", packages: raised, history: breaking, want: "v1.0.1", refusal: "raise a to 2.0.0 in the files that have 1.0.1"},
		{name: "changeset", packages: raised, history: sinceTags("v1.0.0"), files: major, want: "v1.0.1", refusal: "lower the scope in .changeset/x.md"},
		{name: "below 1.0", packages: []string{"a 0.3.1"}, history: sinceTags("v0.3.0", "a/x|feat!: x"), want: "v0.3.1", refusal: "raise a to 0.4.0"},
		{
			name: "another member of the group", settings: "groups: [[a, b]]", packages: []string{"a 1.0.1", "b 1.0.0"},
			history: sinceTags("a@1.0.0 b@1.0.0", "b/x|feat!: x"), want: "a@1.0.1 b@1.0.1", refusal: "b@1.0.1 looks compatible",
		},
		{
			name: "footer with another version", packages: raised, history: sinceTags("v1.0.0", "a/x|feat!: x\n\nRelease-As: 2.0.0"),
			want: "v1.0.1", refusal: "a@1.0.1 looks compatible",
		},
		{
			name: "after the proposal of a raised version", packages: raised, history: breaking,
			proposal: plan.Proposal{"a": {From: "1.0.0", To: "1.0.1"}}, want: "v1.0.1", refusal: "a@1.0.1 looks compatible",
		},

		{name: "raised far enough", packages: []string{"a 2.0.0"}, history: breaking, want: "v2.0.0"},
		{name: "feature below 1.0", packages: []string{"a 0.3.1"}, history: sinceTags("v0.3.0", "a/x|feat: x"), want: "v0.3.1"},
		{name: "settings give a break no major", settings: "commits: {types: {breaking: minor}}", packages: raised, history: breaking, want: "v1.0.1"},
		{name: "footer", packages: raised, history: sinceTags("v1.0.0", "a/x|feat!: x", "|chore(a): y\n\nRelease-As: 1.0.1"), want: "v1.0.1"},
		{name: "argument", packages: raised, history: breaking, args: []string{"1.0.1"}, want: "v1.0.1"},
	})
}

// TestWhatAStatementCovers checks that a footer or a proposal answers only the signs of its commit.
func TestWhatAStatementCovers(t *testing.T) {
	const footer, sign = "|chore(a): x\n\nRelease-As: 1.0.1", "a/y|fix: y\n\nBreaking: z"
	lowered := plan.Proposed{From: "1.0.0", To: "2.0.0", Scope: "major", Commit: commitID(1)}
	merge := func(name string, entry plan.Proposed, late, refusal string) scenario {
		return scenario{
			name: name, packages: []string{"a 1.0.1"}, history: sinceTags("v1.0.0", "a/x|feat!: x", late),
			proposal: plan.Proposal{"a": entry}, want: "v1.0.1", refusal: refusal,
		}
	}
	checkPlans(t, []scenario{
		{name: "footer after the sign", history: sinceTags("v1.0.0", sign, footer), want: "v1.0.1"},
		{name: "footer before the sign", history: sinceTags("v1.0.0", footer, sign), want: "v1.0.1", refusal: `has "Breaking: z"`},
		{name: "footer before a mark", history: sinceTags("v1.0.0", footer, "a/x|feat!: x"), want: "v2.0.0"},
		{
			name: "footer on a parallel branch", want: "v1.0.1", refusal: `has "Breaking: z"`,
			history: sinceTags("v1.0.0", "on side", "on main", sign, "on side", footer, "on main", "merge side"),
		},
		{
			name: "footer that a revert brings back", packages: []string{"a 1.0.1"}, want: "v1.0.2", refusal: `has "Breaking: z"`,
			history: sinceTags("v1.0.0", "a/x|fix: x\n\nRelease-As: 1.5.0", "revert 1", "tag v1.0.1", sign, "revert 2"),
		},

		{
			name: "shallow clone", packages: []string{"a 1.0.1"}, history: sinceTags("v1.0.0", "a/x|feat!: x"), shallow: true,
			proposal: plan.Proposal{"a": {From: "1.0.0", To: "2.0.0", Commit: unknownCommit}}, err: "the commit for which a@1.0.1 was proposed",
		},
		merge("lowered", lowered, "a/y|fix: y", ""),
		merge("lowered before a sign", lowered, sign, "raise a to 2.0.0 in the files that have 1.0.1"),
		merge("lowered before a mark", lowered, "a/y|feat!: y", `commit 2222222 marks the breaking change "y"`),
		merge("lowered, and then a footer", lowered, sign+"\nRelease-As: 1.0.1", ""),
		merge("lowered, and proposed again", plan.Proposed{From: "1.0.0", To: "1.0.1", Lowered: true, Commit: commitID(1)}, sign, "Breaking: z"),
		merge("lowered on a lost commit", plan.Proposed{From: "1.0.0", To: "2.0.0", Commit: unknownCommit}, "a/y|fix: y", "commit 1111111 marks"),
		merge("lowered with release 0.14.0", plan.Proposed{From: "1.0.0", To: "2.0.0", Scope: "major"}, "a/y|fix: y", ""),
		merge("named", plan.Proposed{From: "1.0.0", To: "1.0.1", Named: true, Commit: commitID(1)}, "a/y|fix: y", ""),
		merge("named before a sign", plan.Proposed{From: "1.0.0", To: "1.0.1", Named: true, Commit: commitID(1)}, sign, "Breaking: z"),
	})
}

// TestProposalCoversOnlyEarlierChangesets checks that a lowered version does not answer the break of
// a sibling whose changeset has come later.
func TestProposalCoversOnlyEarlierChangesets(t *testing.T) {
	const changeset = "---\nb: major\n---\nx\n"
	lowered := func(name string, old plan.OldFiles, refusal string) scenario {
		return scenario{
			name: name, packages: []string{"a 1.0.1", "b 1.0.0"}, settings: "tag: '{name}@{version}'",
			files: map[string]string{".changeset/x.md": changeset}, history: sinceTags("a@1.0.0 b@1.0.0", "a/x|fix: x", "b/x|fix: y"),
			proposal: plan.Proposal{"a": {From: "1.0.0", To: "2.0.0", Commit: commitID(1)}},
			want:     "a@1.0.1 b@2.0.0", refusal: refusal,
			adjustChanges: func(bases *plan.Bases, c *plan.Changes) {
				c.ReadOld = func([]string) (plan.OldFiles, error) { return old, nil }
				c.FindBreaks = func(map[*plan.Base]version.Version, []*plan.Release) ([]plan.Break, error) {
					return []plan.Break{{Base: bases.Of(bases.Package("a")), Sibling: bases.Of(bases.Package("b")), Sign: "it exports b"}}, nil
				}
			},
		}
	}
	grouped := lowered("later, for its group", nil, "it exports b")
	grouped.packages = append(grouped.packages, "c 1.0.0")
	grouped.settings += "\ngroups: [[b, c]]"
	grouped.files = map[string]string{".changeset/x.md": "---\nc: major\n---\nx\n"}
	grouped.want = "a@1.0.1 b@2.0.0 c@2.0.0"
	grouped.history = sinceTags("a@1.0.0 b@1.0.0 c@1.0.0", "a/x|fix: x", "b/x|fix: y")
	checkPlans(t, []scenario{
		grouped,
		lowered("earlier", plan.OldFiles{commitID(1) + ":.changeset/x.md": []byte(changeset)}, ""),
		lowered("later", nil, "it exports b"),
	})
}

// TestCommitOfAProposal checks that a proposal records its commit if it can become a statement.
func TestCommitOfAProposal(t *testing.T) {
	fix, raised := sinceTags("v1.0.0", "a/x|fix: x", "a/y|fix: y"), []string{"a 1.0.1"}
	for _, s := range []scenario{
		{name: "compatible", history: fix},
		{name: "incompatible", history: sinceTags("v1.0.0", "a/x|feat!: x"), want: commitID(1)},
		{name: "footer below a mark", history: sinceTags("v1.0.0", "a/x|feat!: x\n\nRelease-As: 1.0.1"), want: commitID(1)},
		{name: "argument", history: fix, args: []string{"patch"}, want: commitID(2)},
		{
			name: "proposed again", history: fix, packages: raised, want: commitID(1),
			proposal: plan.Proposal{"a": {From: "1.0.0", To: "2.0.0", Commit: commitID(1)}},
		},
	} {
		if got := mustPlan(t, s).Proposal()["a"].Commit; got != s.want {
			t.Errorf("%s: got the commit %q, want %q", s.name, got, s.want)
		}
	}
}

// TestDoubtfulBreaksInCommits checks that a commit which may break a package stops its compatible
// version until a later commit says which is meant.
func TestDoubtfulBreaksInCommits(t *testing.T) {
	const squash = "a/x|fix: all\n\n* feat!: x\n\n* Revert \"feat!: x\""
	// A branch picks a reapplication that main undoes again before the merge.
	picked := []string{
		"a/x|feat!: x", "revert 2", "on side", "on main", "revert 3", "revert 4", "tag v1.0.1", "revert 5", "revert 6",
		"a/x|fix: y", "on side", "pick 6", "on main", "merge side",
	}
	checkPlans(t, []scenario{
		{name: "squashed with its revert", history: sinceTags("v1.0.0", squash), want: "v1.0.1", refusal: `squashes the breaking change "feat!: x"`},
		{name: "squash is denied", history: sinceTags("v1.0.0", squash, "|chore(a): y\n\nRelease-As: 1.0.1"), want: "v1.0.1"},
		{
			name: "picked revert", packages: []string{"a 1.0.1"}, history: append([]string{"a/x|chore: start", "tag v1.0.0"}, picked...),
			want: "v1.0.2", refusal: "may bring back a breaking change",
		},
		{
			name: "reapplied after a release", packages: []string{"a 1.0.1"}, want: "v1.0.2", refusal: `brings back "Breaking: y"`,
			history: sinceTags("v1.0.0", "a/x|fix: x\n\nBreaking: y", "revert 1", "a/y|fix: y", "tag v1.0.1", "revert 2"),
		},
		{
			name: "in a merge", want: "v1.0.1", refusal: `has "Breaking: y"`,
			history: sinceTags("v1.0.0", "on side", "a/x|fix: x", "on main", "merge side|Merge branch 'side'\n\nBreaking: y"),
		},
		{
			name: "in a merge with the title of its commit", want: "v1.0.1", refusal: `has "Breaking: y"`, notes: "x (1111111)",
			history: sinceTags("v1.0.0", "on side", "a/x|fix: x", "on main", "merge side|fix: x\n\nBreaking: y"),
			explain: "commit 2 (a): the same change as another commit; commit 1 (a): patch",
		},
	})
}

// TestArgumentVouchesOnlyForItsPackage checks that a dependent which follows an argument does not
// release its own break as a patch.
func TestArgumentVouchesOnlyForItsPackage(t *testing.T) {
	packages := []string{"a 1.0.0", "b 1.0.0 needs:a:^1.0.0"}
	history := sinceTags("a@1.0.0 b@1.0.0", "b/x|feat!: x")
	checkPlans(t, []scenario{
		{name: "not named", packages: packages, history: history, args: []string{"a=major"}, want: "a@2.0.0 b@1.0.1", refusal: "add the argument b=major"},
		{name: "named", packages: packages, history: history, args: []string{"a=major", "b=patch"}, want: "a@2.0.0 b@1.0.1"},
	})
}

// TestAdvisedArguments checks that advice names only arguments that lift no check.
func TestAdvisedArguments(t *testing.T) {
	const plain, announced = "Tidy up", "Tidy up\n\nBreaking change: x"
	two := []string{"a 1.0.0", "b 1.0.0"}
	both := func(steps ...string) []string { return sinceTags("a@1.0.0 b@1.0.0", steps...) }
	checkPlans(t, []scenario{
		{name: "break", history: sinceTags("v1.0.0", "a/x|"+announced), warning: `"tesd publish a=major"`},
		{name: "break below 1.0", packages: []string{"a 0.3.0"}, history: sinceTags("v0.3.0", "a/x|"+announced), warning: `"tesd publish a=minor"`},
		{
			name: "break in the group", settings: "groups: [[a, b]]", packages: two, history: both("a/x|"+plain, "b/x|chore: x\n\nBreaking: y"),
			warning: `"tesd publish a=major"`,
		},
		{
			name: "dependent of a break", packages: []string{"a 1.0.0", "b 1.0.0 peer:a:^1.0.0"}, history: both("a/x|"+announced, "b/x|"+plain),
			warning: `"tesd publish a=major"`,
		},
		{
			name: "dependent of the group of a break", settings: "groups: [[a, b]]", packages: []string{"a 1.0.0", "b 1.0.0", "c 1.0.0 peer:b:^1.0.0"},
			history: sinceTags("a@1.0.0 b@1.0.0 c@1.0.0", "a/x|"+announced, "c/x|"+plain), warning: `"tesd publish a=major"`,
		},
		{
			name: "group of a dependent of a break", settings: "groups: [[b, c]]", packages: []string{"a 1.0.0", "b 1.0.0", "c 1.0.0 peer:a:^1.0.0"},
			history: sinceTags("a@1.0.0 b@1.0.0 c@1.0.0", "a/x|"+announced, "b/x|"+plain), warning: `"tesd publish a=major"`,
		},
		{
			name: "break of a linked package", packages: two, history: both(), files: map[string]string{".changeset/config.json": `{"linked": [["a", "b"]]}`},
			adjustChanges: func(_ *plan.Bases, c *plan.Changes) {
				c.Waiting = append(c.Waiting, intent.ParseChangeset(".changeset/x.md", []byte("---\nb: major\n---\nx")))
			},
			args: []string{"a=1.0.0"}, err: "with the arguments a=patch",
		},
		{
			name: "signs that cannot be read", history: sinceTags("v1.0.0", "a/x|"+plain), warning: "lists all commits. If such titles",
			adjustChanges: func(_ *plan.Bases, c *plan.Changes) {
				c.FindBreaks = func(map[*plan.Base]version.Version, []*plan.Release) ([]plan.Break, error) {
					return nil, fs.ErrPermission
				}
			},
		},
		{name: "first release of an alpha", packages: []string{"a 1.0.0-alpha.3"}, history: []string{"a/x|chore: x"}, warning: `"tesd publish a=1.0.0-alpha.3"`},
		{name: "that advice", packages: []string{"a 1.0.0-alpha.3"}, history: []string{"a/x|chore: x"}, args: []string{"a=1.0.0-alpha.3"}, want: "v1.0.0-alpha.3"},
		{
			name: "pre-release", packages: []string{"a 1.0.0", "b 1.0.0-alpha.3"}, history: sinceTags("a@1.0.0 b@1.0.0-alpha.3", "a/x b/x|"+plain),
			warning: `"tesd publish a=patch"`,
		},
		{name: "lost request", packages: two, history: both("a/x|"+plain, "|feat!: x"), warning: "lists all commits. If such titles"},
		{name: "break on a maintenance branch", branch: "1.x", history: sinceTags("v1.0.0", "a/x|"+announced), warning: "lists all commits. If such titles"},
		{
			name: "no patch of a break for an older line", branch: "1.x", history: sinceTags("v1.0.0", "a/x|feat!: x"),
			want: "v2.0.0", refusal: "For a patch, first revert what breaks the users of a",
		},
		{name: "own tag", history: sinceTags("v1.0.0"), args: []string{"1.0.0"}, err: "This branch has that release. If the index lacks it, run your command with the arguments a=patch"},
		{name: "own tag below a feature", history: sinceTags("v1.0.0", "a/x|feat: x"), args: []string{"1.0.0"}, err: "with the arguments a=minor"},
	})
}

// TestWarningOfManyTitles checks that the warning about titles without a type stays short, and that
// its command releases what it names.
func TestWarningOfManyTitles(t *testing.T) {
	var s scenario
	var tags, files []string
	for i := range 30 {
		name := fmt.Sprintf("package-%02d", i)
		s.packages = append(s.packages, name+" 1.0.0")
		tags = append(tags, name+"@1.0.0")
		files = append(files, name+"/x")
	}
	s.history = sinceTags(strings.Join(tags, " "), slices.Repeat([]string{strings.Join(files, " ") + "|Tidy up"}, 10)...)

	p, err := s.plan(t)

	if err != nil {
		t.Fatal(err)
	}
	warning := strings.Join(p.Warnings, "\n")
	if len(warning) > 420 || !strings.Contains(warning, "27 more") {
		t.Errorf("the warning of %d characters is too long, or does not count the rest: %s", len(warning), warning)
	}
	_, command, _ := strings.Cut(warning, `"tesd publish `)
	command, _, _ = strings.Cut(command, `"`)
	s.args, s.want = strings.Fields(command), "package-00@1.0.1 package-01@1.0.1 package-02@1.0.1"
	checkPlans(t, []scenario{s})
}

// TestMajorOfWholeHistory checks that a package without a known release gets no major version from
// a commit that its manifest may already account for.
func TestMajorOfWholeHistory(t *testing.T) {
	breaking := []string{"a/x|feat!: x"}
	checkPlans(t, []scenario{
		{name: "break", history: breaking, want: "v2.0.0", refusal: "git tag v1.0.0 COMMIT"},
		{name: "tagged", history: []string{"a/x|feat!: x", "tag v1.0.0", "a/x|fix: y"}, want: "v1.0.1"},
		{name: "stated", history: []string{"a/x|feat!: x", "|chore(a): first release\n\nRelease-As: 1.0.0"}, want: "v1.0.0"},
		{name: "argument", history: breaking, args: []string{"major"}, want: "v2.0.0"},
		{name: "feature", history: []string{"a/x|feat: x"}, want: "v1.1.0"},
		{name: "below 1.0", packages: []string{"a 0.3.0"}, history: breaking, want: "v0.4.0"},
	})
}

// TestFirstVersionWithoutAnswer checks that a package starts from 0.0.0 only if its index has
// answered, or somebody has stated the version.
func TestFirstVersionWithoutAnswer(t *testing.T) {
	for name, c := range map[string]struct {
		declared string
		args     []string
		want     string
	}{
		"counted":      {declared: "0.0.0", want: "with the arguments a=0.1.0"},
		"scope":        {declared: "0.0.0", args: []string{"minor"}, want: "the index gives no answer"},
		"stated":       {declared: "0.0.0", args: []string{"0.1.0"}},
		"real version": {declared: "1.0.0"},
	} {
		t.Run(name, func(t *testing.T) {
			p := mustPlan(t, scenario{packages: []string{"a " + c.declared}, history: []string{"a/x|feat: x"}, args: c.args})

			err := p.CheckLatest([]plan.Latest{{Release: p.Releases[0], IsUnknown: true}})

			checkRefusal(t, err, c.want)
		})
	}
}

// TestProposedFirstVersion checks that only an exact argument lets the merge of a first release stay
// below the latest version of a namesake.
func TestProposedFirstVersion(t *testing.T) {
	for argument, want := range map[string]string{"minor": "would ignore a@3.2.0", "1.1.0": ""} {
		t.Run(argument, func(t *testing.T) {
			proposal := mustPlan(t, scenario{args: []string{argument}}).Proposal()
			merge := mustPlan(t, scenario{packages: []string{"a 1.1.0"}, planned: map[string]string{"a": "1.1.0"}, proposal: proposal})

			err := merge.CheckLatest([]plan.Latest{{Release: merge.Releases[0], Version: "3.2.0", MayForward: true}})

			checkRefusal(t, err, want)
		})
	}
}

// TestFolderInAnotherCase checks that commits count for a package whose folder git spells in another case.
func TestFolderInAnotherCase(t *testing.T) {
	inGit := func(f *plan.Facts) { f.DirsInGit = map[string][]string{"a": {"A"}} }
	history := sinceTags("v1.0.0", "A/x|feat!: x")
	checkPlans(t, []scenario{
		{name: "commit", history: history, adjust: inGit, want: "v2.0.0"},
		{
			name: "tag with the folder", settings: `tag: "a/v{version}"`, history: sinceTags("a/v1.0.0", "A/x|fix: x"), adjust: inGit,
			want: "a/v1.0.1", refusal: "git knows the folder a as A",
		},
	})
}
