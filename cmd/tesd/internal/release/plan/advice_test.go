package plan_test

import (
	"errors"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/tesd/tesd/cmd/tesd/internal/release/plan"
)

// An action is what a user does to follow some advice.
type action func(*scenario)

func pass(args ...string) action { return func(s *scenario) { s.args = slices.Concat(s.args, args) } }

func passInstead(args ...string) action { return func(s *scenario) { s.args = args } }

func passNextFree(s *scenario) { s.nextFree = true }

func passPreid(name string) action { return func(s *scenario) { s.preid = name } }

func configure(settings string) action { return func(s *scenario) { s.settings = settings } }

func inGit(steps ...string) action {
	return func(s *scenario) { s.history = slices.Concat(s.history, steps) }
}

func setPackages(packages ...string) action { return func(s *scenario) { s.packages = packages } }

func writeFile(name, text string) action {
	return func(s *scenario) {
		s.files = maps.Clone(s.files)
		s.files[name] = text
	}
}

// followAdvice checks that a scenario has its error or warning. It then takes the action, which must end that message, and
// give the releases in want.
func followAdvice(t *testing.T, s scenario, follow action, want string) {
	followed := s
	followed.name += ", followed"
	followed.warning, followed.refusal, followed.err, followed.want = "", "", "", want
	follow(&followed)
	checkPlans(t, []scenario{s, followed})
}

// TestFollowingAdviceOnVersions checks that the advice in each message about a version works. A scenario first gives
// its error or warning. followAdvice then does what the message says, and expects the tags in its last argument and no
// message.
func TestFollowingAdviceOnVersions(t *testing.T) {
	fix, feature := sinceTags("v1.0.0", "a/x|fix: x"), sinceTags("v1.0.0", "a/x|feat: x")

	ignored := scenario{
		name: "ignored tag", settings: "ignore-tags: [v1.0.1]", history: fix, tagsElsewhere: []string{"v1.0.1"},
		err: "Choose another version with a=VERSION, or else pass --next-free",
	}
	followAdvice(t, ignored, pass("a=1.0.5"), "v1.0.5")
	followAdvice(t, ignored, passNextFree, "v1.0.2")

	ignoredInFiles := scenario{
		name: "ignored tag of the declared version", settings: "ignore-tags: [v1.1.0]", packages: []string{"a 1.1.0"},
		history: sinceTags("v1.0.0", "a/x|feat: x", "tag v1.1.0"), err: "although it is ignored.\nChoose another version",
	}
	followAdvice(t, ignoredInFiles, pass("a=1.1.1"), "v1.1.1")

	withdrawn := scenario{
		name: "withdrawn version on a hotfix branch", branch: "1.0.x", history: fix, ledger: []string{"a 1.0.1 reverted"},
		args: []string{"a=1.0.1"}, err: "Choose another version with a=VERSION.",
	}
	followAdvice(t, withdrawn, passInstead("a=1.0.2"), "v1.0.2")

	detached := scenario{
		name: "unknown branch", history: feature, tagsElsewhere: []string{"v1.1.0"},
		adjust: func(f *plan.Facts) { f.Branch = plan.Branch{} }, err: "If this branch maintains an older line, release a patch: pass a=patch",
	}
	followAdvice(t, detached, pass("a=patch"), "v1.0.1")

	for _, line := range []string{"1.0", "0.3"} {
		patches := scenario{
			name: "several patches of " + line, branch: line + ".x", packages: []string{"a " + line + ".0"},
			history:       sinceTags("v"+line+".0", "a/x|fix: x"),
			tagsElsewhere: []string{"v" + line + ".1", "v" + line + ".2", "v" + line + ".3", "v" + line + ".4-rc.0", "v0.4.0", "v1.1.0"},
			ledger:        []string{"a " + line + ".3 reverted"}, err: "a branch that starts at v" + line + ".2.",
		}
		startThere := func(s *scenario) {
			s.packages = []string{"a " + line + ".2"}
			s.history = sinceTags("v"+line+".2", "a/x|fix: x")
			s.tagsElsewhere = s.tagsElsewhere[2:]
		}
		// Patch 3 was withdrawn, so the branch starts at patch 2, and releases patch 4.
		followAdvice(t, patches, startThere, "v"+line+".4")
	}

	// Every version in a scenario's ledger belongs to reservation 7.
	reserved := scenario{name: "job has died", history: fix, ledger: []string{"a 1.0.1 reserved"}, err: `run "tesd abandon 7" if its job has died`}
	followAdvice(t, reserved, func(s *scenario) { s.ledger = []string{"a 1.0.1 abandoned"} }, "v1.0.2")

	recorded := scenario{
		name: "recorded release", history: feature, ledger: []string{"a 1.1.0 released from commit 3"},
		err: `Run "git pull --tags" if it has a tag`,
		adjust: func(f *plan.Facts) {
			for _, a := range f.Histories["a"] {
				a.Reservation, a.Command = 0, ""
			}
		},
	}
	pullAndFix := func(s *scenario) {
		setPackages("a 1.1.0")(s)
		inGit("a/x|chore: release by hand", "tag v1.1.0", "a/x|fix: y")(s)
	}
	followAdvice(t, recorded, pullAndFix, "v1.1.1")

	sharedLine := scenario{
		name: "line of another branch", branch: "stable", settings: "ignore-tags: [v2.0.0]",
		history: sinceTags("v1.0.0", "a/x|feat!: x", "tag v2.0.0"), tagsElsewhere: []string{"v2.1.0"},
		err: "name a version for this branch with a=VERSION",
	}
	followAdvice(t, sharedLine, pass("a=1.1.0"), "v1.1.0")

	leavesRange := scenario{name: "commit leaves the range", branch: "1.0.x", history: feature, want: "v1.1.0", refusal: "pass a=patch"}
	followAdvice(t, leavesRange, pass("a=1.1.0"), "v1.1.0")
	followAdvice(t, leavesRange, pass("a=patch"), "v1.0.1")

	changeset := scenario{
		name: "changeset leaves the range", branch: "1.0.x", history: sinceTags("v1.0.0"),
		files: map[string]string{".changeset/x.md": "---\na: minor\n---\nx\n"}, want: "v1.1.0", refusal: "lower the changesets of a",
	}
	followAdvice(t, changeset, writeFile(".changeset/x.md", "---\na: patch\n---\nx\n"), "v1.0.1")

	earlierName := scenario{
		name: "name that sorts earlier", packages: []string{"a 1.1.0-beta.0"}, preid: "alpha",
		history: sinceTags("v1.0.0", "a/x|feat: x", "release a@1.1.0-beta.0", "tag v1.1.0-beta.0"), err: "Choose a name that sorts later",
	}
	followAdvice(t, earlierName, passPreid("rc"), "v1.1.0-rc.0")
	followAdvice(t, earlierName, passPreid(""), "v1.1.0")

	unknownBranch := scenario{
		name: "branch decides the preid", settings: "publish: {preid: {next: rc}}", history: fix,
		adjust: func(f *plan.Facts) { f.Branch = plan.Branch{} }, err: "pass --preid for a pre-release",
	}
	followAdvice(t, unknownBranch, passPreid("rc"), "v1.0.1-rc.0")

	unfit := scenario{
		name: "module path", files: map[string]string{"x/go.mod": "module example.com/m/x"},
		history: sinceTags("a@1.0.0 x/v1.0.0", "x/x|feat!: x"), err: "pass example.com/m/x=VERSION",
	}
	followAdvice(t, unfit, pass("example.com/m/x=1.1.0"), "x/v1.1.0")
}

