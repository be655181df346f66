package release

import (
	"iter"
	"path"
	"regexp"
	"strings"

	"github.com/tesd/tesd/internal/version"
)

// plannedMarker is a comment under the heading of a version that the manifest alone cannot announce: the package has its version only
// in tags, or no earlier release to compare the manifest with.
const plannedMarker = "version planned by tesd"

// A changelog is the text of a file with release notes, seen from one package.
type changelog struct {
	text  string
	label string // precedes the version in headings if several packages share the file
	rst   bool   // not in Markdown; plain text is treated as reStructuredText
	plain bool   // its headings have no markup
}

// newChangelog detects the format of a file. Of those that its name allows, it is the first in which it lists versions.
func newChangelog(name, text string) changelog {
	ext := strings.ToLower(path.Ext(name))
	rst := ext != ".md" && ext != ".markdown"
	for _, c := range []changelog{{text: text, rst: rst}, {text: text, rst: ext == ".rst"}, {text: text, rst: rst, plain: true}} {
		listed := 0
		for s := range c.sections {
			if s.version != "" {
				listed++
			}
			if listed >= precedents || listed > 0 && !c.plain {
				return c
			}
		}
	}
	return changelog{text: text, rst: rst}
}

func (c changelog) headings() iter.Seq[heading] {
	switch {
	case c.plain:
		return plainHeadings(c.text)
	case c.rst:
		return rstHeadings(c.text)
	}
	return markdownHeadings(c.text)
}

// defaultHeading returns the style of level 1 or 2 for a file that has no example.
func (c changelog) defaultHeading(level int) heading {
	if c.rst {
		return heading{level: level, underline: "=-"[level-1 : level]}
	}
	return heading{level: level}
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
	versionTitle    = regexp.MustCompile(`^(?:<[^>]*>|[^[:ascii:]\pL] *)*(?:\[?\d{4}-\d\d-\d\d[] :,(-]+)?[\[*\x60]*((?i:(?:what.s new|new|changes|changelog|release notes) (?:in|for) )?(?:[^\s(]+(?: - |[ @-])(?i:version |release )?)??)\[?v?(\d+\.\d[\w.+!-]*|\d+$)`)
	datedTitle      = regexp.MustCompile(`\b\d{4}-\d\d-\d\d\b|\bv?\d+\.\d+\.\d+|\b` + month + `.{1,8}\d{4}\b`)
	targets         = regexp.MustCompile(`(?m)(^(\.\. _.*:|<(a|span) (name|id)=[^>]*>(</\w+>)?|\(\S+\)=)\s*\n)+\z`) // they belong to the title that follows
	optionalDash    = regexp.MustCompile(`-([a-z])`)
	titlePrefix     = regexp.MustCompile(`^\[?((?:Version |Release )?v?)\d`)
	unreleasedTitle = regexp.MustCompile(`(?i)^\W*(version |[\w-]+ - \W*)?(unreleased\b|(upcoming|v?next|pending|dev|(in )?development)( release| version| changes)?\W*$|(main|master|head|latest changes|next|dev)(\]\(.*|\W*(unreleased\b|$)))`)
	unreleasedDate  = regexp.MustCompile(`(?i)[ (\[*_/.,:–—-]+(unreleased|not (yet )?released( yet)?|(in|under) (development|progress)|upcoming|pending|\(pre-?release|tb[ad]|[\dxy?]{4}[-/][\dxm?]{2}[-/][xd?]{2})[)\]*_:]*$|-dev$`)
	unreleasedLine  = regexp.MustCompile(`(?i)\A\s*[(*_]*(release date: )?(unreleased|not (yet )?released( yet)?|release date: tb[ad]|released yyyy-mm-dd)[).*_]*\r?\n`)
)

// sections yields the sections from the top. "Unreleased" is none.
func (c changelog) sections(yield func(section) bool) {
	var (
		open  *section
		level = 3 // of the heading that the current part is under
	)
	for h := range c.headings() {
		m, unreleased := versionTitle.FindStringSubmatch(h.title), unreleasedTitle.MatchString(h.title)
		if m != nil && (h.level == 1 || datedTitle.MatchString(h.title)) && !strings.Contains(m[2], ".") && m[1] != c.label && !titlePrefix.MatchString(h.title) {
			m = nil // the title of the file, such as "base-64", or a month
		}
		if m != nil && c.label != "" && labelName(m[1])+" " == c.label {
			m[1] = c.label
		}
		outer := h.level <= min(level, 2)
		// Some tools give patches a deeper heading, but a deeper "Python 3.14 support" is no release.
		starts := !unreleased && (m != nil && (m[1] == "" || m[1] == c.label || h.level <= level) || outer && datedTitle.MatchString(h.title))
		if open != nil && (starts || outer) {
			open.end = max(open.body, c.startOfTargets(h.start))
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

// startOfTargets returns the offset of the link targets that precede the heading at an offset.
func (c changelog) startOfTargets(offset int) int {
	return offset - len(targets.FindString(c.text[max(0, offset-200):offset]))
}

// labelName returns the name in what precedes the version in a title.
func labelName(label string) string { return strings.TrimRight(label, "`]* @-") }

// isUnreleased reports whether the title or the first line of a section says that it is not released yet.
func (c changelog) isUnreleased(s section) bool {
	return unreleasedDate.MatchString(s.heading.title) || unreleasedLine.MatchString(c.text[s.body:s.end])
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
		if optionalDash.ReplaceAllString(s.version, "$1") == optionalDash.ReplaceAllString(text, "$1") && (!passed || s.label == c.label) {
			return s, true
		}
		v, err := version.SemVer{}.Parse(s.version)
		passed = passed || err == nil && s.label == c.label && v.Compare(want) < 0
	}
	return section{}, false
}

// latest returns the first version that the changelog lists, or "".
func (c changelog) latest() string {
	for s := range c.sections {
		if s.version != "" {
			return s.version
		}
	}
	return ""
}

// unreleased returns the items between the heading "Unreleased" and the first section.
func (c changelog) unreleased() []string {
	end := len(c.text)
	for s := range c.sections {
		end = s.heading.start
		break
	}
	for h := range c.headings() {
		if h.end > end {
			break
		} else if unreleasedTitle.MatchString(h.title) {
			return noteItems(c.text[h.end:end])
		}
	}
	return nil
}

// announced returns the versions above last for which people have already collected notes.
func (c changelog) announced(last version.Version) (versions []version.Version) {
	for s := range c.sections {
		v := parseLoosely(strings.TrimSuffix(s.version, "-dev"))
		if v.Compare(last) <= 0 {
			break
		} else if !titleDate.MatchString(s.heading.title) && len(noteItems(c.text[s.body:s.end])) > 0 {
			versions = append(versions, v)
		}
	}
	return versions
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
		} else if s.version != "" && !c.isUnreleased(s) {
			break
		}
	}
	return ""
}
