package changelog

import (
	"strings"
	"unicode"

	"github.com/tesd/tesd/cmd/tesd/internal/lazyregexp"
)

var (
	// inlineMarkup matches what Markdown would interpret in a line of text. An underscore within a word is harmless, and
	// so are brackets that form no link.
	inlineMarkup = lazyregexp.New("</?[A-Za-z][^<>]*>?|<[!?]|[*`]|~~|\\b_+|_+\\b|\\][(\\[]|\\\\[[:punct:]]|&#?\\w+;")
	htmlMarkup   = lazyregexp.New(`\\*(</?[A-Za-z][\w-]*(\s[^<>]*>?|/?>|$)|<[!?])`)
	blockMarkup  = lazyregexp.New(`^(#+ |[-+] |>|\d+[.)] |\[[^\]]*\]:)`)
	blockStart   = lazyregexp.New(`^ {0,3}(#+( |$)|=+ *$|-+ *$|\x60{3,}[^\x60]*$|~~~)`)
	escaped      = lazyregexp.New(`\\([[:punct:]])`)
	inlineLink   = lazyregexp.New(`\[([#!]\d+|[0-9a-f]{7})\]\(([^\s()]+)\)`) // as [Links] writes it
)

// Printable replaces invalid UTF-8, and the characters that control a terminal or the direction of text. Line feeds and
// tabs stay. The invisible marks that editors add to Hebrew or Arabic text are dropped.
func Printable(text string) string {
	return strings.Map(func(r rune) rune {
		switch {
		case r == '\n', r == '\t':
		case r == '\r', r == '\u2028', r == '\u2029':
			return ' '
		case r == '\u200e', r == '\u200f', r == '\u061c':
			return -1
		case unicode.IsControl(r), unicode.Is(unicode.Bidi_Control, r):
			return unicode.ReplacementChar
		}
		return r
	}, text)
}

// EscapeLine returns Markdown that shows a line of plain text as it is. Only code spans keep their
// meaning. For example, "*args in `f(*args)`" becomes "\*args in `f(*args)`".
func EscapeLine(text string) string {
	if strings.ContainsAny(text, "<*`~_]\\&") { // spares most titles the regular expression
		text = outsideCode(text, func(part string) string { return inlineMarkup.ReplaceAllStringFunc(part, escapeMarkup) })
	}
	if marker := strings.TrimSpace(blockMarkup.FindString(text)); marker != "" {
		return marker[:len(marker)-1] + `\` + text[len(marker)-1:]
	}
	return text
}

func escapeMarkup(markup string) string {
	var b strings.Builder
	for i, r := range markup {
		if strings.ContainsRune("\\<>*`~_[(&", r) || r == ']' && i > 0 {
			b.WriteByte('\\')
		}
		b.WriteRune(r)
	}
	return b.String()
}

// EscapeProse escapes the HTML, headings and code fences in a line of Markdown, because they would
// affect the text around a note. "# Use <b>" becomes "\# Use \<b\>".
func EscapeProse(line string) string {
	if blockStart.MatchString(line) {
		line = `\` + strings.TrimLeft(line, " ")
	}
	return outsideCode(line, func(part string) string { return htmlMarkup.ReplaceAllStringFunc(part, escapeMarkup) })
}

// outsideCode applies edit to the parts of a line that are not in code spans.
func outsideCode(line string, edit func(string) string) string {
	var b strings.Builder
	for {
		start, end := codeSpan(line)
		if start < 0 {
			return b.String() + edit(line)
		}
		before := edit(line[:start])
		if backslashes := len(before) - len(strings.TrimRight(before, `\`)); backslashes%2 == 1 {
			before += `\` // the last one would escape the backtick
		}
		b.WriteString(before + line[start:end])
		line = line[end:]
	}
}

// codeSpan returns the extent of the code span that the first backticks of a line open, or -1 if they open none.
func codeSpan(line string) (start, end int) {
	run := func(from int) (start, end int) {
		i := strings.IndexByte(line[from:], '`')
		if i < 0 {
			return -1, -1
		}
		return from + i, len(line) - len(strings.TrimLeft(line[from+i:], "`"))
	}
	start, end = run(0)
	for length := end - start; end >= 0; {
		var closer int
		if closer, end = run(end); end-closer == length {
			return start, end
		}
	}
	return -1, -1
}

// PlainText returns the text of a note without the links and escapes that tesd has added. For
// example, "\*args ([#12](URL))" becomes "*args (#12)".
func PlainText(text string) string {
	unescape := func(part string) string { return escaped.ReplaceAllString(part, "$1") }
	lines := strings.Split(inlineLink.ReplaceAllString(text, "$1"), "\n")
	for i, line := range lines {
		if !strings.HasPrefix(line, "    ") {
			lines[i] = outsideCode(line, unescape)
		}
	}
	return strings.Join(lines, "\n")
}
