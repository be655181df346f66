package plan_test

import (
	"testing"

	"github.com/tesd/tesd/cmd/tesd/internal/release/plan"
)

// TestLatestOfIndex checks that a release cannot ignore the latest version of its index. Unless a
// case says otherwise, a has released 1.0.0, and gets 1.1.0.
func TestLatestOfIndex(t *testing.T) {
	const refusal = "the latest version in the index is no release that this clone knows"
	isFirst := func(s *scenario) {
		s.settings = "version-from: tags"
		s.packages = []string{"a 0.0.0"}
		s.history = sinceTags("", "a/x|feat: x")
	}
	onBranch := func(s *scenario) { s.branch = "urgent" }
	for _, c := range []struct {
		name      string
		latest    string
		changes   []action
		isPython  bool // on a private index
		isCrate   bool
		hasOwnTag bool
		want      string
	}{
		{name: "last release", latest: "1.0.0"},
		{name: "older release", latest: "0.9.0"},
		{name: "unknown and lower", latest: "1.0.5", want: "a@1.1.0 would ignore a@1.0.5"},
		{name: "unknown and higher", latest: "3.2.0", want: "git tag v3.2.0 COMMIT"},
		{name: "tagged on another branch", latest: "3.2.0", changes: []action{onBranch, taggedElsewhere("v3.2.0")}},
		{name: "scope", latest: "1.0.5", changes: []action{pass("a=minor")}, want: refusal},
		{name: "higher exact version", latest: "3.2.0", changes: []action{pass("a=4.0.0")}},
		{name: "lower exact version", latest: "3.2.0", changes: []action{pass("a=2.0.0")}, want: refusal},
		{name: "raised manifest", latest: "3.2.0", changes: []action{setPackages("a 4.0.0")}},
		{name: "candidate", latest: "3.2.0", changes: []action{passPreid("rc")}},
		{name: "own dist-tag", latest: "3.2.0", hasOwnTag: true},
		{name: "hotfix that would move latest back", latest: "3.2.0", changes: []action{onBranch}, want: refusal},
		{name: "hotfix without dist-tags", latest: "3.2.0", changes: []action{onBranch}, isPython: true},
		{name: "default branch without dist-tags", latest: "3.2.0", isPython: true, want: refusal},
		{name: "moved package", latest: "3.2.0", changes: []action{isFirst}, want: refusal},
		{name: "candidate of a moved package", latest: "3.2.0", changes: []action{isFirst, passPreid("rc")}, want: refusal},
		{name: "first version below a namesake", latest: "3.2.0", changes: []action{isFirst}, isPython: true, want: "with an argument: a="},
		{name: "stated below a namesake", latest: "3.2.0", changes: []action{isFirst, pass("a=1.0.0")}, isPython: true},
		{name: "scope below a namesake", latest: "3.2.0", changes: []action{isFirst, pass("a=minor")}, isPython: true, want: refusal},
		{name: "stated first version would become latest", latest: "3.2.0", changes: []action{isFirst, pass("a=1.0.0")}, want: refusal},
		{name: "stated start of a moved crate", latest: "3.2.0", changes: []action{isFirst, pass("a=1.0.0")}, isCrate: true, want: refusal},
		{name: "reserved name", latest: "0.0.1", changes: []action{isFirst}},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := scenario{history: sinceTags("v1.0.0", "a/x|feat: x")}
			for _, change := range c.changes {
				change(&s)
			}
			p := mustPlan(t, s)

			err := p.CheckLatest([]plan.Latest{{
				Release: p.Releases[0], Version: c.latest, MayForward: c.isPython, HasDistTags: !c.isPython && !c.isCrate, HasOwnTag: c.hasOwnTag,
			}})
			checkRefusal(t, err, c.want)
		})
	}
}

// TestFirstVersionBelowManifest checks that a package whose version is in tags does not start below
// the version in its manifest, which it may have released elsewhere.
func TestFirstVersionBelowManifest(t *testing.T) {
	for name, c := range map[string]struct {
		packages []string
		tags     string
		args     []string
		want     string
	}{
		"moved":              {packages: []string{"a 0.0.0", "b 2.4.0"}, tags: "a@1.0.0", want: "git tag b@2.4.0 COMMIT"},
		"tagged":             {packages: []string{"a 0.0.0", "b 2.4.0"}, tags: "a@1.0.0 b@2.4.0"},
		"stated":             {packages: []string{"a 0.0.0", "b 2.4.0"}, tags: "a@1.0.0", args: []string{"b=0.1.0"}},
		"shared placeholder": {packages: []string{"a 9.9.9", "b 9.9.9"}, tags: "a@1.0.0"},
		"new repository":     {packages: []string{"a 0.0.0", "b 1.0.0"}},
	} {
		t.Run(name, func(t *testing.T) {
			s := scenario{settings: "version-from: tags", packages: c.packages, history: sinceTags(c.tags, "b/x|feat: x"), args: c.args}
			checkRefusal(t, mustPlan(t, s).Refusals(), c.want)
		})
	}
}

// TestDateOfCodeOfUnknownAge checks that a branch which lacks a calendar release gets today's date
// only if the clone can tell that its code is not older.
func TestDateOfCodeOfUnknownAge(t *testing.T) {
	for name, c := range map[string]struct {
		hasDefault bool
		args       []string
		want       string
	}{
		"no default branch": {want: "this branch lacks a@2025.12.0"},
		"default branch":    {hasDefault: true},
		"stated":            {args: []string{"a=2026.2.0"}},
	} {
		t.Run(name, func(t *testing.T) {
			s := scenario{
				settings: `packages: {a: {scheme: "calver:YYYY.MM.MICRO"}}`, packages: []string{"a 2025.11.0"},
				history: sinceTags("v2025.11.0", "a/x|fix: x"), tagsElsewhere: []string{"v2025.12.0"}, branch: "urgent", args: c.args,
				adjust: func(f *plan.Facts) { f.Branch.HasDefault = c.hasDefault },
			}
			checkRefusal(t, mustPlan(t, s).Refusals(), c.want)
		})
	}
}
