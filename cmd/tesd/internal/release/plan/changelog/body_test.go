package changelog

import (
	"fmt"
	"maps"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/yuin/goldmark/v2/extension"
	"github.com/yuin/goldmark/v2/parser"
	"github.com/yuin/goldmark/v2/renderer/html"
)

// render returns the HTML that a CommonMark parser makes of a text.
func render(t *testing.T, text string) string {
	t.Helper()
	var b strings.Builder
	source := []byte(text + "\n")
	document := parser.New(parser.WithExtensions(extension.NewTableParser())).Parse(source)
	renderer := html.New(html.WithUnsafe(), html.WithExtensions(extension.NewTableHTMLRenderer()))
	if err := renderer.Render(&b, source, document); err != nil {
		t.Fatal(err)
	}
	return b.String()
}

// handwritten returns forms in which people write notes.
func handwritten() map[string]string {
	return map[string]string{
		"paragraph":         "Back up first.  \nThen upgrade.",
		"steps":             "### Migration\n\n1. Stop.\n2. Convert.",
		"table":             "| old | new |\n| - | - |\n| a | b |",
		"fence":             "```diff\n- old()\n+ new()\n\n## 9.0.0\n```",
		"indented code":     "\tkelp convert",
		"indented list":     "  * Check the path\n  * Check the name",
		"unindented wrap":   "- Delete the cache\nonly after converting.",
		"own definition":    "See [it].\n\n[it]: https://kelp.example/it",
		"other definition":  "See [the\nGuide] and [this][1].",
		"nested headings":   "### Client\n\n#### New\n\n- a\n\n### Server\n\n#### New\n\n- a",
		"outer heading":     "## Security\n\nRotate the keys.",
		"number in heading": "### 2.0 migration\n\nRename the file.",
		"quotation":         "> **Warning:** this takes an hour.",
		"HTML":              "<details>\n\nMore\n\n</details>",
	}
}

// TestNotesRenderAsTheirSection checks each pair of handwritten forms: the notes of the release give the same HTML as its
// part of the changelog does, whether the generated note is in the changelog or arrives late.
func TestNotesRenderAsTheirSection(t *testing.T) {
	const older = "## 1.0.0\n\n- First\n\n[the guide]: https://kelp.example/guide\n[1]:\n  https://kelp.example/1 \"One\"\n"
	fix := []Note{{Heading: HeadingFixes, Text: "close the file (abc1234)", Commit: "abc1234"}}
	forms := handwritten()
	for _, first := range slices.Sorted(maps.Keys(forms)) {
		t.Run(first, func(t *testing.T) {
			for _, second := range slices.Sorted(maps.Keys(forms)) {
				if first == "outer heading" && second == "number in heading" {
					continue // this looks like "## Releases" above "### 2.0 hazel"
				}
				log := Parse(DefaultName, "## Unreleased\n\n"+forms[first]+"\n\n"+forms[second]+"\n\n"+older)
				complete := log.With(Entry{Version: "2.0.0", Notes: fix})
				if !strings.Contains(complete, forms[first]+"\n\n"+forms[second]) {
					t.Errorf("followed by %s: the changelog has changed the text:\n%s", second, complete)
				}
				_, want, _ := strings.Cut(render(t, complete), "<h2>Unreleased</h2>\n<h2>2.0.0</h2>\n")
				want, _, _ = strings.Cut(want, "<h2>1.0.0</h2>")

				for name, text := range map[string]string{
					"complete":  complete,
					"CRLF":      strings.ReplaceAll(complete, "\n", "\r\n"),
					"late note": log.With(Entry{Version: "2.0.0"}),
				} {
					notes := Merge([]string{Parse(DefaultName, text).Body("2.0.0").Markdown(fix)})
					if got := render(t, notes); got != want {
						t.Errorf("followed by %s, %s: the notes render as\n%s\nwant\n%s", second, name, got, want)
					}
				}
			}
		})
	}
}

// TestOutlineKeepsBlocks checks that the text below the last heading renders in an outline as it does by itself.
func TestOutlineKeepsBlocks(t *testing.T) {
	for name, text := range handwritten() {
		last := text
		for h := range markdownHeadings(text) {
			last = text[h.end:]
		}
		got, want := render(t, Outline("1.0.0", text)), render(t, last)
		if !strings.Contains(got, want) {
			t.Errorf("%s: the outline renders as\n%s\nwant it to contain\n%s", name, got, want)
		}
	}
}

