package changelog

import (
	"iter"
	"strings"
	"unicode/utf8"

	"github.com/tesd/tesd/cmd/tesd/internal/lazyregexp"
)

// A heading is a title in a document, with the extent of its lines.
type heading struct {
	level      int
	title      string
	underline  string // its character, if any
	overlined  bool
	plain      bool // a line without markup
	start, end int
}

var (
	emphasisMark = lazyregexp.New(`\*+|(?i:</?(em|i|strong|b)>)`)

	// underscored matches the text between a pair of underscores. Those in names such as my_package and _core are no marks.
	underscored = lazyregexp.New(`\b_+((?:[^_]|\B_\B)+?)_+\b`)
)

// words returns the title without emphasis: "**1.2.0** _beta_" becomes "1.2.0 beta".
func (h heading) words() string {
	if !strings.ContainsAny(h.title, "*_<") {
		return h.title
	}
	title := emphasisMark.ReplaceAllString(h.title, "")
	return underscored.ReplaceAllString(title, "$1")
}

// hasDigit reports whether the title can have a version or a date. It spares most headings the slow patterns.
func (h heading) hasDigit() bool { return strings.ContainsAny(h.title, "0123456789") }

// frontMatter matches the YAML block that site generators read from the start of a page.
var frontMatter = lazyregexp.New(`(?s)^---\r?\n[\w-]+:.*?\n---\r?\n`)

// markdownLines yields each line, and whether it is literal: in an unindented fence, or in a comment of several lines.
func markdownLines(text string) iter.Seq2[string, bool] {
	return func(yield func(string, bool) bool) {
		closer := "" // ends the open code block or comment
		for line := range strings.Lines(text) {
			isLiteral := true
			switch {
			case closer != "":
				if strings.Contains(line, closer) {
					closer = ""
				}
			case strings.HasPrefix(line, "```") && !strings.Contains(strings.TrimLeft(line, "`"), "`"), strings.HasPrefix(line, "~~~"):
				closer = line[:len(line)-len(strings.TrimLeft(line, line[:1]))]
			case strings.HasPrefix(line, "<!--") && !strings.Contains(line, "-->"):
				closer = "-->"
			default:
				isLiteral = false
			}
			if !yield(line, isLiteral) {
				return
			}
		}
	}
}

// nestedFence matches a fence within a list item, with its margin.
var nestedFence = lazyregexp.New("(?m)^[ \t*+-]+(```|~~~)")

// proseLines returns the lines from an offset on, except those in Markdown's fences, however they
// are indented, and in its comments of several lines.
func (l Log) proseLines(offset int) (lines []string) {
	text := l.text[offset:]
	if strings.Contains(text, "```") || strings.Contains(text, "~~~") { // the pattern is slow
		text = nestedFence.ReplaceAllString(text, "$1")
	}
	for line, isLiteral := range markdownLines(text) {
		if l.rst || !isLiteral {
			lines = append(lines, line)
		}
	}
	return lines
}

// markdownHeadings yields the headings that are not indented, and not in front matter, a code block
// or a comment. Both "## 1.2.0" and "1.2.0\n-----" have level 2.
func markdownHeadings(text string) iter.Seq[heading] {
	return func(yield func(heading) bool) {
		var (
			offset    = len(frontMatter.FindString(text))
			paragraph heading // the previous line, if it can be underlined
		)
		for line, isLiteral := range markdownLines(text[offset:]) {
			h, above := heading{start: offset, end: offset + len(line)}, paragraph
			offset, line, paragraph = h.end, strings.TrimRight(line, " \t\r\n"), heading{}
			marks, title, _ := strings.Cut(line, " ")
			switch {
			case isLiteral, marks == "", marks == "-", marks == "*":
			case strings.Trim(marks, "#") == "":
				h.level, h.title = len(marks), strings.TrimSpace(title)
			case above.title != "" && (strings.Trim(line, "=") == "" || strings.Trim(line, "-") == ""):
				h = heading{level: strings.Index("=-", line[:1]) + 1, title: above.title, underline: line[:1], start: above.start, end: h.end}
			default:
				paragraph = heading{title: line, start: h.start}
			}
			if h.level > 0 && !yield(h) {
				return
			}
		}
	}
}

// format returns a title in the style of h, without a final newline.
func (h heading) format(title string) string {
	if h.plain {
		return title
	}
	if h.underline == "" {
		return strings.Repeat("#", h.level) + " " + title
	}
	line := strings.Repeat(h.underline, max(utf8.RuneCountInString(title), 3))
	if h.overlined {
		title = line + "\n" + title
	}
	return title + "\n" + line
}
