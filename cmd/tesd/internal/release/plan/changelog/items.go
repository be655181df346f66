package changelog

import (
	"slices"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/lazyregexp"
)

// An item is a note in the body of a section, with the extent of its lines.
type item struct {
	Note
	start, end int
}

// endsItem matches an unindented line that cannot continue the paragraph of a list item.
var endsItem = lazyregexp.New(`^ ?([-*+#<>|=]|\d+[.)] |\[.*\]:|\.\. )`)

// parseItems returns the top-level list items in the body of a section, and skips all other text.
// "### Fixed\n- A leak\n  in Close" has one, with the heading "Fixed" and two lines of text.
func parseItems(body string, rst bool) (items []item) {
	var (
		heading string
		offset  int
		isOpen  bool // the last item can get more lines
	)
	for line, isLiteral := range markdownLines(body) {
		start := offset
		offset += len(line)
		switch {
		case isLiteral && !rst: // in reStructuredText, ~~~ underlines a title
			isOpen = false
		case strings.TrimSpace(line) == "":
		case strings.HasPrefix(line, "- "), strings.HasPrefix(line, "* "):
			items = append(items, item{Note{Heading: heading}, start, offset})
			isOpen = true
		case strings.HasPrefix(line, "##"), strings.HasPrefix(line, "**") && strings.HasSuffix(line, "**\n"):
			heading = strings.Trim(line, "#* \t\n")
			isOpen = false
		case isOpen:
			last := &items[len(items)-1]
			isOpen = strings.HasPrefix(line, "  ") || last.end == start && !endsItem.MatchString(line)
			if isOpen {
				last.end = offset
			}
		}
	}
	for i, it := range items {
		text := body[it.start+len("- ") : it.end]
		items[i].Text = strings.TrimSpace(strings.ReplaceAll(text, "\n  ", "\n"))
	}
	return items
}

// parseNotes is the inverse of formatNotes.
func parseNotes(body string, rst bool) (notes []Note) {
	for _, it := range parseItems(body, rst) {
		notes = append(notes, it.Note)
	}
	return notes
}

// deleteItems returns a body without some of its notes, and without the headings that had nothing else below them.
func deleteItems(body string, rst bool, del func(Note) bool) string {
	// The loop moves text from the end of body to kept, so that no text is copied for each item.
	var (
		kept       []string // from the bottom
		blankLines int      // between body and kept
		markBelow  string   // of the heading with which the kept text starts
		isAtEnd    = true   // the kept text has only link definitions
	)
	for _, it := range slices.Backward(parseItems(body, rst)) {
		if !del(it.Note) {
			continue
		}
		below := strings.TrimLeft(body[it.end:], "\n")
		if below != "" {
			kept = append(kept, below+strings.Repeat("\n", blankLines))
			blankLines, markBelow = 0, headingMark.FindString(below)
			isAtEnd = isAtEnd && finalDefinitions.ReplaceAllString("\n"+below, "\n") == "\n"
		}
		blankLines += len(body[it.end:]) - len(below)
		body = body[:it.start]

		above := body[strings.LastIndex(strings.TrimRight(body, "\n"), "\n")+1:]
		mark := headingMark.FindString(above)
		isFirst := mark != "" && strings.Trim(above, "#* \t\n") == it.Heading
		if isFirst && (isAtEnd || markBelow == mark) {
			body, blankLines = strings.TrimSuffix(body, above), 0
		}
	}
	slices.Reverse(kept)
	return body + strings.Repeat("\n", blankLines) + strings.Join(kept, "")
}

var headingMark = lazyregexp.New(`^(#+ |\*\*)`)

// WithoutRepeated returns release notes without the list items that other notes have under the same heading. Amid other
// text, an item may be a step of a procedure, so only the notes of commits are left out there.
func WithoutRepeated(notes, other string) string {
	listed := make(map[Note]bool)
	for _, n := range parseNotes(other, false) {
		listed[n] = true
	}
	hasOnlyLists := Headline(deleteItems(notes, false, func(Note) bool { return true })) == ""
	isRepeated := func(n Note) bool { return listed[n] && (hasOnlyLists || n.IsFromCommit()) }
	return TrimBlankLines(deleteItems(notes, false, isRepeated))
}

// Merge joins the release notes of packages that share a tag. Notes that are only lists under headings become one such
// list. Any others keep their form and come first, with a rule between them.
func Merge(texts []string) string {
	var (
		parts  []string
		listed []Note
	)
	for i, text := range texts {
		if slices.Contains(texts[:i], text) {
			continue
		}
		notes := parseNotes(text, false)
		if TrimBlankLines(Markdown(notes)) == inOwnStyle(text) {
			listed = append(listed, notes...)
		} else {
			parts = append(parts, text)
		}
	}
	merged := ""
	for _, part := range append(parts, Markdown(listed)) {
		part = WithoutRepeated(part, merged)
		if merged != "" && part != "" {
			merged += "\n\n---\n\n"
		}
		merged += part
	}
	return merged
}

// inOwnStyle returns release notes with the bullets and the level of headings that [Markdown] writes.
func inOwnStyle(notes string) string {
	text := strings.ReplaceAll("\n"+notes, "\n* ", "\n- ")
	if mark := headingMark.FindString(notes); strings.HasPrefix(mark, "#") {
		text = strings.ReplaceAll(text, "\n"+mark, "\n### ")
	}
	return text[len("\n"):]
}
