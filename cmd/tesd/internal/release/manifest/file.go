// Package manifest locates values in text files and replaces them without changing any other byte.
//
// A [Dir] reads files. [File.Parse] turns JSON, YAML, TOML, XML and properties files into a tree of [Value], each with
// its [Span]. [File.Apply] replaces spans, and [Dir.Write] stores the results: all of them or none.
package manifest

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/tesd/tesd/internal/text/textfile"
)

// A File is a decoded text file.
type File struct {
	Path string // slash-separated, relative to the root
	Raw  []byte // as stored
	Text string // in UTF-8, without a byte-order mark, with \n for \r\n
	Root *Value // set by Parse

	format textfile.Format
	lines  []int // offset of each line in Text
	crlf   []int // offset of each \n in Text that is stored as \r\n, if the line endings are mixed
}

// Decode returns the file with the given content.
func Decode(path string, raw []byte) (*File, error) {
	decoded, format, err := textfile.Decode(raw)
	if err != nil {
		return nil, err
	}
	f := &File{Path: path, Raw: raw, format: format}
	f.Text, f.lines = strings.ReplaceAll(string(decoded), "\r\n", "\n"), []int{0}
	for i, c := range decoded {
		if c != '\n' {
			continue
		}
		if i > 0 && decoded[i-1] == '\r' {
			f.crlf = append(f.crlf, i-1-len(f.crlf))
		}
		f.lines = append(f.lines, i+1-len(f.crlf))
	}
	return f, nil
}

// A Span is a part of the text of a file. Equal spans compare equal.
type Span struct {
	File       *File
	Start, End int
	Text       string // with escapes resolved

	opaque bool // the offsets are approximate, so the span cannot be replaced
}

// Span returns the span between two offsets.
func (f *File) Span(start, end int) Span {
	return Span{File: f, Start: start, End: end, Text: f.Text[start:end]}
}

// Find returns the span of text at a line, counted from 1, and a byte offset in that line, if the text is there.
func (f *File) Find(line, column int, text string) (Span, bool) {
	if line > len(f.lines) {
		return Span{}, false
	}
	start := min(f.lines[line-1]+column, len(f.Text))
	if !strings.HasPrefix(f.Text[start:], text) {
		return Span{}, false
	}
	return f.Span(start, start+len(text)), true
}

// Slice returns the span of s.Text[i:j].
func (s Span) Slice(i, j int) Span {
	switch {
	case j-i == len(s.Text):
	case !s.opaque && strings.HasPrefix(s.File.Text[s.Start:s.End], s.Text[:j]):
		return s.File.Span(s.Start+i, s.Start+j)
	default:
		s.Text, s.opaque = s.Text[i:j], true
	}
	return s
}

// TrimSpace returns the span without leading and trailing white space.
func (s Span) TrimSpace() Span {
	text := strings.TrimSpace(s.Text)
	i := strings.Index(s.Text, text)
	return s.Slice(i, i+len(text))
}

// Overlaps reports whether two spans have text in common or start at the same offset.
func (s Span) Overlaps(t Span) bool {
	return s.File == t.File && (s.Start == t.Start || s.Start < t.End && t.Start < s.End)
}

// Line returns the number of the line where the span starts.
func (s Span) Line() int {
	line, _ := slices.BinarySearch(s.File.lines, s.Start+1)
	return line
}

// Position returns "file:line".
func (s Span) Position() string { return fmt.Sprintf("%s:%d", s.File.Path, s.Line()) }

// Errorf returns an error that starts with the position of the span.
func (s Span) Errorf(format string, args ...any) error {
	return fmt.Errorf("%s: %w", s.Position(), fmt.Errorf(format, args...))
}

// Match returns the only match of a pattern, followed by its groups. The first group, the version, must take part.
// If the pattern matches in an unusable way, the error comes with the first match.
func (f *File) Match(pattern string) ([]Span, error) {
	re, err := regexp.Compile(pattern)
	if err != nil {
		return nil, fmt.Errorf("is not RE2: %q", err)
	}
	if re.NumSubexp() == 0 {
		return nil, errors.New("has no group for the version")
	}
	found := re.FindAllStringSubmatchIndex(f.Text, 2)
	if found == nil {
		return nil, errors.New("does not match")
	}
	var groups []Span
	for at := range slices.Chunk(found[0], 2) {
		groups = append(groups, f.Span(max(at[0], 0), max(at[1], 0)))
	}
	if len(found) > 1 {
		err = fmt.Errorf("matches more than once, also in line %d", f.Span(found[1][0], found[1][1]).Line())
	} else if found[0][2] < 0 {
		err = errors.New("matches without its first group, the version")
	}
	return groups, err
}

// A Replacement is new text for a span. The text is inserted as it is, without escaping.
type Replacement struct {
	Span
	New string
}

// Order sorts the replacements for a file, and removes those that repeat. It returns an error if one is impossible, or if
// two conflict.
func Order(all []Replacement) ([]Replacement, error) {
	all = slices.Clone(all)
	slices.SortStableFunc(all, func(a, b Replacement) int { return cmp.Compare(a.Start, b.Start) })
	all = slices.Compact(all)
	for i, r := range all {
		if r.opaque {
			return nil, r.Errorf("cannot edit %q: write it on one line and without escapes", r.Text)
		}
		if i > 0 && r.Overlaps(all[i-1].Span) {
			return nil, r.Errorf("conflicting edits: %q and %q", all[i-1].New, r.New)
		}
	}
	return all, nil
}

// Apply returns a copy of the file with the replacements made, in the same encoding and with the same line endings.
// Replacements may repeat but not conflict. If the file has been parsed, the copy must parse too.
func (f *File) Apply(all []Replacement) (*File, error) {
	all, err := Order(all)
	if err != nil {
		return nil, err
	}
	text := make([]byte, 0, len(f.Raw))
	done := 0
	for _, r := range all {
		if len(f.crlf) > 0 {
			r.New = strings.ReplaceAll(r.New, "\n", "\r\n")
		}
		text = append(f.appendStored(text, done, r.Start), r.New...)
		done = r.End
	}
	edited, err := Decode(f.Path, f.format.Encode(f.appendStored(text, done, len(f.Text))))
	if err == nil && f.Root != nil {
		err = edited.Parse()
	}
	if err != nil {
		return nil, fmt.Errorf("the edit would break %s: %w", f.Path, err)
	}
	return edited, nil
}

// appendStored appends Text[start:end] with its original line endings.
func (f *File) appendStored(dst []byte, start, end int) []byte {
	i, _ := slices.BinarySearch(f.crlf, start)
	for ; i < len(f.crlf) && f.crlf[i] < end; i++ {
		dst = append(append(dst, f.Text[start:f.crlf[i]]...), '\r')
		start = f.crlf[i]
	}
	return append(dst, f.Text[start:end]...)
}
