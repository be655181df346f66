package fsm

import (
	"encoding/binary"
	"strconv"
)

// Canonical JSON (RFC 8785) is written by hand, because the bytes are hashed and signed: no new version of
// a library may change them. The names of members are ASCII and the callers write them in order. Numbers
// are integers below 2^53. What remains is how strings are escaped.

const hexDigits = "0123456789abcdef"

// appendString appends s, which is valid UTF-8, as a JSON string. Only quotes, backslashes and control
// characters are escaped (section 3.2.2.2).
func appendString(dst []byte, s string) []byte {
	dst = append(dst, '"')
	start := 0
	for i := plainPrefix(s); i < len(s); i++ {
		c := s[i]
		if c >= 0x20 && c != '"' && c != '\\' {
			continue
		}
		dst = append(dst, s[start:i]...)
		start = i + 1
		switch c {
		case '"', '\\':
			dst = append(dst, '\\', c)
		case '\b':
			dst = append(dst, '\\', 'b')
		case '\t':
			dst = append(dst, '\\', 't')
		case '\n':
			dst = append(dst, '\\', 'n')
		case '\f':
			dst = append(dst, '\\', 'f')
		case '\r':
			dst = append(dst, '\\', 'r')
		default:
			dst = append(dst, '\\', 'u', '0', '0', hexDigits[c>>4], hexDigits[c&15])
		}
	}
	return append(append(dst, s[start:]...), '"')
}

// plainPrefix returns the length of a prefix of s that needs no escaping. It tests eight bytes at a time.
func plainPrefix(s string) (n int) {
	const ones = 0x0101010101010101
	for ; n+8 <= len(s); n += 8 {
		w := binary.LittleEndian.Uint64([]byte(s[n : n+8]))
		// A subtraction sets the high bit of a byte that is below 0x20, a quote or a backslash.
		if ((w-ones*0x20)|((w^ones*'"')-ones)|((w^ones*'\\')-ones))&(ones*0x80) != 0 {
			break
		}
	}
	return n
}

// object writes a JSON object. Add the members in the order of their names.
type object struct {
	dst   []byte
	empty bool
}

func openObject(dst []byte) object { return object{append(dst, '{'), true} }

func (o *object) name(name string) {
	if !o.empty {
		o.dst = append(o.dst, ',')
	}
	o.empty = false
	o.dst = append(append(append(o.dst, '"'), name...), '"', ':')
}

func (o *object) string(name, value string) {
	o.name(name)
	o.dst = appendString(o.dst, value)
}

// optional adds a string unless it is empty.
func (o *object) optional(name, value string) {
	if value != "" {
		o.string(name, value)
	}
}

func (o *object) bool(name string, value bool) {
	o.name(name)
	o.dst = strconv.AppendBool(o.dst, value)
}

// flag adds a boolean only if it is true.
func (o *object) flag(name string, value bool) {
	if value {
		o.bool(name, true)
	}
}

// maxJSONInteger is the largest integer that JSON can represent (RFC 7493).
const maxJSONInteger = 1<<53 - 1

func (o *object) uint(name string, value uint64) {
	o.name(name)
	o.dst = strconv.AppendUint(o.dst, value, 10)
}

func (o *object) close() []byte { return append(o.dst, '}') }

// appendArray appends an array of n elements.
func appendArray(dst []byte, n int, element func(dst []byte, i int) []byte) []byte {
	dst = append(dst, '[')
	for i := range n {
		if i > 0 {
			dst = append(dst, ',')
		}
		dst = element(dst, i)
	}
	return append(dst, ']')
}
