package codec_test

import (
	"errors"
	"math"
	"slices"
	"testing"

	"github.com/tesd/tesd/fsm/internal/codec"
)

const (
	first codec.Flags = 1 << iota
	second
	third
)

// TestFormat checks the exact bytes of a number, a string, flags and a list, because released logs contain them. Only a
// field that is set raises the feature level.
func TestFormat(t *testing.T) {
	var e codec.Encoder
	e.Uint(300)
	e.String("ab")
	e.Flags(first.If(false), second.If(e.Since(7, true)), third.If(e.Since(8, false)))
	e.Uint(2) // the length of the list
	e.Uint(0)
	e.Uint(math.MaxUint64)
	const want = "\xac\x02" + // 300 as a varint
		"\x02ab" + // the string after its length
		"\x02" + // only the second flag, which needs level 7
		"\x02\x00\xff\xff\xff\xff\xff\xff\xff\xff\xff\x01" // the list
	if string(e.Buf) != want || e.Level != 7 {
		t.Fatalf("got %q at level %d, want %q at level 7", e.Buf, e.Level, want)
	}
	for _, shared := range []string{"", want} {
		d := codec.Decoder{Buf: e.Buf, Text: shared}
		n, s, flags, list := d.Uint(), d.String(), d.Flags(first|second|third), codec.List(&d, d.Uint)
		if err := d.Finish(); err != nil || n != 300 || s != "ab" || flags != second || !slices.Equal(list, []uint64{0, math.MaxUint64}) {
			t.Errorf("decoded %d, %q, %d, %v, %v", n, s, flags, list, err)
		}
	}
}

// TestMalformed checks that input which is cut off, too long or not in canonical form gives ErrMalformed.
//
// A number is a varint, in which the high bit of a byte announces another byte. Strings and lists start with their length. Each
// value has only one encoding, so 1 must not be padded to \x81\x00, and an empty optional string must be left out.
func TestMalformed(t *testing.T) {
	for name, c := range map[string]struct {
		input string
		read  func(*codec.Decoder)
	}{
		"no input":               {"", func(d *codec.Decoder) { d.Byte() }},
		"trailing input":         {"\x01\x01", func(d *codec.Decoder) { d.Byte() }},
		"padded number":          {"\x81\x00", func(d *codec.Decoder) { d.Uint() }},
		"cut number":             {"\x81", func(d *codec.Decoder) { d.Uint() }},
		"cut string":             {"\x03ab", func(d *codec.Decoder) { d.Bytes() }},
		"cut skipped string":     {"\x01a\x03ab", func(d *codec.Decoder) { d.SkipStrings(2) }},
		"unknown flag":           {"\x04", func(d *codec.Decoder) { d.Flags(first | second) }},
		"empty optional string":  {"\x00", func(d *codec.Decoder) { d.Optional(true) }},
		"list longer than input": {"\xff\xff\xff\x7f\x01", func(d *codec.Decoder) { codec.List(d, d.Uint) }},
		"list above its limit":   {"\x02\x01\x01", func(d *codec.Decoder) { d.Fixed(uint64(d.CountTo(1))) }},
	} {
		t.Run(name, func(t *testing.T) {
			d := codec.Decoder{Buf: []byte(c.input)}
			c.read(&d)
			if err := d.Finish(); !errors.Is(err, codec.ErrMalformed) {
				t.Errorf("got %v", err)
			}
		})
	}
}
