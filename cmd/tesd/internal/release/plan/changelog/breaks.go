package changelog

import (
	"slices"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/lazyregexp"
)

const (
	breakingWords = `(?i:(?:breaking|backwards?[ -]incompatible)(?:[ _-]changes?)?)`
	labelScope    = `(?: ?\([^()]*\))?`

	// The forms of a label. Inside a sentence, a word in bold needs a capital or a colon.
	leadingLabel = `^[\W\d_]*(?:` + breakingWords + labelScope + `[*_ ]*(?::|[-–—] )|BREAKING(?: CHANGES?)?\b)`
	boldLabel    = `(?:\*\*|__)(?:(?:Breaking|BREAKING)(?i: changes?)?[.!]?|` + breakingWords + `:)(?:\*\*|__)`
	bracketLabel = `[\[(][*_]*` + breakingWords + `[*_!]*(?:\)|\](?:[^(]|$))` // but no link
	capitalLabel = ` BREAKING(?: CHANGES?)?:`
)

var (
	breakingTitle = lazyregexp.New(`(?i)(^[\W_]*|(\band|&) )(breaking|(backwards?.)?incompatible)\b`)
	breakingLabel = lazyregexp.New(leadingLabel + `|` + boldLabel + `|` + bracketLabel + `|` + capitalLabel)
	denial        = lazyregexp.New(`(?i)^[\W_]*(none|nothing|n/a|not applicable|no|(there are )?no (known )?` + breakingWords + `)` +
		`( so far| yet| known| expected| (in|for) this \w+)?[\W_]*$`)

	entryStart = lazyregexp.New(`^\s*([-*+]|\d+\.) |^(\*\*|__)`) // a list item, or a line that starts in bold
	comment    = lazyregexp.New(`(?s)<!--.*?-->`)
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

// breakingEntry returns the first entry in a part of a changelog that is labeled as breaking, or "".
// A bare label is about the lines that belong to it, so without those it is left over from a template.
func breakingEntry(part string) string {
	lines := textLine.FindAllString(comment.ReplaceAllString(part, ""), -1)
	for i, line := range lines {
		if !entryStart.MatchString(line) || !HasBreakingLabel(line) {
			continue
		}
		text := breakingLabel.ReplaceAllString(line, "")
		if !textLine.MatchString(text) && i+1 < len(lines) && belongsTo(line, lines[i+1]) {
			text = lines[i+1]
		}
		if len(noteLines(text)) > 0 && !DeniesBreak(text) {
			return strings.TrimSpace(line)
		}
	}
	return ""
}

// belongsTo reports whether the line after a label is indented, or starts a list below a heading in bold.
func belongsTo(label, next string) bool {
	return strings.HasPrefix(next, " ") || !listItem.MatchString(label) && listItem.MatchString(next)
}

// UnreleasedBreak returns an entry or a heading below "Unreleased" that announces breaking changes,
// or "". A heading without notes does not count, nor one with a note such as "None".
func (l Log) UnreleasedBreak() string {
	start, end := l.unreleasedPart()
	if entry := breakingEntry(l.text[start:end]); entry != "" {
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
