package changelog

import "strings"

// Outline returns a list item that has a title, and notes below it. The headings of the notes become items too, because a heading
// would stand out more than the list that it is in.
func Outline(title, notes string) string {
	var text strings.Builder
	for line, isLiteral := range markdownLines(strings.ReplaceAll(notes, "\r\n", "\n")) {
		if !isLiteral {
			line = ExpandTabs(line)
		}
		text.WriteString(line)
	}
	return outline(title, text.String())
}

// outline turns headings into nested list items. With the title "ui", "### Fixed\n- A leak" becomes
// "- ui\n  - Fixed\n    - A leak\n".
func outline(title, notes string) string {
	var outer []heading // those that are not below another one
	for h := range markdownHeadings(notes) {
		if len(outer) == 0 || h.level <= outer[len(outer)-1].level {
			outer = append(outer, h)
		}
	}
	outer = append(outer, heading{start: len(notes)})
	body := notes[:outer[0].start]
	for i, h := range outer[:len(outer)-1] {
		body += outline(h.title, notes[h.end:outer[i+1].start])
	}
	body = TrimBlankLines(body)
	if body == "" {
		return "- " + title + "\n"
	}
	if isList := strings.HasPrefix(body, "- ") || strings.HasPrefix(body, "* "); !isList { // a paragraph would continue the title
		body = "\n" + body
	}
	return "- " + title + "\n" + indent(body+"\n", "  ")
}

// Headline returns the first line of release notes that says something about the release, without its bullet, or "".
func Headline(notes string) string {
	for line, isLiteral := range markdownLines(notes) {
		line = strings.TrimSpace(line)
		isMarkup := isLiteral || strings.HasPrefix(line, "#") || strings.HasPrefix(line, "<!--")
		if line != "" && !isMarkup && !isDateLine(line) {
			return strings.TrimPrefix(strings.TrimPrefix(line, "- "), "* ")
		}
	}
	return ""
}
