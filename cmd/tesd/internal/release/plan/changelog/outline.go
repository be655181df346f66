package changelog

import "strings"

// Outline returns a list item that has a title, and notes below it. The headings of the notes become items too, because a heading
// would stand out more than the list that it is in.
func Outline(title, notes string) string {
	var body strings.Builder
	heading := ""
	start := 0
	for h := range markdownHeadings(notes) {
		body.WriteString(outlineItem(heading, notes[start:h.start]))
		heading = h.title
		start = h.end
	}
	body.WriteString(outlineItem(heading, notes[start:]))
	return outlineItem(title, body.String())
}

// outlineItem indents a body below a title. Without a title, it returns the body as it is.
func outlineItem(title, body string) string {
	if title == "" {
		return body
	}
	var item strings.Builder
	item.WriteString("- " + title + "\n")
	body = strings.Trim(body, "\r\n")
	isList := strings.HasPrefix(body, "- ") || strings.HasPrefix(body, "* ")
	if body != "" && !isList { // a paragraph would continue the title
		item.WriteString("\n")
	}
	for line := range strings.Lines(body) {
		item.WriteString(strings.TrimRight("  "+line, " \r\n") + "\n")
	}
	return item.String()
}
