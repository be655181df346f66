package changelog

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/lazyregexp"
	"github.com/tesd/tesd/internal/version"
)

// The headings of notes. The notes of changesets keep the headings that Changesets gives them.
const (
	HeadingBreaking     = "Breaking Changes"
	HeadingMajor        = "Major Changes"
	HeadingFeatures     = "Features"
	HeadingMinor        = "Minor Changes"
	HeadingFixes        = "Bug Fixes"
	HeadingPatch        = "Patch Changes"
	HeadingPerformance  = "Performance"
	HeadingAdded        = "Added"
	HeadingFixed        = "Fixed"
	HeadingOther        = "Other Changes"
	HeadingCommits      = "Commits" // those that are not conventional
	HeadingDependencies = "Updated Dependencies"
)

// A Note is one item of a changelog, in Markdown.
type Note struct {
	Heading, Text string
	Commit        string // the short id of the commit whose message it comes from; empty if it was read from a file
	Pull          string // such as "#12", if a handwritten note about that pull request can replace this one
}

// DependencyNote returns the note that a dependency has a new version.
func DependencyNote(name string, v version.Version) Note {
	return Note{Heading: HeadingDependencies, Text: "`" + name + "` " + v.String()}
}

// ReleasedWithNote returns the note of a package that moves only because another one does.
func ReleasedWithNote(name string) Note {
	return Note{Heading: HeadingOther, Text: releasedWith + "`" + name + "`."}
}

// FirstReleaseNote returns the note of a first release about which nothing else is known.
func FirstReleaseNote() Note { return Note{Heading: HeadingOther, Text: "First release."} }

// IsFromCommit reports whether a note names its commit.
func (n Note) IsFromCommit() bool { return n.commitInText() != "" }

// commitInText returns the commit id in a note such as "Fix a leak (abc1234)", or "".
func (n Note) commitInText() string {
	if m := commitReference.FindStringSubmatch(n.Text); m != nil {
		return cmp.Or(m[1:]...)
	}
	return ""
}

// key identifies a note, even after a formatter has rewrapped it.
func (n Note) key() string {
	if n.Heading == HeadingDependencies {
		name, _, _ := strings.Cut(n.Text, " ")
		return name
	}
	return strings.Join(strings.Fields(n.Text), " ")
}

// changesetsPrefix matches what Changesets writes before a summary: "abc1234: ", or
// "[#12](URL) Thanks [@ada](URL)! - ".
var changesetsPrefix = lazyregexp.New(`^(?:[0-9a-f]{7,40}: |(?:\[\S+\]\(\S+\) |Thanks \[@.*?! )+- )`)

// Lacking returns the notes that are not among those that a changelog lists. It recognizes the note of a commit even if a
// person has reworded it, and any other note with or without its links.
func Lacking(listed, notes []Note) []Note {
	if len(listed) == 0 {
		return notes
	}
	unlinked := func(n Note) string { return linkedOrigin.ReplaceAllString(n.key(), "") }
	commits, texts := make(map[string]bool), make(map[string]bool)
	for _, n := range listed {
		commits[n.commitInText()], texts[unlinked(n)] = true, true
		texts[changesetsPrefix.ReplaceAllString(unlinked(n), "")] = true
	}
	return slices.DeleteFunc(slices.Clone(notes), func(n Note) bool {
		if n.Commit != "" {
			return commits[n.Commit]
		}
		return n.Heading != HeadingDependencies && (texts[unlinked(n)] || texts[unlinked(n.inRST())])
	})
}

var noteReferences = lazyregexp.New(`\s\(([#!]\d+|[0-9a-f]{7})\)`)

// Wording splits the note of a commit into the commit's id, and the text that stays the same after
// a rebase or a squash. "Fix a leak (#12) (abc1234)" gives "abc1234" and "Fix a leak".
func (n Note) Wording() (commit, text string) {
	text = noteReferences.ReplaceAllString(PlainText(rstToMarkdown(n.Text)), "")
	return n.commitInText(), strings.Join(strings.Fields(text), " ")
}

const releasedWith = "Released together with "

// IsAboutOthers reports whether a note only refers to another package of the checkout.
func (n Note) IsAboutOthers() bool {
	return n.Heading == HeadingDependencies || strings.HasPrefix(n.Text, releasedWith)
}

// The bullets with which tesd reads and writes notes.
const (
	dash = "- "
	star = "* "
)

// bullet returns [star] if the changelog has lists and all of them use it, and otherwise [dash].
func (l Log) bullet() string {
	if !strings.Contains(l.text, star) { // spares most changelogs the search for code
		return dash
	}
	bullet, isInList := dash, false
	for _, line := range l.proseLines(len(frontMatter.FindString(l.text))) {
		text := strings.TrimLeft(line, " \t")
		isCode := !isInList && indentation(ExpandTabs(line)) >= 4
		switch {
		case isCode, strings.Trim(text, "-* \t\r\n") == "": // or a rule, such as "* * *"
		case strings.HasPrefix(text, star):
			bullet, isInList = star, true
		case firstBullet.MatchString(text):
			return dash
		case text == line:
			isInList = false
		}
	}
	return bullet
}

// itemWith returns the note as a list item. bullet includes the spaces around the mark.
func (n Note) itemWith(bullet string) string {
	first, rest, _ := strings.Cut(n.Text+"\n", "\n")
	return bullet + first + "\n" + indent(rest, strings.Repeat(" ", len(bullet)))
}

