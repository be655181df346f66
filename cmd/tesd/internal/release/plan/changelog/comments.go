package changelog

import (
	"fmt"
	"slices"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/lazyregexp"
)

// A release pull request leaves these comments under the heading of a version, for the job that publishes its merge.
const (
	// plannedComment marks a version that the manifest alone cannot announce: the package has its version only in tags, or
	// no earlier release to compare the manifest with.
	plannedComment = "version planned by tesd"

	// scopeComment has a version that tesd has chosen, and the scope of the biggest change at that time.
	scopeComment = "tesd chose %s for the scope %s"
)

// In Markdown, a comment is an unused link definition, because MDX and other parsers reject HTML.
// A formatter may wrap the definition, or change its quotes.
//
//	[//]: # "version planned by tesd"    Markdown
//	<!-- version planned by tesd -->     Markdown that already has an HTML comment
//	.. version planned by tesd           reStructuredText
const (
	commentStart = `(?m)^(?:\[//\]:\s+\S+\s+["'(]|<!-- |\.\. )`
	commentEnd   = `(?:["')]| -->)?(?:\r?\n){0,2}`
)

var (
	plannedParagraph = lazyregexp.New(commentStart + plannedComment + commentEnd)
	scopeParagraph   = lazyregexp.New(commentStart + `tesd chose (\S+) for the scope (\w+)` + commentEnd)
	htmlCommentLine  = lazyregexp.New(`^ {0,3}<!--(?:[^>]|[^-]>|[^-]->)*-->\s*$`)
)

// Scope returns the [Entry.Scope] with which the body was written, or "" if a person has changed the version since.
func (b Body) Scope() string {
	if m := scopeParagraph.FindStringSubmatch(b.text); m != nil && m[1] == b.version {
		return m[2]
	}
	return ""
}

// withComments returns the body of a section with the comments that an entry asks for. Only a proposal changes the scope
// comment of its own version. In a release, removing just that would take a commit, which a protected branch refuses.
func (l Log) withComments(e Entry, s section, body string) string {
	hasNewScope := e.Proposed && e.Scope != Body{text: body, version: e.Version}.Scope()
	if hasNewScope || s.version != e.Version {
		body = strings.TrimRight(scopeParagraph.ReplaceAllString(body, ""), "\n") + "\n"
		if e.Scope != "" {
			body = l.addComment(fmt.Sprintf(scopeComment, e.Version, e.Scope), body)
		}
	}
	if e.Planned && !plannedParagraph.MatchString(body) {
		body = l.addComment(plannedComment, body)
	}
	return body
}

func (l Log) addComment(text, body string) string {
	switch {
	case !l.rst && l.hasHTMLComment():
		return prepend("<!-- "+text+" -->", body)
	case !l.rst:
		return prepend(`[//]: # "`+text+`"`, body)
	case strings.HasPrefix(strings.TrimLeft(body, "\n"), " "): // indented text would continue the comment
		return body + "\n.. " + text + "\n"
	}
	return prepend(".. "+text, body)
}

// hasHTMLComment reports whether a line below the title is an HTML comment. Whatever reads the file
// then accepts that form, which no formatter removes. Keep a Changelog allows one above the title.
func (l Log) hasHTMLComment() bool {
	for title := range l.headings() {
		return slices.ContainsFunc(l.proseLines(title.end), htmlCommentLine.MatchString)
	}
	return false
}

// withoutComments returns the body of a section without tesd's comments.
func withoutComments(body string) string {
	if !strings.Contains(body, "tesd") { // spares a long section the patterns
		return body
	}
	return scopeParagraph.ReplaceAllString(plannedParagraph.ReplaceAllString(body, ""), "")
}

// withoutCommentsAfter returns the changelog without tesd's comments in the package's first version below a section.
func (l Log) withoutCommentsAfter(s section) Log {
	for older := range l.sections {
		if older.version != "" && older.heading.start >= s.end {
			l.text = l.text[:older.body] + withoutComments(l.body(older)) + l.text[older.end:]
			break
		}
	}
	return l
}
