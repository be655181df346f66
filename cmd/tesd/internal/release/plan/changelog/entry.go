package changelog

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/tesd/tesd/cmd/tesd/internal/lazyregexp"
	"github.com/tesd/tesd/internal/version"
)

var (
	secondLevelVersion = lazyregexp.New(`\n## \[?v?\d+\.\d+\.\d`)
	listItem           = lazyregexp.New(`(?m)^ {0,4}[-*+] +\S.*`)
	placeholderItem    = lazyregexp.New(`^[ *+-]+TODO\b|^[ *+_(-]*(\\\[|TODO *([^\w ]|$)|(?i:nothing|none|no (unreleased )?changes|n/a|tb[ad])( changed| here| yet)*[\W_]*$)`)
	textLine           = lazyregexp.New(`(?m)^.*\pL.*`)
	openComparison     = lazyregexp.New(`(?m)(/compare/\S+?\.\.\.?)(?:HEAD|main|master)([)>]|$)`)
	unreleasedLink     = lazyregexp.New(`(?im)^((?:\[unreleased\]: +|#+ \[(?:\w+ \()?unreleased\)?\]\(|\.\. _unreleased: |\x60unreleased <)\S+/compare/)(\S+?)(\.\.\.?(?:HEAD|main|master|develop|\d+\.x))`)
)

// scaffolding matches what a changelog has even without notes. A heading of more than two words is a note by itself.
var scaffolding = lazyregexp.New(`(?m)<!--(?s:.*?)-->|^\.\. .*` + // comments
	`|^#+ [^\pL\n]*(\pL+[^\pL\n]*){0,2}$|^#+ <\w+>\w+( \w+)?</\w+>$|^\w\S*( \S+)?\n[-=~^+*]{3,} *$|^(\*\*|__)\w+( \w+)?:?(\*\*|__):?$` + // headings
	`|^\[.+\]: +\S+( +["'(].*)? *$|^\[.+\]\(\S+/compare/\S+\)$|</?\w[^>]*>|^\(\S+\)=$`) // links and their targets

// An Entry is what a release adds to a changelog.
type Entry struct {
	Version  string
	Replaces string                    // a version that was never released, whose section the entry takes over
	Previous version.Version           // the version before this one; zero if unknown
	Released func(version string) bool // reports whether any branch has released a version; can be nil
	Date     time.Time
	Tag      string
	Notes    []Note

	// Heading is the title, with the placeholders {version}, {tag} and {date}. If it is empty, the title follows that of
	// the latest release.
	Heading string

	Verbatim bool     // the notes that people wrote are already in the format of the changelog
	Extends  bool     // tesd has written the section before, so a commit that it cites has its note
	Stale    []string // the result of [Log.Unreleased] at the last final release; these lines do not describe this one
}

func (e Entry) isNew(line string) bool { return !slices.Contains(e.Stale, line) }

func (e Entry) wasReleased(version string) bool { return e.Released != nil && e.Released(version) }

// place returns the part of the text that an entry takes over, and the latest released section, which is the example for
// its style. A final version takes over the notes that people have collected under "Unreleased", or under a lower version
// that was never released.
func (l Log) place(e Entry) (s, example section) {
	s, found := l.find(e.Version)
	if !found {
		s, found = l.find(e.Replaces)
	}
	collects := l.label == "" && strings.Trim(e.Version, "0123456789.") == ""
	end := len(l.text)
	for next := range l.sections {
		if l.isSeriesOf(next, e.Version) {
			continue
		}
		v := version.ParseAny(next.version)
		due := collects && !v.IsZero() && v.Compare(version.ParseAny(e.Version)) <= 0
		sincePrevious := !e.Previous.IsZero() && v.Compare(e.Previous) > 0
		skipped := due && sincePrevious && !titleDate.MatchString(next.heading.words())
		awaitsRelease := (l.isUnreleased(next) || skipped) && !e.wasReleased(next.version)
		if next != s && !awaitsRelease {
			example, end = next, next.heading.start
			break
		}
		if due && !found {
			s, found = next, true
		}
	}
	if found {
		return s, example
	}
	end = l.startOfTargets(end)
	start := end
	if collects {
		start = l.startOfCollected(e, end)
	}
	return section{heading: heading{start: start}, body: start, end: end}, example
}

