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
// that title elsewhere. A heading of the second kind stays if it is all that the notes say.
func (l Log) withoutUnusedHeadings(notes string) string {
	listTitles := sync.OnceValue(l.listTitles)
	isUsual := func(h heading) bool { return categoryTitle.MatchString(h.words()) }
	if rest := withoutEmptyHeadings(notes, isUsual); !strings.Contains(rest, "\n") {
		return rest
	}
	return withoutEmptyHeadings(notes, func(h heading) bool { return isUsual(h) || listTitles()[h.title] })
}

// withoutEmptyHeadings removes the headings that have nothing below them, and that canGo accepts.
func withoutEmptyHeadings(notes string, canGo func(heading) bool) string {
	var kept []string // from the bottom
	end, levelBelow := len(notes), 0
	for _, h := range slices.Backward(slices.Collect(markdownHeadings(notes))) {
		isEmpty := levelBelow <= h.level && unfilled.MatchString(notes[h.end:end])
		if !isEmpty || !canGo(h) {
			kept = append(kept, notes[h.start:end])
			levelBelow = h.level
		}
		end = h.start
	}
	slices.Reverse(kept)
	return TrimBlankLines(notes[:end] + strings.Join(kept, ""))
}

// listTitles returns the titles of the headings that a list follows directly.
func (l Log) listTitles() map[string]bool {
	titles := make(map[string]bool)
	for h := range l.headings() {
		if firstBullet.MatchString(strings.TrimLeft(l.text[h.end:], "\r\n")) {
			titles[h.title] = true
		}
	}
	return titles
}