// headingOrder returns tesd's own headings in the order in which a section lists them.
func headingOrder() []string {
	return []string{
		HeadingBreaking, HeadingMajor, HeadingFeatures, HeadingAdded, HeadingMinor, HeadingFixes, HeadingFixed, HeadingPatch, HeadingPerformance,
		HeadingOther, HeadingCommits, HeadingDependencies,
	}
}

// SortNotes returns the notes in the order of their headings, without empty and repeated ones. If a project has headings
// of its own, they all keep the order in which they first appear.
func SortNotes(notes []Note) (sorted []Note) {
	order := headingOrder()
	var headings []string
	seen := map[string]bool{"": true}
	for _, n := range notes {
		if key := n.key(); !seen[key] {
			seen[key], sorted = true, append(sorted, n)
			if !slices.Contains(headings, n.Heading) {
				headings = append(headings, n.Heading)
			}
		}
	}
	if slices.ContainsFunc(headings, func(h string) bool { return !slices.Contains(order, h) }) {
		order = headings
	}
	slices.SortStableFunc(sorted, func(a, b Note) int { return slices.Index(order, a.Heading) - slices.Index(order, b.Heading) })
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

// find returns a heading as the body of a section spells it, up to the start of its list, or "" if the body lacks it.
func (s noteStyle) find(body, title string) string {
	heading := "\n" + fmt.Sprintf(string(s), title)
	if !strings.Contains(body, heading) { // the usual case, in which compiling the pattern would take most of the time
		return ""
	}
	return regexp.MustCompile(regexp.QuoteMeta(heading) + `[ \t]*\n([ \t]*\n)?`).FindString(body)
}

// Markdown returns notes under headings of level 3. Unless the result is empty, it starts with a blank line.
func Markdown(notes []Note) string { return formatNotes(notes, level3Notes, dash) }

// formatNotes returns the body of a section. Unless it is empty, it starts with a blank line.
func formatNotes(notes []Note, style noteStyle, bullet string) string {
	var b strings.Builder
	notes = SortNotes(notes)
	for i, n := range notes {
		if i == 0 || n.Heading != notes[i-1].Heading {
			b.WriteString(style.heading(cmp.Or(n.Heading, "Changes")))
		}
		b.WriteString(n.itemWith(bullet))
	}
	return b.String()
}

// renameHeadings moves notes from "Features" to "Added" and from "Bug Fixes" to "Fixed" if the text
// in example uses either of these headings from Keep a Changelog.
func renameHeadings(notes []Note, example string) []Note {
	if !strings.Contains(example, "# "+HeadingAdded) && !strings.Contains(example, "# "+HeadingFixed) {
		return notes
	}
	notes = slices.Clone(notes)
	for i, n := range notes {
		notes[i].Heading = cmp.Or(map[string]string{HeadingFeatures: HeadingAdded, HeadingFixes: HeadingFixed}[n.Heading], n.Heading)
	}
	return notes
}

// addNotes returns the body of a section with the notes that it lacks. What people wrote there stays.
// The bullet is for new lists.
func addNotes(body string, notes []Note, style noteStyle, bullet string) string {
	section := Body{log: Log{rst: style == boldNotes}, text: body}
	present := make(map[string]Note)
	for _, n := range section.Notes() {
		present[n.key()] = n
	}
	// Notes that people have written replace the list of unconventional commits.
	if slices.ContainsFunc(noteItems(body), func(item string) bool { return !commitReference.MatchString(item) }) {
		notes = slices.DeleteFunc(slices.Clone(notes), func(n Note) bool { return n.Heading == HeadingCommits })
	}
	var rest []Note
	headings := make(map[string]string)
	for _, n := range SortNotes(section.unlisted(notes)) {
		heading, known := headings[n.Heading]
		if !known {
			heading = style.find(body, n.Heading)
			headings[n.Heading] = heading
		}
		switch old, ok := present[n.key()]; {
		case ok && n.Heading == HeadingDependencies:
			body = strings.Replace(body, old.itemWith(dash), n.itemWith(dash), 1)
			body = strings.Replace(body, old.itemWith(star), n.itemWith(star), 1)
		case n.Heading == HeadingDependencies && strings.Contains(body, strings.Replace(n.Text[1:], "` ", "@", 1)): // as Changesets writes it
		case heading == "":
			rest = append(rest, n)
		default:
			above, below, _ := strings.Cut(body, heading)
			body = above + heading + n.itemAbove(below, bullet) + below
		}
	}
	return addUnderNewHeadings(body, rest, style, bullet)
}

var firstBullet = lazyregexp.New(`^ {0,3}[-*+] `)

// itemAbove returns the note as an item that joins the list at the start of a text, or else stands apart from that text.
func (n Note) itemAbove(text, bullet string) string {
	if listed := firstBullet.FindString(text); listed != "" {
		return n.itemWith(listed)
	}
	if text == "" || text[0] == '\n' {
		return n.itemWith(bullet)
	}
	return n.itemWith(bullet) + "\n"
}

// addUnderNewHeadings adds sorted notes whose headings the body of a section lacks. Each heading goes above those that
// follow it in [headingOrder], so that "Major Changes" stands above the "Patch Changes" of an earlier plan.
func addUnderNewHeadings(body string, notes []Note, style noteStyle, bullet string) string {
	order := headingOrder()
	for i, title := range order {
		above := 0
		for above < len(notes) && slices.Contains(order[:i], notes[above].Heading) {
			above++
		}
		if heading := style.find(body, title); heading != "" && above > 0 {
			body = strings.Replace(body, heading, formatNotes(notes[:above], style, bullet)+heading, 1)
			notes = notes[above:]
		}
	}
	return body + formatNotes(notes, style, bullet)
}
