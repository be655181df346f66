package fsm

import (
	"encoding/binary"
	"errors"
)

// encoder appends values in the binary format of entries, history blocks and snapshots: numbers as
// unsigned varints, and strings with their length in front.
type encoder struct {
	buf   []byte
	level uint64 // that a build needs to read this, see since
}

func (e *encoder) byte(b byte)     { e.buf = append(e.buf, b) }
func (e *encoder) uint(n uint64)   { e.buf = binary.AppendUvarint(e.buf, n) }
func (e *encoder) string(s string) { e.uint(uint64(len(s))); e.buf = append(e.buf, s...) }
func (e *encoder) bytes(b []byte)  { e.uint(uint64(len(b))); e.buf = append(e.buf, b...) }
func (e *encoder) fixed(b []byte)  { e.buf = append(e.buf, b...) }
func (e *encoder) bool(b bool)     { e.flags(b) }

// flags writes up to eight booleans in one byte. A record gets an optional field by giving one of its
// booleans a second flag, which says that the field follows: records without it keep their bytes.
func (e *encoder) flags(flags ...bool) {
	var b byte
	for i, set := range flags {
		if set {
			b |= 1 << i
		}
	}
	e.byte(b)
}

// since notes that a build must support this level to read the next part, if that part is present. It returns
// present.
func (e *encoder) since(level uint64, present bool) bool {
	if present {
		e.level = max(e.level, level)
	}
	return present
}

var errMalformed = errors.New("malformed")

// decoder reads what encoder wrote. Each value has only one encoding; others are malformed. After a
// failure all values are zero, so callers check err once, at the end. Memory that is allocated stays in
// proportion to the input.
type decoder struct {
	buf  []byte
	text string // optional: text that ends with buf. Strings are then parts of it and need no memory.
	err  error
}

func (d *decoder) fail() {
	d.buf = nil
	if d.err == nil {
		d.err = errMalformed
	}
}

func (d *decoder) byte() byte {
	if len(d.buf) == 0 {
		d.fail()
		return 0
	}
	b := d.buf[0]
	d.buf = d.buf[1:]
	return b
}

func (d *decoder) bool() bool { return d.flags(1) == 1 }

// flags reads n booleans as the lowest bits of a byte.
func (d *decoder) flags(n int) byte {
	b := d.byte()
	if b>>n != 0 {
		d.fail()
		return 0
	}
	return b
}

func (d *decoder) uint() uint64 {
	if len(d.buf) > 0 && d.buf[0] < 0x80 {
		return uint64(d.byte())
	}
	n, size := binary.Uvarint(d.buf)
	if size <= 0 || size > 1 && d.buf[size-1] == 0 { // a longer form than needed
		d.fail()
		return 0
	}
	d.buf = d.buf[size:]
	return n
}

// fixed returns the next n bytes. They share their memory with the input.
func (d *decoder) fixed(n uint64) []byte {
	if n > uint64(len(d.buf)) {
		d.fail()
		return nil
	}
	b := d.buf[:n:n]
	d.buf = d.buf[n:]
	return b
}

func (d *decoder) bytes() []byte { return d.fixed(d.uint()) }

func (d *decoder) hash() Hash {
	var h Hash
	copy(h[:], d.fixed(uint64(len(h))))
	return h
}

func (d *decoder) string() string {
	b := d.bytes()
	if d.text == "" {
		return string(b)
	}
	end := len(d.text) - len(d.buf) // after a failure buf is empty, and so is b
	return d.text[end-len(b) : end]
}

// optional reads a string if a flag says that it is present, in which case it must not be empty.
func (d *decoder) optional(present bool) (s string) {
	if present {
		if s = d.string(); s == "" {
			d.fail()
		}
	}
	return s
}

func (d *decoder) skipStrings(n int) {
	buf := d.buf
	for ; n > 0 && len(buf) > 0 && buf[0] < 0x80 && int(buf[0]) < len(buf); n-- { // short strings
		buf = buf[1+buf[0]:]
	}
	for d.buf = buf; n > 0; n-- {
		d.bytes()
	}
}

// count reads the length of a list whose elements take at least one byte each.
func (d *decoder) count() int {
	n := d.uint()
	if n > uint64(len(d.buf)) {
		d.fail()
		return 0
	}
	return int(n)
}

// countTo is count for a list with a limit.
func (d *decoder) countTo(limit int) int {
	n := d.count()
	if n > limit {
		d.fail()
		return 0
	}
	return n
}

// decodeList reads a list. The length may be forged, so memory grows with the elements.
func decodeList[T any](d *decoder, element func() T) []T {
	n := d.count()
	if n == 0 {
		return nil
	}
	list := make([]T, 0, min(n, 1024))
	for range n {
		if list = append(list, element()); d.err != nil {
			break
		}
	}
	return list
}

// finish returns the first error. Trailing input is an error.
func (d *decoder) finish() error {
	if d.err == nil && len(d.buf) > 0 {
		d.fail()
	}
	return d.err
}
