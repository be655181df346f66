package changelog

import "strings"

// indentation returns the number of spaces at the start of a line.
func indentation(line string) int { return len(line) - len(strings.TrimLeft(line, " ")) }

// indent puts a margin before each line that is not empty.
func indent(text, margin string) string {
	var b strings.Builder
	for line := range strings.Lines(text) {
		if line != "\n" {
			b.WriteString(margin)
		}
		b.WriteString(line)
	}
	return b.String()
}

// dedent removes the margin that all lines have in common.
func dedent(text string) string {
	width := len(text)
	for line := range strings.Lines(text) {
		if strings.TrimSpace(line) != "" {
			width = min(width, indentation(line))
		}
	}
	return strings.ReplaceAll("\n"+text, "\n"+strings.Repeat(" ", width), "\n")[1:]
}

// ExpandTabs replaces the tabs at the start of a line with spaces. The width of a tab depends on its column, so code that
// is indented with one would become prose within a list item.
func ExpandTabs(line string) string {
	rest := strings.TrimLeft(line, "\t")
	return strings.Repeat("    ", len(line)-len(rest)) + rest
}

// TrimBlankLines is like [strings.TrimSpace], but keeps the indentation of the first line, which has a meaning in Markdown.
func TrimBlankLines(text string) string {
	text = strings.TrimRight(text, " \t\r\n")
	space := text[:len(text)-len(strings.TrimLeft(text, " \t\r\n"))]
	return text[strings.LastIndex(space, "\n")+1:]
}
