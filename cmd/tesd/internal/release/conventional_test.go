package release

import (
	"testing"

	"github.com/tesd/tesd/cmd/tesd/internal/git"
)

func TestConventionalLevels(t *testing.T) {
	for message, want := range map[string]level{
		"feat: x": minor, "Feat(a, b): x": minor, "\ufefffix: x\r\n": patch, "perf: x": patch, "deps: x": patch,
		"revert: x": patch, `Revert "feat: x"`: patch, "docs: x": patch, "chore: x": none, "feature x": none, "": none,
		"chore(ci)!: x":                           major,
		"fix: x\n\nBREAKING-CHANGE: y":            major,
		"fix: x\r\n\r\nBREAKING CHANGE:\r\ny":     major,
		"fix: x\n\nThis is no BREAKING CHANGE: y": patch,
		"fix(a): handle f(x)!: y":                 patch,
	} {
		got := none
		if i := parseConventional(git.Commit{Message: message}, []string{"docs"}); i != nil {
			got = i.level
		}
		if got != want {
			t.Errorf("%q is %s, want %s", message, got, want)
		}
	}
}

func TestCodeInABreakingChangeHasNoFooters(t *testing.T) {
	const want = "errors look like\n```\ndb: failed\n```"
	if got, _, _ := parseFooters("BREAKING CHANGE: " + want + "\nRefs: 7"); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
