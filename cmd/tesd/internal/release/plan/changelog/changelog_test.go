package changelog

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tesd/tesd/internal/version"
)

// TestChangelogKeepsWhatIsThere checks that a new section goes to the right place in each style of changelog, changes
// nothing else, and is not added twice.
func TestChangelogKeepsWhatIsThere(t *testing.T) {
	e := Entry{Version: "1.1.0", Notes: []Note{{Heading: HeadingFeatures, Text: "New\n\n## 9.9.9\n- nested"}}}
	const section = "## 1.1.0\n\n### Features\n\n- New\n\n  ## 9.9.9\n  - nested\n\n"
	for name, text := range map[string]string{ // | is where the section goes
		"Changesets":       "# @h/ui\n\n|## 1.0.0\n\n- Old\n",
		"release-please":   "# Changelog\n\n|## [1.0.0](https://git.example/v1.1.0) (2026-01-01)\n",
		"no title":         "|# [1.0.0](https://git.example)\n",
		"Keep a Changelog": "# Changelog\n\n## [Unreleased]\n\n### Added\n\n|## [1.0.0] - 2026-01-01\n",
		"code":             "# Changelog\n\n```\n## 1.1.0\n```\n\n|## 1.0.0",
		"another product":  "# Changelog\n\n|## 1.0.0\n\n## Rust 1.1.0\n",
		"introduction":     "# Changelog\n\n## Conventions\n\n<!--\n## 0.0.0\n-->\n\n|## 1.0.0\n",
		"future version":   "## 2.0.0 - TBD\n\n- Later\n\n|## 1.0.0\n",
		"dates":            "# Changelog\n\n|## Release of 2026-01-01\n",
		"months":           "# Changelog\n\n|## June 2026\n",
		"series":           "# Version 1.1\n\n|## 1.1.0-rc.0\n",
		"template":         "## Unreleased\n\n- TODO (or remove)\n\n|## 1.0.0\n",
		"linked branch":    "## [Master (Unreleased)](https://git.example/1.0.0...master)\n\n|## 1.0.0\n",
		"numbered name":    "# @h/base-64\n\n|## 1.0.0\n",
		"front matter":     "---\ntitle: Changes\nsidebar_position: 3\n---\n\n|## 1.0.0\n",
		"rule":             "---\n\n|## 1.0.0\n\n---\n",
		"nested code":      "````\n```\n## 0.0.0\n```\n````\n\n|## 1.0.0\n",
		"candidate":        "# Changelog\n\n|## 1.1.0-rc.0\n",
	} {
		for _, newline := range []string{"\n", "\r\n"} {
			fill := func(s string) string { return strings.ReplaceAll(strings.Replace(text, "|", s, 1), "\n", newline) }
			got := Log{text: Log{text: fill("")}.With(e)}
			if got.text != fill(section) {
				t.Errorf("%s: got %q, want %q", name, got.text, fill(section))
			}
			if got.With(e) != got.text || !slices.Equal(got.Notes("1.1.0"), e.Notes) {
				t.Errorf("%s: the entry does not read back from %q", name, got.text)
			}
		}
	}
}

// TestUnderscoresInTitles checks that an underscore in a package's name is told apart from one that marks emphasis.
func TestUnderscoresInTitles(t *testing.T) {
	for title, name := range map[string]string{
		"_core 1.0.0":                   "_core",
		"core_ 1.0.0":                   "core_",
		"@h/_core 1.0.0 (_2026-01-01_)": "@h/_core",
		"_my_core 1.0.0_":               "my_core",
		"__core__ **1.0.0**":            "core",
		"**_core 1.0.0_**":              "core",
	} {
		if !Parse("CHANGELOG.md", "## "+title+"\n\n- Old\n").For(name).Has("1.0.0") {
			t.Errorf("the title %q does not list version 1.0.0 of %s", title, name)
		}
	}
}

