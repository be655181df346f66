package fsm

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/tesd/tesd/fsm/internal/codec"
)

// A historyReader reads transactions by revision, without their ids and hashes. Skipping the hash chain makes it far
// cheaper than [Registry.Transaction], but its results cannot be signed.
type historyReader struct {
	history *history
	recent  [4]blockReader // most recently used first
}

func (r Registry) reader() *historyReader { return &historyReader{history: &r.registry.history} }

// A blockReader holds a decompressed block and the offsets of the transactions found so far.
type blockReader struct {
	block   *block
	data    []byte
	offsets []int // transaction i is data[offsets[i]:offsets[i+1]]; never empty once block is set
}

// transaction returns a transaction that the history keeps.
func (h *historyReader) transaction(revision uint64) (Transaction, error) {
	b, err := h.open(h.history.At(h.history.Find(revision)))
	if err != nil {
		return Transaction{}, fmt.Errorf("history block of revision %d: %w", revision, err)
	}
	i := int(revision - b.block.First)
	d := codec.Decoder{Buf: b.data[b.offsets[len(b.offsets)-1]:]}
	for len(b.offsets) <= i+1 { // until the end of the transaction is known
		skipTransaction(&d)
		b.offsets = append(b.offsets, len(b.data)-len(d.Buf))
	}
	return decodeTransaction(revision, bytes.Clone(b.data[b.offsets[i]:b.offsets[i+1]]))
}

// open returns the reader of a block. A new one replaces the least recently used, and takes over its buffer.
func (h *historyReader) open(b *block) (*blockReader, error) {
	i := slices.IndexFunc(h.recent[:], func(r blockReader) bool { return r.block == b })
	if i < 0 {
		i = len(h.recent) - 1
		var spare []byte
		if old := h.recent[i]; old.block != nil && old.block.Compressed { // an open block's data belongs to the history
			spare = old.data[:cap(old.data)]
		}
		data, err := b.Decompress(spare)
		if err != nil {
			return nil, err
		}
		h.recent[i] = blockReader{b, data, append(h.recent[i].offsets[:0], 0)}
	}
	found := h.recent[i]
	copy(h.recent[1:], h.recent[:i])
	h.recent[0] = found
	return &h.recent[0], nil
}
