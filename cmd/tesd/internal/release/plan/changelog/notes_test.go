package changelog

import (
	"strings"
	"testing"
	"time"
)

// TestTitlesStayText checks that a commit's title is escaped where Markdown would read it as markup, and that PlainText
// reverses that.
func TestTitlesStayText(t *testing.T) {
	for text, want := range map[string]string{
		"move <script> down":       `move \<script\> down`,
		"keep `<pre>` and a < b":   "keep `<pre>` and a < b",
		"call __init__ in my_file": `call \_\_init\_\_ in my_file`,
		"match *.js and *.ts":      `match \*.js and \*.ts`,
		"see [a](b) and [c]":       `see [a]\(b) and [c]`,
		"# 1 and &amp;":            `\# 1 and \&amp;`,
		"one ` only":               "one \\` only",
	} {
		if got := EscapeLine(text); got != want || PlainText(got) != text {
			t.Errorf("%q: got %q, which reads as %q; want %q", text, got, PlainText(got), want)
		}
	}
}

// TestLinksOfEachForge checks that a note links to its issues, pull request and commit in the form of each forge. R
// stands for the repository.
func TestLinksOfEachForge(t *testing.T) {
	for repository, want := range map[string]string{
		"":                           "a #2 (abc1234)",
		"https://github.example/a/b": "a [#2](R/issues/2) ([#1](R/pull/1)) ([abc1234](R/commit/abc12345)), closes [#3](R/issues/3)",
		"https://gitlab.example/a/b": "a [#2](R/-/issues/2) ([!1](R/-/merge_requests/1)) ([abc1234](R/-/commit/abc12345)), closes [#3](R/-/issues/3)",
		"https://git.example/a/b":    "a [#2](R/issues/2) ([#1](R/issues/1)) ([abc1234](R/commit/abc12345)), closes [#3](R/issues/3)",
	} {
		n := NewLinks(repository, "").CommitNote(HeadingFixes, "a #2", "", Origin{Commit: "abc12345", Pull: "1", Closes: []string{"2", "3"}})
		if want = strings.ReplaceAll(want, "R/", repository+"/"); n.Text != want {
			t.Errorf("got %q, want %q", n.Text, want)
		}

		// The note is recognized in a changelog, and is not added twice.
		for _, name := range []string{"CHANGELOG.md", "CHANGES.rst"} {
			e := Entry{Version: "1.0.0", Notes: []Note{n}}
			if once := Parse(name, "").With(e); Parse(name, once).With(e) != once {
				t.Errorf("the note does not read back from %q", once)
			}
		}
	}
}

// TestUntidyChangelogs checks that a section is added correctly to changelogs with small irregularities.
func TestUntidyChangelogs(t *testing.T) {
	e := Entry{Version: "1.1.0", Date: time.Date(2026, 2, 3, 0, 0, 0, 0, time.UTC), Notes: []Note{
		{Heading: HeadingFeatures, Text: "One (4412345)"}, {Heading: HeadingFeatures, Text: "Two (4412345)"},
	}}
	const notes = "### Features\n\n- One (4412345)\n- Two (4412345)\n\n"
	for text, want := range map[string]string{
		// Lines end in a bare CR, and so do the new ones.
		"# Log\r\r## 1.0.0\r": strings.ReplaceAll("# Log\n\n## 1.1.0\n\n"+notes+"## 1.0.0\n", "\n", "\r"),

		// The last title has a remark, which the new one does not copy.
		"## [1.0.0] - 2026-01-01 [YANKED]\n": "## [1.1.0] - 2026-02-03\n\n" + notes + "## [1.0.0] - 2026-01-01 [YANKED]\n",

		// A heading ends in white space, and is still used. Each new note goes to its top.
		"## Unreleased\n\n### Features \n\n- Old\n": "## Unreleased\n\n## 1.1.0\n\n### Features \n\n- Two (4412345)\n- One (4412345)\n- Old\n",
	} {
		if got := Parse("CHANGELOG.md", text).With(e); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
