package changelog

import (
	"slices"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/lazyregexp"
)

// toRST converts the notes that an entry adds to the body of a section.
func toRST(e Entry, body string) []Note {
	listed := parseNotes(body, true)
	notes := slices.Clone(e.Notes)
	for i, n := range notes {
		verbatim := e.Verbatim && n.Commit == "" && !n.IsAboutOthers()
		converted := slices.Contains(listed, n) // the note was read from this section
		if !verbatim && !converted {
			notes[i] = n.inRST()
		}
	}
	return notes
}

// proseLine matches a line that starts no block in either format.
const proseLine = `(?:[\pL("'\[\x60@]|\*+\pL|[#\\]\S|\d+(?:[^\d.)\n]|\.\d)).*\n`

var (
	// portableBlock matches what both formats read alike: a paragraph, or a list without nested blocks.
	portableBlock = lazyregexp.New(`^(?:(?:` + proseLine + `)+` +
		`|(?:- ` + proseLine + `(?:  ` + proseLine + `)*)+` +
		`|(?:\* ` + proseLine + `(?:  ` + proseLine + `)*)+` +
		`|1\. ` + proseLine + `(?:(?:[2-9]\. |   )` + proseLine + `)*)$`)

	// leadingProse matches a paragraph at the start of a block. Only Markdown lets a list follow that without a blank line.
	leadingProse = lazyregexp.New(`^(?:` + proseLine + `)+`)

	// markdownBlock matches fenced code, whose content is in one of the groups, or indented code, or lines up to a blank one
	// or a fence.
	markdownBlock = lazyregexp.New(`(?m)^\x60{3,}[^\x60\n]*\n((?s:.*?))^\x60{3,}\n|^~~~.*\n((?s:.*?))^~{3,}\n` +
		`|^    .*\S.*\n(?:\n*    .*\n)*` +
		`|^.*\S.*\n(?:(?:\x60{0,2}[^\x60\s]|[ \t]+\S).*\n)*`)
)

// inRST converts a note from Markdown to reStructuredText. Code, and any block that might be
// invalid there, becomes a literal block: "~~~\nf()\n~~~" turns into "::\n\n    f()".
func (n Note) inRST() Note {
	var blocks []string
	for i, m := range markdownBlock.FindAllStringSubmatch(n.Text+"\n", -1) {
		block, code := m[0], m[1]+m[2]
		isTitle := i == 0 && strings.Count(block, "\n") == 1
		paragraph := leadingProse.FindString(block)
		switch rest := block[len(paragraph):]; {
		case strings.TrimSpace(code) != "":
			blocks = append(blocks, "::\n\n"+indent(code, "    "))
		case isTitle, portableBlock.MatchString(block):
			blocks = append(blocks, inlineToRST(block))
		case portableBlock.MatchString(rest):
			blocks = append(blocks, inlineToRST(paragraph), inlineToRST(rest))
		default:
			blocks = append(blocks, "::\n\n"+indent(dedent(PlainText(block)), "    "))
		}
	}
	// A paragraph that ends in two colons announces the literal block itself.
	n.Text = strings.TrimSpace(strings.ReplaceAll(strings.Join(blocks, "\n"), ":\\:\n\n::\n", "::\n"))
	return n
}

var (
	inlineToken = lazyregexp.New(`(?m)\\.|^\* ` + // an escape or a bullet, which stays
		`|\x60+ *([^\x60\s](?:[^\x60\n]*[^\x60\s])?) *\x60+` + // code
		`|\[([^\[\]<>\x60\s][^\[\]<>\x60\n]*)\]\(([^\s()<>\x60]+)\)` + // a link
		`|\B(\*\*[^*\s](?:[^*\n]*[^*\s\\])?\*\*|\*\pL(?:[^*\n]*\pL)?\*)\B` + // emphasis
		`|([*\x60]|\B\|\b|_\b|::$)`) // what would be markup only in reStructuredText
)

// inlineToRST converts the code and the links of prose, and escapes what is not meant as markup.
//
//	`f` in [docs](URL) takes *args  →  ``f`` in `docs <URL>`__ takes \*args
func inlineToRST(text string) string {
	var b strings.Builder
	end := 0
	for _, at := range inlineToken.FindAllStringSubmatchIndex(text, -1) {
		group := func(i int) string { return text[max(at[2*i], 0):max(at[2*i+1], 0)] }
		token, before, after := group(0), text[:at[0]], text[at[1]:]
		switch {
		case group(1) != "":
			token = setApart(before, "``"+group(1)+"``", after)
		case group(2) != "":
			token = setApart(before, "`"+group(2)+" <"+group(3)+">`__", after)
		case group(4) != "":
			token = setApart(before, token, after)
		case group(5) != "":
			token = token[:len(token)-1] + `\` + token[len(token)-1:]
		}
		b.WriteString(text[end:at[0]] + token)
		end = at[1]
	}
	return b.String() + text[end:]
}

// setApart adds escaped spaces, which readers do not see, where inline markup would otherwise touch a word.
func setApart(before, markup, after string) string {
	if before != "" && !strings.ContainsAny(before[len(before)-1:], " \n-/'\"([") {
		markup = `\ ` + markup
	}
	if after != "" && !strings.ContainsAny(after[:1], " \n-/'\")].,:;!?") {
		markup += `\ `
	}
	return markup
}
