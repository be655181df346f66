package release

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/tesd/tesd/internal/version"
)

var (
	secondLevelVersion = regexp.MustCompile(`\n## \[?v?\d+\.\d+\.\d`)
	listItem           = regexp.MustCompile(`(?m)^ {0,4}[-*+] +\S.*`)
	placeholderItem    = regexp.MustCompile(`^[ *+-]+(\\\[|TODO\b|(?i:nothing|none|no changes|n/a|tb[ad])( changed| here| yet)*\W*$)`)
	openComparison     = regexp.MustCompile(`(?m)(/compare/\S+?\.\.\.?)(?:HEAD|main|master)([)>]|$)`)
	unreleasedLink     = regexp.MustCompile(`(?im)^((?:\[unreleased\]: +|#+ \[(?:\w+ \()?unreleased\)?\]\(|\.\. _unreleased: |\x60unreleased <)\S+/compare/)(\S+?)(\.\.\.?(?:HEAD|main|master|develop|\d+\.x))`)
)

// An entry is what a release adds to a changelog.
type entry struct {
	version   string
	replaces  string                    // a version that was never released, whose section is taken over
	previous  version.Version           // zero if unknown
	released  func(version string) bool // on any branch; can be nil
	date      time.Time
	tag       string
	notes     []note
	fragments bool     // the notes that people wrote are in the format of the changelog
	marked    bool     // with the plannedMarker
	shipped   []string // the items that the changelog had under "Unreleased" at the last final release
}

func (e entry) isNew(item string) bool { return !slices.Contains(e.shipped, item) }

// place returns the part of the text that an entry takes over, and the latest released section, which is the example for
// its style. A final version takes over the notes that people have collected under "Unreleased", or under a lower version
// that was never released.
func (c changelog) place(e entry) (s, example section) {
	s, found := c.find(e.version)
	if !found {
		s, found = c.find(e.replaces)
	}
	final, end := c.label == "" && strings.Trim(e.version, "0123456789.") == "", len(c.text)
	for next := range c.sections {
		if series := strings.TrimSuffix(next.version, ".x") + "."; strings.HasPrefix(e.version, series) && next.end < len(c.text) && strings.TrimSpace(c.text[next.body:next.end]) == "" {
			continue // the entry belongs under this heading
		}
		v := parseLoosely(next.version)
		due := final && !v.IsZero() && v.Compare(parseLoosely(e.version)) <= 0
		skipped := due && !e.previous.IsZero() && v.Compare(e.previous) > 0 && !titleDate.MatchString(next.heading.title)
		if next != s && (!c.isUnreleased(next) && !skipped || e.released != nil && e.released(next.version)) {
			example, end = next, next.heading.start
			break
		} else if due && !found {
			s, found = next, true
		}
	}
	if found {
		return s, example
	}
	end = c.startOfTargets(end)
	s = section{body: end, end: end}
	for h := range c.headings() {
		if h.end > end || !final {
			break
		} else if unreleasedTitle.MatchString(h.title) && slices.ContainsFunc(noteItems(c.text[h.end:end]), e.isNew) {
			s.body = h.end
			break
		}
	}
	s.heading.start = s.body
	return s, example
}

// noteItems returns the first line of each list item in the body of a section, except those of a template.
func noteItems(body string) []string {
	return slices.DeleteFunc(listItem.FindAllString(strings.ReplaceAll(body, "\r", ""), -1), placeholderItem.MatchString)
}

// heading returns the new heading of the section that [changelog.place] has chosen for an entry.
func (c changelog) heading(e entry, s, example section) heading {
	h := cmp.Or(example.heading, c.defaultHeading(2))
	switch {
	case s.version != "" && (example.version == "" || !strings.HasSuffix(strings.TrimRight(unreleasedDate.ReplaceAllString(s.heading.title, ""), "]"), strings.TrimSuffix(s.version, "-dev"))):
		h = s.heading
		h.title = unreleasedDate.ReplaceAllString(strings.ReplaceAll(h.title, s.version, e.version), "")
		return h
	case s.version != "":
		h = s.heading
	case h.level > 2 && !c.rst && secondLevelVersion.MatchString(c.text[h.end:]), h.level == 1 && strings.Contains(h.title, "]("): // the level depends on the size of the release
		h.level = 2
	}
	// The latest section may be about another package.
	foreign := example.label != "" && !titlePrefix.MatchString(example.heading.title) && parseLoosely(example.version).Compare(e.previous) != 0
	if h.title = e.title(example); example.version == "" || foreign && c.label == "" && !c.onlyAbout(example.label) {
		h.title = c.label + e.version
	}
	return h
}

