package fsm

import (
	"errors"
	"fmt"
	"iter"
	"slices"
	"strings"

	"github.com/tesd/tesd/fsm/internal/blocks"
	"github.com/tesd/tesd/fsm/internal/codec"
)

// history holds the transactions of a registry, each as [Transaction.encode] writes it. The remaining fields are derived
// from its position: revisions are consecutive within a block, and hashes are recomputed from the hash that precedes the block.
//
// The last transaction is always in the open block. The first block may begin below [registry.oldest], because only whole
// blocks are dropped.
type history struct {
	blocks.Log[attributions]
	sealedSize int // the sum of blockSize over the full blocks
	unstored   int // the part of sealedSize that a BlockStore would have taken out of memory
}

type block = blocks.Block[attributions]

// append adds the next transaction.
func (h *history) append(t *Transaction, store BlockStore) {
	sealed := h.Append(t.Revision, t.PreviousHash, func(dst []byte) []byte {
		e := codec.Encoder{Buf: dst}
		t.encode(&e)
		return e.Buf
	})
	if sealed != nil {
		h.settle(sealed, store)
	}
	indexTransaction(&h.Open, t)
}

// settle offers a full block to the store, which may be nil, and counts what stays in memory. The block has just been
// added, and its index is complete.
func (h *history) settle(b *block, store BlockStore) {
	if store != nil {
		if stored, ok := store.Put(b.Data); ok {
			b.Data, b.Stored = nil, stored
		}
	}
	h.sealedSize += blockSize(b)
	h.unstored += len(b.Data)
}

// drop removes the full blocks that have only revisions below oldest.
func (h *history) drop(oldest uint64) {
	for _, b := range h.Drop(oldest) {
		h.sealedSize -= blockSize(&b)
		h.unstored -= len(b.Data)
	}
}

// A lineage supplies the registry id and the cluster id of stored transactions, which the history omits.
type lineage struct {
	registryID string
	clusterID  string // of new transactions
	eras       []era
}

// An era is a range of revisions that an earlier cluster created, before this cluster was restored from its
// backup. Those transactions keep the id of the earlier cluster, because their signatures cover it.
type era struct {
	clusterID string
	last      uint64 // revision
}

func (r *registry) lineage(clusterID string) lineage {
	return lineage{registryID: r.id, clusterID: clusterID, eras: r.eras}
}

// cluster returns the id of the cluster that created a revision.
func (l lineage) cluster(revision uint64) string {
	for _, e := range l.eras { // oldest first
		if revision <= e.last {
			return e.clusterID
		}
	}
	return l.clusterID
}

// from iterates over the transactions, starting at the given revision.
func (h *history) from(revision uint64, of lineage) iter.Seq2[Transaction, error] {
	return func(yield func(Transaction, error) bool) {
		for i := h.Find(revision); i <= len(h.Full); i++ { // the last position is the open block
			for t, err := range h.read(i, of) {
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

// pick iterates over the transactions with the given revisions, which must be ascending and still in the
// history. It reads each block once.
func (h *history) pick(revisions iter.Seq[uint64], of lineage) iter.Seq2[Transaction, error] {
	return func(yield func(Transaction, error) bool) {
		var block []Transaction
		for revision := range revisions {
			if len(block) == 0 || revision > block[len(block)-1].Revision {
				block = block[:0]
				for t, err := range h.read(h.Find(revision), of) {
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

// read iterates over the transactions of a block, first verifying its hashes if necessary.
func (h *history) read(i int, of lineage) iter.Seq2[Transaction, error] {
	return func(yield func(Transaction, error) bool) {
		if h.At(i).Unproven {
			if err := h.prove(i, of); err != nil {
				yield(Transaction{}, err)
				return
			}
		}
		readBlock(h.At(i), of, withHashes)(yield)
	}
}

// prove checks that the hash chain of a full block connects to the next block. [Load] defers this check to start faster.
func (h *history) prove(i int, of lineage) error {
	var last Hash
	for t, err := range readBlock(&h.Full[i], of, withHashes) {
		if err != nil {
			return err
		}
		last = t.Hash
	}
	if next := h.At(i + 1); next.Previous != last {
		return fmt.Errorf("the history block of revision %d does not lead to the one after it", h.Full[i].First)
	}
	return nil
}

// withHashes makes [readBlock] compute the ids and hashes of transactions.
const withHashes = true

// readBlock iterates over the transactions of a block. If hashed is false, it does not compute their ids and
// hashes, which makes it four times as fast.
func readBlock(b *block, of lineage, hashed bool) iter.Seq2[Transaction, error] {
	return func(yield func(Transaction, error) bool) {
		fail := func(err error) { yield(Transaction{}, fmt.Errorf("history block of revision %d: %w", b.First, err)) }
		data, err := b.Decompress(nil)
		if err != nil {
			fail(err)
			return
		}
		d := codec.Decoder{Buf: data, Text: string(data)}
		previous := Hash(b.Previous)
		for i := range b.Count {
			var t Transaction
			t.decode(&d)
			if d.Err != nil {
				fail(d.Err)
				return
			}
			t.Revision, t.PreviousHash = b.First+uint64(i), previous
			t.RegistryID, t.ClusterID = of.registryID, of.cluster(t.Revision)
			if hashed {
				t.setIDAndHash()
				previous = t.Hash
			}
			if !yield(t, nil) {
				return
			}
		}
		if d.Finish() != nil {
			fail(errors.New("it contains more transactions than it declares"))
		}
	}
}

// attributions index the actors and reasons of a history block. The versions of one entity are spread over many blocks, and
// listing them must not decompress each one. Copies share their memory, which is only appended to.
type attributions struct {
	distinct []attribution
	index    []uint16 // into distinct, one for each transaction of the block
	size     int      // see indexTransaction
}

// An attribution says who made a transaction, and why.
type attribution struct {
	actor  string
	reason string // as a JSON string, or severalReasons; empty for none
}

// severalReasons stands for the reasons of a batch, which only the transaction can match to its versions.
const severalReasons = "*"

// indexTransaction adds the next transaction of a block to its attributions. The size of the attributions also accounts for the
// transaction's entries in [slot.revs]. That is approximate, because a slot forgets dropped revisions only when it gets new ones.
func indexTransaction(b *block, t *Transaction) {
	all := &b.Index
	var reason []byte
	if t.Kind != KindDescribe && t.Kind != KindProgress { // these have no reason, but most of the bytes to search
		reason = t.rawString("reason")
	}
	if reason != nil && t.Kind == KindBatch {
		reason = []byte(severalReasons)
	}
	i := slices.IndexFunc(all.distinct, func(a attribution) bool { return a.reason == string(reason) && a.actor == t.Actor })
	if i < 0 {
		i = len(all.distinct)
		all.distinct = append(all.distinct, attribution{actor: strings.Clone(t.Actor), reason: string(reason)})
		all.size += attributionOverhead + len(t.Actor) + len(reason)
	}
	all.index = append(all.index, uint16(i))
	all.size += indexItemSize * (1 + len(t.Versions()))
	b.Prose = b.Prose || t.Kind == KindDescribe // release notes are worth a slower compression
}

// attribution returns the attribution of a transaction that the history keeps.
func (h *history) attribution(revision uint64) attribution {
	b := h.At(h.Find(revision))
	return b.Index.distinct[b.Index.index[revision-b.First]]
}
