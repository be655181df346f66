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
	state   *state
	history *history
	recent  [4]blockReader // most recently used first
}

func (r Registry) reader() *historyReader {
	return &historyReader{state: r.state, history: &r.registry.history}
}

// A blockReader holds a decompressed block and the offsets of the transactions found so far.
type blockReader struct {
	block   *block
	data    []byte
	offsets []int // transaction i is data[offsets[i]:offsets[i+1]]; never empty once block is set
}

// transaction returns a transaction that the history keeps. A block stores no offsets, so the reader finds them by skipping
// transactions, and remembers them. It decodes a copy of the bytes, because the buffer may be reused for another block.
func (h *historyReader) transaction(revision uint64) (Transaction, error) {
	if err := h.state.interrupted(); err != nil {
		return Transaction{}, err
	}
	found := h.history.At(h.history.Find(revision))
	if !found.Has(revision) {
		return Transaction{}, ErrNoRevision
	}
	b, err := h.readerFor(found)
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

// readerFor returns the reader of a block, and moves it to the front of h.recent. If the block has none, a new
// reader replaces the least recently used one and reuses its buffers.
func (h *historyReader) readerFor(b *block) (*blockReader, error) {
	i := slices.IndexFunc(h.recent[:], func(r blockReader) bool { return r.block == b })
	if i < 0 {
		i = len(h.recent) - 1
		evicted := h.recent[i]
		var spare []byte
		if evicted.block != nil && evicted.block.Compressed { // otherwise data is the history's own memory, not a copy
			spare = evicted.data[:cap(evicted.data)]
		}
		data, err := b.Decompress(spare)
		if err != nil {
			return nil, err
		}
		offsets := append(evicted.offsets[:0], 0) // the first transaction starts at 0
		h.recent[i] = blockReader{block: b, data: data, offsets: offsets}
	}
	found := h.recent[i]
	copy(h.recent[1:], h.recent[:i])
	h.recent[0] = found
	return &h.recent[0], nil
}
