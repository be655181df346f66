package changelog

import (
	"slices"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/lazyregexp"
)

var (
	// definedComment matches a comment as [Log.addComment] writes it in Markdown.
	definedComment = lazyregexp.New(`(?m)^\[//\]: # "(` + plannedComment + `|tesd chose \S+ for the scope \w+)"`)

	// headingStyle matches the characters of a heading that a formatter may change.
	headingStyle = lazyregexp.New(`[^\pL\pN.]+`)
)

// HasCommentDefinitions reports whether a file has a comment of tesd that is a link definition.
func HasCommentDefinitions(text string) bool {
	return strings.Contains(text, "[//]: ") && definedComment.MatchString(text)
}

// RestoreComments returns the formatted text of a changelog with the comments of the written text.
// Formatters such as mdformat remove unused link definitions, so a lost comment returns as HTML.
// It cannot return if its heading is gone; lacksPlanned is then set for a planned comment.
func RestoreComments(written, formatted string) (restored string, lacksPlanned bool) {
	end := len(written)
	for _, h := range slices.Backward(slices.Collect(markdownHeadings(written))) {
		for _, m := range slices.Backward(definedComment.FindAllStringSubmatch(written[h.end:end], -1)) {
			if comment := m[1]; strings.Count(formatted, comment) < strings.Count(written, comment) {
				formatted = withHTMLComment(formatted, h, comment)
			}
		}
		end = h.start
	}
	return formatted, strings.Count(formatted, plannedComment) < strings.Count(written, plannedComment)
}

// withHTMLComment adds a comment below the first heading of a text that reads like the given one.
func withHTMLComment(text string, like heading, comment string) string {
	newline := "\n"
	if strings.Contains(text, "\r\n") {
		newline = "\r\n"
	}
	title := headingStyle.ReplaceAllString(like.words(), "")
	for h := range markdownHeadings(text) {
		if headingStyle.ReplaceAllString(h.words(), "") == title {
			above := strings.TrimRight(text[:h.end], "\r\n")
			return above + newline + newline + "<!-- " + comment + " -->" + text[len(above):]
		}
	}
	return text
}
