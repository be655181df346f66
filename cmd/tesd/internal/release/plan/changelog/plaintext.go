package changelog

import (
	"iter"
	"slices"

	"github.com/tesd/tesd/cmd/tesd/internal/lazyregexp"
)

// plainTitle matches a short line that starts a paragraph with a version or with "Unreleased".
var plainTitle = lazyregexp.New(`(?i)(?:\A(?:\r?\n)?|\n\r?\n)((?:\*\*|__)?(?:(?:\d{4}-\d\d-\d\d[ :-]+)?(?:version |release )?v?\d+\.\d|unreleased)[^\r\n]{0,50})(?:\r|(?m:$))`)

// toPlainText removes the links and escapes from the notes of commits.
func toPlainText(notes []Note) []Note {
	notes = slices.Clone(notes)
	for i, n := range notes {
		if n.Commit != "" {
			notes[i].Text = PlainText(n.Text)
		}
	}
	return notes
}

// plainHeadings yields the lines that serve as headings in a changelog without markup, such as
// "Version 1.2.0 (2026-01-02)" after a blank line.
func plainHeadings(text string) iter.Seq[heading] {
	return func(yield func(heading) bool) {
		for _, at := range plainTitle.FindAllStringSubmatchIndex(text, -1) {
			if !yield(heading{level: 2, title: text[at[2]:at[3]], plain: true, start: at[2], end: min(at[1]+1, len(text))}) {
				return
			}
		}
	}
}
