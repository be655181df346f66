// Package textfile reads text files as editors and shells save them, and writes them back in the same format. Every reader
// of a file that people may have saved starts with [Read] or [Decode]. For error messages, the package also finds positions
// in a text, and invisible characters.
package textfile

import (
	"bytes"
	"unicode"
	"unicode/utf8"
)

// ByteOrderMark is written at the start of a file by some Windows programs. It is ignored.
const ByteOrderMark = "\uFEFF"

// Hidden reports whether a character is invisible, and not white space of JSON and YAML. Text from web pages and word
// processors has such characters.
func Hidden(r rune) bool { return r > ' ' && (unicode.IsSpace(r) || unicode.Is(unicode.Cf, r)) }

// Place is a 1-based position in a text. The zero value means unknown.
type Place struct{ Line, Column int }

// PlaceIn returns the position of an offset in a text.
func PlaceIn(text []byte, offset int) Place {
	return Place{1, 1}.After(text[:min(offset, len(text))])
}

// After returns the place of the end of a text that begins at p.
func (p Place) After(text []byte) Place {
	if lines := bytes.Count(text, []byte("\n")); lines > 0 {
		p = Place{p.Line + lines, 1}
		text = text[bytes.LastIndexByte(text, '\n')+1:]
	}
	p.Column += utf8.RuneCount(text)
	return p
}
