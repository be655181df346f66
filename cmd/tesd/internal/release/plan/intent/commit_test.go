package intent_test

import (
	"fmt"
	"testing"

	"github.com/tesd/tesd/cmd/tesd/internal/release/config"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan/intent"
)

func rules(t *testing.T, settings string) *intent.CommitRules {
	t.Helper()
	c, err := config.Parse(config.FileName, []byte(settings))
	if err != nil {
		t.Fatal(err)
	}
	return intent.NewCommitRules(c)
}

// TestConventionalLevels checks the level that each conventional commit asks for. The settings add docs to the types
// for a patch.
func TestConventionalLevels(t *testing.T) {
	const none, patch, minor, major = intent.None, intent.Patch, intent.Minor, intent.Major
	for message, want := range map[string]intent.Level{
		"feat: x": minor, "Feat(a, b): x": minor, "\ufefffix: x\r\n": patch, "perf: x": patch, "deps: x": patch,
		"revert: x": patch, `Revert "feat: x"`: patch, "docs: x": patch, "chore: x": none, "feature x": none, "": none,
		"chore(ci)!: x":                           major,
		"fix: x\n\nBREAKING-CHANGE: y":            major,
		"fix: x\r\n\r\nBREAKING CHANGE:\r\ny":     major,
		"fix: x\n\nThis is no BREAKING CHANGE: y": patch,
		"fix(a): handle f(x)!: y":                 patch,
	} {
		if got := rules(t, "patch-types: [docs]").Parse(message, 1).Changes[0].Level; got != want {
			t.Errorf("%q is %s, want %s", message, got, want)
		}
	}
}

// TestCommitSettings checks how the settings under commits change a commit's level and heading. An empty want means
// that the commit has no heading.
func TestCommitSettings(t *testing.T) {
	for _, c := range []struct {
		settings, message string
		parents           int
		want              string // the level, the level below 1.0, and the heading
	}{
		{settings: `{}`, message: "feat!: x", parents: 1, want: "major minor Breaking Changes"},
		{settings: `{}`, message: "Support proxies", parents: 1, want: "none none Commits"},
		{settings: `{types: {"*": patch}}`, message: "Support proxies", parents: 1, want: "patch patch Other Changes"},
		{settings: `{types: {"*": patch}}`, message: "chore: x", parents: 1, want: "patch patch Other Changes"},
		{settings: `{types: {"*": patch}}`, message: "feat: x", parents: 1, want: "minor minor Features"},
		{settings: `{types: {"*": patch}}`, message: "Merge branch 'topic'", parents: 2, want: ""},
		{settings: `{types: {"*": patch, ci: none}}`, message: "ci: x", parents: 1, want: ""},
		{settings: `{types: {perf: none}}`, message: "perf: x", parents: 1, want: ""},
		{settings: `{types: {perf: none}}`, message: "perf!: x", parents: 1, want: "major minor Breaking Changes"},
		{settings: `{types: {Docs: minor}}`, message: "docs: x", parents: 1, want: "minor minor Other Changes"},
		{settings: `{below-1.0: {feat: patch}}`, message: "feat: x", parents: 1, want: "minor patch Features"},
		{settings: `{below-1.0: {feat: patch}}`, message: "feat!: x", parents: 1, want: "major minor Breaking Changes"},
		{settings: `{below-1.0: {breaking: major}}`, message: "fix!: x", parents: 1, want: "major major Breaking Changes"},
		{settings: `{prefix: '<\w+>'}`, message: "<core> fix: x", parents: 1, want: "patch patch Bug Fixes"},
		{settings: `{prefix: '\w+'}`, message: "fix: x", parents: 1, want: "patch patch Bug Fixes"},
		{settings: `{sections: {fix: Repairs}}`, message: "fix: x", parents: 1, want: "patch patch Repairs"},
		{settings: `{sections: {docs: Manual}}`, message: "docs: x", parents: 1, want: "none none Manual"},
	} {
		got := ""
		if change := rules(t, "commits: "+c.settings).Parse(c.message, c.parents).Changes[0]; change.Heading != "" {
			got = fmt.Sprint(change.Level, " ", change.LevelBelowOne, " ", change.Heading)
		}
		if got != c.want {
			t.Errorf("with %s, %q is %q, want %q", c.settings, c.message, got, c.want)
		}
	}
}
