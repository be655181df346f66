package textfile

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io/fs"
	"os"
	"unicode/utf16"
	"unicode/utf8"
)

// A Format is the way in which a text is stored. The zero value stores a text as it is.
type Format struct {
	utf16 byteOrder // nil unless the file is in UTF-16
	mark  bool      // the file starts with a byte order mark
	crlf  bool      // every line of the file ends with \r\n
}

type byteOrder interface {
	binary.ByteOrder
	binary.AppendByteOrder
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

// Decode returns the text of a file, and the format in which [Format.Encode] restores exactly the same bytes. It converts
// UTF-16 to UTF-8, removes a byte order mark, and replaces \r\n with \n. Mixed line endings stay as they are, and so do
// other encodings such as Latin-1, because an edit must not change the rest of a file.
//
// The error reads as a predicate of the file.
func Decode(raw []byte) ([]byte, Format, error) {
	var f Format
	text := raw
	if order, marked := guessUTF16(raw); order != nil {
		if converted, ok := fromUTF16(raw, order); ok {
			text, f.utf16 = converted, order
		} else if marked {
			return nil, Format{}, errors.New("has the byte order mark of UTF-16, but is not valid UTF-16; save it as UTF-8")
		}
	}
	text, f.mark = bytes.CutPrefix(text, []byte(ByteOrderMark))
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
	if f.mark {
		text = append([]byte(ByteOrderMark), text...)
	}
	if f.utf16 == nil {
		return text
	}
	return toUTF16(text, f.utf16)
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

// guessUTF16 returns the byte order that the first two bytes suggest, or nil. Without a mark, UTF-16 shows in the zero
// byte of an ASCII character.
func guessUTF16(raw []byte) (order byteOrder, marked bool) {
	switch {
	case len(raw) < 2:
	case raw[0] == 0xFF && raw[1] == 0xFE:
		return binary.LittleEndian, true
	case raw[0] == 0xFE && raw[1] == 0xFF:
		return binary.BigEndian, true
	case raw[1] == 0:
		return binary.LittleEndian, false
	case raw[0] == 0:
		return binary.BigEndian, false
	}
	return nil, false
}

// fromUTF16 converts a text to UTF-8. It fails if that would lose anything, or if the result has a zero byte, as that of
// UTF-32 or binary data does.
func fromUTF16(raw []byte, order byteOrder) (text []byte, ok bool) {
	units := make([]uint16, len(raw)/2)
	for i := range units {
		units[i] = order.Uint16(raw[2*i:])
	}
	text = []byte(string(utf16.Decode(units)))
	return text, bytes.IndexByte(text, 0) < 0 && bytes.Equal(toUTF16(text, order), raw)
}

func toUTF16(text []byte, order byteOrder) (raw []byte) {
	for _, unit := range utf16.Encode(bytes.Runes(text)) {
		raw = order.AppendUint16(raw, unit)
	}
	return raw
}
