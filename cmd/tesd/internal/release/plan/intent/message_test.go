package intent_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/tesd/tesd/cmd/tesd/internal/release/plan/changelog"
)

// TestWhatAMessageAsksFor checks the level and the description of each change in a commit message,
// and which lines announce a break but do not count.
//
// For example, "patch a ? feat!: b" expects one patch with the description "a", and the line
// "feat!: b" to be reported as not counted.
func TestWhatAMessageAsksFor(t *testing.T) {
	for message, want := range map[string]string{ // the changes, and after ? the line that does not count
		"Merged PR 12: feat(ui): a":        "minor a",
		"[SEA-12] :sparkles: feat!: a":     "major a",
		"SEA-12: fix: a":                   "patch a",
		"✨ feat: a":                        "minor a",
		`Reapply "feat: a"`:                "minor a",
		"Topic (#1)\n\n* fix: a\n* fix: a": "patch a",

		// Without a conventional title, the titles in the body of a squash count.
		"Topic\n\n* fix: a\n\n* feat: b\n\nBREAKING CHANGE: c":     "patch a, major b",
		"Topic\n\n* feat!: a\n\n* Revert \"feat!: a\"\n\n* fix: b": "patch b",
		"Topic\n\nfix: a\n\nBREAKING CHANGE: x\n\n- feat: b":       "major a, minor b",
		"Topic\n\nTest: ran it":                                    "none Topic",
		"Topic\n\nNote: a\n\nFix: #12":                             "none Topic",
		"Squashed commit of the following:\n\ncommit " + strings.Repeat("a", 40) + "\nAuthor: A\n\n    feat: a": "minor a",

		// With a conventional title, only a proper BREAKING CHANGE footer raises the level.
		"fix: a\n\n* feat: b":                                           "patch a",
		"fix: a\n\n* feat!: b":                                          "patch a ? feat!: b",
		"fix: a\n\nIt is no\nbreaking change":                           "patch a",
		"fix: a\n\n## Breaking changes\n\n## Tests\nb":                  "patch a",
		"fix: a\n\n## Breaking changes\n\nb":                            "patch a ? ## Breaking changes b",
		"fix: stop BREAKING words":                                      "patch stop BREAKING words",
		"Breaking up the parser":                                        "none Breaking up the parser",
		"feat: a\n\n* fix: b":                                           "minor a",
		"fix: a\n\n* feat: b\n\nBREAKING CHANGE: c":                     "major a",
		"fix: a\n\n```\nBREAKING CHANGE: b\n```":                        "patch a",
		"fix: a\n\n> BREAKING CHANGE: b":                                "patch a",
		"fix: a\n\n<!--\nBREAKING CHANGE: b\n-->":                       "patch a",
		"fix: a\n\n<details>\n\nfeat!: b\n</details>":                   "patch a",
		"fix: a\n\nSee <details>.\nBREAKING CHANGE: b":                  "major a",
		"fix: a\n\n```\nBREAKING CHANGE: b":                             "patch a ? BREAKING CHANGE: b",
		"fix: a\n\nBREAKING CHANGE\nb":                                  "patch a ? BREAKING CHANGE b",
		"fix: a\n\nbreaking change: b":                                  "patch a ? breaking change: b",
		"fix: a\n\n## Breaking changes\n\nNone.":                        "patch a",
		"fix: a\n\nBreaking change: no more PNG":                        "patch a ? Breaking change: no more PNG",
		"fix: a\n\n## Breaking changes\n\nNone of the old flags work.":  "patch a ? ## Breaking changes None of the old flags work.",
		"fix: a\n\n## Breaking changes\n\nNone of these.":               "patch a",
		"fix: a\n\nBreaking change: none of the flags are accepted":     "patch a ? Breaking change: none of the flags are accepted",
		"fix: a\n\n## Breaking changes\n\nNone. None of this is new.":   "patch a",
		"fix: a\n\n## Breaking changes\n- [x] None of the above":        "patch a",
		"fix: a\n\nBreaking changes: No.":                               "patch a",
		"fix: a\n\n## Breaking changes\n- [ ] Yes\n- [x] No":            "patch a",
		"fix: a\n\n## Breaking changes\n- [x] Yes\n- [ ] No":            "patch a ? ## Breaking changes - [x] Yes",
		"fix: a\n\n## Breaking changes\nThere are no breaking changes.": "patch a",
		"fix: a\n\n**Breaking changes:**\n\nCo-authored-by: A <a@b.c>":  "patch a",
		"fix: a\n\nBreaking change: no longer changes b":                "patch a ? Breaking change: no longer changes b",
		"fix: a\n\n## Breaking changes\n\n_None._":                      "patch a",
		"fix: a\n\n## Breaking changes\n\n__N/A__":                      "patch a",
		"fix: a\n\n## Breaking changes\n\n-\n\n## Tests\nb":             "patch a",
		"fix: a\n\nBreaking changes:\n* ":                               "patch a",
		"fix: a\n\n## Breaking changes\n\n-\n- b":                       "patch a ? ## Breaking changes - b",
		"fix: a\n\n## Breaking changes\n\nnone_of() is gone":            "patch a ? ## Breaking changes none_of() is gone",
		"fix: a\n\n- [ ] Breaking change":                               "patch a",
		"feat!(ui): a":                                                  "major a",
		"feat(ui):! a":                                                  "major a",
		"fix: !important is lost":                                       "patch !important is lost",
		"vec!(): a":                                                     "none vec!(): a",
		"BREAKING CHANGE: a":                                            "none BREAKING CHANGE: a ? BREAKING CHANGE: a",
		"fix: a non-breaking space":                                     "patch a non-breaking space",

		// A footer that only says "None" marks nothing.
		"fix: a\n\nBREAKING CHANGE: None":                       "patch a",
		"fix: a\n\nBREAKING CHANGE:\nN/A.\n\nCloses #3":         "patch a",
		"Topic\n\n* fix: a\n\nBREAKING CHANGE: no\n\n* feat: b": "patch a, minor b",
		"fix!: a\n\nBREAKING CHANGE: None":                      "major a",
		"fix: a\n\nBREAKING CHANGE:":                            "major a",
		"fix: a\n\nBREAKING CHANGE: None of the flags work":     "major a",
		"fix: a\n\nBREAKING CHANGE: No\nflag works":             "major a",
		"fix: a\n\nBREAKING CHANGE: b\nBREAKING CHANGE: None":   "major a",
	} {
		c := rules(t, "").Parse(message, 1)
		var changes []string
		for _, change := range c.Changes {
			changes = append(changes, fmt.Sprint(change.Level, " ", change.Description))
		}
		got := strings.Join(changes, ", ")
		if c.UncountedBreak != "" {
			got += " ? " + c.UncountedBreak
		}
		if got != want {
			t.Errorf("%q: got %q, want %q", message, got, want)
		}
	}
}

