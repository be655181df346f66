package changelog

import (
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/lazyregexp"
)

// A section is the part of a changelog about one release.
type section struct {
	heading   heading
	version   string // empty if the heading has only a date, or belongs to another package
	label     string
	body, end int
}

var (
	// versionTitle matches the titles of common tools, such as "1.2.3", "[1.2.3](url)" and "Version 1.2.3".
	versionTitle    = lazyregexp.New(`^(?:<[^>]*>|[^[:ascii:]\pL] *)*(?:\[?\d{4}-\d\d-\d\d[] :,(-]+)?[\[*\x60]*((?i:(?:what.s new|new|changes|changelog|release notes) (?:in|for) )?(?:[^\s(]+(?: - |[ @-])(?i:version |release )?)??)\[?v?(\d+\.\d[\w.+!-]*|\d+$)`)
	datedTitle      = lazyregexp.New(`\b\d{4}-\d\d-\d\d\b|\bv?\d+\.\d+\.\d+|\b` + month + `.{1,8}\d{4}\b`)
	targets         = lazyregexp.New(`(?m)(^(\.\. _.*:|<(a|span) (name|id)=[^>]*>(</\w+>)?|\(\S+\)=)\s*\n)+\z`) // link targets, which belong to the next title
	titlePrefix     = lazyregexp.New(`^\[?((?:Version |Release )?v?)\d`)
	unreleasedTitle = lazyregexp.New(`(?i)^\W*(version |[\w-]+ - \W*)?(unreleased\b|(upcoming|v?next|pending|dev|(in )?development)( release| version| changes)?\W*$|(main|master|head|latest changes|next|dev)(\]\(.*|\W*(unreleased\b|$)))`)
	unreleasedDate  = lazyregexp.New(`(?i)[ (\[*_/.,:–—-]+(unreleased|not (yet )?released( yet)?|(in|under) (development|progress)|upcoming|pending|\(pre-?release|tb[ad]|[\dxy?]{4}[-/][\dxm?]{2}[-/][xd?]{2})[)\]*_:]*$|-dev$`)
	unreleasedLine  = lazyregexp.New(`(?i)\A\s*[(*_]*(release date: )?(unreleased|not (yet )?released( yet)?|release date: tb[ad]|released yyyy-mm-dd)[).*_]*\r?\n`)
)

// body returns the text of a section below its heading.
func (l Log) body(s section) string { return l.text[s.body:s.end] }

// sections yields the sections from the top. The part under "Unreleased" is not a section.
//
// A heading such as "Migration" can have the same level as the releases. Between two releases, it belongs to the upper one.
// After the last release, it starts an appendix.
func (l Log) sections(yield func(section) bool) {
	var open *section
	current := part{level: 3}
	for h := range l.headings() {
		r := l.roleOf(h, current)
		if open != nil && (r.startsRelease || r.isOuter) {
			end := max(open.body, l.startOfTargets(h.start))
			if !r.startsPart() && h.level == open.heading.level {
				open.end = min(open.end, end) // unless a release follows
				continue
			}
			if h.level > open.heading.level { // a heading such as "Older releases" belongs to those below it
				end = min(end, open.end)
			}
			open.end = end
			if !yield(*open) {
				return
			}
			open = nil
		}
		current = current.after(h, r)
		if r.startsRelease {
			open = &section{heading: h, body: h.end, end: len(l.text)}
			if l.label == "" || l.label == r.label {
				open.label, open.version = r.label, r.version
			}
		}
	}
	if open != nil {
		yield(*open)
	}
}

// A part is the text under the heading of a release or under "Unreleased", which decides what the next heading means.
type part struct {
	level    int  // of its heading
	hasNotes bool // that heading is "Unreleased" or a single release, and not a series such as "1.x"
}

// after returns the part that the text below a heading belongs to.
func (p part) after(h heading, r role) part {
	switch {
	case r.startsPart():
		isSingleRelease := strings.Contains(r.version, ".") && !strings.HasSuffix(r.version, ".x")
		return part{level: h.level, hasNotes: r.isUnreleased || isSingleRelease}
	case r.isOuter:
		return part{level: p.level}
	}
	return p
}

// A role is what a heading means at its place in a changelog.
type role struct {
	label, version string // see [Log.splitTitle]
	startsRelease  bool
	isUnreleased   bool
	isOuter        bool // it is too high to be a subheading of the current part
}

func (r role) startsPart() bool { return r.startsRelease || r.isUnreleased }

// roleOf returns the role of a heading that follows a part.
func (l Log) roleOf(h heading, above part) role {
	r := role{isUnreleased: unreleasedTitle.MatchString(h.words()), isOuter: h.level <= min(above.level, 2)}
	r.label, r.version = l.splitTitle(h)
	// Some tools give patches a deeper heading, but a deeper "Python 3.14 support" is not a release.
	isDeeper := h.level > above.level
	namesRelease := r.version != "" && (r.label == "" || r.label == l.label || !isDeeper)
	datesRelease := r.isOuter && h.hasDigit() && datedTitle.MatchString(h.words())
	isTopic := namesRelease && above.hasNotes && isDeeper && h.isTopic()
	r.startsRelease = !r.isUnreleased && !isTopic && (namesRelease || datesRelease)
	return r
}

var topicTitle = lazyregexp.New(`^v?\d+\.\d+( \pL|\.0 \p{Ll})\D*$`)

// isTopic reports whether the version at the start of a title is only part of a phrase, as in "2.0 migration".
func (h heading) isTopic() bool {
	return topicTitle.MatchString(h.words()) && !unreleasedDate.MatchString(h.words())
}

// splitTitle returns the version in a heading and the text before it: "ui@1.2.0 (2026-01-02)" has
// the label "ui@" and the version "1.2.0". Both are empty if the heading has no version.
func (l Log) splitTitle(h heading) (label, version string) {
	if !h.hasDigit() {
		return "", ""
	}
	m := versionTitle.FindStringSubmatch(withoutLeadingDate(h.words()))
	if m == nil {
		return "", ""
	}
	label, version = m[1], m[2]
	// A number without dots can be part of the title of the file, such as "base-64", or of a date.
	ambiguous := !strings.Contains(version, ".") && (h.level == 1 || datedTitle.MatchString(h.words()))
	if ambiguous && label != l.label && !titlePrefix.MatchString(h.words()) {
		return "", ""
	}
	if l.label != "" && labelName(label)+" " == l.label {
		label = l.label
	}
	return label, version
}

// startOfTargets returns where the link targets above the heading at offset start, or offset if
// there are none. A target is a line such as ".. _v1.2.0:" or <a name="1.2.0"></a>.
func (l Log) startOfTargets(offset int) int {
	const maxTargets = 200 // bytes
	above := l.text[max(0, offset-maxTargets):offset]
	if !strings.ContainsAny(above, "_=") { // every target has one of these, and the pattern is slow
		return offset
	}
	return offset - len(targets.FindString(above))
}

// labelName returns the name in the text that precedes the version in a title.
func labelName(label string) string { return strings.TrimRight(label, "`]* @-") }

// isUnreleased reports whether the title or the first line of a section says that it is not
// released yet. Examples are "1.2.0 (unreleased)", "1.2.0-dev" and "Release date: TBD".
func (l Log) isUnreleased(s section) bool {
	return unreleasedDate.MatchString(s.heading.words()) || unreleasedLine.MatchString(l.body(s))
}