// TestFollowingAdviceOnTags checks that the advice in each message about tags works. A scenario first gives its error
// or warning. followAdvice then does what the message says, and expects the tags in its last argument and no message.
//
// A baseline with the commit 1111111 puts the last release at the first commit, so that only the fix after it counts.
func TestFollowingAdviceOnTags(t *testing.T) {
	two := []string{"a 1.0.0", "b 1.0.0"}

	otherFormat := scenario{
		name: "other format", history: []string{"a/x|feat: x", "tag rel-1.0.0", "a/x|fix: y"},
		want: "v1.1.0", warning: "Under packages.a in tesd.yaml, set old-tags",
	}
	followAdvice(t, otherFormat, configure("packages: {a: {old-tags: ['rel-{version}']}}"), "v1.0.1")
	followAdvice(t, otherFormat, configure("packages: {a: {tag: 'rel-{version}'}}"), "rel-1.0.1")
	followAdvice(t, otherFormat, configure("packages: {a: {baseline: {version: 1.0.0, commit: '1111111'}}}"), "v1.0.1")

	newPackage := scenario{
		name: "new package", packages: two, history: sinceTags("a@1.0.0", "b/x|chore: add b"), warning: `Run "tesd publish b=1.0.0"`,
	}
	followAdvice(t, newPackage, pass("b=1.0.0"), "b@1.0.0")
	followAdvice(t, newPackage, configure("tag: '{name}@{version}'\npackages: {b: {release: false}}"), noRelease)

	baseline := scenario{
		name: "baseline of another branch", settings: "packages: {a: {baseline: {version: 1.0.0, commit: abcdef0}}}",
		history: []string{"a/x|feat: x", "a/x|fix: y"}, err: "name a commit of this branch",
	}
	followAdvice(t, baseline, configure("packages: {a: {baseline: {version: 1.0.0, commit: '1111111'}}}"), "v1.0.1")

	library := scenario{
		name: "tag of a higher major version", files: map[string]string{"x/go.mod": "module example.com/m/x"},
		history: sinceTags("a@1.0.0 x/v1.6.0", "x/x|chore: x", "tag x/v2.4.0", "x/x|fix: y"),
		want:    "x/v1.6.1", refusal: `ignore-tags: ["x/v2.4.0"]`,
	}
	followAdvice(t, library, writeFile("x/go.mod", "module example.com/m/x/v2"), "x/v2.4.1")
	followAdvice(t, library, configure("ignore-tags: [x/v2.4.0]"), "x/v1.6.1")

	// Ignoring its tag withdraws a@2.0.0, so the breaking change leads to 3.0.0.
	forgotten := scenario{
		name: "forgotten tag of a withdrawal", settings: "ignore-tags: [a@2.0.0]", packages: two,
		history: sinceTags("a@1.0.0 b@1.0.0", "a/x|feat!: x", "tag a@2.0.0 b@1.0.1", "b/x|fix: y"),
		want:    "a@3.0.0 b@1.0.2", warning: "the tag b@1.0.1 still counts",
	}
	followAdvice(t, forgotten, configure("ignore-tags: [a@2.0.0, b@1.0.1]"), "a@3.0.0 b@1.0.2")

	stillInFiles := scenario{
		name: "ignored tag that the files have", settings: "ignore-tags: [v1.1.0]", packages: []string{"a 1.1.0"},
		history: sinceTags("v1.0.0", "a/x|feat: x", "tag v1.1.0"), ledger: []string{"a 1.1.0 released"},
		warning: "revert the commit that wrote it; otherwise remove the entry",
	}
	followAdvice(t, stillInFiles, func(s *scenario) { s.packages, s.ledger = []string{"a 1.0.0"}, nil }, "v1.1.1")
	followAdvice(t, stillInFiles, configure(""), noRelease)

	withdrawn := scenario{
		name: "withdrawn version that the files have", packages: []string{"a 2.0.0"}, history: sinceTags("v1.0.0"),
		ledger: []string{"a 2.0.0 reverted"}, warning: "revert the commit that wrote it",
	}
	followAdvice(t, withdrawn, setPackages("a 1.0.0"), noRelease)

	shared := scenario{
		name: "shared format", settings: "infer: false\ntag: 'v{version}'", packages: two,
		history: sinceTags("v1.0.0 b@1.0.0", "a/x|fix: x"),
		err:     `give another format, such as "{name}@{version}", to the one that has no such tags yet, in packages.ID.tag, or put both into one of the groups`,
	}
	followAdvice(t, shared, configure(shared.settings+"\npackages: {b: {tag: '{name}@{version}'}}"), "v1.0.1")
	followAdvice(t, shared, configure(shared.settings+"\ngroups: [[a, b]]"), "v1.0.1 v1.0.1")

	needsTags := scenario{
		name: "version only in tags", settings: "version-from: tags\ntag: false", history: sinceTags("a@1.0.0", "a/x|fix: x"),
		err: `needs a tag format such as "{name}@{version}"`,
	}
	followAdvice(t, needsTags, configure("version-from: tags\ntag: '{name}@{version}'"), "a@1.0.1")

	invalid := scenario{
		name: "format that git refuses", settings: "tag: 'a b{version}'", history: []string{"a/x|fix: x"},
		want: "a@1.0.1 (no tag)", warning: "set packages.a.tag",
	}
	followAdvice(t, invalid, configure(invalid.settings+"\npackages: {a: {tag: 'v{version}'}}"), "v1.0.1")
}

