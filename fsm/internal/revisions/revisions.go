// Package revisions implements a compact list of increasing numbers, such as the revisions that have changed an entity.
package revisions

import (
	"encoding/binary"
	"iter"
	"sort"
)

// A List stores revisions as differences in varints. The zero value is empty. Copies share its memory, since revisions are
// only appended.
type List struct {
	deltas []byte
	marks  []mark // one for every revisionsPerMark revisions, to start reading at
	count  int
	last   uint64
}

// mark says that the difference at offset counts from revision.
type mark struct {
	revision uint64
	offset   int
}

const revisionsPerMark = 128

// Append adds a revision if it is not the last one already. Those below oldest may be forgotten.
func (l *List) Append(revision, oldest uint64) {
	if revision == l.last {
		return
	}
	l.forget(oldest)
	if l.count%revisionsPerMark == 0 {
		l.marks = append(l.marks, mark{l.last, len(l.deltas)})
	}
	l.deltas = binary.AppendUvarint(l.deltas, revision-l.last)
	l.last = revision
	l.count++
}

// forget drops revisions below oldest when they are half of the list. So the cost of copying the rest
// is spread over many appends.
func (l *List) forget(oldest uint64) {
	half := len(l.marks) / 2
	if half == 0 || l.marks[half].revision >= oldest {
		return
	}
	start := l.marks[half].offset
	l.deltas = append([]byte(nil), l.deltas[start:]...)
	l.marks = append([]mark(nil), l.marks[half:]...)
	for i := range l.marks {
		l.marks[i].offset -= start
	}
}

// After iterates over the revisions above the given one.
func (l *List) After(revision uint64) iter.Seq[uint64] {
	return func(yield func(uint64) bool) {
		if len(l.marks) == 0 {
			return
		}
		i := sort.Search(len(l.marks), func(i int) bool { return l.marks[i].revision > revision })
		start := l.marks[max(i-1, 0)]
		at, deltas := start.revision, l.deltas[start.offset:]
		for len(deltas) > 0 {
			delta, size := binary.Uvarint(deltas)
			at, deltas = at+delta, deltas[size:]
			if at > revision && !yield(at) {
				return
			}
		}
	}
}
