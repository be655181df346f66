package intent

import (
	"fmt"
	"strings"
)

// onlyTextComment is a comment in the front matter that says that the summary has no misplaced
// entries. A summary such as "ui: minor" would otherwise be refused as one.
const onlyTextComment = "# All of the summary is text."

// FormatChangeset returns the text of a changeset that [ParseChangeset] reads back. Every name is
// quoted, because YAML would misread @acme/ui, null or 1.0.
func FormatChangeset(lines []ChangesetLine, summary string) string {
	front := "---\n"
	for _, line := range lines {
		front += fmt.Sprintf("%q: %s\n", line.Package, line.Level)
	}
	rest := "---\n"
	if summary != "" || len(lines) > 0 {
		rest += "\n" + strings.ReplaceAll(summary, "\r\n", "\n") + "\n"
	}
	if ParseChangeset("new.md", []byte(front+rest)).Strays != nil {
		front += onlyTextComment + "\n"
	}
	return front + rest
}
