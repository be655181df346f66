// Package keylog stores idempotency keys in the order of their age, so that the oldest can expire in constant time.
package keylog

import (
	"slices"
	"sort"
)

// A Record is the part of an entry that every key has. It has no pointers, so the garbage collector need not look at ten
// million of them.
type Record struct {
	Name     [16]byte // a hash of the key
	Request  [16]byte // a hash of the request that it was used for
	Born     int64    // when the key was stored, in milliseconds on the machine's age clock
	Revision uint64   // of the result
	Registry uint32   // the registry's ordinal
	Token    uint16   // identifies the token whose quota the key counts toward

	hasResult bool
}

// An Entry is a record with its result. Most entries have none, because the history has it.
type Entry[R any] struct {
	Record
	Saved *R
}

// A Log holds entries with results of type R. Entries are appended at the end, and dropped at the front. They keep their
// numbers, which count from 0. The zero value is empty, and copies share its memory.
type Log[R any] struct {
	full [][]Record // runs of runLength records each, so that growing the log never copies it whole
	open []Record   // the last run, which is shorter

	// base <= oldest <= End, and oldest is in the first run. A run is dropped when its last entry is.
	base   uint64 // number of the first record in full or open
	oldest uint64 // number of the oldest entry

	results []numbered[R] // the results of the entries that have hasResult, in order
	popped  int           // results that were removed since the slice was last copied
}

type numbered[R any] struct {
	number uint64
	result *R
}

const runLength = 4096

// StartAt returns an empty log whose first entry will have the given number.
func StartAt[R any](number uint64) Log[R] { return Log[R]{oldest: number, base: number} }

// Oldest returns the number of the oldest entry, which equals End if there is none.
func (l *Log[R]) Oldest() uint64 { return l.oldest }

// End returns the number of the next entry.
func (l *Log[R]) End() uint64 { return l.base + uint64(len(l.full)*runLength+len(l.open)) }

func (l *Log[R]) Len() uint64 { return l.End() - l.oldest }

// At returns the entry with a number, which must be in the log.
func (l *Log[R]) At(number uint64) Entry[R] {
	offset := int(number - l.base)
	run := l.open
	if offset/runLength < len(l.full) {
		run = l.full[offset/runLength]
	}
	e := Entry[R]{Record: run[offset%runLength]}
	if e.hasResult {
		i := sort.Search(len(l.results), func(i int) bool { return l.results[i].number >= number })
		e.Saved = l.results[i].result
	}
	return e
}

func (l *Log[R]) Append(e Entry[R]) {
	e.hasResult = e.Saved != nil
	if e.hasResult {
		l.results = append(l.results, numbered[R]{l.End(), e.Saved})
	}
	l.open = append(l.open, e.Record)
	if len(l.open) == runLength {
		l.full = append(l.full, l.open)
		l.open = make([]Record, 0, runLength)
	}
}

// Pop removes the oldest entry. Copies of the log share its arrays, so Pop frees memory by cloning them, never by clearing them.
func (l *Log[R]) Pop() {
	if l.At(l.oldest).hasResult {
		l.results = l.results[1:]
		l.popped++
		if l.popped > len(l.results) { // the array keeps the removed results in memory
			l.results, l.popped = slices.Clone(l.results), 0
		}
	}
	l.oldest++
	if l.oldest-l.base == runLength {
		l.full = slices.Clone(l.full[1:]) // the old array would keep the run in memory
		l.base += runLength
	}
}
