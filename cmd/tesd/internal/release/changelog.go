package release

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"github.com/tesd/tesd/internal/version"
)

// The headings of notes. Changesets keep those of Changesets.
const (
	headingBreaking     = "Breaking Changes"
	headingMajor        = "Major Changes"
	headingFeatures     = "Features"
	headingMinor        = "Minor Changes"
	headingFixes        = "Bug Fixes"
	headingPatch        = "Patch Changes"
	headingPerformance  = "Performance"
	headingOther        = "Other Changes"
	headingDependencies = "Updated Dependencies"
)

func headingRank(heading string) int {
	return slices.Index([]string{
		headingBreaking, headingMajor, headingFeatures, headingMinor, headingFixes, headingPatch, headingPerformance,
		headingOther, headingDependencies,
	}, heading)
}

// plannedMarker follows the heading of a version that the manifest alone cannot announce: the package has its version only
// in tags, or no earlier release to compare the manifest with.
const plannedMarker = "<!-- version planned by tesd -->"

// A note is one item of a changelog, in Markdown.
type note struct{ heading, text string }

var commitSuffix = regexp.MustCompile(`(?m) \([0-9a-f]{7}\)$`)

// key identifies a note, even after a formatter has rewrapped it or a person has reworded the note of a commit.
func (n note) key() string {
	if n.heading == headingDependencies {
		name, _, _ := strings.Cut(n.text, " ")
		return name
	}
	return cmp.Or(commitSuffix.FindString(n.text), strings.Join(strings.Fields(n.text), " "))
}

func (n note) item() string {
	lines := strings.Split(n.text, "\n")
	for i := 1; i < len(lines); i++ {
		if lines[i] != "" {
			lines[i] = "  " + lines[i]
		}
	}
	return "- " + strings.Join(lines, "\n") + "\n"
}

// sortNotes returns the notes in the order of their headings, without empty and repeated ones.
func sortNotes(notes []note) (sorted []note) {
	seen := map[string]bool{"": true}
	for _, n := range notes {
		if key := n.key(); !seen[key] {
			seen[key], sorted = true, append(sorted, n)
		}
	}
	slices.SortStableFunc(sorted, func(a, b note) int { return headingRank(a.heading) - headingRank(b.heading) })
	return sorted
}

// formatNotes returns the body of a section. Unless it is empty, it starts with a blank line.
func formatNotes(notes []note) string {
	var b strings.Builder
	notes = sortNotes(notes)
	for i, n := range notes {
		if i == 0 || n.heading != notes[i-1].heading {
			b.WriteString("\n### " + cmp.Or(n.heading, "Changes") + "\n\n")
		}
		b.WriteString(n.item())
	}
	return b.String()
}

// parseNotes is the inverse of formatNotes. It skips text outside of lists.
func parseNotes(body string) (notes []note) {
	heading, inItem := "", false
	for line := range strings.Lines(strings.ReplaceAll(body, "\r\n", "\n")) {
		switch {
		case strings.HasPrefix(line, "- "), strings.HasPrefix(line, "* "):
			notes, inItem = append(notes, note{heading, line[2:]}), true
		case inItem && (line == "\n" || strings.HasPrefix(line, "  ")):
			notes[len(notes)-1].text += strings.TrimPrefix(line, "  ")
		case strings.HasPrefix(line, "### "):
			heading, inItem = strings.TrimSpace(line[4:]), false
		default:
			inItem = false
		}
	}
	for i := range notes {
		notes[i].text = strings.TrimSpace(notes[i].text)
	}
	return notes
}

// addNotes returns the body of a section with the notes that it lacks. What people wrote there stays.
func addNotes(body string, notes []note) string {
	present := make(map[string]note)
	for _, n := range parseNotes(body) {
		present[n.key()] = n
	}
	var rest []note
	for _, n := range sortNotes(notes) {
		heading := "\n### " + n.heading + "\n\n"
		switch old, ok := present[n.key()]; {
		case ok && n.heading == headingDependencies:
			body = strings.Replace(body, old.item(), n.item(), 1)
		case ok:
		case strings.Contains(body, heading):
			body = strings.Replace(body, heading, heading+n.item(), 1)
		default:
			rest = append(rest, n)
		}
	}
	return body + formatNotes(rest)
}

