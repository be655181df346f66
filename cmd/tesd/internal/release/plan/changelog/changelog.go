// Package changelog reads changelogs and adds entries to them, in the style that they already have. It handles Markdown,
// reStructuredText and plain text, and does no I/O.
package changelog

import (
	"iter"
	"path"
	"slices"
	"strings"
	"sync"

	"github.com/tesd/tesd/cmd/tesd/internal/lazyregexp"
	"github.com/tesd/tesd/internal/text/textfile"
	"github.com/tesd/tesd/internal/version"
)

// DefaultName is the name of a new changelog.
const DefaultName = "CHANGELOG.md"

// A Log is the text of a changelog, as one package sees it.
type Log struct {
	text  string
	label string // precedes the version in headings if several packages share the file
	rst   bool   // the file is not Markdown; plain text is treated as reStructuredText
	plain bool   // the headings have no markup

	onlyCR bool // the lines of the file end in carriage returns, which are line feeds in text

	index *index // see [Log.Indexed]
}

// minPlainHeadings is how many lines must start with a version before they count as headings. One can be a coincidence.
const minPlainHeadings = 2

// ParseFile is like [Parse] for the stored bytes of a file. A file that is no valid text lists nothing.
func ParseFile(name string, raw []byte) Log {
	text, _, _ := textfile.Decode(raw)
	return Parse(name, string(text))
}

// Parse detects the format of a changelog. Of the formats that the file name allows, it picks the first in which the
// text lists versions.
func Parse(name, text string) Log {
	if strings.Contains(text, "\r") && !strings.Contains(text, "\n") {
		l := Parse(name, strings.ReplaceAll(text, "\r", "\n"))
		l.onlyCR = true
		return l
	}
	ext := strings.ToLower(path.Ext(name))
	rst := ext != ".md" && ext != ".markdown"
	for _, l := range []Log{{text: text, rst: rst}, {text: text, rst: ext == ".rst"}} {
		if l.listsAtLeast(1) {
			return l
		}
	}
	if l := (Log{text: text, rst: rst, plain: true}); l.listsAtLeast(minPlainHeadings) {
		return l
	}
	return Log{text: text, rst: rst}
}

func (l Log) listsAtLeast(n int) bool {
	for s := range l.sections {
		if s.version != "" {
			n--
		}
		if n == 0 {
			return true
		}
	}
	return false
}

// For returns the changelog as seen by a package whose name precedes its versions. An empty name changes nothing.
func (l Log) For(name string) Log {
	if name != "" {
		l.label = name + " "
	}
	return l
}

// String returns the text.
func (l Log) String() string { return l.text }

func (l Log) headings() iter.Seq[heading] {
	switch {
	case l.plain:
		return plainHeadings(l.text)
	case l.rst:
		return rstHeadings(l.text)
	}
	return markdownHeadings(l.text)
}

// defaultHeading returns the style of level 1 or 2 for a file that has no example.
func (l Log) defaultHeading(level int) heading {
	if l.rst {
		return heading{level: level, underline: "=-"[level-1 : level]}
	}
	return heading{level: level}
}

// A Title is the heading of one release.
type Title struct {
	Version     string // empty if the heading has only a date
	Name        string // the word before the version, which may be the name of a package
	VersionOnly bool   // nothing but "Version", "Release" or "v" precedes the version
}

// Titles yields the headings of the releases, from the top.
func (l Log) Titles(yield func(Title) bool) {
	for s := range l.sections {
		if !yield(Title{s.version, labelName(s.label), titlePrefix.MatchString(s.heading.words())}) {
			return
		}
	}
}

var dottedNumber = lazyregexp.New(`\d\.\d|\d+, \d+, \d+`)

// Introduction returns the text above the first heading that has a version or says "Unreleased". If there is no such
// heading, it returns the whole text and false.
func (l Log) Introduction() (text string, hasReleases bool) {
	for h := range l.headings() {
		if unreleasedTitle.MatchString(h.words()) || dottedNumber.MatchString(h.words()) {
			return l.text[:h.start], true
		}
	}
	return l.text, false
}

// An index has what reading a section needs from the rest of the changelog.
type index struct {
	listings    map[string][]listing // by their versions, [withoutDash]
	lists       func() map[string]int
	definitions func() []definedLabel
}

// Indexed returns the changelog for a caller that reads many sections, and edits none. Otherwise,
// each section costs another pass over the text.
func (l Log) Indexed() Log {
	l.index = &index{make(map[string][]listing), sync.OnceValue(l.countLists), sync.OnceValue(l.definitions)}
	for s := range l.listings {
		key := withoutDash(s.version)
		l.index.listings[key] = append(l.index.listings[key], s)
	}
	return l
}

// A listing is a section with the lowest of the package's versions above it, which may be zero.
type listing struct {
	section
	lowestAbove version.Version
}

