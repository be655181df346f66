package manifest

import (
	"slices"
	"strconv"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/lazyregexp"
)

// YAML, JSON and TOML have types, so their readers take an unquoted 6.10 for the number 6.1. This file adds quotes where a
// version needs them.

var (
	yamlName  = lazyregexp.New(`(?i)\.(ya?ml|cff)(\.\w+)?$`) // including templates, such as values.yaml.gotmpl
	typedName = lazyregexp.New(yamlName.String() + `|\.(json[c5]?|toml)(\.\w+)?$`)

	// numberOrDate matches the versions that YAML does not read as strings.
	numberOrDate = lazyregexp.New(`^(\d[\d_]*(\.[\d_]+)?|\d{4}-\d\d?-\d\d?)$`)

	// zeroField matches a line in which 0 is the value of a key or an item of a list.
	zeroField = lazyregexp.New(`^[\s-]*(-|[\w"'./-]+:) +0\s*,?\s*((#|//).*)?$`)
)

// HasTypes reports whether the file's format distinguishes numbers from strings.
func (f *File) HasTypes() bool { return typedName.MatchString(f.Path) }

// IsNumber reports whether the file's reader takes the span for a number or a date.
func (s Span) IsNumber() bool {
	return s.File.HasTypes() && numberOrDate.MatchString(s.Text) && s.isUnquotedValue()
}

// QuoteIfNeeded returns a replacement that also puts the value in quotes, if the file's reader would otherwise get a different
// version or a syntax error. A number that reads back as it is written, such as 42 or 6.9, stays a number.
func (r Replacement) QuoteIfNeeded() Replacement {
	f := r.File
	if r.opaque || !f.HasTypes() {
		return r
	}
	// The span may be only a part of the number, such as its minor version.
	before := strings.TrimRight(f.Text[:r.Start], "0123456789.")
	after := strings.TrimLeft(f.Text[r.End:], "0123456789.")
	whole := f.Span(len(before), len(f.Text)-len(after))
	value := f.Text[whole.Start:r.Start] + r.New + f.Text[r.End:whole.End]
	if !f.Misreads(value) || !whole.isUnquotedValue() {
		return r
	}
	return Replacement{Span: whole, New: `"` + value + `"`}
}

// Misreads reports whether value is a version that the file's reader does not get back unless it is
// quoted. For example, 6.10 is read as 6.1, and 1.2.3 is a string in YAML but an error in JSON and
// TOML.
func (f *File) Misreads(value string) bool {
	if !numberOrDate.MatchString(value) { // only YAML has strings without quotes
		return !yamlName.MatchString(f.Path) && strings.IndexAny(value, "0123456789") == 0 && !strings.Contains(value, ",")
	}
	number, err := strconv.ParseFloat(value, 64)
	if yamlName.MatchString(f.Path) && strings.Contains(value, ".") {
		return err != nil || strconv.FormatFloat(number, 'g', -1, 32) != value // Helm keeps only 32 bits of a fraction
	}
	return err != nil || strconv.FormatFloat(number, 'f', -1, 64) != value
}

// isUnquotedValue reports whether the span is a whole value without quotes, and not a part of a string or a comment. It
// parses the file with a 0 in place of the span, because the span may be empty or a placeholder that does not parse.
func (s Span) isUnquotedValue() bool {
	before, after := s.File.Text[:s.Start], s.File.Text[s.End:]
	if strings.IndexAny(after, `"'`) == 0 || strings.HasSuffix(strings.TrimRight(before, " "), "!!str") {
		return false
	}
	probe, err := Decode(s.File.Path, []byte(before+"0"+after))
	if err != nil || probe.Parse() != nil { // in a template, only the line can tell
		rest, _, _ := strings.Cut(after, "\n")
		return zeroField.MatchString(before[strings.LastIndex(before, "\n")+1:] + "0" + rest)
	}
	return probe.Root.hasScalar(probe.Span(s.Start, s.Start+1))
}

func (v *Value) hasScalar(at Span) bool {
	return v.Span == at || slices.ContainsFunc(v.children, func(child *Value) bool { return child.hasScalar(at) })
}
