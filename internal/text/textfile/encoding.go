package textfile

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"unicode/utf8"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// The byte order marks of UTF-16, as they are stored.
const (
	markLittleEndian = "\xFF\xFE"
	markBigEndian    = "\xFE\xFF"
)

// A Format is the way in which a text is stored. The zero value stores a text as it is.
type Format struct {
	mark string // the byte order mark with which the file starts, if any
	crlf bool   // every line of the file ends with \r\n
}

// Read returns the text of a file, as [Decode] does. The error names the file.
func Read(path string) ([]byte, error) {
	raw, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	text, _, err := Decode(raw)
	if err != nil {
		return nil, &fs.PathError{Op: "read", Path: path, Err: err}
	}
	return text, nil
}

// MaxInput limits the files that people name, so that a disk image given by mistake does not
// exhaust the memory. Backups are streamed, and have no limit.
const MaxInput = 128 << 20

// ReadInput is like [Read], but refuses a file that is larger than [MaxInput].
func ReadInput(path string) ([]byte, error) {
	info, err := os.Stat(path)
	if err == nil && info.Size() > MaxInput {
		return nil, fmt.Errorf("%s is larger than %d MiB", path, MaxInput>>20)
	}
	return Read(path)
}

// Decode returns the text of a file, and the format in which [Format.Encode] restores exactly the
// same bytes. It follows and removes a byte order mark, and replaces \r\n with \n. Mixed line
// endings stay as they are, and so do other encodings such as Latin-1, because an edit must not
// change the rest of a file.
//
// The error reads as a predicate of the file.
func Decode(raw []byte) ([]byte, Format, error) {
	var f Format
	for _, mark := range []string{ByteOrderMark, markLittleEndian, markBigEndian} {
		if bytes.HasPrefix(raw, []byte(mark)) {
			f.mark = mark
		}
	}
	text, _, err := transform.Bytes(unicode.BOMOverride(transform.Nop), raw)
	if err != nil || !bytes.Equal(f.Encode(text), raw) { // the library replaces what is invalid
		return nil, Format{}, errors.New("has the byte order mark of UTF-16, but is not valid UTF-16; save it as UTF-8")
	}
	if slices.Contains(text[:min(len(text), 2)], 0) { // a later one may be a part of the text
		return nil, Format{}, errors.New("starts with a zero byte, as UTF-32 does, or UTF-16 without a byte order mark; save it as UTF-8")
	}
	if n := bytes.Count(text, []byte("\r\n")); n > 0 && n == bytes.Count(text, []byte("\n")) {
		text, f.crlf = bytes.ReplaceAll(text, []byte("\r\n"), []byte("\n")), true
	}
	return text, f, nil
}

// Encode returns the content of a file that stores text in this format.
func (f Format) Encode(text []byte) []byte {
	if f.crlf {
		text = bytes.ReplaceAll(text, []byte("\n"), []byte("\r\n"))
	}
	switch f.mark { // the encoders cannot fail
	case "":
		return text
	case markLittleEndian:
		text, _ = unicode.UTF16(unicode.LittleEndian, unicode.IgnoreBOM).NewEncoder().Bytes(text)
	case markBigEndian:
		text, _ = unicode.UTF16(unicode.BigEndian, unicode.IgnoreBOM).NewEncoder().Bytes(text)
	}
	return append([]byte(f.mark), text...)
}

// CheckEdit returns an error if an edit adds UTF-8 to a text in another encoding, such as Latin-1. No program could read
// the mixture. A single byte does not prove an encoding, so it gives only a warning. Both read as predicates of the file.
func CheckEdit(before, after []byte) (warning string, err error) {
	invalid, wide := countNonASCII(before)
	_, wideAfter := countNonASCII(after)
	switch {
	case wideAfter <= wide: // the edit adds only ASCII
	case invalid <= wide: // UTF-8 may have a few stray bytes
	case invalid == 1:
		warning = "has a byte that is not UTF-8, and gets new text in UTF-8. Correct that byte if it is meant as a letter"
	default:
		err = errors.New("is not in UTF-8, so it cannot take text other than ASCII; save it as UTF-8")
	}
	return warning, err
}

// countNonASCII counts the bytes that are not UTF-8, and the characters that take several bytes.
func countNonASCII(text []byte) (invalid, wide int) {
	for len(text) > 0 {
		r, size := utf8.DecodeRune(text)
		if size > 1 {
			wide++
		} else if r == utf8.RuneError {
			invalid++
		}
		text = text[size:]
	}
	return invalid, wide
}
