package release

import (
	"cmp"
	"iter"
	"regexp"
	"strings"

	"github.com/tesd/tesd/internal/version"
)

// plannedMarker is a comment under the heading of a version that the manifest alone cannot announce: the package has its version only
// in tags, or no earlier release to compare the manifest with.
const plannedMarker = "version planned by tesd"

// A changelog is the text of a CHANGELOG.md, seen from one package.
type changelog struct {
	text  string
	label string // precedes the version in headings if several packages share the file
	rst   bool   // in reStructuredText
}

func (c changelog) headings() iter.Seq[heading] {
	if c.rst {
		return rstHeadings(c.text)
	}
	return markdownHeadings(c.text)
}

// A section is the part of a changelog about one release.
type section struct {
	heading   heading
	version   string // empty if the heading has only a date, or belongs to another package
	label     string
	body, end int
}

var (
	// versionTitle matches the titles of common tools, such as "1.2.3", "[1.2.3](url)" and "Version 1.2.3".
	versionTitle    = regexp.MustCompile(`^[\[*\x60]*(\S+[ @-])??\[?v?(\d+\.\d[\w.+!-]*|\d+$)`)
	datedTitle      = regexp.MustCompile(`\b\d{4}-\d\d-\d\d\b|\bv?\d+\.\d+\.\d+`)
	titlePrefix     = regexp.MustCompile(`^\[?((?:Version |Release )?v?)\d`)
	unreleasedTitle = regexp.MustCompile(`(?i)^\W*(unreleased\b|(upcoming|next)( release| version)?\W*$|(main|master|head|latest changes)\W*(unreleased\W*)?$)`)
	unreleasedDate  = regexp.MustCompile(`(?i)[ (\[*_/–—-]+(unreleased|not (yet )?released( yet)?|in development|tb[ad])[)\]*_]*$`)
	unreleasedLink  = regexp.MustCompile(`(?im)^((?:\[unreleased\]: +|#+ \[unreleased\]\()\S+/compare/)\S+?(\.\.\.?(?:HEAD|main|master))`)
)

// sections yields the sections from the top. "Unreleased" is none.
func (c changelog) sections(yield func(section) bool) {
	var (
		open  *section
		level = 3 // of the heading that the current part is under
	)
	for h := range c.headings() {
		m, unreleased := versionTitle.FindStringSubmatch(h.title), unreleasedTitle.MatchString(h.title)
		if m != nil && h.level == 1 && !strings.Contains(m[2], ".") && m[1] != c.label && !titlePrefix.MatchString(h.title) {
			m = nil // the title of the file, such as "base-64"
		}
		outer := h.level <= min(level, 2)
		// Some tools give patches a deeper heading, but a deeper "Python 3.14 support" is no release.
		starts := !unreleased && (m != nil && (m[1] == "" || m[1] == c.label || h.level <= level) || outer && datedTitle.MatchString(h.title))
		if open != nil && (starts || outer) {
			if open.end = h.start; c.rst {
				open.end -= len(rstTargets.FindString(c.text[open.body:h.start]))
			}
			if !yield(*open) {
				return
			}
			open = nil
		}
		if starts || unreleased {
			level = h.level
		}
		if starts {
			open = &section{heading: h, body: h.end, end: len(c.text)}
			if m != nil && (c.label == "" || c.label == m[1]) {
				open.label, open.version = m[1], m[2]
			}
		}
	}
	if open != nil {
		yield(*open)
	}
}

// find returns the section of a version. It skips a heading such as "Rust 0.11.0" below lower versions, which is about
// another product.
func (c changelog) find(text string) (section, bool) {
	if text == "" || !strings.Contains(c.text, parseLoosely(text).Final().String()) && !strings.Contains(c.text, text) {
		return section{}, false
	}
	want, _ := version.SemVer{}.Parse(text) // if it is invalid, nothing is lower
	passed := false
	for s := range c.sections {
		if strings.ReplaceAll(s.version, "-", "") == strings.ReplaceAll(text, "-", "") && (!passed || s.label == c.label) {
			return s, true
		}
		v, err := version.SemVer{}.Parse(s.version)
		passed = passed || err == nil && s.label == c.label && v.Compare(want) < 0
	}
	return section{}, false
}

