package intent

import (
	"slices"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/lazyregexp"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan/changelog"
)

// This file has the only grammar for text that announces a breaking change. "Signs of a break" in
// docs/reference/refusals.md states all of it, so change both together.
//
// A label, such as "**Breaking:**", is a keyword that its line sets off. Prose is no label, because
// most sentences with these words are about a break that was avoided, or about somebody else's.

var (
	keyword = lazyregexp.New(`(?i)((?:backwards?[ -])?(?:breaking|incompatible)(?:(?: API)?[ _-]changes?)?)( \([^()]*\)[*_]*:)?`)

	// These match the text before a keyword, or after it, in its line.
	joinedBefore = lazyregexp.New(`(?i)(?:[\pL\d][_/#+-]?|(?:^|\PL)(?:no|non|not|line)[\s*_-]+)$`)
	joinedAfter  = lazyregexp.New(`^[_./-]?[\pL\d]`)
	wordBefore   = lazyregexp.New(`\pL[\s,*_\x60"'(\[]*$`)
	wordAfter    = lazyregexp.New(`^[\s,*_\x60"')\]]*\pL`)
	openingMark  = lazyregexp.New(`[*_(\[][^\pL\d]*$`)
	closingMark  = lazyregexp.New(`^[.!:]?(?:[*_)]|\](?:[^(]|$))`) // but not that of a link
	colonAfter   = lazyregexp.New(`^[\s*_\x60]*(?::| [-–—]\s)`)

	headingMark = lazyregexp.New(`^#+\s`)
	underlined  = lazyregexp.New(`(?m)^(\pL.*)\n(?:===+|---+) *$`)
	plainTitle  = lazyregexp.New(`^(?:(?:\*\*[^*]+\*\*|__[^_]+__):?|\p{Lu}[\p{Lu} /]+:)$`) // in bold, or like "BUG FIXES:"
	checkBox    = lazyregexp.New(`^\W*\[([ xX])\]`)
	typedScope  = lazyregexp.New(`\b\(([^()]*)\)!?[*_]*:`) // as in "fix(ui):"
	invisible   = lazyregexp.New(`<!--.*?(?:-->|$)`)
	emojiCode   = lazyregexp.New(`:[a-z_]+:`)
	anyWord     = lazyregexp.New(`\pL|#\d`)

	// noBreak matches a text whose first clause says that nothing breaks.
	noBreak = lazyregexp.New(`(?i)^[^\pL\x60]*(?:x\] +)?(?:(?:there (?:are|is) )?no (?:\w+ )?breaking|` +
		`(?:none(?: of these| of the above)?|no(?: changes?)?|nothing|n/?a|not applicable)` +
		`(?: so far| yet| known| expected| (?:in|for) this \w+)?[*_]*(?:[.,;:!](?:\W|$)|\s+[-–—(]|\PL*$))`)
)

// An Announcement is a text that announces a breaking change. A heading gives one for each line
// below it, so that a new entry below an old heading is a new announcement.
type Announcement struct {
	Label string // the line that has the keyword
	Entry string // the line that it is about, which can be the same
}

func (a Announcement) String() string {
	return changelog.Printable(strings.Join(slices.Compact([]string{a.Label, a.Entry}), " "))
}

// IsLeftIn reports whether a text still has the words of the entry, under whichever heading.
func (a Announcement) IsLeftIn(text []byte) bool {
	words := func(text string) string { return strings.Join(strings.Fields(normalize(text)), " ") }
	return strings.Contains(words(string(text)), words(a.Entry))
}

// AnnouncementsIn returns the announcements below "Unreleased" in a changelog. People leave a
// denial there when they add an entry, so it does not speak for the lines after it.
func AnnouncementsIn(log changelog.Log) []Announcement {
	isDenial := func(text string) bool { return noBreak.MatchString(text) && findLabel(text) == nil }
	return announcements(strings.Join(slices.DeleteFunc(log.UnreleasedMarkdown(), isDenial), "\n"))
}

// announcements returns those of a commit message, a part of a changelog or a news fragment.
func announcements(text string) (found []Announcement) {
	if !mayHaveKeyword(text) {
		return nil
	}
	lines := ownLines(text)
	for i, line := range lines {
		if l := findLabel(line); l != nil {
			for _, entry := range l.entries(lines, i) {
				found = append(found, Announcement{strings.TrimSpace(line), strings.TrimSpace(entry)})
			}
		}
	}
	return found
}

// mayHaveKeyword spares most texts the regular expressions.
func mayHaveKeyword(text string) bool {
	lower := strings.ToLower(text)
	return strings.Contains(lower, "breaking") || strings.Contains(lower, "incompatible")
}

