package publish

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/tesd/tesd/internal/phrase"
	"github.com/tesd/tesd/internal/release/plan"
	"github.com/tesd/tesd/internal/release/plan/changelog"
)

const (
	releaseSubject     = "chore(release): "
	reservationTrailer = "Tesd-Reservation: "
)

// maxSubject is the length in bytes above which the subject of a release commit counts the packages instead of naming them.
const maxSubject = 72

// commitMessage returns the message of the release commit. Later runs read its list and its trailer. template is the
// setting "commit-message".
func commitMessage(template string, releases []*plan.Release, reservation uint64) string {
	var names []string
	for _, r := range releases {
		names = append(names, r.String())
	}
	subject := func(versions string) string {
		values := strings.NewReplacer("{versions}", versions, "{version}", cmp.Or(commonVersion(releases), versions))
		return values.Replace(cmp.Or(template, releaseSubject+"{versions}"))
	}
	title := subject(strings.Join(names, ", "))
	if len(title) > maxSubject && len(names) > 1 {
		count := fmt.Sprintf("%d packages", len(names))
		if template == "" {
			count = "publish " + count
		}
		title = subject(count)
	}
	return fmt.Sprintf("%s\n\n- %s\n\n%s%d\n", title, strings.Join(names, "\n- "), reservationTrailer, reservation)
}

// commonVersion returns the new version if all releases have the same, and otherwise "".
func commonVersion(releases []*plan.Release) string {
	if len(releases) == 0 || slices.ContainsFunc(releases, func(r *plan.Release) bool { return r.NewVersion != releases[0].NewVersion }) {
		return ""
	}
	return releases[0].NewVersion
}

var releaseMessage = regexp.MustCompile(`\A.*\n\n(- \S+@\S+\n)+\n` + reservationTrailer)

// isOnlyRelease reports whether a message with the trailer is that of a release commit. Otherwise it is a squash merge
// that contains one.
func isOnlyRelease(message string) bool {
	return strings.HasPrefix(message, releaseSubject) || releaseMessage.MatchString(message)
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
		} else if m[1] != "" {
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
		} else if len(r.Notes) == 0 && len(r.Updated) > 0 && r.WasPending() {
			// On a release commit or a merged pull request, the range that caused the move is already rewritten.
			add(list, "depends on "+phrase.List(r.Updated), r.EntityID)
		}
		for _, note := range r.Notes {
			add(list, headline(note), r.EntityID)
			list = &further
		}
	}
	text, separator := string(p.command), summarySeparator
	for _, why := range append(first, further...) {
		if len(p.Releases) > 1 {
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
	words := strings.FieldsFunc(changelog.PlainText(line), func(r rune) bool { return r == utf8.RuneError || !unicode.IsPrint(r) })
	return fmt.Sprintf("%.100s", strings.Join(words, " "))
}
