package release

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

const (
	releaseSubject     = "chore(release): "
	reservationTrailer = "Tesd-Reservation: "
)

// commitMessage returns the message of the release commit. Later runs read its list and its trailer.
func commitMessage(releases []*Release, reservation uint64) string {
	var names []string
	for _, r := range releases {
		names = append(names, r.String())
	}
	subject := releaseSubject + strings.Join(names, ", ")
	if len(subject) > 72 && len(names) > 1 {
		subject = fmt.Sprintf("%spublish %d packages", releaseSubject, len(names))
	}
	return fmt.Sprintf("%s\n\n- %s\n\n%s%d\n", subject, strings.Join(names, "\n- "), reservationTrailer, reservation)
}

// A squash merge may indent the lines, and join several messages.
var releaseLine = regexp.MustCompile(`(?m)^ *(?:- (\S+@\S+)|` + reservationTrailer + `(\d+))\r?$`)

// parseCommitMessage is the inverse of commitMessage. For any other message, reservation is 0.
func parseCommitMessage(message string) (reservation uint64, versions []string) {
	if !strings.Contains(message, reservationTrailer) {
		return 0, nil
	}
	for _, m := range releaseLine.FindAllStringSubmatch(message, -1) {
		if n, err := strconv.ParseUint(m[2], 10, 64); err == nil {
			reservation = n
		} else {
			versions = append(versions, m[1])
		}
	}
	return reservation, versions
}

const (
	summarySeparator = ": "
	maxSummary       = 500 // bytes; the ledger's list repeats it for each package
)

// summary returns the reason for the cluster's history: the command line, and as much as fits of why each package moved.
// Packages that moved for the same reason are listed together.
func (p *Plan) summary() string {
	var first, further []string
	moved := make(map[string][]string)
	add := func(list *[]string, why, id string) {
		if moved[why] == nil {
			*list = append(*list, why)
		}
		moved[why] = append(moved[why], id)
	}
	for _, r := range p.Releases {
		list := &first
		if r.Cause != "" {
			add(list, r.Why, r.EntityID)
		} else if len(r.Notes) == 0 && len(r.updated) > 0 && !r.pkg.pending.IsZero() {
			// On a release commit or a merged pull request, the range that caused the move is already rewritten.
			add(list, "depends on "+enumerate(r.updated), r.EntityID)
		}
		for _, note := range r.Notes {
			add(list, headline(note), r.EntityID)
			list = &further
		}
	}
	text, separator := p.command, summarySeparator
	for _, why := range append(first, further...) {
		if len(p.Releases) > 1 {
			why = enumerate(slices.Compact(moved[why])) + ": " + why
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
	words := strings.FieldsFunc(line, func(r rune) bool { return r == utf8.RuneError || !unicode.IsPrint(r) })
	return fmt.Sprintf("%.100s", strings.Join(words, " "))
}

// Markdown describes the plan for a pull request.
func (p *Plan) Markdown() string {
	if len(p.Releases) == 0 {
		return "Nothing to release.\n"
	}
	var b strings.Builder
	b.WriteString("| Package | Old | New | Why |\n| --- | --- | --- | --- |\n")
	for _, r := range p.Releases {
		fmt.Fprintf(&b, "| `%s` | %s | %s | %s |\n", r.EntityID, r.OldVersion, r.NewVersion, r.Why)
	}
	for _, r := range p.Releases {
		if len(r.notes) > 0 {
			fmt.Fprintf(&b, "\n## `%s` %s\n%s", r.EntityID, r.NewVersion, formatNotes(r.notes, level3Notes))
		}
	}
	return b.String()
}

// A ConflictError reports that the checkout wants a version that it cannot have.
type ConflictError struct{ message string }

func (e *ConflictError) Error() string { return e.message }

func conflictf(format string, args ...any) error { return &ConflictError{fmt.Sprintf(format, args...)} }

// A UsageError reports a mistake in the [Options].
type UsageError struct {
	message  string
	NotFound bool // an argument names no package
}

func (e *UsageError) Error() string { return e.message }

func usagef(format string, args ...any) error {
	return &UsageError{message: fmt.Sprintf(format, args...)}
}

// enumerate lists the first few items.
func enumerate[T any](items []T) string {
	const limit = 8
	var texts []string
	for _, item := range items[:min(limit, len(items))] {
		texts = append(texts, fmt.Sprint(item))
	}
	if len(items) > limit {
		texts = append(texts, fmt.Sprintf("and %d more", len(items)-limit))
	}
	return strings.Join(texts, ", ")
}
