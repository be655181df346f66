package changelog

import (
	"slices"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/lazyregexp"
)

// A Body is the text below the heading of a version. The zero value is that of a version without a section.
type Body struct {
	log   Log
	text  string // with line feeds only
	level int    // of the heading
}

// Body returns the body of the section of a version.
func (l Log) Body(version string) Body {
	s, _ := l.find(version)
	return Body{log: l, text: strings.ReplaceAll(l.body(s), "\r\n", "\n"), level: s.heading.level}
}

// Notes returns the list items.
func (b Body) Notes() []Note { return parseNotes(b.text, b.log.rst) }

// IsBlank reports whether a text has no list, and no more than headings, comments, placeholders and the date of the release.
func IsBlank(text string) bool {
	isNews := func(line string) bool { return !isDateLine(line) }
	return !listItem.MatchString(text) && !slices.ContainsFunc(noteLines(text), isNews)
}

// isDateLine reports whether a line has only a release date, as in "Released on 2026-01-02".
func isDateLine(line string) bool {
	line = strings.ReplaceAll(line, "_", " ") // emphasis would hide the boundaries of the date
	return titleDate.MatchString(line) && decoration.MatchString(titleDate.ReplaceAllString(strings.TrimSpace(line), ""))
}

// IsBlank applies the function [IsBlank] to the body.
func (b Body) IsBlank() bool { return IsBlank(b.text) }

var (
	// pullNumber matches a number, together with the name of another repository if it has one.
	pullNumber = lazyregexp.New(`(/[\w.-]+)?#\d+`)

	// citedCommit matches the id of a commit in parentheses, wherever a person has moved it.
	citedCommit = lazyregexp.New(`\([\[\x60]?([0-9a-f]{7})\b`)
)

// Lacking is like the function [Lacking]. It also leaves out the note of a commit if a handwritten note describes its pull
// request, or if a reviewer has rewritten it into any text that still cites the commit.
func (b Body) Lacking(notes []Note) []Note { return b.unlisted(withoutCited(notes, b.text)) }

// withoutCited returns the notes whose commits a text does not cite.
func withoutCited(notes []Note, text string) []Note {
	cited := make(map[string]bool)
	for _, m := range citedCommit.FindAllStringSubmatch(text, -1) {
		cited[m[1]] = true
	}
	return slices.DeleteFunc(slices.Clone(notes), func(n Note) bool { return cited[n.Commit] })
}

// unlisted is like [Body.Lacking] for a body that tesd may not have written yet. A citation is then
// only a mention.
func (b Body) unlisted(notes []Note) []Note {
	listed := b.Notes()
	described := make(map[string]bool)
	for _, n := range listed {
		if !n.IsFromCommit() {
			for _, number := range pullNumber.FindAllString(n.Text, -1) {
				described[number] = true
			}
		}
	}
	isDescribed := func(n Note) bool { return described[n.Pull] }
	return Lacking(listed, slices.DeleteFunc(slices.Clone(notes), isDescribed))
}

// LateNotes returns the notes of commits that the message of the version's tag has, and the body lacks.
func (b Body) LateNotes(message string) []Note {
	var tagged []Note
	for _, n := range parseNotes(message, false) {
		n.Commit = n.commitInText()
		if n.Commit != "" {
			tagged = append(tagged, n)
		}
	}
	return b.Lacking(tagged)
}

// Only returns a body that several packages share, without the notes that tesd has generated for the other packages.
// Handwritten text stays, because it can be about any of them. The note of a changeset looks handwritten, so it counts as
// generated only if it is among all, which are the planned notes of the packages.
func (b Body) Only(own, all []Note) Body {
	isOwn, isPlanned := b.among(own), b.among(all)
	b.text = deleteItems(b.text, b.log.rst, func(n Note) bool {
		isGenerated := isPlanned(n) || n.IsFromCommit() || n.IsAboutOthers()
		return isGenerated && !isOwn(n)
	})
	return b
}