// ownLines returns the lines in which the author of a text says something. That leaves out code,
// quotations, comments and unticked boxes.
func ownLines(text string) (lines []string) {
	spaces := strings.NewReplacer("\u00a0", " ", "\t", "    ")
	for _, l := range splitBody(underlined.ReplaceAllString(normalize(text), "### $1")) {
		shown := strings.TrimRight(spaces.Replace(invisible.ReplaceAllString(l.text, "")), " ")
		box := checkBox.FindStringSubmatch(shown)
		isOwn := l.place != inFence && l.place != inQuote && l.place != inComment
		if isOwn && anyWord.MatchString(shown) && (box == nil || box[1] != " ") {
			lines = append(lines, shown)
		}
	}
	return lines
}

// A label is a keyword with the rest of its line.
type label struct{ before, keyword, after string }

// findLabel returns the first keyword that a line sets off, or nil.
func findLabel(line string) *label {
	if !mayHaveKeyword(line) {
		return nil
	}
	text := typedScope.ReplaceAllStringFunc(checkBox.ReplaceAllString(line, ""), func(scope string) string {
		if strings.HasPrefix(strings.ToLower(scope), "(breaking)") {
			return scope
		}
		return scope[strings.Index(scope, ")")+1:] // any other scope only names a topic
	})
	for _, at := range keyword.FindAllStringSubmatchIndex(text, -1) {
		l := &label{emojiCode.ReplaceAllString(text[:at[0]], "-"), text[at[2]:at[3]], text[at[1]:]}
		if at[4] >= 0 { // as in "Breaking (ui): ..."
			l.after = ":" + l.after
		}
		if !l.isProse() && (headingRank(line) > 0 || l.isSetOff(checkBox.MatchString(line))) {
			return l
		}
	}
	return nil
}

// isProse reports whether the keyword is negated, in a longer name, or between two words.
func (l *label) isProse() bool {
	isJoined := joinedBefore.MatchString(l.before) || joinedAfter.MatchString(l.after)
	return isJoined || wordBefore.MatchString(l.before) && wordAfter.MatchString(l.after)
}

// isSetOff reports whether the keyword stands out in a line that is no heading.
func (l *label) isSetOff(isTicked bool) bool {
	isCapitals := strings.Contains(l.keyword, "BREAKING") || strings.Contains(l.keyword, "INCOMPATIBLE")
	isEnclosed := openingMark.MatchString(l.before) && closingMark.MatchString(l.after)
	hasColon := !wordBefore.MatchString(l.before) && colonAfter.MatchString(l.after)
	leads := !anyWord.MatchString(l.before) && (isTicked || strings.HasSuffix(l.after, ":"))
	isTitle := l.isAlone() && l.keyword[0] < 'a'
	return isCapitals || isEnclosed || hasColon || leads || isTitle
}

func (l *label) isAlone() bool { return !anyWord.MatchString(l.before + l.after) }

// entries returns the lines that the label in lines[i] is about. There are none if it is only left
// over from a template, which nobody has filled in, or somebody has answered with a denial.
func (l *label) entries(lines []string, i int) []string {
	line, below := lines[i], linesBelow(lines[i], lines[i+1:])
	hasColon := colonAfter.MatchString(l.after)
	introduces := headingRank(line) > 0 || strings.HasSuffix(line, ":") || hasColon && l.isAlone()
	switch {
	case noBreak.MatchString(l.after):
		return nil
	case hasColon && anyWord.MatchString(l.after), !introduces && !l.isAlone():
		return []string{line}
	case below != nil && noBreak.MatchString(below[0]):
		return nil
	case below != nil || introduces:
		return below
	}
	return []string{lines[max(0, i-1)]} // as for "[breaking]" at the end of an entry
}

// headingRank returns 1 for "# A", up to 6 for "###### A", 7 for other headings, and 0 for text.
func headingRank(line string) int {
	if plainTitle.MatchString(line) {
		return 7
	}
	return max(0, len(headingMark.FindString(line))-1)
}

// linesBelow returns the lines that a line introduces: its section without the headings, or the
// rest of its list item.
func linesBelow(line string, rest []string) (below []string) {
	indent := func(text string) int { return len(text) - len(strings.TrimLeft(text, " ")) }
	own, margin := headingRank(line), indent(line)
	if listMarker.MatchString(line) {
		margin++
	}
	for _, next := range rest {
		rank := headingRank(next)
		startsNextSection := rank > 0 && (own == 0 || rank <= own)
		if indent(next) < margin || startsNextSection || trailer.MatchString(next) {
			break
		}
		if !headingMark.MatchString(next) {
			below = append(below, next)
		}
	}
	return below
}
