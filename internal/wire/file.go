package wire

import (
	"bytes"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"io"
	"iter"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/text/textfile"
)

// All yields the validation errors, each with its position if that is known.
func (f *Faults) All() iter.Seq2[fsm.Problem, textfile.Place] {
	return func(yield func(fsm.Problem, textfile.Place) bool) {
		for _, p := range f.list {
			if !yield(p, f.at[p.Path]) {
				return
			}
		}
		if f.more {
			yield(fsm.Problem{Message: "has more errors than are listed"}, textfile.Place{})
		}
	}
}

// Locate sets the position of each path in places that a JSON text contains, in one pass that stops at a syntax error.
// list is the path of a top-level array.
func Locate(text []byte, list string, places map[string]textfile.Place) {
	if !IsArray(text) {
		list = ""
	}
	d, offset, place := newDecoder(text, ""), 0, textfile.Place{Line: 1, Column: 1}
	var walk func(path []byte) error
	walk = func(path []byte) error {
		kind := d.json.PeekKind()
		if _, wanted := places[string(path)]; wanted {
			start := len(text) - len(bytes.TrimLeft(text[d.json.InputOffset():], " \t\r\n:,"))
			place, offset = place.After(text[offset:start]), start
			places[string(path)] = place
		}
		if _, err := d.json.ReadToken(); err != nil || kind != '{' && kind != '[' {
			return err
		}
		for i := 0; d.more(); i++ {
			child := AppendIndex(path, i)
			if kind == '{' {
				name, err := d.json.ReadToken()
				if err != nil {
					return err
				}
				child = AppendName(path, name.String())
			}
			if err := walk(child); err != nil {
				return err
			}
		}
		_, err := d.json.ReadToken()
		return err
	}
	_ = walk([]byte(list))
}

// addSyntax adds a JSON syntax error.
func (f *Faults) addSyntax(text []byte, path string, offset int, err error) {
	if what := OtherFormat(text); what != "" {
		f.Add("", "%s", what)
		return
	}
	if s, ok := errors.AsType[*jsontext.SyntacticError](err); ok {
		offset, err = int(s.ByteOffset), s.Err
	}
	offset = min(offset, len(text))
	rest := text[offset:]
	if before := bytes.TrimRight(text[:offset], " \t\r\n"); bytes.HasSuffix(before, []byte(",")) && bytes.IndexAny(rest, "}]") == 0 {
		offset = len(before) - 1
		rest = text[offset:]
	}
	f.AddAt(textfile.PlaceIn(text, offset), path, "is not valid JSON: %s", syntaxText(rest, err))
}

// syntaxText explains the most common syntax errors. rest starts at the error.
func syntaxText(rest []byte, err error) string {
	if errors.Is(err, io.ErrUnexpectedEOF) {
		return "the text ends too early"
	}
	next, size := utf8.DecodeRune(rest)
	switch {
	case next == utf8.RuneError && size == 1:
		return "a character is not UTF-8; save the text as UTF-8"
	case textfile.Hidden(next):
		return fmt.Sprintf("there is an invisible character that is not a space, %U", next)
	case next == '/' || next == '#':
		return "JSON has no comments"
	case (next == '"' || next == '{') && strings.Contains(err.Error(), "expecting ','"):
		return "a comma is missing before this"
	case next == ',':
		return "unexpected comma"
	case strings.ContainsRune("'`“”„‘’«»", next):
		return fmt.Sprintf("it has %c where a straight double quote belongs", next)
	case next == '\n' || next == '\r' || next == '\t':
		return `a string has a line break or a tab; write it as \n or \t`
	case next == '\\' && strings.Contains(err.Error(), "escape"):
		return `a backslash in a string must be written as \\`
	case next >= 'A' && next <= 'Z' || next >= 'a' && next <= 'z' || next == '_':
		return "only numbers, true, false and null may be unquoted"
	}
	return err.Error()
}

// OtherFormat recognizes common formats other than UTF-8 JSON and YAML, and says what to do. Otherwise it returns "".
func OtherFormat(text []byte) string {
	begins := func(with string) bool { return bytes.HasPrefix(text, []byte(with)) }
	head := text[:min(len(text), 1024)]
	switch {
	case begins("\x1f\x8b"):
		return "is compressed with gzip; decompress it first"
	case begins("PK\x03\x04"):
		return "is a ZIP archive or a spreadsheet; save its content as JSON or YAML"
	case begins("\xff\xfe") || begins("\xfe\xff") || len(head) > 1 && (head[0] == 0) != (head[1] == 0):
		return "is in UTF-16; save it as UTF-8"
	case bytes.IndexByte(head, 0) >= 0:
		return "is binary data, and neither JSON nor YAML"
	case begins("//") || begins("/*"):
		return "begins with a comment, which JSON does not have; in YAML, comments begin with #"
	case begins("```"):
		return "begins with ```, as in Markdown; remove these lines"
	case begins(`{\rtf`):
		return "is rich text, and neither JSON nor YAML; save it as plain text"
	case begins("<"):
		return "is a web page or XML, and neither JSON nor YAML"
	}
	line, _, _ := bytes.Cut(bytes.TrimLeft(text, "\r\n"), []byte("\n"))
	if !bytes.ContainsAny(line, ":{[#") && bytes.ContainsAny(line, ",;\t") && !begins("-") {
		return "looks like CSV; convert it to JSON first"
	}
	return ""
}

// AppendIndex appends the index of an element to a path.
func AppendIndex(path []byte, i int) []byte {
	return append(strconv.AppendInt(append(path, '['), int64(i), 10), ']')
}
