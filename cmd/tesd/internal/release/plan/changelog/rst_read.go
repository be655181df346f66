package changelog

import (
	"slices"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/lazyregexp"
)

var (
	boldTitle = lazyregexp.New(`(?m)^\*\*([^*\n]+)\*\*\n`)
	rstTable  = lazyregexp.New(`^ *(\+-[-+]+\+|=+( +=+)+) *\n`)
	rstInline = lazyregexp.New(`\x60{3,}(?s:.*?)\x60{3,}` + // a fence, which is Markdown already
		`|\x60\x60([^\x60]+)\x60\x60|\x60([^\x60<]+?)\s+<([^\s<>]+)>\x60__?|\x60[^\x60]+\x60|\\.|<https?:|<`)

	// literalStart matches a line that announces code. The groups are its margin, and a language or else the text before "::".
	literalStart = lazyregexp.New(`^( *(?:[-*+] +|\d+\. +)?)(?:\.\. (?:code|code-block|sourcecode):: *(\S*)|([^. ].*)?::) *\n`)
)

// rstToMarkdown converts the titles, links, code and tables in the body of a section from
// reStructuredText to Markdown. Anything else stays as it is.
//
//	"Call::\n\n    f()"  →  "Call:\n\n```\nf()\n```"
func rstToMarkdown(body string) string {
	body = titlesToMarkdown(body)
	var done, prose strings.Builder
	addCode := func(margin, language string, lines []string) {
		code := TrimBlankLines(dedent(strings.Join(lines, "")))
		fence := "```"
		for strings.Contains(code, fence) {
			fence += "`"
		}
		done.WriteString(inlineToMarkdown(prose.String()))
		done.WriteString(indent(fence+language+"\n"+code+"\n"+fence+"\n", margin))
		prose.Reset()
	}
	lines := slices.Collect(strings.Lines(body + "\n\n"))
	for len(lines) > 0 {
		line, used := lines[0], 1
		m := literalStart.FindStringSubmatch(line)
		if m != nil {
			used += countIndented(lines[1:], len(m[1]))
		}
		switch {
		case used > 1:
			if m[3] != "" {
				prose.WriteString(m[1] + m[3] + ":\n\n")
			} else if strings.TrimSpace(m[1]) != "" { // a list item starts with the code
				prose.WriteString(m[1] + "\n")
			}
			addCode(strings.Repeat(" ", len(m[1])), m[2], lines[1:used])
		case rstTable.MatchString(line):
			used = slices.Index(lines, "\n")
			addCode(line[:indentation(line)], "", lines[:used])
		default:
			prose.WriteString(boldTitle.ReplaceAllString(line, "### $1\n"))
		}
		lines = lines[used:]
	}
	return done.String() + inlineToMarkdown(prose.String())
}

// titlesToMarkdown turns the underlined titles in the body of a section into headings from level 3.
// For example, "Fixed\n-----" becomes "### Fixed".
func titlesToMarkdown(body string) string {
	var done strings.Builder
	offset := 0
	for h := range rstHeadings(body) {
		done.WriteString(body[offset:h.start] + strings.Repeat("#", min(h.level+2, 6)) + " " + h.title + "\n")
		offset = h.end
	}
	return done.String() + body[offset:]
}

// countIndented returns how many of the first lines form a block that is indented beyond a margin.
func countIndented(lines []string, margin int) (count int) {
	for i, line := range lines {
		if strings.TrimSpace(line) == "" {
			continue
		}
		if indentation(line) <= margin {
			break
		}
		count = i + 1
	}
	return count
}

// inlineToMarkdown is the inverse of inlineToRST. It also escapes what Markdown would take for
// HTML.
//
//	``f`` in `docs <URL>`__ takes <T>  →  `f` in [docs](URL) takes \<T>
func inlineToMarkdown(text string) string {
	return rstInline.ReplaceAllStringFunc(text, func(token string) string {
		switch m := rstInline.FindStringSubmatch(token); {
		case m[1] != "":
			return "`" + m[1] + "`"
		case m[2] != "":
			return link(m[2], m[3])
		case token == `\ `:
			return ""
		case token == "<":
			return `\<`
		}
		return token
	})
}