// A changelog is the text of a CHANGELOG.md, seen from one package.
type changelog struct {
	text  string
	label string // precedes the version in headings if several packages share the file
}

// A section is the part of a changelog about one version.
type section struct {
	version          string // empty if the heading has none, or belongs to another package
	label            string
	start, body, end int
}

// versionHeading matches the headings of common tools, such as "## 1.2.3", "# [1.2.3](url)" and "## Version 1.2.3".
var versionHeading = regexp.MustCompile(`^#{1,3} +\[?(\S+[ @])??\[?v?(\d+\.\d[\w.+!-]*|\d+$)`)

var unreleasedHeading = regexp.MustCompile(`(?im)^#{1,2} +\[?unreleased\b.*\n`)

// sections yields the sections from the top. "Unreleased" is part of the introduction.
func (c changelog) sections(yield func(section) bool) {
	var open *section
	offset, fenced := 0, false
	for line := range strings.Lines(c.text) {
		if rest, ok := strings.CutPrefix(line, byteOrderMark); ok {
			line, offset = rest, offset+len(byteOrderMark)
		}
		start := offset
		offset += len(line)
		fenced = fenced != (strings.HasPrefix(line, "```") || strings.HasPrefix(line, "~~~"))
		if fenced || !strings.HasPrefix(line, "#") {
			continue
		}
		m := versionHeading.FindStringSubmatch(strings.TrimSpace(line))
		if m == nil && (start == 0 || !strings.HasPrefix(line, "## ") || strings.Contains(strings.ToLower(line), "unreleased")) {
			continue
		}
		if open != nil {
			if open.end = start; !yield(*open) {
				return
			}
		}
		open = &section{start: start, body: offset, end: len(c.text)}
		if m != nil && (c.label == "" || c.label == m[1]) {
			open.label, open.version = m[1], m[2]
		}
	}
	if open != nil {
		yield(*open)
	}
}

// find returns the section of a version. It skips a heading such as "Rust 0.11.0" below lower versions, which is about
// another product.
func (c changelog) find(text string) (section, bool) {
	if text == "" || !strings.Contains(c.text, text) {
		return section{}, false
	}
	want, _ := version.SemVer{}.Parse(text) // if it is invalid, nothing is lower
	passed := false
	for s := range c.sections {
		if s.version == text && (!passed || s.label == c.label) {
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
		} else if s.version != "" {
			break
		}
	}
	return ""
}

// An entry is what a release adds to a changelog.
type entry struct {
	version  string
	replaces string // a version that was never released, whose section is taken over
	notes    []note
	marked   bool // with the plannedMarker
}

// with returns the text with an entry. It changes no other section, and nothing at all if the entry is there already.
// A final version takes over the notes that people have collected under "Unreleased".
func (c changelog) with(e entry) string {
	newline := "\n"
	if first, _, _ := strings.Cut(c.text, "\n"); strings.HasSuffix(first, "\r") {
		newline = "\r\n"
	}
	s, found := c.find(e.version)
	if !found {
		s, found = c.find(e.replaces)
	}
	heading := strings.ReplaceAll(strings.TrimSpace(c.text[s.start:s.body]), s.version, e.version)
	if !found {
		s.start, heading = len(c.text), "## "+c.label+e.version
		for first := range c.sections {
			s.start = first.start
			break
		}
		s.body, s.end = s.start, s.start
		at := unreleasedHeading.FindStringIndex(c.text[:s.end])
		if at != nil && c.label == "" && strings.Trim(e.version, "0123456789.") == "" && parseNotes(c.text[at[1]:s.end]) != nil {
			s.start, s.body = at[1], at[1]
		}
	}
	old := strings.TrimRight("\n"+strings.ReplaceAll(c.text[s.body:s.end], "\r\n", "\n"), "\n") + "\n"
	body := addNotes(old, e.notes)
	if e.marked && !strings.Contains(body, plannedMarker) {
		body = "\n\n" + plannedMarker + body
	}
	if s.version == e.version && body == old {
		return c.text
	}
	before, after := c.text[:s.start], c.text[s.end:]
	for strings.TrimPrefix(before, byteOrderMark) != "" && !strings.HasSuffix(before, "\n"+newline) {
		before += newline
	}
	if after != "" {
		body += "\n"
	}
	return before + strings.ReplaceAll(heading+body, "\n", newline) + after
}
