package changelog

import (
	"slices"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/lazyregexp"
)

const breakingWords = `breaking(?:[ _-]changes?)?`

var (
	breakingTitle = lazyregexp.New(`(?i)(^[\W_]*|(\band|&) )(breaking|(backwards?.)?incompatible)\b`)
	denial        = lazyregexp.New(`(?i)^[\W_]*(none|nothing|n/a|not applicable|no|(there are )?no ` + breakingWords + `)[\W_]*$`)

	// breakingLabel matches a note up to the end of a label: "Breaking:" or "BREAKING" at its start,
	// and "**Breaking**", "[breaking]" or "(breaking change)" anywhere. A word in bold needs a capital.
	breakingLabel = lazyregexp.New(`^[\W_]*(?:(?i:` + breakingWords + `)[*_ ]*:|BREAKING(?: CHANGES?)?\b)|` +
		`(?:\*\*|__)(?:Breaking|BREAKING)(?i: changes?)?[:.!]?(?:\*\*|__)|[\[(][*_]*(?i:` + breakingWords + `)[*_!]*[\])]`)
)

// IsBreakingTitle reports whether a heading is one for breaking changes.
func IsBreakingTitle(title string) bool { return breakingTitle.MatchString(title) }

// DeniesBreak reports whether a note only fills in a template, as "_None._" does.
func DeniesBreak(note string) bool { return denial.MatchString(note) }

// HasBreakingLabel reports whether a note has a label such as "**Breaking:**", and no denial after it.
func HasBreakingLabel(note string) bool {
	at := breakingLabel.FindStringIndex(note)
	return at != nil && !DeniesBreak(note[at[1]:])
}

// breakingEntry returns the first list item that is labeled as breaking, or "". A bare label is about
// the indented lines below it, so without those it is left over from a template.
func breakingEntry(lines []string) string {
	for i, line := range lines {
		if !listItem.MatchString(line) || !HasBreakingLabel(line) {
			continue
		}
		isBare := !textLine.MatchString(breakingLabel.ReplaceAllString(line, ""))
		hasDetails := i+1 < len(lines) && strings.HasPrefix(lines[i+1], " ") && !DeniesBreak(lines[i+1])
		if !isBare || hasDetails {
			return strings.TrimSpace(line)
		}
	}
	return ""
}

// UnreleasedBreak returns an entry or a heading below "Unreleased" that announces breaking changes,
// or "". A heading without notes does not count, nor one with a note such as "None".
func (l Log) UnreleasedBreak() string {
	start, end := l.unreleasedPart()
	if entry := breakingEntry(noteLines(l.text[start:end])); entry != "" {
		return entry
	}
	var inner []heading
	for h := range l.headings() {
		if h.end > end {
			break
		}
		if h.start >= start {
			inner = append(inner, h)
		}
	}
	for _, h := range slices.Backward(inner) {
		notes := slices.DeleteFunc(noteLines(l.text[h.end:end]), DeniesBreak)
		if len(notes) > 0 && IsBreakingTitle(h.words()) {
			return h.title
		}
		if len(notes) == 0 || h.level == inner[0].level { // otherwise its notes are those of the heading above too
			end = h.start
		}
	}
	return ""
}
