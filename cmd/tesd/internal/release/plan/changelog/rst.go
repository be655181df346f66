package changelog

import (
	"iter"
	"slices"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/lazyregexp"
)

var (
	rstTitle   = lazyregexp.New(`(?m)^((?:([-=~^+*#"'.]{3,}) *\r?\n *)?(\S.*?) *\r?\n([-=~^+*#"'.]{3,}) *(?:\r?\n|\z))`)
	inlineCode = lazyregexp.New("`+([^`\n]+)`+")
)

// rstHeadings yields the titles of a reStructuredText document. Each new style of line starts a deeper level.
func rstHeadings(text string) iter.Seq[heading] {
	return func(yield func(heading) bool) {
		var styles []heading
		for _, at := range rstTitle.FindAllStringSubmatchIndex(text, -1) {
			h := heading{underline: text[at[8]:][:1], overlined: at[4] >= 0}
			if !slices.Contains(styles, h) {
				styles = append(styles, h)
			}
			h.level, h.title, h.start, h.end = slices.Index(styles, h)+1, text[at[6]:at[7]], at[2], at[3]
			if !yield(h) {
				return
			}
		}
	}
}

// toRST converts the inline code and the links of the notes that an entry adds to the body of a section.
func toRST(e Entry, body string) []Note {
	notes := slices.Clone(e.Notes)
	for i, n := range notes {
		verbatim := e.Verbatim && n.Commit == "" && !n.IsAboutOthers()
		converted := strings.Contains(body, n.item()) // the note was read from this section
		if !verbatim && !converted {
			notes[i].Text = inlineLink.ReplaceAllString(inlineCode.ReplaceAllString(n.Text, "``${1}``"), "`$1 <$2>`__")
		}
	}
	return notes
}
