package fsm

import (
	"bytes"
	"compress/flate"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"

	"github.com/tesd/tesd/fsm/internal/blocks"
	"github.com/tesd/tesd/fsm/internal/canonical"
	"github.com/tesd/tesd/fsm/internal/codec"
)

// Entry is one record of the replicated log.
type Entry struct {
	Stamp    int64 // Stamp is the leader's time, in Unix milliseconds.
	Commands []Command
}

// An encoded entry has a header of six bytes, and a body. The checksum is the CRC-32C of all the other bytes. With
// flagDeflate, the header is followed by the length of the body, and then by the body compressed with DEFLATE.
//
//	0        1       2          6
//	| format | flags | checksum | stamp | number of commands | length | command | length | command | …
//	└────────── header ─────────┴──────────────────────────── body ───────────────────────────────────
const (
	entryFormat = 1
	flagDeflate = 1
	checksumAt  = 2 // the offset of the checksum
	headerSize  = 6

	compressAbove = 256 << 10      // bytes; a larger body is compressed
	maxBody       = blocks.MaxSize // bytes of a body; guards against a forged length
	maxStamp      = canonical.MaxInteger
)

// MaxCommands is the largest number of commands in an entry.
const MaxCommands = 4096

// [DecodeEntry] returns these errors. A node that gets one must stop, because skipping the entry
// would make its state diverge from that of the other nodes.
var (
	ErrChecksum    = errors.New("entry checksum does not match: the log is damaged")
	ErrNewerFormat = errors.New("run a newer tesd")
	ErrBadEntry    = errors.New("entry is not well-formed")
)

// JoinEntry returns the entry of the log for commands that [EncodeCommand] has encoded.
func JoinEntry(stamp int64, commands [][]byte) ([]byte, error) {
	if len(commands) > MaxCommands {
		return nil, fmt.Errorf("entry of %d commands, the limit is %d", len(commands), MaxCommands)
	}
	size := headerSize + 2*binary.MaxVarintLen64 // with room for the stamp and the number of commands
	for _, c := range commands {
		size += binary.MaxVarintLen32 + len(c)
	}
	e := codec.Encoder{Buf: make([]byte, headerSize, size)}
	e.Uint(uint64(max(stamp, 0)))
	e.Uint(uint64(len(commands)))
	for _, c := range commands {
		e.Bytes(c)
	}
	if len(e.Buf) > maxBody {
		return nil, fmt.Errorf("entry of %d bytes, the limit is %d", len(e.Buf), maxBody)
	}
	flags := byte(0)
	if body := e.Buf[headerSize:]; len(e.Buf) > compressAbove {
		flags = flagDeflate
		e = codec.Encoder{Buf: make([]byte, headerSize, len(body)/4)} // a guess at the compressed size
		e.Uint(uint64(len(body)))
		e.Fixed(deflate(body))
	}
	e.Buf[0], e.Buf[1] = entryFormat, flags
	binary.LittleEndian.PutUint32(e.Buf[checksumAt:], checksum(e.Buf[:checksumAt], e.Buf[headerSize:]))
	return e.Buf, nil
}

// DecodeEntry reads what [JoinEntry] wrote. It returns [ErrChecksum], [ErrNewerFormat] or [ErrBadEntry].
// If the checksum matches but a command or the body is malformed, it returns no error: every node sees the same bytes, so stopping
// would halt the whole cluster permanently. Instead, the entry contains a placeholder that the machine refuses and counts.
func DecodeEntry(b []byte) (Entry, error) {
	if len(b) == 0 {
		return Entry{}, fmt.Errorf("%w: it is empty", ErrBadEntry)
	}
	if b[0] > entryFormat {
		return Entry{}, fmt.Errorf("unknown entry format %d: %w", b[0], ErrNewerFormat)
	}
	if len(b) < headerSize || b[0] != entryFormat {
		return Entry{}, fmt.Errorf("%w: no header", ErrBadEntry)
	}
	body := b[headerSize:]
	if checksum(b[:checksumAt], body) != binary.LittleEndian.Uint32(b[checksumAt:]) {
		return Entry{}, ErrChecksum
	}
	switch flags := b[1]; flags {
	case 0: // not compressed
	case flagDeflate:
		d := codec.Decoder{Buf: body}
		size := d.Uint()
		raw, err := inflate(d.Buf, size)
		if d.Err != nil || err != nil {
			return unreadable(), nil
		}
		body = raw
	default:
		return Entry{}, fmt.Errorf("unknown entry flags %#x: %w", flags, ErrNewerFormat)
	}
	return decodeBody(body)
}

// decodeBody replaces each command that it cannot read with a malformed one, and the whole entry if its framing is broken.
func decodeBody(body []byte) (Entry, error) {
	d := codec.Decoder{Buf: body}
	entry := Entry{Stamp: int64(min(d.Uint(), maxStamp))}
	entry.Commands = make([]Command, 0, d.CountTo(MaxCommands))
	for range cap(entry.Commands) {
		frame := d.Bytes()
		if d.Err != nil {
			break
		}
		c, err := DecodeCommand(frame)
		if errors.Is(err, ErrNewerFormat) {
			return Entry{}, err
		} else if err != nil {
			c = Command{Op: malformed{}}
		}
		entry.Commands = append(entry.Commands, c)
	}
	if d.Finish() != nil {
		return unreadable(), nil
	}
	return entry, nil
}

// malformed stands for a command that cannot be read.
type malformed struct{}

func (malformed) kind() Kind                      { return 0 }
func (malformed) check(*checker)                  {}
func (malformed) encode(*codec.Encoder)           {}
func (malformed) appendRequest(dst []byte) []byte { return dst }

// unreadable returns the entry that stands for one whose body cannot be read; see [DecodeEntry].
func unreadable() Entry { return Entry{Commands: []Command{{Op: malformed{}}}} }

// checksum returns the CRC-32C of the joined parts.
func checksum(parts ...[]byte) (sum uint32) {
	for _, b := range parts {
		sum = crc32.Update(sum, crc32.MakeTable(crc32.Castagnoli), b)
	}
	return sum
}

// deflate compresses src, at the fastest level.
func deflate(src []byte) []byte {
	var out bytes.Buffer
	w, _ := flate.NewWriter(&out, flate.BestSpeed) // fails only for an invalid level
	w.Write(src)                                   // a bytes.Buffer never fails
	w.Close()
	return out.Bytes()
}

// inflate decompresses src, which must give size bytes. It reads at most one byte more, so forged data cannot fill the memory.
func inflate(src []byte, size uint64) ([]byte, error) {
	if size > maxBody {
		return nil, codec.ErrMalformed
	}
	// A buffer that grows by doubling needs up to three times its final size, so allocate it in advance. The declared size
	// may be forged, so trust it only up to a compression ratio that real entries rarely exceed.
	const plausibleRatio = 16
	var out bytes.Buffer
	out.Grow(min(int(size), plausibleRatio*len(src)) + bytes.MinRead)
	if n, err := io.Copy(&out, io.LimitReader(flate.NewReader(bytes.NewReader(src)), int64(size)+1)); err != nil || uint64(n) != size {
		return nil, codec.ErrMalformed
	}
	return out.Bytes(), nil
}
