package fsm

import (
	"slices"
	"strings"
)

// notes index the actors and reasons of a history block. The versions of one entity are spread over many blocks, and
// listing them must not decompress each one. Copies share their memory, which is only appended to.
type notes struct {
	distinct []note
	index    []uint16 // into distinct, for each transaction
}

type note struct {
	actor  string
	reason string // as a JSON string, or severalReasons; empty for none
}

// severalReasons stands for the reasons of a batch, which only the transaction can match to its versions.
const severalReasons = "*"

// indexTransaction adds the next transaction of a block to its notes.
func indexTransaction(b *block, t *Transaction) {
	n := &b.Index
	reason := t.rawString("reason")
	if reason != nil && t.Kind == KindBatch {
		reason = []byte(severalReasons)
	}
	i := slices.IndexFunc(n.distinct, func(o note) bool { return o.reason == string(reason) && o.actor == t.Actor })
	if i < 0 {
		i, n.distinct = len(n.distinct), append(n.distinct, note{strings.Clone(t.Actor), string(reason)})
	}
	n.index = append(n.index, uint16(i))
	b.Prose = b.Prose || t.Kind == KindDescribe
}

// note returns the note of a transaction that the history keeps.
func (h *history) note(revision uint64) note {
	b := h.At(h.Find(revision))
	return b.Index.distinct[b.Index.index[revision-b.First]]
}
