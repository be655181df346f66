package yamlfile

import (
	"bytes"
	"errors"
	"fmt"
	"strings"
	"unicode/utf8"

	"github.com/tesd/tesd/internal/text/textfile"
	"go.yaml.in/yaml/v4"
)

// Explain extends the message of an error in a line of a file, if an invisible character is the likely cause. YAML takes
// a no-break space for text, so a file with one in place of a space is often valid, but has another meaning.
func Explain(message string, text []byte, line int) string {
	rest := bytes.TrimPrefix(text, []byte(textfile.ByteOrderMark))
	var content []byte
	for range line {
		content, rest, _ = bytes.Cut(rest, []byte("\n"))
	}
	column, r := misplaced(content)
	if column == 0 || strings.Contains(message, describeHidden(r)) {
		return message
	}
	return message + " (" + describeHidden(r) + ")"
}

// blameHidden returns an error for the invisible character that has caused a syntax error, or nil if none has. The YAML
// library reports such an error in a later line, or as an unexpected colon.
func blameHidden(text []byte, syntax *yaml.LoadError) *Error {
	lines := bytes.Split(bytes.TrimPrefix(text, []byte(textfile.ByteOrderMark)), []byte("\n"))
	for i, line := range lines {
		column, r := misplaced(line)
		if column == 0 || i >= syntax.Mark.Line {
			continue
		}
		repaired := bytes.ReplaceAll(text, []byte(string(r)), []byte(" "))
		remaining, ok := errors.AsType[*yaml.LoadError](yaml.Load(repaired, new(yaml.Node)))
		if ok && remaining.Mark.Line == syntax.Mark.Line {
			return nil
		}
		return &Error{textfile.Place{Line: i + 1, Column: column}, "is not valid YAML: " + describeHidden(r)}
	}
	return nil
}

func describeHidden(r rune) string {
	return fmt.Sprintf("the line has an invisible character, %U; delete it, or replace it with a space", r)
}

// misplaced returns the column of the first invisible character of a line, if that character is at the start or the end
// of a key or a value. Otherwise it returns 0, because within text or a comment the character does no harm.
func misplaced(line []byte) (column int, r rune) {
	i := bytes.IndexFunc(line, textfile.Hidden)
	if i < 0 || bytes.ContainsRune(line[:i], '#') {
		return 0, 0
	}
	isBlank := func(r rune) bool { return r <= ' ' || textfile.Hidden(r) }
	before, after := bytes.TrimRightFunc(line[:i], isBlank), bytes.TrimLeftFunc(line[i:], isBlank)
	isAtStart := len(before) == 0 || strings.IndexByte(":-,[{", before[len(before)-1]) >= 0
	isAtEnd := len(after) == 0 || strings.IndexByte(":#,]}", after[0]) >= 0
	if !isAtStart && !isAtEnd {
		return 0, 0
	}
	r, _ = utf8.DecodeRune(line[i:])
	return utf8.RuneCount(line[:i]) + 1, r
}
