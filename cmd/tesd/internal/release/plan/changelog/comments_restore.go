package changelog

import (
	"maps"
	"slices"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/lazyregexp"
)

// anyComment matches either of tesd's comments in any form, and captures its text.
var anyComment = lazyregexp.New(commentStart + `(` + plannedComment + `|tesd chose \S+ for the scope \w+)`)

// MayLoseComments reports whether a file has comments of tesd in either form of Markdown.
func MayLoseComments(text string) bool {
	return (strings.Contains(text, "[//]: ") || strings.Contains(text, "<!-- ")) && anyComment.MatchString(text)
}

// RestoreComments returns the text of a formatted changelog with the comments of the written one.
// Formatters remove unused link definitions, or gather them at the end of the file. If that has
// happened, the comments return to their sections as HTML, which formatters leave alone.
//
// labels has the names of the packages that share changelogs; see [Log.For]. lacksPlanned is set if
// the section of a planned comment is gone.
func (l Log) RestoreComments(written Log, labels []string) (restored string, lacksPlanned bool) {
	missing := written.commentsByRelease(labels)
	if maps.EqualFunc(missing, l.commentsByRelease(labels), slices.Equal) {
		return l.text, false
	}
	l.text = strings.TrimRight(withoutComments(l.text), "\r\n") + "\n"

	var b strings.Builder
	copied := 0
	for s := range l.sections {
		endOfHeading := len(strings.TrimRight(l.text[:s.body], "\r\n"))
		b.WriteString(l.text[copied:endOfHeading])
		copied = endOfHeading
		for _, comment := range missing[s.release(labels)] {
			b.WriteString("\n\n<!-- " + comment + " -->")
		}
		delete(missing, s.release(labels))
	}
	b.WriteString(l.text[copied:])

	for _, comments := range missing {
		lacksPlanned = lacksPlanned || slices.Contains(comments, plannedComment)
	}
	return b.String(), lacksPlanned
}

// commentsByRelease returns the texts of tesd's comments, by [section.release].
func (l Log) commentsByRelease(labels []string) map[string][]string {
	comments := make(map[string][]string)
	for s := range l.sections {
		for _, m := range anyComment.FindAllStringSubmatch(l.body(s), -1) {
			release := s.release(labels)
			comments[release] = append(comments[release], m[1])
		}
	}
	return comments
}

// release identifies a section, however its heading is styled. "## **ui** v1.2.0" gives "ui@1.2.0"
// if ui is among the labels, and "## Version 1.2.0" gives "1.2.0".
func (s section) release(labels []string) string {
	if name := labelName(s.label); slices.Contains(labels, name) {
		return name + "@" + s.version
	}
	return s.version
}
