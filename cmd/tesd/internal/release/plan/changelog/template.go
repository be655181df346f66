package changelog

import (
	"slices"
	"strings"
	"sync"

	"github.com/tesd/tesd/cmd/tesd/internal/lazyregexp"
)

var (
	// categoryTitle matches the usual names for a kind of change, such as "Added" or ":bug: Bug fixes".
	categoryTitle = lazyregexp.New(`(?i)^(:\w+:|[^\pL\pN])*(` +
		`added|additions|changed|changes|deprecated|deprecations|removed|removals|fixed|(bug ?)?fixes|security|` +
		`new|(new )?features|improved|improvements|enhancements|performance|documentation|docs|dependencies|` +
		`misc|miscellaneous|(breaking|major|minor|patch|internal|other)( changes)?` +
		`)(:\w+:|[^\pL\pN])*$`)

	// unfilled matches what a template has below a heading: at most comments and empty bullets.
	unfilled = lazyregexp.New(`^(?:[\s*+-]|<!--(?:[^>]|[^-]>|[^-]->)*-->|\[//\]: .*)*$`)
)

// withoutUnusedHeadings returns notes in Markdown without the headings of a template that have
// nothing below them. Here, only "Added" goes, because the last heading is itself the news:
//
//	### Added
//	### Fixed
//	- Close the file.
//	### Windows support
//
// A heading belongs to a template if it has a usual title, or if the changelog lists changes under
// that title elsewhere. A heading of the second kind stays if the notes would otherwise be empty,
// and so does any heading that is the whole text.
func (l Log) withoutUnusedHeadings(notes string) string {
	if !strings.Contains(notes, "\n") {
		return notes
	}
	lists := sync.OnceValue(l.countLists)
	isTopic := func(h heading) bool { return !h.isUsual() && lists()[h.title] <= 1 }
	isOfTemplate := func(h heading, _ string) bool { return h.isUsual() || lists()[h.title] > 0 }
	if rest := withoutEmptyHeadings(notes, isOfTemplate, isTopic); rest != "" {
		return rest
	}
	isNoNews := func(h heading, hints string) bool { return h.isUsual() || strings.TrimSpace(hints) != "" }
	return withoutEmptyHeadings(notes, isNoNews, isTopic)
}

// isUsual reports whether a title names a kind of change, as templates and tesd itself do.
func (h heading) isUsual() bool {
	return categoryTitle.MatchString(h.words()) || slices.Contains(headingOrder(), h.title)
}

// withoutEmptyHeadings removes the headings that have nothing below them, and that canGo accepts.
// A heading is not empty if a topic with a text follows at the same level, as when "Node 18 is
// gone" follows "Breaking changes".
func withoutEmptyHeadings(notes string, canGo func(h heading, text string) bool, isTopic func(heading) bool) string {
	var kept []string  // from the bottom
	var filled heading // the last one seen that has a text
	end, levelBelow := len(notes), 0
	for _, h := range slices.Backward(slices.Collect(markdownHeadings(notes))) {
		text := notes[h.end:end]
		if !unfilled.MatchString(text) {
			filled = h
		}
		isEmpty := levelBelow <= h.level && filled != h
		hasTopic := isEmpty && filled.start == end && filled.level == h.level && isTopic(filled)
		if !isEmpty || hasTopic || !canGo(h, text) {
			kept = append(kept, notes[h.start:end])
			levelBelow = h.level
		}
		end = h.start
	}
	slices.Reverse(kept)
	return TrimBlankLines(notes[:end] + strings.Join(kept, ""))
}

// countLists returns how often a list directly follows each title.
func (l Log) countLists() map[string]int {
	if l.index != nil {
		return l.index.lists()
	}
	counts := make(map[string]int)
	for h := range l.headings() {
		if firstBullet.MatchString(strings.TrimLeft(l.text[h.end:], "\r\n")) {
			counts[h.title]++
		}
	}
	return counts
}
