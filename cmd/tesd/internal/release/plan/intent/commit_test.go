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

func TestCommitSettings(t *testing.T) {
	for _, c := range []struct {
		settings, message string
		parents           int
		want              string // the level, the level below 1.0, and the heading
	}{
		{`{}`, "feat!: x", 1, "major minor Breaking Changes"},
		{`{}`, "Support proxies", 1, "none none Commits"},
		{`{types: {"*": patch}}`, "Support proxies", 1, "patch patch Other Changes"},
		{`{types: {"*": patch}}`, "chore: x", 1, "patch patch Other Changes"},
		{`{types: {"*": patch}}`, "feat: x", 1, "minor minor Features"},
		{`{types: {"*": patch}}`, "Merge branch 'topic'", 2, ""},
		{`{types: {"*": patch, ci: none}}`, "ci: x", 1, ""},
		{`{types: {perf: none}}`, "perf: x", 1, ""},
		{`{types: {perf: none}}`, "perf!: x", 1, "major minor Breaking Changes"},
		{`{types: {Docs: minor}}`, "docs: x", 1, "minor minor Other Changes"},
		{`{below-1.0: {feat: patch}}`, "feat: x", 1, "minor patch Features"},
		{`{below-1.0: {feat: patch}}`, "feat!: x", 1, "major minor Breaking Changes"},
		{`{below-1.0: {breaking: major}}`, "fix!: x", 1, "major major Breaking Changes"},
		{`{prefix: '<\w+>'}`, "<core> fix: x", 1, "patch patch Bug Fixes"},
		{`{prefix: '\w+'}`, "fix: x", 1, "patch patch Bug Fixes"},
		{`{sections: {fix: Repairs}}`, "fix: x", 1, "patch patch Repairs"},
		{`{sections: {docs: Manual}}`, "docs: x", 1, "none none Manual"},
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
