package fsm

import (
	"encoding/binary"
	"strings"

	"github.com/tesd/tesd/fsm/internal/digest"
	"github.com/tesd/tesd/internal/version"
)

// A span is a range of consecutive numbers in one series (see version.Version.Series) that were reserved or reverted.
// Spans let the planner skip thousands of reservations at once. Below [LedgerLevel] they are also the only record of the
// allocated numbers above an entity's current version. At any level, they are the only record of
// the skipped numbers of a counter that an [Undo] keeps taken.
//
// For example, api is at 1.4.0, and three jobs have reserved 1.4.1, 1.4.2 and 1.4.3. These form one span from 1 to 3, so the next
// patch goes straight to 1.4.4. If the second job frees its version, the span splits in two, and the next patch is 1.4.2.
type span struct {
	series      string // prefixed with the entity id
	first, last uint64
}

func (s span) key() string { return string(binary.BigEndian.AppendUint64([]byte(s.series), s.first)) }

// parseSpan is the inverse of [span.key]. The last eight bytes of key are the span's first number.
func parseSpan(key string, last uint64) span {
	split := len(key) - 8
	return span{series: key[:split], first: binary.BigEndian.Uint64([]byte(key[split:])), last: last}
}

// seriesOf returns the [span.series] of an entity's version, and its number there.
func seriesOf(id string, v version.Version) (series string, number uint64) {
	name, number := v.Series()
	return id + separator + name + separator, number
}

// spanOf returns the span that contains a version of an entity.
func (r *registry) spanOf(id string, v version.Version) (span, bool) {
	if r.holds == nil {
		return span{}, false
	}
	series, number := seriesOf(id, v)
	found, ok := r.holds.spanBefore(series, number)
	return found, ok && found.last >= number
}

// spanBefore returns the last span of a series that begins at or below a number.
func (h *holds) spanBefore(series string, number uint64) (found span, ok bool) {
	key, last, _ := h.spans.Floor(span{series: series, first: number}.key())
	if first, inSeries := strings.CutPrefix(key, series); inSeries {
		return span{series: series, first: binary.BigEndian.Uint64([]byte(first)), last: last}, true
	}
	return span{}, false
}

// take adds the new version of a change to the spans.
func (d *draft) take(c Change) {
	series, number := seriesOf(c.EntityID, d.r.slot(c.EntityID).parse(c.NewVersion))
	d.takeSpan(span{series: series, first: number, last: number})
}

// takeSpan adds a span, and joins it with those that it overlaps or touches.
func (d *draft) takeSpan(taken span) {
	for {
		other, ok := d.r.holds.spanBefore(taken.series, taken.last+1)
		if !ok || other.last+1 < taken.first {
			break
		}
		d.dropSpan(other)
		taken.first, taken.last = min(taken.first, other.first), max(taken.last, other.last)
	}
	d.addSpan(taken)
}

// free removes the new version of a change from the spans, if the caller may free it.
func (d *draft) free(c Change) {
	v := d.r.slot(c.EntityID).parse(c.NewVersion)
	found, ok := d.r.spanOf(c.EntityID, v)
	if !ok || !d.mayFree(c.EntityID) {
		return
	}
	_, number := v.Series()
	d.dropSpan(found)
	if found.first < number {
		d.addSpan(span{series: found.series, first: found.first, last: number - 1})
	}
	if number < found.last {
		d.addSpan(span{series: found.series, first: number + 1, last: found.last})
	}
}

func (d *draft) addSpan(s span) {
	d.r.holds.spans.Set(s.key(), s.last)
	d.r.holds.size += s.size()
	d.m.sum.Add(s.hash(d.r.id))
}

func (d *draft) dropSpan(s span) {
	d.r.holds.spans.Delete(s.key())
	d.r.holds.size -= s.size()
	d.m.sum.Sub(s.hash(d.r.id))
}

func (s span) hash(registryID string) Hash {
	return digest.New("tesd given").String(registryID).String(s.series).Uint(s.first).Uint(s.last).Hash()
}