// TestFollowingAdviceOnChanges checks that the advice in each warning about commits, changesets and patterns works.
// followAdvice does what the scenario's warning says, and then expects the tags in its last argument and no warning.
func TestFollowingAdviceOnChanges(t *testing.T) {
	two := []string{"a 1.0.0", "b 1.0.0"}
	after := func(commits ...string) []string { return sinceTags("a@1.0.0 b@1.0.0", commits...) }

	misspelled := scenario{
		name: "misspelled breaking change", packages: two, history: after("b/x|fix: x\n\nBREAKING: y"),
		want: "b@1.0.1", refusal: "git commit --allow-empty -m 'feat(b)!: WHAT BREAKS'",
	}
	followAdvice(t, misspelled, inGit("|feat(b)!: y"), "b@2.0.0")

	empty := scenario{name: "empty commit", packages: two, history: after("|fix: x"), warning: `as in "fix(a): ..."`}
	followAdvice(t, empty, func(s *scenario) { s.history = after("|fix(a): x") }, "a@1.0.1")

	leftOut := scenario{
		name: "changeset of a package that is left out", settings: "packages: {b: {release: false}}", packages: two, history: after(),
		files: map[string]string{".changeset/x.md": "---\na: minor\nb: patch\n---\nx\n"},
		want:  "a@1.1.0", warning: "x.md:3: b is not released, because it is ignored or left out. The release of the other packages deletes",
	}
	followAdvice(t, leftOut, writeFile(".changeset/x.md", "---\na: minor\n---\nx\n"), "a@1.1.0")

	leftOut.name, leftOut.files = "feature of a package that is left out", map[string]string{".changeset/x.md": "---\na: minor\nb: minor\n---\nx\n"}
	leftOut.refusal, leftOut.warning = leftOut.warning, ""
	followAdvice(t, leftOut, writeFile(".changeset/x.md", "---\na: minor\n---\nx\n"), "a@1.1.0")

	lostBreak := scenario{
		name: "break of a package that is left out", settings: leftOut.settings, packages: two, history: after(),
		files: map[string]string{".changeset/x.md": "---\na: minor\nb: major\n---\nx\n"},
		want:  "a@1.1.0", refusal: "x.md:3: b is not released, because it is ignored or left out. The release of the other packages deletes",
	}
	followAdvice(t, lostBreak, func(s *scenario) {
		s.files = map[string]string{".changeset/x.md": "---\na: minor\n---\nx\n", ".changeset/y.md": "---\nb: major\n---\nx\n"}
	}, "a@1.1.0")

	merge := lostBreak
	merge.name, merge.isMerge, merge.refusal, merge.warning = "a merge deletes no changeset", true, "", lostBreak.refusal
	checkPlans(t, []scenario{merge})

	excluded := scenario{
		name: "name under exclude", settings: `exclude: ["@x/b"]`, packages: []string{"a 1.0.0", "@x/b 1.0.0"},
		history: sinceTags("a@1.0.0 @x/b@1.0.0", "a/x b/x|fix: x"), want: "@x/b@1.0.1 a@1.0.1",
		warning: "exclude b, or set packages.@x/b.release to false",
	}
	followAdvice(t, excluded, configure("tag: '{name}@{version}'\nexclude: [b]"), "a@1.0.1")
	followAdvice(t, excluded, configure("tag: '{name}@{version}'\npackages: {'@x/b': {release: false}}"), "a@1.0.1")

	pattern := scenario{
		name: "foreign pattern of branches", settings: `branches: [main, "+([0-9]).x"]`, history: sinceTags("v1.0.0", "a/x|fix: x"),
		want: "v1.0.1", warning: `a pattern such as "*.x"`,
	}
	followAdvice(t, pattern, func(s *scenario) { s.settings, s.branch = `branches: [main, "*.x"]`, "1.x" }, "v1.0.1")

	unmatched := scenario{
		name: "pattern that matches no package", settings: `groups: [[a, "@x/*"]]`, packages: two, history: after("a/x|fix: x"),
		want: "a@1.0.1", warning: "matches no package; correct or remove it",
	}
	followAdvice(t, unmatched, configure(`groups: [[a, "b*"]]`), "a@1.0.1 b@1.0.1")
	followAdvice(t, unmatched, configure(""), "a@1.0.1")

	const ofB = "---\nb: minor\n---\nx\n"
	secondFolder := scenario{
		name: "second folder of changesets", packages: two, history: after(), warning: "Move those in b/.changeset there",
		files: map[string]string{".changeset/config.json": "{}", "b/.changeset/config.json": "{}", "b/.changeset/x.md": ofB},
	}
	moveChangesets := func(s *scenario) {
		s.files = map[string]string{".changeset/config.json": "{}", ".changeset/x.md": ofB}
	}
	followAdvice(t, secondFolder, moveChangesets, "b@1.1.0")
}