// isSeriesOf reports whether a section is only a heading such as "1.1" or "1.x", under which a version belongs.
func (l Log) isSeriesOf(s section, version string) bool {
	series := strings.TrimSuffix(s.version, ".x") + "."
	return strings.HasPrefix(version, series) && s.end < len(l.text) && strings.TrimSpace(l.body(s)) == ""
}

// startOfCollected returns the offset of the notes under "Unreleased" before end. If none of them is new, it returns end.
func (l Log) startOfCollected(e Entry, end int) int {
	for h := range l.headings() {
		if h.end > end {
			break
		}
		if unreleasedTitle.MatchString(h.words()) && slices.ContainsFunc(noteLines(l.text[h.end:end]), e.isNew) {
			return h.end
		}
	}
	return end
}

// noteLines returns the lines that people have written into a part of a changelog, whether as a list, a paragraph or a
// table. It leaves out the lines of a template, such as "Nothing yet".
func noteLines(part string) []string {
	text := scaffolding.ReplaceAllString(strings.ReplaceAll(part, "\r", ""), "")
	return slices.DeleteFunc(textLine.FindAllString(text, -1), placeholderItem.MatchString)
}

// noteItems returns the first line of each list item in the body of a section, except those of a template.
func noteItems(body string) []string {
	return slices.DeleteFunc(listItem.FindAllString(strings.ReplaceAll(body, "\r", ""), -1), placeholderItem.MatchString)
}

// heading returns the new heading of the section that [Log.place] has chosen for an entry.
func (l Log) heading(e Entry, s, example section, order dateOrder) heading {
	h := s.heading
	if s.version == "" {
		if h = cmp.Or(example.heading, l.defaultHeading(2)); l.levelVaries(h) {
			h.level = 2
		}
	}
	switch {
	case e.Heading != "":
		h.title = l.label + strings.NewReplacer("{version}", e.Version, "{tag}", e.Tag, "{date}", e.Date.UTC().Format(time.DateOnly)).Replace(e.Heading)
	case s.version != "" && (example.version == "" || !s.titleEndsInVersion()):
		h.title = unreleasedDate.ReplaceAllString(strings.ReplaceAll(h.title, s.version, e.Version), "")
	case example.version == "" || l.isAboutAnotherPackage(example, e):
		h.title = l.label + e.Version
	default:
		h.title = e.title(example, order)
	}
	return h
}

// titleEndsInVersion reports whether nothing but a word such as "unreleased" follows the version in the title.
func (s section) titleEndsInVersion() bool {
	title := strings.TrimRight(unreleasedDate.ReplaceAllString(s.heading.title, ""), "]")
	return strings.HasSuffix(title, strings.TrimSuffix(s.version, "-dev"))
}

// levelVaries reports whether the level of a heading depends on the size of its release. For
// example, conventional-changelog writes "# [1.2.0](URL)" but "## [1.2.1](URL)".
func (l Log) levelVaries(h heading) bool {
	if h.level == 1 {
		return strings.Contains(h.title, "](")
	}
	return h.level > 2 && !l.rst && secondLevelVersion.MatchString(l.text[h.end:])
}

// isAboutAnotherPackage reports whether the title of the example names something other than the package of an entry.
func (l Log) isAboutAnotherPackage(example section, e Entry) bool {
	if l.label != "" || example.label == "" || titlePrefix.MatchString(example.heading.words()) {
		return false
	}
	if version.ParseAny(example.version).Compare(e.Previous) == 0 {
		return false
	}
	// If the latest few titles all have the same name, it is the name of the product.
	const few = 3
	n := 0
	for s := range l.sections {
		if s.label != example.label {
			return true
		}
		if n++; n == few {
			break
		}
	}
	return false
}

// With returns the text with an entry. It changes nothing if the entry is there already. Of the other sections, it only
// removes tesd's comments from the previous version, where they have served their purpose.
func (l Log) With(e Entry) string {
	if l.onlyCR {
		l.onlyCR = false
		return strings.ReplaceAll(l.With(e), "\n", "\r")
	}
	newline := "\n"
	if first, _, _ := strings.Cut(l.text, "\n"); strings.HasSuffix(first, "\r") {
		newline = "\r\n"
	}
	s, example := l.place(e)
	h := l.heading(e, s, example, l.dateOrder(example))
	old := strings.TrimRight("\n"+strings.ReplaceAll(l.body(s), "\r\n", "\n"), "\n") + "\n"
	body := l.extendBody(e, old, h.level, withoutComments(l.body(example)), s.version == "" || l.isUnreleased(s))
	if s.version == e.Version && body == old && !l.isUnreleased(s) {
		return l.text
	}
	before, after := l.surroundings(e, s, example, newline)
	if after != "" {
		body += "\n"
	}
	text := before + strings.ReplaceAll(h.format(h.title)+body, "\n", newline) + after
	if example.version != "" && strings.ContainsAny(h.title, "]_") {
		text = l.defineLink(text, e, example, newline)
	}
	return text
}

