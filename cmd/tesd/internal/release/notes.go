package release

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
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
	headingAdded        = "Added"
	headingFixed        = "Fixed"
	headingOther        = "Other Changes"
	headingCommits      = "Commits" // those that are not conventional
	headingDependencies = "Updated Dependencies"
)

// A note is one item of a changelog, in Markdown.
type note struct{ heading, text string }

var pullNumber = regexp.MustCompile(`#\d+`)
var commitSuffix = regexp.MustCompile(`(?m) \([0-9a-f]{7}\)$`)

// key identifies a note, even after a formatter has rewrapped it or a person has reworded the note of a commit.
func (n note) key() string {
	if n.heading == headingDependencies {
		name, _, _ := strings.Cut(n.text, " ")
		return name
	}
	return cmp.Or(commitSuffix.FindString(n.text), strings.Join(strings.Fields(n.text), " "))
}

const releasedWith = "Released together with "

// isAboutOthers reports whether a note only refers to another package of the checkout.
func (n note) isAboutOthers() bool {
	return n.heading == headingDependencies || strings.HasPrefix(n.text, releasedWith)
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

// sortNotes returns the notes in the order of their headings, without empty and repeated ones. If a project has headings
// of its own, they all keep the order in which they first appear.
func sortNotes(notes []note) (sorted []note) {
	order := []string{
		headingBreaking, headingMajor, headingFeatures, headingAdded, headingMinor, headingFixes, headingFixed, headingPatch, headingPerformance,
		headingOther, headingCommits, headingDependencies,
	}
	var headings []string
	seen := map[string]bool{"": true}
	for _, n := range notes {
		if key := n.key(); !seen[key] {
			seen[key], sorted = true, append(sorted, n)
			if !slices.Contains(headings, n.heading) {
				headings = append(headings, n.heading)
			}
		}
	}
	if slices.ContainsFunc(headings, func(h string) bool { return !slices.Contains(order, h) }) {
		order = headings
	}
	slices.SortStableFunc(sorted, func(a, b note) int { return slices.Index(order, a.heading) - slices.Index(order, b.heading) })
	return sorted
}

// A noteStyle is the format of the headings of notes.
type noteStyle string

const (
	level2Notes noteStyle = "## %s"
	level3Notes noteStyle = "### %s"
	level4Notes noteStyle = "#### %s"
	boldNotes   noteStyle = "**%s**" // fits any order of title styles in reStructuredText
)

func (s noteStyle) heading(title string) string { return "\n" + fmt.Sprintf(string(s), title) + "\n\n" }

// formatNotes returns the body of a section. Unless it is empty, it starts with a blank line.
func formatNotes(notes []note, style noteStyle) string {
	var b strings.Builder
	notes = sortNotes(notes)
	for i, n := range notes {
		if i == 0 || n.heading != notes[i-1].heading {
			b.WriteString(style.heading(cmp.Or(n.heading, "Changes")))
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
		case strings.HasPrefix(line, "##"), strings.HasPrefix(line, "**") && strings.HasSuffix(line, "**\n"):
			heading, inItem = strings.Trim(line, "#* \n"), false
		default:
			inItem = false
		}
	}
	for i := range notes {
		notes[i].text = strings.TrimSpace(notes[i].text)
	}
	return notes
}

// renameHeadings returns the notes under the headings of Keep a Changelog, if an example uses those.
func renameHeadings(notes []note, example string) []note {
	if !strings.Contains(example, "# "+headingAdded) && !strings.Contains(example, "# "+headingFixed) {
		return notes
	}
	notes = slices.Clone(notes)
	for i, n := range notes {
		notes[i].heading = cmp.Or(map[string]string{headingFeatures: headingAdded, headingFixes: headingFixed}[n.heading], n.heading)
	}
	return notes
}

// addNotes returns the body of a section with the notes that it lacks. What people wrote there stays.
func addNotes(body string, notes []note, style noteStyle) string {
	present, described := make(map[string]note), make(map[string]bool)
	for _, n := range parseNotes(body) {
		if present[n.key()] = n; !commitSuffix.MatchString(n.text) {
			for _, number := range pullNumber.FindAllString(n.text, -1) {
				described[number] = true
			}
		}
	}
	if slices.ContainsFunc(noteItems(body), func(item string) bool { return !commitSuffix.MatchString(item) }) { // people have described them
		notes = slices.DeleteFunc(slices.Clone(notes), func(n note) bool { return n.heading == headingCommits })
	}
	var rest []note
	for _, n := range sortNotes(notes) {
		heading := style.heading(n.heading)
		if !strings.Contains(body, heading) {
			heading = strings.TrimSuffix(heading, "\n") // its list may follow directly
		}
		switch old, ok := present[n.key()]; {
		case ok && n.heading == headingDependencies:
			body = strings.Replace(body, old.item(), n.item(), 1)
		case ok, commitSuffix.MatchString(n.text) && described[pullNumber.FindString(n.text)]: // by hand
		case n.heading == headingDependencies && strings.Contains(body, strings.Replace(n.text[1:], "` ", "@", 1)): // as Changesets writes it
		case strings.Contains(body, heading+"* "): // another bullet would split the list
			body = strings.Replace(body, heading, heading+"*"+n.item()[1:], 1)
		case strings.Contains(body, heading):
			body = strings.Replace(body, heading, heading+n.item(), 1)
		default:
			rest = append(rest, n)
		}
	}
	return body + formatNotes(rest, style)
}
