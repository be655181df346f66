package canonical_test

import (
	"encoding/json/jsontext"
	"strings"
	"testing"

	"github.com/tesd/tesd/fsm/internal/canonical"
)

// TestAppendString checks that strings are quoted as another implementation of RFC 8785 quotes them. AppendString looks at eight
// bytes at a time, so the test puts each character at each position.
func TestAppendString(t *testing.T) {
	characters := []rune{'é', '\u2028', '😀'}
	for r := range rune(0x80) {
		characters = append(characters, r)
	}
	for _, r := range characters {
		for position := range 10 {
			s := strings.Repeat("a", position) + string(r) + "12345678"
			want, err := jsontext.AppendQuote(nil, s)
			if got := canonical.AppendString(nil, s); err != nil || string(got) != string(want) {
				t.Errorf("got %s, want %s (%v)", got, want, err)
			}
		}
	}
}

// TestObject checks that an object is appended without white space, and leaves out a false Flag and an empty Optional.
func TestObject(t *testing.T) {
	o := canonical.Open([]byte("prefix "))
	o.Flag("a", false)
	o.Bool("b", false)
	o.Optional("c", "")
	o.Optional("d", "text")
	o.Uint("e", canonical.MaxInteger)
	o.Name("f")
	o.Dst = canonical.AppendArray(o.Dst, 2, func(dst []byte, i int) []byte { return append(dst, '0'+byte(i)) })
	if got, want := string(o.Close()), `prefix {"b":false,"d":"text","e":9007199254740991,"f":[0,1]}`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