// TestMigrationText checks how the text after "BREAKING CHANGE:" reaches the changelog. Code stays, trailers and
// comments go, and markup that could break the page is escaped.
func TestMigrationText(t *testing.T) {
	for text, want := range map[string]string{
		"a\n```\ndb: failed\n<b>\n```\nRefs: 7":                   "a\n```\ndb: failed\n<b>\n```",
		"a\n\nBefore:\n\n    f<T>()\n\nCo-authored-by: A <a@b.c>": "a\n\nBefore:\n\n    f<T>()",
		"a\n\nMigration: b\n\n<!-- bot -->\n\n* test: c\n\nd":     "a\n\nMigration: b",
		"a\n\nBREAKING CHANGE: b\n\n---------\n\nc":               "a\n\nb",
		"a\nSee #12 for\nthe steps.\nCloses #3, #4":               "a\nSee #12 for\nthe steps.",
		"a <img src=x>\n## 9.0.0":                                 "a \\<img src=x\\>\n\\## 9.0.0",
		"a\n```\nb":                                               "a\n\\```\nb",

		// These lines only resemble a squashed title or a trailer.
		"a:\n\n* build: b\n* out: c\n\nd":          "a:\n\n* build: b\n* out: c\n\nd",
		"a\n\n- build: b\n\n- test: c\n\n* fix: d": "a\n\n- build: b\n\n- test: c",
		"as in\nissue #12.\nCall b.\ncloses #3":    "as in\nissue #12.\nCall b.",

		// Code and prose are told apart.
		"a `List<T> |\nnull`":       "a `List<T> | null`",
		"a\n\n1. b\n\n    Use <B>.": "a\n\n1. b\n\n    Use \\<B\\>.",
		"a\n\n\tf<T>()":             "a\n\n    f<T>()",
	} {
		note := rules(t, "").Parse("fix: x\n\nBREAKING CHANGE: "+text, 1).Changes[0].Note(changelog.Links{}, changelog.Origin{Commit: "abc1234"})
		if got := strings.TrimPrefix(note.Text, "x (abc1234)\n\n"); got != want {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
	}
}

// TestWrappedTitle checks that a note has the second line of a title, but no footer or list that follows without a blank line.
func TestWrappedTitle(t *testing.T) {
	for message, want := range map[string]string{
		"fix: retry uploads that\ntime out\n\nmore": "retry uploads that time out (abc1234)",
		"fix: retry\ncloses #3":                     "retry (abc1234)",
		"fix: retry\nfix: wait":                     "retry (abc1234)",
		"fix: retry\n- uploads":                     "retry (abc1234)",
	} {
		note := rules(t, "").Parse(message, 1).Changes[0].Note(changelog.Links{}, changelog.Origin{Commit: "abc1234"})
		if note.Text != want {
			t.Errorf("%q: got %q, want %q", message, note.Text, want)
		}
	}
}

// TestOnlyOwnIssuesAreLinked checks that "#4" in a commit becomes a link to this repository's issue, unless the message
// shows that it means another repository.
func TestOnlyOwnIssuesAreLinked(t *testing.T) {
	const own, other = "https://git.example/a/b", "https://git.example/a/c"
	for text, want := range map[string]bool{
		"a\n\nFixes #4":   true,
		"a\n\n[Fixes #4]": true,
		"a\n\n[Fixes #4](" + own + "/issues/4#top)":              true,
		"a\n\n[Fixes #4](" + other + "/issues/4), and closes #5": true,
		"a\n\n[Fixes #4](" + other + "/issues/4)":                false,
		"a\n\nFixes [#4](" + other + "/issues/4)":                false,
		"a\n\n[Fixes #4][1]\n\n[1]: " + other + "/issues/4":      false,
		"a\n\n<a href='" + other + "/issues/4'>Fixes #4</a>":     false,
		"a\n\nFixes a/c#4":                                   false,
		"a\n\n[Fixes #4][skip ci]":                           true,
		"a\n\n[Fixes #4](../../issues/4)":                    true,
		"a\n\n[Fixes #4](https://git.example/A/b/issues/4/)": true,
		"a\n\n[Fixes #4: a\ncrash](" + other + "/issues/4)":  false,
		"a\n\nFixes #4 (" + other + "/pull/4)":               false,
		"a [see #4]":                                         true,
		"a [see #4](" + other + "/issues/4)":                 false,
	} {
		c := rules(t, "").Parse("fix: "+text, 1)
		note := c.Changes[0].Note(changelog.NewLinks(own, ""), changelog.Origin{Commit: "abc1234", Closes: c.Closes, URLs: c.URLs})
		if got := strings.Contains(strings.ToLower(note.Text), own+"/issues/"); got != want {
			t.Errorf("%q: got the note %q; want a link to an issue of this repository: %t", text, note.Text, want)
		}
	}
}

// TestLinksKeepTheirTargets checks that an issue that a commit message links to keeps that target in the note. T stands
// for another tracker's URL, R for this repository, and (C) for the link to the commit.
func TestLinksKeepTheirTargets(t *testing.T) {
	const own, other = "https://git.example/a/b", "https://tracker.example/parser/58"
	for text, want := range map[string]string{
		"a\n\nIt [resolves #58](T) upstream.\n\nCloses #9": "a (C), closes [#58](T) [#9](R/issues/9)",
		"a\n\nFixes #9, [#58](<T> \"Crash\") and #10":      "a (C), closes [#9](R/issues/9) [#58](T) [#10](R/issues/10)",
		"a\n\nIt [fixes #58 in the\nparser](T).":           "a (C), closes [#58](T)",
		"a\n\n[Fixes #58][up]\n\n[Up]: T":                  "a (C), closes [#58](T)",
		"a\n\nSee [#58](T).\n\nCloses #58":                 "a (C), closes [#58](R/issues/58)",
		"a #9\n\n[Fixes #9](R/issues/9)":                   "a [#9](R/issues/9) (C)",
		"a [see #58](T)\n\nFixes [#58](T), #58":            "a see [#58](T) (C), closes [#58](R/issues/58)",
		"a ([#58](T))":                                     "a ([#58](T)) (C)",
		"a `[see #58](T)` [text](T)":                       "a `[see #58](T)` [text]\\(T) (C)",
		"a [#58](javascript:alert)":                        "a [#58]\\(javascript:alert) (C)",
	} {
		expand := strings.NewReplacer("T", other, "R/", own+"/", "(C)", "([abc1234]("+own+"/commit/abc1234))").Replace
		c := rules(t, "").Parse("fix: "+expand(text), 1)
		note := c.Changes[0].Note(changelog.NewLinks(own, ""), changelog.Origin{Commit: "abc1234", Closes: c.Closes, URLs: c.URLs})
		if note.Text != expand(want) {
			t.Errorf("%q: got the note %q, want %q", text, note.Text, expand(want))
		}
	}
}