// extendBody adds an entry to the body of a section, whose heading has the given level. example is the body of an earlier
// section. undated is set unless the section was written for a release.
func (l Log) extendBody(e Entry, old string, level int, example string, undated bool) string {
	body := unreleasedLine.ReplaceAllString(old, "\n")
	if e.Extends {
		e.Notes = withoutCited(e.Notes, body)
	}
	style := boldNotes
	switch {
	case l.rst:
		e.Notes = toRST(e, body)
	case l.plain:
		e.Notes = toPlainText(e.Notes)
	default:
		style = markdownStyle(level, body, example)
	}
	if undated && e.Tag != "" {
		body = openComparison.ReplaceAllString(body, "${1}"+strings.ReplaceAll(e.Tag, "$", "$$")+"${2}")
	}
	if line := e.dateLine(example); line != "" && undated {
		body = prepend(line, body)
	}
	return addNotes(body, renameHeadings(e.Notes, body+example), style, l.bullet())
}

// markdownStyle returns the style for the notes in the body of a section, whose heading has the given level.
func markdownStyle(level int, body, example string) noteStyle {
	switch {
	case level >= 3, strings.HasPrefix(strings.TrimSpace(example), "#### "):
		return level4Notes
	case level == 1 && strings.Contains(body+example, "\n## "):
		return level2Notes
	}
	return level3Notes
}

// surroundings returns the text before and after the section that an entry takes over, with the links that lead to it.
func (l Log) surroundings(e Entry, s, example section, newline string) (before, after string) {
	before, after = l.text[:s.heading.start], l.text[s.end:]
	if s.version == "" {
		for before != "" && !strings.HasSuffix(before, "\n"+newline) {
			before += newline
		}
		before += l.targetLike(example, e.Version)
	} else if s.version != e.Version {
		start := l.startOfTargets(len(before))
		before = before[:start] + strings.ReplaceAll(before[start:], s.version, e.Version)
		after = linkDefinition(s.version).ReplaceAllStringFunc(after, strings.NewReplacer(s.version, e.Version).Replace)
	}
	if e.Tag != "" && l.label == "" && !version.ParseAny(e.Version).IsPrerelease() {
		before, after = e.moveUnreleasedLink(before), e.moveUnreleasedLink(after)
		if l.rst {
			before = fitTitleLines(before, newline)
		}
	}
	return before, after
}

// targetLike returns a link target for a version if the example has exactly one, which contains its
// version. For 1.2.0, ".. _v1.1.0:" becomes ".. _v1.2.0:".
func (l Log) targetLike(example section, version string) string {
	target := l.text[l.startOfTargets(example.heading.start):example.heading.start]
	if example.version == "" || !strings.Contains(target, example.version) || strings.Contains(strings.TrimSpace(target), "\n") {
		return ""
	}
	return strings.ReplaceAll(target, example.version, version)
}

// moveUnreleasedLink makes the link of "Unreleased" compare from the tag of e. The tag of a nested
// Go module, such as api/v1.2.0, does not replace a tag of the root module.
//
//	[Unreleased]: .../compare/v1.1.0...HEAD  →  [Unreleased]: .../compare/v1.2.0...HEAD
func (e Entry) moveUnreleasedLink(text string) string {
	return unreleasedLink.ReplaceAllStringFunc(text, func(link string) string {
		m := unreleasedLink.FindStringSubmatch(link)
		if strings.Contains(e.Tag, "/") && !strings.Contains(m[2], "/") {
			return link
		}
		return m[1] + e.Tag + m[3]
	})
}

// prepend returns the body of a section with another first paragraph.
func prepend(paragraph, body string) string {
	return strings.TrimRight("\n\n"+paragraph+"\n\n"+strings.TrimLeft(body, "\n"), "\n") + "\n"
}
