package changelog

import (
	"iter"
	"slices"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/lazyregexp"
)

var rstTitle = lazyregexp.New(`(?m)^((?:([-=~^+*#"'.]{3,}) *\r?\n *)?(\S.*?) *\r?\n([-=~^+*#"'.]{3,}) *(?:\r?\n|\z))`)

// rstHeadings yields the titles of a reStructuredText document. Each new style of underline or
// overline starts a deeper level: after "1.2.0\n=====" at level 1, "Fixed\n-----" has level 2.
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

// fitTitleLines lengthens the lines of the title "Unreleased", whose link may have outgrown them.
func fitTitleLines(text, newline string) string {
	for h := range rstHeadings(text) {
		isTooShort := !strings.Contains(text[h.start:h.end], strings.Repeat(h.underline, len(h.title)))
		if isTooShort && unreleasedLink.MatchString(h.title) {
			return text[:h.start] + strings.ReplaceAll(h.format(h.title)+"\n", "\n", newline) + text[h.end:]
		}
	}
	return text
}
