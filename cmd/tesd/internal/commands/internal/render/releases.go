package render

import (
	"fmt"
	"strings"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cmd/tesd/internal/cli"
	"github.com/tesd/tesd/cmd/tesd/internal/lazyregexp"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan/changelog"
	"github.com/tesd/tesd/internal/text/phrase"
)

// Notes writes the notes of a version, with an indent before each line.
func Notes(p *cli.Page, notes, indent string) {
	for line := range strings.Lines(changelog.TrimBlankLines(notes)) {
		if strings.TrimSpace(line) != "" {
			fmt.Fprint(p, indent+cli.Printable(strings.TrimRight(line, "\r\n"), '\t'))
		}
		p.Line("")
	}
}

// PlainNote returns the first line of a note without its Markdown, for a table.
func PlainNote(note string) string {
	line, _, _ := strings.Cut(note, "\n")
	line = markdownLink.ReplaceAllString(line, "$1")
	return changelog.PlainText(strings.ReplaceAll(line, "**", ""))
}

var markdownLink = lazyregexp.New(`\[([^\[\]]*[^\[\]\\])\]\([^()]*\)`)

// Summary sums a version up in one line: by its first note, or else by its reason.
func Summary(v client.ReleaseInfo) string {
	if line := changelog.Headline(v.Notes); line != "" {
		return PlainNote(line)
	}
	if v.Initial {
		return "the entity was created with this version"
	}
	return ReasonText(v.Cause, v.Reason)
}

// ReasonText combines the cause and the reason of a version in one line.
func ReasonText(cause, reason string) string {
	if reason = strings.Join(strings.Fields(reason), " "); cause == "" {
		return reason
	}
	return strings.TrimSuffix("because of "+cause+": "+reason, ": ")
}

// ListReleases names versions in a sentence.
func ListReleases(versions []client.ReleaseInfo) string {
	var names []string
	for _, v := range versions {
		names = append(names, v.EntityID+"@"+v.Version)
	}
	return phrase.List(names)
}
