package blocks

import (
	"bytes"
	"encoding/binary"
	"slices"
	"testing"

	"github.com/klauspost/compress/s2"
)

func compressed(data []byte) Block[int] {
	b := Block[int]{Size: len(data), Data: data}
	b.compress()
	return b
}

// TestDecompress checks that a block is refused if it is damaged, too large, or of another size than it claims.
//
// Compressed data starts with its original size as a varint, which must equal Size.
func TestDecompress(t *testing.T) {
	whole := bytes.Repeat([]byte("a record of the history, "), 100)
	b := compressed(whole)
	if got, err := b.Decompress(nil); err != nil || !bytes.Equal(got, whole) {
		t.Fatalf("%d bytes came back as %d, %v", len(whole), len(got), err)
	}

	// huge only claims 4 GiB. zeros is a valid block of one byte more than the limit.
	huge := binary.AppendUvarint(nil, 1<<32-1)
	mega, last := compressed(make([]byte, 1<<20)), compressed([]byte{0})
	zeros, err := s2.ConcatBlocks(nil, append(slices.Repeat([][]byte{mega.Data}, MaxSize>>20), last.Data)...)
	if n, lenErr := s2.DecodedLen(zeros); err != nil || lenErr != nil || n != MaxSize+1 {
		t.Fatalf("a block that is too large has %d bytes, %v, %v", n, err, lenErr)
	}
	for name, forged := range map[string]Block[int]{
		"one byte less":   {Data: b.Data, Size: len(whole) - 1},
		"one byte more":   {Data: b.Data, Size: len(whole) + 1},
		"nothing":         {},
		"a length alone":  {Data: binary.AppendUvarint(nil, 9), Size: 9},
		"claims 4 GiB":    {Data: huge, Size: 1<<32 - 1},
		"above the limit": {Data: zeros, Size: MaxSize + 1},
		"cut":             {Data: b.Data[:len(b.Data)-1], Size: len(whole)},
		"more at the end": {Data: append(slices.Clone(b.Data), 0), Size: len(whole)},
		"damaged size":    {Data: append([]byte{b.Data[0] ^ 1}, b.Data[1:]...), Size: len(whole)},
	} {
		forged.Compressed = true
		if got, err := forged.Decompress(nil); err == nil {
			t.Errorf("%s: %d bytes came back", name, len(got))
		}
	}
}

// TestLog checks that Drop removes only whole blocks, and that each remaining record is found in its block. Record n is
// the byte n, and its predecessor's hash starts with n-1.
func TestLog(t *testing.T) {
	const last, oldest = 1000, 600
	var l Log[int]
	for n := uint64(1); n <= last; n++ {
		l.Append(n, [32]byte{byte(n - 1)}, func(dst []byte) []byte { return append(dst, byte(n)) })
	}
	l.Drop(oldest)
	if first := l.At(0).First; first > oldest || first+fullRecords <= oldest {
		t.Errorf("the log starts at %d after dropping the records before %d", first, oldest)
	}
	for n := uint64(oldest); n <= last; n++ {
		b := l.At(l.Find(n))
		data, err := b.Decompress(nil)
		if err != nil || data[n-b.First] != byte(n) || b.Previous[0] != byte(b.First-1) {
			t.Fatalf("record %d is not in its block %+v: %v", n, b, err)
		}
	}
}
