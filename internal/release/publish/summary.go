package publish

import (
	"fmt"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/tesd/tesd/internal/release/plan/changelog"
	"github.com/tesd/tesd/internal/text/phrase"
	"github.com/tesd/tesd/internal/text/redact"
)

const (
	summarySeparator = ": "
	maxSummary       = 500 // bytes; the ledger's list repeats it for each package
)

// summary returns the reason for the cluster's history: the command line, and as much as fits of why each package moved.
// Packages that moved for the same reason are listed together.
func (d *decision) summary() string {
	var first, further []string
	moved := make(map[string][]string)
	add := func(list *[]string, why, id string) {
		if moved[why] == nil {
			*list = append(*list, why)
		}
		moved[why] = append(moved[why], id)
	}
	for _, r := range d.Releases {
		list := &first
		if r.Cause != "" {
			add(list, r.Why, r.EntityID)
		} else if len(r.Notes) == 0 && len(r.Updated) > 0 && r.WasPending() {
			// On a release commit or a merged pull request, the range that caused the move is already rewritten.
			add(list, "depends on "+phrase.List(r.Updated), r.EntityID)
		}
		for _, note := range r.Notes {
			add(list, headline(note), r.EntityID)
			list = &further
		}
	}
	text, separator := string(d.arguments.Command), summarySeparator
	for _, why := range append(first, further...) {
		if len(d.Releases) > 1 {
			why = phrase.List(slices.Compact(moved[why])) + ": " + why
		}
		if len(text)+len(separator)+len(why) <= maxSummary {
			text, separator = text+separator+why, "; "
		}
	}
	return text
}

// headline returns the start of a note, without the characters for which the cluster would refuse a reason.
func headline(note string) string {
	line, _, _ := strings.Cut(note, "\n")
	words := strings.FieldsFunc(changelog.PlainText(redact.URLs(line)), func(r rune) bool { return r == utf8.RuneError || !unicode.IsPrint(r) })
	return fmt.Sprintf("%.100s", strings.Join(words, " "))
}