// onlyAbout reports whether the latest sections all have a label.
func (c changelog) onlyAbout(label string) bool {
	n := 0
	for s := range c.sections {
		if n++; s.label != label || n > precedents {
			return s.label == label
		}
	}
	return true
}

// with returns the text with an entry. It changes no other section, and nothing at all if the entry is there already.
func (c changelog) with(e entry) string {
	newline := "\n"
	if first, _, _ := strings.Cut(c.text, "\n"); strings.HasSuffix(first, "\r") {
		newline = "\r\n"
	}
	s, example := c.place(e)
	h := c.heading(e, s, example)
	old := strings.TrimRight("\n"+strings.ReplaceAll(c.text[s.body:s.end], "\r\n", "\n"), "\n") + "\n"
	body := c.body(e, old, h.level, c.text[example.body:example.end], s.version == "" || c.isUnreleased(s))
	if s.version == e.version && body == old && !c.isUnreleased(s) {
		return c.text
	}
	before, after := c.surroundings(e, s, example, newline)
	if after != "" {
		body += "\n"
	}
	text := before + strings.ReplaceAll(h.format(h.title)+body, "\n", newline) + after
	if example.version != "" && strings.ContainsAny(h.title, "]_") {
		text = e.defineLink(text, example, newline)
	}
	return text
}

// body adds an entry to the body of a section, whose heading has the given level. example is the body of an earlier
// section. undated is set unless the section was written for a release.
func (c changelog) body(e entry, old string, level int, example string, undated bool) string {
	style, comment, body := level3Notes, "<!-- "+plannedMarker+" -->", unreleasedLine.ReplaceAllString(old, "\n")
	switch {
	case c.rst:
		style, comment, e.notes = boldNotes, ".. "+plannedMarker, toRST(e, body)
	case c.plain:
		style = boldNotes
	case level >= 3, strings.HasPrefix(strings.TrimSpace(example), "#### "):
		style = level4Notes
	case level == 1 && strings.Contains(body+example, "\n## "):
		style = level2Notes
	}
	if undated && e.tag != "" {
		body = openComparison.ReplaceAllString(body, "${1}"+strings.ReplaceAll(e.tag, "$", "$$")+"${2}")
	}
	if line := e.dateLine(example); line != "" && undated {
		body = prepend(line, body)
	}
	body = addNotes(body, renameHeadings(e.notes, body+example), style)
	switch {
	case !e.marked || strings.Contains(body, plannedMarker):
		return body
	case c.rst && strings.HasPrefix(strings.TrimLeft(body, "\n"), " "): // indented text would continue the comment
		return body + "\n" + comment + "\n"
	}
	return prepend(comment, body)
}

// surroundings returns the text before and after the section that an entry takes over, with the links that lead to it.
func (c changelog) surroundings(e entry, s, example section, newline string) (before, after string) {
	before, after = c.text[:s.heading.start], c.text[s.end:]
	if s.version != "" && s.version != e.version {
		start := c.startOfTargets(len(before))
		before = before[:start] + strings.ReplaceAll(before[start:], s.version, e.version)
		after = linkDefinition(s.version).ReplaceAllStringFunc(after, strings.NewReplacer(s.version, e.version).Replace)
	}
	for s.version == "" && strings.TrimPrefix(before, byteOrderMark) != "" && !strings.HasSuffix(before, "\n"+newline) {
		before += newline
	}
	if t := c.text[c.startOfTargets(example.heading.start):example.heading.start]; s.version == "" && example.version != "" &&
		strings.Contains(t, example.version) && !strings.Contains(strings.TrimSpace(t), "\n") {
		before += strings.ReplaceAll(t, example.version, e.version)
	}
	if e.tag != "" && c.label == "" && !parseLoosely(e.version).IsPrerelease() {
		before, after = e.moveUnreleasedLink(before), e.moveUnreleasedLink(after)
	}
	return before, after
}

// moveUnreleasedLink makes the comparison under "Unreleased" start at the tag of e. In a changelog that Go modules share,
// it keeps to the tags of the root.
func (e entry) moveUnreleasedLink(text string) string {
	return unreleasedLink.ReplaceAllStringFunc(text, func(link string) string {
		m := unreleasedLink.FindStringSubmatch(link)
		if strings.Contains(e.tag, "/") && !strings.Contains(m[2], "/") {
			return link
		}
		return m[1] + e.tag + m[3]
	})
}

// prepend returns the body of a section with another first paragraph.
func prepend(paragraph, body string) string {
	return strings.TrimRight("\n\n"+paragraph+"\n\n"+strings.TrimLeft(body, "\n"), "\n") + "\n"
}
