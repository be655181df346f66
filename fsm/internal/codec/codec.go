// Package codec implements the binary format of log entries, history blocks and snapshots. Numbers are unsigned varints, and
// strings have their length in front. The format has no field names, so a decoder must read what the encoder has written, in
// the same order.
package codec

import (
	"encoding/binary"
	"errors"
)

// An Encoder appends values to Buf.
type Encoder struct {
	Buf   []byte
	Level uint64 // the feature level that a build needs to read Buf; see [Encoder.Since]
}

func (e *Encoder) Byte(b byte) { e.Buf = append(e.Buf, b) }

// Uint writes a varint.
func (e *Encoder) Uint(n uint64) { e.Buf = binary.AppendUvarint(e.Buf, n) }

// String writes the length of s, and then s.
func (e *Encoder) String(s string) {
	e.Uint(uint64(len(s)))
	e.Buf = append(e.Buf, s...)
}

// Bytes writes b in the same way as a string.
func (e *Encoder) Bytes(b []byte) {
	e.Uint(uint64(len(b)))
	e.Fixed(b)
}

// Fixed writes b without its length.
func (e *Encoder) Fixed(b []byte) { e.Buf = append(e.Buf, b...) }

// Bool writes a byte with one flag.
func (e *Encoder) Bool(b bool) { e.Flags(Flags(1).If(b)) }

// Flags holds up to eight booleans in one byte. Each record names its bits with constants. To give a record an
// optional field, add a flag that marks its presence, so that records without the field keep their encoding.
type Flags byte

// If returns f if set is true, and otherwise no flags.
func (f Flags) If(set bool) Flags {
	if set {
		return f
	}
	return 0
}

// Has reports whether a flag is set.
func (f Flags) Has(flag Flags) bool { return f&flag != 0 }

// Flags writes the union of flags as one byte.
func (e *Encoder) Flags(flags ...Flags) {
	var union Flags
	for _, f := range flags {
		union |= f
	}
	e.Byte(byte(union))
}

// A Feature is a format or a rule that some release added. Its value is the feature level from which it applies.
type Feature uint64

// Since raises e.Level to f if present is true, and returns present. Encoders call it for each optional part that f introduced.
func (e *Encoder) Since(f Feature, present bool) bool {
	if present {
		e.Level = max(e.Level, uint64(f))
	}
	return present
}

// ErrMalformed means that no Encoder could have written the input.
var ErrMalformed = errors.New("malformed")

// A Decoder reads what an Encoder wrote. Each value has only one encoding; others are malformed. After a
// failure all values are zero, so callers check Err once, at the end. Memory that is allocated stays in
// proportion to the input.
type Decoder struct {
	Buf  []byte
	Text string // an optional copy of the input; if set, String returns substrings of it instead of allocating
	Err  error
}

// Fail marks the input as malformed. Callers use it for values that are out of range.
func (d *Decoder) Fail() {
	d.Buf = nil
	if d.Err == nil {
		d.Err = ErrMalformed
	}
}

func (d *Decoder) Byte() byte {
	if len(d.Buf) == 0 {
		d.Fail()
		return 0
	}
	b := d.Buf[0]
	d.Buf = d.Buf[1:]
	return b
}

// Bool reads a byte with one flag.
func (d *Decoder) Bool() bool { return d.Flags(1) == 1 }

// Flags reads a byte in which only the known flags may be set.
func (d *Decoder) Flags(known Flags) Flags {
	flags := Flags(d.Byte())
	if flags&^known != 0 {
		d.Fail()
		return 0
	}
	return flags
}

// Uint reads a varint. Most have one byte, which takes a faster path.
func (d *Decoder) Uint() uint64 {
	if len(d.Buf) > 0 && d.Buf[0] < 0x80 {
		return uint64(d.Byte())
	}
	n, size := binary.Uvarint(d.Buf)
	if size <= 0 || size > 1 && d.Buf[size-1] == 0 { // a longer form than needed
		d.Fail()
		return 0
	}
	d.Buf = d.Buf[size:]
	return n
}

// Fixed returns the next n bytes. They share their memory with the input.
func (d *Decoder) Fixed(n uint64) []byte {
	if n > uint64(len(d.Buf)) {
		d.Fail()
		return nil
	}
	b := d.Buf[:n:n]
	d.Buf = d.Buf[n:]
	return b
}

// Bytes reads a string as bytes, which share their memory with the input.
func (d *Decoder) Bytes() []byte { return d.Fixed(d.Uint()) }

// Hash reads a SHA-256 value.
func (d *Decoder) Hash() (h [32]byte) {
	copy(h[:], d.Fixed(uint64(len(h))))
	return h
}

// String reads a string. If d.Text is set, the result is a substring of it, which saves an allocation.
func (d *Decoder) String() string {
	b := d.Bytes()
	if d.Text == "" {
		return string(b)
	}
	end := len(d.Text) - len(d.Buf) // after a failure Buf is empty, and so is b
	return d.Text[end-len(b) : end]
}

// Optional reads a string if a flag says that it is present, in which case it must not be empty.
func (d *Decoder) Optional(present bool) string {
	if !present {
		return ""
	}
	s := d.String()
	if s == "" {
		d.Fail()
	}
	return s
}

func (d *Decoder) SkipStrings(n int) {
	// The length of most strings fits in one byte. Skipping those in a local slice is much faster than calling Bytes.
	buf := d.Buf
	for ; n > 0 && len(buf) > 0 && buf[0] < 0x80 && int(buf[0]) < len(buf); n-- {
		buf = buf[1+buf[0]:]
	}
	d.Buf = buf
	for range n {
		d.Bytes()
	}
}

// Count reads the length of a list whose elements take at least one byte each.
func (d *Decoder) Count() int {
	n := d.Uint()
	if n > uint64(len(d.Buf)) {
		d.Fail()
		return 0
	}
	return int(n)
}

// CountTo is Count for a list with a limit.
func (d *Decoder) CountTo(limit int) int {
	n := d.Count()
	if n > limit {
		d.Fail()
		return 0
	}
	return n
}

// List reads a list. The length may be forged, so List allocates memory as it reads the elements.
func List[T any](d *Decoder, element func() T) []T {
	n := d.Count()
	if n == 0 {
		return nil
	}
	list := make([]T, 0, min(n, 1024))
	for range n {
		list = append(list, element())
		if d.Err != nil {
			break
		}
	}
	return list
}

// Finish returns the first error. Trailing input is an error.
func (d *Decoder) Finish() error {
	if d.Err == nil && len(d.Buf) > 0 {
		d.Fail()
	}
	return d.Err
}
