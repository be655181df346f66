package textfile_test

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tesd/tesd/internal/text/textfile"
)

var formats = []struct{ name, raw, text, edited string }{ // edited has the line "é" appended
	{"empty", "", "", "é\n"},
	{"UTF-8", "a\n", "a\n", "a\né\n"},
	{"no final newline", "a", "a", "aé\n"},
	{"mark", "\ufeffa\n", "a\n", "\ufeffa\né\n"},
	{"CRLF", "a\r\nb\r\n", "a\nb\n", "a\r\nb\r\né\r\n"},
	{"mixed line endings", "a\r\nb\n", "a\r\nb\n", "a\r\nb\né\n"},
	{"zero byte", "a = '\x00'\n", "a = '\x00'\n", "a = '\x00'\né\n"},
	{"Latin-1", "\xe9\n", "\xe9\n", "\xe9\né\n"},
	{"UTF-16LE", "\xff\xfea\x00\r\x00\n\x00", "a\n", "\xff\xfea\x00\r\x00\n\x00\xe9\x00\r\x00\n\x00"},
	{"UTF-16BE", "\xfe\xff\xd8\x3d\xde\x00", "😀", "\xfe\xff\xd8\x3d\xde\x00\x00\xe9\x00\n"},
}

// TestAnEditKeepsTheFormat checks that a line added to a decoded file is written back in the file's own encoding and
// line endings.
//
// A case has the bytes of a file, the text that they decode to, and the bytes after "é\n" is appended. Decoding drops a byte order mark,
// converts UTF-16, and turns CRLF into LF if all lines have it. Other bytes pass through, so Latin-1 gets é in UTF-8.
// In UTF-16LE, the mark is \xff\xfe and é is \xe9\x00. UTF-16BE swaps each pair.
func TestAnEditKeepsTheFormat(t *testing.T) {
	for _, c := range formats {
		text, format, err := textfile.Decode([]byte(c.raw))
		if err != nil || string(text) != c.text {
			t.Errorf("%s: got %q, %v; want %q", c.name, text, err, c.text)
		}
		if edited := format.Encode(append(text, "é\n"...)); string(edited) != c.edited {
			t.Errorf("%s: wrote %q, want %q", c.name, edited, c.edited)
		}
	}
}

// TestReadNamesTheCause checks that a file which an edit would damage gives an error with its name and the cause.
func TestReadNamesTheCause(t *testing.T) {
	const invalid, zero = "has the byte order mark of UTF-16", "starts with a zero byte"
	for _, c := range []struct{ name, raw, want string }{
		{name: "odd length", raw: "\xff\xfea\x00b", want: invalid},
		{name: "half of a surrogate pair", raw: "\xff\xfe\x3d\xd8", want: invalid},
		{name: "UTF-32, whose mark starts the same", raw: "\xff\xfe\x00\x00a\x00\x00\x00", want: zero},
		{name: "UTF-16 without a mark", raw: "a\x00\n\x00", want: zero},
	} {
		path := filepath.Join(t.TempDir(), "notes.txt")
		if err := os.WriteFile(path, []byte(c.raw), 0o600); err != nil {
			t.Fatal(err)
		}
		if _, err := textfile.Read(path); err == nil || !strings.Contains(err.Error(), "notes.txt: "+c.want) {
			t.Errorf("%s: got the error %v, want %q", c.name, err, c.want)
		}
	}
}

// FuzzEncodeRestoresTheFile checks that any file that can be decoded is encoded to the same bytes again.
func FuzzEncodeRestoresTheFile(f *testing.F) {
	for _, c := range formats {
		f.Add([]byte(c.raw))
	}
	f.Add([]byte("\ufeff\ufeffa\r\r\n"))
	f.Fuzz(func(t *testing.T, raw []byte) {
		text, format, err := textfile.Decode(raw)
		if again := format.Encode(text); err == nil && !bytes.Equal(again, raw) {
			t.Errorf("%q became %q", raw, again)
		}
	})
}
