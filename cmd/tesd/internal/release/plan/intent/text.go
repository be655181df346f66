package intent

import (
	"strings"
	"sync"
	"unicode"

	"github.com/tesd/tesd/cmd/tesd/internal/release/plan/changelog"
	"github.com/tesd/tesd/internal/text/redact"
)

// A Text is a commit message that is parsed only on demand, because most of a history was released
// long ago. A search through all commits asks the cheap questions first.
type Text struct {
	// Parse calls [CommitRules.Parse] once, for the message without the credentials in its URLs.
	Parse func() *Commit

	// MayRevert is false only if the message names nothing that the commit reverts.
	MayRevert func() bool

	rules   *CommitRules
	raw     string
	parents int
}

// Text returns the message of a commit with the given number of parents.
func (r *CommitRules) Text(raw string, parents int) *Text {
	t := &Text{rules: r, raw: raw, parents: parents}
	t.Parse = sync.OnceValue(func() *Commit { return r.Parse(redact.URLs(raw), parents) })
	t.MayRevert = sync.OnceValue(func() bool {
		return strings.Contains(strings.ToLower(raw), "revert") || strings.Contains(raw, "Reapply")
	})
	return t
}

// Head parses enough of the message for its title and its pull request, and all of it for a merge.
func (t *Text) Head() *Commit {
	if t.parents > 1 || strings.Contains(t.raw, "See merge request") {
		return t.Parse()
	}
	title, _, _ := strings.Cut(t.raw, "\n")
	return t.rules.Parse(redact.URLs(title), t.parents)
}

// MayList returns a function that is false only if a message has none of these [Commit.Sources].
func MayList(sources []string) func(*Text) bool {
	isMargin := func(r rune) bool { return r == '*' || r == '-' || unicode.IsSpace(r) }
	wanted := make(map[string]bool)
	for _, source := range sources {
		wanted[strings.TrimFunc(source, isMargin)] = true
	}
	return func(t *Text) bool {
		for line := range strings.Lines(changelog.Printable(normalize(redact.URLs(t.raw)))) {
			line = strings.TrimFunc(line, isMargin)
			if wanted[line] || gitLogHeader.MatchString(line) {
				return true
			}
		}
		return false
	}
}