// TestOldestSectionLeavesTheAppendix checks that the end of the file does not become part of the first release's notes.
func TestOldestSectionLeavesTheAppendix(t *testing.T) {
	for _, appendix := range []string{
		"## License\n\nMIT\n",
		"## Older releases\n\n### 0.9.0\n",
		"[1.0.0]: https://kelp.example/1\n\n[2.0.0]: https://kelp.example/2\n",
	} {
		if got := Parse(DefaultName, "## 1.0.0\n\n- First\n\n"+appendix).Body("1.0.0").Markdown(nil); got != "- First" {
			t.Errorf("above %q, the notes are %q, want only the list", appendix, got)
		}
	}
}

// TestNewNoteLeavesItsNeighbors checks that a note under an existing heading does not swallow the text below it.
func TestNewNoteLeavesItsNeighbors(t *testing.T) {
	for below, want := range map[string]string{
		"Only on Linux.": "- New\n\nOnly on Linux.",
		"  * Old":        "  * New\n  * Old",
		"+ Old":          "+ New\n+ Old",
	} {
		const top = "## 1.0.1\n\n### Fixed\n\n"
		got := Parse(DefaultName, top+below+"\n").With(Entry{Version: "1.0.1", Notes: []Note{{Heading: HeadingFixes, Text: "New"}}})
		if got != top+want+"\n" {
			t.Errorf("got %q, want %q", got, top+want+"\n")
		}
	}
}

