package peer

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
)

// Compact is a message encoded as uvarints and length-prefixed strings. Messages on the request path
// implement it; all others use JSON.
type Compact interface {
	Encode(dst []byte) []byte
	Decode(d *Decoder)
}

// ErrMalformed means that a received message cannot be decoded.
var ErrMalformed = errors.New("malformed message")

// AppendMessage appends a message that m points to, or a remoteError.
func AppendMessage(dst []byte, m any) ([]byte, error) {
	switch m := m.(type) {
	case Compact:
		return m.Encode(dst), nil
	case remoteError:
		return append(dst, m...), nil
	}
	b, err := json.Marshal(m)
	return append(dst, b...), err
}

// DecodeMessage reads a message into m, which may then share memory with b.
func DecodeMessage(b []byte, m any) error {
	if c, ok := m.(Compact); ok {
		d := Decoder{buf: b}
		c.Decode(&d)
		if len(d.buf) > 0 {
			d.fail()
		}
		return d.err
	}
	if err := json.Unmarshal(b, m); err != nil {
		return fmt.Errorf("%w: %w", ErrMalformed, err)
	}
	return nil
}

// AppendString appends a length-prefixed string.
func AppendString[T ~string | ~[]byte](dst []byte, s T) []byte {
	return append(binary.AppendUvarint(dst, uint64(len(s))), s...)
}

// Decoder reads the fields of a compact message. After an error, it returns zero values.
type Decoder struct {
	buf []byte
	err error
}

func (d *Decoder) fail() { d.buf, d.err = nil, ErrMalformed }

func (d *Decoder) Byte() byte {
	if len(d.buf) == 0 {
		d.fail()
		return 0
	}
	b := d.buf[0]
	d.buf = d.buf[1:]
	return b
}

func (d *Decoder) Uint() uint64 {
	n, size := binary.Uvarint(d.buf)
	if size <= 0 {
		d.fail()
		return 0
	}
	d.buf = d.buf[size:]
	return n
}

// UintMax reads a number of at most max. Use it for untrusted lengths.
func (d *Decoder) UintMax(max uint64) uint64 {
	n := d.Uint()
	if n > max {
		d.fail()
		return 0
	}
	return n
}

// Bytes reads bytes, which share memory with the message.
func (d *Decoder) Bytes() []byte {
	n := d.Uint()
	if n > uint64(len(d.buf)) {
		d.fail()
		return nil
	}
	b := d.buf[:n:n]
	d.buf = d.buf[n:]
	return b
}

func (d *Decoder) String() string { return string(d.Bytes()) }
