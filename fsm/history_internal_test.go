package fsm

import (
	"bytes"
	"encoding/binary"
	"slices"
	"testing"

	"github.com/klauspost/compress/s2"
)

func compressed(data []byte) block {
	b := block{size: len(data), data: data}
	b.compress()
	return b
}

// TestDecompress refuses blocks that are damaged, too large, or of another size than they say.
func TestDecompress(t *testing.T) {
	whole := bytes.Repeat([]byte("a record of the history, "), 100)
	b := compressed(whole)
	if got, err := b.decompress(nil); err != nil || !bytes.Equal(got, whole) {
		t.Fatalf("%d bytes came back as %d, %v", len(whole), len(got), err)
	}
	huge := binary.AppendUvarint(nil, 1<<32-1)
	mega, last := compressed(make([]byte, 1<<20)), compressed([]byte{0})
	zeros, err := s2.ConcatBlocks(nil, append(slices.Repeat([][]byte{mega.data}, maxBody>>20), last.data)...)
	if n, lenErr := s2.DecodedLen(zeros); err != nil || lenErr != nil || n != maxBody+1 {
		t.Fatalf("a block that is too large has %d bytes, %v, %v", n, err, lenErr)
	}
	for name, forged := range map[string]block{
		"one byte less":    {data: b.data, size: len(whole) - 1},
		"one byte more":    {data: b.data, size: len(whole) + 1},
		"nothing":          {},
		"a length alone":   {data: binary.AppendUvarint(nil, 9), size: 9},
		"too large":        {data: huge, size: 1<<32 - 1},
		"above the limit":  {data: zeros, size: maxBody + 1},
		"cut":              {data: b.data[:len(b.data)-1], size: len(whole)},
		"more at the end":  {data: append(slices.Clone(b.data), 0), size: len(whole)},
		"damaged in front": {data: append([]byte{b.data[0] ^ 1}, b.data[1:]...), size: len(whole)},
	} {
		forged.compressed = true
		if got, err := forged.decompress(nil); err == nil {
			t.Errorf("%s: %d bytes came back", name, len(got))
		}
	}
}
