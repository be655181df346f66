// Package canonical writes canonical JSON (RFC 8785).
//
// It is written by hand, because the bytes are hashed and signed: no new version of a library may change them. It covers only
// what tesd needs. The names of members are ASCII, and the callers write them in order. Numbers are integers up to [MaxInteger].
package canonical

import (
	"encoding/binary"
	"strconv"
)

const hexDigits = "0123456789abcdef"

// AppendString appends s, which is valid UTF-8, as a JSON string. Only quotes, backslashes and control
// characters are escaped (section 3.2.2.2).
func AppendString(dst []byte, s string) []byte {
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

// plainPrefix returns the length of a prefix of s that needs no escaping. For speed it tests eight bytes at a time, and may stop
// too early, as at text that is not ASCII. The caller tests the rest byte by byte.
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

// An Object writes a JSON object to Dst. Add the members in the order of their names.
type Object struct {
	Dst   []byte
	empty bool
}

// Open starts an object at the end of dst.
func Open(dst []byte) Object { return Object{Dst: append(dst, '{'), empty: true} }

// Name starts a member. The caller appends its value to Dst.
func (o *Object) Name(name string) {
	if !o.empty {
		o.Dst = append(o.Dst, ',')
	}
	o.empty = false
	o.Dst = append(append(append(o.Dst, '"'), name...), '"', ':')
}

func (o *Object) String(name, value string) {
	o.Name(name)
	o.Dst = AppendString(o.Dst, value)
}

// Optional adds a string unless it is empty.
func (o *Object) Optional(name, value string) {
	if value != "" {
		o.String(name, value)
	}
}

func (o *Object) Bool(name string, value bool) {
	o.Name(name)
	o.Dst = strconv.AppendBool(o.Dst, value)
}

// Flag adds a boolean only if it is true.
func (o *Object) Flag(name string, value bool) {
	if value {
		o.Bool(name, true)
	}
}

// MaxInteger is the largest integer that JSON can represent (RFC 7493).
const MaxInteger = 1<<53 - 1

func (o *Object) Uint(name string, value uint64) {
	o.Name(name)
	o.Dst = strconv.AppendUint(o.Dst, value, 10)
}

// Close ends the object, and returns Dst.
func (o *Object) Close() []byte { return append(o.Dst, '}') }

// AppendArray appends an array of n elements.
func AppendArray(dst []byte, n int, element func(dst []byte, i int) []byte) []byte {
	dst = append(dst, '[')
	for i := range n {
		if i > 0 {
			dst = append(dst, ',')
		}
		dst = element(dst, i)
	}
	return append(dst, ']')
}
