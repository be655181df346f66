package intent

import (
	"slices"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/lazyregexp"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan/changelog"
)

var (
	// midSentence matches a line that starts with code or with a word in lower case, unless that word is a label.
	midSentence = lazyregexp.New(`^ ?(\x60[^\x60]|[\p{Ll}\p{Lo}][^\s:]*(\s|$))`)
	issueFooter = lazyregexp.New(`^(refs?|close[sd]?|fix(e[sd])?|resolve[sd]?) #`)
	listMarker  = lazyregexp.New(`^ *([-*+]|\d+[.)]) +`)

	// denial matches the text of footers that only fill in a template, such as "None." or "n/a".
	denial = lazyregexp.New(`^(?i:[\s*_-]*(?:none|no|n/a)[*_.]*\s+)+$`)
)

// applyFooters marks a title as breaking if it has a footer BREAKING CHANGE. A footer whose whole
// text is "None" does not count, whereas "None of the old flags work" does.
func (t *title) applyFooters() {
	var text strings.Builder
	for _, l := range t.migration {
		text.WriteString(l.text + "\n")
	}
	if denial.MatchString(text.String()) {
		t.migration = nil
	}
	t.breaking = t.breaking || t.migration != nil
}

// continuesSentence reports whether a line looks like the rest of the sentence in the line above.
func continuesSentence(text string) bool {
	return midSentence.MatchString(text) && !issueFooter.MatchString(text) && !gitLogHeader.MatchString(text)
}

// restOfTitle returns the lines at the start of a body into which the title was wrapped.
func restOfTitle(body []line) (rest string) {
	for _, l := range body {
		if l.place != inProse || !continuesSentence(l.text) {
			break
		}
		rest += " " + strings.TrimSpace(l.text)
	}
	return rest
}

// continuesMigration reports whether a line belongs to the text of a breaking change, even if it resembles a trailer or a
// squashed title. Examples are "issue #12." at the end of a sentence, and "- build: is now an object" in a list of options.
func (b *bodyParser) continuesMigration(text string) bool {
	if !b.inMigration {
		return false
	}
	above := b.current.migration
	bullet := listMarker.FindString(text)
	if bullet == "" {
		return above[len(above)-1].text != "" && continuesSentence(text) && trailer.MatchString(text)
	}
	for _, l := range slices.Backward(above) {
		if l.text != "" && !strings.HasPrefix(l.text, " ") {
			// GitHub lists squashed commits with stars, and such a list may resume after that of a footer.
			return strings.HasSuffix(l.text, ":") || bullet == "- " && len(b.squashed) == 0
		}
	}
	return false
}

// explanation returns the text of a breaking change as Markdown that cannot affect the rest of a changelog.
func (t *title) explanation() string {
	var (
		b           strings.Builder
		inParagraph bool // indented text would continue it
		margin      int  // of the text of the open list item; code is indented by four more spaces
	)
	for _, l := range joinCodeSpans(t.migration) {
		text := strings.TrimRight(l.text, " \t")
		if l.place != inFence {
			text = changelog.ExpandTabs(text)
		}
		depth := len(text) - len(strings.TrimLeft(text, " "))
		isCode := l.place == inFence
		if depth >= margin+4 {
			isCode = (isCode || l.place == inIndented) && !inParagraph
		}
		if !isCode && text != "" {
			if marker := listMarker.FindString(text); marker != "" {
				margin = len(marker)
			} else if !inParagraph {
				margin = min(margin, depth)
			}
			text = changelog.EscapeProse(text)
		}
		inParagraph = !isCode && text != ""
		b.WriteString(text + "\n")
	}
	return strings.Trim(b.String(), "\n")
}

// joinCodeSpans joins the lines of prose over which a code span is wrapped, because each line is escaped by itself.
func joinCodeSpans(lines []line) (joined []line) {
	hasHalfSpan := func(l line) bool { return l.place == inProse && strings.Count(l.text, "`")%2 == 1 }
	for _, l := range lines {
		if last := len(joined) - 1; last >= 0 && hasHalfSpan(joined[last]) && hasHalfSpan(l) {
			joined[last].text += " " + strings.TrimSpace(l.text)
		} else {
			joined = append(joined, l)
		}
	}
	return joined
}
