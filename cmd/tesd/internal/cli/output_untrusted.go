package cli

import (
	"bytes"
	"io"
	"slices"
	"strings"
	"unicode"
)

// Text from a registry or a commit is untrusted. A terminal would obey its control characters, and the runner of a CI job
// would obey these commands in its log:
//
//	::set-output name=x::y    at the start of a line; GitHub and Gitea
//	##[error]x                anywhere; GitHub and Azure
//	##vso[task.complete]      anywhere; Azure, and TeamCity with another word

// Printable returns untrusted text in a form that is only displayed. It replaces the characters that could move the cursor of a
// terminal or disguise other text, except for those in allowed. It escapes the commands of CI runners with a backslash, which
// Markdown does not show. Unless line breaks are allowed, it joins the lines of the text.
func Printable(s string, allowed ...rune) string {
	if slices.Contains(allowed, '\n') {
		s = strings.ReplaceAll(s, "\r\n", "\n")
	} else if strings.Contains(strings.TrimSpace(s), "\n") {
		s = joinLines(s)
	}
	s = strings.Map(func(r rune) rune {
		unsafe := unicode.IsControl(r) || unicode.Is(unicode.Bidi_Control, r) || r == '\u2028' || r == '\u2029'
		if unsafe && !slices.Contains(allowed, r) {
			return unicode.ReplacementChar
		}
		return r
	}, s)
	if !strings.Contains(s, "::") && !strings.Contains(s, "##") {
		return s
	}
	var b strings.Builder
	guard := bracketGuard{out: &b, escaped: `\[`}
	for line := range strings.Lines(s) {
		text := strings.TrimLeftFunc(line, isInvisible)
		if strings.HasPrefix(text, "::") {
			line = strings.TrimSuffix(line, text) + `\` + text
		}
		guard.Write([]byte(line)) // a builder cannot fail
	}
	return b.String()
}

// joinLines returns a text as one line. A semicolon follows each line that has no punctuation at its end.
func joinLines(text string) string {
	var joined strings.Builder
	separator := ""
	for line := range strings.Lines(text) {
		line = strings.TrimSpace(line)
		if line == "" {
			continue
		}
		joined.WriteString(separator + line)
		separator = "; "
		if strings.ContainsAny(line[len(line)-1:], ".,:;!?") {
			separator = " "
		}
	}
	return joined.String()
}

func isInvisible(r rune) bool { return unicode.IsSpace(r) || unicode.Is(unicode.Cf, r) }

// newJSONGuard returns a writer that escapes the commands of CI runners in JSON, without changing the value. No line of JSON
// starts with a colon, so only the commands with a bracket matter.
func newJSONGuard(out io.Writer) io.Writer { return &bracketGuard{out: out, escaped: `\u005b`} }

// A bracketGuard is a writer that escapes each opening bracket that follows "##" and any number of letters.
type bracketGuard struct {
	out     io.Writer
	escaped string

	hashes  int  // how many came in a row, before any letters
	letters bool // have followed them
}

func (g *bracketGuard) Write(text []byte) (int, error) {
	if g.hashes == 0 && bytes.IndexByte(text, '#') < 0 {
		return g.out.Write(text)
	}
	safe := make([]byte, 0, len(text))
	for _, c := range text {
		if c == '[' && g.hashes >= 2 {
			safe = append(safe, g.escaped...)
		} else {
			safe = append(safe, c)
		}
		g.advance(c)
	}
	if _, err := g.out.Write(safe); err != nil {
		return 0, err
	}
	return len(text), nil
}

func (g *bracketGuard) advance(c byte) {
	isLetter := 'a' <= c && c <= 'z' || 'A' <= c && c <= 'Z'
	switch {
	case isLetter:
	case c != '#':
		g.hashes = 0
	case g.letters:
		g.hashes = 1
	default:
		g.hashes++
	}
	g.letters = isLetter
}