// notes returns the notes of a version.
func (c changelog) notes(version string) []note {
	s, _ := c.find(version)
	return parseNotes(c.text[s.body:s.end])
}

// planned returns the newest version if it has the [plannedMarker].
func (c changelog) planned() string {
	for s := range c.sections {
		if s.version != "" && strings.Contains(c.text[s.body:s.end], plannedMarker) {
			return s.version
		} else if s.version != "" && !unreleasedDate.MatchString(s.heading.title) {
			break
		}
	}
	return ""
}

// An entry is what a release adds to a changelog.
type entry struct {
	version  string
	replaces string // a version that was never released, whose section is taken over
	tag      string
	notes    []note
	marked   bool // with the plannedMarker
}

// place returns the part of the text that an entry takes over, and its new heading. A final version takes over the notes
// that people have collected under "Unreleased", or under a lower version that is marked as unreleased.
func (c changelog) place(e entry) (s section, heading string) {
	rename := func(s section) (section, string) {
		title := strings.ReplaceAll(unreleasedDate.ReplaceAllString(s.heading.title, ""), s.version, e.version)
		return s, s.heading.format(title)
	}
	for _, v := range []string{e.version, e.replaces} {
		if s, ok := c.find(v); ok {
			return rename(s)
		}
	}
	final := c.label == "" && strings.Trim(e.version, "0123456789.") == ""
	if s.end, heading = len(c.text), "## "+c.label+e.version; c.rst {
		heading = c.label + e.version + "\n" + strings.Repeat("-", max(3, len(c.label+e.version)))
	}
	for next := range c.sections {
		if h := next.heading; !unreleasedDate.MatchString(h.title) {
			prefix := c.label
			if m := titlePrefix.FindStringSubmatch(h.title); m != nil {
				prefix = cmp.Or(prefix, m[1])
			}
			if h.level > 2 || strings.Contains(h.title, "](") { // the level depends on the size of the release
				h.level = 2
			}
			s.end, heading = h.start, h.format(prefix+e.version)
			break
		} else if final && next.version != "" && parseLoosely(next.version).Compare(parseLoosely(e.version)) <= 0 {
			return rename(next)
		}
	}
	s.end -= len(rstTargets.FindString(c.text[:s.end]))
	s.body = s.end
	for h := range c.headings() {
		if final && h.end <= s.end && unreleasedTitle.MatchString(h.title) && parseNotes(c.text[h.end:s.end]) != nil {
			s.body = h.end
			break
		}
	}
	s.heading.start = s.body
	return s, heading
}

// with returns the text with an entry. It changes no other section, and nothing at all if the entry is there already.
func (c changelog) with(e entry) string {
	newline := "\n"
	if first, _, _ := strings.Cut(c.text, "\n"); strings.HasSuffix(first, "\r") {
		newline = "\r\n"
	}
	s, heading := c.place(e)
	old := strings.TrimRight("\n"+strings.ReplaceAll(c.text[s.body:s.end], "\r\n", "\n"), "\n") + "\n"
	add, comment, body := addNotes, "<!-- "+plannedMarker+" -->", old
	if c.rst {
		add, comment = addRSTNotes, ".. "+plannedMarker
	}
	if rest, ok := strings.CutPrefix(body, "\n\nUnreleased\n"); ok {
		body = "\n" + rest
	}
	body = add(body, e.notes)
	if e.marked && !strings.Contains(body, plannedMarker) {
		body = strings.TrimRight("\n\n"+comment+"\n\n"+strings.TrimLeft(body, "\n"), "\n") + "\n"
	}
	if s.version == e.version && body == old && !unreleasedDate.MatchString(s.heading.title) {
		return c.text
	}
	before, after := c.text[:s.heading.start], c.text[s.end:]
	for strings.TrimPrefix(before, byteOrderMark) != "" && !strings.HasSuffix(before, "\n"+newline) {
		before += newline
	}
	if after != "" {
		body += "\n"
	}
	if e.tag != "" && c.label == "" && !parseLoosely(e.version).IsPrerelease() {
		link := "${1}" + strings.ReplaceAll(e.tag, "$", "$$") + "${2}"
		before, after = unreleasedLink.ReplaceAllString(before, link), unreleasedLink.ReplaceAllString(after, link)
	}
	return before + strings.ReplaceAll(heading+body, "\n", newline) + after
}
