package fsm

import "cmp"

// A Jump is a run of revisions that a restore or a rollback has skipped, and the time that was lost
// with them. The registry may have had other versions then.
type Jump struct {
	First, Last uint64

	// Since is the time of the last transaction that has survived, and Until that of the jump, in Unix
	// milliseconds. If the history has no transaction before the jump, Since is 0, and First is 1.
	Since, Until int64
}

// A Point is a place in the history of a registry: a time in Unix milliseconds, or if that is 0, a revision.
type Point struct {
	Revision uint64
	Time     int64
}

// PointOf returns the point at which a version was released, or else reserved.
func (r Registry) PointOf(v EntityVersion) Point {
	e := r.registry.findNamed(v)
	return Point{Revision: cmp.Or(e.revision, e.reservation)}
}

// side returns -1 for a point before the lost time, 0 for one within it, and 1 for one after it.
func (j Jump) side(p Point) int {
	switch {
	case p.Time == 0 && p.Revision < j.Last && (p.Revision > 0 || j.First > 1): // a new registry begins after the jump
		return -1
	case p.Time == 0 || p.Time >= j.Until:
		return 1
	case p.Time <= j.Since:
		return -1
	}
	return 0
}

// Jumps returns the jumps whose lost time touches the period between two points, which may be equal or
// in either order. Of those that the history has dropped, it knows only the last.
func (r Registry) Jumps(a, b Point) (jumps []Jump, _ error) {
	for _, j := range r.skippedRuns() {
		if a.Time == 0 && b.Time == 0 && j.side(a) == j.side(b) { // that spares reading the times
			continue
		}
		if err := r.addTimes(&j); err != nil {
			return nil, err
		}
		if j.side(a) != j.side(b) || j.side(a) == 0 {
			jumps = append(jumps, j)
		}
	}
	return jumps, nil
}

// skippedRuns returns the jumps without their times. Revisions skip only between blocks, and after the last.
func (r Registry) skippedRuns() (jumps []Jump) {
	add := func(first, next uint64) {
		if first < next && (first > r.registry.oldest || r.registry.oldest == 1) {
			jumps = append(jumps, Jump{First: first, Last: next - 1})
		}
	}
	h, end := &r.registry.history, uint64(1)
	for i := 0; r.state.firstRevision > 0 && i <= len(h.Full) && h.At(i).Count > 0; i++ {
		add(end, h.At(i).First)
		end = h.At(i).First + uint64(h.At(i).Count)
	}
	add(r.registry.revision+1, r.state.firstRevision)
	if jumps == nil && r.state.firstRevision > 1 {
		return []Jump{{First: 1, Last: r.state.firstRevision - 1}}
	}
	return jumps
}

// addTimes sets the times of a jump. The revision after it comes from the clock, and so tells when it
// happened. But a clock that was behind has left a higher number, so later times bound the result.
func (r Registry) addTimes(j *Jump) error {
	j.Until = min(revisionEpoch+int64(j.Last+1)/revisionsPerMillisecond, r.state.stamp)
	if r.registry.oldest <= j.Last+1 && j.Last < r.registry.revision {
		next, err := r.Transaction(j.Last + 1)
		if err != nil {
			return err
		}
		j.Until = min(j.Until, next.Timestamp)
	}
	if j.First == 1 {
		return nil
	}
	last, err := r.Transaction(j.First - 1)
	j.Since = last.Timestamp
	return err
}