func (l Log) listings(yield func(listing) bool) {
	var lowest version.Version
	for s := range l.sections {
		if !yield(listing{s, lowest}) {
			return
		}
		v, err := version.SemVer{}.Parse(s.version)
		if err == nil && s.label == l.label && (lowest.IsZero() || v.Compare(lowest) < 0) {
			lowest = v
		}
	}
}

// find returns the section of a version. It skips a heading such as "Rust 0.11.0" below lower versions, which is about
// another product.
func (l Log) find(text string) (section, bool) {
	key, listings := withoutDash(text), l.listings
	switch {
	case text == "":
		return section{}, false
	case l.index != nil:
		listings = slices.Values(l.index.listings[key])
	case !strings.Contains(l.text, version.ParseAny(text).Final().String()) && !strings.Contains(l.text, text):
		return section{}, false
	}
	want, _ := version.SemVer{}.Parse(text) // if it is invalid, nothing is lower
	for s := range listings {
		isBelowLower := !s.lowestAbove.IsZero() && s.lowestAbove.Compare(want) < 0
		if withoutDash(s.version) == key && (s.label == l.label || !isBelowLower) {
			return s.section, true
		}
	}
	return section{}, false
}

var optionalDash = lazyregexp.New(`-([a-z])`)

// withoutDash gives 1.0.0-rc1 and 1.0.0rc1 the same spelling.
func withoutDash(text string) string { return optionalDash.ReplaceAllString(text, "$1") }

// Has reports whether a version has a section.
func (l Log) Has(version string) bool {
	_, ok := l.find(version)
	return ok
}

// Latest returns the first version that the changelog lists, or "".
func (l Log) Latest() string {
	for s := range l.sections {
		if s.version != "" {
			return s.version
		}
	}
	return ""
}

// IsOldestFirst reports whether the second release is higher than the first, and most of the others
// go on like that. A hotfix at the top is therefore no sign of that order.
func (l Log) IsOldestFirst() bool {
	var above version.Version
	label, rises := "", 0
	for s := range l.sections {
		v := version.ParseAny(s.version)
		switch {
		case v.IsZero(), strings.TrimSpace(l.body(s)) == "": // such as the heading of a series
			continue
		case v.IsPrerelease(): // a change of its name need not go up
			continue
		case above.IsZero():
			label = s.label
		case s.label != label: // another package
			continue
		case v.Compare(above) > 0:
			rises++
		case rises == 0:
			return false
		default:
			rises--
		}
		above = v
	}
	return rises > 0
}

// Unreleased returns the lines of the notes between the heading "Unreleased" and the first release.
func (l Log) Unreleased() []string {
	start, end := l.unreleasedPart()
	return noteLines(l.text[start:end])
}

// UnreleasedMarkdown returns the lines below "Unreleased", without the placeholders of a template
// and the comments of reStructuredText. Every heading has the form "### Title".
func (l Log) UnreleasedMarkdown() []string {
	start, end := l.unreleasedPart()
	text := ""
	for h := range l.headings() {
		if h.end > end {
			break
		}
		if h.start >= start {
			text += l.text[start:h.start] + strings.Repeat("#", h.level) + " " + h.words() + "\n"
			start = h.end
		}
	}
	isPlaceholder := func(line string) bool { return placeholderItem.MatchString(line) || strings.HasPrefix(line, ".. ") }
	return slices.DeleteFunc(strings.Split(text+l.text[start:end], "\n"), isPlaceholder)
}

// unreleasedPart returns the offsets of the text between the heading "Unreleased" and the first release.
func (l Log) unreleasedPart() (start, end int) {
	end = len(l.text)
	for s := range l.sections {
		end = s.heading.start
		break
	}
	for h := range l.headings() {
		if h.end > end {
			break
		}
		if unreleasedTitle.MatchString(h.words()) {
			return h.end, end
		}
	}
	return end, end
}

// Announced returns the versions above last that already have notes under an undated heading, such
// as "## 1.3.0 (unreleased)". These can raise the next version, so only a list counts as notes: a
// paragraph may just say "In development".
func (l Log) Announced(last version.Version) (versions []version.Version) {
	for s := range l.sections {
		v := version.ParseAny(strings.TrimSuffix(s.version, "-dev"))
		if v.Compare(last) <= 0 {
			break
		} else if !titleDate.MatchString(s.heading.words()) && len(noteItems(l.body(s))) > 0 {
			versions = append(versions, v)
		}
	}
	return versions
}

// Notes returns the list items of a version.
func (l Log) Notes(version string) []Note { return l.Body(version).Notes() }

// Newest returns the first version that accepts holds for, or "". It only looks below drafts, such
// as "## 2.0.0 (unreleased)".
func (l Log) Newest(accepts func(version string, isDraft bool) bool) string {
	for s := range l.sections {
		switch {
		case s.version == "":
		case accepts(s.version, l.isUnreleased(s)):
			return s.version
		case !l.isUnreleased(s):
			return ""
		}
	}
	return ""
}