// TestFollowingAdviceOnDependencies checks that the advice in each warning about a dependency works. followAdvice does
// what the scenario's warning says, and then expects the tags in its last argument and no warning.
func TestFollowingAdviceOnDependencies(t *testing.T) {
	const lock = "lockfileVersion: '9.0'\nimporters:\n  b:\n    dependencies:\n      a: {specifier: ^1.0.0, version: 1.0.0}\n"
	pinned := scenario{
		name: "sibling from the index", packages: []string{"a 1.0.0", "b 1.0.0 needs:a:^1.0.0"},
		history: sinceTags("a@1.0.0 b@1.0.0", "a/x|feat!: x"),
		files:   map[string]string{"pnpm-workspace.yaml": "packages: ['*']", "pnpm-lock.yaml": lock}, want: "a@2.0.0", warning: `write "workspace:^1.0.0"`,
	}
	followAdvice(t, pinned, setPackages("a 1.0.0", "b 1.0.0 needs:a:workspace:^1.0.0"), "a@2.0.0 b@1.0.1")
}

// TestFollowingAdviceOnUninstallableRelease checks that a package cannot be released while it needs an unreleased
// version of another, and that each of the three remedies in the refusal works.
func TestFollowingAdviceOnUninstallableRelease(t *testing.T) {
	needsUnreleased := scenario{
		packages: []string{"a 1.0.0 needs:b:^1.1.0", "b 1.1.0"}, history: sinceTags("a@1.0.0 b@1.0.0", "a/x|feat: x"),
		settings: "packages: {b: {release: false}}", ledger: []string{"b 1.1.0 abandoned"},
	}
	for name, c := range map[string]struct {
		follow  action
		refusal string
	}{
		"not followed": {
			follow:  func(*scenario) {},
			refusal: "tesd.yaml:1 excludes b from releases. If tesd should release it, remove that setting.\nIf such a version is published, fetch all tags, tag that release",
		},
		"released":      {follow: configure(""), refusal: ""},
		"tagged":        {follow: inGit("tag b@1.1.0"), refusal: ""},
		"no dependency": {follow: setPackages("a 1.0.0", "b 1.1.0"), refusal: ""},
	} {
		t.Run(name, func(t *testing.T) {
			s := needsUnreleased
			c.follow(&s)
			p, err := s.plan(t)
			if err != nil {
				t.Fatal(err)
			}
			err = p.Refusals()
			if (err != nil) != (c.refusal != "") || err != nil && !strings.Contains(err.Error(), c.refusal) {
				t.Errorf("got the refusal %v, want %q", err, c.refusal)
			}
			if !slices.Contains(p.Names(), "a@1.1.0") {
				t.Errorf("got %v, want a@1.1.0 among them", p.Names())
			}
		})
	}
}