// TestChangelogKeepsEditsOfAPendingSection checks that a section keeps text written by hand when its version changes.
// The reworded note is recognized by its commit, and is not added again.
func TestChangelogKeepsEditsOfAPendingSection(t *testing.T) {
	const text = "## 2.0.0\n\nRead the guide.\n\n### Features\n\n* Reworded (abc1234)\n"
	got := Log{text: text}.With(Entry{Version: "2.0.1", Replaces: "2.0.0", Notes: []Note{{Heading: HeadingFeatures, Text: "terse (abc1234)", Commit: "abc1234"}}})
	if want := strings.Replace(text, "2.0.0", "2.0.1", 1); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

// TestFinalVersionTakesUnreleasedNotes checks that the notes under Unreleased move to a final version, but not to a
// candidate.
func TestFinalVersionTakesUnreleasedNotes(t *testing.T) {
	const head, notes, old = "# Changelog\n\n## [Unreleased]\n\n", "### Added\n\n* By hand\n\n", "## 1.0.0\n"
	for v, want := range map[string]string{
		"1.1.0":      head + "## 1.1.0\n\n" + notes + old,
		"1.1.0-rc.0": head + notes + "## 1.1.0-rc.0\n\n" + old,
	} {
		if got := (Log{text: head + notes + old}).With(Entry{Version: v}); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

// TestUnreleasedTextMovesInAnyForm checks that real content under Unreleased moves to the release (true), and that
// placeholders and empty headings stay (false).
func TestUnreleasedTextMovesInAnyForm(t *testing.T) {
	const head, release, old = "# Changelog\n\n## Unreleased\n\n", "## 1.1.0\n\n", "## 1.0.0\n"
	for text, moves := range map[string]bool{
		"The parser now reads tabs.\n\n":          true,
		"解析器现在可以读取制表符。\n\n":                       true,
		"### Added\n\n1. Tabs\n\n":                true,
		"| flag |\n| --- |\n| `--tabs` |\n\n":     true,
		"> **Note:** tabs are read.\n\n":          true,
		"**Tabs** are now **read**\n\n":           true,
		"<details>Tabs</details>\n\n":             true,
		"```\ntabs = true\n```\n\n":               true,
		"**Tabs are now read**\n\n":               true,
		"### Tabs are now read\n\n":               true,
		"Tabs are now read\n---\n\n":              true,
		"[#12]: Tabs are now read\n\n":            true,
		"TODO comments are now read\n\n":          true,
		"- TODO add changes here\n\n":             false,
		"TODO: describe the changes\n\n":          false,
		"### ⚠ Breaking Changes\n\n":              false,
		"[#12]: /r/pull/12 \"Tabs\"\n\n":          false,
		"_Nothing yet._\n\n":                      false,
		"No unreleased changes.\n\n":              false,
		"### Added\n\n**Fixed**\n\n---\n\n":       false,
		"<!--\n- Describe your change\n-->\n\n":   false,
		"[Commits](/r/compare/v1.0.0...HEAD)\n\n": false,
		"Add your notes here.\n\n":                false, // it was there at the last release
	} {
		want := head + text + release + old
		if moves {
			want = head + release + text + old
		}
		if got := Parse("CHANGELOG.md", head+text+old).With(Entry{Version: "1.1.0", Stale: []string{"Add your notes here."}}); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

// TestCombinedPlansKeepTheOrderOfHeadings checks that writing a section in two steps gives the same text as writing it
// at once, whichever note comes first.
func TestCombinedPlansKeepTheOrderOfHeadings(t *testing.T) {
	notes := []Note{
		{Heading: HeadingMajor, Text: "A"}, {Heading: HeadingMinor, Text: "B"}, {Heading: HeadingPatch, Text: "C"},
		{Heading: HeadingDependencies, Text: "`core` 2.0.0"},
	}
	for _, name := range []string{"CHANGELOG.md", "CHANGES.rst"} {
		want := Parse(name, "").With(Entry{Version: "2.0.0", Notes: notes})
		for i := range notes[:3] {
			first := Parse(name, "").With(Entry{Version: "1.0.1", Notes: notes[i : i+1]})
			if got := Parse(name, first).With(Entry{Version: "2.0.0", Replaces: "1.0.1", Notes: notes}); got != want {
				t.Errorf("got %q, want %q", got, want)
			}
		}
	}
}

// TestPlannedVersionBelowAFutureOne checks that the planned version is found although a section for a future version
// appears above it.
func TestPlannedVersionBelowAFutureOne(t *testing.T) {
	text := Log{text: "## 2.0.0 - TBD\n\n## 1.0.0\n"}.With(Entry{Version: "1.1.0"})
	isFinished := func(_ string, isDraft bool) bool { return !isDraft }
	if got := (Log{text: text}).Newest(isFinished); got != "1.1.0" {
		t.Errorf("got %q from %q, want 1.1.0", got, text)
	}
}

// TestSharedChangelog checks that in a changelog of several packages, b gets its own section although a has the same
// version.
func TestSharedChangelog(t *testing.T) {
	got := Log{text: "## a 1.0.0\n", label: "b "}.With(Entry{Version: "1.0.0"})
	if want := "## b 1.0.0\n\n## a 1.0.0\n"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

// TestChangelogFollowsTheStyleOfTheFile checks that the section for 1.1.0 adopts the file's style of headings, anchors
// and links. Writing it a second time changes nothing.
func TestChangelogFollowsTheStyleOfTheFile(t *testing.T) {
	for text, want := range map[string]string{
		"# Version 1.0.0\n":               "# Version 1.1.0\n\n# Version 1.0.0\n",
		"Log\n===\n\nv1.0.0 (May)\n---\n": "Log\n===\n\nv1.1.0\n------\n\nv1.0.0 (May)\n---\n",

		"# Unreleased\n\n## Go 1.26\n- A\n\n# 1.0.0\n":  "# Unreleased\n\n# 1.1.0\n\n## Go 1.26\n- A\n\n# 1.0.0\n",
		"## 1.0.1 (unreleased)\n\n- A\n\n## 1.0.0\n":    "## 1.1.0\n\n- A\n\n## 1.0.0\n",
		"## [master](/tree) (N/A)\n\n- A\n\n## 1.0.0\n": "## [master](/tree) (N/A)\n\n## 1.1.0\n\n- A\n\n## 1.0.0\n",
		"## 1.1.0 (prerelease)\n\n- A\n":                "## 1.1.0\n\n- A\n",
		"# db - [Unreleased]\n\n- A\n\n# db - v1.0.0\n": "# db - [Unreleased]\n\n# db - v1.1.0\n\n- A\n\n# db - v1.0.0\n",
		"## [1.1.0] - Unreleased\n\n- A\n":              "## [1.1.0]\n\n- A\n",

		"## Unreleased\n\n- [A](/compare/v1.0.0...HEAD)\n": "## Unreleased\n\n## 1.1.0\n\n- [A](/compare/v1.0.0...v1.1.0)\n",

		"<a name=v1.0.0></a>\n## 1.0.0\n": "<a name=v1.1.0></a>\n## 1.1.0\n\n<a name=v1.0.0></a>\n## 1.0.0\n",

		"## 1.0.0\n[Unreleased]: /r/compare/v1.0.0...HEAD\n": "## 1.1.0\n\n## 1.0.0\n[Unreleased]: /r/compare/v1.1.0...HEAD\n",
	} {
		for _, newline := range []string{"\n", "\r\n"} {
			text, want := strings.ReplaceAll(text, "\n", newline), strings.ReplaceAll(want, "\n", newline)
			for range 2 {
				if text = (Log{text: text}).With(Entry{Version: "1.1.0", Tag: "v1.1.0"}); text != want {
					t.Errorf("got %q, want %q", text, want)
				}
			}
		}
	}
}

// TestChangelogInRST checks that a section in reStructuredText follows the file's underlines, is
// written only once, and is found again.
func TestChangelogInRST(t *testing.T) {
	const body = "\n\n**Features**\n\n- Add ``x``\n\n"
	e := Entry{Version: "1.10.0", Notes: []Note{{Heading: HeadingFeatures, Text: "Add `x`"}}}
	for text, want := range map[string]string{
		"Log\n===\n\n.. _v1:\n\n1.9.0\n~~~~~\n":         "Log\n===\n\n1.10.0\n~~~~~~" + body + ".. _v1:\n\n1.9.0\n~~~~~\n",
		"=====\n1.9.0\n=====\n":                         "======\n1.10.0\n======" + body + "=====\n1.9.0\n=====\n",
		"1.10.0\n------\n\nUnreleased\n\n1.9\n------\n": "1.10.0\n------" + body + "1.9\n------\n",
		"1.10.0\n------\n\n * A\n":                      "1.10.0\n------\n\n * A\n\n**Features**\n\n* Add ``x``\n",
	} {
		for range 2 {
			if text = (Log{text: text, rst: true}).With(e); text != want {
				t.Errorf("got %q, want %q", text, want)
			}
		}
		if got := (Log{text: text, rst: true}).Latest(); got != e.Version {
			t.Errorf("%q starts with %q", text, got)
		}
	}
}

// TestTitleFollowsTheLatestRelease checks that a new title copies the form of the last one, with its own version, date
// and link.
func TestTitleFollowsTheLatestRelease(t *testing.T) {
	e := Entry{Version: "1.1.0", Tag: "v1.1.0", Date: time.Date(2026, time.March, 4, 0, 0, 0, 0, time.UTC)}
	for old, want := range map[string]string{
		"## [1.0.0] - 2020-01-02":          "## [1.1.0] - 2026-03-04",
		"## Gin v1.0.0 (May 8th, 2020)":    "## Gin v1.1.0 (March 4, 2026)",
		"## 1.0.0 (27 Apr 2020)":           "## 1.1.0 (4 Mar 2026)",
		"## 2020-01-02: 1.0.0":             "## 2026-03-04: 1.1.0",
		"## [v1.0.0] Hazel [YANKED]":       "## v1.1.0",
		"## 1.0.0\n\nReleased 2020-01-02.": "## 1.1.0\n\nReleased 2026-03-04.",
		"**1.0.0**\n\n**0.9.0**":           "**1.1.0**",

		"## [1.0.0](https://git.example/compare/v0.9.0...v1.0.0)": "## [1.1.0](https://git.example/compare/v1.0.0...v1.1.0)",
		"## <small>[1.0.0](https://git.example/a@1.0.0)</small>":  "## <small>[1.1.0](https://git.example/a@1.1.0)</small>",
		"## [1.0.0](https://git.example/milestone/7)":             "## 1.1.0",
	} {
		if got := Parse("NEWS.md", old).With(e); got != want+"\n\n"+old {
			t.Errorf("got %q, want it to start with %q", got, want)
		}
	}

	// A title that refers to a link at the end of the file gets such a link too.
	const link = "[1.0.0]: https://git.example/tag/v1.0.0\n"
	want := "## [1.1.0]\n\n## [1.0.0]\n\n[1.1.0]: https://git.example/tag/v1.1.0\n" + link
	if got := Parse("NEWS.md", "## [1.0.0]\n\n"+link).With(e); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

// TestPlainChangelogCanStartWithABlankLine checks that a file whose titles are bare versions is recognized after a
// leading blank line.
func TestPlainChangelogCanStartWithABlankLine(t *testing.T) {
	const old = "1.0.0\n- B\n\n0.9.0\n- A\n"
	const want = "\n" + "\n1.1.0\n\n" + old // the file's blank line, and then the new title between blank lines
	if got := Parse("NEWS.md", "\n"+old).With(Entry{Version: "1.1.0"}); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

// TestNestedModuleLeavesTheLinkOfTheRoot checks that the tag b/v1.2.0 does not move an Unreleased link that follows the
// root module's tags.
func TestNestedModuleLeavesTheLinkOfTheRoot(t *testing.T) {
	const text = "## 1.1.0\n\n[Unreleased]: /r/compare/v1.1.0...HEAD\n"
	if got := (Log{text: text}).With(Entry{Version: "1.2.0", Tag: "b/v1.2.0"}); !strings.HasSuffix(got, text) {
		t.Errorf("got %q, want it to end in %q", got, text)
	}
}

// TestHeadingSettingDecidesTheTitle checks that a configured heading replaces the file's form of title but keeps its
// level, and is recognized on a second run.
func TestHeadingSettingDecidesTheTitle(t *testing.T) {
	e := Entry{Version: "1.1.0", Tag: "v1.1.0", Heading: "{tag} ({date})", Date: time.Date(2026, time.March, 4, 0, 0, 0, 0, time.UTC)}
	const want = "### v1.1.0 (2026-03-04)\n\n### 1.0.0\n"
	text := "### 1.0.0\n"
	for range 2 {
		if text = Parse("NEWS.md", text).With(e); text != want {
			t.Errorf("got %q, want %q", text, want)
		}
	}
}

// TestTemplateAnnouncesNoVersion checks that an unreleased section announces its version only if it has more than a
// placeholder.
func TestTemplateAnnouncesNoVersion(t *testing.T) {
	for item, want := range map[string]int{"- Tabs are now read": 1, "- TODO add changes here": 0} {
		log := Parse("CHANGELOG.md", "## 1.3.0 (unreleased)\n\n"+item+"\n\n## 1.2.0\n")
		if got := log.Announced(version.ParseAny("1.2.0")); len(got) != want {
			t.Errorf("%q announces %v, want %d versions", item, got, want)
		}
	}
}

// TestDateIsNoNews checks that a section with only its date is blank, whatever the emphasis.
func TestDateIsNoNews(t *testing.T) {
	for _, text := range []string{"Released on 2026-01-02", "_Released on 2026-01-02_", "__2026-01-02__"} {
		if !IsBlank(text) {
			t.Errorf("IsBlank(%q) = false, want true", text)
		}
	}
}

// TestDependencyNoteIsUpdated checks that a note follows its dependency with either bullet.
func TestDependencyNoteIsUpdated(t *testing.T) {
	const head = "## 1.0.1\n\n### Updated Dependencies\n\n"
	e := Entry{Version: "1.0.1", Notes: []Note{{Heading: HeadingDependencies, Text: "`core` 2.0.0"}}}
	for _, bullet := range []string{"-", "*"} {
		got := Parse(DefaultName, head+bullet+" `core` 1.1.0\n").With(e)
		if want := head + bullet + " `core` 2.0.0\n"; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

// TestBulletOfNewSection checks that a new section uses stars only if all lists of the file do, and
// that tesd finds its notes again.
func TestBulletOfNewSection(t *testing.T) {
	e := Entry{Version: "1.1.0", Notes: []Note{{Heading: HeadingFeatures, Text: "New"}}}
	for _, c := range []struct{ name, file, text, want string }{
		{name: "no list", text: "## 1.0.0\n\n**Old** text\n\n* * *\n", want: "- New"},
		{name: "stars", text: "## 1.0.0\n\n* A\n  * B\n", want: "* New"},
		{name: "dashes in an older section", text: "## 1.0.0\n\n* A\n\n## 0.9.0\n\n- B\n", want: "- New"},
		{name: "nested dashes", text: "## 1.0.0\n\n* A\n\n    - B\n", want: "- New"},
		{name: "a plus", text: "## 1.0.0\n\n* A\n\n+ B\n", want: "- New"},
		{name: "a rule", text: "## 1.0.0\r\n\r\n* A\r\n\r\n- - -\r\n", want: "* New"},
		{name: "stars only in code", text: "## 1.0.0\n\n```\n* A\n```\n", want: "- New"},
		{name: "a diff in an item", text: "## 1.0.0\n\n* A\n\n  ```diff\n  - old\n  ```\n", want: "* New"},
		{name: "indented code", text: "## 1.0.0\n\n* A\n\nWrite:\n\n    - run: x\n", want: "* New"},
		{name: "a comment", text: "<!--\n- Describe it\n-->\n\n## 1.0.0\n\n* A\n", want: "* New"},
		{name: "front matter", text: "---\ntags:\n- news\n---\n\n## 1.0.0\n\n* A\n", want: "* New"},
		{name: "reStructuredText", file: "NEWS.rst", text: "1.0.0\n~~~~~\n\n* A\n", want: "* New"},
	} {
		t.Run(c.name, func(t *testing.T) {
			file := cmp.Or(c.file, DefaultName)

			got := Parse(file, c.text).With(e)
			again := Parse(file, got).With(e)

			if !strings.Contains(got, "\n"+c.want) || again != got {
				t.Errorf("got %q, and then %q; want %q, and no further change", got, again, c.want)
			}
		})
	}
}

// pages implements [Drafts] for files in memory.
type pages map[string]string

func (p pages) Names() []string         { return slices.Sorted(maps.Keys(p)) }
func (p pages) Read(name string) string { return p[name] }
func (p pages) Write(name, text string) { p[name] = text }
func (p pages) Rename(from, to string)  { p[to], p[from] = p[from], "" }

// TestDatesThatEndWithTheYear checks that a new heading keeps such a date if the order of day and
// month is known, and that Add reports it otherwise. The release is on March 4, 2026.
func TestDatesThatEndWithTheYear(t *testing.T) {
	e := Entry{Version: "1.1.0", Date: time.Date(2026, time.March, 4, 0, 0, 0, 0, time.UTC)}
	for _, c := range []struct {
		name, latest, older, want string
		lostDate                  bool
	}{
		{name: "dots", latest: "[1.0.0] - 01.02.2025", want: "[1.1.0] - 04.03.2026"},
		{name: "dots without padding", latest: "1.0.0 (31.1.2025)", want: "1.1.0 (4.3.2026)"},
		{name: "dots before the version", latest: "31.12.2025 - v1.0.0", want: "04.03.2026 - v1.1.0"},
		{name: "month first", latest: "1.0.0 - 12/31/2025", want: "1.1.0 - 03/04/2026"},
		{name: "day first", latest: "1.0.0 - 31/12/2025", want: "1.1.0 - 04/03/2026"},
		{name: "hyphens", latest: "1.0.0 - 31-12-2025", want: "1.1.0 - 04-03-2026"},
		{name: "hyphens before the version", latest: "12-31-2025: 1.0.0", want: "03-04-2026: 1.1.0"},
		{name: "slashes before the version", latest: "12/31/2025: 1.0.0", want: "03/04/2026: 1.1.0"},
		{name: "an older heading decides", latest: "1.0.0 - 1/2/2025", older: "0.9.0 - 13/1/2025", want: "1.1.0 - 4/3/2026"},
		{name: "the latest heading wins", latest: "1.0.0 - 02/13/2025", older: "0.9.0 - 13/01/2025", want: "1.1.0 - 03/04/2026"},
		{name: "no heading decides", latest: "1.0.0 - 01/02/2025", older: "0.9.0 - 01/01/2025", want: "1.1.0", lostDate: true},
		{name: "a code name ends the style anyway", latest: "1.0.0 Otter 01/02/2025", want: "1.1.0"},
		{
			name:   "a link has a version that looks like a date",
			latest: "[1.0.0](https://git.example/1.2.2024/1.0.0) 31.12.2025", want: "[1.1.0](https://git.example/1.2.2024/1.1.0) 04.03.2026",
		},
	} {
		latest, older := "## "+c.latest+"\n\n- Fix it.\n\n", "## "+cmp.Or(c.older, "0.9.0")+"\n"
		for pattern, files := range map[string]pages{
			"NEWS.md":           {"NEWS.md": latest + older},
			"news/{version}.md": {"news/1.0.0.md": latest, "news/0.9.0.md": older},
		} {
			t.Run(c.name+" in "+pattern, func(t *testing.T) {
				lostDate := Add(files, pattern, "", e)
				lostAgain := Add(files, pattern, "", e)

				got, _, _ := strings.Cut(files[Page(pattern, e.Version)], "\n")
				if got != "## "+c.want || lostDate != c.lostDate || lostAgain {
					t.Errorf("got %q, with lostDate %t and then %t; want %q, with %t and then false", got, lostDate, lostAgain, c.want, c.lostDate)
				}
			})
		}
	}
}

// TestVersionBesideSimilarDate checks that a new heading does not confuse a date and a version.
func TestVersionBesideSimilarDate(t *testing.T) {
	for _, c := range []struct{ name, latest, version, want string }{
		{name: "the date contains the version", latest: "31.12.2025 - 1.12.2", version: "1.12.3", want: "04.03.2026 - 1.12.3"},
		{name: "the version looks like a date", latest: "10.12.2024 (2025.12.31)", version: "10.12.2025", want: "10.12.2025"},
	} {
		t.Run(c.name, func(t *testing.T) {
			files := pages{"NEWS.md": "## " + c.latest + "\n\n- Fix it.\n"}

			Add(files, "NEWS.md", "", Entry{Version: c.version, Date: time.Date(2026, time.March, 4, 0, 0, 0, 0, time.UTC)})

			if got, _, _ := strings.Cut(files["NEWS.md"], "\n"); got != "## "+c.want {
				t.Errorf("got %q, want the heading %q", got, c.want)
			}
		})
	}
}

// TestPaddingOfDates checks that a new date is padded as far as the previous one shows that it is.
func TestPaddingOfDates(t *testing.T) {
	date := time.Date(2027, time.March, 4, 0, 0, 0, 0, time.UTC)
	for example, want := range map[string]string{
		"2025/7/27":  "2027/3/4",
		"2025-7-10":  "2027-3-4",
		"2025/7/5":   "2027/3/4",
		"2025/7/05":  "2027/3/04",
		"2025/07/27": "2027/03/04",
		"2025/11/27": "2027/03/04",
		"2025/11/5":  "2027/03/4",
	} {
		if got := formatLike(example, date); got != want {
			t.Errorf("after %s: got %s, want %s", example, got, want)
		}
	}
}

// TestForgottenLink checks that a new heading gets a link although the previous one has none.
func TestForgottenLink(t *testing.T) {
	const older = "## [1.1.0]\n\n## [1.0.0]\n\n[3.14]: https://python.example/3.14\n"
	for _, c := range []struct{ name, link, want string }{
		{name: "a tag", link: "https://git.example/tag/v1.0.0", want: "https://git.example/tag/v1.2.0"},
		{name: "a comparison", link: "https://git.example/compare/v0.9.0...v1.0.0", want: "https://git.example/compare/v1.1.0...v1.2.0"},
	} {
		t.Run(c.name, func(t *testing.T) {
			defined := "[1.0.0]: " + c.link + "\n"

			got := Parse(DefaultName, older+defined).With(Entry{Version: "1.2.0", Tag: "v1.2.0"})

			if want := "## [1.2.0]\n\n" + older + "[1.2.0]: " + c.want + "\n" + defined; got != want {
				t.Errorf("got %q, want %q", got, want)
			}
		})
	}
}

// TestIsOldestFirst checks that only a changelog that mostly rises counts as oldest first.
func TestIsOldestFirst(t *testing.T) {
	for _, c := range []struct {
		name   string
		titles []string
		want   bool
	}{
		{name: "rising", titles: []string{"1.0.0", "1.1.0"}, want: true},
		{name: "rising with a hotfix", titles: []string{"1.0.0", "1.1.0", "2.0.0", "1.1.1"}, want: true},
		{name: "pre-releases with two names", titles: []string{"1.0.0-beta.1", "1.0.0-next.3"}},
		{name: "one release", titles: []string{"1.0.0"}},
		{name: "falling", titles: []string{"1.1.0", "1.0.0"}},
		{name: "a hotfix at the top", titles: []string{"1.0.1", "2.0.0", "1.0.0"}},
		{name: "several packages", titles: []string{"ui 1.0.0", "core 2.0.0"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			text := "## " + strings.Join(c.titles, "\n- A\n## ") + "\n- A\n"

			if got := Parse(DefaultName, text).IsOldestFirst(); got != c.want {
				t.Errorf("for %q, got %t, want %t", c.titles, got, c.want)
			}
		})
	}
}

// TestNotesOfChangesets checks that a summary is recognized as the tool Changesets has listed it.
func TestNotesOfChangesets(t *testing.T) {
	for _, prefix := range []string{
		"abc1234: ",
		"[#7](https://git.example/7) [`abc1234`](https://git.example/abc1234) Thanks [@ada](https://git.example/ada)! - ",
	} {
		got := Lacking([]Note{{Text: prefix + "Drop it."}}, []Note{{Text: "Drop it."}, {Text: "Add it."}})

		if want := []Note{{Text: "Add it."}}; !slices.Equal(got, want) {
			t.Errorf("after %q, the changelog lacks %v, want %v", prefix, got, want)
		}
	}
}
