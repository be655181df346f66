package publish

import (
	"fmt"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/tesd/tesd/cmd/tesd/internal/release/plan/changelog"
	"github.com/tesd/tesd/internal/text/phrase"
	"github.com/tesd/tesd/internal/text/redact"
)

const (
	summarySeparator = ": "
	maxSummary       = 500 // bytes; the ledger's list repeats it for each package
)

// summary returns the reason for the cluster's history: the command line, and as much as fits of why each package moved,
// as in "tesd publish: ui: Add a button; app, docs: depends on ui".
func (d *decision) summary() string {
	causes, moved := d.causes()
	text, separator := string(d.arguments.Command), summarySeparator
	for _, cause := range causes {
		if len(d.Releases) > 1 {
			cause = phrase.List(slices.Compact(moved[cause])) + ": " + cause
		}
		if len(text)+len(separator)+len(cause) <= maxSummary {
			text += separator + cause
			separator = "; "
		}
	}
	return text
}

// causes returns why the packages are released, and the ids of the packages for each cause. The main causes of all
// packages come before any further note, so that a long list of notes cannot crowd a package out of the summary.
func (d *decision) causes() (causes []string, moved map[string][]string) {
	var main, further []string
	moved = make(map[string][]string)
	add := func(list *[]string, cause, id string) {
		if moved[cause] == nil {
			*list = append(*list, cause)
		}
		moved[cause] = append(moved[cause], id)
	}
	for _, r := range d.Releases {
		if r.Cause != "" { // another package has brought this one along
			add(&main, r.Why, r.EntityID)
		} else if len(r.Notes) == 0 && len(r.Updated) > 0 && r.WasPending() {
			// On a release commit or a merged pull request the ranges are already rewritten, so the plan has no Cause.
			add(&main, "depends on "+phrase.List(r.Updated), r.EntityID)
		}
		for i, note := range r.Notes {
			if i == 0 {
				add(&main, headline(note), r.EntityID)
			} else {
				add(&further, headline(note), r.EntityID)
			}
		}
	}
	return append(main, further...), moved
}

// headline returns the start of a note, without the characters for which the cluster would refuse a reason.
func headline(note string) string {
	line, _, _ := strings.Cut(note, "\n")
	isRefused := func(r rune) bool { return r == utf8.RuneError || !unicode.IsPrint(r) }
	words := strings.FieldsFunc(changelog.PlainText(redact.URLs(line)), isRefused)
	return fmt.Sprintf("%.100s", strings.Join(words, " "))
}