// TestFollowingAdviceOnUnreleasedRequirement checks that a Go module cannot be released while it requires an unreleased
// version of its sibling, and that the advice in the refusal works.
func TestFollowingAdviceOnUnreleasedRequirement(t *testing.T) {
	requiring := func(version string) string {
		return "module example.com/m/app\nrequire example.com/m/lib " + version + "\nreplace example.com/m/lib => ../lib"
	}
	unreleased := scenario{
		files:   map[string]string{"lib/go.mod": "module example.com/m/lib", "app/go.mod": requiring("v1.1.0")},
		history: sinceTags("a@1.0.0 lib/v1.0.0 app/v1.0.0", "app/x|feat: x"),
	}

	// check takes an action, expects the releases in want, and returns the plan's refusal.
	check := func(follow action, want string) error {
		s := unreleased
		follow(&s)
		p, err := s.plan(t)
		if err != nil {
			t.Fatal(err)
		}
		if got := strings.Join(p.Names(), " "); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
		return p.Refusals()
	}
	const app, advice = "example.com/m/app@1.1.0", `add a "feat" commit that changes example.com/m/lib`
	if err := check(pass(), app); err == nil || !strings.Contains(err.Error(), advice) {
		t.Fatalf("got the refusal %v, want %q", err, advice)
	}

	// Releasing lib, tagging it, or requiring its released version each end the refusal.
	err := errors.Join(
		check(pass("example.com/m/lib=1.1.0"), "example.com/m/lib@1.1.0"),
		check(inGit("lib/x|feat: x"), "example.com/m/lib@1.1.0 "+app),
		check(inGit("tag lib/v1.1.0"), app),
		check(writeFile("app/go.mod", requiring("v1.0.0")), app))
	if err != nil {
		t.Error(err)
	}
}
