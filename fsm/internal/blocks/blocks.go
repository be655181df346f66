// Package blocks stores a sequence of numbered records in compressed blocks. It holds the history of a registry, but does
// not know what a record means, or where one ends.
package blocks

import (
	"bytes"
	"slices"
	"sort"

	"github.com/klauspost/compress/s2"
	"github.com/tesd/tesd/fsm/internal/codec"
)

// A block is full at this many records or bytes: large enough to compress well, and small enough to decompress for a
// single read.
const (
	fullRecords = 256
	fullBytes   = 128 << 10
)

// MaxSize is the size of the largest block that can be read. A forged block may claim to be larger.
const MaxSize = 256 << 20

// A Log holds records, oldest first, in full blocks and an open one at the end. The zero value is empty. Copies share its
// memory: the writer only appends, beyond what the copies can see.
//
// Each block has an index of type I, in which the caller keeps what it needs without decompressing the block.
type Log[I any] struct {
	// Numbers ascend, and skip only between blocks. Full blocks are compressed, and never change once
	// a copy has them. The open block is not compressed, and is empty only in an empty log.
	Full []Block[I]
	Open Block[I]

	dropped int // blocks that were removed since Full was last copied
}

// A Block holds consecutive records.
type Block[I any] struct {
	First      uint64 // number of the first record
	Skipped    uint64 // numbers below First that no record has, as far as this log has seen them
	Count      int
	Previous   [32]byte // hash of the record before the first
	Size       int      // bytes of the records before compression
	Compressed bool     // set if the block is full

	// Exactly one of these has the bytes, unless the block is empty. Only a full block can be stored outside memory.
	Data   []byte
	Stored interface{ Read() ([]byte, error) }

	Prose    bool // the records have enough text to be worth a slower compression
	Unproven bool // the block was read from a disk, and the caller has not checked its hashes
	Index    I
}

// Append adds a record with a higher number. previous is the hash of the record before it, and encode appends its bytes.
// The record is then in the open block.
//
// If the open block was full, or the number skips some, Append first seals that block, and returns it.
// No copy of the log has it yet, so the caller may still change it.
func (l *Log[I]) Append(number uint64, previous [32]byte, encode func(dst []byte) []byte) (sealed *Block[I]) {
	skipped := l.Open.Skipped + number - max(l.Open.end(), 1)
	jumps := l.Open.Count > 0 && number != l.Open.end()
	if jumps || l.Open.Count >= fullRecords || l.Open.Size >= fullBytes {
		l.Open.compress()
		l.Full = append(l.Full, l.Open)
		sealed = &l.Full[len(l.Full)-1]
		l.Open = Block[I]{Data: make([]byte, 0, l.likelySize())}
	}
	b := &l.Open
	if b.Count == 0 {
		b.First, b.Skipped = number, skipped
		b.Previous = previous
	}
	b.Data = encode(b.Data)
	b.Size = len(b.Data)
	b.Count++
	return sealed
}

// likelySize returns how many bytes the open block is expected to need: those of the block before it, and a sixteenth more, so that
// slightly longer records do not make it grow and be copied.
func (l *Log[I]) likelySize() int {
	if len(l.Full) == 0 {
		return 0
	}
	size := l.Full[len(l.Full)-1].Size
	return min(size+size/16, fullBytes)
}

// Spare estimates the bytes of memory that the open block holds for its future records.
func (l *Log[I]) Spare() int { return max(l.likelySize()-l.Open.Size, 0) }

// Drop removes the full blocks whose records all have numbers below oldest, and returns them.
func (l *Log[I]) Drop(oldest uint64) (dropped []Block[I]) {
	n := l.Find(oldest)
	dropped, l.Full = l.Full[:n], l.Full[n:]
	l.dropped += n
	if l.dropped > len(l.Full) { // the array keeps the removed blocks alive, so copy the rest once they are the minority
		l.Full, l.dropped = slices.Clone(l.Full), 0
	}
	return dropped
}

// Find returns the position of the block that contains a record, for [Log.At]. For a skipped number,
// that is the block after it.
func (l *Log[I]) Find(number uint64) int {
	return sort.Search(len(l.Full), func(i int) bool { return l.Full[i].end() > number })
}

// Next returns the number of the first record above a number, or number+1 if there is none yet.
func (l *Log[I]) Next(number uint64) uint64 { return max(number+1, l.At(l.Find(number+1)).First) }

// Rank counts the records up to a number. Once blocks were dropped, only the difference of two
// ranks has a meaning.
func (l *Log[I]) Rank(number uint64) uint64 {
	next := l.Next(number)
	return next - 1 - l.At(l.Find(next)).Skipped
}

// Number returns the number of the record with a rank.
func (l *Log[I]) Number(rank uint64) uint64 {
	i := sort.Search(len(l.Full), func(i int) bool { return l.Full[i].end()-l.Full[i].Skipped > rank })
	return rank + l.At(i).Skipped
}

// At returns the block at a position. The open block comes after the full ones.
func (l *Log[I]) At(i int) *Block[I] {
	if i < len(l.Full) {
		return &l.Full[i]
	}
	return &l.Open
}

// Has reports whether the block has the record with a number.
func (b *Block[I]) Has(number uint64) bool { return b.First <= number && number < b.end() }

// end returns the number after that of the block's last record.
func (b *Block[I]) end() uint64 { return b.First + uint64(b.Count) }

// compress replaces the data of a full block with its S2 encoding, which takes a fifth of the time of DEFLATE.
func (b *Block[I]) compress() {
	//lint:ignore SA1019 S2 is part of the stored format.
	encode := s2.Encode
	if b.Prose {
		//lint:ignore SA1019 S2 is part of the stored format.
		encode = s2.EncodeBetter
	}
	b.Data = bytes.Clone(encode(nil, b.Data)) // drop the encoder's spare capacity
	b.Compressed = true
}

// Bytes returns the bytes of the block, from wherever they are.
func (b *Block[I]) Bytes() ([]byte, error) {
	if b.Stored != nil {
		return b.Stored.Read()
	}
	return b.Data, nil
}

// Decompress returns the records of the block. It uses spare as the buffer if spare is large enough.
func (b *Block[I]) Decompress(spare []byte) ([]byte, error) {
	data, err := b.Bytes()
	if err != nil || !b.Compressed {
		return data, err
	}
	if size, err := s2.DecodedLen(data); err != nil || size != b.Size || size > MaxSize {
		return nil, codec.ErrMalformed
	}
	return s2.Decode(spare, data)
}