// TestMerge checks the notes of a tag that several packages share.
func TestMerge(t *testing.T) {
	const fixes = "### Bug Fixes\n\n"
	for _, c := range []struct {
		name  string
		texts []string
		want  string
	}{
		{name: "lists", texts: []string{fixes + "- a\n- b", "", fixes + "- b\n- c"}, want: fixes + "- a\n- b\n- c"},
		{name: "lists in another style", texts: []string{"#" + fixes + "* a", "#" + fixes + "* b"}, want: fixes + "- a\n- b"},
		{name: "same text", texts: []string{"Back up.", "Back up."}, want: "Back up."},
		{name: "repeated note", texts: []string{fixes + "- a", "Back up.\n\n" + fixes + "- a"}, want: "Back up.\n\n" + fixes + "- a"},
		{name: "steps", texts: []string{"For a:\n\n- Stop", "For b:\n\n- Stop"}, want: "For a:\n\n- Stop\n\n---\n\nFor b:\n\n- Stop"},
		{name: "code", texts: []string{"```\n- a\n+ b\n```", "```\n- a\n```"}, want: "```\n- a\n+ b\n```\n\n---\n\n```\n- a\n```"},
	} {
		if got := Merge(c.texts); got != c.want {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}

// TestHeadline checks that a table of versions shows a note, and not the date or the comment above it.
func TestHeadline(t *testing.T) {
	const notes = "Released 2026-01-02\n\n<!--\nList them here.\n-->\n\n### Fixed\n\n- Close the file"
	if got, want := Headline(notes), "Close the file"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

// TestCitedCommit checks that the id of a commit stands for its note only in a section that tesd
// has written.
func TestCitedCommit(t *testing.T) {
	notes := []Note{{Heading: HeadingBreaking, Text: "drop XML (abc1234)", Commit: "abc1234"}}
	log := Parse(DefaultName, "## 2.0.0\n\nThe new format (abc1234) has a guide.\n")
	for extends, wantsNote := range map[bool]bool{false: true, true: false} {
		text := log.With(Entry{Version: "2.0.0", Notes: notes, Extends: extends})
		if hasNote := strings.Contains(text, "drop XML"); hasNote != wantsNote {
			t.Errorf("with Extends %t, got %q; want the note: %t", extends, text, wantsNote)
		}
	}
}

// TestFenceBelowAPlainHeading checks that fenced code is copied from a file whose headings have no markup.
func TestFenceBelowAPlainHeading(t *testing.T) {
	const want = "```sh\nkelp <old\n```"
	for _, name := range []string{"NEWS.md", "NEWS.txt"} {
		if got := Parse(name, "1.1.0\n\n"+want+"\n\n1.0.0\n").Body("1.1.0").Markdown(nil); got != want {
			t.Errorf("%s: got %q, want %q", name, got, want)
		}
	}
}

// TestOldComments checks that no form of the comments of earlier releases reaches the notes.
func TestOldComments(t *testing.T) {
	const written = "## 1.0.1\n\n[//]: # \"version planned by tesd\"\n\n[//]: # \"tesd chose 1.0.1 for the scope patch\"\n\n- A\n"
	for name, text := range map[string]string{
		"as written":    written,
		"HTML":          "## 1.0.1\n\n<!-- version planned by tesd -->\n\n<!-- tesd chose 1.0.1 for the scope patch -->\n\n- A\n",
		"single quotes": strings.ReplaceAll(written, `"`, "'"),
		"no blank line": strings.ReplaceAll(written, "\"\n\n[", "\"\n["),
		"wrapped":       strings.ReplaceAll(written, ": # ", ":\n  #\n  "),
		"CRLF":          strings.ReplaceAll(written, "\n", "\r\n"),
	} {
		t.Run(name, func(t *testing.T) {
			log := Parse(DefaultName, text)
			if notes := log.Body("1.0.1").Markdown(nil); notes != "- A" {
				t.Errorf("got the notes %q from\n%s", notes, text)
			}
		})
	}
}

// TestUnusedHeadings checks that the notes lose the empty headings of a template, and no others.
func TestUnusedHeadings(t *testing.T) {
	const older = "\n\n## 1.0.0\n\n### Under the hood\n\n- B\n\n### Yanked\n"
	for _, c := range []struct{ name, section, want string }{
		{name: "around a list", section: "### Added\n\n### Fixed\n\n- A\n\n### Security", want: "### Fixed\n\n- A"},
		{name: "decorated", section: "- A\n\n### :bug: Bug fixes\n### 🚀 **Features:**", want: "- A"},
		{name: "with a hint", section: "- A\n\n### Added\n\n<!-- old -> new\nWhat is new? -->\n-", want: "- A"},
		{name: "of the project", section: "- A\n\n### Under the hood", want: "- A"},
		{name: "the only news", section: "### Under the hood", want: "### Under the hood"},
		{name: "the only news in a template", section: "### Added\n\n### Under the hood", want: "### Under the hood"},
		{name: "unfilled template of the project", section: "### Added\n\n### Under the hood\n\n-", want: ""},
		{name: "above only unused ones", section: "- A\n\n### Changed\n#### Docs", want: "- A"},
		{name: "above news", section: "### Added\n#### Docs\n#### Windows support", want: "### Added\n#### Windows support"},
		{name: "news", section: "### Removed IE11\n### Security release\n### Yanked", want: "### Removed IE11\n### Security release\n### Yanked"},
		{name: "the whole text", section: "### Bug fixes", want: "### Bug fixes"},
		{name: "only nested", section: "### Added\n#### Under the hood", want: "### Added\n#### Under the hood"},
		{name: "only underlined", section: "Under the hood\n---", want: "Under the hood\n---"},
		{name: "above a topic", section: "### Added\n### Breaking\n### No IE\nUse Edge.", want: "### Breaking\n### No IE\nUse Edge."},
		{name: "above a topic with a list", section: "### Breaking\n### No IE\n- A", want: "### Breaking\n### No IE\n- A"},
		{name: "above a list of the project", section: "### Added\n### Under the hood\n- A", want: "### Under the hood\n- A"},
		{name: "above a list of tesd", section: "### Added\n### Updated Dependencies\n- A", want: "### Updated Dependencies\n- A"},
		{name: "text between hints", section: "### Added\n<!-- a -->\nA\n<!-- b -->", want: "### Added\n<!-- a -->\nA\n<!-- b -->"},
		{name: "in code", section: "```\n### Added\n### Fixed\n```", want: "```\n### Added\n### Fixed\n```"},
	} {
		t.Run(c.name, func(t *testing.T) {
			if got := Parse(DefaultName, "## 1.0.1\n\n"+c.section+older).Body("1.0.1").Markdown(nil); got != c.want {
				t.Errorf("the notes of %q are %q, want %q", c.section, got, c.want)
			}
		})
	}
}

// TestLongNotesAreLinear checks that a section with four times as many parts costs about four times
// as much. It counts allocated bytes, which do not depend on the speed of the machine.
func TestLongNotesAreLinear(t *testing.T) {
	for name, part := range map[string]string{
		"CHANGELOG.md": "### Part %d\n\n- A step.\n\nSome text.\n\n",
		"CHANGES.rst":  "Part x%dx\n~~~~~~~~~~~~\n\nSome text.\n\n",
	} {
		cost := func(parts int) uint64 {
			text := []byte("1.0.1\n-----\n\n")
			for i := range parts {
				text = fmt.Appendf(text, part, i)
			}
			var before, after runtime.MemStats
			runtime.ReadMemStats(&before)
			Merge([]string{Parse(name, string(text)).Body("1.0.1").Markdown(nil)})
			runtime.ReadMemStats(&after)
			return after.TotalAlloc - before.TotalAlloc
		}
		if small, large := cost(500), cost(2000); large > 8*small {
			t.Errorf("%s: 500 parts allocate %d bytes, but 2000 parts %d", name, small, large)
		}
	}
}
