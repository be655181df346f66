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
	deltas    []byte
	waypoints []waypoint // one for every revisionsPerWaypoint revisions, to start reading at
	count     int        // revisions that were ever appended, including forgotten ones
	last      uint64     // the highest revision
}

// A waypoint is a place where decoding can start: the delta at offset is relative to revision.
type waypoint struct {
	revision uint64
	offset   int
}

const revisionsPerWaypoint = 128

// Append adds a revision if it is not the last one already. Those below oldest may be forgotten.
func (l *List) Append(revision, oldest uint64) {
	if revision == l.last {
		return
	}
	l.forget(oldest)
	if l.count%revisionsPerWaypoint == 0 {
		l.waypoints = append(l.waypoints, waypoint{revision: l.last, offset: len(l.deltas)})
	}
	l.deltas = binary.AppendUvarint(l.deltas, revision-l.last)
	l.last = revision
	l.count++
}

// forget drops the first half of the list once all of that half is below oldest. Waiting that long amortizes the
// cost of copying the rest.
func (l *List) forget(oldest uint64) {
	half := len(l.waypoints) / 2
	if half == 0 || l.waypoints[half].revision >= oldest {
		return
	}
	start := l.waypoints[half].offset
	l.deltas = append([]byte(nil), l.deltas[start:]...)
	l.waypoints = append([]waypoint(nil), l.waypoints[half:]...)
	for i := range l.waypoints {
		l.waypoints[i].offset -= start
	}
}

// After iterates over the revisions above the given one.
func (l *List) After(revision uint64) iter.Seq[uint64] {
	return func(yield func(uint64) bool) {
		if len(l.waypoints) == 0 {
			return
		}
		i := sort.Search(len(l.waypoints), func(i int) bool { return l.waypoints[i].revision > revision })
		start := l.waypoints[max(i-1, 0)]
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