// among returns a function that reports whether a note of the body is one of the planned notes.
func (b Body) among(planned []Note) func(Note) bool {
	keys := make(map[string]bool)
	for _, n := range planned {
		keys[n.key()] = true
		keys[n.Commit] = n.Commit != ""
		if b.log.rst {
			keys[n.inRST().key()] = true
		}
	}
	return func(n Note) bool { return keys[n.key()] || keys[n.commitInText()] }
}

// Markdown returns the notes of the release: a copy of the body without tesd's comments and a
// template's unused headings, and those of the given notes that the body lacks.
func (b Body) Markdown(more []Note) string {
	text := withoutComments(b.text)
	style := level3Notes
	switch {
	case b.log.rst:
		text = rstToMarkdown(text)
	case b.log.plain:
		text = boldTitle.ReplaceAllString(text, "### $1\n")
	default:
		style = markdownStyle(b.level, text, text)
	}
	// The oldest section ends in the link definitions of the whole file.
	text = TrimBlankLines(finalDefinitions.ReplaceAllString(text, ""))
	if len(more) > 0 {
		text = TrimBlankLines(addNotes("\n"+text+"\n", renameHeadings(b.Lacking(more), text), style, Log{text: text}.bullet()))
	}
	text = b.log.withoutUnusedHeadings(text)
	return TrimBlankLines(text + "\n\n" + b.log.definitionsFor(text))
}

const (
	linkDefinitionLine = ` {0,3}\[[^\[\]\n]+\]:[ \t]*\n?[ \t]*(?:<.*>|\S+)(?:[ \t]*\n?[ \t]*(?:".*"|'.*'|\(.*\)))?[ \t]*$`
	footnoteLines      = `\[\^[^\[\]\n]+\]:.*(?:\n+  .*)*`
)

var (
	definition       = lazyregexp.New(`(?m)^(?:` + footnoteLines + `|` + linkDefinitionLine + `)`)
	firstDefinition  = lazyregexp.New(`\A` + definition.String())
	finalDefinitions = lazyregexp.New(`(?m)^\n(?:` + linkDefinitionLine + `\n*)+\z`)
	bracketed        = lazyregexp.New(`\[[^\[\]]+\]\(?`)
)

// labelOf returns the first text in brackets, in the form in which Markdown compares labels.
func labelOf(text string) string {
	return strings.ToLower(strings.Join(strings.Fields(bracketed.FindString(text)), " "))
}

// A definedLabel is the definition of a link or a footnote.
type definedLabel struct{ label, text string }

// definitions returns those of the whole changelog, from the top.
func (l Log) definitions() (all []definedLabel) {
	if l.index != nil {
		return l.index.definitions()
	}
	// The pattern is slow, so it only looks at the lines that can start a definition.
	text := strings.ReplaceAll(l.text, "\r\n", "\n")
	offset, end := 0, 0 // of the line, and of the last definition
	for line := range strings.Lines(text) {
		if offset >= end && strings.Contains(line, "]:") {
			if found := firstDefinition.FindString(text[offset:]); found != "" {
				all, end = append(all, definedLabel{labelOf(found), found}), offset+len(found)
			}
		}
		offset += len(line)
	}
	return all
}

// definitionsFor returns the definitions of the links and footnotes that a part of the changelog
// uses but does not define. For "See [docs].", that is the line "[docs]: URL".
func (l Log) definitionsFor(part string) string {
	wanted := make(map[string]bool)
	for _, text := range bracketed.FindAllString(part, -1) {
		if isInline := strings.HasSuffix(text, "("); !isInline {
			wanted[labelOf(text)] = true
		}
	}
	for _, text := range definition.FindAllString(part, -1) {
		delete(wanted, labelOf(text))
	}
	if len(wanted) == 0 {
		return ""
	}
	var links, footnotes string // a link's definition would continue the text of a footnote above it
	for _, d := range l.definitions() {
		switch {
		case !wanted[d.label]:
		case strings.HasPrefix(d.text, "[^"):
			footnotes += d.text + "\n"
		default:
			links += strings.TrimSpace(d.text) + "\n"
		}
		delete(wanted, d.label) // the first definition counts
	}
	return links + footnotes
}
