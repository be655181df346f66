package fsm

import (
	"bytes"
	"errors"
	"fmt"
	"iter"
	"sort"

	"github.com/klauspost/compress/s2"
)

// history holds the transactions of a registry, oldest first, in full blocks and an open one at the
// end. Copies share its memory: the writer only appends, beyond what the copies can see.
type history struct {
	full []block
	open block
}

// A block is full at this many transactions or bytes: large enough to compress well, and small
// enough to decompress for a single read.
const (
	blockTransactions = 256
	blockBytes        = 128 << 10
)

// block holds consecutive transactions, each as [Transaction.encode] writes it. The rest of a
// transaction follows from its place: revisions count up, and hashes are computed again from the
// hash before the first transaction.
type block struct {
	first      uint64 // revision of the first transaction
	count      int
	previous   Hash   // of the transaction before the first
	size       int    // bytes of the transactions before compression
	data       []byte // compressed if the block is full
	compressed bool
	unproven   bool // the hashes have not been checked, see [Load]
	notes      notes
}

// append adds the next transaction.
func (h *history) append(t *Transaction) {
	if h.open.count >= blockTransactions || h.open.size >= blockBytes {
		h.open.compress()
		h.full = append(h.full, h.open)
		h.open = block{data: make([]byte, 0, min(h.open.size+h.open.size/16, blockBytes))}
	}
	if h.open.count == 0 {
		h.open.first, h.open.previous = t.Revision, t.PreviousHash
	}
	e := encoder{buf: h.open.data}
	t.encode(&e)
	h.open.data, h.open.size = e.buf, len(e.buf)
	h.open.notes.append(t)
	h.open.count++
}

// compress uses S2, which takes a fifth of the time of DEFLATE. Release notes are worth its slower mode.
func (b *block) compress() {
	encode := s2.Encode
	if b.notes.prose {
		encode = s2.EncodeBetter
	}
	b.data = bytes.Clone(encode(nil, b.data)) // it returns more memory than it needs
	b.compressed = true
}

// decompress returns the transactions of the block, in spare if that is large enough.
func (b *block) decompress(spare []byte) ([]byte, error) {
	if !b.compressed {
		return b.data, nil
	}
	if size, err := s2.DecodedLen(b.data); err != nil || size != b.size || size > maxBody {
		return nil, errMalformed
	}
	return s2.Decode(spare, b.data)
}

// drop frees the blocks whose transactions are all older than the oldest revision to keep.
func (h *history) drop(oldest uint64) {
	for len(h.full) > 0 && h.full[0].first+uint64(h.full[0].count) <= oldest {
		h.full = h.full[1:]
	}
}

// origin says what the transactions of a registry belong to.
type origin struct {
	registryID string
	clusterID  string // of new transactions
	eras       []era
}

// era is a time in which the registry belonged to another cluster, from whose backup this one was
// made. Its transactions keep the id of that cluster, with which they were signed.
type era struct {
	clusterID string
	last      uint64 // revision
}

func (r *registry) origin(clusterID string) origin { return origin{r.id, clusterID, r.eras} }

func (o origin) cluster(revision uint64) string {
	for _, e := range o.eras {
		if revision <= e.last {
			return e.clusterID
		}
	}
	return o.clusterID
}

// from iterates over the transactions from a revision on.
func (h *history) from(revision uint64, o origin) iter.Seq2[Transaction, error] {
	return func(yield func(Transaction, error) bool) {
		for i := h.find(revision); i <= len(h.full); i++ {
			for t, err := range h.read(i, o) {
				if err != nil {
					yield(t, err)
					return
				}
				if t.Revision >= revision && !yield(t, nil) {
					return
				}
			}
		}
	}
}

// pick iterates over the transactions of some revisions, which are kept and in order. It reads each
// block once.
func (h *history) pick(revisions iter.Seq[uint64], o origin) iter.Seq2[Transaction, error] {
	return func(yield func(Transaction, error) bool) {
		var block []Transaction
		for revision := range revisions {
			if len(block) == 0 || revision > block[len(block)-1].Revision {
				block = block[:0]
				for t, err := range h.read(h.find(revision), o) {
					if err != nil {
						yield(t, err)
						return
					}
					block = append(block, t)
				}
			}
			if !yield(block[revision-block[0].Revision], nil) {
				return
			}
		}
	}
}

// find returns the number of the block that has a revision. The open block comes after the full ones.
func (h *history) find(revision uint64) int {
	return sort.Search(len(h.full), func(i int) bool { return h.full[i].first+uint64(h.full[i].count) > revision })
}

func (h *history) block(i int) *block {
	if i < len(h.full) {
		return &h.full[i]
	}
	return &h.open
}

// read iterates over the transactions of a block, first verifying its hashes if necessary.
func (h *history) read(i int, o origin) iter.Seq2[Transaction, error] {
	return func(yield func(Transaction, error) bool) {
		if h.block(i).unproven {
			if err := h.prove(i, o); err != nil {
				yield(Transaction{}, err)
				return
			}
		}
		h.block(i).read(o, true)(yield)
	}
}

// prove checks that the hashes of a full block lead to the next block.
func (h *history) prove(i int, o origin) error {
	var last Hash
	for t, err := range h.full[i].read(o, true) {
		if err != nil {
			return err
		}
		last = t.Hash
	}
	if next := h.block(i + 1); next.previous != last {
		return fmt.Errorf("the history block of revision %d does not lead to the one after it", h.full[i].first)
	}
	return nil
}

// read iterates over the transactions of the block. Without hashed, which is four times as fast,
// they have no ids and hashes.
func (b *block) read(o origin, hashed bool) iter.Seq2[Transaction, error] {
	return func(yield func(Transaction, error) bool) {
		fail := func(err error) { yield(Transaction{}, fmt.Errorf("history block of revision %d: %w", b.first, err)) }
		data, err := b.decompress(nil)
		if err != nil {
			fail(err)
			return
		}
		d := decoder{buf: data, text: string(data)}
		previous := b.previous
		for i := range b.count {
			var t Transaction
			if t.decode(&d); d.err != nil {
				fail(d.err)
				return
			}
			t.Revision, t.PreviousHash = b.first+uint64(i), previous
			t.RegistryID, t.ClusterID = o.registryID, o.cluster(t.Revision)
			if hashed {
				t.seal()
				previous = t.Hash
			}
			if !yield(t, nil) {
				return
			}
		}
		if d.finish() != nil {
			fail(errors.New("it has more transactions than it counts"))
		}
	}
}
